// SPDX-License-Identifier: Apache-2.0
//
// Decides when a run causes mail (model/job_mail.h). Only run.c calls these functions.

#pragma once

#include "marathon/batch/jobs/run.h"

void run_mail_define(struct run *run); // the run is new, loaded or updated
void run_mail_note_state(struct run *run, uint32_t position, bool had_ended);
void run_mail_note_review(struct run *run);
void run_mail_free(struct run *run);
