// SPDX-License-Identifier: Apache-2.0
//
// The --isolation flag.

#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/error.h"

enum { ISOLATION_MAX = 64 }; // isolators

struct container;
struct containerizer;
struct containerizer_options;
struct isolator;

struct isolation {
    const struct isolator *isolators[ISOLATION_MAX + 1]; // enabled ones, NULL-terminated
    uint64_t named;         // one bit for each isolator that the flag names
    uint64_t broken;        // one bit for each isolator that the agent runs without (parts.h)
    bool takes_all_cgroups; // cgroups/all: use every controller that the machine has
};

// Parses a comma-separated list. Refuses unknown, unsupported and repeated names.
int isolation_parse(const char *text, struct isolation *ret_isolation, struct error *err);
// Enables the isolator `name` instead of `replaced`, which may be NULL.
void isolation_add(struct isolation *isolation, const char *name, const char *replaced);
// Appends a line for each name that the flag takes: "name: What it does."
void isolation_put_help(struct buf *out);
// Whether the flag names this isolator, directly or by an alias.
bool isolation_names(const struct isolation *isolation, const char *name);

// Returns the cgroup controllers that the named isolators require, as CGROUP_BITs.
uint32_t isolation_controllers(const struct isolation *isolation);
// Checks that the agent has what the named isolators need: root, cgroups, mounts.
int isolation_check_needs(const struct isolation *isolation, bool has_cgroups, struct error *err);
// Refuses flags that would have no effect because their isolator is not enabled.
int isolation_check_promises(const struct containerizer_options *options,
                             const struct isolation *isolation, struct error *err);

// Starts the enabled isolators.
int isolation_start(struct containerizer *c, struct error *err);
// Takes an isolator's failure, as parts_take_result does. If the agent can go on, the isolator is
// stopped and disabled.
int isolation_give_up(struct containerizer *c, const struct isolator *isolator, int code,
                      const struct error *err);

// Checks that the container can have what it asks for. Fails with -ENOTSUP or -EINVAL.
int isolation_check(struct container *container, struct error *err);
// Returns -ENOTSUP. "Images are" gives the text "Images are not supported by this agent".
int isolation_lacks(struct error *err, const char *what);
