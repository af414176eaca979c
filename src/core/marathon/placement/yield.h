// SPDX-License-Identifier: Apache-2.0
//
// The callbacks by which an owner's instances make room for other roles' guarantees (yield.c).

#pragma once

#include "marathon/instances/instance.h"

struct look; // a snapshot of the cluster's resources

// An app is elastic if it can give up instances.
struct yielder {
    bool (*has_elastic)(const struct marathon *m);
    void (*list_elastic)(struct marathon *m, struct look *look); // calls yield_consider for each
    bool (*is_leaving)(const struct instance *i);                // it has been told to make room
    bool (*may_give)(const struct instance *i);  // asked only if it is not stopping anyway
    double (*load_of)(const struct instance *i); // those with the least go first; may be NULL
    void (*give)(struct instance *i);            // ends its task, and those of its other ranks
    // A scavenger goes before all others, and by `preempt`. NULL if the owner has no scavengers.
    void (*preempt)(struct instance *i, const char *cause);
    void (*set_number)(struct app *app, size_t count); // after it has given; may be NULL
    // The app must not grow, because the guarantee of `role` comes first.
    void (*wait_for)(struct app *app, const char *role);
    // Undoes wait_for for all its apps. Returns whether that had held launches back.
    bool (*stop_waiting)(struct marathon *m);
};

void yielding_begin(struct marathon *m); // once, when the core is made
void yield_begin(struct marathon *m);    // call when an app becomes elastic
// Returns whether quotas.h is up to date. Otherwise it has the master asked.
bool yield_renew_quotas(struct marathon *m);
void yield_consider(struct look *look, struct app *app, size_t least); // it keeps `least` instances
