// SPDX-License-Identifier: Apache-2.0
//
// A proxy mixes the requests of many browsers on its connections. So a relay belongs to a session,
// which has as many relays as it has had open requests lately.

#include "auth/roster_address.h"
#include "dashboard/portal/internal.h"
#include "net/service_probe.h"

#define SWEEP_NS NS_PER_S
#define IDLE_NS (30 * NS_PER_S)

enum { REQUESTS_OF_SESSION_MAX = 100 };

struct slot {
    struct list link;
    enum relay_target daemon;
    struct relay *relay;
    int64_t used_at; // monotonic
};

// A session that has relays.
struct visitor {
    char *host;
    struct list slots;
};

struct portal_relays {
    struct master_server *server;
    struct relay_map map;
    struct map visitors; // by the hash of the session
    struct membership_follower follower;
    // These two run only while there are visitors.
    struct timer sweep;
    struct service_probe *probe;
};

static void slot_free(struct slot *slot)
{
    list_remove(&slot->link);
    member_relay_hang_up(slot->relay);
    member_relay_free(slot->relay);
    mem_free(slot);
}

static void visitor_free(struct visitor *visitor)
{
    LIST_FOREACH (&visitor->slots, struct slot, link, slot)
        slot_free(slot);
    mem_free(visitor->host);
    mem_free(visitor);
}

// ---- ending ----

void portal_relays_sweep(struct portal_relays *relays)
{
    const struct master_access *access = relays->server->access;
    int64_t idle_since = env_now(relays->map.env).mono - IDLE_NS;
    MAP_FOREACH (&relays->visitors, entry) {
        struct visitor *visitor = entry->value;
        const struct access_proof cookie = {entry->key, visitor->host};
        LIST_FOREACH (&visitor->slots, struct slot, link, slot)
            if (!member_relay_is_busy(slot->relay) && slot->used_at < idle_since)
                slot_free(slot);
        if (list_is_empty(&visitor->slots) ||
            access_find_session(access->core, cookie, access_now(access)) == NULL)
            visitor_free(map_remove(&relays->visitors, entry->key));
    }
}

static void on_sweep(struct timer *timer, struct instant)
{
    struct portal_relays *relays = CONTAINER_OF(timer, struct portal_relays, sweep);
    portal_relays_sweep(relays);
    if (relays->visitors.count > 0)
        env_timer_set(relays->map.env, timer, SWEEP_NS);
    else
        relays->probe = service_probe_free(relays->probe);
}

static void on_roster(struct membership_follower *follower)
{
    portal_relays_sweep(CONTAINER_OF(follower, struct portal_relays, follower));
}

static void on_lost_service(void *ctx, const struct address *service)
{
    struct portal_relays *relays = ctx;
    MAP_FOREACH (&relays->visitors, entry) {
        struct visitor *visitor = entry->value;
        LIST_FOREACH (&visitor->slots, struct slot, link, slot)
            member_relay_on_lost_service(slot->relay, service);
    }
}

// ---- sending ----

static struct visitor *get_visitor(struct portal_relays *relays,
                                   const Meseta__Access__Session *session)
{
    struct visitor *visitor = map_get(&relays->visitors, session->hash);
    if (visitor != NULL)
        return visitor;
    visitor = mem_zalloc(sizeof(*visitor));
    visitor->host = mem_strdup(session->host);
    list_init(&visitor->slots);
    map_put(&relays->visitors, session->hash, visitor);
    if (relays->probe == NULL) {
        relays->probe = service_probe_new(&relays->map, on_lost_service, relays);
        env_timer_set(relays->map.env, &relays->sweep, SWEEP_NS);
    }
    return visitor;
}

// Returns NULL if the visitor has too many open requests.
static struct slot *get_idle_slot(struct portal_relays *relays, struct visitor *visitor,
                                  enum relay_target daemon)
{
    size_t busy_count = 0;
    LIST_FOREACH (&visitor->slots, struct slot, link, slot) {
        if (slot->daemon != daemon)
            continue;
        if (!member_relay_is_busy(slot->relay))
            return slot;
        busy_count++;
    }
    if (busy_count >= REQUESTS_OF_SESSION_MAX)
        return NULL;
    struct slot *slot = mem_zalloc(sizeof(*slot));
    slot->daemon = daemon;
    slot->relay = member_relay_new(&relays->map, daemon);
    list_append(&visitor->slots, &slot->link);
    return slot;
}

// Points the relays at this master. It asks itself like any client, so all requests pass its gate.
static void locate_self(struct relay_map *map)
{
    const Meseta__Roster__Roster__Master *own = membership_own_master();
    map->has_leader = own != NULL && address_parse(roster_master_address(own).text,
                                                   ADDRESS_PORT_MASTER, &map->leader, NULL) == 0;
}

void portal_relays_send(struct portal_relays *relays, struct http_request *r,
                        const Meseta__Access__Session *session, enum relay_target daemon,
                        const char *target)
{
    struct slot *slot = get_idle_slot(relays, get_visitor(relays, session), daemon);
    if (slot == NULL) {
        http_respond_text(r, 503, "This browser has %d open requests: close some tabs",
                          REQUESTS_OF_SESSION_MAX);
        return;
    }
    AUTO_BUF struct buf name = BUF_INIT;
    text_percent_encode(&name, session->user);
    const struct http_header user = {API_FOR_HEADER, arena_strdup(http_arena(r), name.data)};
    slot->used_at = env_now(relays->map.env).mono;
    locate_self(&relays->map);
    member_relay_send_for(slot->relay, r, NULL, target, user);
}

// ---- life ----

struct portal_relays *portal_relays_new(struct master_server *server)
{
    struct portal_relays *relays = mem_zalloc(sizeof(*relays));
    relays->server = server;
    relays->map = (struct relay_map){.env = server->env,
                                     .name = "The dashboard",
                                     .roster = membership_roster(),
                                     .is_for_browsers = true};
    relays->sweep.run = on_sweep;
    relays->follower.run = on_roster;
    membership_follow(&relays->follower);
    return relays;
}

void portal_relays_free(struct portal_relays *relays)
{
    membership_unfollow(&relays->follower);
    env_timer_cancel(relays->map.env, &relays->sweep);
    service_probe_free(relays->probe);
    MAP_FOREACH (&relays->visitors, entry)
        visitor_free(entry->value);
    map_free(&relays->visitors);
    mem_free(relays);
}
