// SPDX-License-Identifier: Apache-2.0
//
// The inside of `struct troubles`, for trouble*.c.

#pragma once

#include "base/list.h"
#include "base/map.h"
#include "model/trouble.h"

struct trouble_entry {
    struct troubles *set;
    struct trouble facts;  // its texts lie in `texts`; `key` is NULL, and `since_ns` is set
    char *texts;           // one allocation
    char *id;              // "KIND:KEY", and "@SOURCE" for a reported one
    size_t own_id_size;    // of "KIND:KEY"
    char *node;            // that it concerns; or NULL. troubles_find_causes() sets these two
    char *cause;           // the id of the trouble that causes it; or NULL
    struct list by_kind;   // set->shown, once it is shown
    struct list by_source; // its group's entries; the one that was raised last is the last
    struct timer wait;     // set until it is shown
    uint64_t round;        // its group's, when it was last raised
    bool is_logged;        // its start is in the log, so its end will be
    // The worst severity of itself and its effects. troubles_find_causes() sets it.
    enum trouble_severity worst;
    bool is_urgent; // it or an effect is critical, other than an app that waits for its volume
};

// The troubles of the daemon itself, or of one reporter.
struct trouble_group {
    struct map by_id;    // id -> struct trouble_entry
    struct list entries; // trouble_entry.by_source
    uint64_t round;      // counts surveys or reports
    const char *name;    // of the reporter; NULL: the daemon itself
};

struct troubles {
    struct trouble_group own;
    struct map sources; // name -> struct trouble_group
    struct timers waits;
    uint64_t changes;
    struct {
        struct list shown;  // trouble_entry.by_kind, in the order in which they were shown
        size_t held;        // entries, shown or waiting
        size_t shown_count; // with the `more` of each
        size_t logged;      // entries with `is_logged`
        bool is_flooded;    // the log says that it does not name them all
    } kinds[TROUBLE_KIND_COUNT];
};

// Appends the text of the trouble, with the service that it is from.
void trouble_put_statement(struct buf *out, const struct trouble *trouble);

// Appends the members of an item of a list.
struct json_writer;
void trouble_put_fields(struct json_writer *w, const struct trouble_entry *e,
                        enum trouble_severity severity);

bool trouble_is_of_part(enum trouble_kind kind, const char *part);
bool trouble_is_outage(enum trouble_kind kind); // it says that a daemon does not answer

// Visits all entries, also those that wait. `visit` must not add or remove any.
void troubles_walk(struct troubles *set, void (*visit)(void *ctx, struct trouble_entry *e),
                   void *ctx);

// Replaces the troubles of a source by these.
void troubles_replace_source(struct troubles *set, const char *name, const struct trouble *troubles,
                             size_t count, struct instant now);
