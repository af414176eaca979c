// SPDX-License-Identifier: Apache-2.0

#include "settings/ask.h"

#include "auth/roster_address.h"
#include "base/mem.h"
#include "base/text.h"
#include "env/jitter.h"
#include "membership/membership.h"
#include "net/address.h"
#include "net/http_ask.h"
#include "net/protocol.h"
#include "rollout/stored.h"

#define ANSWER_NS (40 * NS_PER_S)
#define PAUSE_MIN_NS (20 * NS_PER_MS)
#define PAUSE_MAX_NS NS_PER_S
#define EARLIER_RELEASE_PAUSE_NS (5 * NS_PER_S)

struct settings_asker {
    struct env *env;
    void (*on_values)(const char *text, size_t size);
    struct buf target;
    struct http_client *client;
    struct http_answer answer;
    struct timer timer;
    size_t index; // of the master to ask, in the roster
    int64_t pause_ns;
};

static void on_answered(void *ctx, const struct error *err)
{
    struct settings_asker *a = ctx;
    int status = err == NULL && !a->answer.body.overflow ? a->answer.status : 0;
    if (status == 204 || status == 200) {
        a->pause_ns = PAUSE_MIN_NS;
        if (status == 204)
            env_timer_set(a->env, &a->timer, 0);
        else
            a->on_values(a->answer.body.size > 0 ? a->answer.body.data : "", a->answer.body.size);
        return;
    }
    // A redirect only says "not here", so the roster's masters are asked in turn.
    a->client = http_client_free(a->client);
    a->index++;
    bool is_unknown = status == 404 || status == 403;
    env_timer_set(a->env, &a->timer,
                  env_jitter(is_unknown ? EARLIER_RELEASE_PAUSE_NS : a->pause_ns));
    a->pause_ns = 2 * a->pause_ns < PAUSE_MAX_NS ? 2 * a->pause_ns : PAUSE_MAX_NS;
}

static void ask(struct timer *timer, struct instant now)
{
    (void)now;
    struct settings_asker *a = CONTAINER_OF(timer, struct settings_asker, timer);
    const Meseta__Roster__Roster *roster = roster_message(membership_roster());
    if (a->client == NULL) {
        struct address address = {0};
        (void)address_parse(
            roster_master_address(roster->masters[a->index % roster->n_masters]).text,
            ADDRESS_PORT_MASTER, &address, NULL);
        a->client = http_client_new(a->env, address.host, address.port);
    }
    static const struct http_header protocol = {PROTOCOL_HEADER, PROTOCOL_TEXT};
    const struct http_call_options options = {.headers = &protocol,
                                              .header_count = 1,
                                              .method = "GET",
                                              .target = a->target.data,
                                              .timeout_ns = ANSWER_NS};
    http_client_ask(a->client, &options, &a->answer, on_answered, a);
}

void settings_asker_send(struct settings_asker *a, const char *report)
{
    buf_clear(&a->target);
    buf_puts(&a->target, SETTINGS_REPORT_PATH "?report=");
    text_percent_encode(&a->target, report);
    a->client = http_client_free(a->client); // this ends the request that waits
    env_timer_set(a->env, &a->timer, 0);
}

struct settings_asker *settings_asker_new(struct env *env,
                                          void (*on_values)(const char *text, size_t size))
{
    struct settings_asker *a = mem_zalloc(sizeof(*a));
    a->env = env;
    a->on_values = on_values;
    a->timer.run = ask;
    a->pause_ns = PAUSE_MIN_NS;
    buf_init(&a->answer.body, 8 * (size_t)SETTINGS_SIZE_MAX);
    return a;
}

struct settings_asker *settings_asker_free(struct settings_asker *a)
{
    if (a == NULL)
        return NULL;
    env_timer_cancel(a->env, &a->timer);
    http_client_free(a->client);
    buf_free(&a->answer.body);
    buf_free(&a->target);
    mem_free(a);
    return NULL;
}
