// SPDX-License-Identifier: Apache-2.0
//
// Masters that were removed while they were off may elect a leader of their own. Their doors follow
// that leader, which never refuses them. So a master's door keeps asking the other masters of its
// roster, one at a time. Any of them may know that this master's key is revoked.
//
// Only a revocation proves the removal. A roster that lacks the key may predate this master's join.

#include <string.h>

#include "auth/roster_address.h"
#include "base/arena.h"
#include "door/internal.h"
#include "net/http_ask.h"
#include "wire/json_tree.h"

#define ROUND_PAUSE_NS (5 * NS_PER_S)
#define ANSWER_NS (3 * NS_PER_S)

struct lookout {
    struct door *door;
    size_t index; // of the master that is asked, in the roster
    struct http_client *client;
    struct http_answer answer;
    struct timer timer;
};

static bool tells_removal(const struct lookout *l)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *answer;
    if (l->answer.status != 200 || l->answer.body.size == 0)
        return false;
    return json_tree_read(arena, l->answer.body.data, l->answer.body.size, &answer, NULL) == 0 &&
           json_tree_is_true(answer, "is_revoked");
}

static void on_answered(void *ctx, const struct error *err)
{
    struct lookout *l = ctx;
    if (err == NULL && tells_removal(l))
        door_note_removal(l->door);
    l->client = http_client_free(l->client);
    l->index++;
    env_timer_set(l->door->env, &l->timer, 0);
}

static void on_timer(struct timer *timer, struct instant)
{
    struct lookout *l = CONTAINER_OF(timer, struct lookout, timer);
    const struct door *door = l->door;
    const Meseta__Roster__Roster *roster = roster_message(door->roster);
    struct address address;
    if (door->is_removed)
        return;
    if (l->index < roster->n_masters &&
        strcmp(roster->masters[l->index]->key, door->master_key) == 0)
        l->index++;
    if (roster->is_locking || l->index >= roster->n_masters ||
        address_parse(roster_master_address(roster->masters[l->index]).text, ADDRESS_PORT_MASTER,
                      &address, NULL) < 0) {
        l->index = 0;
        env_timer_set(door->env, timer, ROUND_PAUSE_NS);
        return;
    }
    AUTO_FREE char *target = mem_printf("/meseta/authority?key=%s", door->master_key);
    const struct http_call_options options = {
        .method = "GET", .target = target, .timeout_ns = ANSWER_NS};
    l->client = http_client_new(door->env, address.host, address.port);
    http_client_use_trust(l->client, door->bare_trust);
    http_client_ask(l->client, &options, &l->answer, on_answered, l);
}

struct lookout *lookout_new(struct door *door)
{
    struct lookout *l = mem_zalloc(sizeof(*l));
    l->door = door;
    l->timer.run = on_timer;
    buf_init(&l->answer.body, ROSTER_SIZE_MAX);
    env_timer_set(door->env, &l->timer, 0);
    return l;
}

void lookout_free(struct lookout *l)
{
    if (l == NULL)
        return;
    env_timer_cancel(l->door->env, &l->timer);
    http_client_free(l->client);
    buf_free(&l->answer.body);
    mem_free(l);
}
