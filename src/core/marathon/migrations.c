// SPDX-License-Identifier: Apache-2.0

#include "marathon/migrations.h"

#include <stdlib.h>

#include "marathon/batch/jobs/run.h"
#include "marathon/definition/id.h"
#include "marathon/definition/rollout.h"
#include "marathon/definition/runtime.h"
#include "model/stack_label.h"

// Returns NULL if the record is absent, or no JSON.
static struct json_tree *read_json(struct migrating *state, struct arena *arena, const char *key)
{
    const struct record_value *value = map_get(&state->records, key);
    struct json_tree *json;
    if (value == NULL || value->bytes == NULL ||
        json_tree_read(arena, value->bytes, value->size, &json, NULL) != 0)
        return NULL;
    return json;
}

static void put_json(struct migrating *state, const char *key, const struct json_tree *json)
{
    AUTO_FREE char *text = doc_print(json);
    migrating_put(state, key, arena_strdup(state->arena, text), strlen(text));
}

// Calls `change` for each record with that prefix, and stores those for which it returns true.
static void change_each(struct migrating *state, const char *prefix,
                        bool (*change)(struct migrating *state, struct arena *arena,
                                       struct json_tree *json))
{
    MAP_FOREACH (&state->records, entry) {
        if (!text_starts_with(entry->key, prefix))
            continue;
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        struct json_tree *json = read_json(state, arena, entry->key);
        if (json != NULL && change(state, arena, json))
            put_json(state, entry->key, json);
    }
}

// ---- format 2, of 0.7.0 ----

// 0.5.0 and 0.6.0 put this before each image with the runtime oci, so that 0.4.0 would start no
// task of it by other rules. A job got such an image in a further member "ucr".
#define GUARD "(needs a newer mesos-marathon) "

// Definitions stand in many kinds of records, so this searches all members.
static bool unguard_images(struct migrating *state, struct arena *arena, struct json_tree *json)
{
    const struct json_tree *decoy = json_tree_get(json_tree_get(json, "ucr"), "image");
    const char *image = json_tree_text(json_tree_get(json, "docker"), "image");
    bool is_changed = false;
    if (json_tree_has(json, "container") && text_starts_with(json_tree_text(decoy, "id"), GUARD)) {
        json_tree_remove(json, "ucr");
        is_changed = true;
    }
    // Where 0.4.0 has rewritten the record, the runtime is lost, and the name stays invalid.
    if (strcmp(json_tree_text(json, "runtime"), RUNTIME_OCI) == 0 &&
        text_starts_with(image, GUARD)) {
        json_tree_find(json_tree_find(json, "docker"), "image")->text += strlen(GUARD);
        is_changed = true;
    }
    JSON_TREE_FOREACH (json, member)
        is_changed |= unguard_images(state, arena, member);
    return is_changed;
}

// A preempted element was stored as a failed one with a flag. A row begins with its number of
// elements, their state, their fate and their flags.
static bool store_preempted_as_such(struct migrating *state, struct arena *arena,
                                    struct json_tree *page)
{
    enum { FLAG_PREEMPTED = 32768 };
    bool is_changed = false;
    (void)state;
    JSON_TREE_FOREACH (json_tree_get(page, "rows"), row) {
        struct json_tree *flags = row->count > 3 ? row->first->next->next->next : NULL;
        long long bits = flags != NULL ? strtoll(flags->text ?: "", NULL, 10) : 0;
        if ((bits & FLAG_PREEMPTED) == 0)
            continue;
        flags->text = arena_printf(arena, "%lld", bits - FLAG_PREEMPTED);
        for (struct json_tree *cell = row->first->next; cell != flags; cell = cell->next)
            if (strtoll(cell->text ?: "", NULL, 10) == ELEMENT_FAILED)
                cell->text = arena_printf(arena, "%d", ELEMENT_PREEMPTED);
        is_changed = true;
    }
    return is_changed;
}

static const struct json_tree *find_last_action(const struct json_tree *deployment, const char *id)
{
    const struct json_tree *last = NULL;
    JSON_TREE_FOREACH (json_tree_get(deployment, "steps"), step)
        JSON_TREE_FOREACH (step, action)
            last = strcmp(json_tree_text(action, "app"), id) == 0 ? action : last;
    return last;
}

