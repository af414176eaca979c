// SPDX-License-Identifier: Apache-2.0

#include "container/run_file.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "container/inherited.h"
#include "container/order.h"

enum { PID_TRIES_MAX = 2000 }; // 1 ms each; a helper writes its pid right after it starts

// The first letters of the lines that are not plain numbers.
enum run_mark : char {
    RUN_USER = 'u',
    RUN_SESSION = 's',
    RUN_LIMITS = 'l',
    RUN_STANDALONE = 'a',
    RUN_TTY = 't',
    RUN_SECCOMP = 'f',
    RUN_MOUNTS = 'm', // "mr" with `has_resolver`
    RUN_FOREIGN = 'o',
    RUN_STOP_SIGNAL = 'k',
    RUN_TRANSIENT = 'e',
};

void run_file_put_head(const struct run_file *file, struct buf *out)
{
    if (file->has_tty)
        buf_printf(out, "%c\n", RUN_TTY);
    if (file->has_mounts)
        buf_printf(out, "%c%s\n", RUN_MOUNTS, file->has_resolver ? "r" : "");
    if (file->is_standalone)
        buf_printf(out, "%c\n", RUN_STANDALONE);
    if (file->is_transient)
        buf_printf(out, "%c\n", RUN_TRANSIENT);
    if (file->user[0] != '\0')
        buf_printf(out, "%c%s\n", RUN_USER, file->user);
    if (file->is_session)
        buf_printf(out, "%c\n", RUN_SESSION);
    if (file->owns_limits) {
        const struct container_limits *limits = &file->limits;
        buf_printf(out, "%c%" PRId64 " %" PRIu64 " %" PRId64 " %" PRIu64 " %d", RUN_LIMITS,
                   limits->cpus, limits->mem_bytes, limits->cpus_max, limits->mem_max_bytes,
                   limits->has_revocable_cpus);
#define PUT_LIMIT(type, name, value) buf_printf(out, " %" PRIu64, (uint64_t)limits->name);
        CONTAINER_LIMITS(PUT_LIMIT)
        buf_putc(out, '\n');
    }
    if (file->has_seccomp)
        buf_printf(out, "%c%s\n", RUN_SECCOMP, file->seccomp);
    if (file->stop_signal != 0)
        buf_printf(out, "%c%d\n", RUN_STOP_SIGNAL, file->stop_signal);
    if (file->is_foreign)
        buf_printf(out, "%c%s\n", RUN_FOREIGN, file->birth);
}

// Parses a line that holds a number. A line without its newline does not count.
static bool parse_line(const char **at, long *ret_number)
{
    char *end;
    long number = strtol(*at, &end, 10);
    if (end == *at || *end != '\n')
        return false;
    *at = end + 1;
    *ret_number = number;
    return true;
}

// A line of an earlier release has fewer numbers; the missing ones are 0.
static void read_limits(struct container_limits *limits, const char *text, size_t size)
{
    AUTO_FREE char *line = mem_strndup(text, size);
    char *at = line;
    limits->cpus = strtoll(at, &at, 10);
    limits->mem_bytes = strtoull(at, &at, 10);
    limits->cpus_max = strtoll(at, &at, 10);
    limits->mem_max_bytes = strtoull(at, &at, 10);
    limits->has_revocable_cpus = strtol(at, &at, 10) != 0;
#define READ_LIMIT(type, name, value) limits->name = (type)strtoull(at, &at, 10);
    CONTAINER_LIMITS(READ_LIMIT)
}

static void read_inner(struct run_file *file, const char *text, size_t size)
{
    AUTO_FREE char *line = mem_strndup(text, size);
    char *at = line;
    file->inner = (pid_t)strtol(at, &at, 10);
    long state = strtol(at, &at, 10);
    double us = (double)strtoll(at, &at, 10);
    double kib = (double)strtoll(at, &at, 10);
    file->early = state == ORDER_TASK_NOT_BEGUN ? EARLY_NOT_BEGUN : EARLY_BEGUN;
    if (state == ORDER_TASK_FINISHED) {
        file->early = EARLY_FINISHED;
        file->used = task_use_make((us > 0 ? us : 1) / 1e6, kib / 1024);
    }
}

