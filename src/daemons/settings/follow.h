// SPDX-License-Identifier: Apache-2.0
//
// Keeps a running member's settings up to date. Once the daemon is ready, it reports its settings
// to the leader. When the leader sends other values, it saves them and stops the daemon's loop, so
// that the program can start again. There is one such state for the whole process.

#pragma once

#include "env/service.h"

struct settings_faults;
// A fault is new if no part of that name was broken before the restart. The name is stored, so it
// must stay the same in later releases. `text` is for people. Neither may have a newline.
void settings_add_fault(struct settings_faults *faults, const char *part, const char *text);

struct settings_part {
    service_describe_fn *describe; // tells when the daemon is ready
    void (*leave)(void *ctx);      // stops the loop in order, and keeps the tasks
    // Appends a sentence if a restart would do harm now. `is_forced`: it may kill tasks.
    void (*put_obstacle)(void *ctx, bool is_forced, struct buf *out);
    // Calls settings_add_fault() for each part that does not work, or is still being checked.
    // `is_meant`: the values are no typo, so a fault that they may ask for is left out. May be
    // NULL.
    void (*put_faults)(void *ctx, bool is_meant, struct settings_faults *out);
    bool (*is_checking)(void *ctx); // a part has no first result yet; may be NULL
    bool (*leads)(void *ctx);       // may be NULL
    // Sends a report, or drops it while there is no connection. NULL: ask.c sends it.
    void (*send)(void *ctx, const char *report);
    void *ctx;
};

// Does nothing outside a secure cluster. Call it right before the loop runs.
void settings_follow_start(struct env *env, const struct settings_part *part);
void settings_follow_stop(void);
void settings_follow_report(void);                        // for a new connection to the leader
void settings_follow_take(const char *text, size_t size); // the leader's Values, as JSON
bool settings_follow_has_left(void);                      // the program must start again
// Why the daemon has left although it had started: its new values break a part. NULL: they do not.
const char *settings_follow_fault(void);
