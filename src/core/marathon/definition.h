// SPDX-License-Identifier: Apache-2.0
//
// An app as users write it, in any form that Marathon ever took, becomes the one form that is kept
// and shown: every field in its place, with its default. docs/services.md lists the fields.

#pragma once

#include "base/map.h"
#include "marathon/problems.h"

struct definition_rules {
    const char *role;            // that the framework has
    const char *default_network; // of a container network without a name; NULL: none
    bool has_gpus;               // the framework is offered GPUs
    const struct map *enforcing; // top groups, as "/dev", whose name is the role of all in them
};

struct definition_order {
    const char *base;               // the group that relative ids count from
    const char *id;                 // that the app has, by its path; NULL: it says so itself
    const struct json_tree *former; // whose fields stand in for those not given; NULL: defaults do
};

// `given` is changed. NULL: there are problems. Service ports that are to be found are 0.
struct json_tree *definition_read(struct problems *p, const struct definition_rules *rules,
                                  struct json_tree *given, const struct definition_order *order,
                                  const struct place *at);

// The id that it says, or that the order has. NULL: neither is good.
const char *definition_id(struct problems *p, const struct json_tree *given,
                          const struct definition_order *order, const struct place *at);

// ---- checks that pods need, too ----
void definition_check_networks(struct problems *p, const struct json_tree *networks,
                               const struct place *at); // of the whole
// To which networks a port belongs.
void definition_check_port(struct problems *p, const struct json_tree *networks,
                           const struct json_tree *mapping, const struct place *at);
// The service's role, where none is given.
void definition_check_role(struct problems *p, const struct definition_rules *rules,
                           struct json_tree *app, const struct place *at);
// `at` has the member acceptedResourceRoles.
void definition_check_accepted(struct problems *p, const struct json_tree *accepted,
                               const char *role, const struct place *at);

// Whether there may be as many instances as it says, where that is all that changes.
void definition_check_number(struct problems *p, const struct json_tree *app,
                             const struct place *at);

bool definition_is_pod(const struct json_tree *definition);
bool definition_is_single(const struct json_tree *app); // by the label MARATHON_SINGLE_INSTANCE_APP

enum network_mode { NETWORK_HOST, NETWORK_BRIDGE, NETWORK_CONTAINER };
enum network_mode definition_mode(const struct json_tree *app); // of a whole one
// The list of ports, with the name of the member that has the service port ("port" or
// "servicePort").
struct json_tree *definition_ports(struct json_tree *app, const char **ret_member);

// ---- old_forms.c ----
// Replaces `uris`, `ipAddress`, and `network` and `portMappings` in container.docker by the current
// fields. `ports` stays, because its meaning depends on the network.
void old_forms_replace(struct problems *p, struct json_tree *app, const struct place *at);
