// SPDX-License-Identifier: Apache-2.0
//
// Sends one request to all masters of a roster at once, so that a dead or paused one delays
// nothing. It blocks, and needs no loop. So a thread of any program may call it.

#pragma once

#include <stdbool.h>

#include "auth/roster.h"
#include "base/buf.h"

// Gets a master's whole response. Returns true if no further one is needed.
typedef bool masters_answer_fn(void *ctx, int status, const struct buf *body);

// Posts the JSON `body`, or sends a GET for NULL. It shows no certificate, and believes only the
// roster's keys. Returns 0 once `on_answer` has returned true. Otherwise it returns -EAGAIN within
// some seconds, and the error says why masters have not answered.
int masters_ask(const struct roster *roster, const char *target, const char *body,
                masters_answer_fn *on_answer, void *ctx, struct error *err);
