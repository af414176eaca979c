// SPDX-License-Identifier: Apache-2.0
//
// Stacks and their releases. Others see only this header.

#pragma once

#include "marathon/state/findings.h"
#include "marathon/state/rest.h"
#include "marathon/state/stored.h"

extern const struct stored_kind stored_stack, stored_release; // in the order of loading

void stacks_begin(struct marathon *m);  // after apps_begin
void stacks_resume(struct marathon *m); // call when the stored state is loaded
void stacks_free(struct marathon *m);

bool stacks_are_touched(const struct marathon *m);
void stacks_advance(struct marathon *m); // those that are touched; may touch apps

bool stacks_find_troubles(struct findings *f); // a findings_fn
void rest_stacks(struct rest_call *c);
