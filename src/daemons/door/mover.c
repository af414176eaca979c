// SPDX-License-Identifier: Apache-2.0
//
//   the address is gone -> a master: does its key answer there? -> the route to the other masters
//
// The only master of a cluster has nobody to ask, and it does not lead at an address that the
// machine lacks. So its door writes the new address into the folder's roster.
//
// An address may be gone only for a moment, and the other interface may be of no use to the
// cluster. So the machine returns to an address that comes back.

#include "door/mover.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <string.h>
#include <unistd.h>

#include "auth/roster_address.h"
#include "base/arena.h"
#include "base/host.h"
#include "base/log.h"
#include "base/text.h"
#include "env/own_address.h"
#include "net/http_ask.h"
#include "net/roster_feed.h"
#include "wire/json_tree.h"

#define ANSWER_NS (3 * NS_PER_S)

struct mover {
    struct door *door;
    mover_fn *on_found;
    void *ctx;
    bool is_lost;               // at the last look
    char former[PKI_HOST_SIZE]; // the address that it has lost last; "": none
    struct roster_address asked;
    struct http_client *client;
    struct http_answer answer;
    struct own_address_search *search;
    struct timer refusal, way_back;
};

// ---- the new address ----

// Without a route, a bridge for containers may be all that is left while the network is away.
static bool find_on_network_card(char ret_ip[INET_ADDRSTRLEN])
{
    struct ifaddrs *all;
    bool is_found = false;
    if (getifaddrs(&all) != 0)
        return false;
    for (const struct ifaddrs *a = all; a != NULL && !is_found; a = a->ifa_next) {
        if (a->ifa_addr == NULL || a->ifa_addr->sa_family != AF_INET ||
            (a->ifa_flags & (IFF_RUNNING | IFF_POINTOPOINT)) != IFF_RUNNING)
            continue;
        AUTO_FREE char *bridge = mem_printf("/sys/class/net/%s/bridge", a->ifa_name);
        is_found = uv_ip_name(a->ifa_addr, ret_ip, INET_ADDRSTRLEN) == 0 &&
                   !host_is_loopback(ret_ip) && !text_starts_with(ret_ip, "169.254.") &&
                   access(bridge, F_OK) < 0;
    }
    freeifaddrs(all);
    return is_found;
}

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

static void on_route(void *ctx, const char *source)
{
    struct mover *m = ctx;
    char ip[INET_ADDRSTRLEN];
    m->search = NULL;
    if (source == NULL && is_only_master(m->door) && find_on_network_card(ip))
        source = ip;
    if (source != NULL && is_only_master(m->door))
        move_only_master(m->door, source);
    m->on_found(m->ctx, source,
                "this machine has lost its address, and no route leads to a master");
}

static void go_back(struct timer *timer, struct instant now)
{
    (void)now;
    struct mover *m = CONTAINER_OF(timer, struct mover, way_back);
    on_route(m, m->former);
}

static void search_route(struct mover *m)
{
    const struct door *door = m->door;
    const Meseta__Roster__Roster *roster = roster_message(door->roster);
    AUTO_BUF struct buf masters = BUF_INIT;
    for (size_t i = 0; i < roster->n_masters; i++)
        if (roster->masters[i] != door_own_master(door) || roster->n_masters == 1)
            buf_printf(&masters, "%s,", roster_master_address(roster->masters[i]).text);
    m->search = own_address_search_route(door->env, masters.data, on_route, m);
}

// ---- the clone of a master ----

static void refuse_duplicate(struct timer *timer, struct instant now)
{
    (void)now;
    struct mover *m = CONTAINER_OF(timer, struct mover, refusal);
    m->on_found(m->ctx, NULL,
                "another machine has answered with this master's key, so this one is a clone, and "
                "stays out. Switch it off. If the other is gone for good, run `mesos cluster "
                "readdress` here");
}

// A master of an earlier release does not name itself, and cannot have moved there.
static bool has_own_key_answered(const struct mover *m)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *json;
    if (m->answer.status != 200 || m->answer.body.size == 0 ||
        json_tree_read(arena, m->answer.body.data, m->answer.body.size, &json, NULL) < 0)
        return false;
    return !json_tree_has(json, "self") ||
           strcmp(json_tree_text(json, "self"), m->door->machine.name) == 0;
}

static void on_answered(void *ctx, const struct error *err)
{
    struct mover *m = ctx;
    struct door *door = m->door;
    bool has_answered = err == NULL && has_own_key_answered(m);
    m->client = http_client_free(m->client);
    if (has_answered && !own_address_is_here(m->asked.text)) {
        door->is_duplicate = true;
        saver_save(door->saver, SAVE_DUPLICATE);
        env_timer_set(door->env, &m->refusal, 0);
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

bool mover_look(struct mover *m)
{
    struct door *door = m->door;
    char other[INET_ADDRSTRLEN];
    bool was_lost = m->is_lost;
    m->is_lost = !door->machine.address_is_given && !own_address_is_here(door->machine.address) &&
                 own_address_guess(other);
    if (!m->is_lost && strcmp(m->former, door->machine.address) == 0)
        m->former[0] = '\0';
    bool is_back = m->former[0] != '\0' && own_address_is_here(m->former);
    if (!m->is_lost && !is_back)
        return false;
    if (!is_back)
        text_format(m->former, sizeof(m->former), "%s", door->machine.address);
    if (m->is_lost && !was_lost)
        door_connect_anew(door);
    if (door->is_duplicate)
        env_timer_set(door->env, &m->refusal, 0);
    else if (is_back)
        env_timer_set(door->env, &m->way_back, 0);
    else if (door_own_master(door) != NULL)
        look_for_original(m);
    else
        search_route(m);
    return true;
}

// The door of an earlier release may have noted an address to which its master has never moved.
static void return_to_listed_address(struct door *door)
{
    const Meseta__Roster__Roster__Master *own = door_own_master(door);
    if (own == NULL || door->machine.address_is_given)
        return;
    const struct roster_address host = roster_master_host(own);
    if (own_address_is_here(host.text))
        text_format(door->machine.address, sizeof(door->machine.address), "%s", host.text);
}

struct mover *mover_new(struct door *door, mover_fn *on_found, void *ctx)
{
    struct mover *m = mem_alloc(sizeof(*m));
    *m = (struct mover){.door = door,
                        .on_found = on_found,
                        .ctx = ctx,
                        .refusal.run = refuse_duplicate,
                        .way_back.run = go_back};
    buf_init(&m->answer.body, ROSTER_SIZE_MAX);
    door->is_duplicate = access(ROSTER_DUPLICATE_FILE, F_OK) == 0;
    return_to_listed_address(door);
    return m;
}

void mover_free(struct mover *m)
{
    env_timer_cancel(m->door->env, &m->refusal);
    env_timer_cancel(m->door->env, &m->way_back);
    own_address_forget(m->search);
    http_client_free(m->client);
    buf_free(&m->answer.body);
    mem_free(m);
}
