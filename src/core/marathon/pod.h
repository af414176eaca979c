// SPDX-License-Identifier: Apache-2.0
//
// Pods: instances of several containers that run side by side on one agent. A pod is kept as an app
// is, so that placing, changes and storage are the same for both: what they share has the names
// that an app's definition has, and `containers` tells a pod from an app. Users see it as pod_show
// makes it.

#pragma once

#include "marathon/definition.h"
#include "marathon/internal.h"
#include "marathon/shape.h"

// ---- pod_definition.c ----
// As definition_read does it for apps.
struct json_tree *pod_read(struct problems *p, const struct definition_rules *rules,
                           const struct json_tree *given, const struct definition_order *order,
                           const struct place *at);
field_read_fn pod_read_command; // {"shell": "..."} or {"argv": ["...", ...]}
// What pod_read made, as users see it. It can be given again.
struct json_tree *pod_show(struct arena *arena, const struct json_tree *definition);

// ---- pod_check.c ----
// What only holds for several fields together. `pod` has the shape that users give.
void pod_check(struct problems *p, const struct definition_rules *rules,
               const struct json_tree *pod, const struct place *at);

// ---- pod_spec.c ----
// What containers add to the spec of their pod: amounts, ports, whether there are checks.
void pod_read_spec(struct arena *arena, const struct json_tree *definition, struct spec *spec);
// A persistent volume as an app has it.
struct json_tree *pod_volume(struct arena *arena, const struct json_tree *volume);
// Where volumes of containers lie in the sandbox of their executor.
const char *pod_volume_path(struct arena *arena, const char *name);
// The amounts of a container, or of the executor. Each is what the master is asked for.
struct pod_amounts {
    int64_t cpus, mem, disk, gpus; // thousandths
};
struct pod_amounts pod_amounts_of(const struct json_tree *resources);

// ---- pod_tasks.c: the tasks of an instance ----
struct pod_task {
    char *name; // of its container
    Mesos__V1__TaskState state;
    enum health health;
    bool has_check;
    int64_t since;      // ms: when it got this state
    int64_t started_at; // ms; 0: not yet
    char *message;      // why it ended; NULL
};
void pod_start_tasks(struct instance *i); // one for each container, which are on their way
void pod_free_tasks(struct instance *i);
bool pod_task_is_over(const struct pod_task *task);
struct pod_task *pod_find_task(const struct instance *i, const char *task_id); // NULL: none
void pod_put_task_id(const struct instance *i, const struct pod_task *task, struct buf *out);
// The same status for the instance as a whole, as if it were one task. What it points to lives
// until the instance changes.
Mesos__V1__TaskStatus pod_take_status(struct marathon *m, struct instance *i, struct pod_task *task,
                                      const Mesos__V1__TaskStatus *status);
void pod_store_tasks(const struct instance *i, struct json_writer *w); // a member, if it has any
void pod_restore_tasks(struct instance *i, const struct json_tree *stored);
// Puts the end of an instance before those that app->failure has.
void pod_note_end(struct marathon *m, const struct instance *i);

// ---- pod_launch.c ----
struct resources;
// The operation that launches an instance on what was found for it.
Mesos__V1__Offer__Operation *pod_make_launch(const struct marathon *m, const struct instance *i,
                                             const Mesos__V1__AgentID *agent_id,
                                             const struct resources *found, struct arena *arena);

// ---- show_pods.c ----
void show_pod_status(const struct app *pod, struct json_writer *w);
void show_pod_instance(const struct instance *i, struct json_writer *w); // as it is after a DELETE
