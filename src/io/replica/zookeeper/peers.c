// SPDX-License-Identifier: Apache-2.0

#include "replica/zookeeper/peers.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/arena.h"
#include "base/mem.h"
#include "base/words.h"
#include "replica/zookeeper/election.h"
#include "wire/wire.h"

bool election_address(const Mesos__V1__MasterInfo *master, char ret_host[256], uint16_t *ret_port)
{
    uint32_t port = master->port;
    const char *host = NULL;
    char ip[INET_ADDRSTRLEN];
    if (master->address != NULL) {
        host = master->address->ip != NULL ? master->address->ip : master->address->hostname;
        port = (uint32_t)master->address->port;
    }
    if (host == NULL && master->ip != 0)
        host = inet_ntop(AF_INET, &master->ip, ip, sizeof(ip));
    if (host == NULL)
        host = master->hostname;
    if (host == NULL || host[0] == '\0' || strlen(host) >= 256 || port == 0 || port > 65535)
        return false;
    snprintf(ret_host, 256, "%s", host);
    *ret_port = (uint16_t)port;
    return true;
}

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
bool peer_is_of_meseta(const char *json, size_t size)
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
    peer->is_mesos = !peer_is_of_meseta(json, size);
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

void peers_walk(const struct map *peers,
                void (*visit)(void *ctx, const char *address, bool is_mesos), void *ctx)
{
    AUTO_FREE const char **names = mem_calloc(peers->count + 1, sizeof(*names));
    size_t count = 0;
    MAP_FOREACH (peers, entry)
        names[count++] = entry->key;
    qsort(names, count, sizeof(*names), words_compare);
    for (size_t i = 0; i < count; i++) {
        const struct peer *peer = map_get(peers, names[i]);
        if (peer->address != NULL)
            visit(ctx, peer->address, peer->is_mesos);
    }
}
