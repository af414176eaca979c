// SPDX-License-Identifier: Apache-2.0
//
// What is kept on agents for apps with persistent volumes: for each instance its resources, with
// the volumes among them. It outlives the instance, and the next one of the app takes it over:
//
//   (none) ──RESERVE, CREATE──> ASKED ──offered again, launched on──> USED <──> IDLE (no instance)
//                                 │ not offered in time                 │ the app goes, or
//                                 ?wipe=true v                                     v
//                               FREEING ──offered: DESTROY, UNRESERVE──> (none)
//
// The rule that keeps it right: a reservation is stored before the master hears of it, and
// forgotten after it is gone. What bears this service's labels and is not known is freed when it is
// offered. So a crash between any two steps leaves nothing behind.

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
    bool is_used;  // a task was launched on it: there may be data
    int64_t since; // ms: when it was asked for, or given up
    size_t volume_count;
    struct kept_volume *volumes;
    size_t value_count; // of constraints, when it was made
    char **values;      // NULL where the agent has none
    struct timer timer;
};

// ---- its life ----
// Takes over one that has no instance, if there is any: `i->reservation`.
void reservation_take_over(struct instance *i);
void reservation_add_value(struct reservation *r, const char *value); // NULL: there is none
void reservation_use(struct reservation *r);                          // its instance is launched
// Instances that go leave theirs behind.
void reservation_leave(struct instance *i);
void reservation_wipe(struct instance *i); // the instance's is freed as soon as its task has ended
void reservation_wipe_all(struct app *app);
void reservation_free(struct reservation *r); // of memory alone
// A deleted app comes again before all of it has gone: what was reserved for the former one is of
// use only if it asks for the same.
void reservation_wipe_unfit(struct app *app, struct json_tree *definition);
// An app that has some cannot change what they consist of. -EINVAL.
int reservation_check_changes(const struct marathon *m, const struct change_set *set,
                              struct error *err);

// ---- offers ----
// Whether somebody keeps that for a service like this: it is not for any other instance.
bool reservation_has(const Mesos__V1__Resource *resource);
// What the offer has of it, in the arena. 0: not all of it.
size_t reservation_find(const struct reservation *r, const Mesos__V1__Offer *offer,
                        struct arena *arena, Mesos__V1__Resource ***ret_resources);
// Chooses a disk of the offer for each volume that asks for one of its own (the others' are NULL),
// in the right size. False: there are none.
bool reservation_find_disks(const struct spec *spec, const Mesos__V1__Offer *offer,
                            struct arena *arena, Mesos__V1__Resource ***ret_disks);
// Operations in the arena: what makes one for the instance, out of unreserved resources and disks,
// which are taken out of the offer.
enum { RESERVATION_OPERATIONS = 2 };
void reservation_make(struct instance *i, const Mesos__V1__Offer *offer,
                      const struct resources *found, Mesos__V1__Resource **disks,
                      struct arena *arena,
                      Mesos__V1__Offer__Operation *ret_operations[RESERVATION_OPERATIONS]);
// What became of one of them.
void reservation_take_status(struct marathon *m, const Mesos__V1__OperationStatus *status);
// What frees all in the offer that is kept for nobody; returns how many operations that takes.
size_t reservation_sweep(struct marathon *m, const Mesos__V1__Offer *offer, struct arena *arena,
                         Mesos__V1__Offer__Operation *ret_operations[RESERVATION_OPERATIONS]);

// ---- stored and shown ----
char *reservation_store(const struct reservation *r);
void reservation_restore(struct marathon *m, const char *id, const struct json_tree *stored);
void reservation_show(const struct instance *i, struct json_writer *w); // a list: "localVolumes"
