// SPDX-License-Identifier: Apache-2.0
//
// A stop is a change of numbers that runs against the order of the dependencies, and leaves a note
// of each former number. A start is plain scaling: the client reads the notes.

#include "marathon/apps/change.h"

void stop_reverse_order(struct change_set *set)
{
    unsigned deepest = 0;
    for (size_t i = 0; i < set->count; i++)
        deepest = set->changes[i].depth > deepest ? set->changes[i].depth : deepest;
    for (size_t i = 0; i < set->count; i++)
        set->changes[i].depth = deepest - set->changes[i].depth;
}

void stop_note_numbers(struct marathon *m, const struct change_set *set)
{
    for (size_t i = 0; i < set->count; i++) {
        const struct change *change = &set->changes[i];
        struct app *app = app_find(m, change->id);
        if (app != NULL && app->current.spec.instances > 0 && change->definition->instances == 0)
            deployed(app)->instances_before_stop = app->current.spec.instances;
    }
}
