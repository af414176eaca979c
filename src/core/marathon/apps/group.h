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
enum history_change { HISTORY_GROUP, HISTORY_APP, HISTORY_SCALING };
// Records what an app or a group was before the newest change.
void history_note(struct marathon *m, const char *id, const char *before,
                  enum history_change change);
// Gives the group of that service its own history, unless it has that already.
void history_open_stack(struct marathon *m, const char *service_id);
// Records that the newest change has returned the group `id` to the version `target`.
void history_note_rollback(struct marathon *m, const char *id, int64_t target);
void history_prune_stacks(struct marathon *m); // drops the history of each stack without services
// These three take the id of any group. One that is no stack has an empty history.
size_t history_measure_stack(const struct marathon *m, const char *id); // in bytes
// Returns when its oldest version was replaced, or INT64_MAX if it has no version.
int64_t history_date_stack(const struct marathon *m, const char *id);
size_t history_shorten_stack(struct marathon *m, const char *id); // drops that; returns its bytes
void history_begin(struct marathon *m);
void history_free(struct marathon *m);
void show_versions(const struct marathon *m, const char *group, int64_t present,
                   struct json_writer *w); // a list
struct former_state {
    struct map apps;        // id -> as it is stored
    struct map groups;      // id -> its dependencies, as JSON
    int64_t rolled_back_to; // the version that this version restored; 0: it is no rollback
};
// Rebuilds a group's contents as they were after that change. Returns false for an unknown version.
bool history_find(const struct marathon *m, const char *group, int64_t version, struct arena *arena,
                  struct former_state *ret_state);
// Adds the group changes of `version` to `changes`. Finds none if that version has expired.
void history_find_groups(const struct marathon *m, int64_t version, struct arena *arena,
                         struct group_changes *changes);
void former_state_free(struct former_state *state);
