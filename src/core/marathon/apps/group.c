// SPDX-License-Identifier: Apache-2.0
//
// Groups. A group holds no list of its apps: membership follows from the ids. Groups are stored
// only because they can be empty, or have dependencies.

#include "marathon/apps/group.h"

#include <string.h>

#include "marathon/apps/deployed.h"
#include "marathon/definition/id.h"

struct app_group *group_add(struct marathon *m, const char *id)
{
    if (strcmp(id, "/") == 0)
        return NULL;
    struct app_group *group = map_get(&m->apps->groups, id);
    if (group != NULL)
        return group;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    group_add(m, id_parent(arena, id));
    group = mem_zalloc(sizeof(*group));
    group->id = mem_strdup(id);
    group->dependencies = mem_strdup("[]");
    group->version = m->last_version != 0 ? m->last_version : marathon_now_ms(m);
    map_put(&m->apps->groups, id, group);
    history_note(m, id, NULL, HISTORY_GROUP);
    marathon_keep(m, &stored_group, id);
    return group;
}

void group_drop(struct marathon *m, struct app_group *group)
{
    history_note(m, group->id, group->dependencies, HISTORY_GROUP);
    marathon_keep(m, &stored_group, group->id);
    map_remove(&m->apps->enforcing, group->id);
    map_remove(&m->apps->groups, group->id);
    mem_free(group->id);
    mem_free(group->owner);
    mem_free(group->dependencies);
    mem_free(group);
}

void group_remove(struct marathon *m, const char *id)
{
    MAP_FOREACH (&m->apps->groups, entry)
        if (id_is_in(entry->key, id))
            group_drop(m, entry->value);
}

void group_drop_if_empty(struct marathon *m, const char *id)
{
    struct group_changes changes = {0};
    map_put(&changes.created, id, m);
    group_take_back(m, &changes);
    map_free(&changes.created);
}

void group_drop_replaced(struct marathon *m)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    MAP_FOREACH (&m->apps->groups, entry) {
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
    history_note(m, group->id, group->dependencies, HISTORY_GROUP);
    mem_free(group->dependencies);
    group->dependencies = mem_strdup(dependencies);
    marathon_keep(m, &stored_group, group->id);
}

void group_set_owner(struct marathon *m, struct app_group *group, const char *owner)
{
    mem_free(group->owner);
    group->owner = mem_strdup(owner);
    marathon_keep(m, &stored_group, group->id);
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
    MAP_FOREACH (&m->apps->by_id, entry)
        if (!((const struct app *)entry->value)->is_removed)
            note_ancestors(&used, entry->key, arena);
    MAP_FOREACH (&m->apps->groups, entry)
        if (!map_has(&changes->created, entry->key))
            note_ancestors(&used, entry->key, arena);
    MAP_FOREACH (&m->apps->groups, entry)
        if (map_has(&changes->created, entry->key) && !map_has(&used, entry->key) &&
            !map_has(&m->apps->enforcing, entry->key))
            group_drop(m, entry->value);
    map_free(&used);
}

void group_enforce_role(struct marathon *m, const char *id, bool is_on)
{
    if (is_on)
        map_put(&m->apps->enforcing, id, m);
    else
        map_remove(&m->apps->enforcing, id);
    marathon_keep(m, &stored_group, id);
}

bool group_exists(const struct marathon *m, const char *id)
{
    return strcmp(id, "/") == 0 || map_has(&m->apps->groups, id);
}

// ---- storage ----

static char *write_group(const struct marathon *m, const char *id)
{
    const struct app_group *group = map_get(&m->apps->groups, id);
    if (group == NULL)
        return NULL;
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &text);
    DOC_KEY_RAW(&w, "dependencies", group->dependencies);
    JSON_KEY_I64(&w, "version", group->version);
    if (map_has(&m->apps->enforcing, id))
        JSON_KEY_BOOL(&w, "enforceRole", true);
    DOC_KEY_OPTIONAL(&w, "owner", group->owner);
    json_object_close(&w);
    return buf_take(&text);
}

static int read_group(struct marathon *m, const struct stored_record *record, struct error *)
{
    struct app_group *group = group_add(m, record->id);
    const struct json_tree *dependencies = json_tree_get(record->json, "dependencies");
    if (group == NULL)
        return 0;
    mem_free(group->dependencies);
    group->dependencies =
        dependencies->type == JSON_TREE_ARRAY ? doc_print(dependencies) : mem_strdup("[]");
    group->version = json_tree_integer(record->json, "version");
    mem_free(group->owner);
    group->owner = mem_strdup(doc_filled(json_tree_text(record->json, "owner")));
    if (json_tree_is_true(record->json, "enforceRole"))
        group_enforce_role(m, record->id, true);
    return 0;
}

const struct stored_kind stored_group = {
    .prefix = "group",
    .id = STORED_BY_PATH,
    .write = write_group,
    .read = read_group,
};
