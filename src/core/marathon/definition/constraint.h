// SPDX-License-Identifier: Apache-2.0
//
// Where an app's instances may run: ["hostname", "UNIQUE"], ["rack", "GROUP_BY", "3"].

#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"
#include "base/map.h"
#include "model/node_name.h"
#include "proto/marathon.shape.h"

enum constraint_operator {
    CONSTRAINT_UNIQUE,
    CONSTRAINT_CLUSTER,
    CONSTRAINT_GROUP_BY,
    CONSTRAINT_MAX_PER,
    CONSTRAINT_LIKE,
    CONSTRAINT_UNLIKE,
    CONSTRAINT_IS,
};

struct constraint {
    const char *field; // "@hostname", "@region", "@zone", "@master", or an attribute's name
    enum constraint_operator op;
    const char *value;       // NULL: none
    int64_t number;          // of GROUP_BY (0: none) and MAX_PER
    struct pattern *pattern; // of LIKE and UNLIKE, once constraint_compile has run
};

// Parses one constraint. The result points into `given`.
int constraint_read(const Marathon__Constraint *given, struct constraint *ret_constraint,
                    struct error *err);
void constraint_put_operators(struct buf *out); // with | between them
void constraint_compile(struct constraint *c);  // after constraint_read has accepted it
void constraint_free(struct constraint *c);

// Counts an app's instances by their value of a constraint's field.
struct tally {
    struct map counts; // value -> how many
    size_t total;
    // Cached for GROUP_BY: the smallest count, and the number of counts above `share`.
    bool is_summed;
    size_t share, least, full;
};
void tally_add(struct tally *tally, const char *value);
void tally_free(struct tally *tally);

// Returns whether one more instance may run on an agent whose field has `value` (NULL: the agent
// lacks the field). `instances` is the app's target count.
bool constraint_allows(const struct constraint *c, struct tally *tally, const char *value,
                       size_t instances);
// The same for the field "@hostname". A pattern may match the node's name or its host name, and
// the value of IS or CLUSTER may be any spelling of the node. The caller must check that no other
// node fits that value better.
bool constraint_allows_node(const struct constraint *c, struct tally *tally,
                            const struct node_names *names, size_t instances);
// Returns whether the constraint is "hostname IS" or "hostname CLUSTER" with a value.
bool constraint_names_node(const struct constraint *c);
