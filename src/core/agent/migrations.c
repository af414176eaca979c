// SPDX-License-Identifier: Apache-2.0

#include "agent/migrations.h"

#include "base/mem.h"
#include "base/text.h"
#include "proto/checkpoint.pb-c.h"

// ---- format 2, of 0.7.0 ----

// An agent without `follows_limits` passed new time limits on to the executors, and did not store
// them. So the stored ones may be too short, and would end a job early.
static void make_format_2(struct migrating *state)
{
    const Meseta__Checkpoint__Agent *self =
        migrating_get_message(state, "agent", &meseta__checkpoint__agent__descriptor);
    if (self == NULL || self->follows_limits)
        return;
    MAP_FOREACH (&state->records, entry) {
        if (!text_starts_with(entry->key, "task/"))
            continue;
        Meseta__Checkpoint__Task *task =
            migrating_get_message(state, entry->key, &meseta__checkpoint__task__descriptor);
        if (task == NULL || task->limit_ns == 0)
            continue;
        task->has_limit_ns = false;
        migrating_put_message(state, entry->key, &task->base);
    }
}

static void (*const migrations[])(struct migrating *state) = {
    make_format_2,
};
static_assert(FORMAT_FIRST + ARRAY_COUNT(migrations) == AGENT_FORMAT);

// The key is not FORMAT_KEY, which marks a backup of the service.
const struct format agent_format = {"checkpoint_format", AGENT_FORMAT, migrations};
