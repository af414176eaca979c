// SPDX-License-Identifier: Apache-2.0
//
// Private to this room: the record of a reservation, and what placing does with it.

#pragma once

#include "marathon/volumes/reservation.h"
#include "model/resources.h"

#define FRAMEWORK_LABEL "marathon_framework_id"
#define TASK_LABEL "marathon_task_id"
#define USER_LABEL "meseta_user" // in a secure cluster: for whom it was made
#define NO_USER "-"              // its value for an app without a `user`

enum { RESERVATION_OPERATIONS = 2 }; // to create one, or to free those of an offer

enum amount { AMOUNT_CPUS, AMOUNT_MEM, AMOUNT_DISK, AMOUNT_GPUS, AMOUNT_VOLUMES, AMOUNT_COUNT };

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
    bool is_used;    // a task was launched on it, so it may hold data
    int64_t since;   // ms: when it was requested, or given up
    int64_t left_in; // the app's version when its last instance left it; 0: none has
    size_t volume_count;
    struct kept_volume *volumes;
    size_t value_count; // one per constraint
    char **values;      // the agent's values; NULL where it has none
    struct timer timer;
    bool lacks_room;               // its agent's last offer had too little for the app's definition
    int64_t extended_at;           // monotonic: its last RESERVE of more; 0: none
    bool is_found;                 // the state lacked it, so it may not fit its app's definition
    int64_t amounts[AMOUNT_COUNT]; // if so: the most that it was seen to have, as scalars
    bool is_live;      // the master's last list shows it in use, and its app has unlisted tasks
    bool is_listed;    // meanwhile it was seen in use by an instance that is no stand-in
    bool was_held;     // an instance had it in the state that this process has restored
    bool is_confirmed; // a list has shown it in use by a task from before this process
    bool is_missing;   // it is older than a restore, and that list shows its agent without it
};

struct reservations {
    struct map by_id;      // struct reservation
    size_t freeing_count;  // of those, how many wait to be freed
    struct map freed;      // id of one that was given up -> when (freed.c)
    struct map strays;     // id of one that is not stored -> the definition that it did not fit
    int64_t looked_at;     // monotonic: when the master was last asked for them; 0: never
    char *reserver;        // the framework id in their labels; NULL: none yet
    bool asks_no_feedback; // an agent has refused operation feedback
    struct map withheld;   // id of a stray that is kept from its app -> its user; "": not known
    struct map task_users; // id of a volume -> the user of its live task, while a list is read
    struct map seen_users; // id of a stray without labels -> the user of the task that it had
    // What tells whether the loaded state's orders to destroy are void (reservation_kept.c).
    bool has_loaded_orders;
    int64_t loaded_version;      // its last change
    struct map loaded_instances; // the id of each -> the number of its next task
    struct map loaded_orders;    // the ids of their reservations, as keys
    struct map doomed_apps;      // the ids of the apps of those, as keys
    struct map checks;           // id of an agent -> the number of the question that covers it
    struct map unwiped;          // id of one whose wipe is void -> its app's version at that time
    bool holds_orders;           // until the next answer
    // These two belong to reservation_gone.c.
    struct marathon *marathon;
    struct timer probe;
};

// ---- reservation.c ----
void reservations_begin(struct marathon *m);
void reservations_free(struct marathon *m);
struct reservation *reservation_new(struct marathon *m, const char *id);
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
// Returns whether the resource is reserved for one instance, by this or any other Marathon.
bool reservation_has(const Mesos__V1__Resource *resource);
// Copies the reservation's resources from the offer into the arena, and returns their number.
// Returns 0 if a volume is missing.
size_t reservation_find(const struct reservation *r, const Mesos__V1__Offer *offer,
                        struct arena *arena, Mesos__V1__Resource ***ret_resources);
// Sums up what the reservation `label` has among the offer's resources. Returns false if nothing.
bool reservation_measure(const struct marathon *m, const Mesos__V1__Offer *offer, const char *label,
                         int64_t ret_amounts[AMOUNT_COUNT]);
// Returns the id of the reservation if the resource is a volume of this service, or NULL.
const char *reservation_of_volume(const struct marathon *m, const Mesos__V1__Resource *resource);
// Follows the volumes to their agent's new id, which it gets when an operator resets its state. The
// task that ran under the former id has ended.
void reservation_follow(struct reservation *r, const char *agent_id);
// Takes note of a reservation among the offer's resources. Its app gets it back if the state lacks
// it. Returns NULL if no app has it.
struct reservation *reservation_recognize(struct marathon *m, const Mesos__V1__Offer *offer,
                                          const char *label, struct arena *arena);
// Builds the operations that free the offer's abandoned reservations. Returns their number.
size_t reservation_sweep(struct marathon *m, const Mesos__V1__Offer *offer, struct arena *arena,
                         Mesos__V1__Offer__Operation *ret_operations[RESERVATION_OPERATIONS]);

// ---- reservation_found.c ----
// Returns whether `spec` fits a found reservation that the app's definition does not fit, and can
// run on the app's other reservations too.
bool reservation_is_correction(const struct app *app, const struct spec *spec);
bool reservation_is_live_and_short(const struct app *app); // no successor could start on one
// Returns how many instances lack only a task to go on with the volumes that they had.
size_t reservation_count_resumable(const struct app *app);

// ---- reservation_gone.c ----
void reservations_watch_agents(struct marathon *m); // goes on while there are reservations

// ---- reservation_kept.c ----
// Returns whether an order to destroy must wait for the master's list, and asks for that.
bool reservation_hold_order(struct marathon *m, const char *label, const char *agent_id);
void reservation_note_stray(struct marathon *m, const char *label, const char *host);

// ---- reservation_user.c; in an open cluster, these do nothing ----
const char *reservation_user_of(const struct app *app); // as in USER_LABEL; NULL: no label
const char *reservation_tell_user(const char *user, struct arena *arena); // "": not known
// Returns whether the app must not get a reservation that the state lacks, and notes that.
bool reservation_is_withheld_from(const struct app *app, const Mesos__V1__Offer *offer,
                                  const char *label);
void reservation_forget_seen_user(struct marathon *m, const char *label); // an app has got it
// Stores the users of the live tasks on the offer's volumes that have neither a label nor a record.
void reservations_note_seen_users(struct marathon *m, const Mesos__V1__Offer *offer);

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
