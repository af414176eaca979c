// SPDX-License-Identifier: Apache-2.0

#include "master/cluster.h"

#include <string.h>

#include "base/log.h"
#include "base/text.h"

// A new id is provisional for so long. By then all masters have started, even after a power cut.
enum { PROVISIONAL_S = 24 * 3600 };

// FNV-1a. It must never change: see make_id.
static uint64_t hash_text(const char *text)
{
    uint64_t hash = UINT64_C(14695981039346656037);
    for (; *text != '\0'; text++)
        hash = (hash ^ (uint8_t)*text) * UINT64_C(1099511628211);
    return hash;
}

// Makes a cluster id. For a registry that has agents, it follows from them, so that a backup from
// before the id was made gets the same one.
static void make_id(const struct master_item *items, size_t count, uint64_t seed,
                    char ret_id[CLUSTER_ID_SIZE])
{
    uint64_t sum = 0;
    for (size_t i = 0; i < count; i++) {
        const char *key = items[i].key;
        if (text_starts_with(key, "agents/") || text_starts_with(key, "unreachable/"))
            sum += hash_text(strchr(key, '/') + 1);
    }
    struct prng prng;
    prng_seed(&prng, sum != 0 ? sum : seed);
    const struct uuid uuid = uuid_random(&prng);
    uuid_text(&uuid, ret_id);
}

int master_cluster_settle(const struct master_item *items, size_t count,
                          const struct master_cluster_options *options,
                          struct cluster_claim *ret_claim, struct error *err)
{
    struct cluster_claim stored = {0}, claim = {0};
    for (size_t i = 0; i < count; i++) {
        if (strcmp(items[i].key, CLUSTER_KEY) != 0)
            continue;
        int r = cluster_entry_decode(items[i].value, items[i].size, &stored, err);
        if (r < 0)
            return r;
    }
    bool has_id = stored.id[0] != '\0';
    if (has_id && options->given == NULL && stored.former[0] != '\0' && stored.begun_at == 0) {
        stored.former[0] = '\0'; // it may have been another cluster's, given by mistake
        *ret_claim = stored;
        return MASTER_CLUSTER_IS_NEW;
    }
    if (has_id && (options->given == NULL || strcmp(options->given, stored.id) == 0)) {
        *ret_claim = stored;
        return 0;
    }
    bool is_lost = count == 0 && options->noted != NULL && options->noted[0] != '\0';
    if (options->given != NULL) {
        text_format(claim.id, sizeof(claim.id), "%s", options->given);
        memcpy(claim.former, stored.id, sizeof(claim.former));
    } else if (options->is_in_memory) {
        strcpy(claim.id, CLUSTER_IN_MEMORY);
    } else if (is_lost) {
        text_format(claim.id, sizeof(claim.id), "%s", options->noted);
    } else if (count == 0 && options->before.id[0] != '\0') {
        claim = options->before;
    } else {
        make_id(items, count, options->seed, claim.id);
    }
    if (count == 0 && options->is_in_zookeeper && options->given == NULL)
        claim.begun_at = options->now_s;
    claim.lost_at = is_lost ? options->now_s : stored.lost_at;
    if (has_id)
        log_warning("--cluster_id changes this cluster's id from %s to %s. Agents and frameworks "
                    "that know either id belong to it, until a master leads without the flag",
                    stored.id, claim.id);
    *ret_claim = claim;
    return MASTER_CLUSTER_IS_NEW;
}

bool master_cluster_is_provisional(const struct cluster_claim *claim, int64_t now_s)
{
    return claim->begun_at != 0 && claim->former[0] == '\0' &&
           now_s - PROVISIONAL_S < claim->begun_at;
}

struct cluster_claim master_cluster_resume(const struct cluster_claim *claim, const char *id,
                                           int64_t now_s)
{
    struct cluster_claim next = {.begun_at = claim->begun_at, .lost_at = now_s};
    text_format(next.id, sizeof(next.id), "%s", id);
    memcpy(next.former, claim->id, sizeof(next.former));
    return next;
}
