// SPDX-License-Identifier: Apache-2.0
//
// Named volumes. A volume has a name, an owner and a size, and outlives all that mounts it. Its
// data is in a *copy*: a persistent volume on one node, with the name and the owner in its labels.
// No task has a copy among its resources, so several tasks can mount it, and it can grow meanwhile.
//
// A move adds a second copy. The agents seal every copy but the current one, and mount no sealed
// copy. So even an older state starts no task on outdated data. If a copy turns up that the state
// does not know, nothing new mounts the volume until a person has chosen.

#pragma once

#include "marathon/instances/app.h"
#include "marathon/state/findings.h"
#include "marathon/state/rest.h"
#include "marathon/state/stored.h"
#include "model/resources.h"

// ---- life cycle ----
extern const struct stored_kind stored_volume_copy, stored_volume; // in the order of loading
void volumes_begin(struct marathon *m);
void volumes_free(struct marathon *m);
void volumes_restore(struct marathon *m); // an older copy's moves and removals are void
void volumes_settle(struct marathon *m);  // call in each step, before the offers are used
// As marathon_take_agent_answer.
void volumes_take_answer(struct marathon *m, const char *id, int status, const char *body,
                         struct instant now);
bool volumes_need_step(const struct marathon *m);
void volumes_add_roles(const struct marathon *m, struct map *roles); // as keys

// Returns the MB that an admin allows the user's volumes, or -1 if none has set that.
typedef int64_t volume_limit_fn(const struct marathon *m, const char *user);
void volumes_take_limits(struct marathon *m, volume_limit_fn *find_limit);

// ---- offers ----
bool volumes_wait(const struct marathon *m); // for offers
// Builds the operations that create, resize and destroy copies on the offer's agent, and takes the
// disk that they need from `left`. Returns their number.
size_t volumes_operate(struct marathon *m, const Mesos__V1__Offer *offer, struct resources *left,
                       struct arena *arena, Mesos__V1__Offer__Operation ***ret_operations);
void volumes_take_status(struct marathon *m, const Mesos__V1__OperationStatus *status);
// Returns whether the status answers a question about the agent of a copy, and acts on it.
bool volumes_take_probe(struct marathon *m, const Mesos__V1__TaskStatus *status);
// Whether a move or a resize has charge of that reservation of an app, or has left it behind.
bool volumes_hold_reservation(const struct marathon *m, const char *id);

// ---- tasks that mount volumes ----
// Returns false after it has refused the definition. `id` names it in messages.
bool volumes_check_use(struct rest_call *c, const char *id, const char *user,
                       Marathon__Volume *const *entries, size_t count);
const struct map *volumes_all(const struct marathon *m); // the keys are their names
const char *volumes_find_user(const struct marathon *m, const char *name); // it must exist
// Whether one of the volumes that it mounts exists, and is that user's.
bool volumes_have_owner(const struct marathon *m, const struct spec *spec, const char *user);
bool volumes_allow_agent(const struct marathon *m, const struct spec *spec, const char *agent_id);
// Whether its owner's limit lets the version's first task create its volumes on that agent.
bool volumes_may_create(const struct marathon *m, const struct version *version,
                        const char *agent_id);
double volumes_lacking_disk(const struct marathon *m, const struct spec *spec); // MB, to create
// Returns why the version's tasks cannot start now, in the arena, or NULL. A volume that does not
// exist yet is no reason, unless its owner's limit forbids it.
const char *volumes_find_obstacle(const struct marathon *m, const struct version *version,
                                  struct arena *arena);
// Returns a volume of the version whose node is not connected, and that node's name; or NULL.
const char *volumes_find_away(const struct marathon *m, const struct version *version,
                              const char **ret_node);
const struct node *volumes_find_node(struct marathon *m, const char *volume); // or NULL
bool volumes_hinder(const struct marathon *m, const struct version *version); // there is a reason
// Whether that reason lasts until a person acts, or a move ends.
bool volumes_hinder_for_long(const struct marathon *m, const struct version *version);
// Returns whether the master's list of agents is new enough to conclude that a volume is absent.
bool volumes_are_known(struct marathon *m);
// Creates the version's volumes that do not exist, on the offer's agent. The rest is as above.
size_t volumes_create_lacking(struct marathon *m, const struct version *version,
                              const Mesos__V1__Offer *offer, struct resources *left,
                              struct arena *arena, Mesos__V1__Offer__Operation ***ret_operations);
// Replaces the names of the task's volumes by the ids of their copies.
void volumes_resolve(const struct marathon *m, Mesos__V1__TaskInfo *task, struct arena *arena);
// As `ask_about_pause` of struct instance_listener.
bool volumes_ask_about_pause(const struct instance *i, const char *id, int64_t since);
#define PAUSE_REQUEST 'p' // begins the id of that request to an agent
// Takes an agent's answer to the question what a volume holds.
void volumes_take_measurement(struct marathon *m, const char *id, int status, const char *body);
#define MEASURE_REQUEST 'm' // likewise

// ---- the API ----
void rest_volumes(struct rest_call *c);
bool volumes_find_troubles(struct findings *f);
