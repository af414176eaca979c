// SPDX-License-Identifier: Apache-2.0
//
//   the address stays away -> a master: does its key answer there? -> the route to the masters
//
// The only master of a cluster has nobody to ask, and it does not lead at an address that the
// machine lacks. So its door writes the new address into the folder's roster. It takes only an
// address of the network card that had the lost one. Any other card may lead nowhere, or belong to
// a clone whose original is silent, and only a person can tell.
//
// A machine returns to the address that it has left last, if that comes back.

#include "door/mover.h"

#include <arpa/inet.h>
#include <string.h>
#include <unistd.h>

#include "auth/roster_address.h"
#include "base/arena.h"
#include "base/fd.h"
#include "base/host.h"
#include "base/log.h"
#include "base/text.h"
#include "door/card.h"
#include "env/own_address.h"
#include "membership/roster_feed.h"
#include "net/http_ask.h"
#include "wire/json_tree.h"

#define ANSWER_NS (3 * NS_PER_S)

struct mover {
    struct door *door;
    mover_fn *on_found;
    void *ctx;
    bool is_lost;               // its patience has run out, and the address is not back
    char carded[PKI_HOST_SIZE]; // the address whose card was looked up last
    struct roster_address asked;
    struct http_client *client;
    struct http_answer answer;
    struct own_address_search *search;
    struct timer step;
};

// ---- what the folder remembers ----

static void read_moves(struct door_moves *moves)
{
    AUTO_FREE char *text = NULL;
    if (file_read(ROSTER_MOVES_FILE, sizeof(*moves), &text, NULL, NULL) < 0)
        return;
    char *rest = text;
    text_format(moves->card, sizeof(moves->card), "%s", strsep(&rest, "\n"));
    text_format(moves->former, sizeof(moves->former), "%s", rest != NULL ? text_trim(rest) : "");
}

static void note_former(struct door *door, const char *address)
{
    if (strcmp(door->moves.former, address) == 0)
        return;
    text_format(door->moves.former, sizeof(door->moves.former), "%s", address);
    saver_save(door->saver, SAVE_MOVES);
}

static void note_card(struct mover *m)
{
    struct door *door = m->door;
    char card[DOOR_CARD_SIZE];
    if (door_own_master(door) == NULL || strcmp(m->carded, door->machine.address) == 0)
        return;
    text_format(m->carded, sizeof(m->carded), "%s", door->machine.address);
    if (!card_find(m->carded, card) || strcmp(card, door->moves.card) == 0)
        return;
    memcpy(door->moves.card, card, sizeof(card));
    saver_save(door->saver, SAVE_MOVES);
}

// ---- the new address ----

static bool is_only_master(const struct door *door)
{
    return door_own_master(door) != NULL && roster_message(door->roster)->n_masters == 1;
}

static void move_only_master(struct door *door, const char *address)
{
    const Meseta__Roster__Roster__Master *own = door_own_master(door);
    AUTO_FREE char *former = roster_encode(door->roster);
    struct roster *roster;
    if (strcmp(roster_master_host(own).text, address) == 0 ||
        roster_parse(former, strlen(former), &roster, NULL) < 0)
        return;
    (void)roster_move_master(roster, own->key, address, NULL);
    AUTO_FREE char *text = roster_encode(roster);
    door->has_leader = false;
    if (door_take_roster(door, roster, text, NULL) == 0)
        log_warning("The only master moves to %s. If the cluster has other machines, run `sudo "
                    "mesos cluster readdress %s` on each",
                    address, address);
}

static bool is_former_back(const struct door *door)
{
    char card[DOOR_CARD_SIZE];
    const struct door_moves *moves = &door->moves;
    return own_address_is_here(moves->former) &&
           (!is_only_master(door) ||
            (card_find(moves->former, card) && strcmp(card, moves->card) == 0));
}

static void take_address(struct mover *m, const char *address)
{
    if (is_only_master(m->door))
        move_only_master(m->door, address);
    m->on_found(m->ctx, address, NULL);
}

static void leave_address(struct mover *m, const char *address)
{
    note_former(m->door, m->door->machine.address);
    take_address(m, address);
}

static void on_route(void *ctx, const char *source)
{
    struct mover *m = ctx;
    m->search = NULL;
    if (source != NULL)
        leave_address(m, source);
    else
        m->on_found(m->ctx, NULL,
                    "this machine has lost its address, and no route leads to a master");
}

static void search_route(struct mover *m)
{
    const struct door *door = m->door;
    const Meseta__Roster__Roster *roster = roster_message(door->roster);
    AUTO_BUF struct buf masters = BUF_INIT;
    for (size_t i = 0; i < roster->n_masters; i++)
        if (roster->masters[i] != door_own_master(door))
            buf_printf(&masters, "%s,", roster_master_address(roster->masters[i]).text);
    m->search = own_address_search_route(door->env, masters.data, on_route, m);
}

