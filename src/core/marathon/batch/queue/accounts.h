// SPDX-License-Identifier: Apache-2.0
//
// Accounts: sets of users with a common weight and common limits. As all else in the queue, these
// count by user: a limit counts all work of the account's users, whichever account it names.

#pragma once

#include "marathon/batch/queue/queue_parts.h"

struct account {
    struct arena *arena; // of `given` and the name
    const char *name;
    const Marathon__QueueAccount *given;
    double weight;
    struct terms terms; // only its limits
    struct map listed;  // the names in `given`, and the members of those groups
    size_t user_count;
    struct share **users;
    // What its users hold, by that version of the order's `holdings`.
    struct amounts held;
    int64_t running_count;
    uint64_t holdings_version;
    unsigned lacks; // a bit for each limit that a job waits for, in that round
    uint64_t round;
};

void accounts_free(struct order *order);
// Replaces or adds the account. With NULL it deletes it. groups_apply must follow.
void account_define(struct marathon *m, const char *name, const Marathon__QueueAccount *given);
void accounts_link_users(struct order *order); // after their `listed` has changed
bool account_lists(const struct account *account, const char *user);
void account_put(const struct account *account,
                 struct json_writer *w); // its members
// The account that the run's use is recorded for: its own, or else its user's first; or NULL.
const char *account_of_run(const struct run *run);
// Returns a warning if the run names an undefined account although its user has one; or NULL.
const char *account_warn_unknown(const struct run *run, struct arena *arena);

// Lowers `left` to what the account's limits leave.
void account_lower_allowance(const struct order *order, struct account *account,
                             struct amounts *left);
// These three apply the limits of the user's accounts.
void accounts_lower_terms(const struct share *share, struct terms *terms);
void accounts_lower_allowance(const struct share *share, struct amounts *left);
// Call in the order of a round. While a job waits for
// an account's limit, later jobs of its users may not take what it waits for.
bool accounts_bar(struct line *line);
// Returns an account whose limits one element exceeds by itself, and those limits; or NULL.
const struct account *accounts_find_too_small(const struct share *share, const struct want *want,
                                              unsigned *ret_excess);
// Returns the first account whose limits one more element would exceed, and a bit for each such
// limit in *excess. `before` is another element that counts as running, or NULL.
const struct account *accounts_find_excess(const struct share *share, const struct want *before,
                                           const struct want *want, unsigned *excess);
