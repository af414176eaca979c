// SPDX-License-Identifier: Apache-2.0
//
// Takes the place of a Marathon that was stopped: its framework, its apps and pods, their running
// tasks and their persistent volumes. Nothing is restarted (docs/mesos/from-marathon.md).
//
// Two answers say what there is. Marathon's /v2/groups has the definitions and the tasks' ports.
// The master's /state is from after Marathon's end, so it decides which tasks and reservations
// exist. A task that only the master knows is inherited (inherit.h), and replaced in its turn.

#pragma once

#include "marathon/marathon.h"
#include "wire/json_tree.h"

struct adoption {
    struct json_tree *groups;      // Marathon's answer, with tasks; it is changed
    const struct json_tree *state; // the master's answer
    const char *name;              // --framework_name
    const char *framework_id;      // chooses among several of that name; NULL: there is one
    bool has_checkpoint;           // --checkpoint
    struct buf problems;           // gets a line for each
};

// Returns the stored form of an instance of `app` with that task, in the arena. `task` and `agent`
// are as the master shows them. Returns NULL for a pod, and if the role or the ports do not fit.
struct app;
const struct json_tree *adopt_describe(struct app *app, const struct json_tree *task,
                                       const struct json_tree *agent, struct arena *arena);

// Whether the state has tasks, but not their framework's id. Then that record was deleted.
bool marathon_lacks_framework(const struct marathon *m);
// Puts the framework's id back. Call after marathon_recover, and before the first step.
void marathon_restore_framework(struct marathon *m, const char *framework_id);
// Stores that id, unless the state's tasks run in another framework, whose id it then returns.
// `tasks` is the master's list for all frameworks, or NULL if the master refuses that.
const char *marathon_confirm_framework(struct marathon *m, const struct json_tree *tasks);
// Call after marathon_take_over, unless Marathon's work is adopted.
void marathon_note_loss(struct marathon *m);
// Names a former framework that was not taken over, and may have volumes. A new app with volumes
// then gets a warning, and so does every new app if it has tasks. NULL: there is none.
void marathon_note_predecessor(struct marathon *m, const char *framework_id, bool has_tasks);

// Whether the service has apps, jobs or runs, or has made or taken over reservations.
bool marathon_has_content(const struct marathon *m);
// Call after marathon_recover, without content, and before the first step. Returns false if there
// are problems. The core must then be freed without a step, so that nothing is stored.
bool marathon_adopt(struct marathon *m, struct adoption *adoption, struct instant now);
