// SPDX-License-Identifier: Apache-2.0
//
// What a preemption means for an element of a scavenger: its signal, its grace period, and the
// record of why it had to go. batch/queue/reclaim.h and placement/yield.h choose the elements.

#pragma once

#include "marathon/batch/jobs/run.h"

// Call it before the submission gets its defaults.
void run_check_qos(struct problems *p, Marathon__Submission *given);
// Ends the tasks of the instance's element. `cause` names the work that needs the room.
void run_preempt(struct instance *i, const char *cause);
bool run_is_preempted(const struct run *run, uint32_t position); // and its tasks are still ending
void run_show_preemption(const struct run *run, uint32_t position, struct json_writer *w); // member
// The member "preempted" of a stored page.
void run_store_preemptions(const struct run *run, uint32_t page, struct json_writer *w);
void run_load_preemptions(struct run *run, const struct json_tree *page);

// ---- run_element.c ----
void run_make_room(struct instance *i, enum element_state fate); // within `yieldSeconds`