// Works out from the app's last action what the entry sets. During a change in steps, it also
// gives the app's record its former definition, which only the entry had.
static void complete_entry(struct migrating *state, struct arena *arena,
                           const struct json_tree *deployment, struct json_tree *entry,
                           const struct json_tree *action)
{
    const char *key = arena_printf(arena, "app%s", json_tree_text(entry, "id"));
    const char *type = json_tree_text(action, "action");
    const struct json_tree *before = json_tree_get(entry, "before");
    struct json_tree *app = read_json(state, arena, key);
    const Marathon__App *former = definition_load(arena, json_tree_get(before, "definition"));
    const Marathon__App *now =
        app != NULL ? definition_load(arena, json_tree_get(app, "definition")) : NULL;
    bool sets_definition = true, sets_number = true;
    if (former != NULL && now != NULL) {
        size_t part = (size_t)json_tree_integer(action, "part"), count = (size_t)now->instances;
        Marathon__App scaled = *former;
        scaled.instances = now->instances;
        sets_definition = strcmp(type, "ScaleApplication") != 0 ||
                          shape_find_difference(&shape_app, &scaled, now, false) != NULL;
        sets_number = !sets_definition || former->instances != now->instances;
        if (strcmp(type, "RestartApplication") == 0 && !json_tree_is_true(action, "done") &&
            former->instances > 0 && rollout_target(now, part, count) < count &&
            !json_tree_is_true(deployment, "return")) {
            json_tree_set(app, "former", json_tree_copy(arena, before));
            json_tree_set(app, "part", json_tree_new_integer(arena, (int64_t)part));
            put_json(state, key, app);
        }
    }
    json_tree_set(entry, "definition", json_tree_new_bool(arena, sets_definition));
    json_tree_set(entry, "number", json_tree_new_bool(arena, sets_number));
}

// In 0.1.0, a deployment's entries did not say what they set, and also listed unchanged apps.
static bool complete_deployment(struct migrating *state, struct arena *arena,
                                struct json_tree *deployment)
{
    struct json_tree *entries = json_tree_new(arena, JSON_TREE_ARRAY, NULL);
    JSON_TREE_FOREACH (json_tree_get(deployment, "changed"), one) {
        if (json_tree_has(one, "number") || one->type != JSON_TREE_OBJECT)
            return false;
        const struct json_tree *action = find_last_action(deployment, json_tree_text(one, "id"));
        if (action == NULL)
            continue;
        json_tree_add(entries, json_tree_copy(arena, one));
        complete_entry(state, arena, deployment, entries->last, action);
    }
    if (json_tree_get(deployment, "changed")->count == 0)
        return false;
    json_tree_set(deployment, "changed", entries);
    return true;
}

// 0.4.0 stored only the user of a reservation that no app holds. The service learns the rest from
// the offers.
static void make_strays_of_seen_users(struct migrating *state)
{
    struct map strays = MAP_INIT; // key -> the user
    MAP_FOREACH (&state->records, entry) {
        const struct record_value *value = entry->value;
        if (!text_starts_with(entry->key, "seen-user/"))
            continue;
        const char *id = entry->key + strlen("seen-user/");
        const char *key = arena_printf(state->arena, "stray/%s", id);
        if (!map_has(&state->records, key))
            map_put(&strays, key, arena_strndup(state->arena, value->bytes, value->size));
        migrating_put(state, entry->key, NULL, 0);
    }
    MAP_FOREACH (&strays, entry) {
        struct json_tree *stray = doc_parse(
            state->arena, "{\"role\":\"*\",\"used\":true,\"doubted\":true,\"spare\":true}");
        json_tree_set(stray, "user", json_tree_new(state->arena, JSON_TREE_TEXT, entry->value));
        put_json(state, entry->key, stray);
    }
    map_free(&strays);
}

// A release that knew no strays may have given such a reservation to an app.
static void drop_claimed_strays(struct migrating *state)
{
    MAP_FOREACH (&state->records, entry)
        if (text_starts_with(entry->key, "stray/") &&
            map_has(&state->records,
                    arena_printf(state->arena, "reservation/%s", entry->key + strlen("stray/"))))
            migrating_put(state, entry->key, NULL, 0);
}

