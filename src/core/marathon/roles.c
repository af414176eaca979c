// SPDX-License-Identifier: Apache-2.0
//
// The roles that the framework subscribes with: its own, those of its apps and runs, and those for
// which something is still reserved.

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "marathon/instances/reservation.h"
#include "marathon/runs/run.h"

static int compare(const void *left, const void *right)
{
    return strcmp(*(const char *const *)left, *(const char *const *)right);
}

size_t marathon_roles(const struct marathon *m, struct arena *arena, char ***ret_roles)
{
    struct map found = MAP_INIT;
    map_put(&found, m->options.role, (void *)(uintptr_t)m);
    MAP_FOREACH (&m->apps, entry) {
        const struct app *app = entry->value;
        map_put(&found, app->spec.role, entry->value);
        if (app->former != NULL)
            map_put(&found, app->former->role, entry->value);
    }
    MAP_FOREACH (&m->reservations, entry)
        map_put(&found, ((const struct reservation *)entry->value)->role, entry->value);
    MAP_FOREACH (&m->runs->roles, entry)
        map_put(&found, entry->key, entry->value);
    char **roles = arena_calloc(arena, found.count + 1, sizeof(*roles));
    size_t count = 0;
    MAP_FOREACH (&found, entry)
        roles[count++] = arena_strdup(arena, entry->key);
    map_free(&found);
    qsort(roles, count, sizeof(*roles), compare);
    *ret_roles = roles;
    return count;
}

// Most objects have the service's own role, which needs no recount.
void marathon_note_role(struct marathon *m, const char *role)
{
    m->may_have_other_roles =
        m->may_have_other_roles || (role != NULL && strcmp(role, m->options.role) != 0);
}

void marathon_tell_roles(struct marathon *m)
{
    if (!m->may_have_other_roles)
        return;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_BUF struct buf text = BUF_INIT;
    char **roles;
    size_t count = marathon_roles(m, arena, &roles);
    m->may_have_other_roles = false;
    CHECK(count > 0); // the service's own role is always there
    for (size_t i = 0; i < count; i++)
        buf_printf(&text, "%s\n", roles[i]);
    if (m->roles != NULL && strcmp(m->roles, text.data) == 0)
        return;
    bool is_first = m->roles == NULL;
    mem_free(m->roles);
    m->roles = buf_take(&text);
    if (is_first)
        return;               // the first subscription has them
    m->is_suppressed = false; // an update of the roles lifts the suppression
    m->has_unheard_roles = !m->is_subscribed;
    if (m->effects.set_roles != NULL)
        m->effects.set_roles(m->ctx, roles, count);
}

void marathon_repeat_roles(struct marathon *m)
{
    if (!m->has_unheard_roles)
        return;
    mem_free(m->roles);
    m->roles = mem_strdup("");
    m->may_have_other_roles = true;
}
