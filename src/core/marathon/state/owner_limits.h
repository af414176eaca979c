// SPDX-License-Identifier: Apache-2.0
//
// Limits what one owner may store in the service, running or not (--owner_limits). The table is in
// owner_limits.c. Each directory counts its own kinds, and asks here before it stores more.
//
// A limit refuses only growth. So an owner who is above a limit keeps what she has.

#pragma once

#include "marathon/state/state.h"

enum owner_limit {
    LIMIT_APPS,
    LIMIT_GROUPS,
    LIMIT_INSTANCES,
    LIMIT_DEFINITIONS,
    LIMIT_HISTORY,
    LIMIT_ROUTES,
    LIMIT_CLUSTER_ROUTES,
    LIMIT_HOST_NAMES,
    LIMIT_PUBLISHED_PORTS,
    LIMIT_SERVICE_PORTS,
    LIMIT_NETWORKS,
    LIMIT_VOLUMES,
    LIMIT_MOUNTED_VOLUMES,
    LIMIT_CRON_JOBS,
    LIMIT_CRON_DEFINITIONS,
    LIMIT_CRON_RUNS,
    LIMIT_CRON_RUN_DEFINITIONS,
    LIMIT_COUNT,
};

#define LIMIT_NONE INT64_MAX

struct owner_limits {
    int64_t most[LIMIT_COUNT]; // or LIMIT_NONE
    bool is_standard;          // the setting has that word
};

// Parses "standard,routes=2000,definitions=8MB,apps=unlimited", or NULL. Fails with -EINVAL.
int owner_limits_parse(const char *text, struct owner_limits *ret_limits, struct error *err);

// Returns why `owner` may not go from the amount `before` to `after`, or NULL if she may.
const char *owner_limit_judge(const struct marathon *m, enum owner_limit kind, const char *owner,
                              int64_t before, int64_t after, struct arena *arena);
// The same. Returns false after it has set an error response.
bool owner_limit_check(const struct marathon *m, enum owner_limit kind, const char *owner,
                       int64_t before, int64_t after, struct marathon_answer *answer);

// What an owner has of each kind, before or after a change.
struct owner_tally {
    int64_t of[LIMIT_COUNT];
    struct map networks, volumes; // their names, as keys
};
void owner_tally_free(struct owner_tally *tally);
// Counts the private networks and named volumes that are new to the tally. `container` may be NULL.
void owner_tally_names(struct owner_tally *tally, const Marathon__Container *container,
                       Marathon__Volume *const *volumes, size_t volume_count);
// Calls owner_limit_check for each kind.
bool owner_tally_check(const struct marathon *m, const char *owner,
                       const struct owner_tally *before, const struct owner_tally *after,
                       struct marathon_answer *answer);
