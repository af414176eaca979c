// SPDX-License-Identifier: Apache-2.0
//
// A service that has lost its state cannot know what is missing. So the loss is a trouble until an
// admin accepts it, or a backup replaces the state. This file never adopts or kills a task.

#pragma once

#include <stdbool.h>

struct findings;
struct marathon;
struct rest_call;

void loss_note(struct marathon *m);          // for marathon_note_loss
bool loss_is_open(const struct marathon *m); // it is not accepted yet
// It is open, or a former framework with tasks is not taken over.
bool loss_is_likely(const struct marathon *m);
// Names the app of a task that the master lists as unreachable. `user` NULL is the framework's.
void loss_note_unreachable(struct marathon *m, const char *task_id, const char *user);
// Call for a new app or job that names no user. Returns false after it has answered 409.
bool loss_check_unowned(struct rest_call *c, const char *id);
bool loss_find_trouble(struct findings *f); // a findings_fn
void rest_loss(struct rest_call *c);        // /v2/loss
