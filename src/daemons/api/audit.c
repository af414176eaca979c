// SPDX-License-Identifier: Apache-2.0
//
// The loop formats the lines, and the thread of a queue writes them (env/line_queue.h).

#include "api/audit.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "env/line_queue.h"
#include "wire/json.h"

enum { FILE_SIZE_MAX = 256 << 20 };

struct audit {
    struct env *env;
    char *path;
    bool with_looks, rotates;
    struct line_queue *queue;
    struct env_reload reload;
    // The thread owns these.
    int fd;
    int open_error; // errno of the first attempt
    unsigned lost;  // lines that are missing at the end of the file
    bool is_cut;    // the last line in the file has no end
    bool has_told;  // the loss of lines has been logged
};

static void put_time(struct json_writer *w, int64_t wall)
{
    time_t second = (time_t)(wall / NS_PER_S);
    struct tm tm;
    gmtime_r(&second, &tm);
    char text[40];
    size_t size = strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%S", &tm);
    snprintf(text + size, sizeof(text) - size, ".%06dZ", (int)(wall % NS_PER_S / 1000));
    json_key_string(w, "time", text);
}

// ---- the thread ----

static void open_file(void *ctx)
{
    struct audit *a = ctx;
    int fd = open(a->path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (fd >= 0) {
        fd_close_at(&a->fd);
        a->fd = fd;
    } else if (a->fd < 0) {
        a->open_error = errno;
    } else {
        log_error("cannot open the audit log %s again: %s; going on with the old one", a->path,
                  strerror(errno));
    }
}

static void close_file(void *ctx)
{
    struct audit *a = ctx;
    fd_close_at(&a->fd);
}

static bool write_whole(struct audit *a, const char *text, size_t size)
{
    while (size > 0) {
        ssize_t n = write(a->fd, text, size);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0) {
            if (!a->has_told)
                log_error("The audit log %s cannot be written: %s. A line there will say how many "
                          "are missing",
                          a->path, strerror(n < 0 ? errno : ENOSPC));
            a->has_told = true;
            return false;
        }
        a->is_cut = text[n - 1] != '\n';
        text += n;
        size -= (size_t)n;
    }
    a->has_told = false;
    return true;
}

// False: the line about the missing ones could not be written either.
static bool tell_loss(struct audit *a)
{
    if (a->lost == 0)
        return true;
    AUTO_BUF struct buf line = BUF_INIT;
    struct json_writer w;
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    if (a->is_cut)
        buf_putc(&line, '\n');
    json_begin(&w, &line);
    json_object_open(&w);
    put_time(&w, now.tv_sec * NS_PER_S + now.tv_nsec);
    json_key_u64(&w, "missing_lines", a->lost);
    json_object_close(&w);
    buf_putc(&line, '\n');
    if (write_whole(a, line.data, line.size))
        a->lost = 0;
    return a->lost == 0;
}

// Returns false if the file is full, and no new one can begin.
static bool make_room(struct audit *a)
{
    if (!a->rotates || lseek(a->fd, 0, SEEK_END) < FILE_SIZE_MAX)
        return true;
    AUTO_FREE char *old = mem_printf("%s.old", a->path);
    if (rename(a->path, old) < 0 && errno != ENOENT) {
        if (!a->has_told)
            log_error("The audit log %s is full, and cannot be renamed: %s", a->path,
                      strerror(errno));
        a->has_told = true;
        return false;
    }
    open_file(a);
    return true;
}

static void write_line(void *ctx, unsigned kind, const char *line, size_t size)
{
    struct audit *a = ctx;
    (void)kind;
    if (!make_room(a) || !tell_loss(a) || !write_whole(a, line, size))
        a->lost++;
}

static void on_dropped(void *ctx, const unsigned counts[LINE_QUEUE_KINDS])
{
    struct audit *a = ctx;
    a->lost += counts[0];
    (void)tell_loss(a);
}

// ---- telling ----

bool audit_wants(const struct audit *a, const struct audit_entry *entry)
{
    const struct acls_decision *d = &entry->decision;
    return a != NULL &&
           (!d->is_allowed || a->with_looks || entry->is_change || !action_is_look(d->action));
}

static void put_if(struct json_writer *w, const char *key, const char *text)
{
    if (text != NULL)
        json_key_string(w, key, text);
}

void audit_note(struct audit *a, const struct audit_entry *entry)
{
    const struct acls_decision *d = &entry->decision;
    if (!audit_wants(a, entry))
        return;
    AUTO_BUF struct buf line = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &line);
    json_object_open(&w);
    put_time(&w, env_now(a->env).wall);
    json_key_bool(&w, "allowed", d->is_allowed);
    put_if(&w, "principal", d->principal);
    put_if(&w, "executor", entry->executor);
    put_if(&w, "from", entry->from);
    put_if(&w, "method", entry->method);
    put_if(&w, "path", entry->path);
    put_if(&w, "call", entry->call);
    if (entry->status != 0)
        json_key_u64(&w, "status", (uint64_t)entry->status);
    put_if(&w, "action", action_name(d->action));
    put_if(&w, "object", d->object);
    put_if(&w, "about", d->about);
    put_if(&w, "rules", d->reason.kind);
    if (d->reason.kind != NULL && d->reason.rule > 0)
        json_key_u64(&w, "rule", d->reason.rule);
    else if (d->reason.kind != NULL)
        json_key_string(&w, "rule", "permissive");
    put_if(&w, "why", entry->refused != NULL ? entry->refused : d->reason.rank);
    json_object_close(&w);
    buf_putc(&line, '\n');
    line_queue_add(a->queue, 0, line.data, line.size);
}

// ---- life ----

static void reopen(struct env_reload *reload)
{
    line_queue_reopen(CONTAINER_OF(reload, struct audit, reload)->queue);
}

int audit_new(struct env *env, const char *path, bool with_looks, bool rotates,
              struct audit **ret_audit, struct error *err)
{
    static const struct line_queue_ops ops = {
        .open = open_file, .write = write_line, .on_dropped = on_dropped, .close = close_file};
    struct audit *a = mem_zalloc(sizeof(*a));
    a->env = env;
    a->path = mem_strdup(path);
    a->with_looks = with_looks;
    a->rotates = rotates;
    a->fd = -1;
    a->queue = line_queue_new(&ops, a, AUDIT_WAITING_MAX);
    int r = a->queue == NULL ? -EAGAIN : !line_queue_flush(a->queue) ? -ETIMEDOUT : -a->open_error;
    if (r < 0) {
        audit_free(a);
        return error_errno(err, r, "Flag 'audit_log': cannot open '%s'", path);
    }
    a->reload.run = reopen;
    env_on_reload(env, &a->reload);
    *ret_audit = a;
    return 0;
}

struct audit *audit_free(struct audit *a)
{
    if (a == NULL)
        return NULL;
    env_reload_forget(&a->reload);
    if (!line_queue_end(a->queue)) {
        log_error("The last lines of the audit log %s may be missing: its disk does not answer",
                  a->path);
        return NULL; // the thread still uses it
    }
    mem_free(a->path);
    mem_free(a);
    return NULL;
}
