// SPDX-License-Identifier: Apache-2.0
//
// An app's former definition during a change, and which instances start with it.
//
// The former definition is *good* if it had ready instances when the change came. A good one stays
// until another has proven itself, so it outlasts failed and stopped deployments. One that is not
// good stays only until the last part of the change begins.
//
//   the change                          instances that start with the former definition
//   waits for its turn                  all
//   is in one of its steps              those beyond that step's share
//   replaces instances                  as many as are missing from `kept`
//   has fallen back                     all, until the next try
//   was stopped, after its last pause   all
//
// Only the change lowers `kept`, by the app's upgradeStrategy. A crash or a lost node does not.
//
// A change that stops first keeps none. If its new instances then keep failing, it *falls back*:
// the good definition serves between the tries, which get rarer. An old program may damage data
// that a newer one has written. So an app with state falls back only while no newer program has
// begun.

#pragma once

#include "marathon/apps/deployed.h"

enum { FORMER_LAST_PART = INT32_MAX }; // a `part` that no pause follows

// Not stored, so a new leader tries at once, and assumes that a newer program has begun.
struct fallback {
    int64_t configured_at; // of the definition that has failed; 0: none
    int64_t pause_ns;
    int64_t next_try;    // monotonic
    bool has_all_starts; // this leader has seen the change begin
    size_t start_count;  // launches of newer definitions, without those that could not start
};

struct former {
    char *text; // as app_store wrote it
    char *role;
    size_t part;  // the current step of a change in steps
    bool is_good; // it is the app's last good definition
    size_t kept;  // how many instances must still have it; 0 unless it is good
    size_t held;  // so many instances the app keeps while the change waits, also if it is not good
    bool has_failed;    // the app's last failure was an early one of this definition. Not stored
    bool has_cut_delay; // for the instances that are missing now. Not stored
    struct fallback fallback;
    struct version version; // its definition is parsed when an instance first needs it
};

// ---- life cycle ----
// Sets the app's former definition to a copy of `text`, which app_store wrote. NULL clears it.
void steps_set_former(struct app *app, const char *text, size_t part);
// Reads the former definition from what app_store_whole wrote.
void steps_read_former(struct app *app, const struct json_tree *stored);
// Returns the former version, parsed, with the current number of instances. There must be one.
const struct version *steps_former_version(struct app *app);
// Call when no pause is left. Clears the former definition, unless it is good.
void steps_leave(struct app *app);

// ---- who gets it ----
bool steps_remain(const struct app *app); // the app is in a step that a pause follows
// Returns how many instances may have the current definition.
size_t steps_target(const struct app *app, size_t instances);
// At most so many waiting instances get each definition.
struct shares {
    size_t current, former;
    bool is_short; // instances are missing from `kept`
};
struct shares former_share_out(const struct app *app);

// ---- the good definition; these take an app without one too ----
size_t former_kept(const struct app *app);
// Keeps at least the instances that are ready with the former definition. If there are any, that
// definition is good.
void former_keep_ready(struct app *app);
void former_keep_at_least(struct app *app, size_t count);
void former_keep_at_most(struct app *app, size_t count); // lowers `held` too
void former_distrust(struct app *app);                   // it is not good any more
void former_note_failure(const struct instance *i);      // of a task of any definition
void former_note_final_exit(const struct instance *i);   // by its `restartPolicy`
void former_settle(struct app *app);                     // call after the app was settled

// ---- falling back; likewise ----
void former_note_launch(const struct instance *i);
void former_note_unstarted(const struct instance *i); // its program has not begun
// Call when a task fails, and the current definition is in a crash loop.
void former_fall_back(const struct instance *i);
bool former_has_fallen_back(const struct app *app); // from the current definition, at any time
bool former_awaits_try(const struct app *app);
