// SPDX-License-Identifier: Apache-2.0
//
// A hold keeps room on a node for work that waits. Weaker work starts only in what the holds leave,
// in whatever role. Holds last across rounds. They are not stored: a new leader finds the same
// waiting work and the same ending tasks, and holds their room again.

#pragma once

#include "marathon/instances/node_table.h"

#define HOLD_ASK_AGAIN_NS (5 * NS_PER_S) // for offers that were declined for a hold

// The strongest class comes first.
enum hold_class {
    CLASS_RESTART,  // an app that replaces a lost or stopped instance
    CLASS_APP,      // other apps, and cron jobs
    CLASS_HELD_JOB, // a job that has a hold
    CLASS_JOB,      // this class and the next have no holds
    CLASS_SCAVENGER,
};

struct hold_part {
    struct list on_node;
    struct room_hold *hold;
    struct node_entry *entry;
};

struct room_hold {
    struct list in_all, in_firm, in_app;
    enum hold_class class;
    struct app *app; // NULL: the hold is a job's
    uint64_t run;    // the number of that job
    char *app_id, *role;
    struct amounts size; // on each node

    // An app's holds that are not firm are reviewed in each round (app_holds.c).
    bool is_stale;    // the review has not chosen it again yet
    int64_t ready_at; // ms: when time limits free its room; 0: it is free; INT64_MAX: not known

    // A hold is firm if scavengers are preempted for it. It then binds all classes but the first.
    bool is_firm;
    bool is_exclusive;  // its job is
    char *pause_key;    // of the work that may not preempt for a while if the hold expires
    int64_t expires_at; // monotonic
    int64_t retry_at;   // monotonic: no launch of the job is tried before

    size_t part_count; // more than one only for a job on several nodes
    struct hold_part parts[];
};

void holds_begin(struct marathon *m);
void holds_free(struct marathon *m);

struct list *holds_all(const struct marathon *m);  // struct room_hold, the oldest first
struct list *holds_firm(const struct marathon *m); // likewise
size_t holds_count_firm(const struct marathon *m);
// Copies the model, and its texts. The caller has set its `part_count`.
struct room_hold *hold_add(struct marathon *m, const struct room_hold *model,
                           struct node_entry *const *entries);
void hold_remove(struct marathon *m, struct room_hold *hold);
void holds_drop_app(struct app *app);
void holds_note_launch(const struct instance *i); // uses up one of its app's holds

// Returns the app's hold whose room jobs free first, or NULL if no job is in its way.
const struct room_hold *holds_find_next(const struct app *app);
// Says what that hold waits for. The text is valid until the next call for the app.
const char *holds_tell_wait(const struct app *app);

enum hold_class hold_class_of(struct app *app);

// ---- what is free ----

// Returns what the tasks of that role could have beside all tasks that run, by the table alone.
struct amounts node_unused(const struct node *node, const char *role);
// Returns what this round's offers have left for that role, or with NULL for all roles.
struct amounts node_offered(const struct node_entry *entry, const char *role);
// Call when a round begins, after all its offers are entered.
void node_note_offers(const struct marathon *m, struct node_entry *entry);
struct amounts node_held_by_absent(const struct node_entry *entry);
// Returns what the holds of apps need there. Plans count that as tasks that never end.
struct amounts node_held_for_apps(const struct node_entry *entry);
// Returns whether the node's offers have room for a task of the app, beside the holds that bind it,
// and exclusive jobs. The queue keeps jobs out of the headroom.
bool node_available(const struct app *app, enum hold_class class, const struct node_entry *entry,
                    const struct amounts *size);
