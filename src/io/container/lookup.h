// SPDX-License-Identifier: Apache-2.0
//
// What a container needs to know before it starts, and what may take long to find out, or for ever:
// a name service or a network file system that is dead. Threads ask, and all who want to know the
// same wait for one answer.

#pragma once

#include "env/env.h"

struct lookup_kind {
    enum env_pool pool;
    // On a thread. `how` says more of what is asked. NULL with `err`.
    void *(*find)(const char *name, uint64_t how, struct error *err);
    void (*free)(void *found);
    // Of one name one is asked at a time, in the order of asking: so of changes the last one
    // counts.
    bool is_one_by_one;
    const char *what; // for the log, before the name; and behind it, when the answer takes long
    const char *complaint;
};

struct lookups;
struct lookups *lookups_new(struct env *env);
void lookups_free(struct lookups *all); // nobody waits any more. NULL is fine

// Who waits. The caller's struct.
struct lookup {
    struct list link; // unlinked while it does not wait; list_init it first
    // From the loop, once. What was found is for this call alone; NULL with `err`.
    void (*on_found)(struct lookup *lookup, const void *found, const struct error *err);
};
void lookup_begin(struct lookups *all, const struct lookup_kind *kind, const char *name,
                  uint64_t how, struct lookup *lookup);
void lookup_cancel(struct lookup *lookup); // harmless when it does not wait
