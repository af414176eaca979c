// SPDX-License-Identifier: Apache-2.0

#include "marathon/instances/amounts.h"

#include <string.h>

#include "marathon/definition/spec.h"
#include "model/value.h"
#include "wire/json_tree.h"

#define AMOUNT_MAX INT64_C(100000000000000)

const char *const room_names[ROOM_KINDS] = {"cpus", "mem", "disk", "gpus"};

int64_t amount_bound(int64_t amount)
{
    return amount < 0 ? 0 : amount < AMOUNT_MAX ? amount : AMOUNT_MAX;
}

struct amounts amounts_read(const struct json_tree *json)
{
    struct amounts amounts;
    for (size_t i = 0; i < ROOM_KINDS; i++)
        amounts.of[i] = amount_bound(scalar_from_double(json_tree_number(json, room_names[i])));
    return amounts;
}

struct amounts amounts_of_spec(const struct spec *spec)
{
    const double values[ROOM_KINDS] = {spec->cpus, spec->mem, spec->disk + spec->volume_disk,
                                       spec->gpus};
    struct amounts amounts;
    for (size_t i = 0; i < ROOM_KINDS; i++)
        amounts.of[i] = amount_bound(scalar_from_double(values[i]));
    return amounts;
}

void amounts_add_named(struct amounts *to, const char *name, double value)
{
    for (size_t i = 0; i < ROOM_KINDS; i++)
        if (strcmp(name, room_names[i]) == 0)
            to->of[i] = amount_bound(to->of[i] + amount_bound(scalar_from_double(value)));
}

struct amounts amounts_sum(struct amounts a, struct amounts b)
{
    for (size_t i = 0; i < ROOM_KINDS; i++)
        a.of[i] = amount_bound(a.of[i] + b.of[i]);
    return a;
}

struct amounts amounts_rest(struct amounts a, struct amounts b)
{
    for (size_t i = 0; i < ROOM_KINDS; i++)
        a.of[i] = amount_bound(a.of[i] - b.of[i]);
    return a;
}

struct amounts amounts_least(struct amounts a, struct amounts b)
{
    for (size_t i = 0; i < ROOM_KINDS; i++)
        a.of[i] = a.of[i] < b.of[i] ? a.of[i] : b.of[i];
    return a;
}

// Nothing is rounded, or an amount that is too large could read like the limit.
static const char *tell_size(int64_t amount, struct arena *arena)
{
    enum { MB = 1000, GB = 1024 * MB };
    if (amount >= GB && amount % (GB / 2) == 0)
        return arena_printf(arena, "%.12g GB", (double)amount / GB);
    return arena_printf(arena, "%.12g MB", (double)amount / MB);
}

static const char *tell_amount(struct amounts a, size_t kind, struct arena *arena)
{
    if (strcmp(room_names[kind], "mem") == 0 || strcmp(room_names[kind], "disk") == 0)
        return tell_size(a.of[kind], arena);
    return arena_printf(arena, "%.12g", (double)a.of[kind] / 1000);
}

const char *amounts_tell_excess(struct amounts size, struct amounts most, struct arena *arena)
{
    static const char *const nouns[ROOM_KINDS] = {"CPUs", "of memory", "of disk", "GPUs"};
    for (size_t i = 0; i < ROOM_KINDS; i++)
        if (size.of[i] > most.of[i])
            return arena_printf(arena,
                                "it needs %s %s on a node, and no node for it has more than %s",
                                tell_amount(size, i, arena), nouns[i], tell_amount(most, i, arena));
    return NULL;
}

bool amounts_are_zero(struct amounts a)
{
    for (size_t i = 0; i < ROOM_KINDS; i++)
        if (a.of[i] != 0)
            return false;
    return true;
}
