// SPDX-License-Identifier: Apache-2.0
//
// Rewrites a backup's registry before any daemon reads it. This machine joins with new keys, all
// former masters are removed, and their agents are gone. So the restored master never trusts a
// lost master, and the service need not wait for the tasks that ran there.

#include <errno.h>
#include <string.h>

#include "access/access.h"
#include "auth/roster_address.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/timer.h"
#include "cli/cluster/backup/cli_cluster_backup.h"
#include "cli/cluster/join/founding.h"
#include "master/agent_owners.h"
#include "membership/restored.h"
#include "proto/registry.pb-c.h"
#include "wire/raw.h"

enum { AGENT_PORT = 5051 };

// ---- the registry's agents ----

// The machine to which an entry "agents/ID" or "unreachable/ID" belongs. NULL for any other entry.
static const char *find_owner(struct arena *arena, const struct store_item *item)
{
    const uint8_t *at = item->value, *end = at + item->size;
    struct wire_field field;
    if (!text_starts_with(item->key, "agents/") && !text_starts_with(item->key, "unreachable/"))
        return NULL;
    while (at < end && wire_take_field(&at, end, &field) == NULL)
        if (field.id == AGENT_OWNER_FIELD && field.data != NULL)
            return arena_strndup(arena, (const char *)field.data, field.size);
    return NULL;
}

// Returns 0 if the entry has no port.
static int32_t find_port(struct arena *arena, const struct store_item *item)
{
    bool is_admitted = text_starts_with(item->key, "agents/");
    ProtobufCMessage *message;
    if (wire_decode_own(is_admitted ? &mesos__v1__agent_info__descriptor
                                    : &meseta__registry__unreachable__descriptor,
                        arena, item->value, item->size, NULL, &message, NULL) < 0)
        return 0;
    return is_admitted ? ((Mesos__V1__AgentInfo *)(void *)message)->port
                       : ((Meseta__Registry__Unreachable *)(void *)message)->port;
}

// Lists the nodes to notify. A master is notified at its own port, since its agent may be off.
void successor_list_nodes(struct arena *arena, const struct contents *c, int64_t now,
                          struct buf *out)
{
    const struct map *machines = access_table(c->access, ACCESS_MACHINES);
    const Meseta__Roster__Roster *roster = roster_message(c->roster);
    struct map ports = {0};
    for (size_t i = 0; i < c->registry.content.count; i++) {
        const struct store_item *item = &c->registry.content.items[i];
        const char *owner = find_owner(arena, item);
        int32_t port = owner != NULL ? find_port(arena, item) : 0;
        if (port > 0 && (item->key[0] == 'a' || !map_has(&ports, owner)))
            map_put(&ports, owner, (void *)(intptr_t)port);
    }
    buf_printf(out, "%lld\n", (long long)now + RESTORED_PATIENCE_S);
    MAP_FOREACH (machines, entry) {
        const Meseta__Access__Machine *m = entry->value;
        int port = (int)(intptr_t)map_get(&ports, m->name);
        bool is_ipv6 = strchr(m->hosts[0], ':') != NULL;
        if (m->master == NULL)
            buf_printf(out, is_ipv6 ? "[%s]:%d\n" : "%s:%d\n", m->hosts[0],
                       port > 0 ? port : AGENT_PORT);
        else if (roster_find_master(c->roster, m->master->fingerprint) == NULL)
            buf_printf(out, "%s\n", roster_address_at(m->address, m->hosts, m->n_hosts).text);
    }
    for (size_t i = 0; i < roster->n_masters; i++)
        buf_printf(out, "%s\n", roster_master_address(roster->masters[i]).text);
    map_free(&ports);
}

// ---- the entries ----

struct entries {
    struct arena *arena;
    struct map by_key; // key -> struct store_item
};

static void set_entry(void *ctx, const char *key, const void *value, size_t size)
{
    struct entries *all = ctx;
    if (value == NULL) {
        map_remove(&all->by_key, key);
        return;
    }
    const struct store_item item = {arena_strdup(all->arena, key),
                                    arena_dup(all->arena, value, size), size};
    map_put(&all->by_key, key, arena_dup(all->arena, &item, sizeof(item)));
}

