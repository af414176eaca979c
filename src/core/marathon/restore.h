// SPDX-License-Identifier: Apache-2.0
//
// Notices that the stored state is an older copy, and has the rooms draw the consequences
// (docs/admin/backup.md). A backup says so itself. Any other copy shows by a task in the master's
// list that only a later state can have launched.
//
// Nothing here refuses a state. The service kills only the tasks that it has given up, and destroys
// only the volumes that it has (freed.h). The volumes that an older copy has given up are kept.

#pragma once

#include "marathon/state/state.h"

void restore_resume(struct marathon *m); // call when the owners have resumed
