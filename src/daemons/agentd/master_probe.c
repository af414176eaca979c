// SPDX-License-Identifier: Apache-2.0

#include "agentd/master_probe.h"

#include "auth/roster_address.h"
#include "base/mem.h"
#include "membership/membership.h"
#include "net/address.h"
#include "net/http_ask.h"

#define ANSWER_NS (2 * NS_PER_S)

enum { ANSWER_SIZE_MAX = 4096 };

struct master_probe {
    struct env *env;
    void (*on_reached)(void *ctx);
    void *ctx;
    size_t turn;
    struct http_client *client; // while a request is on its way
    struct http_answer answer;
};

static void on_answered(void *ctx, const struct error *err)
{
    struct master_probe *p = ctx;
    p->client = http_client_free(p->client);
    if (err == NULL)
        p->on_reached(p->ctx);
}

void master_probe_ask(struct master_probe *p)
{
    static const struct http_call_options call = {
        .method = "GET", .target = "/health", .timeout_ns = ANSWER_NS};
    if (p->client != NULL)
        return;
    const Meseta__Roster__Roster *roster = roster_message(membership_roster());
    const struct roster_address next =
        roster_master_address(roster->masters[p->turn++ % roster->n_masters]);
    struct address address;
    if (address_parse(next.text, ADDRESS_PORT_MASTER, &address, NULL) < 0)
        return;
    p->client = http_client_new(p->env, address.host, address.port);
    http_client_ask(p->client, &call, &p->answer, on_answered, p);
}

struct master_probe *master_probe_new(struct env *env, void (*on_reached)(void *ctx), void *ctx)
{
    struct master_probe *p = mem_alloc(sizeof(*p));
    *p = (struct master_probe){.env = env, .on_reached = on_reached, .ctx = ctx};
    buf_init(&p->answer.body, ANSWER_SIZE_MAX);
    return p;
}

void master_probe_free(struct master_probe *p)
{
    if (p == NULL)
        return;
    http_client_free(p->client);
    buf_free(&p->answer.body);
    mem_free(p);
}
