// SPDX-License-Identifier: Apache-2.0
//
// tick FILE INDEX: a task that costs almost nothing, and measures its own pauses. It keeps its
// figures in one row of a file that all such tasks and the test share (move_trial.py).

#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>

struct row {
    int64_t starts, ticks;
    int64_t longest_ns; // between two ticks
    int64_t end;        // set by the test: 1 + the exit status
};

static int64_t read_clock(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000000000 + now.tv_nsec;
}

int main(int argc, char *argv[])
{
    if (argc != 3)
        return 100;
    size_t index = strtoul(argv[2], NULL, 10);
    struct row *rows = mmap(NULL, (index + 1) * sizeof(*rows), PROT_READ | PROT_WRITE, MAP_SHARED,
                            open(argv[1], O_RDWR), 0);
    if (rows == MAP_FAILED)
        return 101;
    volatile struct row *row = &rows[index];
    __atomic_add_fetch(&row->starts, 1, __ATOMIC_SEQ_CST);
    for (int64_t last = read_clock(); row->end == 0; row->ticks++) {
        nanosleep(&(struct timespec){.tv_nsec = 250000000}, NULL);
        int64_t now = read_clock();
        if (now - last > row->longest_ns)
            row->longest_ns = now - last;
        last = now;
    }
    return (int)row->end - 1;
}
