// SPDX-License-Identifier: Apache-2.0
//
// Private to this directory: the record of a reservation, and what placing does with it.

#pragma once

#include "marathon/volumes/reservation.h"
#include "model/resources.h"

#define FRAMEWORK_LABEL "marathon_framework_id"
#define TASK_LABEL "marathon_task_id"
#define USER_LABEL "meseta_user" // in a secure cluster: for whom it was made
#define NO_USER "-"              // its value for an app without a `user`

enum { RESERVATION_OPERATIONS = 2 }; // to create one, or to free those of an offer

struct kept_volume {
    char *path; // in the sandbox
    char *uuid;
    char *id;        // of the persistent volume
    double size;     // MB; 0: not seen yet
    bool is_missing; // as in its reservation, for this volume alone
};

struct reservation {
    char *id; // in its labels
    struct marathon *marathon;
    struct app *app;         // NULL: it is to be freed, or a stray
    struct list in_app;      // those without an instance come first
    struct instance *holder; // NULL: none
    char *role, *agent_id;
    bool is_used;    // a task was launched on it, so it may hold data
    int64_t since;   // ms: when it was requested, or given up
    int64_t left_in; // the app's version when its last instance left it; 0: none has
    size_t volume_count;
    struct kept_volume *volumes;
    size_t value_count; // one per constraint
    char **values;      // the agent's values; NULL where it has none
    struct timer timer;
    bool lacks_room;     // its agent's last offer had too little for the app's definition
    struct amounts lack; // what it needs more, while `lacks_room` is set
    int64_t extended_at; // monotonic: its last RESERVE of more; 0: none
    bool is_loaded;      // it is from the stored state, which may be an older copy
    bool is_doubted;     // it may not hold the app's current data (reservation_doubt.c)
    bool is_spare;       // an instance gets it only after all others
    bool is_live;        // the master's last list has a live task on it
    bool was_live;       // some list had, and nobody has killed that task
    // It is doubted, a spare or awaited, and that list shows its agent without some of its volumes.
    bool is_missing;
    bool was_listed; // it is doubted, and the master has listed its agent to this leader
    bool is_gone;    // it is doubted, and its agent was gone already; `is_missing` is set too
    // For a stray (reservation_stray.c).
    bool is_stray;
    char *stray_of; // the id of the app in its label; "": that names none
    char *user;     // as in USER_LABEL; NULL: not known
};

struct reservations {
    struct map by_id;      // struct reservation
    size_t freeing_count;  // of those, how many wait to be freed
    struct map strays;     // struct reservation; none of them is in `by_id`
    int64_t looked_at;     // monotonic: when the master was last asked for them; 0: never
    char *reserver;        // the framework id in their labels; NULL: none yet
    bool asks_no_feedback; // an agent has refused operation feedback
    struct map checks;     // id of an agent -> the number of the question that covers it
    bool holds_orders;     // until the next answer
    // These two belong to reservation_gone.c.
    struct marathon *marathon;
    struct timer probe;
};

// ---- reservation.c ----
void reservations_begin(struct marathon *m);
void reservations_free(struct marathon *m);
struct reservation *reservation_new(struct marathon *m, const char *id);
struct reservation *reservation_new_stray(struct marathon *m, const char *id);
void reservation_enlist(struct reservation *r, struct app *app); // a stray becomes the app's
void reservation_keep(const struct reservation *r);              // has it written
struct kept_volume *reservation_find_volume(const struct reservation *r, const char *id); // or NULL
void kept_volume_clear(struct kept_volume *volume);
void reservation_free(struct reservation *r);      // only forgets it; tells the master nothing
void reservation_set_timer(struct reservation *r); // sets the timeout for its state
void reservation_give_up(struct reservation *r);   // it is freed when it is next offered
// Gives the instance an idle reservation of its app, if there is one.
void reservation_take_over(struct instance *i);
void reservation_add_value(struct reservation *r, const char *value); // `value` may be NULL
void reservation_use(struct reservation *r); // call when a task is launched on it
// Detaches the reservation from an instance that is being removed.
void reservation_leave(struct instance *i);

// ---- reservation_resize.c; `kept` is from reservation_find ----
// Makes a copy of `spec` with the amounts that the reservation lacks. Returns false if all are 0.
bool reservation_find_lack(const struct spec *spec, Mesos__V1__Resource *const *kept, size_t count,
                           struct spec *ret_lack);
