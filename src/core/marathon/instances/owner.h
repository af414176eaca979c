// SPDX-License-Identifier: Apache-2.0
//
// Who decides about an app's instances. There are three owners: users' apps and pods, jobs, and
// submitted runs. Each fills in one table. The directories below call them only through
// that table, and never ask which owner they are dealing with.

#pragma once

#include "marathon/instances/instance.h"
#include "marathon/state/stored.h"

struct launch;
struct variables;
struct yielder;

// A member may be NULL or false, unless its comment says "required".
struct owner {
    // Required: the kind of key that its instances are stored under.
    const struct stored_kind *instance_kind;
    bool shows_unused_offers; // the API shows the offers that its apps could not use
    // Returns the time beyond which no grace period of a killed task may last, or INT64_MAX. It may
    // be NULL.
    int64_t (*find_deadline)(const struct instance *i);
    bool extends_grace; // a kill's deadline holds even beyond the definition's grace period
    bool has_progress;  // its tasks must not run twice, so only a lease's end gives one up
    bool has_replicas;  // its instances are spread over nodes, and may get stand-ins
    bool is_lasting; // its tasks get rotated logs and the cluster's DNS names, where these are on
    bool is_planned; // its tasks count as runs in nodes.h

    // ---- its apps ----
    struct app *(*find)(const struct marathon *m, const char *id); // also a removed one; or NULL
    // Starts and stops instances, after the app was touched. May free the app.
    void (*settle)(struct app *app);
    // Launches at most *room waiting instances, and lowers *room. Returns how many offers it has
    // examined. Required if the owner calls instance_add.
    size_t (*place)(struct app *app, size_t *room);
    void (*free)(struct app *app); // the app is being freed

    // ---- their tasks ----
    // Adds to a task's environment. The definition's own variables override these.
    void (*set_variables)(const struct instance *i, struct variables *variables);
    // Required: completes a task that is about to be sent. Is not called for pods.
    void (*complete_task)(const struct launch *launch, Mesos__V1__TaskInfo *task,
                          struct arena *arena);
    void (*take_state)(struct instance *i); // its state has changed
    // Required: the task has ended. Calls status_note_end, unless it waits for a better status or
    // takes the launch back. May free the instance.
    void (*take_end)(struct instance *i, const Mesos__V1__TaskStatus *status);
    // Stores the digest of its image (digests.h), for an owner that has no `find`.
    void (*keep_digest)(struct app *app, const char *digest);
    void (*note_digest)(struct instance *i); // its task has resolved its image's tag
    // Ends a task that has just been launched, and launches another. NULL: a kill does that.
    void (*repeat_launch)(struct instance *i);
    // Required for apps with volumes: the agent of the instance's volumes was marked as gone.
    void (*leave_volumes)(struct instance *i);
    // The files of a volume are replaced or gone. `holder` is NULL unless it is an app's own.
    void (*note_replaced_volume)(struct marathon *m, const char *name, const struct app *holder);
    // For an owner whose tasks finish, and have few attempts. Returns a name that the app shares
    // with others that probably run the same program. The caller frees it.
    char *(*name_program)(const struct app *app);
    // Required: no final status will come for the task, which was not being stopped.
    void (*lose_task)(struct instance *i);

    // ---- resources ----
    // Returns whether work outside the queue needs the declined offers whenever a task ends.
    bool (*needs_all_offers)(const struct marathon *m);
    const struct yielder *yielder; // how it makes room for other roles (yield.h)
    // Returns when the task ends at the latest, in ms, or INT64_MAX. NULL: its tasks never end.
    int64_t (*find_end)(const struct instance *i);
    uint64_t (*find_number)(const struct instance *i); // of its job; required with find_end
    bool (*is_scavenger)(const struct instance *i);    // other work may preempt its task

    // ---- after a loss of the state (inherit.h) ----
    void (*note_inherited)(struct app *app); // the app has got tasks or volumes from before
    // For an owner whose task ids name no app. It has all of these or none.
    const char *task_prefix;
    const char *name; // for the log
    // Returns false for a task that is from before the loss, or newer than the state.
    bool (*has_launched)(const struct marathon *m, const char *task_id);
    void (*note_inherited_task)(struct marathon *m, const char *task_id);
};
