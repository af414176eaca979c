// SPDX-License-Identifier: Apache-2.0
//
// Lines collect in `waiting` until the turn ends. Then a batch takes them and the file descriptor
// to a thread. Lines that come meanwhile form the next batch. So only one thread uses the file at a
// time.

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
#include "wire/json.h"

#define END_PATIENCE_NS (5 * NS_PER_S)

// Owned by the thread while it runs.
struct batch {
    struct env_work work;
    struct audit *audit;
    int fd;
    char *path; // reopen this file first; NULL: do not
    struct buf lines;
    bool is_cut;   // the last line in the file has no end
    unsigned lost; // lines that could not be written
    int error;     // errno of the failed write
    int reopen_error;
};

struct audit {
    struct env *env;
    char *path;
    bool with_looks;
    struct buf waiting;
    unsigned lost; // lines lost before those in `waiting`
    bool is_cut;
    bool wants_reopen;
    bool has_told;       // the loss of lines has been logged
    int fd;              // -1: the batch has it
    struct batch *batch; // NULL: none is under way
    struct env_hook hook;
    struct env_reload reload;
};

// ---- the thread ----

static int open_file(const char *path)
{
    return open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
}

static unsigned count_lines(const char *text, size_t size)
{
    unsigned count = 0;
    for (const char *at = text; (at = memchr(at, '\n', size - (size_t)(at - text))) != NULL; at++)
        count++;
    return count;
}

static void write_lines(struct batch *b)
{
    const char *at = b->lines.data;
    size_t left = b->lines.size;
    while (left > 0) {
        ssize_t n = write(b->fd, at, left);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0) {
            b->error = n < 0 ? errno : ENOSPC;
            b->lost = count_lines(at, left);
            b->is_cut = at > b->lines.data && at[-1] != '\n';
            return;
        }
        at += n;
        left -= (size_t)n;
    }
    b->is_cut = false;
}

static void run_batch(struct env_work *work)
{
    struct batch *b = CONTAINER_OF(work, struct batch, work);
    if (b->path != NULL) {
        int fd = open_file(b->path);
        if (fd < 0) {
            b->reopen_error = errno;
        } else {
            close(b->fd);
            b->fd = fd;
        }
    }
    write_lines(b);
}

static void drop_batch(struct env_work *work)
{
    struct batch *b = CONTAINER_OF(work, struct batch, work);
    fd_close_at(&b->fd);
    buf_free(&b->lines);
    mem_free(b->path);
    mem_free(b);
}

// ---- the loop ----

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

static void put_loss(struct audit *a, struct buf *out)
{
    struct json_writer w;
    if (a->is_cut)
        buf_putc(out, '\n');
    if (a->lost == 0)
        return;
    json_begin(&w, out);
    json_object_open(&w);
    put_time(&w, env_now(a->env).wall);
    json_key_u64(&w, "missing_lines", a->lost);
    json_object_close(&w);
    buf_putc(out, '\n');
}

static void on_written(struct env_work *work);

static struct batch *make_batch(struct audit *a)
{
    struct batch *b = mem_zalloc(sizeof(*b));
    b->work = (struct env_work){.run = run_batch, .done = on_written, .drop = drop_batch};
    b->audit = a;
    b->fd = TAKE_FD(a->fd);
    b->path = a->wants_reopen ? mem_strdup(a->path) : NULL;
    if (a->lost > 0 || a->is_cut) {
        put_loss(a, &b->lines);
        buf_append(&b->lines, a->waiting.data, a->waiting.size);
        buf_clear(&a->waiting);
    } else {
        b->lines = a->waiting;
        a->waiting = BUF_INIT;
    }
    a->lost = 0;
    a->is_cut = false;
    a->wants_reopen = false;
    return b;
}

static void start_batch(struct env_hook *hook, struct instant now)
{
    (void)now;
    struct audit *a = CONTAINER_OF(hook, struct audit, hook);
    if (a->batch != NULL || (a->waiting.size == 0 && !a->wants_reopen))
        return;
    a->batch = make_batch(a);
    env_work_start(a->env, ENV_POOL_AUDIT, &a->batch->work);
}

