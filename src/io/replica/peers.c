// SPDX-License-Identifier: Apache-2.0

#include "replica/peers.h"

#include <string.h>

#include "base/arena.h"
#include "base/mem.h"
#include "replica/election.h"
#include "wire/wire.h"

void peers_free(struct map *peers)
{
    MAP_FOREACH (peers, entry) {
        struct peer *peer = entry->value;
        mem_free(peer->address);
        mem_free(peer);
    }
    map_free(peers);
}

void peers_set_names(struct map *peers, const struct String_vector *names)
{
    struct map listed = MAP_INIT;
    for (int32_t i = 0; i < names->count; i++) {
        if (election_candidate_number(names->data[i]) < 0)
            continue;
        struct peer *peer = map_remove(peers, names->data[i]);
        if (peer == NULL)
            peer = mem_zalloc(sizeof(*peer));
        peer->is_read = false;
        map_put(&listed, names->data[i], peer);
    }
    peers_free(peers);
    *peers = listed;
}

const char *peers_find_unread(const struct map *peers)
{
    MAP_FOREACH (peers, entry)
        if (!((const struct peer *)entry->value)->is_read)
            return entry->key;
    return NULL;
}

// Both kinds of masters write the same fields and the same version. Only the order differs: every
// release of Meseta starts with "id", and Apache Mesos sorts the keys, so "address" comes first.
static bool is_written_by_meseta(const char *json, size_t size)
{
    static const char start[] = "{\"id\":";
    return size >= strlen(start) && memcmp(json, start, strlen(start)) == 0;
}

void peer_set_content(struct peer *peer, const char *json, size_t size, int64_t session)
{
    mem_free(peer->address);
    *peer = (struct peer){.session = session, .is_read = true};
    AUTO_ARENA struct arena *arena = arena_new(1024, 0);
    ProtobufCMessage *message;
    if (size == 0 || wire_json_decode(&mesos__v1__master_info__descriptor, arena, json, size,
                                      &message, NULL) < 0)
        return;
    const Mesos__V1__MasterInfo *info = (const Mesos__V1__MasterInfo *)message;
    char host[256];
    uint16_t port;
    if (info->hostname != NULL && info->hostname[0] != '\0')
        peer->address = mem_printf("%s:%u", info->hostname, (unsigned)info->port);
    else if (election_address(info, host, &port))
        peer->address = mem_printf("%s:%u", host, (unsigned)port);
    peer->is_mesos = !is_written_by_meseta(json, size);
}

const char *peers_find_master(const struct map *peers, bool is_mesos)
{
    MAP_FOREACH (peers, entry) {
        const struct peer *peer = entry->value;
        if (peer->address != NULL && peer->is_mesos == is_mesos)
            return peer->address;
    }
    return NULL;
}

const char *peers_find_owned(const struct map *peers, int64_t session)
{
    MAP_FOREACH (peers, entry)
        if (((const struct peer *)entry->value)->session == session)
            return entry->key;
    return NULL;
}
