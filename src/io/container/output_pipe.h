// SPDX-License-Identifier: Apache-2.0
//
// A container's standard output and error are pipes, which its supervisor copies to the files in
// the sandbox (src/programs/output_copy.c). Opening /dev/stderr again would truncate a file, or
// write at its start. It does no harm to a pipe.
//
// Bytes leave a pipe only after they were written to the file. So whoever holds the pipe can tell
// whether the file is complete, without a message to the supervisor.
//
// A process that sleeps in splice(2) or sendfile(2) holds its pipe's lock. Opening, reading,
// writing, FIONREAD and the last close then block, even with O_NONBLOCK. poll and fstat do not.

#pragma once

#include <stdbool.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

// An ORDER_PRCTL with this option, which changes nothing, asks for the pipes. The record comes
// before ORDER_PROCESSES. Its third number is the size at which the files are rotated, or 0. The
// fourth is how many rotated files are kept.
#define ORDER_PRCTL_OUTPUT_PIPES PR_GET_KEEPCAPS

enum {
    OUTPUT_PIPE_COUNT = 2,
    OUTPUT_PIPE_FD = 3, // the supervisor's read end of standard output; that of errors follows
    // A program may change its user and then open /dev/stdout. A pipe has no path, so only those
    // who may trace a holder can reach it.
    OUTPUT_PIPE_MODE = 0666,
    OUTPUT_PIPE_LOSS_BIT = S_ISVTX, // the supervisor sets it when the file has refused some bytes
};

static inline bool output_pipe_has_bytes(int fd)
{
    int size = 0;
    struct stat about;
    return ioctl(fd, FIONREAD, &size) == 0 && size > 0 && fstat(fd, &about) == 0 &&
           S_ISFIFO(about.st_mode);
}

// Waits until this process's output and errors are in their files. Returns false after the timeout.
// Call it only when no process of the task is left.
static inline bool output_pipes_flush(long timeout_ms)
{
    long waited_us = 0, pause_us = 50;
    while (output_pipe_has_bytes(STDOUT_FILENO) || output_pipe_has_bytes(STDERR_FILENO)) {
        if (waited_us >= timeout_ms * 1000)
            return false;
        (void)nanosleep(&(struct timespec){.tv_nsec = pause_us * 1000}, NULL);
        waited_us += pause_us;
        pause_us *= pause_us < 10000 ? 2 : 1;
    }
    return true;
}

static inline bool output_pipe_has_lost(int fd)
{
    struct stat about;
    return fstat(fd, &about) == 0 && S_ISFIFO(about.st_mode) &&
           (about.st_mode & OUTPUT_PIPE_LOSS_BIT) != 0;
}
