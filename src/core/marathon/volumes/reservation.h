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
// Only a reservation that was given up is destroyed. One that the state does not know is kept for
// its app, because the state may have been lost (inherit.h) or be an older copy. What an older
// copy has given up is kept too (reservation_kept.c). In a secure cluster, no app gets one of
// another user that way (reservation_user.c).

#pragma once

#include "marathon/instances/instance.h"

// ---- what an app's owner decides ----
void reservation_wipe(struct instance *i); // frees its reservation once its task has ended
void reservation_wipe_all(struct app *app);
// Lets the instance go elsewhere, and destroys nothing: the machine may return with its volumes.
void reservation_abandon(struct instance *i);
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
// Returns whether its volumes are older than a restore, and the master does not list them.
bool reservation_is_missing(const struct instance *i);
// Returns whether the app got some of its former volumes, and nothing told which were in use.
bool reservation_is_guessed(const struct app *app);
// Returns whether stand-ins on newer volumes leave no instance for the volume of an unlisted task.
bool reservation_is_displaced(const struct app *app);
// Appends how the app's definition differs from what was reserved for it, if it does.
void reservation_put_misfit(const struct app *app, struct buf *out);
int64_t reservation_made_at(const struct instance *i); // ms; INT64_MAX: it has no volumes
void reservation_show(const struct instance *i, struct json_writer *w); // a list: "localVolumes"

// ---- all of them ----
const struct map *reservations_all(const struct marathon *m); // by id
// Sets the framework id for the labels of all reservations, unless one has been set before.
void reservations_set_label(struct marathon *m, const char *framework_id);
bool reservations_wait(const struct marathon *m); // for offers, to be freed
bool reservations_have_label(const struct marathon *m);
void reservations_add_roles(const struct marathon *m, struct map *roles); // as keys
// Forgets the stored reservations that no task has had. In an older copy of the state they may hold
// data by now. One that exists returns to its app when it is offered.
void reservations_forget_unused(struct marathon *m, bool only_overdue);
void reservations_resume(struct marathon *m);      // call when the stored state is loaded
void reservations_void_orders(struct marathon *m); // keeps all that was to be destroyed
// Takes a live task of the master's list, which may show that the loaded state's orders are void.
void reservations_take_live_task(struct marathon *m, const char *task_id, int64_t started_at);
// Likewise for a task in any state. `started_at` is 0 if it is not known.
void reservations_take_task(struct marathon *m, const char *task_id, int64_t started_at);
bool reservation_is_unwiped(const struct app *app); // it has got volumes back that were given up
void reservations_note_answer(struct marathon *m);  // call when a list has been looked at
// Appends the ids of the first few reservations that are kept and unclaimed, and returns how many
// there are. They bear the id of that app, or of none that is known if it is NULL.
size_t reservations_put_strays(const struct marathon *m, const struct app *app, struct buf *out);
// Likewise for those that the app does not get, since they may be another user's. Names their
// users.
size_t reservations_put_withheld(const struct app *app, struct buf *out);
// The user of a live task tells whose its volumes are, if their labels do not. Both may be NULL.
void reservations_note_task_user(struct marathon *m, const char *volume_id, const char *user);
void reservations_forget_task_users(struct marathon *m);
// Returns whether one of the app's has not been compared with its present definition yet.
bool reservation_has_untried_stray(const struct app *app);
void reservations_look_again(struct marathon *m); // asks the master, at most once a minute
// Takes the master's list of agents. The reservations that unlisted tasks use become the first that
// their apps' instances get, and the last that they leave.
void reservations_take_agents(struct marathon *m, const struct json_tree *agents);
bool reservations_are_awaited(const struct marathon *m); // some that are older than a restore
// Returns the reservation of a task that runs on that agent, or NULL if that is not certain.
// `volume_id` is NULL if the master does not name the task's volumes.
struct reservation *reservation_find_vacant(const struct app *app, const char *agent_id,
                                            const char *instance_id, const char *volume_id);
void reservations_note_holders(struct marathon *m); // call when the state turns out to be older
bool reservation_was_held(const struct app *app, const char *volume_id); // at that moment
// Whether the app wants more instances than it has reservations. Returns false until it knows those
// of all its `unlisted` instances.
bool reservations_are_too_few(const struct app *app, size_t unlisted);
void reservation_give(struct reservation *r, struct instance *i); // takes it from its holder
void reservation_restore(struct marathon *m, const char *id, const struct json_tree *stored);
// Takes the status of an operation that creates a reservation.
void reservation_take_status(struct marathon *m, const Mesos__V1__OperationStatus *status);
// Returns whether the status answers a question about the agent of a reservation, and acts on it.
bool reservations_take_probe(struct marathon *m, const Mesos__V1__TaskStatus *status);
