// SPDX-License-Identifier: Apache-2.0

#include "master/migrations.h"

#include "base/mem.h"

// ---- format 2, of 0.7.0 ----

// It changes no record. 0.6.0 refuses the one with the number, and so cannot lead any more.
static void make_format_2(struct migrating *state)
{
    (void)state;
}

static void (*const migrations[])(struct migrating *state) = {
    make_format_2,
};
static_assert(FORMAT_FIRST + ARRAY_COUNT(migrations) == REGISTRY_FORMAT);

const struct format master_format = {REGISTRY_FORMAT_KEY, REGISTRY_FORMAT, migrations};
