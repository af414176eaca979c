// SPDX-License-Identifier: Apache-2.0
//
// A world whose master lists its tasks, and in which the service's state is saved, put back or
// lost. It has at most two agents.

#pragma once

#include "world.h"

enum { STORY_TASKS_MAX = 400 };

struct story {
    struct world w; // first, since the core's effects get its address
    bool is_backup; // the copy says what it is
    bool is_asked, is_whole;
    bool is_refused;  // the master gives no list
    bool is_mesos;    // its list does not name the tasks' volumes
    bool is_slow;     // it does not answer a question for the whole list
    size_t forgotten; // the master's list lacks so many of the first tasks, once they have ended
    size_t unstamped; // so many of the first tasks are of an earlier release, and have no stamp
    const char *role; // that the list gives each task; NULL: none
    int length_s;     // from the first status of an ended task to its last; 0: the list has no last
    struct map copy;
    int64_t started_at[STORY_TASKS_MAX]; // wall
};

struct world *story_begin(struct story *s, bool is_backup, size_t agents);
void story_end(struct story *s);
void story_pass(struct story *s, unsigned seconds);
void story_restart(struct story *s);
void story_save(struct story *s);
void story_restore(struct story *s);    // a few seconds pass
void story_lose_state(struct story *s); // likewise; the service takes its framework over
