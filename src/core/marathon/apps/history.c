// SPDX-License-Identifier: Apache-2.0
//
// The history of apps and groups. Each change is stored with what it replaced. An earlier state is
// rebuilt from the current one by undoing the later changes, newest first. The releases of a
// stack reach further back.

#include <stdlib.h>
#include <string.h>

#include "marathon/apps/deployed.h"
#include "marathon/apps/group.h"
#include "marathon/definition/id.h"

// What a change replaced.
struct past_item {
    char *id;
    char *before; // the stored app, or a group's dependencies; NULL: it did not exist
    bool is_group;
};

struct past {
    int64_t version; // of the change
    size_t count, capacity;
    struct past_item *items;
};

struct history {
    size_t count;
    struct past *past; // the oldest first
    struct map groups; // those that the newest entry has recorded
};

void history_begin(struct marathon *m)
{
    m->history = arena_zalloc(m->arena, sizeof(*m->history));
}

static void free_past(struct past *past)
{
    for (size_t i = 0; i < past->count; i++) {
        mem_free(past->items[i].id);
        mem_free(past->items[i].before);
    }
    mem_free(past->items);
}

void history_free(struct marathon *m)
{
    struct history *h = m->history;
    for (size_t i = 0; i < h->count; i++)
        free_past(&h->past[i]);
    mem_free(h->past);
    map_free(&h->groups);
}

// Returns NULL if the history lacks that change.
static const struct past *find_past(const struct history *h, int64_t version)
{
    for (size_t i = 0; i < h->count; i++)
        if (h->past[i].version == version)
            return &h->past[i];
    return NULL;
}

// ---- recording ----

static void keep(struct marathon *m, int64_t version)
{
    AUTO_FREE char *key = mem_printf("%lld", (long long)version);
    marathon_keep(m, &stored_past, key);
}

static void drop_oldest(struct marathon *m, struct history *h)
{
    keep(m, h->past[0].version);
    free_past(&h->past[0]);
    memmove(h->past, h->past + 1, --h->count * sizeof(*h->past));
}

static struct past *add(struct marathon *m, struct history *h, int64_t version)
{
    if (h->count > 0 && h->past[h->count - 1].version == version)
        return &h->past[h->count - 1];
    map_clear(&h->groups);
    h->past = mem_realloc_array(h->past, h->count + 1, sizeof(*h->past));
    h->past[h->count++] = (struct past){.version = version};
    while (h->count > m->options.versions_max)
        drop_oldest(m, h);
    return &h->past[h->count - 1];
}

static void add_item(struct past *past, const char *id, const char *before, bool is_group)
{
    if (past->count == past->capacity) {
        past->capacity = 2 * past->capacity + 4;
        past->items = mem_realloc_array(past->items, past->capacity, sizeof(*past->items));
    }
    past->items[past->count++] = (struct past_item){
        .id = mem_strdup(id),
        .before = mem_strdup(before),
        .is_group = is_group,
    };
}

static void record_in(struct marathon *m, struct history *h, const char *id, const char *before,
                      enum history_change change)
{
    struct past *past = add(m, h, m->last_version);
    if (change == HISTORY_GROUP && map_put(&h->groups, id, m) != NULL)
        return; // this change has recorded the group already
    add_item(past, id, before, change == HISTORY_GROUP);
    keep(m, past->version);
}

void history_note(struct marathon *m, const char *id, const char *before,
                  enum history_change change)
{
    if (!m->is_recovered)
        return; // loading the state is not a change
    record_in(m, m->history, id, before, change);
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    for (const char *at = id; strcmp(at, "/") != 0; at = id_parent(arena, at)) {
        struct app_group *group = map_get(&m->apps->groups, at);
        if (group == NULL || group->version == m->last_version)
            continue;
        group->version = m->last_version;
        marathon_keep(m, &stored_group, at);
    }
}

// ---- storage ----

static void put_items(const struct past *past, bool is_group, struct json_writer *w)
{
    json_array_open(w);
    for (size_t i = 0; i < past->count; i++) {
        const struct past_item *item = &past->items[i];
        if (item->is_group != is_group)
            continue;
        json_object_open(w);
        JSON_KEY_STRING(w, "id", item->id);
        if (item->before != NULL)
            DOC_KEY_RAW(w, "before", item->before);
        json_object_close(w);
    }
    json_array_close(w);
}

static char *write_past(const struct marathon *m, const char *version)
{
    const struct past *past = find_past(m->history, strtoll(version, NULL, 10));
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    if (past == NULL)
        return NULL;
    doc_begin(&w, &text);
    JSON_KEY(&w, "apps");
    put_items(past, false, &w);
    JSON_KEY(&w, "groups");
    put_items(past, true, &w);
    json_object_close(&w);
    return buf_take(&text);
}

static void read_items(struct past *past, const struct json_tree *list, bool is_group)
{
    JSON_TREE_FOREACH (list, one) {
        AUTO_FREE char *before = doc_print(json_tree_get(one, "before"));
        add_item(past, json_tree_text(one, "id"), before, is_group);
    }
}

static int read_past(struct marathon *m, const struct stored_record *record, struct error *)
{
    struct history *h = m->history;
    const struct json_tree *json = record->json;
    struct past *past = add(m, h, strtoll(record->id, NULL, 10));
    marathon_note_version(m, past->version);
    read_items(past, json_tree_get(json, "apps"), false);
    read_items(past, json_tree_get(json, "groups"), true);
    for (size_t i = 0; i < past->count; i++)
        if (past->items[i].is_group)
            map_put(&h->groups, past->items[i].id, m);
    return 0;
}

