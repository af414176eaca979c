// SPDX-License-Identifier: Apache-2.0
//
// Pods: each instance is several containers that run together on one agent. A pod is stored as an
// app, so both share placement, deployments and storage. Shared fields have the app's names, and
// `containers` marks a pod. pod_show converts it back to the form that users see.

#pragma once

#include "marathon/definition/definition.h"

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
