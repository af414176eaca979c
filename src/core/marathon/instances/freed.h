// SPDX-License-Identifier: Apache-2.0
//
// The ids of the latest reservations and tasks that were given up. Either may turn up again after
// its record is gone, because a call was lost or its agent was away. Only these lists tell it from
// one that the stored state has never known, which must be neither destroyed nor killed.

#pragma once

#include "marathon/instances/instance.h"

void freed_add(struct marathon *m, const char *id);
bool freed_has(const struct marathon *m, const char *id);
void freed_forget_all(struct marathon *m); // reservations only

void freed_add_tasks(const struct instance *i); // those that may still run
bool freed_has_task(const struct marathon *m, const char *task_id);
void freed_remove_task(struct marathon *m, const char *task_id); // it has ended
