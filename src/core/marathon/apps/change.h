// SPDX-License-Identifier: Apache-2.0
//
// A change of definitions, from the request to the start of its deployment.

#pragma once

#include "marathon/apps/deployment.h"

// ---- change.c ----
struct change {
    const char *id;
    Marathon__App *definition; // normalized; NULL: remove the app
    int64_t configured_at;     // tasks with this configuration stay; 0: none do
    const char *digest;        // that its tag stands for; NULL: any
    bool has_new_digest; // that is not from an earlier version, so its node may lack the image
    const struct json_tree *stored;       // for a deployment's rollback: the app as it was; or NULL
    const struct json_tree *dependencies; // as the request has them; or NULL
    const struct json_tree *unknown;      // the request's unknown fields, as in struct problems
    bool is_written; // by a user; otherwise the definition came from the service
    bool is_copy;    // the definition is one that a service has shown, as a backup has it
    bool is_present; // the definition is the app's own, except for its number
    bool is_restart; // restart even if nothing changed
    bool is_scaling; // the request is about the number of instances alone
    bool skips_step; // a stack returns to a one-time step that has succeeded, so no task runs
    // These are set by plan.c.
    enum plan_type type;
    bool sets_definition, sets_number;
    bool is_pod;
    unsigned depth; // in the graph of dependencies
};
struct change_set {
    struct arena *arena;
    struct change *changes;
    size_t count;
    const struct map *groups; // groups to create: id -> dependencies, a JSON list; or NULL
    const char *member;       // the Unix account of the member who asks; NULL: no member does
    const char *author;       // the login that asks; NULL: none
    struct release *release;  // that makes the change (stacks/); NULL: none does
    bool is_forced;
    bool is_stop;              // see stop.c; each change has a definition
    bool is_dry;               // only report the steps
    bool shows_changes;        // that report also has the definitions, before and after
    bool keeps_tasks;          // restart nothing; 422 if that is impossible
    struct deployment *undone; // the deployment that it rolls back; NULL: none
    bool is_admins_rollback;   // the owner's limits do not apply
    bool replaces_groups;      // an app replaces an empty group; set by plan.c
    // These are set by app_limits.c.
    const char *owner;            // whose limits apply; NULL: none do
    struct json_tree *new_groups; // the ids of the groups that become hers
};
// Applies the changes and starts a deployment, whose id goes into the response. Returns false if
// nothing was changed; the response then says why.
bool change_make(struct marathon *m, struct change_set *set, struct marathon_answer *answer);
// Returns the member's own account, or the project for which she asks.
const char *change_find_owner(const struct marathon *m, const struct change_set *set);
// While so many run, a member can at most delete and scale down. The rest is kept for admins.
size_t change_places_for_members(const struct marathon *m);
// Returns whether a stack's service has not become ready, or its step has not succeeded, in the
// version that history_find has returned as `stored`.
bool change_is_unfinished(const struct marathon *m, const char *id, const char *stored,
                          struct arena *arena);
// Rolls the deployment back by starting a new one.
bool deployment_revert(struct marathon *m, struct deployment *d, bool is_by_admin,
                       struct marathon_answer *answer);

// ---- stop.c ----
void stop_reverse_order(struct change_set *set);                          // after plan_order
void stop_note_numbers(struct marathon *m, const struct change_set *set); // before they change

// ---- plan.c ----
// Sets each change's depth in the graph of dependencies. Returns -EINVAL for a cycle, and -EEXIST
// if an app or a pod would have a group's id.
int plan_order(const struct marathon *m, struct change_set *set, struct error *err);
// Assigns the service ports that are 0.
int plan_ports(const struct marathon *m, struct change_set *set, struct error *err);
// Keeps the current `instances` of daemon apps. Autoscaled apps keep theirs as well, unless the
// change sets nothing else.
void plan_daemons(const struct marathon *m, struct change_set *set);
// Whether tasks of that configuration have the image that the change asks for.
bool plan_has_digest(const struct app *app, const struct change *change, int64_t configured_at);
// Whether nothing but `instances` differs.
bool plan_is_scaling_only(const Marathon__App *a, const Marathon__App *b);
// Returns -EINVAL if all apps together would have too many instances.
int plan_count(const struct marathon *m, const struct change_set *set, struct error *err);
// Decides what each change really changes, and what that requires of its app.
void plan_changes(const struct marathon *m, struct change_set *set);
// Sets `instances`, unless the definition does not allow that number.
void plan_set_number(Marathon__App *definition, int64_t count, struct arena *arena);
// Returns -EINVAL if one of the changes needs a restart.
int plan_keep_tasks(const struct marathon *m, const struct change_set *set, struct error *err);

// Returns -EINVAL if a change would alter the resources that an app has reserved.
int plan_keep_volumes(const struct marathon *m, const struct change_set *set, struct error *err);
