// SPDX-License-Identifier: Apache-2.0

#include "marathon/roles.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/words.h"
#include "marathon/apps/apps.h"
#include "marathon/batch/jobs/runs.h"
#include "marathon/instances/queue.h"
#include "marathon/volumes/reservation.h"
#include "marathon/volumes/volume.h"

struct roles {
    char *told;      // as last sent to the master, one per line; NULL: not yet
    bool is_unheard; // they changed while there was no subscription
};

void roles_begin(struct marathon *m)
{
    m->roles = arena_zalloc(m->arena, sizeof(*m->roles));
}

void roles_free(struct marathon *m)
{
    mem_free(m->roles->told);
}

size_t marathon_roles(const struct marathon *m, struct arena *arena, char ***ret_roles)
{
    struct map found = MAP_INIT;
    map_put(&found, m->options.role, (void *)(uintptr_t)m);
    apps_add_roles(m, &found);
    reservations_add_roles(m, &found);
    volumes_add_roles(m, &found);
    runs_add_roles(m, &found);
    char **roles = arena_calloc(arena, found.count + 1, sizeof(*roles));
    size_t count = 0;
    MAP_FOREACH (&found, entry)
        roles[count++] = arena_strdup(arena, entry->key);
    map_free(&found);
    qsort(roles, count, sizeof(*roles), words_compare);
    *ret_roles = roles;
    return count;
}

void roles_tell(struct marathon *m)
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
    if (marathon_takes_gpus(m))
        buf_puts(&text, "with GPUs\n"); // no role has a space
    if (m->roles->told != NULL && strcmp(m->roles->told, text.data) == 0)
        return;
    bool is_first = m->roles->told == NULL;
    mem_free(m->roles->told);
    m->roles->told = buf_take(&text);
    if (is_first)
        return;                 // the first subscription has them
    queue_note_unsuppressed(m); // an update of the roles lifts the suppression
    m->roles->is_unheard = !m->is_subscribed;
    if (m->effects.set_roles != NULL)
        m->effects.set_roles(m->ctx, roles, count);
}

void roles_repeat(struct marathon *m)
{
    if (!m->roles->is_unheard)
        return;
    mem_free(m->roles->told);
    m->roles->told = mem_strdup("");
    m->may_have_other_roles = true;
}