static void search_card(struct mover *m)
{
    char ip[INET_ADDRSTRLEN];
    if (card_find_address(m->door->moves.card, ip))
        leave_address(m, ip);
    else
        m->on_found(m->ctx, NULL,
                    "the only master has lost its address, and the network card that had it has no "
                    "other, or is gone. If this machine is a clone, switch it off. To move the "
                    "cluster here, run `sudo mesos cluster readdress --address=NEW`");
}

// ---- the clone of a master ----

static void refuse_duplicate(struct mover *m)
{
    m->on_found(m->ctx, NULL,
                "another machine has answered with this master's key, so this one is a clone, and "
                "stays out. Switch it off. If the other is gone for good, run `mesos cluster "
                "readdress` here");
}

static bool has_original_answered(const struct mover *m)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *json;
    if (m->answer.status != 200 || m->answer.body.size == 0 ||
        json_tree_read(arena, m->answer.body.data, m->answer.body.size, &json, NULL) < 0)
        return false;
    // A port forward may lead from the former address to this machine.
    const char *reached = json_tree_text(json, "reached_at");
    if (!host_is_loopback(reached) && own_address_is_here(reached))
        return false;
    return strcmp(json_tree_text(json, "self"), m->door->machine.name) == 0;
}

static void on_answered(void *ctx, const struct error *err)
{
    struct mover *m = ctx;
    struct door *door = m->door;
    bool has_answered = err == NULL && has_original_answered(m);
    m->client = http_client_free(m->client);
    if (has_answered && !own_address_is_here(m->asked.text)) {
        door->is_duplicate = true;
        saver_save(door->saver, SAVE_DUPLICATE);
        refuse_duplicate(m);
    } else if (is_only_master(door)) {
        search_card(m);
    } else {
        search_route(m);
    }
}

// The original may have moved since the clone was made, so the roster says where to ask.
static void look_for_original(struct mover *m)
{
    static const struct http_call_options call = {
        .method = "GET", .target = "/meseta/authority", .timeout_ns = ANSWER_NS};
    const struct door *door = m->door;
    m->asked = roster_master_host(door_own_master(door));
    m->client = http_client_new(door->env, m->asked.text, door->machine.port);
    http_client_use_trust(m->client, door->bare_trust);
    http_client_ask(m->client, &call, &m->answer, on_answered, m);
}

// ---- life ----

static void take_step(struct timer *timer, struct instant)
{
    struct mover *m = CONTAINER_OF(timer, struct mover, step);
    struct door *door = m->door;
    bool was_lost = m->is_lost;
    m->is_lost = own_address_is_gone(door->machine.address);
    if (m->is_lost && !was_lost)
        door_connect_anew(door);
    if (m->is_lost && door->is_duplicate)
        refuse_duplicate(m);
    else if (is_former_back(door))
        take_address(m, door->moves.former);
    else if (!m->is_lost)
        take_address(m, door->machine.address);
    else if (door_own_master(door) != NULL)
        look_for_original(m);
    else
        search_route(m);
}

bool mover_look(struct mover *m)
{
    struct door *door = m->door;
    char other[INET_ADDRSTRLEN];
    if (door->machine.address_is_given)
        return false;
    if (own_address_is_gone(door->machine.address)) {
        if (!own_address_guess(other))
            return false;
        env_timer_set(door->env, &m->step, m->is_lost ? 0 : OWN_ADDRESS_PATIENCE_NS);
        return true;
    }
    m->is_lost = false;
    note_card(m);
    bool returns = is_former_back(door) && strcmp(door->moves.former, door->machine.address) != 0;
    // The address may have gone again between the roster's change and the new certificate.
    bool is_stranded =
        is_only_master(door) && own_address_is_gone(roster_master_host(door_own_master(door)).text);
    if (returns || is_stranded)
        env_timer_set(door->env, &m->step, 0);
    return returns || is_stranded;
}

// Prefers the roster, since the stored note may have an address to which the master never moved.
static void take_listed_address(struct door *door)
{
    const Meseta__Roster__Roster__Master *own = door_own_master(door);
    if (own == NULL || door->machine.address_is_given)
        return;
    const struct roster_address host = roster_master_host(own);
    if (own_address_is_here(host.text) || own_address_is_gone(host.text))
        text_format(door->machine.address, sizeof(door->machine.address), "%s", host.text);
}

struct mover *mover_new(struct door *door, mover_fn *on_found, void *ctx)
{
    struct mover *m = mem_alloc(sizeof(*m));
    *m = (struct mover){.door = door, .on_found = on_found, .ctx = ctx, .step.run = take_step};
    buf_init(&m->answer.body, ROSTER_SIZE_MAX);
    door->is_duplicate = access(ROSTER_DUPLICATE_FILE, F_OK) == 0;
    read_moves(&door->moves);
    take_listed_address(door);
    return m;
}

void mover_free(struct mover *m)
{
    env_timer_cancel(m->door->env, &m->step);
    own_address_forget(m->search);
    http_client_free(m->client);
    buf_free(&m->answer.body);
    mem_free(m);
}
