// SPDX-License-Identifier: Apache-2.0
//
// Private to this directory: the records of inherited tasks, and what inherit.c tells orphans.c.

#pragma once

#include "marathon/recovery/inherit.h"

struct inheritance {
    bool has_tasks;  // unknown tasks are from before the loss
    int64_t lost_at; // ms, of the takeover; 0: nothing was lost, or an admin has accepted it
};

struct inherited_task {
    char *agent_id;
    unsigned missed;
    int64_t found_at; // monotonic
    int64_t version;  // of its app at that time; -1: there was none
    bool is_ordered;  // a person has changed its app since
    bool is_killed;
    bool awaits_list; // the first question about it is open
    // What the master's list has told.
    bool has_entry;
    enum task_origin origin;
    char *user;        // NULL: the framework's
    char *reservation; // NULL: it has none, or nothing names that
    bool may_fit;      // it has the app's role and ports
};

struct unlisted {
    struct marathon *marathon;
    int64_t awaited_at;  // monotonic: since when it waits for agents; 0: it has not subscribed
    uint64_t list_count; // nodes_count_lists() when it last looked for them
    bool has_all_nodes;  // none is away any more, and only their tasks are still being listed
    struct map apps;     // see find_key -> a map: task id -> struct inherited_task
    struct map down;     // id of an app without a definition -> its user, or ""
    struct map accepted; // the same, once their loss is accepted: stored, and no trouble
    struct timer timer;  // asks for offers when a wait is over
    struct timer look;   // renews the list of nodes while one is awaited
};

enum task_verdict inherit_get_verdict(struct app *app, const char *task_id,
                                      const struct inherited_task *task);

// A task has ended without an order. Only the troubles read this, and it is not stored.
void orphans_note_down(struct marathon *m, const char *key, const char *user);
// The same for a task that was known, if it was an orphan.
void orphans_note_gone(struct marathon *m, const char *key, const struct inherited_task *task);

bool inherit_has_launched(const struct marathon *m, const char *task_id); // by the task's id
