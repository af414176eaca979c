// SPDX-License-Identifier: Apache-2.0
//
// The apps whose instances wait for offers, and whether the service wants offers. REVIVE asks the
// master for them, including declined ones. SUPPRESS stops them while nothing waits.

#pragma once

#include "marathon/instances/app.h"

struct list *queue_apps(const struct marathon *m); // struct app, by its member `waiting`
void queue_enter(struct app *app);                 // it has something new to place
void queue_leave(struct app *app);                 // it has no SCHEDULED instance any more
void queue_put_first(struct app *app);             // it must be in the queue
// Returns true for a daemon app in which only the spare instance waits.
bool queue_has_only_spare(const struct app *app);

void queue_want_offers(struct marathon *m);       // something new is to be placed
void queue_note_unsuppressed(struct marathon *m); // the master has forgotten the last SUPPRESS
void queue_repeat(struct marathon *m);            // it has refused a REVIVE or a SUPPRESS

// ---- unused.c ----
const char *why_name(enum why why);                             // its name in the API
void show_unused(const struct app *app, struct json_writer *w); // key and value
