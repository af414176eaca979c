// SPDX-License-Identifier: Apache-2.0
//
// All agents of the cluster, also those that are not on offer: for planning, and for
// GET /v1/queue/nodes. Nothing of this is stored.
//
// The service asks the master for the list while runs wait, and when a request needs it. So what
// the master tells may be some seconds old: states, windows, and what other frameworks hold. What
// the service's own tasks hold is always up to date. An agent that the list lacks is added by its
// first offer.
//
// If the master refuses the list, the list is not *known*. It then has the agents that were
// offered, and their amounts are lower bounds.
//
// A pointer to a node is valid until the core's next input. Amounts are thousandths.

#pragma once

#include "marathon/agents/node_list.h"
#include "marathon/instances/node_table.h"
#include "marathon/state/rest.h"
#include "model/node_name.h"

struct resources;

void nodes_begin(struct marathon *m);
void nodes_free(struct marathon *m);

// ---- the list ----
// Returns whether the list is the master's. If not, never conclude that something cannot fit.
bool nodes_are_known(const struct marathon *m);
// Returns whether it is also up to date, as it must be to refuse a request or to warn.
bool nodes_are_current(const struct marathon *m);
// Returns whether the master has lately told the list or refused that, or cannot be asked at all.
bool nodes_are_answered(const struct marathon *m);
const struct map *nodes_all(const struct marathon *m);                         // id -> struct node
const struct node *nodes_down(const struct marathon *m, size_t *ret_count);    // for maintenance
const struct node *nodes_find(const struct marathon *m, const char *agent_id); // or NULL
const struct node *nodes_find_away(const struct marathon *m); // any such agent, or NULL
struct node_user *nodes_framework_users(const struct marathon *m, size_t *ret_count);
// Grows when the list has changed in what a plan depends on. A step follows each such change. The
// service's own launches and ends do not count.
uint64_t nodes_version(const struct marathon *m);
void nodes_note_change(struct marathon *m);           // that a plan depends on, outside the list
uint64_t nodes_count_lists(const struct marathon *m); // answers of the master, and refusals
// Call in each step, before the roles are told. While the list is needed, it is renewed every few
// seconds.
void nodes_follow(struct marathon *m, bool is_needed);
void nodes_renew(struct marathon *m); // asks for the list once, if it is some seconds old
// Returns whether the first list since the subscription is on its way. Offers are then asked for
// again when it comes.
bool nodes_await_first_list(struct marathon *m);
void nodes_note_subscribed(struct marathon *m);
// `plain` is what any instance may use of the offer. Returns whether its agent has GPUs, free or
// not.
bool nodes_note_offer(struct marathon *m, const Mesos__V1__Offer *offer,
                      const struct resources *plain);
void nodes_note_loss(struct marathon *m, const char *agent_id); // the master has given it up

// ---- agents with GPUs ----
// A master keeps these for frameworks with the capability GPU_RESOURCES. Without Marathon's flag,
// the service takes that on once runs wait and the cluster may have such an agent. Apps then stay
// off them, as if they had not been offered. An offer need not show its agent's GPUs, so apps also
// stay off a new agent until the master has answered. This then has it asked.
bool nodes_keep_from_apps(struct marathon *m, const char *agent_id);
bool nodes_has_gpus(const struct marathon *m, const char *agent_id); // free or not
bool node_is_only_for_runs(const struct marathon *m, const struct node *node);

// ---- a node ----
enum node_state node_state_of(const struct marathon *m, const struct node *node);
// Returns what the node could give to tasks of that role if it were empty.
struct amounts node_most(const struct node *node, const char *role);
// Returns how much of node_most() other frameworks, apps and cron jobs hold.
struct amounts node_others(const struct node *node, const char *role);
struct amounts node_room(const struct node *node, const char *role); // what is left for batch jobs
struct amounts node_by_runs(const struct node *node);
struct amounts node_allocated(const struct node *node); // by anybody
struct node_names node_names_of(const struct node *node);
// Finds the nodes that a person's word means, by the list as it is.
struct node_search nodes_search(const struct marathon *m, const char *word);
// As constraint_allows(). A word that is not exactly a node's name, host name or id counts only if
// it fits no other node as well.
bool node_is_allowed(const struct marathon *m, const struct constraint *c, struct tally *tally,
                     const struct node *node, size_t instances);
// Returns whether the node's parts, region and partitions, and the spec's constraints, allow an
// instance there. It ignores blocked traffic. `tallies` count the others, and may be NULL.
bool node_suits(const struct marathon *m, const struct node *node, const struct spec *spec,
                struct tally *tallies);
// Why no node suits the spec.
const char *nodes_tell_unsuited(const struct marathon *m, const struct spec *spec);

// ---- the name in output ----
// The name of the node with this stored name or host, or `word` unless exactly one node has it.
const char *nodes_shown_name(const struct marathon *m, const char *word);

// ---- an instance's node ----
// The name of its task's node, for people (model/node_name.h). NULL while it is SCHEDULED.
const char *instance_node_name(const struct instance *i);
// Writes that name as the member "nodeName", if it differs from the host.
void instance_put_node_name(const struct instance *i, struct json_writer *w);

// ---- nodes_show.c ----
void rest_nodes(struct rest_call *c);
