// SPDX-License-Identifier: Apache-2.0

#include "master/migrations.h"

#include "base/mem.h"
#include "rollout/retired.h"

// ---- format 2, of 0.7.0 ----

// Drops the settings whose protections now always hold. Daemons of 0.6.0 still get them from the
// leader (rollout/retired.h).
static void make_format_2(struct migrating *state)
{
    static const char key[] = "access/settings";
    Meseta__Settings__Stored *stored =
        migrating_get_message(state, key, &meseta__settings__stored__descriptor);
    if (stored == NULL)
        return;
    size_t count = 0;
    for (size_t i = 0; i < stored->n_settings; i++) {
        Meseta__Settings__Setting *one = stored->settings[i];
        if (settings_find_retired(settings_find_daemon(one->daemon), one->name) == NULL)
            stored->settings[count++] = one;
    }
    stored->n_settings = count;
    migrating_put_message(state, key, &stored->base);
}

static void (*const migrations[])(struct migrating *state) = {
    make_format_2,
};
static_assert(FORMAT_FIRST + ARRAY_COUNT(migrations) == REGISTRY_FORMAT);

const struct format master_format = {REGISTRY_FORMAT_KEY, REGISTRY_FORMAT, migrations};
