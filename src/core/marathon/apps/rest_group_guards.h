// SPDX-License-Identifier: Apache-2.0
//
// Guards /v2/groups against unclear requests, since a PUT removes whatever it omits. A guard
// returns false after it has set an error response.

#pragma once

#include "marathon/apps/rest_change.h"

// The changes that a group's definition asks for.
struct group_wish {
    struct rest_call *call;
    struct change *changes;
    size_t count, capacity;
    struct map kept;         // ids of the apps and pods that it names
    struct map enforcing;    // groups whose `enforceRole` changes
    struct map dependencies; // id of a group -> its future dependencies, as JSON
    struct map groups;       // id -> struct wished_group
    const char *unknown;     // a member of a group that was not understood; or NULL
    const char *mistyped;    // one that is ignored for its type; or NULL
    bool has_other_id;       // the body's id is not the path's
};

// Warns of unknown and mistyped fields of the group `id`, and keeps one of each for guard_losses.
void guard_note_unknown(struct group_wish *wish, const char *id, const struct json_tree *given);
// For an earlier version of a group: refuses to delete an app whose volumes hold data.
bool guard_volumes(const struct group_wish *wish);
// A request that was not fully understood takes nothing away. `own_id` is the body's.
bool guard_losses(const struct group_wish *wish, const char *own_id);
// Refuses a body whose id, `text`, shows that it would overwrite the wrong group.
bool guard_own_id(struct group_wish *wish, const char *text, bool is_new);
