// SPDX-License-Identifier: Apache-2.0
//
// The route at which an agent or master learns the masters of a restored cluster
// (membership/restored.h).

#pragma once

#include <stdbool.h>
#include <stdint.h>

struct api_router;
struct env;

struct api_restored {
    struct env *env;
    // Whether the route must refuse. `age_s` is the time since the restore, or negative if unknown.
    bool (*is_cluster_alive)(void *ctx, int64_t age_s);
    void *ctx;
};

// Does nothing outside a secure cluster. `restored` must outlive the router.
void api_restored_add_route(struct api_router *router, struct api_restored *restored);
