// SPDX-License-Identifier: Apache-2.0
//
// Runs with an uploaded directory (daemons/agentd/uploads/README.md). The service never sees the
// files. All functions also take runs without an upload.

#pragma once

#include "marathon/batch/jobs/run.h"

#define UPLOAD_REQUEST 'u' // begins the id of a request to an agent

// Checks and completes a submission's upload.
void upload_check(struct rest_call *c, struct problems *p, Marathon__Submission *given);
void upload_begin(struct run *run, const Marathon__Upload *given);
void upload_expire(const struct run *run); // call before run_free, to delete its stored copies
void upload_free(struct run *run);
void upload_note_need(const struct run *run); // it has become active, or has ended

// Returns the name of a node that has the element's files and is down, or NULL.
const char *upload_find_absent_node(const struct run *run, uint32_t position);
void upload_complete_task(const struct instance *i, Mesos__V1__TaskInfo *task, struct arena *arena);
void upload_note_start(const struct instance *i); // its sandbox now has the newest files
void upload_note_end(const struct instance *i, const Mesos__V1__TaskStatus *status);
void upload_show_copies(const struct run *run, uint32_t position, struct json_writer *w);

void uploads_follow_nodes(struct marathon *m); // call in each step, before offers are used
void uploads_take_answer(struct marathon *m, const char *id, int status);
void uploads_free(struct marathon *m);

extern const struct stored_kind stored_run_copy;
