// SPDX-License-Identifier: Apache-2.0
//
// How old the stored state may be. A restored state knows nothing of the time since its backup. The
// master's list of tasks tells some of that, and shows whether a state is an older copy. So a
// service asks for the list before it launches anything, and again when it hears of a task that it
// does not know. restore.c takes the answer.

#pragma once

#include "marathon/state/state.h"

struct age {
    struct marathon *marathon;
    int64_t loaded_at;   // ms; the same for the next two
    int64_t restored_at; // when the state was last found to be an older copy; 0: never
    int64_t backup_at;   // of the backup that is being loaded; 1: unknown; 0: it is none
    int64_t known_until; // ms: the last launch or change before the state's first load; 0: none yet
    bool awaits_list;    // the first one
    bool is_asking, asks_whole, wants_list, wants_whole;
    int64_t asked_at; // monotonic
    size_t question_count, answered_count;
    struct timer timer;
};

void age_resume(struct marathon *m); // call when the stored state is loaded
void age_note_restore(struct marathon *m);
// Whether the state was restored after that time, so that it may lack what has followed.
bool age_is_doubted(const struct marathon *m, int64_t ms);
// Whether the state must have launched a task that has started at that time. Earlier releases kept
// no list of the tasks that they gave up (freed.h), so only this tells them from newer ones.
bool age_has_known(const struct marathon *m, int64_t started_at);

// Without `is_whole` the list has only the newest tasks, and no agents.
void age_want_list(struct marathon *m, bool is_whole);
void age_note_subscribed(struct marathon *m);
void age_note_answer(struct marathon *m);
void age_repeat_question(struct marathon *m); // after the next subscription
