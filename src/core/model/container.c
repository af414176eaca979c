// SPDX-License-Identifier: Apache-2.0

#include "model/container.h"

// Converts thousandths of a MB to bytes.
static uint64_t mem_bytes(int64_t mem)
{
    return mem <= 0 ? 0 : (uint64_t)mem * 1024 / 1000 * 1024;
}

struct container_limits container_limits_make(const struct resources *resources,
                                              const struct hard_limits *limits)
{
    struct container_limits made = {
        .cpus_max = limits->cpus,
        .mem_max_bytes = limits->mem == HARD_LIMIT_INFINITE ? UINT64_MAX : mem_bytes(limits->mem),
    };
    if (resources != NULL) {
        made.cpus = resources_scalar(resources, "cpus");
        made.mem_bytes = mem_bytes(resources_scalar(resources, "mem"));
        made.has_revocable_cpus = resources_scalar_of(resources, "cpus", true) > 0;
#define FILL(type, name, value) made.name = (value);
        CONTAINER_LIMITS(FILL)
    }
    return made;
}

struct container_spec *container_spec_new(const char *id)
{
    struct arena *arena = arena_new(0, 0);
    struct container_spec *spec = arena_zalloc(arena, sizeof(*spec));
    spec->arena = arena;
    spec->id = arena_strdup(arena, id);
    return spec;
}

struct container_spec *container_spec_free(struct container_spec *spec)
{
    if (spec != NULL)
        arena_free(spec->arena);
    return NULL;
}
