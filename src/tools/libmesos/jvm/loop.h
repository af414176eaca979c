// SPDX-License-Identifier: Apache-2.0
//
// One thread and one event loop for all that a JVM's drivers say to masters and agents. The rest of
// the library is for one thread, and this is it: Java's threads, and those of callbacks, only hand
// it tasks. It never waits for Java, and stays for the life of the process.

#pragma once

#include "base/error.h"
#include "base/list.h"
#include "env/env.h"

struct loop_task {
    struct list link;
    void (*run)(struct loop_task *task, struct env *env); // frees the task
};

// Starts it, if it does not run yet. Before all else.
int loop_start(struct error *err);
// From any thread. Tasks run in this order.
void loop_post(struct loop_task *task);
