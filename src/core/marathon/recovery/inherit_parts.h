// SPDX-License-Identifier: Apache-2.0
//
// Private to this room: what is known of inherited tasks, and what inherit.c tells orphans.c.

#pragma once

#include "marathon/recovery/inherit.h"

struct inheritance {
    bool has_tasks;  // unknown tasks are from before the loss
    int64_t lost_at; // ms, of the takeover; 0: nothing was lost, or an admin has accepted it
};

struct inherited_task {
    char *agent_id;
    unsigned missed;
    enum inherited_kind kind;
    int64_t version;    // of its app, when its kind was found; -1: the app was removed
    int64_t started_at; // ms; 0: not known
    int64_t found_at;   // monotonic
    char *user;         // NULL: the framework's
    bool has_user;      // a list has shown it, so `user` is known
    bool is_killed;
    bool is_released;  // it was spared, and a user has changed its app since
    bool awaits_list;  // the master is asked which volumes it uses
    int64_t asked_for; // the version of its app at that question
};

struct unlisted {
    struct marathon *marathon;
    int64_t subscribed_at; // monotonic
    struct map apps;       // see find_key -> a map: task id -> struct inherited_task
    struct map down;       // id of an app without a definition -> its user, or ""
    struct map accepted;   // the same, once their loss is accepted: stored, and no trouble
    struct timer timer;    // asks for offers when a wait is over
};

bool inherit_is_spared(const struct inherited_task *task); // it stays until a user acts

// A task has ended without an order. Only the troubles read this, and it is not stored.
void orphans_note_down(struct marathon *m, const char *key, const char *user);
// The same for a task that was known, if it was an orphan.
void orphans_note_gone(struct marathon *m, const char *key, const struct inherited_task *task);
