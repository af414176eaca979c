// SPDX-License-Identifier: Apache-2.0
//
// Gives a task its copy, by the order in its `data` (model/upload.h). The source may be this agent.
// The task starts from the upload only if the former attempt's files are certainly gone. Any other
// failure fails the launch, which the service repeats.

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>

#include "agentd/uploads/uploads.h"
#include "agentd/volumes/volumes.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "model/image_report.h"
#include "model/upload.h"
#include "net/http_client.h"
#include "wire/json_tree.h"

#define RETRY_NS (500 * NS_PER_MS)
#define SILENCE_NS (60 * NS_PER_S)
#define ABSENCE_NS (20 * NS_PER_S) // of the source; by then the service knows that it is down
#define REPORT_NS (5 * NS_PER_S)

enum { ORDER_SIZE_MAX = 4096, REFUSAL_SIZE_MAX = 400 };

struct fill {
    struct agent_daemon *daemon;
    struct arena *arena; // has this struct, too
    const char *container_id, *sandbox, *link;
    const char *first_id; // of an OCI container; else NULL
    struct json_tree *order;
    bool resumes; // the source is the former attempt's node
    int err_fd;   // the task's
    struct http_client *client;
    int status;         // of the source's response; 0: none
    struct buf refusal; // its body, unless the status is 200
    struct unpacker *unpacker;
    uint64_t bytes;
    int64_t heard_at, reported_at; // monotonic
    struct timer timer;            // for the next request, a silence, or the end
    struct error err;              // the first failure
};

struct unpacker {
    struct transfer transfer;
    struct fill *fill; // NULL: it was given up
};

static const struct json_tree *source_of(const struct fill *f)
{
    return json_tree_get(f->order, f->resumes ? "former" : "home");
}

static void schedule(struct fill *f, void (*run)(struct timer *, struct instant), int64_t after_ns)
{
    f->timer.run = run;
    env_timer_set(f->daemon->env, &f->timer, after_ns);
}

// ---- the end ----

void agent_uploads_forget(struct agent_daemon *d, const char *container_id)
{
    struct fill *f = d->uploads != NULL ? map_remove(&d->uploads->fills, container_id) : NULL;
    if (f == NULL)
        return;
    if (f->unpacker != NULL) {
        f->unpacker->fill = NULL;
        transfer_abort(&f->unpacker->transfer, 409, "The launch has ended");
    }
    env_timer_cancel(d->env, &f->timer);
    http_client_free(f->client);
    buf_free(&f->refusal);
    fd_close_at(&f->err_fd);
    arena_free(f->arena);
}

static void on_over(struct timer *timer, struct instant)
{
    struct fill *f = CONTAINER_OF(timer, struct fill, timer);
    struct agent_daemon *d = f->daemon;
    AUTO_FREE char *id = mem_strdup(f->container_id);
    const struct error err = f->err;
    agent_uploads_forget(d, id);
    agent_images_pulling(d, id, false);
    containerizer_sandbox_filled(d->containerizer, id, err.code < 0 ? err.text : NULL);
}

// `failure` is NULL after a success.
static void finish(struct fill *f, const char *failure)
{
    if (failure != NULL && f->err.code == 0) {
        AUTO_BUF struct buf visible = BUF_INIT;
        text_put_visible(&visible, failure);
        error_set(&f->err, -EIO, "Failed to copy the job's directory from %s: %s",
                  json_tree_text(source_of(f), "name"), visible.size > 0 ? visible.data : "");
    }
    schedule(f, on_over, 0);
}

// ---- the helper ----

static void on_silence(struct timer *timer, struct instant)
{
    finish(CONTAINER_OF(timer, struct fill, timer), "The transfer has stalled");
}

// Reports the copy's progress, which also keeps the service from giving the launch up.
static void note_progress(struct fill *f)
{
    struct agent_daemon *d = f->daemon;
    f->heard_at = env_now(d->env).mono;
    const struct agent_executor *e = map_get(&d->agent->containers, f->container_id);
    if (e == NULL || f->heard_at < f->reported_at + REPORT_NS)
        return;
    f->reported_at = f->heard_at;
    AUTO_FREE char *digest = mem_strdup(e->image_digest);
    AUTO_FREE char *text = mem_printf("Copying its directory from %s: %" PRIu64 " MB",
                                      json_tree_text(source_of(f), "name"), f->bytes >> 20);
    agent_images_report(d, f->container_id,
                        &(struct image_report){digest, text, e->has_image_check, e->image_volumes});
}

