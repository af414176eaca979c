// SPDX-License-Identifier: Apache-2.0
//
// Pulls a sealed volume from another agent. The helper verifies the copy, and records the new
// state. Nothing else is stored: after a restart of either agent, the next request starts anew.
//
// An app is down during its move, so a copy that cannot succeed must end with 422 and not with 503.

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "agentd/volumes/volumes.h"
#include "base/mem.h"
#include "base/text.h"
#include "net/http_client.h"

// A copy fails after this silence, since the source node may have lost power.
#define SILENCE_NS (30 * NS_PER_S)

enum { REFUSAL_SIZE_MAX = 600, FAILURES_MAX = 3 };

struct copy_failure {
    int status; // 0 once a request has fetched it
    struct error err;
    unsigned count;             // of failures in a row, with the source reached and not restarted
    char run[VOLUME_WORD_SIZE]; // the source's, or empty
};

struct copy {
    struct transfer transfer;
    struct http_client *client;
    struct http_call *call;     // NULL once it has ended
    char *source;               // "host:port"
    int source_status;          // 0: it was not reached
    char run[VOLUME_WORD_SIZE]; // the source's, or empty
    struct buf refusal;         // the source's body, unless its status is 200
    struct error cause;         // of the connection's failure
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
    struct copy *c = ctx;
    const char *run = http_call_header(call, VOLUME_RUN_HEADER);
    c->source_status = status;
    text_format(c->run, sizeof(c->run), "%.32s", run != NULL ? run : "");
}

static void on_data(void *ctx, struct http_call *, const void *data, size_t size)
{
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

static void on_call_ended(void *ctx, struct http_call *, const struct error *err)
{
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

static void on_silence(struct timer *timer, struct instant)
{
    struct copy *c = CONTAINER_OF(timer, struct copy, silence);
    http_call_cancel(c->call);
    on_call_ended(c, NULL, &(struct error){.code = -ETIMEDOUT, .text = "it sends nothing"});
}

// ---- failures ----

static struct copy_failure *make_failure(struct agent_daemon *d, const char *path)
{
    struct copy_failure *failure = map_get(&d->contents->copy_failures, path);
    if (failure == NULL) {
        failure = mem_zalloc(sizeof(*failure));
        map_put(&d->contents->copy_failures, path, failure);
    }
    return failure;
}

void copy_forget(struct agent_daemon *d, const char *path)
{
    mem_free(map_remove(&d->contents->copy_failures, path));
}

void copy_keep_cause(struct agent_daemon *d, const char *path, const char *text)
{
    struct copy_failure *failure = make_failure(d, path);
    failure->status = 422;
    error_set(&failure->err, -EIO, "%s", text);
}

static void count_failure(struct copy_failure *failure, const struct copy *c)
{
    if (c->run[0] != '\0') {
        if (failure->run[0] != '\0' && strcmp(failure->run, c->run) != 0)
            failure->count = 0;
        memcpy(failure->run, c->run, sizeof(failure->run));
    }
    // An agent that is starting or stopping answers 503.
    bool is_reached = c->source_status != 0 && c->source_status != 503;
    failure->count = is_reached ? failure->count + 1 : 0;
}

// `status` and `text` are the helper's. If the source has failed, they tell only of a cut archive.
static void note_failure(const struct copy *c, int status, const char *text)
{
    struct copy_failure *failure = make_failure(c->transfer.daemon, c->transfer.path);
    bool is_final = status == 507 || status == 422;
    const char *cause = c->cause.code < 0 && !is_final ? c->cause.text : text;
    count_failure(failure, c);
    failure->status = is_final ? status : c->source_status == 422 ? 422 : 503;
    if (failure->status == 503 && failure->count >= FAILURES_MAX) {
        failure->status = 422;
        error_set(&failure->err, -EIO, "The copy has failed %d times. %s", FAILURES_MAX, cause);
    } else {
        error_set(&failure->err, -EIO, "%s", cause);
    }
    if (failure->status != 503)
        failure->count = 0;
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
    if (status == 200)
        copy_forget(t->daemon, t->path);
    else
        note_failure(c, status, text);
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
    struct copy_failure *failure = map_get(&d->contents->copy_failures, path);
    if (failure == NULL || failure->status == 0)
        return false;
    http_respond_text(r, failure->status, "%s", failure->err.text);
    failure->status = 0;
    return true;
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