static void mark_agents_gone(struct entries *all, const struct contents *c, const struct map *gone,
                             int64_t now)
{
    Mesos__V1__TimeInfo since = MESOS__V1__TIME_INFO__INIT;
    since.nanoseconds = now * NS_PER_S;
    for (size_t i = 0; i < c->registry.content.count; i++) {
        const struct store_item *item = &c->registry.content.items[i];
        const char *owner = find_owner(all->arena, item);
        const Meseta__Access__Machine *machine =
            owner != NULL ? map_get(access_table(c->access, ACCESS_MACHINES), owner) : NULL;
        if (machine != NULL ? machine->master == NULL : owner == NULL || !map_has(gone, owner))
            continue;
        const char *id = strchr(item->key, '/') + 1;
        const void *value;
        size_t size = wire_pack(&since.base, &value);
        set_entry(all, arena_printf(all->arena, "gone/%s", id), value, size);
        set_entry(all, arena_printf(all->arena, "drains/%s", id), NULL, 0);
        set_entry(all, item->key, NULL, 0);
    }
}

// ---- the members ----

char *successor_find_permit_key(struct arena *arena, const struct access *a)
{
    const Meseta__Access__Authority *signer = access_signer(a);
    char hash[PKI_FINGERPRINT_SIZE];
    pki_hash_secret(signer->key, hash);
    return arena_strdup(arena, signer->permit_key != NULL ? signer->permit_key : hash);
}

static int replace_masters(struct arena *arena, struct contents *c,
                           const struct join_request *request, int64_t now, struct error *err)
{
    char master[PKI_FINGERPRINT_SIZE], agent[PKI_FINGERPRINT_SIZE];
    const struct access_newcomer self = {
        .name = request->machine.name,
        .hosts = request->hosts,
        .host_count = request->host_count,
        .keys = {[MEMBER_KIND_MASTER] = master, [MEMBER_KIND_AGENT] = agent},
        .port = request->machine.port,
        .service_port = request->machine.service_port,
    };
    struct pki_authority made;
    int r = pki_fingerprint(request->keys[MEMBER_KIND_MASTER], master, err);
    if (r != 0 || (r = pki_fingerprint(request->keys[MEMBER_KIND_AGENT], agent, err)) != 0 ||
        (r = pki_make_authority(now, &made, err)) != 0)
        return r;
    Meseta__Access__Authority next = MESETA__ACCESS__AUTHORITY__INIT;
    next.certificate = made.certificate;
    next.key = made.key;
    next.fingerprint = made.fingerprint;
    next.expires = made.expires;
    next.permit_key = successor_find_permit_key(arena, c->access); // running tasks keep theirs
    r = access_replace_masters(c->access, &self, roster_message(c->roster), &next, now, err);
    pki_authority_free(&made);
    return r;
}

static int certify(struct arena *arena, const struct access *a, const struct join_request *request,
                   int64_t now, struct successor *s, struct error *err)
{
    const Meseta__Access__Machine *own =
        map_get(access_table(a, ACCESS_MACHINES), request->machine.name);
    const struct pki_authority signer = {.certificate = access_signer(a)->certificate,
                                         .key = access_signer(a)->key};
    struct pki_order order = {.name = own->name,
                              .hosts = (const char *const *)own->hosts,
                              .host_count = own->n_hosts,
                              .now = now,
                              .lifetime_s = access_cluster(a)->lifetime_seconds};
    int r = 0;
    for (order.kind = 0; r == 0 && order.kind < MEMBER_KIND_PERSON; order.kind++) {
        AUTO_FREE char *certificate = NULL;
        r = founding_certify(&signer, request->keys[order.kind], order, &certificate, err);
        s->certificates[order.kind] = arena_strdup(arena, certificate);
    }
    return r;
}

int successor_make(struct arena *arena, struct contents *c, const struct map *gone,
                   const struct join_request *request, int64_t now, struct successor *ret_successor,
                   struct error *err)
{
    AUTO_BUF struct buf roster = BUF_INIT;
    struct successor s = {.registry = c->registry};
    struct sealed *content = &s.registry.content;
    struct entries all = {.arena = arena};
    for (size_t i = 0; i < content->count; i++)
        map_put(&all.by_key, content->items[i].key, &content->items[i]);
    mark_agents_gone(&all, c, gone, now);
    int r = replace_masters(arena, c, request, now, err);
    if (r == 0)
        r = certify(arena, c->access, request, now, &s, err);
    if (r == 0) {
        (void)access_take_changes(c->access, now, set_entry, &all);
        access_put_roster(c->access, &roster);
        s.roster = arena_strdup(arena, roster.data);
        content->items = arena_calloc(arena, all.by_key.count, sizeof(*content->items));
        content->count = 0;
        MAP_FOREACH (&all.by_key, entry)
            content->items[content->count++] = *(const struct store_item *)entry->value;
        *ret_successor = s;
    }
    map_free(&all.by_key);
    return r;
}
