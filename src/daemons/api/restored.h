// SPDX-License-Identifier: Apache-2.0
//
// The route at which an agent or master learns the masters of a restored cluster (net/restored.h).

#pragma once

#include <stdbool.h>

struct api_router;
struct env;

struct api_restored {
    struct env *env;
    bool (*has_leader)(void *ctx); // the route then refuses; may be NULL
    void *ctx;
};

// Does nothing outside a secure cluster. `restored` must outlive the router.
void api_restored_add_route(struct api_router *router, struct api_restored *restored);
