// SPDX-License-Identifier: Apache-2.0
//
// Reads the master's list of tasks, and detects that the stored state is an older copy. It then
// tells the other directories, and carries out the verdicts (recovery/README.md). A backup is
// marked as such. Any other copy is detected by the stamp of a task that it has not launched.

#pragma once

#include "marathon/state/state.h"

void restore_resume(struct marathon *m);    // call when the owners have resumed
void restore_ask_first(struct marathon *m); // launches wait for a list, if there is a framework
