// SPDX-License-Identifier: Apache-2.0

#include "model/cluster_id.h"

#include <errno.h>
#include <string.h>

#include "base/arena.h"
#include "base/text.h"
#include "proto/registry.pb-c.h"
#include "wire/wire.h"

bool cluster_id_is_valid(const char *text)
{
    struct uuid uuid;
    return uuid_parse(text, &uuid) && strpbrk(text, "ABCDEF") == NULL;
}

int cluster_id_check_flag(const char *text, struct error *err)
{
    if (text == NULL || cluster_id_is_valid(text))
        return 0;
    return error_set(err, -EINVAL,
                     "Flag 'cluster_id': '%.80s' is not a cluster's id. An id is a UUID in lower "
                     "case, as 'mesos cluster-id' prints it",
                     text);
}

bool cluster_is_foreign(const char *own, const struct cluster_claim *claim)
{
    if (own[0] == '\0')
        return false; // the client has no cluster yet
    if (claim->id[0] == '\0')
        return false; // a master of Apache Mesos leads, or one without a stored registry
    return strcmp(own, claim->id) != 0 && strcmp(own, claim->former) != 0;
}

bool cluster_join(char own[CLUSTER_ID_SIZE], const struct cluster_claim *claim)
{
    if (!cluster_id_is_valid(claim->id) || strcmp(own, claim->id) == 0)
        return false;
    memcpy(own, claim->id, CLUSTER_ID_SIZE);
    return true;
}

const char *cluster_claim_text(const struct cluster_claim *claim, char ret_text[CLUSTER_CLAIM_SIZE])
{
    text_format(ret_text, CLUSTER_CLAIM_SIZE, "%s%s%s", claim->id,
                claim->former[0] != '\0' ? " " : "", claim->former);
    return ret_text;
}

// Takes the next word if it is an id. Returns the rest of the text, or NULL.
static const char *take_id(const char *text, char ret_id[CLUSTER_ID_SIZE])
{
    char word[CLUSTER_ID_SIZE] = "";
    size_t size = strcspn(text, " ");
    if (size >= sizeof(word))
        return NULL;
    memcpy(word, text, size);
    if (!cluster_id_is_valid(word) && strcmp(word, CLUSTER_IN_MEMORY) != 0)
        return NULL;
    memcpy(ret_id, word, sizeof(word));
    return text + size;
}

struct cluster_claim cluster_claim_parse(const char *text)
{
    struct cluster_claim claim = {0};
    const char *rest = text != NULL ? take_id(text, claim.id) : NULL;
    if (rest != NULL && rest[0] == ' ')
        take_id(rest + 1, claim.former);
    return claim;
}

void cluster_entry_encode(const struct cluster_claim *claim, struct buf *out)
{
    char name[] = CLUSTER_CAPABILITY;
    struct cluster_claim copy = *claim;
    Meseta__Registry__MinimumCapability entry = MESETA__REGISTRY__MINIMUM_CAPABILITY__INIT;
    entry.name = name;
    entry.cluster_id = copy.id;
    entry.former_cluster_id = copy.former[0] != '\0' ? copy.former : NULL;
    entry.has_begun_at = claim->begun_at != 0;
    entry.begun_at = claim->begun_at;
    entry.has_lost_at = claim->lost_at != 0;
    entry.lost_at = claim->lost_at;
    wire_encode(&entry.base, out);
}

int cluster_entry_decode(const void *value, size_t size, struct cluster_claim *ret_claim,
                         struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(512, 0);
    ProtobufCMessage *message;
    int r = wire_decode_own(&meseta__registry__minimum_capability__descriptor, arena, value, size,
                            NULL, &message, err);
    if (r < 0)
        return error_wrap(err, r, "Cannot read registry entry " CLUSTER_KEY);
    const Meseta__Registry__MinimumCapability *entry = (const void *)message;
    struct cluster_claim claim = {.begun_at = entry->begun_at, .lost_at = entry->lost_at};
    if (entry->cluster_id != NULL && take_id(entry->cluster_id, claim.id) == NULL)
        return error_set(err, -EBADMSG,
                         "Cannot read registry entry " CLUSTER_KEY ": it has no cluster's id");
    if (entry->cluster_id != NULL && entry->former_cluster_id != NULL)
        take_id(entry->former_cluster_id, claim.former);
    *ret_claim = claim;
    return 0;
}
