// SPDX-License-Identifier: Apache-2.0

#include "api/standbys.h"

#include <errno.h>

#include "base/mem.h"
#include "net/address.h"
#include "replica/member/member.h"

enum { ANSWER_SIZE_MAX = 128 * 1024 };

static void on_answered(void *ctx, const struct error *err)
{
    struct standby *s = ctx;
    s->is_asked = s->has_clock = false;
    s->version[0] = '\0';
    s->silence = err != NULL ? *err : (struct error){0};
    buf_clear(&s->differing);
    if (err != NULL || s->all->read(s->all->ctx, s, &s->silence) < 0)
        troubles_drop_source(s->all->set, s->address);
}

static void ask(struct standby *s, const struct address *address)
{
    const struct standbys *all = s->all;
    struct member *member = replica_member(all->replica);
    const struct http_header login = {
        "Authorization",
        member != NULL ? member_links_authorization(member_links_of(member)) : NULL};
    const struct http_call_options options = {.method = "GET",
                                              .target = "/troubles/own",
                                              .headers = &login,
                                              .header_count = login.value != NULL ? 1 : 0,
                                              .timeout_ns = all->timeout_ns};
    if (s->client == NULL) {
        s->client = address_new_client(all->env, address);
        if (all->speaks_plainly)
            http_client_speak_plainly(s->client);
    }
    s->is_asked = true;
    s->asked_at = env_now(all->env).mono;
    http_client_ask(s->client, &options, &s->answer, on_answered, s);
}

const struct standby *standbys_poll(struct standbys *all, const char *text, int default_port)
{
    struct standby *s = map_get(&all->by_address, text);
    struct address address;
    if (address_parse(text, default_port, &address, NULL) < 0)
        return NULL;
    if (s == NULL) {
        s = mem_alloc(sizeof(*s));
        *s = (struct standby){.all = all, .address = mem_strdup(text)};
        buf_init(&s->answer.body, ANSWER_SIZE_MAX);
        map_put(&all->by_address, text, s);
    }
    s->round = all->round;
    int64_t waited_ns = env_now(all->env).mono - s->asked_at;
    if (s->is_asked && waited_ns > 2 * all->timeout_ns) { // the client's timeout ends with the head
        s->client = http_client_free(s->client);
        on_answered(s, &(struct error){.code = -ETIMEDOUT, .text = "its answer does not end"});
    }
    if (!s->is_asked && (s->asked_at == 0 || waited_ns >= STANDBY_ASK_NS))
        ask(s, &address);
    return s;
}

static void forget(struct standby *s)
{
    troubles_drop_source(s->all->set, s->address);
    map_remove(&s->all->by_address, s->address);
    http_client_free(s->client);
    buf_free(&s->answer.body);
    buf_free(&s->differing);
    mem_free(s->address);
    mem_free(s);
}

void standbys_end_round(struct standbys *all)
{
    MAP_FOREACH (&all->by_address, entry)
        if (((struct standby *)entry->value)->round != all->round)
            forget(entry->value);
    all->round++;
}

void standbys_free(struct standbys *all)
{
    MAP_FOREACH (&all->by_address, entry)
        forget(entry->value);
    map_free(&all->by_address);
}