static void on_drained(struct transfer *t)
{
    http_client_pause(CONTAINER_OF(t, struct unpacker, transfer)->fill->client, false);
}

static void on_unpacked(struct transfer *t, int status, const char *text)
{
    struct fill *f = CONTAINER_OF(t, struct unpacker, transfer)->fill;
    if (f == NULL)
        return;
    f->unpacker = NULL;
    f->client = http_client_free(f->client);
    finish(f, status != 200 ? text : NULL);
}

// ---- the source ----

static void on_head(void *ctx, struct http_call *, int status)
{
    struct fill *f = ctx;
    f->status = status;
    if (status != 200)
        return;
    const struct transfer_order order = {
        .arguments = (const char *[]){f->daemon->uploads->helper, f->resumes ? "resume" : "start",
                                      f->link, f->sandbox, f->first_id, NULL},
        .owner = json_tree_text(f->order, "owner"),
    };
    f->unpacker = mem_alloc(sizeof(*f->unpacker));
    *f->unpacker = (struct unpacker){
        {.kind = TRANSFER_RECEIVE, .on_drained = on_drained, .on_end = on_unpacked}, f};
    struct error err;
    if (transfer_start(f->daemon, &f->unpacker->transfer, &order, &err) < 0) {
        mem_free(TAKE_PTR(f->unpacker));
        finish(f, err.text);
    } else if (!f->resumes && json_tree_is_true(f->order, "hadCopy")) {
        dprintf(f->err_fd, "Warning: the files of the job's former attempt are gone with its node "
                           "or its sandbox. This attempt starts from the upload.\n");
    }
}

static void on_data(void *ctx, struct http_call *, const void *data, size_t size)
{
    struct fill *f = ctx;
    if (f->unpacker == NULL || f->err.code < 0) {
        buf_append(&f->refusal, data, size);
        return;
    }
    f->bytes += size;
    note_progress(f);
    schedule(f, on_silence, SILENCE_NS);
    if (transfer_write(&f->unpacker->transfer, data, size))
        http_client_pause(f->client, true);
}

static void ask(struct timer *timer, struct instant now);

static void on_call_ended(void *ctx, struct http_call *, const struct error *err)
{
    struct fill *f = ctx;
    bool is_away = f->status == 0 || f->status == 503;
    if (f->unpacker != NULL && err == NULL) {
        transfer_end_input(&f->unpacker->transfer);
    } else if (f->status == 200) {
        finish(f, "The transfer broke off. That agent has stopped, or its log has the cause");
    } else if (f->status == 404 && f->resumes && json_tree_has(f->order, "home")) {
        f->resumes = false;
        schedule(f, ask, 0);
    } else if (f->status == 429) {
        note_progress(f);
        schedule(f, ask, RETRY_NS);
    } else if (is_away && env_now(f->daemon->env).mono < f->heard_at + ABSENCE_NS) {
        schedule(f, ask, RETRY_NS);
    } else if (err != NULL) {
        finish(f, err->text);
    } else {
        finish(f, f->refusal.size > 0 ? text_trim(f->refusal.data) : "It refuses");
    }
}

static void ask(struct timer *timer, struct instant)
{
    static const struct http_call_callbacks callbacks = {on_head, on_data, on_call_ended};
    struct fill *f = CONTAINER_OF(timer, struct fill, timer);
    const struct json_tree *source = source_of(f);
    AUTO_BUF struct buf target = BUF_INIT;
    buf_puts(&target, "/uploads/pull?owner=");
    text_percent_encode(&target, json_tree_text(f->order, "owner"));
    if (f->resumes)
        buf_printf(&target, "&copy=%s", json_tree_text(f->order, "copy"));
    const struct http_header header = {UPLOAD_TICKET_HEADER, json_tree_text(f->order, "id")};
    const struct http_call_options options = {
        .method = "GET", .target = target.data, .headers = &header, .header_count = 1};
    f->status = 0;
    buf_clear(&f->refusal);
    schedule(f, on_silence, SILENCE_NS);
    http_client_free(f->client);
    f->client = http_client_new(f->daemon->env, json_tree_text(source, "host"),
                                (uint16_t)json_tree_integer(source, "port"));
    http_client_expect_agent(f->client, json_tree_text(source, "name"));
    http_client_send(f->client, &options, &callbacks, f);
}

