// SPDX-License-Identifier: Apache-2.0
//
// Groups, and the history of apps and groups.

#pragma once

#include "marathon/state/state.h"

struct app_group {
    char *id;
    char *dependencies; // a JSON list
    int64_t version;
    char *owner; // against whose limits it counts; NULL: nobody's
};

// ---- group.c ----
struct app_group *group_add(struct marathon *m, const char *id); // adds its ancestors, too
void group_remove(struct marathon *m, const char *id);           // removes its subgroups, too
void group_drop(struct marathon *m, struct app_group *group);    // removes only this group
void group_drop_if_empty(struct marathon *m, const char *id);
void group_drop_replaced(struct marathon *m); // drops the groups at or below an app's id
// Sets `enforceRole` of a top-level group: new apps in the group must have its name as their role.
void group_enforce_role(struct marathon *m, const char *id, bool is_on);
void group_set_dependencies(struct marathon *m, struct app_group *group, const char *dependencies);
void group_set_owner(struct marathon *m, struct app_group *group, const char *owner);
// What a change did to groups, without those that later changes have touched.
struct group_changes {
    struct map replaced; // id -> its former dependencies, as JSON
    struct map created;  // id -> any value
};
// Restores the replaced groups, and drops the created ones that are empty.
void group_take_back(struct marathon *m, const struct group_changes *changes);
bool group_exists(const struct marathon *m, const char *id);

// ---- history.c ----
enum history_change { HISTORY_GROUP, HISTORY_APP };
// Records what an app or a group was before the newest change.
void history_note(struct marathon *m, const char *id, const char *before,
                  enum history_change change);
void history_begin(struct marathon *m);
void history_free(struct marathon *m);
void show_versions(const struct marathon *m, const char *group, int64_t present,
                   struct json_writer *w); // a list
struct former_state {
    struct map apps;   // id -> as it is stored
    struct map groups; // id -> its dependencies, as JSON
};
// Rebuilds a group's contents as they were after that change. Returns false for an unknown version.
bool history_find(const struct marathon *m, const char *group, int64_t version, struct arena *arena,
                  struct former_state *ret_state);
// Adds the group changes of `version` to `changes`. Finds none if that version has expired.
void history_find_groups(const struct marathon *m, int64_t version, struct arena *arena,
                         struct group_changes *changes);
void former_state_free(struct former_state *state);
