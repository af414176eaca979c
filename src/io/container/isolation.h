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
struct containerizer_options;
struct isolator;

struct isolation {
    const struct isolator *isolators[ISOLATION_MAX + 1]; // that this agent has; then NULL
    uint64_t named;                                      // those that the flag named, as bits
    bool takes_all_cgroups; // it named cgroups/all: what this machine has
};

// A list with commas. Unknown names, names that this agent has not got, and doubles are refused.
int isolation_parse(const char *text, struct isolation *ret_isolation, struct error *err);
// Appends a line for each name that the flag takes: "name: What it does."
void isolation_put_help(struct buf *out);
// Whether the flag named it, by that name or an older one.
bool isolation_names(const struct isolation *isolation, const char *name);

// The controllers of cgroups that those need, as bits (CGROUP_BIT).
uint32_t isolation_controllers(const struct isolation *isolation);
// Whether the agent has what those need that the flag named.
int isolation_check_needs(const struct isolation *isolation, bool has_cgroups, struct error *err);
// Refuses flags that would promise something and keep nothing, for want of their isolator.
int isolation_check_promises(const struct containerizer_options *options,
                             const struct isolation *isolation, struct error *err);

// Whether the container can have what it asks for; -ENOTSUP or -EINVAL, with a text.
int isolation_check(struct container *container, struct error *err);
// For what there is not: "Images are" gives "Images are not supported by this agent", -ENOTSUP.
int isolation_lacks(struct error *err, const char *what);
