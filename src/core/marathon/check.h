// SPDX-License-Identifier: Apache-2.0
//
// `check` of an app: something that its executor asks again and again, and whose answers are shown
// with the task. Nothing follows from them, unlike from those of health checks.

#pragma once

#include "marathon/internal.h"
#include "marathon/shape.h"

extern const struct field task_check_fields[];
void task_check_verify(struct problems *p, struct json_tree *app, const struct place *at);
// NULL: its app has none.
Mesos__V1__CheckInfo *task_check_make(const struct instance *i, struct arena *arena);
void task_check_take(struct instance *i, const Mesos__V1__TaskStatus *status);
void task_check_show(const struct instance *i, struct json_writer *w); // a member, if there is any
