// SPDX-License-Identifier: Apache-2.0
//
// Normalizes an app's definition. The input may have any form that Marathon ever accepted. The
// result has all fields in a fixed order, with their defaults, and is what the service stores and
// shows. docs/services.md lists the fields.

#pragma once

#include "base/map.h"
#include "marathon/problems.h"

struct definition_rules {
    const char *role;            // the framework's
    const char *default_network; // for a container network without a name; NULL: none
    bool has_gpus;               // the framework is offered GPUs
    const struct map *enforcing; // top-level groups with `enforceRole`, such as "/dev"
};

struct definition_order {
    const char *base;               // the group that relative ids are resolved against
    const char *id;                 // from the request's path; NULL: the definition has it
    const struct json_tree *former; // supplies the omitted fields; NULL: the defaults do
};

// Modifies `given`. Returns NULL if there are problems. Service ports that are still to be assigned
// are 0.
struct json_tree *definition_read(struct problems *p, const struct definition_rules *rules,
                                  struct json_tree *given, const struct definition_order *order,
                                  const struct place *at);

// Returns the id from `order`, or else from `given`. Returns NULL if neither has a valid one.
const char *definition_id(struct problems *p, const struct json_tree *given,
                          const struct definition_order *order, const struct place *at);

// ---- checks that pods need, too ----
void definition_check_networks(struct problems *p, const struct json_tree *networks,
                               const struct place *at); // `at` is the app or pod
// Checks a port's `networkNames`. A port with a host port must belong to exactly one network.
void definition_check_port(struct problems *p, const struct json_tree *networks,
                           const struct json_tree *mapping, const struct place *at);
// Checks the `linuxInfo` of a container or a pod.
void definition_check_linux(struct problems *p, const struct json_tree *holder,
                            const struct place *at);
// Checks `role`, and sets the default if it is absent.
void definition_check_role(struct problems *p, const struct definition_rules *rules,
                           struct json_tree *app, const struct place *at);
// `at` is the object that has acceptedResourceRoles.
void definition_check_accepted(struct problems *p, const struct json_tree *accepted,
                               const char *role, const struct place *at);

// Checks `instances`, for a change that touches nothing else.
void definition_check_number(struct problems *p, const struct json_tree *app,
                             const struct place *at);

bool definition_is_pod(const struct json_tree *definition);
bool definition_is_single(const struct json_tree *app); // by the label MARATHON_SINGLE_INSTANCE_APP

enum network_mode { NETWORK_HOST, NETWORK_BRIDGE, NETWORK_CONTAINER };
enum network_mode definition_mode(const struct json_tree *app); // of a normalized definition
// Returns the list of ports, or NULL. `ret_member` names the service port in each of them: "port"
// or "servicePort".
struct json_tree *definition_ports(struct json_tree *app, const char **ret_member);

// ---- old_forms.c ----
// Replaces `uris`, `outputFile`, `ipAddress`, and `network` and `portMappings` in container.docker
// by the current fields. `ports` stays, because its meaning depends on the network.
void old_forms_replace(struct problems *p, struct json_tree *app, const struct place *at);
