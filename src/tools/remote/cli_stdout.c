// SPDX-License-Identifier: Apache-2.0
//
// Writes to standard output, after erasing the line of progress.

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "remote/cli_progress.h"

enum { PIPE_CLOSED = 141 }; // as a shell shows SIGPIPE

static void no_reader(void)
{
    if (errno != EPIPE) {
        fprintf(stderr, "mesos: cannot write: %s\n", strerror(errno));
        _exit(CLI_FAILED);
    }
    _exit(PIPE_CLOSED);
}

void cli_write(const void *data, size_t size)
{
    if (size > 0)
        cli_progress_hide();
    if (size > 0 && fwrite(data, 1, size, stdout) != size)
        no_reader();
}

void cli_print(const char *format, ...)
{
    va_list args;
    cli_progress_hide();
    va_start(args, format);
    if (vprintf(format, args) < 0)
        no_reader();
    va_end(args);
}

int cli_write_body(void *, const void *data, size_t size)
{
    cli_write(data, size);
    return 0;
}

void cli_flush(void)
{
    if (fflush(stdout) != 0)
        no_reader();
}
