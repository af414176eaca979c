// SPDX-License-Identifier: Apache-2.0
//
// A private header. When all health checks fail at once, the fault may be the service's own:
// it may be cut off from the tasks. So it kills one instance, and sees whether the successor
// passes. It spares the others until some check passes, and tries another one every five minutes.
//
// This is only about the checks that the service runs, and about tasks that have passed before.

#pragma once

#include "marathon/instances/app.h"

// `is_answered`: the task has sent a response, so the service can reach it.
void doubt_note_failure(struct app *app, bool is_answered);
void doubt_note_success(struct app *app);
// Returns whether an instance is spared, whose check has failed since that monotonic time.
bool doubt_spares(struct app *app, int64_t failing_since);
bool doubt_has_ended(const struct app *app, int64_t failing_since); // a task has answered since
void doubt_note_kill(struct app *app);
