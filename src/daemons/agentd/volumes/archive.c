// SPDX-License-Identifier: Apache-2.0
//
// Joins a transfer and a request. An export's response is chunked, and gets its last chunk only if
// the helper has succeeded. So every HTTP client notices a failure.

#include "agentd/volumes/volumes.h"
#include "base/mem.h"
#include "net/http_origin.h"

enum { QUEUED_SIZE_MAX = 1 << 20 };

// A client that does not read would keep imports from the volume for ever.
#define READER_PATIENCE_NS (600 * NS_PER_S)
// A client may read the exports of one moment in turn.
#define TURN_PATIENCE_NS (24 * 3600 * NS_PER_S)

struct archive_request {
    struct transfer transfer;
    struct http_request *request; // NULL once it has its response, or is gone
    struct http_stream *stream;   // likewise
    struct timer timer;           // while an export waits for its output or its client
    int64_t patience_ns;          // for that timer
    const char *reply;            // of the order
};

static struct archive_request *cast(struct transfer *t)
{
    return CONTAINER_OF(t, struct archive_request, transfer);
}

static void on_end(struct transfer *t, int status, const char *text)
{
    struct archive_request *a = cast(t);
    env_timer_cancel(t->daemon->env, &a->timer);
    if (a->stream != NULL && status == 422)
        copy_keep_cause(t->daemon, t->path, text);
    if (a->stream != NULL && status == 200)
        http_stream_close(a->stream);
    else if (a->stream != NULL)
        http_stream_break(a->stream);
    else if (a->request != NULL && status == 200 && a->reply != NULL)
        http_respond_text(a->request, 200, "%s", a->reply);
    else if (a->request != NULL && status == 200)
        http_respond_status(a->request, 200);
    else if (a->request != NULL)
        http_respond_text(a->request, status, "%s", text);
}

static bool start(struct agent_daemon *d, struct archive_request *a,
                  const struct transfer_order *order)
{
    struct error err;
    a->transfer.on_end = on_end;
    a->reply = order->reply;
    if (transfer_start(d, &a->transfer, order, &err) == 0)
        return true;
    http_respond_text(a->request, 500, "%s", err.text);
    mem_free(a);
    return false;
}

// ---- export ----

static void on_reader_left(void *ctx, struct http_request *)
{
    struct archive_request *a = ctx;
    a->request = NULL;
    a->stream = NULL;
    transfer_abort(&a->transfer, 400, "The client has gone");
}

static void on_stream_closed(void *ctx, struct http_stream *)
{
    on_reader_left(ctx, NULL);
}

static void on_stream_drained(void *ctx, struct http_stream *)
{
    struct archive_request *a = ctx;
    env_timer_cancel(a->transfer.daemon->env, &a->timer);
    transfer_pause_output(&a->transfer, false);
}

static void on_reader_late(struct timer *timer, struct instant)
{
    transfer_abort(&CONTAINER_OF(timer, struct archive_request, timer)->transfer, 408,
                   "The client does not read");
}

// A live export may have nothing to send for hours, and then only this notices that its client has
// gone.
static void on_look_due(struct timer *timer, struct instant)
{
    struct archive_request *a = CONTAINER_OF(timer, struct archive_request, timer);
    if (http_origin_has_ended(a->request))
        transfer_abort(&a->transfer, 400, "The client has gone");
    else
        env_timer_set(a->transfer.daemon->env, timer, NS_PER_S);
}

// Streams the helper's output. The head waits for it, so that a refusal gets its own status.
static void on_output(struct transfer *t, const void *data, size_t size)
{
    struct archive_request *a = cast(t);
    if (a->stream == NULL) {
        const char *type =
            t->kind == TRANSFER_SEND || t->is_of_job ? "application/gzip" : "application/x-tar";
        const struct http_header run = {VOLUME_RUN_HEADER, t->daemon->contents->run};
        env_timer_cancel(t->daemon->env, &a->timer);
        a->timer.run = on_reader_late;
        http_on_abort(a->request, NULL, NULL);
        a->stream = http_respond_stream(TAKE_PTR(a->request), type, &run,
                                        t->kind == TRANSFER_SEND ? 1 : 0, on_stream_closed, a);
        http_stream_on_drained(a->stream, on_stream_drained);
        http_stream_set_queue_max(a->stream, (size_t)QUEUED_SIZE_MAX * 4);
    }
    http_stream_send(a->stream, data, size);
    if (http_stream_queued(a->stream) > QUEUED_SIZE_MAX) {
        transfer_pause_output(t, true);
        env_timeout_set(t->daemon->env, &a->timer, a->patience_ns);
    }
}

void archive_export(struct agent_daemon *d, struct http_request *r, enum transfer_kind kind,
                    const struct transfer_order *order, bool must_be_unused)
{
    struct archive_request *a = mem_zalloc(sizeof(*a));
    a->transfer =
        (struct transfer){.kind = kind, .must_be_unused = must_be_unused, .on_output = on_output};
    a->request = r;
    a->timer.run = on_look_due;
    a->patience_ns = order->moment_total > 1 ? TURN_PATIENCE_NS : READER_PATIENCE_NS;
    if (!start(d, a, order))
        return;
    http_on_abort(r, on_reader_left, a);
    if (order->moment_total > 0)
        env_timer_set(d->env, &a->timer, NS_PER_S);
}

// ---- import ----

// Ends the input when the client leaves. The helper sees a cut archive, and removes what it wrote.
static void on_writer_left(void *ctx, struct http_request *)
{
    struct archive_request *a = ctx;
    a->request = NULL;
    transfer_end_input(&a->transfer);
}

static void on_part(void *ctx, const void *data, size_t size, bool is_last)
{
    struct archive_request *a = ctx;
    bool is_full = transfer_write(&a->transfer, data, size);
    if (is_last)
        transfer_end_input(&a->transfer);
    else if (is_full)
        http_pause_parts(a->request, true);
}

static void on_input_drained(struct transfer *t)
{
    if (cast(t)->request != NULL)
        http_pause_parts(cast(t)->request, false);
}

void archive_import(struct agent_daemon *d, struct http_request *r,
                    const struct transfer_order *order)
{
    struct archive_request *a = mem_zalloc(sizeof(*a));
    a->transfer = (struct transfer){.kind = TRANSFER_IMPORT, .on_drained = on_input_drained};
    a->request = r;
    if (!start(d, a, order))
        return;
    http_on_abort(r, on_writer_left, a);
    http_on_part(r, on_part, a);
}
