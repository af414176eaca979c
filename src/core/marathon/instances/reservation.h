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
// its app, because the state may have been lost (inherit.h) or be an older copy.

#pragma once

#include "marathon/internal.h"
#include "model/resources.h"

struct kept_volume {
    char *path; // in the sandbox
    char *uuid;
    char *id; // of the persistent volume
};

struct reservation {
    char *id; // in its labels
    struct marathon *marathon;
    struct app *app;         // NULL: it is to be freed
    struct list in_app;      // those without an instance come first
    struct instance *holder; // NULL: none
    char *role, *agent_id;
    bool is_used;  // a task was launched on it, so it may hold data
    int64_t since; // ms: when it was requested, or given up
    size_t volume_count;
    struct kept_volume *volumes;
    size_t value_count; // one per constraint
    char **values;      // the agent's values; NULL where it has none
    struct timer timer;
};

// ---- life cycle ----
// Gives the instance an idle reservation of its app, if there is one.
void reservation_take_over(struct instance *i);
void reservation_add_value(struct reservation *r, const char *value); // `value` may be NULL
void reservation_use(struct reservation *r); // call when a task is launched on it
// Detaches the reservation from an instance that is being removed.
void reservation_leave(struct instance *i);
void reservation_wipe(struct instance *i); // frees its reservation once its task has ended
void reservation_wipe_all(struct app *app);
// Lets the instance go elsewhere, and destroys nothing: the machine may return with its volumes.
void reservation_abandon(struct instance *i);
bool reservation_holds_data(const struct app *app); // some task was launched on its volumes
void reservation_free(struct reservation *r);       // only forgets it; tells the master nothing
// Call when a deleted app is created again before it is gone. Its old reservations are given up,
// unless the new definition needs the same resources.
void reservation_wipe_unfit(struct app *app, const Marathon__App *definition);
// Returns -EINVAL if a change would alter the resources that an app has reserved.
int reservation_check_changes(const struct marathon *m, const struct change_set *set,
                              struct error *err);

// ---- offers ----
// Returns whether the resource is reserved for one instance, by this or any other Marathon.
bool reservation_has(const Mesos__V1__Resource *resource);
// Copies the reservation's resources from the offer into the arena, and returns their number.
// Returns 0 if a volume is missing.
size_t reservation_find(const struct reservation *r, const Mesos__V1__Offer *offer,
                        struct arena *arena, Mesos__V1__Resource ***ret_resources);
// Returns whether the offer has all reserved amounts besides the volumes. Some are missing while a
// task or its executor is still ending.
bool reservation_is_whole(const struct spec *spec, Mesos__V1__Resource *const *kept, size_t count);
// Chooses a disk from the offer for each PATH or MOUNT volume. The entries for root volumes are
// NULL. Returns false if some volume finds no disk.
bool reservation_find_disks(const struct spec *spec, const Mesos__V1__Offer *offer,
                            struct arena *arena, Mesos__V1__Resource ***ret_disks);
// Creates a reservation for the instance from unreserved resources and disks, and subtracts the
// disks from the offer. Returns RESERVE and CREATE operations in the arena.
enum { RESERVATION_OPERATIONS = 2 };
void reservation_make(struct instance *i, const Mesos__V1__Offer *offer,
                      const struct resources *found, Mesos__V1__Resource **disks,
                      struct arena *arena,
                      Mesos__V1__Offer__Operation *ret_operations[RESERVATION_OPERATIONS]);
// Handles the status of one of these operations.
void reservation_take_status(struct marathon *m, const Mesos__V1__OperationStatus *status);
// Builds the operations that free the offer's abandoned reservations. Returns their number.
size_t reservation_sweep(struct marathon *m, const Mesos__V1__Offer *offer, struct arena *arena,
                         Mesos__V1__Offer__Operation *ret_operations[RESERVATION_OPERATIONS]);

// ---- storage and the API ----
char *reservation_store(const struct reservation *r);
void reservation_restore(struct marathon *m, const char *id, const struct json_tree *stored);
void reservation_show(const struct instance *i, struct json_writer *w); // a list: "localVolumes"