// Before 0.6.0, a restore did not note the newest version. So no change counts as made since.
static bool complete_restore(struct migrating *state, struct arena *arena, struct json_tree *json)
{
    (void)state;
    if (json->type != JSON_TREE_OBJECT || json_tree_has(json, "version"))
        return false;
    json_tree_set(json, "version", json_tree_new_integer(arena, INT64_MAX));
    return true;
}

static void make_format_2(struct migrating *state)
{
    change_each(state, "", unguard_images);
    change_each(state, "batch-page/", store_preempted_as_such);
    change_each(state, "deployment/", complete_deployment);
    change_each(state, "restored", complete_restore);
    make_strays_of_seen_users(state);
    drop_claimed_strays(state);
    // Until when 0.4.0 knew all tasks, and the compatibility level of 0.6.0.
    static const char *const obsolete[] = {"known", "origin"};
    for (size_t i = 0; i < ARRAY_COUNT(obsolete); i++)
        if (map_has(&state->records, obsolete[i]))
            migrating_put(state, obsolete[i], NULL, 0);
}

// ---- format 3, of 0.7.0 ----
//
// A stack had a journal, stack-past/ID/VERSION, with what each change replaced. Undoing the
// changes, newest first, gives the services of each release.

#define JOURNAL "stack-past"

struct conversion {
    struct migrating *state;
    struct arena *arena;
    const char *stack;
    struct json_tree *services; // id -> the stored app, as of the release that is being made
};

static const struct json_tree *read_or_null(struct conversion *c, const char *key)
{
    return read_json(c->state, c->arena, key) ?: json_tree_new(c->arena, JSON_TREE_NULL, NULL);
}

static bool is_service_of(const struct conversion *c, const char *id, const struct json_tree *app)
{
    const struct json_tree *labels = json_tree_get(json_tree_get(app, "definition"), "labels");
    return json_tree_has(labels, STACK_LABEL) && !json_tree_is_true(app, "removed") &&
           strcmp(id_parent(c->arena, id), c->stack) == 0;
}

// Returns the content of a release. Clears `*is_good` if a service of it was given up.
static struct json_tree *make_content(struct conversion *c, bool *is_good)
{
    struct json_tree *content = doc_object(c->arena);
    JSON_TREE_FOREACH (c->services, app) {
        const struct json_tree *definition = json_tree_get(app, "definition");
        const char *version = arena_printf(c->arena, "version%s/%lld", app->key,
                                           (long long)json_tree_integer(app, "version"));
        bool is_given_up = json_tree_is_true(app, "unfinished") ||
                           json_tree_is_true(read_or_null(c, version), "unfinished");
        struct json_tree *one = json_tree_copy(c->arena, app);
        json_tree_remove(one, "unfinished");
        if (json_tree_has(definition, "runOnce") && !is_given_up)
            json_tree_set(one, "stepDone", json_tree_new_bool(c->arena, true));
        JSON_TREE_FOREACH (read_or_null(c, arena_printf(c->arena, "digests%s", app->key)), digest)
            if (json_tree_integer(digest, "configured") == json_tree_integer(app, "configured"))
                doc_set_text(c->arena, one, "digest", json_tree_text(digest, "digest"));
        json_tree_set(content, app->key, one);
        *is_good &= !is_given_up;
    }
    return content;
}

// Takes the services back to before the entry, and returns what it had changed.
static struct json_tree *undo_entry(struct conversion *c, const struct json_tree *entry)
{
    struct json_tree *changes = doc_list(c->arena);
    JSON_TREE_FOREACH (json_tree_get(entry, "apps"), item) {
        const char *id = json_tree_text(item, "id");
        const struct json_tree *before = json_tree_get(item, "before");
        bool was_there = is_service_of(c, id, before), is_there = json_tree_has(c->services, id);
        if (!was_there && !is_there)
            continue;
        struct json_tree *change = doc_add_object(c->arena, changes);
        doc_set_text(c->arena, change, "service", strrchr(id, '/') + 1);
        doc_set_text(c->arena, change, "change",
                     !was_there ? "added"
                     : is_there ? "changed"
                                : "deleted");
        json_tree_remove(c->services, id);
        if (was_there)
            json_tree_set(c->services, id, json_tree_copy(c->arena, before));
    }
    return changes;
}

