// SPDX-License-Identifier: Apache-2.0
//
// Finds out whether a new connection reaches any master of the roster.

#pragma once

#include "env/env.h"

struct master_probe;

struct master_probe *master_probe_new(struct env *env, void (*on_reached)(void *ctx), void *ctx);
void master_probe_free(struct master_probe *probe); // NULL is fine
// Asks the next master in turn, unless a request is still on its way. A failure is not reported.
void master_probe_ask(struct master_probe *probe);
