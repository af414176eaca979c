// SPDX-License-Identifier: Apache-2.0
//
// One thread with one event loop handles all traffic of a JVM's drivers with masters and agents.
// The rest of the library is single-threaded and runs here; other threads only post tasks. The loop
// never waits for Java, and lives as long as the process.

#pragma once

#include "base/error.h"
#include "base/list.h"
#include "env/env.h"

struct loop_task {
    struct list link;
    void (*run)(struct loop_task *task, struct env *env); // frees the task
};

// Starts the loop unless it is running. Call it before loop_post.
int loop_start(struct error *err);
// Any thread may post. Tasks run in the order of posting.
void loop_post(struct loop_task *task);
