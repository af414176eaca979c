// SPDX-License-Identifier: Apache-2.0

#pragma once

#include "marathon/migrations.h"
#include "world.h"

// Takes the stored texts for those of the first format, and migrates them.
static inline void migrate_stored(struct world *w)
{
    struct migrating state = {.arena = w->arena};
    MAP_FOREACH (&w->stored, entry)
        migrating_put(&state, entry->key, entry->value, strlen(entry->value));
    for (unsigned number = FORMAT_FIRST; number < marathon_format.newest; number++)
        marathon_format.migrations[number - FORMAT_FIRST](&state);
    MAP_FOREACH (&state.records, entry) {
        const struct record_value *value = entry->value;
        if (value->bytes != NULL)
            map_put(&w->stored, entry->key, arena_strndup(w->arena, value->bytes, value->size));
        else
            map_remove(&w->stored, entry->key);
    }
    map_free(&state.records);
    map_free(&state.changes);
}
