// SPDX-License-Identifier: Apache-2.0
//
// Groups. A group holds no list of its apps: membership follows from the ids. Groups are stored
// only because they can be empty, or have dependencies.

#include <string.h>

#include "base/mem.h"
#include "marathon/definition/id.h"
#include "marathon/internal.h"

struct app_group *group_add(struct marathon *m, const char *id)
{
    if (strcmp(id, "/") == 0)
        return NULL;
    struct app_group *group = map_get(&m->groups, id);
    if (group != NULL)
        return group;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    group_add(m, id_parent(arena, id));
    group = mem_zalloc(sizeof(*group));
    group->id = mem_strdup(id);
    group->dependencies = mem_strdup("[]");
    group->version = m->last_version != 0 ? m->last_version : marathon_now_ms(m);
    map_put(&m->groups, id, group);
    history_note(m, id, NULL, true);
    marathon_keep(m, "group", id);
    return group;
}

void group_drop(struct marathon *m, struct app_group *group)
{
    history_note(m, group->id, group->dependencies, true);
    marathon_keep(m, "group", group->id);
    map_remove(&m->enforcing, group->id);
    map_remove(&m->groups, group->id);
    mem_free(group->id);
    mem_free(group->dependencies);
    mem_free(group);
}

void group_remove(struct marathon *m, const char *id)
{
    MAP_FOREACH (&m->groups, entry)
        if (id_is_in(entry->key, id))
            group_drop(m, entry->value);
}

void group_drop_replaced(struct marathon *m)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    MAP_FOREACH (&m->groups, entry) {
        const char *at = entry->key;
        while (strcmp(at, "/") != 0 && app_find(m, at) == NULL)
            at = id_parent(arena, at);
        if (strcmp(at, "/") != 0)
            group_drop(m, entry->value);
    }
}

void group_set_dependencies(struct marathon *m, struct app_group *group, const char *dependencies)
{
    if (strcmp(dependencies, group->dependencies) == 0)
        return;
    history_note(m, group->id, group->dependencies, true);
    mem_free(group->dependencies);
    group->dependencies = mem_strdup(dependencies);
    marathon_keep(m, "group", group->id);
}

static void note_ancestors(struct map *used, const char *id, struct arena *arena)
{
    do
        id = id_parent(arena, id);
    while (map_put(used, id, used) == NULL);
}

void group_take_back(struct marathon *m, const struct group_changes *changes)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct map used = MAP_INIT;
    MAP_FOREACH (&changes->replaced, entry)
        group_set_dependencies(m, group_add(m, entry->key), entry->value);
    if (changes->created.count == 0)
        return;
    MAP_FOREACH (&m->apps, entry)
        if (!((const struct app *)entry->value)->is_removed)
            note_ancestors(&used, entry->key, arena);
    MAP_FOREACH (&m->groups, entry)
        if (!map_has(&changes->created, entry->key))
            note_ancestors(&used, entry->key, arena);
    MAP_FOREACH (&m->groups, entry)
        if (map_has(&changes->created, entry->key) && !map_has(&used, entry->key) &&
            !map_has(&m->enforcing, entry->key))
            group_drop(m, entry->value);
    map_free(&used);
}

void group_enforce_role(struct marathon *m, const char *id, bool is_on)
{
    if (is_on)
        map_put(&m->enforcing, id, m);
    else
        map_remove(&m->enforcing, id);
    marathon_keep(m, "group", id);
}

bool group_enforces_role(const struct marathon *m, const char *id)
{
    return m->enforcing.count > 0 && map_get_n(&m->enforcing, id, 1 + strcspn(id + 1, "/")) != NULL;
}

bool group_exists(const struct marathon *m, const char *id)
{
    return strcmp(id, "/") == 0 || map_has(&m->groups, id);
}
