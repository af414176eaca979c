// SPDX-License-Identifier: Apache-2.0
//
// A program for mesos-mpirun, compiled for each MPI. Its first argument says what it does after all
// ranks have met:
//   sum               each rank tells where it is; rank 0 the sum over all and the way round a ring
//   pause             the same, and then each rank sleeps before MPI_Finalize
//   until FILE        the same, once that file is there
//   status RANK N     that rank ends with status N, after all have finished
//   wait              tells each rank's process, and waits for a signal
//   signals           each rank notes its signals in the file heard.RANK, and saves after SIGTERM
//   input             rank 0 repeats its standard input
//   work ROUNDS       computes, and sums over all each few milliseconds

#include <fcntl.h>
#include <mpi.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static int rank, count;

static void sum(void)
{
    int total = 0, token = rank;
    MPI_Allreduce(&rank, &total, 1, MPI_INT, MPI_SUM, MPI_COMM_WORLD);
    char directory[4096] = "";
    if (getcwd(directory, sizeof(directory)) == NULL)
        exit(3);
    printf("rank %d of %d in %s\n", rank, count, directory);
    fflush(stdout);
    // Each adds its number to what comes from the one before it.
    if (rank > 0) {
        MPI_Recv(&token, 1, MPI_INT, rank - 1, 0, MPI_COMM_WORLD, MPI_STATUS_IGNORE);
        token += rank;
    }
    if (count > 1)
        MPI_Send(&token, 1, MPI_INT, (rank + 1) % count, 0, MPI_COMM_WORLD);
    if (rank == 0) {
        if (count > 1)
            MPI_Recv(&token, 1, MPI_INT, count - 1, 0, MPI_COMM_WORLD, MPI_STATUS_IGNORE);
        printf("sum %d ring %d\n", total, token);
    }
}

static void work(long rounds)
{
    double value = 1, total = 0;
    for (long round = 0; round < rounds; round++) {
        for (int i = 0; i < 1000000; i++)
            value = value * 1.0000001 + 1e-9;
        MPI_Allreduce(&value, &total, 1, MPI_DOUBLE, MPI_SUM, MPI_COMM_WORLD);
    }
    if (rank == 0)
        printf("rounds %ld of %g\n", rounds, total);
}

static int notes;
static volatile sig_atomic_t is_told;

static void note(int number)
{
    if (write(notes, number == SIGTERM ? "TERM\n" : "USR2\n", 5) != 5)
        _exit(3);
    is_told |= number == SIGTERM;
}

static void note_signals(void)
{
    char name[32];
    snprintf(name, sizeof(name), "heard.%d", rank);
    notes = open(name, O_WRONLY | O_CREAT | O_APPEND, 0666);
    signal(SIGUSR2, note);
    signal(SIGTERM, note);
    dprintf(notes, "ready\n");
    while (!is_told)
        usleep(50000);
    for (int i = 0; i < 50; i++) // longer than Open MPI's mpiexec would wait
        usleep(50000);
    dprintf(notes, "saved\n");
}

int main(int argc, char **argv)
{
    const char *what = argc > 1 ? argv[1] : "sum";
    MPI_Init(&argc, &argv);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    MPI_Comm_size(MPI_COMM_WORLD, &count);
    MPI_Barrier(MPI_COMM_WORLD);
    if (strcmp(what, "sum") == 0) {
        sum();
    } else if (strcmp(what, "pause") == 0) {
        sum();
        sleep(2);
    } else if (strcmp(what, "until") == 0) {
        while (access(argv[2], F_OK) != 0)
            usleep(100000);
        sum();
    } else if (strcmp(what, "wait") == 0) {
        printf("rank %d is process %d\n", rank, (int)getpid());
        fflush(stdout);
        for (;;)
            pause();
    } else if (strcmp(what, "signals") == 0) {
        note_signals();
    } else if (strcmp(what, "input") == 0) {
        for (int c; rank == 0 && (c = getchar()) != EOF;)
            putchar(c);
    } else if (strcmp(what, "work") == 0) {
        work(atol(argv[2]));
    }
    MPI_Finalize();
    return strcmp(what, "status") == 0 && rank == atoi(argv[2]) ? atoi(argv[3]) : 0;
}
