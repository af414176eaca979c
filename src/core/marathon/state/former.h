// SPDX-License-Identifier: Apache-2.0
//
// The framework ids that the service had before the master removed them. The path of a sandbox has
// the id under which its task was launched.

#pragma once

#include "marathon/state/stored.h"

extern const struct stored_kind stored_formers;

void formers_add_current(struct marathon *m); // call before the id is forgotten
void formers_free(struct marathon *m);
// Writes "frameworkId" if a task of that time (ms) has run under a former id.
void formers_show(const struct marathon *m, int64_t task_at, struct json_writer *w);
