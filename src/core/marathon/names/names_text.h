// SPDX-License-Identifier: Apache-2.0
//
// The parts of DNS names that are computed from texts. They must equal those of mesos-dns.

#pragma once

#include "base/arena.h"

// Makes one label of any text: "Web.Shop" becomes "web-shop". It may be empty.
char *names_label(struct arena *arena, const char *text);
// Returns the five letters that stand for a task's id.
char *names_hash(struct arena *arena, const char *task_id);
