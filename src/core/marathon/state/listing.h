// SPDX-License-Identifier: Apache-2.0
//
// Decides when the service asks the master for its list of tasks, which alone has the tasks'
// stamps. The service asks before its first launch, and when it hears of an unknown task. restore.c
// takes the answer.

#pragma once

#include "marathon/state/state.h"

struct listing {
    struct marathon *marathon;
    bool awaits_first; // nothing is launched or destroyed until then
    bool has_whole;    // the last question for the whole list has succeeded
    bool is_asking, asks_whole, wants_list, wants_whole;
    int64_t asked_at;   // monotonic
    int64_t retried_at; // monotonic: the first retry since the last success; 0: none
    size_t question_count, answered_count;
    struct timer timer;
};

void listing_begin(struct marathon *m);
// Without `is_whole` the list has only the newest tasks, and no agents.
void listing_want(struct marathon *m, bool is_whole);
void listing_ask_soon(struct marathon *m); // if a list is wanted
void listing_note_answer(struct marathon *m, bool has_failed);
// Returns whether the last question is still unanswered, and then asks for the whole list after a
// pause. After minutes of retries, a failure counts as an answer.
bool listing_retry(struct marathon *m);
void listing_repeat(struct marathon *m); // after the next subscription
