// SPDX-License-Identifier: Apache-2.0
//
// GET /usage/backup: a consistent copy of this master's file of ended tasks. A thread makes it,
// once the file has the tasks that ended before the request.

#include <errno.h>
#include <sys/stat.h>

#include "base/fd.h"
#include "base/mem.h"
#include "masterd/access/secure.h"
#include "masterd/usage/ended.h"
#include "store/ended.h"

#define POLL_NS (100 * NS_PER_MS)

struct copying {
    struct env_work work;
    struct master_server *server; // not for the thread
    struct http_request *request; // not for the thread
    struct timer timer;           // runs until the thread starts
    uint64_t added;               // master_ended_count_added at the request
    bool has_started;
    char *path;
    int fd, result;
    struct stat file;
    struct error err;
};

static void copy(struct env_work *work)
{
    struct copying *c = CONTAINER_OF(work, struct copying, work);
    c->result = ended_copy(c->path, &c->fd, &c->err);
    if (c->result == 0 && fstat(c->fd, &c->file) < 0)
        c->result = error_errno(&c->err, -errno, "Cannot read the copy of %s", c->path);
}

static void drop(struct env_work *work)
{
    struct copying *c = CONTAINER_OF(work, struct copying, work);
    fd_close_at(&c->fd);
    mem_free(c->path);
    mem_free(c);
}

static void on_copied(struct env_work *work)
{
    struct copying *c = CONTAINER_OF(work, struct copying, work);
    if (c->result == 0)
        http_respond_file(c->request, 200, "application/octet-stream", TAKE_FD(c->fd), 0,
                          (uint64_t)c->file.st_size, NULL, 0);
    else if (c->result == -ENODATA)
        http_respond_status(c->request, 204);
    else
        http_respond_text(c->request, 500, "%s", c->err.text);
    drop(work);
}

static void on_abort(void *ctx, struct http_request *r)
{
    struct copying *c = ctx;
    (void)r;
    if (c->has_started) {
        env_work_forget(&c->work);
        return;
    }
    env_timer_cancel(c->server->env, &c->timer);
    drop(&c->work);
}

static void start_copy(struct timer *timer, struct instant now)
{
    struct copying *c = CONTAINER_OF(timer, struct copying, timer);
    (void)now;
    c->has_started = !master_ended_is_writing(c->server, c->added);
    if (c->has_started)
        env_work_start(c->server->env, ENV_POOL_FILES, &c->work);
    else
        env_timer_set(c->server->env, timer, POLL_NS);
}

static void send_backup(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    if (!master_require_admin(r))
        return;
    if (master_ended_path(server) == NULL) {
        http_respond_status(r, 204);
        return;
    }
    struct copying *c = mem_alloc(sizeof(*c));
    *c = (struct copying){.work = {.run = copy, .done = on_copied, .drop = drop},
                          .server = server,
                          .request = r,
                          .timer.run = start_copy,
                          .added = master_ended_count_added(server),
                          .path = mem_strdup(master_ended_path(server)),
                          .fd = -1};
    http_on_abort(r, on_abort, c);
    env_timer_set(server->env, &c->timer, 0);
}

const struct api_route master_usage_backup_routes[] = {
    {"/usage/backup", ACTION_ADMINISTER, "GET", send_backup,
     "This master's file of ended tasks, for `mesos cluster backup`."},
    {0},
};
