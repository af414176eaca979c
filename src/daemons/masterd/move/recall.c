// SPDX-License-Identifier: Apache-2.0
//
// Calls agents of Apache Mesos back. Such an agent does not register again when its master restarts
// at the same address, or when a connection breaks. It waits until it has had no ping for 75
// seconds, unless a ping tells it that it is not connected.
//
// So the registry keeps the address of each such agent. The calls end after half a minute: each
// ping restarts the agent's own timeout, which is its only way out of a login that a master has
// lost.

#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "libprocess/agent.h"
#include "masterd/drivers.h"
#include "masterd/move/old_agents.h"
#include "proto/old_registry.pb-c.h"
#include "wire/wire.h"

#define PREFIX "mesos/agents/"
#define FIRST_PAUSE_NS NS_PER_S // it doubles
#define LAST_PAUSE_NS (16 * NS_PER_S)

struct recall {
    struct master_server *server;
    char *name;
    char *host;
    uint16_t port;
    int64_t pause_ns;
    struct timer timer;
};

void master_recall_send(struct master_server *server, const char *name, const char *host,
                        uint16_t port)
{
    struct libprocess_route route;
    if (libprocess_address_parse(master_info(server->core)->pid, &route.from, NULL) < 0)
        return;
    libprocess_address_make(name, "0.0.0.0", port, &route.to); // the agent reads only the name
    AUTO_BUF struct buf ping = BUF_INIT;
    libprocess_put_ping(&route, false, &ping);
    libprocess_send_once(server->drivers->out, host, port, &ping);
}

static void on_due(struct timer *timer, struct instant)
{
    struct recall *c = CONTAINER_OF(timer, struct recall, timer);
    master_recall_send(c->server, c->name, c->host, c->port);
    if (c->pause_ns <= LAST_PAUSE_NS)
        env_timer_set(c->server->env, timer, c->pause_ns);
    c->pause_ns *= 2;
}

void master_recall_begin(struct master_server *server, const char *id)
{
    struct recall *c = map_get(&server->old_agents->recalls, id);
    if (c == NULL)
        return;
    c->pause_ns = FIRST_PAUSE_NS;
    env_timer_set(server->env, &c->timer, 0);
}

static void recall_free(struct recall *c)
{
    if (c == NULL)
        return;
    env_timer_cancel(c->server->env, &c->timer);
    mem_free(c->name);
    mem_free(c->host);
    mem_free(c);
}

static void add(struct master_server *server, const char *id, const Meseta__Old__Agent *entry)
{
    struct recall *c = mem_zalloc(sizeof(*c));
    c->server = server;
    c->name = mem_strdup(entry->name);
    c->host = mem_strdup(entry->host);
    c->port = (uint16_t)entry->port;
    c->timer.run = on_due;
    recall_free(map_put(&server->old_agents->recalls, id, c));
}

// A NULL `entry` deletes.
static void store(struct master_server *server, const char *id, const Meseta__Old__Agent *entry)
{
    AUTO_FREE char *key = mem_printf(PREFIX "%s", id);
    AUTO_BUF struct buf value = BUF_INIT;
    if (entry != NULL)
        wire_encode(&entry->base, &value);
    struct master_item item = {key, entry != NULL ? value.data : NULL, value.size};
    master_server_apply(server, &item, 1, 0);
}

void master_recall_note(struct master_server *server, const char *id,
                        const struct libprocess_address *address)
{
    struct recall *c = map_get(&server->old_agents->recalls, id);
    if (c != NULL && c->port == address->port && strcmp(c->host, address->ip) == 0 &&
        strcmp(c->name, address->name) == 0) {
        env_timer_cancel(server->env, &c->timer);
        return;
    }
    Meseta__Old__Agent entry = MESETA__OLD__AGENT__INIT;
    entry.name = (char *)(uintptr_t)address->name;
    entry.host = (char *)(uintptr_t)address->ip;
    entry.port = address->port;
    add(server, id, &entry);
    store(server, id, &entry);
}

void master_recall_forget(struct master_server *server, const char *id)
{
    struct recall *c = map_remove(&server->old_agents->recalls, id);
    if (c != NULL)
        store(server, id, NULL);
    recall_free(c);
}

void master_recall_load(struct master_server *server, const struct master_item *items, size_t count)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    for (size_t i = 0; i < count; i++) {
        if (!text_starts_with(items[i].key, PREFIX))
            continue;
        const char *id = items[i].key + strlen(PREFIX);
        ProtobufCMessage *entry;
        if (map_has(&server->core->recovered, id) &&
            wire_decode_own(&meseta__old__agent__descriptor, arena, items[i].value, items[i].size,
                            NULL, &entry, NULL) == 0) {
            add(server, id, (Meseta__Old__Agent *)entry);
            master_recall_begin(server, id);
        } else {
            store(server, id, NULL); // it never returned to an earlier leader
        }
    }
    if (server->old_agents->recalls.count > 0)
        log_info("Calling back %zu agents of Apache Mesos", server->old_agents->recalls.count);
}

void master_recall_free(struct master_server *server)
{
    MAP_FOREACH (&server->old_agents->recalls, entry)
        recall_free(entry->value);
    map_free(&server->old_agents->recalls);
}
