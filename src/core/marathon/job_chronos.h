// SPDX-License-Identifier: Apache-2.0

#pragma once

#include "marathon/job.h"

// A job as Chronos writes it, as the normal form that is kept. NULL: there are problems.
struct json_tree *chronos_read(struct marathon *m, struct problems *p,
                               const struct json_tree *given);
void chronos_show(const struct job *job, struct json_writer *w);
bool chronos_is_disabled(const struct job *job); // or has nothing left to do
