// SPDX-License-Identifier: Apache-2.0
//
// In a secure cluster an agent's id belongs to the node that has registered it. So one agent's key
// cannot take the id, the tasks or the address of another agent. An id from before the cluster was
// locked belongs to the first node that returns with it.
//
// The owner is one more field of the entries "agents/<id>" and "unreachable/<id>". So it lasts as
// long as they do.

#include "master/agent_owners.h"

#include <string.h>

#include "master/internal.h"
#include "wire/raw.h"

#define REMOVED_TEXT "its machine was removed from the cluster"

enum { TAG = AGENT_OWNER_FIELD << 3 | PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED };

const char *master_agent_owner(const struct master *m, const char *id)
{
    return m->agent_owners.count > 0 ? map_get(&m->agent_owners, id) : NULL;
}

bool master_owner_is_other(const struct master *m, const char *id, const char *machine)
{
    const char *owner = master_agent_owner(m, id);
    return owner != NULL && machine != NULL && strcmp(owner, machine) != 0;
}

void master_owner_set(struct master *m, const char *id, const char *machine)
{
    if (machine != NULL)
        mem_free(map_put(&m->agent_owners, id, mem_strdup(machine)));
}

void master_owner_forget(struct master *m, const char *id)
{
    mem_free(map_remove(&m->agent_owners, id));
}

void master_owners_free(struct master *m)
{
    MAP_FOREACH (&m->agent_owners, entry)
        mem_free(entry->value);
    map_free(&m->agent_owners);
}

struct master_item master_owner_add(struct master *m, struct master_item item, const char *machine)
{
    if (machine == NULL)
        return item;
    AUTO_BUF struct buf value = BUF_INIT;
    buf_append(&value, item.value, item.size);
    wire_append_varint(&value, TAG);
    wire_append_varint(&value, strlen(machine));
    buf_puts(&value, machine);
    item.value = arena_dup(m->scratch, value.data, value.size);
    item.size = value.size;
    return item;
}

size_t master_owner_load(struct master *m, const char *id, const struct master_item *item)
{
    const uint8_t *begin = item->value, *at = begin, *end = begin + item->size;
    struct wire_field field;
    for (const uint8_t *start = at; at < end && wire_take_field(&at, end, &field) == NULL;
         start = at) {
        if (field.id == AGENT_OWNER_FIELD && field.data != NULL && at == end) {
            master_owner_set(m, id,
                             arena_strndup(m->scratch, (const char *)field.data, field.size));
            return (size_t)(start - begin);
        }
    }
    return item->size;
}

void master_channel_revoke(struct master *m, struct master_channel *channel, struct instant now)
{
    master_enter(m, now);
    if (channel->agent != NULL)
        master_agent_mark_unreachable(channel->agent, REMOVED_TEXT);
}

void master_machine_revoke(struct master *m, const char *machine, struct instant now,
                           void (*visit)(void *ctx, const char *agent_id), void *ctx)
{
    master_enter(m, now);
    MAP_FOREACH (&m->agent_owners, entry) {
        if (strcmp(entry->value, machine) != 0)
            continue;
        struct agent *a = master_agent(m, entry->key);
        struct recovered_agent *r = map_get(&m->recovered, entry->key);
        if (a != NULL)
            master_agent_mark_unreachable(a, REMOVED_TEXT);
        else if (r != NULL)
            master_recovered_mark_unreachable(r, REMOVED_TEXT);
        if (a != NULL || r != NULL || map_has(&m->unreachable, entry->key))
            visit(ctx, entry->key);
    }
}
