// SPDX-License-Identifier: Apache-2.0
//
// Reads the master's list of tasks. It notices that the stored state is an older copy, has the
// directories draw the consequences, and carries out the verdicts (recovery/README.md). A backup
// says itself what it is. Any other copy shows by the stamp of a task that it has not launched.

#pragma once

#include "marathon/state/state.h"

void restore_resume(struct marathon *m);    // call when the owners have resumed
void restore_ask_first(struct marathon *m); // launches wait for a list, if there is a framework