// Returns the stack's releases, the newest first. The service judges the newest one anew.
static struct json_tree *make_releases(struct conversion *c, const char *const *keys, size_t count)
{
    struct json_tree *releases = doc_list(c->arena);
    while (count > 0 && c->services->count > 0) {
        const struct json_tree *entry = read_or_null(c, keys[--count]);
        bool is_good = releases->count > 0;
        struct json_tree *content = make_content(c, &is_good), *changes = undo_entry(c, entry);
        if (changes->count == 0)
            continue;
        struct json_tree *one = doc_add_object(c->arena, releases);
        doc_set_text(c->arena, one, "action",
                     json_tree_has(entry, "rolledBackTo") ? "rollback" : "deploy");
        doc_set_text(c->arena, one, "state",
                     one == releases->first ? "deploying"
                     : is_good              ? "succeeded"
                                            : "failed");
        doc_set_text(c->arena, one, "deployment", "");
        json_tree_set(one, "version",
                      json_tree_new(c->arena, JSON_TREE_NUMBER, strrchr(keys[count], '/') + 1));
        json_tree_set(one, "restores",
                      json_tree_copy(c->arena, json_tree_get(entry, "rolledBackTo")));
        json_tree_set(one, "good", json_tree_new_bool(c->arena, is_good));
        json_tree_set(one, "changes", changes);
        if (one != releases->first)
            json_tree_set(one, "content", content);
    }
    return releases;
}

// Until here, `restores` is a version.
static void put_releases(struct conversion *c, const struct json_tree *releases)
{
    int64_t number = (int64_t)releases->count;
    JSON_TREE_FOREACH (releases, one) {
        int64_t target = number - 1;
        for (const struct json_tree *older = one->next; older != NULL;
             older = older->next, target--)
            if (json_tree_integer(older, "version") == json_tree_integer(one, "restores"))
                break;
        json_tree_set(one, "restores", json_tree_new_integer(c->arena, target));
        put_json(c->state,
                 arena_printf(c->arena, "release%s/%010lld", c->stack, (long long)number--), one);
    }
    if (releases->count > 0)
        put_json(c->state, arena_printf(c->arena, "stack%s", c->stack), doc_object(c->arena));
}

static int compare_keys(const void *left, const void *right)
{
    return strcmp(*(const char *const *)left, *(const char *const *)right);
}

// `keys` are those of the stack's journal and of its apps.
static void convert_stack(struct migrating *state, const char *stack, struct buf *keys)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct conversion c = {state, arena, stack, doc_object(arena)};
    const char **all = (const char **)(void *)keys->data;
    size_t count = keys->size / sizeof(*all), apps = 0;
    qsort(all, count, sizeof(*all), compare_keys);
    for (; apps < count && text_starts_with(all[apps], "app/"); apps++) {
        struct json_tree *app = read_json(state, arena, all[apps]);
        if (app != NULL && is_service_of(&c, all[apps] + strlen("app"), app))
            json_tree_set(c.services, all[apps] + strlen("app"), app);
    }
    put_releases(&c, make_releases(&c, all + apps, count - apps));
    for (size_t i = apps; i < count; i++)
        migrating_put(state, all[i], NULL, 0);
}

static void make_format_3(struct migrating *state)
{
    struct map groups = MAP_INIT; // id -> struct buf, with keys
    MAP_FOREACH (&state->records, entry) {
        if (!text_starts_with(entry->key, "app/") && !text_starts_with(entry->key, JOURNAL "/"))
            continue;
        const char *key = arena_strdup(state->arena, entry->key);
        const char *id = id_parent(state->arena, strchr(key, '/'));
        if (!map_has(&groups, id))
            map_put(&groups, id, arena_zalloc(state->arena, sizeof(struct buf)));
        buf_append(map_get(&groups, id), &key, sizeof(key));
    }
    MAP_FOREACH (&groups, entry) {
        convert_stack(state, entry->key, entry->value);
        buf_free(entry->value);
    }
    map_free(&groups);
}

static void (*const migrations[])(struct migrating *state) = {
    make_format_2,
    make_format_3,
};
static_assert(FORMAT_FIRST + ARRAY_COUNT(migrations) == SERVICE_FORMAT);

const struct format marathon_format = {FORMAT_KEY, SERVICE_FORMAT, migrations};
