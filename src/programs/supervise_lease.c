// SPDX-License-Identifier: Apache-2.0

#include "supervise_lease.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "contain.h"

// The agent acts this much earlier. So no container is frozen just as its lease is renewed.
enum { MARGIN_S = 3 };

static int lease_fd = -1, freezer_fd = -1;
static const char *word;

// Returns when to look again, by CLOCK_BOOTTIME. A frozen process stays in the write until it is
// thawed. If the lease was not renewed by then, it freezes the container again at once.
static time_t freeze_while_over(void)
{
    for (;;) {
        int64_t end_ns = 0;
        struct timespec now;
        (void)pread(lease_fd, &end_ns, sizeof(end_ns), 0);
        clock_gettime(CLOCK_BOOTTIME, &now);
        time_t due = end_ns / 1'000'000'000 + MARGIN_S;
        if (now.tv_sec < due)
            return due;
        if (write(freezer_fd, word, strlen(word)) < 0)
            return now.tv_sec + 1;
    }
}

void supervise_lease_take(const struct order_record *record)
{
    const char *freezer = record->data + strlen(record->data) + 1;
    word = freezer + strlen(freezer) + 1;
    lease_fd = open(record->data, O_RDONLY | O_CLOEXEC);
    freezer_fd = open(freezer, O_WRONLY | O_CLOEXEC);
    if (lease_fd < 0 || freezer_fd < 0)
        contain_fail("Failed to open the files of the lease", NULL);
    (void)freeze_while_over();
}

static void *keep_watch(void *unused)
{
    for (;;)
        (void)clock_nanosleep(CLOCK_BOOTTIME, TIMER_ABSTIME,
                              &(struct timespec){.tv_sec = freeze_while_over()}, NULL);
    return unused;
}

// The thread blocks all signals, which leaves them to the supervisor's signalfd.
void supervise_lease_watch(void)
{
    pthread_t thread;
    sigset_t all, before;
    if (lease_fd < 0)
        return;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    errno = pthread_create(&thread, NULL, keep_watch, NULL);
    if (errno != 0)
        contain_fail("Failed to start the thread that watches the lease", NULL);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
}

void supervise_lease_close(void)
{
    if (lease_fd < 0)
        return;
    close(lease_fd);
    close(freezer_fd);
}