static void take_back(struct audit *a, struct batch *b)
{
    a->fd = TAKE_FD(b->fd);
    a->is_cut = b->is_cut;
    a->lost += b->lost;
    if (b->reopen_error != 0)
        log_error("cannot open the audit log %s again: %s; going on with the old one", a->path,
                  strerror(b->reopen_error));
    if (b->error != 0 && !a->has_told)
        log_error("The audit log %s cannot be written: %s. A line there will say how many are "
                  "missing",
                  a->path, strerror(b->error));
    a->has_told = b->error != 0;
}

static void on_written(struct env_work *work)
{
    struct batch *b = CONTAINER_OF(work, struct batch, work);
    struct audit *a = b->audit;
    a->batch = NULL;
    take_back(a, b);
    drop_batch(work);
    env_at_turn_end(a->env, &a->hook);
}

static void reopen(struct env_reload *reload)
{
    struct audit *a = CONTAINER_OF(reload, struct audit, reload);
    a->wants_reopen = true;
    env_at_turn_end(a->env, &a->hook);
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
    if (a->waiting.size >= AUDIT_WAITING_MAX) {
        a->lost++;
        return;
    }
    struct json_writer w;
    json_begin(&w, &a->waiting);
    json_object_open(&w);
    put_time(&w, env_now(a->env).wall);
    json_key_bool(&w, "allowed", d->is_allowed);
    put_if(&w, "principal", d->principal);
    put_if(&w, "executor", entry->executor);
    put_if(&w, "from", entry->from);
    put_if(&w, "method", entry->method);
    put_if(&w, "path", entry->path);
    put_if(&w, "call", entry->call);
    put_if(&w, "action", action_name(d->action));
    put_if(&w, "object", d->object);
    put_if(&w, "about", d->about);
    put_if(&w, "rules", d->reason.kind);
    if (d->reason.kind != NULL && d->reason.rule > 0)
        json_key_u64(&w, "rule", d->reason.rule);
    else if (d->reason.kind != NULL)
        json_key_string(&w, "rule", "permissive");
    put_if(&w, "why", entry->refused);
    json_object_close(&w);
    buf_putc(&a->waiting, '\n');
    if (a->batch == NULL)
        env_at_turn_end(a->env, &a->hook);
}

// ---- life ----

int audit_new(struct env *env, const char *path, bool with_looks, struct audit **ret_audit,
              struct error *err)
{
    int fd = open_file(path);
    if (fd < 0)
        return error_errno(err, -errno, "Flag 'audit_log': cannot open '%s'", path);
    struct audit *a = mem_zalloc(sizeof(*a));
    a->env = env;
    a->path = mem_strdup(path);
    a->with_looks = with_looks;
    a->fd = fd;
    a->hook.run = start_batch;
    list_init(&a->hook.link);
    a->reload.run = reopen;
    env_on_reload(env, &a->reload);
    *ret_audit = a;
    return 0;
}

struct audit *audit_free(struct audit *a)
{
    if (a == NULL)
        return NULL;
    env_hook_cancel(&a->hook);
    env_reload_forget(&a->reload);
    bool is_written = true;
    if (a->batch != NULL) {
        is_written = env_work_await(a->env, &a->batch->work, END_PATIENCE_NS);
        if (is_written) {
            take_back(a, a->batch);
            drop_batch(&a->batch->work);
        }
    }
    if (is_written && a->waiting.size > 0) {
        struct batch *last = make_batch(a);
        is_written = env_work_wait(a->env, ENV_POOL_AUDIT, &last->work, END_PATIENCE_NS);
        if (is_written)
            drop_batch(&last->work);
    }
    if (!is_written)
        log_error("The last lines of the audit log %s may be missing: its disk does not answer",
                  a->path);
    fd_close_at(&a->fd);
    buf_free(&a->waiting);
    mem_free(a->path);
    mem_free(a);
    return NULL;
}
