// SPDX-License-Identifier: Apache-2.0
//
// Jobs and submitted runs describe their task by a member `run`, in Metronome's format. It becomes
// an app, so that the same rules check it and the same code launches it.

#pragma once

#include "marathon/definition/definition.h"

void job_check_container(struct problems *p, const Marathon__Run *run);
// Converts a `run` to an app, which is not normalized yet.
Marathon__App *job_app_make(struct problems *p, const Marathon__Run *given, const char *app_id);
