// SPDX-License-Identifier: Apache-2.0
//
// Pods: each instance is several containers that run together on one agent. A pod is stored as an
// app, so both share placement, deployments and storage. Shared fields have the app's names, and
// `containers` marks a pod. pod_show converts it back to the form that users see.

#pragma once

#include "marathon/definition/definition.h"
#include "marathon/internal.h"

// ---- pod_definition.c ----
// Like definition_read, for a pod.
Marathon__App *pod_read(struct problems *p, const struct definition_rules *rules,
                        const struct json_tree *given, const struct definition_order *order,
                        const struct place *at);
// Converts to the API's form, which shares its parts with `definition`. pod_read accepts its JSON.
Marathon__Pod *pod_show(struct arena *arena, const Marathon__App *definition);
// Returns the pod with all its defaults.
Marathon__App *pod_complete(struct arena *arena, const Marathon__App *definition);
void pod_store(struct json_writer *w, const Marathon__App *definition);
// Returns a volume's path in the executor's sandbox.
const char *pod_volume_path(struct arena *arena, const char *name);
// The resources of a container, as requested from the master.
struct pod_amounts {
    int64_t cpus, mem, disk, gpus; // thousandths
};
struct pod_amounts pod_amounts_of(const Marathon__PodContainer *container);

// ---- pod_check.c ----
// Checks the rules that span several fields. Problems have their places in the API's form.
void pod_check(struct problems *p, const struct definition_rules *rules, Marathon__App *pod,
               const struct place *at);

// ---- pod_tasks.c: the tasks of an instance ----
struct pod_task {
    char *name; // of its container
    Mesos__V1__TaskState state;
    enum health health;
    bool has_check;
    int64_t since;      // ms: when it entered this state
    int64_t started_at; // ms; 0: not yet
    char *message;      // why it ended; or NULL
};
void pod_start_tasks(struct instance *i); // creates a STAGING task for each container
void pod_free_tasks(struct instance *i);
bool pod_task_is_over(const struct pod_task *task);
struct pod_task *pod_find_task(const struct instance *i, const char *task_id); // NULL: none
void pod_put_task_id(const struct instance *i, const struct pod_task *task, struct buf *out);
// Records one task's status. Returns the status of the whole instance, as if that were one task.
// The result's pointers are valid until the instance changes.
Mesos__V1__TaskStatus pod_take_status(struct marathon *m, struct instance *i, struct pod_task *task,
                                      const Mesos__V1__TaskStatus *status);
void pod_store_tasks(const struct instance *i, struct json_writer *w); // key and value, or nothing
void pod_restore_tasks(struct instance *i, const struct json_tree *stored);
// Adds the instance's end to the front of the pod's termination history, in app->failure.
void pod_note_end(struct marathon *m, const struct instance *i);

// ---- pod_launch.c ----
struct resources;
// Builds the operation that launches an instance on the resources `found`.
Mesos__V1__Offer__Operation *pod_make_launch(const struct marathon *m, const struct instance *i,
                                             const Mesos__V1__AgentID *agent_id,
                                             const struct resources *found, struct arena *arena);

// ---- show_pods.c ----
void show_pod_status(const struct app *pod, struct json_writer *w);
void show_pod_instance(const struct instance *i, struct json_writer *w); // the response to a DELETE