// Returns the RESERVE that adds unreserved resources, with the labels of `kept`.
Mesos__V1__Offer__Operation *reservation_extend(const struct reservation *r,
                                                const Mesos__V1__Resource *kept,
                                                const struct resources *more, struct arena *arena);
// Subtracts what exceeds `spec` from `kept`, and returns the UNRESERVE for it, or NULL.
Mesos__V1__Offer__Operation *reservation_trim(const struct spec *spec,
                                              Mesos__V1__Resource *const *kept, size_t count,
                                              struct arena *arena);

// ---- reservation_offered.c ----
Mesos__V1__Labels *reservation_get_labels(const Mesos__V1__Resource *resource);           // or NULL
const char *reservation_find_label(const Mesos__V1__Resource *resource, const char *key); // or NULL
const char *reservation_role_of(const Mesos__V1__Resource *reserved);
// Returns the reservation's id if this service made it and no move or resize has charge of it.
const char *reservation_own_label(const struct marathon *m, const Mesos__V1__Resource *resource);
// Returns whether the resource is reserved for an instance, a volume or an app, by any Marathon.
bool reservation_has(const Mesos__V1__Resource *resource);
// Copies the reservation's resources from the offer into the arena, and returns their number.
// Returns 0 if a volume is missing.
size_t reservation_find(const struct reservation *r, const Mesos__V1__Offer *offer,
                        struct arena *arena, Mesos__V1__Resource ***ret_resources);
// Returns the id of the reservation if the resource is a volume of this service, or NULL.
const char *reservation_of_volume(const struct marathon *m, const Mesos__V1__Resource *resource);
// Follows the volumes to their agent's new id, which it gets when an operator resets its state. The
// task that ran under the former id has ended.
void reservation_follow(struct reservation *r, const char *agent_id);
// Builds the operations that free the offer's abandoned reservations. Returns their number.
size_t reservation_sweep(struct marathon *m, const Mesos__V1__Offer *offer, struct arena *arena,
                         Mesos__V1__Offer__Operation *ret_operations[RESERVATION_OPERATIONS]);

// ---- reservation_stray.c ----
// Takes note of a resource of an offer or a list. Returns the reservation or the stray if the
// resource is one of its volumes, or else NULL.
struct reservation *reservation_note(struct marathon *m, const Mesos__V1__Resource *resource,
                                     const char *agent_id);
bool reservation_has_volumes_of(const struct reservation *r, const struct spec *spec,
                                bool with_sizes);
void reservation_claim(struct reservation *r); // its app gets the stray, if that fits

// ---- reservation_gone.c ----
void reservations_watch_agents(struct marathon *m); // goes on while there are reservations

// ---- reservation_doubt.c ----
// Returns whether an order to destroy must wait for the master's list, and asks for that. `r` is
// NULL if only its id is remembered, and for a copy of a volume.
bool reservation_hold_order(struct marathon *m, const struct reservation *r, const char *agent_id);

// ---- reservation_user.c ----
const char *reservation_user_of(const struct app *app); // as in USER_LABEL; NULL: an open cluster
// Returns whether the app must not get the stray, since that may be another user's.
bool reservation_is_withheld(const struct reservation *r, const struct app *app);

// ---- reservation_make.c ----
// Chooses a disk from the offer for each PATH or MOUNT volume. The entries for root volumes are
// NULL. Returns false if some volume finds no disk.
bool reservation_find_disks(const struct spec *spec, const Mesos__V1__Offer *offer,
                            struct arena *arena, Mesos__V1__Resource ***ret_disks);
// Creates a reservation for the instance from unreserved resources and disks, and subtracts the
// disks from the offer. Returns RESERVE and CREATE operations in the arena.
void reservation_make(struct instance *i, const struct spec *spec, const Mesos__V1__Offer *offer,
                      const struct resources *found, Mesos__V1__Resource **disks,
                      struct arena *arena,
                      Mesos__V1__Offer__Operation *ret_operations[RESERVATION_OPERATIONS]);
Mesos__V1__Resource *reservation_make_disk(const struct marathon *m, const char *role, double size,
                                           Mesos__V1__Labels *labels, struct arena *arena);
// Returns a copy of the disk, with the persistent volume on it.
Mesos__V1__Resource *reservation_make_volume(const struct marathon *m,
                                             const struct kept_volume *kept,
                                             const Mesos__V1__Resource *disk, struct arena *arena);
Mesos__V1__Offer__Operation *reservation_new_operation(Mesos__V1__Offer__Operation__Type type,
                                                       struct arena *arena);
