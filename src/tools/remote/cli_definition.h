// SPDX-License-Identifier: Apache-2.0
//
// Reads and edits the service's JSON of apps, pods and jobs. It sends no request.

#pragma once

#include "remote/remote.h"

bool cli_app_has_volumes(const struct json_tree *definition); // persistent ones, of an app or a pod
const char *cli_app_state(const struct json_tree *app);       // "running"
// Returns "pending", "succeeded" or "failed", or "" for an app without `runOnce`.
const char *cli_app_once_state(const struct json_tree *app);

const char *cli_pod_state(const struct json_tree *status);
size_t cli_pod_count_instances(const struct json_tree *status, const char *state);
double cli_pod_wanted(const struct json_tree *status); // instances
void cli_pod_set_instances(struct cli *cli, struct json_tree *pod, uint64_t instances);

// Adds "NAME=VALUE" to the object `env`. "NAME" alone takes this process' value.
int cli_run_add_variable(struct arena *arena, struct json_tree *env, const char *text,
                         struct error *err);
// Adds "NAME:PATH", perhaps followed by ":ro" or ":rw", to `run`. The service checks the name.
// With an image, NAME may be an absolute path of the node.
int cli_run_add_volume(struct arena *arena, struct json_tree *run, const char *text, bool has_image,
                       struct error *err);

// The name of the node of a task, an instance or a failure: its "nodeName", or else `host_key`.
static inline const char *cli_app_node_name(const struct json_tree *json, const char *host_key)
{
    return json_tree_text(json, json_tree_has(json, "nodeName") ? "nodeName" : host_key);
}
// The names of the nodes of a run's element, as an array.
static inline const struct json_tree *cli_run_node_names(const struct json_tree *element)
{
    return json_tree_get(element, json_tree_has(element, "nodeNames") ? "nodeNames" : "hosts");
}