// Returns false for an unknown letter.
static bool read_mark(const char *line, size_t size, struct run_file *file)
{
    switch (line[0]) {
    case RUN_USER:
        snprintf(file->user, sizeof(file->user), "%.*s", (int)(size - 1), line + 1);
        break;
    case RUN_STANDALONE:
        file->is_standalone = true;
        break;
    case RUN_TRANSIENT:
        file->is_transient = true;
        break;
    case RUN_SECCOMP:
        snprintf(file->seccomp, sizeof(file->seccomp), "%.*s", (int)(size - 1), line + 1);
        file->has_seccomp = true;
        break;
    case RUN_TTY:
        file->has_tty = true;
        break;
    case RUN_MOUNTS:
        file->has_mounts = true;
        file->has_resolver = line[1] == 'r';
        break;
    case RUN_SESSION:
        file->is_session = true;
        break;
    case RUN_LIMITS:
        read_limits(&file->limits, line + 1, size - 1);
        file->owns_limits = true;
        break;
    case RUN_FOREIGN:
        snprintf(file->birth, sizeof(file->birth), "%.*s", (int)(size - 1), line + 1);
        file->is_foreign = true;
        break;
    case ORDER_RUN_INNER:
        read_inner(file, line + 1, size - 1);
        break;
    case RUN_STOP_SIGNAL:
        file->stop_signal = (int)strtol(line + 1, NULL, 10);
        break;
    case ORDER_RUN_FIRST:
        file->first = (pid_t)strtol(line + 1, NULL, 10);
        break;
    case ORDER_RUN_GONE:
        file->is_gone = true;
        break;
    default:
        return false;
    }
    return true;
}

void run_file_parse(int fd, struct run_file *file)
{
    char text[RUN_FILE_SIZE_MAX];
    ssize_t size = pread(fd, text, sizeof(text) - 1, 0);
    text[size > 0 ? size : 0] = '\0';
    const char *at = text;
    const char *end;
    bool knows_marks = true;
    file->is_sound = false;
    while ((end = strchr(at, '\n')) != NULL) {
        long number;
        if (*at >= 'a' && *at <= 'z') {
            knows_marks = read_mark(at, (size_t)(end - at), file) && knows_marks;
            at = end + 1;
        } else if (!parse_line(&at, &number)) {
            return;
        } else if (file->pid == 0) {
            file->pid = (pid_t)number;
        } else {
            file->has_status = true;
            file->status = (int)number;
        }
    }
    file->is_sound = knows_marks && size >= 0 && at == text + size;
}

static void look_at_foreign(const char *folder, const char *id, struct run_file *file)
{
    char birth[PROCESS_BIRTH_SIZE];
    file->is_alive = process_find_birth(file->pid, birth) && strcmp(birth, file->birth) == 0;
    if (!file->is_alive && !file->has_status) {
        AUTO_FREE char *folders = mem_printf("%s/../" INHERITED_FOLDERS, folder);
        file->has_status = inherited_read_status(folders, id, &file->status);
    }
}

void run_file_read(const char *folder, const char *id, struct run_file *ret)
{
    *ret = (struct run_file){0};
    AUTO_FREE char *path = mem_printf("%s/%s", folder, id);
    AUTO_CLOSE int fd = open(path, O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return;
    ret->exists = true;
    for (int i = 0; i < PID_TRIES_MAX; i++) {
        ret->is_alive = flock(fd, LOCK_SH | LOCK_NB) < 0 && errno == EWOULDBLOCK;
        run_file_parse(fd, ret);
        if (!ret->is_alive || ret->pid > 0)
            break;
        usleep(1000);
    }
    if (ret->is_foreign)
        look_at_foreign(folder, id, ret);
}

int run_file_open_process(const char *folder, const char *id, const struct run_file *file)
{
    if (!file->is_alive || file->pid <= 0)
        return -1;
    AUTO_CLOSE int pidfd = (int)syscall(SYS_pidfd_open, file->pid, 0);
    struct run_file again;
    run_file_read(folder, id, &again);
    // If it is still alive, it was alive at pidfd_open, so the pid was its own.
    return pidfd >= 0 && again.is_alive && again.pid == file->pid ? TAKE_FD(pidfd) : -1;
}
