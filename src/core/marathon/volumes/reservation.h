// SPDX-License-Identifier: Apache-2.0
//
// Reservations for apps with persistent volumes. Each holds one instance's resources on an agent,
// including its volumes. It outlives the instance, and the app's next instance takes it over:
//
//   (none) ──RESERVE, CREATE──> ASKED ──launched on──> USED <──> IDLE (no instance)
//                                 │ not offered          │ the app is removed,
//                                 v in time              │ or ?wipe=true
//   (none) <─DESTROY, UNRESERVE─ FREEING <───────────────┘
//
// Invariant: a reservation is stored before the master hears of it, and is deleted only after it is
// gone. Its id is remembered beyond that (freed.h), so a crash between any two steps leaks nothing.
// Only a reservation that was given up is destroyed. One that the state does not know is kept as a
// stray (reservation_stray.c), because the state may have been lost or be an older copy.

#pragma once

#include "marathon/instances/instance.h"
#include "marathon/state/stored.h"

// ---- what an app's owner decides ----
void reservation_wipe(struct instance *i); // frees its reservation once its task has ended
void reservation_wipe_all(struct app *app);
// Lets the instance go elsewhere, and destroys nothing: the machine may return with its volumes.
// Returns false if the instance waits for a person instead, since a restore has found the agent
// gone.
bool reservation_abandon(struct instance *i);
// Returns the id of a volume that the instance waits for in that way, or NULL.
const char *reservation_gone_volume(const struct instance *i);
bool reservation_is_of_role(const struct app *app); // it has volumes, and of its present role
// Names what `definition` would change of the app's reserved resources. Returns NULL if nothing.
const char *reservation_find_difference(const struct app *app, const Marathon__App *definition);
// In a secure cluster, an app with reservations keeps its user.
bool reservation_changes_user(const struct app *app, const Marathon__App *definition);
// Call when a deleted app is created again before it is gone. Its old reservations are given up,
// unless the new definition needs the same resources, and in a secure cluster has the same user.
void reservation_wipe_unfit(struct app *app, const Marathon__App *definition);
size_t reservation_count(const struct app *app);    // with those that have no instance
bool reservation_holds_data(const struct app *app); // some task was launched on its volumes
// Returns the id of the agent on which the instance's volumes may hold data, or NULL.
const char *reservation_agent_with_data(const struct instance *i);
// Returns whether the agent of its volumes has too little free for the app's definition.
bool reservation_lacks_room(const struct instance *i);
// Returns the id of that agent if the reservation needs *ret_lack more there, or else NULL.
const char *reservation_must_grow(const struct instance *i, struct amounts *ret_lack);
// Returns whether its volumes are older than a restore, and the master does not list them all.
bool reservation_is_missing(const struct instance *i);
void reservation_put_remaining(const struct instance *i, struct buf *out); // the others' ids
int64_t reservation_made_at(const struct instance *i); // ms; INT64_MAX: it has no volumes
void reservation_show(const struct instance *i, struct json_writer *w); // a list: "localVolumes"

// ---- all of them ----
const struct map *reservations_all(const struct marathon *m); // by id
// Sets the framework id for the labels of all reservations, unless one has been set before.
void reservations_set_label(struct marathon *m, const char *framework_id);
bool reservations_wait(const struct marathon *m); // for offers, to be freed
bool reservations_have_label(const struct marathon *m);
void reservations_add_roles(const struct marathon *m, struct map *roles); // as keys
// Returns the reservation or the stray with that id, or NULL.
struct reservation *reservation_lookup(const struct marathon *m, const char *id);
// Likewise by the persistence id of one of its volumes.
struct reservation *reservation_lookup_volume(const struct marathon *m, const char *volume_id);

// ---- strays (reservation_stray.c) ----
const struct map *reservations_strays(const struct marathon *m); // by id
// Takes the master's list of agents, by their ids. Afterwards no reservation counts as live.
void reservations_take_agents(struct marathon *m, const struct map *agents);
void reservations_look_again(struct marathon *m); // asks the master, at most once a minute
void reservations_claim(struct marathon *m, const struct app *app); // NULL: for all apps
// Appends the first few strays with the app's id that it does not get, and returns how many there
// are: those of other users, or else those with other paths. Without an app, it takes those whose
// app is not defined. `out` may be NULL.
size_t reservations_put_strays(const struct marathon *m, const struct app *app, bool are_withheld,
                               struct buf *out);
// Call for a live task on it. Its user, or NULL, tells whose a stray without a label is.
void reservation_note_task(struct reservation *r, const char *user);

// ---- doubts (reservation_doubt.c) ----
void reservations_restore(struct marathon *m);     // call when the state turns out to be older
void reservations_note_answer(struct marathon *m); // call when a list has been looked at
void reservations_settle(struct app *app);         // claims its strays, and ends the doubts it can
bool reservations_are_doubted(const struct marathon *m); // or there are strays
bool reservations_await_choice(const struct app *app);   // it has more candidates than it needs
// Lets the app go on with this reservation, which may be a stray. An instance that has to make way
// is killed, and its volumes stay as spares. Returns -EINVAL if no app can get the reservation,
// -ENOENT if its agent lacks it, and -EBUSY if several instances have volumes and none is doubted.
int reservation_choose(struct reservation *r, struct error *err);
struct findings;
bool reservations_find_troubles(struct findings *f); // a findings_fn

// ---- loading, and the master's answers ----
void reservation_give(struct reservation *r, struct instance *i); // takes it from its holder
void reservation_restore(struct marathon *m, const char *id, const struct json_tree *stored);
// Takes the status of an operation that creates a reservation.
void reservation_take_status(struct marathon *m, const Mesos__V1__OperationStatus *status);
// Returns whether the status answers a question about the agent of a reservation, and acts on it.
bool reservations_take_probe(struct marathon *m, const Mesos__V1__TaskStatus *status);

// ---- what is stored ----
extern const struct stored_kind stored_reservation, stored_reserver, stored_stray;