// ---- the order ----

// Guesses for a task that is launched again from its checkpoint, which lacks the master's word.
// The service keeps its first principal: that of a master which may be gone, or a login from before
// the cluster was secure. A new member is also unlisted for a moment, but runs tasks as herself.
static bool guess_may_order(const struct agent_daemon *d, const struct agent_executor *e)
{
    const struct acls *acls = d->agent->options.acls;
    const char *principal = e->framework->info->principal;
    if (!acls_has_roster(acls) || principal == NULL ||
        text_starts_with(principal, PRINCIPAL_MASTER_PREFIX))
        return true;
    enum rank rank = acls_find_standing(acls, principal).rank;
    return rank == RANK_ADMIN || (rank == RANK_UNLISTED && !text_is_equal(principal, e->user));
}

static bool is_node(const struct json_tree *node)
{
    const char *host = json_tree_text(node, "host");
    int64_t port = json_tree_integer(node, "port");
    for (const char *at = host; *at != '\0'; at++)
        if (*at <= ' ' || *at > '~')
            return false;
    return host[0] != '\0' && port > 0 && port <= UINT16_MAX;
}

static bool read_order(struct fill *f, const char *text, size_t size)
{
    struct error err;
    if (size > ORDER_SIZE_MAX ||
        json_tree_read(f->arena, arena_dup(f->arena, text, size), size, &f->order, &err) < 0)
        return false;
    f->resumes = json_tree_has(f->order, "former");
    f->link = agent_uploads_path(f->daemon, json_tree_text(f->order, "owner"),
                                 json_tree_text(f->order, "id"), json_tree_text(f->order, "copy"),
                                 f->arena);
    return f->link != NULL && is_node(source_of(f)) &&
           (!json_tree_has(f->order, "home") || is_node(json_tree_get(f->order, "home")));
}

bool agent_uploads_fill(void *ctx, const char *container_id, int err_fd)
{
    struct agent_daemon *d = ctx;
    const struct agent_executor *e = map_get(&d->agent->containers, container_id);
    if (e == NULL || !e->is_generated || list_is_empty(&e->queued))
        return false;
    const struct agent_task *task = LIST_ENTRY(e->queued.next, struct agent_task, link);
    ProtobufCBinaryData data = task->info->data;
    size_t skipped = strlen(UPLOAD_ORDER_MARK);
    if (data.len <= skipped || memcmp(data.data, UPLOAD_ORDER_MARK, skipped) != 0)
        return false;
    struct arena *arena = arena_new(0, 0);
    struct fill *f = arena_zalloc(arena, sizeof(*f));
    *f = (struct fill){.daemon = d,
                       .arena = arena,
                       .container_id = arena_strdup(arena, container_id),
                       .sandbox = arena_strdup(arena, e->directory),
                       .err_fd = fcntl(err_fd, F_DUPFD_CLOEXEC, 0)};
    if (e->info->container != NULL && e->info->container->oci != NULL)
        f->first_id = arena_printf(arena, "%" PRIu32, e->info->container->oci->first_id);
    f->heard_at = f->reported_at = env_now(d->env).mono;
    buf_init(&f->refusal, REFUSAL_SIZE_MAX);
    map_put(&d->uploads->fills, container_id, f);
    if (!(task->has_may_order_upload ? task->may_order_upload : guess_may_order(d, e)))
        error_set(&f->err, -EPERM, "Only an admin's framework may give a task an upload");
    else if (!read_order(f, (const char *)data.data + skipped, data.len - skipped))
        error_set(&f->err, -EINVAL, "The task names no upload on a node that is up");
    schedule(f, f->err.code < 0 ? on_over : ask, 0);
    agent_images_pulling(d, container_id, true); // stops the timeout of its executor's registration
    return true;
}
