// SPDX-License-Identifier: Apache-2.0
//
// Pulls a sealed volume from another agent. The helper verifies the copy, and records the new
// state. Nothing else is stored: after a restart of either agent, the next request starts anew.

#include <errno.h>
#include <inttypes.h>

#include "agentd/volumes/volumes.h"
#include "base/mem.h"
#include "base/text.h"
#include "net/http_client.h"

// The source's machine may have lost its power.
#define SILENCE_NS (30 * NS_PER_S)

enum { REFUSAL_SIZE_MAX = 600 };

struct copy_failure {
    int status;
    struct error err;
};

struct copy {
    struct transfer transfer;
    struct http_client *client;
    struct http_call *call; // NULL once it has ended
    char *source;           // "host:port"
    int source_status;
    struct buf refusal; // the source's body, unless its status is 200
    struct error cause; // of the connection's failure
    uint64_t bytes;
    struct timer silence;
};

static struct copy *cast(struct transfer *t)
{
    return CONTAINER_OF(t, struct copy, transfer);
}

// ---- the source ----

static void on_head(void *ctx, struct http_call *call, int status)
{
    (void)call;
    struct copy *c = ctx;
    c->source_status = status;
}

static void on_data(void *ctx, struct http_call *call, const void *data, size_t size)
{
    (void)call;
    struct copy *c = ctx;
    struct env *env = c->transfer.daemon->env;
    if (c->source_status != 200) {
        buf_append(&c->refusal, data, size);
        return;
    }
    c->bytes += size;
    if (transfer_write(&c->transfer, data, size)) {
        http_client_pause(c->client, true);
        env_timer_cancel(env, &c->silence);
    } else {
        env_timeout_set(env, &c->silence, SILENCE_NS);
    }
}

static void on_call_ended(void *ctx, struct http_call *call, const struct error *err)
{
    (void)call;
    struct copy *c = ctx;
    c->call = NULL;
    env_timer_cancel(c->transfer.daemon->env, &c->silence);
    if (err != NULL) {
        error_set(&c->cause, -EIO, "Failed to read from the agent at %s: %s", c->source, err->text);
    } else if (c->source_status != 200) {
        error_set(&c->cause, -EIO, "The agent at %s answers with status %d: %s", c->source,
                  c->source_status, c->refusal.size > 0 ? text_trim(c->refusal.data) : "");
    }
    transfer_end_input(&c->transfer);
}

static void on_silence(struct timer *timer, struct instant now)
{
    (void)now;
    struct copy *c = CONTAINER_OF(timer, struct copy, silence);
    http_call_cancel(c->call);
    on_call_ended(c, NULL, &(struct error){.code = -ETIMEDOUT, .text = "it sends nothing"});
}

// ---- the helper ----

static void on_drained(struct transfer *t)
{
    struct copy *c = cast(t);
    env_timeout_set(t->daemon->env, &c->silence, SILENCE_NS);
    http_client_pause(c->client, false);
}

static void on_end(struct transfer *t, int status, const char *text)
{
    struct copy *c = cast(t);
    if (status != 200) {
        struct copy_failure *failure = mem_zalloc(sizeof(*failure));
        failure->status = status == 507 ? 507 : 503;
        error_set(&failure->err, -EIO, "%s",
                  c->cause.code < 0 && status != 507 ? c->cause.text : text);
        mem_free(map_put(&t->daemon->contents->copy_failures, t->path, failure));
    }
    env_timer_cancel(t->daemon->env, &c->silence);
    http_client_free(c->client);
    buf_free(&c->refusal);
    mem_free(c->source);
}

// ---- requests ----

bool copy_report(struct agent_daemon *d, struct http_request *r, const char *path)
{
    struct transfer *t = transfer_find(d, path, TRANSFER_RECEIVE);
    if (t != NULL) {
        char text[64];
        int size = text_format(text, sizeof(text), "{\"bytes\":%" PRIu64 "}", cast(t)->bytes);
        http_respond(r, 202, "application/json", text, (size_t)size, NULL, 0);
        return true;
    }
    AUTO_FREE struct copy_failure *failure = map_remove(&d->contents->copy_failures, path);
    if (failure != NULL)
        http_respond_text(r, failure->status, "%s", failure->err.text);
    return failure != NULL;
}

void copy_start(struct agent_daemon *d, struct http_request *r, const struct agent_volume *volume,
                const struct copy_source *source)
{
    static const struct http_call_callbacks callbacks = {on_head, on_data, on_call_ended};
    struct copy *c = mem_zalloc(sizeof(*c));
    c->transfer =
        (struct transfer){.kind = TRANSFER_RECEIVE, .on_drained = on_drained, .on_end = on_end};
    struct error err;
    if (transfer_start(d, &c->transfer, &(struct transfer_order){.volume = volume}, &err) < 0) {
        http_respond_text(r, 503, "%s", err.text);
        mem_free(c);
        return;
    }
    AUTO_BUF struct buf target = BUF_INIT;
    buf_puts(&target, "/volumes/pull?id=");
    text_percent_encode(&target, source->id);
    const struct http_header header = {VOLUME_TICKET_HEADER, source->ticket};
    const struct http_call_options options = {
        .method = "GET", .target = target.data, .headers = &header, .header_count = 1};
    buf_init(&c->refusal, REFUSAL_SIZE_MAX);
    c->source = mem_printf("%s:%u", source->host, source->port);
    c->silence.run = on_silence;
    env_timeout_set(d->env, &c->silence, SILENCE_NS);
    c->client = http_client_new(d->env, source->host, source->port);
    http_client_expect_agent(c->client, NULL);
    c->call = http_client_send(c->client, &options, &callbacks, c);
    copy_report(d, r, volume->path);
}
