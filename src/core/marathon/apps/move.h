// SPDX-License-Identifier: Apache-2.0
//
// Moves an app's instances off closed agents (agents/closing.h). Such an instance is *leaving*.
// It ends when a replacement is ready on another agent. An instance that finds no replacement
// stays: only the master ends it, when an operator drains its agent or takes its machine down.

#pragma once

#include "marathon/apps/census.h"
#include "marathon/placement/placing.h"

// An app has one while it has leaving instances that can move, and no change of its definition.
struct move {
    int64_t since;       // ms since 1970; instances that were launched later are replacements
    int64_t waits_since; // monotonic: since when a replacement waits for an offer; 0: none does
    int64_t room_until;  // monotonic: until then, an offer counts that had room for a replacement
    bool may_start;      // its dependencies have their replacements
    bool may_end;        // the apps that depend on it have left
    unsigned failures;   // of replacements, since an instance has last left
    struct map failed;   // id of an agent -> how many replacements have failed there
};

// ---- move.c ----
bool app_can_move(const struct app *app); // false with volumes, and on every agent
// Begins or ends the app's move. `is_free`: no deployment forbids one. Call it when settling.
void move_follow(struct app *app, bool is_free);
void move_settle(struct app *app); // starts and stops the instances of an app that has a move
void move_free(struct app *app);
// Returns how many instances may be launched now, and ranks the agents of the round.
size_t move_prepare_placing(struct placing *p);
void move_note_room(struct app *app);             // an offer fits, but an instance must end first
void move_note_failure(const struct instance *i); // its task has ended without being stopped

enum move_state {
    MOVE_STARTS, // replacements are on their way, or wait for a dependency
    MOVE_ENDS,   // the instances have their replacements, and will end
    MOVE_STUCK,  // nothing is under way
};
// Returns how far an app with leaving instances is. `ret_why` gets a constant text.
enum move_state move_state_of(const struct app *app, const char **ret_why);
size_t app_least_ready(const struct app *app); // by its minimumHealthCapacity

// ---- move_order.c ----
void moves_begin(struct marathon *m);
void moves_free(struct marathon *m);
// Call when the app's move has changed, begun or ended. `may_start` and `may_end` follow soon.
void moves_reorder(struct app *app);

// ---- rest_drains.c ----
void warn_of_leaving(struct rest_call *c, const struct app *app);