const struct stored_kind stored_past = {
    .prefix = "past",
    .id = STORED_BY_NAME,
    .write = write_past,
    .read = read_past,
};

// A request that changes nothing gets a version too, which no other key holds. After a restart with
// the clock set back, a real change would get it again.
static char *write_newest(const struct marathon *m, const char *id)
{
    (void)id;
    return mem_printf("{\"version\":%lld}", (long long)m->last_version);
}

static int read_newest(struct marathon *m, const struct stored_record *record, struct error *)
{
    marathon_note_version(m, json_tree_integer(record->json, "version"));
    return 0;
}

const struct stored_kind stored_newest = {
    .prefix = "newest",
    .id = STORED_ALONE,
    .write = write_newest,
    .read = read_newest,
};

// ---- looking back ----

static bool touches(const struct past *past, const char *group)
{
    for (size_t i = 0; i < past->count; i++)
        if (id_is_in(past->items[i].id, group))
            return true;
    return false;
}

void show_versions(const struct marathon *m, const char *group, int64_t present,
                   struct json_writer *w)
{
    const struct history *h = m->history;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *versions = doc_list(arena);
    for (size_t i = h->count; i > 0; i--)
        if (touches(&h->past[i - 1], group))
            json_tree_add(versions, json_tree_new_integer(arena, h->past[i - 1].version));
    m->apps->listener->list_versions(m, group, h->count > 0 ? h->past[0].version : INT64_MAX,
                                     versions, arena);
    json_array_open(w);
    JSON_TREE_FOREACH (versions, one)
        doc_put_time(w, strtoll(one->text, NULL, 10));
    if (versions->count == 0)
        doc_put_time(w, present);
    json_array_close(w);
}

static bool find_release(const struct marathon *m, const char *group, int64_t version,
                         struct arena *arena, struct former_state *ret_state)
{
    const char *content = m->apps->listener->find_content(m, group, version, arena);
    if (content == NULL)
        return false;
    *ret_state = (struct former_state){0};
    JSON_TREE_FOREACH (doc_parse(arena, content), one) {
        AUTO_FREE char *text = doc_print(one);
        map_put(&ret_state->apps, one->key, arena_strdup(arena, text));
    }
    return true;
}

static void take_back(const struct past *past, const char *group, struct arena *arena,
                      struct former_state *state)
{
    for (size_t i = 0; i < past->count; i++) {
        const struct past_item *item = &past->items[i];
        struct map *map = item->is_group ? &state->groups : &state->apps;
        if (!id_is_in(item->id, group))
            continue;
        if (item->before != NULL)
            map_put(map, item->id, arena_strdup(arena, item->before));
        else
            map_remove(map, item->id);
    }
}

bool history_find(const struct marathon *m, const char *group, int64_t version, struct arena *arena,
                  struct former_state *ret_state)
{
    const struct history *h = m->history;
    const struct past *found = find_past(h, version);
    if (found == NULL || !touches(found, group))
        return find_release(m, group, version, arena, ret_state);
    *ret_state = (struct former_state){0};
    MAP_FOREACH (&m->apps->by_id, entry) {
        const struct app *app = entry->value;
        if (app->is_removed || !id_is_in(app->id, group))
            continue;
        AUTO_FREE char *text = app_store(app);
        map_put(&ret_state->apps, app->id, arena_strdup(arena, text));
    }
    MAP_FOREACH (&m->apps->groups, entry)
        if (id_is_in(entry->key, group))
            map_put(&ret_state->groups, entry->key,
                    arena_strdup(arena, ((struct app_group *)entry->value)->dependencies));
    for (const struct past *past = &h->past[h->count - 1]; past > found; past--)
        take_back(past, group, arena, ret_state);
    return true;
}

// Returns whether an app has taken the place of the group, or of one of its ancestors.
static bool is_displaced(const struct map *apps, const char *id, struct arena *arena)
{
    while (strcmp(id, "/") != 0 && !map_has(apps, id))
        id = id_parent(arena, id);
    return strcmp(id, "/") != 0;
}

void history_find_groups(const struct marathon *m, int64_t version, struct arena *arena,
                         struct group_changes *changes)
{
    const struct history *h = m->history;
    struct map apps = MAP_INIT, groups = MAP_INIT; // that later changes have touched
    for (size_t at = h->count; at > 0 && h->past[at - 1].version >= version; at--) {
        const struct past *past = &h->past[at - 1];
        for (size_t i = 0; i < past->count; i++) {
            const struct past_item *item = &past->items[i];
            if (past->version > version)
                map_put(item->is_group ? &groups : &apps, item->id, arena);
            else if (!item->is_group || map_has(&groups, item->id) ||
                     is_displaced(&apps, item->id, arena))
                continue;
            else if (item->before != NULL)
                map_put(&changes->replaced, item->id, arena_strdup(arena, item->before));
            else
                map_put(&changes->created, item->id, arena);
        }
    }
    map_free(&apps);
    map_free(&groups);
}

void former_state_free(struct former_state *state)
{
    map_free(&state->apps);
    map_free(&state->groups);
}
