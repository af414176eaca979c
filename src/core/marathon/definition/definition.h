// SPDX-License-Identifier: Apache-2.0
//
// An app's definition: the message App of proto/marathon.proto. A request may have any form that
// Marathon ever accepted. A normalized definition has all its defaults, and is what the service
// stores and shows. docs/services/deploy.md lists the fields.

#pragma once

#include "base/map.h"
#include "base/text.h"
#include "marathon/definition/doc.h"
#include "proto/marathon.shape.h"

struct definition_rules {
    const char *role;            // the framework's
    const char *default_network; // for a container network without a name; NULL: none
    bool prefers_oci;            // the runtime of new definitions (runtime.h)
    bool has_gpus;               // the framework is offered GPUs
    bool has_stored_secrets;     // the cluster is a secure one
    const struct map *enforcing; // top-level groups with `enforceRole`, such as "/dev"
    const struct map *zones;     // name -> struct zone; NULL: any name passes
    const char *kept_role;       // that the app or pod has now; NULL: it is new
    bool has_volumes;            // they are reserved for `kept_role`, which is then the default
};

struct definition_order {
    const char *base;            // the group that relative ids are resolved against
    const char *id;              // from the request's path; NULL: the definition has it
    const Marathon__App *former; // supplies the omitted fields; NULL: the defaults do
    const Marathon__App *stored; // what the app is now, also if it is replaced; NULL: it is new
};

// ---- definition.c ----
// Modifies `given`. Returns NULL if there are problems. Service ports that are still to be assigned
// are 0.
Marathon__App *definition_read(struct problems *p, const struct definition_rules *rules,
                               struct json_tree *given, const struct definition_order *order,
                               const struct place *at);
// Normalizes and checks an app whose single values are valid. Returns false if there are problems.
bool definition_normalize(struct problems *p, const struct definition_rules *rules,
                          Marathon__App *app, const struct place *at);
// Returns the id from `order`, or else from `given`. Returns NULL if neither has a valid one.
const char *definition_id(struct problems *p, const struct json_tree *given,
                          const struct definition_order *order, const struct place *at);
// Defaults to the host's network, and gives an unnamed container network the default name.
void definition_fit_networks(struct arena *arena, const struct definition_rules *rules,
                             Marathon__App *app);

// The stored form of an app or a pod. Loading returns NULL if `stored` is no object.
char *definition_store(struct arena *arena, const Marathon__App *definition);
Marathon__App *definition_load(struct arena *arena, const struct json_tree *stored);
Marathon__App *definition_copy(struct arena *arena, const Marathon__App *definition);

// Returns the members that the API shows, as JSON without the braces.
char *definition_show_members(struct arena *arena, const Marathon__App *definition);

// Returns whether the top-level group of `id` has `enforceRole`.
bool definition_enforces_role(const struct definition_rules *rules, const char *id);
bool definition_is_pod(const Marathon__App *definition);
bool definition_is_of_stack(const Marathon__App *app); // by its label (model/stack_label.h)
bool definition_is_single(const Marathon__App *app);   // by the label MARATHON_SINGLE_INSTANCE_APP
bool definition_is_docker(const Marathon__App *app);   // its container is of type DOCKER
// Returns the value of that key in a map, or NULL.
char *definition_find_text(Marathon__TextEntry *const *entries, size_t count, const char *key);

enum network_mode { NETWORK_HOST, NETWORK_BRIDGE, NETWORK_CONTAINER };
enum network_mode definition_mode(const Marathon__App *app);
// An app's ports are its `portDefinitions` in the host's network, and otherwise its `portMappings`.
size_t definition_port_count(const Marathon__App *app);
int32_t *definition_service_port(const Marathon__App *app, size_t index);
const char *definition_port_name(const Marathon__App *app, size_t index); // NULL: none

// ---- definition_check.c: rules that span several fields ----
// Also sets the default role, and makes relative ids absolute.
void definition_check(struct problems *p, const struct definition_rules *rules, Marathon__App *app,
                      const struct place *at);
// Checks `instances`, for a change that touches nothing else.
void definition_check_number(struct problems *p, const Marathon__App *app, const struct place *at);
// Pods need the rest, too. `at` is the object that has the field.
void definition_check_networks(struct problems *p, const Marathon__App *app,
                               const struct place *at);
// Checks a port's `networkNames`. A port with a host port must belong to exactly one network.
void definition_check_port(struct problems *p, const Marathon__App *app, char *const *names,
                           size_t count, bool has_host_port, const struct place *at);
// `info` may be NULL.
void definition_check_linux(struct problems *p, const Marathon__LinuxInfo *info,
                            const struct place *at);
// Checks `role`, and sets the default if it is empty.
void definition_check_role(struct problems *p, const struct definition_rules *rules,
                           Marathon__App *app, const struct place *at);
void definition_check_accepted(struct problems *p, const Marathon__App *app,
                               const struct place *at);

// ---- old_forms.c ----
// Replaces `uris`, `outputFile`, `ipAddress`, and `network` and `portMappings` in container.docker
// by the current fields. `ports` stays, because its meaning depends on the network.
void old_forms_replace(struct problems *p, struct json_tree *app, const struct place *at);
