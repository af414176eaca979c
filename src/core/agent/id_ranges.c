// SPDX-License-Identifier: Apache-2.0
//
// The ranges of ids that this node's containers have had (model/id_range.h). Files in its volumes
// may still have these ids. So the agent keeps the ranges with its resources, and tells each
// master. A master that was restored from an older backup learns them again.

#include <string.h>

#include "agent/internal.h"
#include "base/text.h"
#include "model/id_range.h"
#include "proto/checkpoint.pb-c.h"
#include "wire/wire.h"

// Returns whether the range is new. A later range comes later in the list.
static bool add_range(struct agent *agent, const char *owner, uint32_t first_id)
{
    struct agent_id_range *range = NULL;
    for (size_t i = 0; range == NULL && i < agent->id_range_count; i++)
        if (agent->id_ranges[i].first_id == first_id)
            range = &agent->id_ranges[i];
    if (!id_range_is_valid(first_id) || (range != NULL && text_is_equal(range->owner, owner)))
        return false;
    if (range == NULL) {
        agent->id_ranges = mem_realloc_array(agent->id_ranges, agent->id_range_count + 1,
                                             sizeof(*agent->id_ranges));
        range = &agent->id_ranges[agent->id_range_count++];
    }
    *range = (struct agent_id_range){arena_strdup(agent->arena, owner), first_id};
    return true;
}

void agent_ids_load(struct agent *agent, const ProtobufCMessage *resources)
{
    const Meseta__Checkpoint__Resources *record = (const void *)resources;
    for (size_t i = 0; i < record->n_id_ranges; i++)
        (void)add_range(agent, record->id_ranges[i]->owner, record->id_ranges[i]->first_id);
}

void agent_ids_note(struct agent *agent, Meseta__Link__IdRange *const *ranges, size_t count)
{
    bool has_news = false;
    for (size_t i = 0; i < count; i++)
        has_news |= add_range(agent, ranges[i]->owner, ranges[i]->first_id);
    if (has_news)
        agent_checkpoint_resources(agent);
}

size_t agent_ids_list(const struct agent *agent, struct arena *arena,
                      Meseta__Link__IdRange ***ret_ranges)
{
    Meseta__Link__IdRange **ranges =
        arena_calloc(arena, agent->id_range_count + 1, sizeof(*ranges));
    for (size_t i = 0; i < agent->id_range_count; i++) {
        ranges[i] = WIRE_NEW(arena, Meseta__Link__IdRange, meseta__link__id_range);
        ranges[i]->owner = agent->id_ranges[i].owner;
        ranges[i]->first_id = agent->id_ranges[i].first_id;
    }
    *ret_ranges = ranges;
    return agent->id_range_count;
}

uint32_t agent_find_first_id(const struct agent *agent, const char *owner)
{
    for (size_t i = agent->id_range_count; owner != NULL && i-- > 0;)
        if (strcmp(agent->id_ranges[i].owner, owner) == 0)
            return agent->id_ranges[i].first_id;
    return 0;
}
