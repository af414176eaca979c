// SPDX-License-Identifier: Apache-2.0

#include "net/service_probe.h"

#include "auth/roster_address.h"
#include "base/mem.h"
#include "base/text.h"
#include "net/http_ask.h"
#include "wire/json_tree.h"

#define PROBE_EVERY_NS (2 * NS_PER_S)
#define PROBE_ANSWER_NS (10 * NS_PER_S)

enum { PROBE_SIZE_MAX = 4096 };

struct service_probe {
    struct relay_map *map;
    void (*on_lost)(void *ctx, const struct address *service);
    void *ctx;
    struct timer timer;
    struct http_client *client;
    struct address address; // of the service that is being asked
    unsigned turn;          // of that service, in the map
    struct http_answer answer;
};

// Points the relays at the leading service, which alone opens shells.
static void turn_to_leader(struct service_probe *p, const struct buf *answer)
{
    const Meseta__Roster__Roster *message = roster_message(p->map->roster);
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *json;
    if (answer->size == 0 || json_tree_read(arena, answer->data, answer->size, &json, NULL) < 0)
        return;
    for (unsigned i = 0; i < message->n_masters; i++)
        if (message->masters[i]->service != NULL &&
            text_is_equal(roster_service_address(message->masters[i]).text,
                          json_tree_text(json, "leader")))
            p->map->service_turn = i;
}

// A service that knows no leader is of no use either, but it answers its requests by itself.
static void on_probed(void *ctx, const struct error *err)
{
    struct service_probe *p = ctx;
    env_timer_set(p->map->env, &p->timer, PROBE_EVERY_NS);
    if (err == NULL && p->answer.status == 200) {
        turn_to_leader(p, &p->answer.body);
        return;
    }
    if (p->map->service_turn == p->turn)
        p->map->service_turn++;
    if (err != NULL)
        p->on_lost(p->ctx, &p->address);
}

static void on_timer(struct timer *timer, struct instant)
{
    static const struct http_call_options options = {
        .method = "GET", .target = "/v2/leader", .timeout_ns = PROBE_ANSWER_NS};
    struct service_probe *p = CONTAINER_OF(timer, struct service_probe, timer);
    struct address address;
    if (!member_relay_find_service(p->map, &address)) {
        env_timer_set(p->map->env, timer, PROBE_EVERY_NS);
        return;
    }
    if (p->client == NULL || !address_is_equal(&address, &p->address)) {
        http_client_free(p->client);
        p->client = address_new_client(p->map->env, &address);
    }
    p->address = address;
    p->turn = p->map->service_turn;
    http_client_ask(p->client, &options, &p->answer, on_probed, p);
}

struct service_probe *service_probe_new(struct relay_map *map,
                                        void (*on_lost)(void *ctx, const struct address *service),
                                        void *ctx)
{
    struct service_probe *p = mem_alloc(sizeof(*p));
    *p = (struct service_probe){.map = map, .on_lost = on_lost, .ctx = ctx, .timer.run = on_timer};
    buf_init(&p->answer.body, PROBE_SIZE_MAX);
    env_timer_set(map->env, &p->timer, PROBE_EVERY_NS);
    return p;
}

struct service_probe *service_probe_free(struct service_probe *probe)
{
    if (probe == NULL)
        return NULL;
    env_timer_cancel(probe->map->env, &probe->timer);
    http_client_free(probe->client);
    buf_free(&probe->answer.body);
    mem_free(probe);
    return NULL;
}
