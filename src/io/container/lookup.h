// SPDX-License-Identifier: Apache-2.0
//
// Runs lookups that a container needs before it starts and that may hang, such as a user in a name
// service or a path on a network file system. Threads do them. All callers with the same question
// share one answer.

#pragma once

#include "env/env.h"

struct lookup_kind {
    enum env_pool pool;
    // Runs on a thread. `how` is a parameter of the question. Returns NULL on an error.
    void *(*find)(const char *name, uint64_t how, struct error *err);
    void (*free)(void *found);
    // Lookups of the same name run one at a time, in order. So if they change something, the last
    // one wins.
    bool is_one_by_one;
    // The thread first waits until the agent's own directories answer (lookups_new). The loop may
    // then use them too.
    bool tries_own_directories;
    const char *what; // a slow lookup is logged as: what 'name' complaint
    const char *complaint;
};

struct lookups;
// The agent starts programs from `launcher_dir`, and writes to `runtime_dir`. Both must outlive it.
struct lookups *lookups_new(struct env *env, const char *launcher_dir, const char *runtime_dir);
void lookups_free(struct lookups *all); // accepts NULL; no lookup may be waiting

// A wait for an answer. The caller owns the struct.
struct lookup {
    struct list link; // unlinked while not waiting; call list_init first
    // Runs once, from the loop. `found` is valid only during the call, and NULL on an error.
    void (*on_found)(struct lookup *lookup, const void *found, const struct error *err);
};
// `lookup` is NULL for work whose result nobody needs. lookups_free waits for such work, until one
// takes more than a second.
void lookup_begin(struct lookups *all, const struct lookup_kind *kind, const char *name,
                  uint64_t how, struct lookup *lookup);
// The same, with further texts for `find`. `details` ends with NULL.
void lookup_begin_with(struct lookups *all, const struct lookup_kind *kind, const char *name,
                       const char *const *details, uint64_t how, struct lookup *lookup);
// For `find`: returns one of those texts. `name` is what `find` was given.
const char *lookup_detail(const char *name, size_t index);
void lookup_cancel(struct lookup *lookup); // harmless if it is not waiting
