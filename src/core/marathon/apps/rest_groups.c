// SPDX-License-Identifier: Apache-2.0
//
// /v2/groups. A PUT declares a group's contents: if it has a list of apps, pods or groups, then
// those that are not in the list are removed.

#include <math.h>
#include <string.h>

#include "marathon/apps/app_limits.h"
#include "marathon/apps/group.h"
#include "marathon/apps/rest_group_guards.h"
#include "marathon/apps/rest_rights.h"
#include "marathon/apps/show.h"
#include "marathon/definition/id.h"
#include "marathon/definition/maker.h"
#include "marathon/definition/pod.h"
#include "marathon/definition/runtime.h"
#include "marathon/instances/digests.h"
#include "model/image_report.h"

// ---- reading ----

// An app, a pod or a group, in the list of the group that directly contains it.
struct member {
    const char *id;
    const void *value;
    struct member *next;
    struct member *last; // set in the first of a list
};

// Built once for a response that shows many groups. Each map: a group's id -> its first member.
struct contents {
    struct map apps;   // the values are struct app, or its stored text
    struct map groups; // the values are struct app_group, or its dependencies
};

// `id` is not copied.
static void add_member(struct map *lists, const char *id, const void *value, struct arena *arena)
{
    if (strcmp(id, "/") == 0)
        return;
    const char *group = id_parent(arena, id);
    struct member *first = map_get(lists, group), *member = arena_alloc(arena, sizeof(*member));
    *member = (struct member){.id = id, .value = value, .last = member};
    if (first == NULL) {
        map_put(lists, group, member);
    } else {
        first->last->next = member;
        first->last = member;
    }
}

static void put_apps(struct rest_call *c, const struct contents *contents, const char *id,
                     unsigned what, struct json_writer *w)
{
    json_array_open(w);
    for (const struct member *at = map_get(&contents->apps, id); at != NULL; at = at->next) {
        const struct app *app = at->value;
        if (!app->current.spec.is_pod)
            ASKER_SHOW(c, app_user(app), show_app(app, what, w));
    }
    json_array_close(w);
}

// The parts of a group to show: all, unless ?embed= names some.
enum { GROUP_GROUPS = 1, GROUP_APPS = 2, GROUP_PODS = 4, GROUP_ALL = 7 };

static unsigned find_parts(const struct rest_call *c)
{
    unsigned parts = 0;
    size_t at = 0;
    for (const char *one; (one = rest_query_next(c, "embed", &at)) != NULL;)
        parts |= strcmp(one, "group.groups") == 0      ? GROUP_GROUPS
                 : text_starts_with(one, "group.apps") ? GROUP_APPS
                 : strcmp(one, "group.pods") == 0      ? GROUP_PODS
                                                       : 0;
    return parts != 0 ? parts : GROUP_ALL;
}

static void put_group(struct rest_call *c, const struct contents *contents, const char *id,
                      unsigned what, struct json_writer *w)
{
    const struct app_group *group = map_get(&c->marathon->apps->groups, id);
    unsigned parts = find_parts(c);
    json_object_open(w);
    if (map_has(&c->marathon->apps->enforcing, id))
        JSON_KEY_BOOL(w, "enforceRole", true);
    if (parts & GROUP_APPS) {
        JSON_KEY(w, "apps");
        put_apps(c, contents, id, what, w);
    }
    DOC_KEY_RAW(w, "dependencies", group != NULL ? group->dependencies : "[]");
    if (parts & GROUP_GROUPS) {
        DOC_OPEN_ARRAY(w, "groups");
        for (const struct member *at = map_get(&contents->groups, id); at != NULL; at = at->next)
            put_group(c, contents, at->id, what, w);
        json_array_close(w);
    }
    if (parts & GROUP_PODS) {
        DOC_OPEN_ARRAY(w, "pods");
        for (const struct member *at = map_get(&contents->apps, id); at != NULL; at = at->next)
            if (((const struct app *)at->value)->current.spec.is_pod)
                ASKER_SHOW(c, app_user(at->value), show_pod_status(at->value, w));
        json_array_close(w);
    }
    JSON_KEY_STRING(w, "id", id);
    DOC_KEY_TIME(w, "version", group != NULL ? group->version : c->marathon->last_version);
    json_object_close(w);
}

// ---- earlier versions ----

// Writes the apps, or the pods, that were directly in the group.
static void put_old(struct rest_call *c, const struct contents *contents, const char *id,
                    bool wants_pods, struct json_writer *w)
{
    json_array_open(w);
    for (const struct member *at = map_get(&contents->apps, id); at != NULL; at = at->next) {
        const Marathon__App *definition = app_parse(at->value, c->arena);
        if (definition == NULL)
            continue;
        bool is_pod = definition_is_pod(definition);
        size_t start = w->out->size;
        if (is_pod && wants_pods)
            shape_put(w, &shape_pod, pod_show(c->arena, definition), SHAPE_SHOWN);
        else if (!is_pod && !wants_pods)
            show_stored(app_find(c->marathon, definition->id), doc_parse(c->arena, at->value),
                        c->arena, w);
        asker_trim(c, definition_user(definition), start);
    }
    json_array_close(w);
}

static void put_old_group(struct rest_call *c, const struct contents *contents, const char *id,
                          const char *dependencies, int64_t version, struct json_writer *w)
{
    json_object_open(w);
    JSON_KEY(w, "apps");
    put_old(c, contents, id, false, w);
    DOC_KEY_RAW(w, "dependencies", dependencies != NULL ? dependencies : "[]");
    DOC_OPEN_ARRAY(w, "groups");
    for (const struct member *at = map_get(&contents->groups, id); at != NULL; at = at->next)
        put_old_group(c, contents, at->id, at->value, version, w);
    json_array_close(w);
    JSON_KEY(w, "pods");
    put_old(c, contents, id, true, w);
    bool is_given_up = false;
    for (const struct member *at = map_get(&contents->apps, id); at != NULL; at = at->next)
        is_given_up |= change_is_unfinished(c->marathon, at->id, at->value, c->arena);
    if (is_given_up)
        JSON_KEY_BOOL(w, "givenUp", true);
    JSON_KEY_STRING(w, "id", id);
    DOC_KEY_TIME(w, "version", version);
    json_object_close(w);
}

// Returns false after it has set an error response.
static bool find_state(struct rest_call *c, const char *time, int64_t *ret_version,
                       struct former_state *ret_state)
{
    if (marathon_parse_time(time, ret_version) < 0) {
        marathon_answer_error(c->answer, 422, "'%s' is not a valid version", time);
        return false;
    }
    if (history_find(c->marathon, c->id, *ret_version, c->arena, ret_state))
        return true;
    marathon_answer_error(c->answer, 404, "Group '%s' does not exist in version %s", c->id, time);
    return false;
}

static void look_back(struct rest_call *c)
{
    struct contents contents = {0};
    struct former_state state;
    struct json_writer w;
    int64_t version;
    if (!find_state(c, c->item, &version, &state))
        return;
    MAP_FOREACH (&state.apps, entry)
        add_member(&contents.apps, entry->key, entry->value, c->arena);
    MAP_FOREACH (&state.groups, entry)
        add_member(&contents.groups, entry->key, entry->value, c->arena);
    rest_open(c, &w);
    put_old_group(c, &contents, c->id, map_get(&state.groups, c->id), version, &w);
    map_free(&contents.apps);
    map_free(&contents.groups);
    former_state_free(&state);
}

static void look_now(struct rest_call *c)
{
    struct contents contents = {0};
    struct json_writer w;
    MAP_FOREACH (&c->marathon->apps->by_id, entry)
        if (!((const struct app *)entry->value)->is_removed)
            add_member(&contents.apps, entry->key, entry->value, c->arena);
    MAP_FOREACH (&c->marathon->apps->groups, entry)
        add_member(&contents.groups, entry->key, entry->value, c->arena);
    rest_open(c, &w);
    if (c->verb == NULL)
        put_group(c, &contents, c->id, rest_embedded(c), &w);
    else
        put_apps(c, &contents, c->id, rest_embedded(c), &w);
    map_free(&contents.apps);
    map_free(&contents.groups);
}

static void look(struct rest_call *c)
{
    const struct app_group *group = map_get(&c->marathon->apps->groups, c->id);
    struct json_writer w;
    if (c->verb != NULL && c->item != NULL) {
        look_back(c);
    } else if (c->verb == NULL || strcmp(c->verb, "apps") == 0) {
        look_now(c);
    } else {
        rest_open(c, &w);
        show_versions(c->marathon, c->id,
                      group != NULL ? group->version : c->marathon->last_version, &w);
    }
}

// ---- changing ----

#define NO_CHILD "Identifier is not child of '%s'. Hint: use relative paths."

struct wished_group {
    const char *id;
    const char *dependencies;            // JSON; NULL: unchanged
    const struct json_tree *given;       // those dependencies as the request has them; or NULL
    bool has_apps, has_pods, has_groups; // that list is given, and others are removed
};

static void add_change(struct group_wish *wish, struct change change)
{
    if (wish->count == wish->capacity) {
        wish->capacity = 2 * wish->capacity + 8;
        wish->changes = mem_realloc_array(wish->changes, wish->capacity, sizeof(*wish->changes));
    }
    wish->changes[wish->count++] = change;
}

static void wish_group(struct group_wish *wish, struct wished_group group)
{
    struct wished_group *kept = arena_alloc(wish->call->arena, sizeof(*kept));
    *kept = group;
    map_put(&wish->groups, group.id, kept);
    const struct app_group *present = map_get(&wish->call->marathon->apps->groups, group.id);
    const char *dependencies = group.dependencies != NULL ? group.dependencies
                               : present != NULL          ? present->dependencies
                                                          : "[]";
    map_put(&wish->dependencies, group.id, (void *)(uintptr_t)dependencies);
}

static bool add_group(struct group_wish *wish, const char *id, const struct json_tree *given,
                      const struct place *at)
{
    struct arena *arena = wish->call->arena;
    const struct json_tree *dependencies = json_tree_get(given, "dependencies");
    struct problems problems = {.arena = arena};
    struct place list = {.parent = at, .name = "dependencies"}, item = {.parent = &list};
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &text);
    json_array_open(&w);
    JSON_TREE_FOREACH (dependencies, one) {
        const char *resolved;
        struct error err;
        // Both "db" and "../db" name the group's neighbour. Marathon documents the second.
        if (one->type != JSON_TREE_TEXT)
            problem_add_type(&problems, &item, "jsstring");
        else if (id_resolve(arena, strstr(one->text, "..") != NULL ? id : id_parent(arena, id),
                            one->text, &resolved, &err) < 0)
            problem_add(&problems, &item, "%s", err.text);
        else
            json_string(&w, resolved);
        item.index++;
    }
    json_array_close(&w);
    if (rest_refuse(wish->call, &problems))
        return false;
    struct wished_group group = {
        .id = id,
        .dependencies =
            dependencies->type == JSON_TREE_NULL ? NULL : arena_strdup(arena, text.data),
        .given = dependencies,
        .has_apps = json_tree_get(given, "apps")->type == JSON_TREE_ARRAY,
        .has_pods = json_tree_get(given, "pods")->type == JSON_TREE_ARRAY,
        .has_groups = json_tree_get(given, "groups")->type == JSON_TREE_ARRAY,
    };
    wish_group(wish, group);
    return true;
}

static bool read_group(struct group_wish *wish, const char *id, struct json_tree *given,
                       const struct place *at);

// Whether a copy of an app may keep a role that its top group has forbidden since: the app has that
// role now, or the same request brings the rule, as a backup does.
static bool is_older_than_rule(const struct group_wish *wish, const char *top,
                               const struct json_tree *given)
{
    const struct marathon *m = wish->call->marathon;
    const char *role = json_tree_text(given, "role");
    if (!map_has(&m->apps->enforcing, top) || !json_tree_has(given, "version") || role[0] == '\0')
        return false;
    const struct app *app = app_find(m, json_tree_text(given, "id"));
    return app != NULL ? strcmp(app->current.spec.role, role) == 0 : map_has(&wish->enforcing, top);
}

static bool read_app(struct group_wish *wish, struct rest_update *update, bool is_pod,
                     struct change *ret_change)
{
    struct rest_call *c = wish->call;
    const char *top = arena_strndup(c->arena, update->base, 1 + strcspn(update->base + 1, "/"));
    bool is_exempt = is_older_than_rule(wish, top, update->given);
    if (is_exempt)
        map_remove(&c->marathon->apps->enforcing, top);
    bool is_read =
        is_pod ? rest_read_pod(c, update, ret_change) : rest_read_app(c, update, ret_change);
    if (is_exempt)
        map_put(&c->marathon->apps->enforcing, top, c->marathon);
    return is_read;
}

static bool read_apps(struct group_wish *wish, const char *id, const struct json_tree *apps,
                      bool are_pods, const struct place *at)
{
    struct place list = {.parent = at, .name = are_pods ? "pods" : "apps"};
    struct place item = {.parent = &list};
    if (apps->count > 0 && !app_limits_check_count(wish->call, wish->count + apps->count))
        return false;
    JSON_TREE_FOREACH (apps, one) {
        struct rest_update update = {.given = one, .base = id, .place = &item};
        struct change change;
        if (!read_app(wish, &update, are_pods, &change))
            return false;
        if (map_put(&wish->kept, change.id, wish) != NULL) {
            marathon_answer_error(wish->call->answer, 422, "'%s' is given twice", change.id);
            return false;
        }
        struct problems problems = {.arena = wish->call->arena};
        if (strcmp(id_parent(wish->call->arena, change.id), id) != 0)
            problem_add_member(&problems, &item, "id", NO_CHILD, id);
        if (rest_refuse(wish->call, &problems))
            return false;
        add_change(wish, change);
        item.index++;
    }
    return true;
}

static bool read_groups(struct group_wish *wish, const char *id, const struct json_tree *groups,
                        const struct place *at)
{
    struct place list = {.parent = at, .name = "groups"}, item = {.parent = &list};
    JSON_TREE_FOREACH (groups, one) {
        struct problems problems = {.arena = wish->call->arena};
        const char *own = "";
        struct error err;
        const char *text = json_tree_text(one, "id");
        if (text[0] == '\0')
            problem_add_member(&problems, &item, "id", "error.path.missing");
        else if (id_resolve(wish->call->arena, id, text, &own, &err) < 0)
            problem_add_member(&problems, &item, "id", "%s", err.text);
        else if (strcmp(own, "/") == 0 || strcmp(id_parent(wish->call->arena, own), id) != 0)
            problem_add_member(&problems, &item, "id", NO_CHILD, id);
        if (rest_refuse(wish->call, &problems))
            return false;
        if (!read_group(wish, own, one, &item))
            return false;
        item.index++;
    }
    return true;
}

// Returns whether a given list of groups omits this group, or one of its ancestors.
static bool is_left_out(const struct group_wish *wish, const char *id)
{
    while (strcmp(id, "/") != 0) {
        const char *around = id_parent(wish->call->arena, id);
        const struct wished_group *group = map_get(&wish->groups, around);
        if (group != NULL && group->has_groups && !map_has(&wish->groups, id))
            return true;
        id = around;
    }
    return false;
}

static bool will_exist(const struct group_wish *wish, const char *id)
{
    const struct marathon *m = wish->call->marathon;
    if (map_has(&wish->kept, id) || map_has(&wish->groups, id))
        return true;
    if (app_find(m, id) == NULL)
        return group_exists(m, id) && !is_left_out(wish, id);
    for (size_t i = 0; i < wish->count; i++)
        if (wish->changes[i].definition == NULL && strcmp(wish->changes[i].id, id) == 0)
            return false;
    return true;
}

// If nothing is at a group's dependency "../b/x", it is tried from the group's parent, as an app's
// is. Call this when all changes are known.
static void find_dependencies(struct group_wish *wish, struct wished_group *group)
{
    struct arena *arena = wish->call->arena;
    if (group->dependencies == NULL || group->given == NULL)
        return;
    struct json_tree *ids = doc_parse(arena, group->dependencies), *found = doc_list(arena);
    const struct json_tree *given = group->given->first;
    for (const struct json_tree *one = ids->first; one != NULL; one = one->next) {
        const char *other;
        bool is_other =
            !will_exist(wish, one->text) &&
            id_resolve(arena, id_parent(arena, group->id), given->text, &other, NULL) == 0 &&
            will_exist(wish, other) && !id_is_in(group->id, other);
        json_tree_add(found, doc_text(arena, is_other ? other : one->text));
        given = given->next;
    }
    AUTO_FREE char *text = doc_print(found);
    group->dependencies = arena_strdup(arena, text);
    map_put(&wish->dependencies, group->id, TEXT(group->dependencies));
}

// Removes the apps and pods that the given lists omit.
static void remove_rest(struct group_wish *wish)
{
    struct arena *arena = wish->call->arena;
    MAP_FOREACH (&wish->call->marathon->apps->by_id, entry) {
        const struct app *app = entry->value;
        if (app->is_removed || map_has(&wish->kept, app->id))
            continue;
        const char *parent = id_parent(arena, app->id);
        const struct wished_group *group = map_get(&wish->groups, parent);
        if ((group != NULL && (app->current.spec.is_pod ? group->has_pods : group->has_apps)) ||
            is_left_out(wish, parent))
            add_change(wish, (struct change){.id = arena_strdup(arena, app->id)});
    }
}

static bool read_group(struct group_wish *wish, const char *id, struct json_tree *given,
                       const struct place *at)
{
    const struct json_tree *apps = json_tree_get(given, "apps");
    const struct json_tree *pods = json_tree_get(given, "pods");
    const struct json_tree *groups = json_tree_get(given, "groups");
    struct problems problems = {.arena = wish->call->arena};
    problem_expect(&problems, at, given, JSON_TREE_OBJECT);
    bool is_top = strcmp(id, "/") != 0 && strchr(id + 1, '/') == NULL;
    if (json_tree_is_true(given, "enforceRole") && !is_top)
        problem_add_member(&problems, at, "enforceRole", "is for groups right below '/'");
    if (rest_refuse(wish->call, &problems))
        return false;
    if (json_tree_is_true(given, "enforceRole") && asker_is_member(wish->call))
        return asker_refuse(wish->call, "set 'enforceRole'");
    guard_note_unknown(wish, id, given);
    // The rule takes effect at once, for the apps in this request. A failed change undoes it.
    bool is_on = json_tree_is_true(given, "enforceRole");
    if (is_top && json_tree_get(given, "enforceRole")->type == JSON_TREE_BOOL &&
        map_has(&wish->call->marathon->apps->enforcing, id) != is_on) {
        if (map_has(&wish->enforcing, id)) // the group is given twice, and returns to its rule
            map_remove(&wish->enforcing, id);
        else
            map_put(&wish->enforcing, id, wish);
        group_enforce_role(wish->call->marathon, id, is_on);
    }
    return add_group(wish, id, given, at) && read_apps(wish, id, apps, false, at) &&
           read_apps(wish, id, pods, true, at) && read_groups(wish, id, groups, at);
}

// Multiplies the instances of all apps in the group by `factor`.
static bool scale(struct group_wish *wish, const char *id, double factor)
{
    struct rest_call *c = wish->call;
    if (!(factor >= 0 && factor <= 1000)) {
        marathon_answer_error(c->answer, 422, "scaleBy must be between 0 and 1000");
        return false;
    }
    MAP_FOREACH (&c->marathon->apps->by_id, entry) {
        const struct app *app = entry->value;
        if (app->is_removed || !id_is_in(app->id, id) || app->current.spec.is_daemon)
            continue;
        struct change change = {.id = arena_strdup(c->arena, app->id),
                                .definition = definition_copy(c->arena, app->current.definition),
                                .is_scaling = true};
        change.definition->instances = (int64_t)ceil((double)app->current.spec.instances * factor);
        struct problems problems = {.arena = c->arena};
        struct place place = {.name = app->id + 1};
        definition_check_number(&problems, change.definition, &place);
        if (rest_refuse(c, &problems))
            return false;
        add_change(wish, change);
    }
    return true;
}

static void keep_groups(const struct group_wish *wish)
{
    struct marathon *m = wish->call->marathon;
    MAP_FOREACH (&m->apps->groups, entry)
        if (is_left_out(wish, entry->key))
            group_drop(m, entry->value);
    MAP_FOREACH (&wish->groups, entry) {
        const struct wished_group *wished = entry->value;
        struct app_group *group = group_add(m, wished->id);
        if (group == NULL)
            continue;
        if (wished->dependencies != NULL)
            group_set_dependencies(m, group, wished->dependencies);
        marathon_keep(m, &stored_group, group->id);
    }
}

// A service that was deleted since has lost its digest, and takes that of another with its image.
static void share_digests(struct group_wish *wish)
{
    struct map digests = MAP_INIT;
    for (int pass = 0; pass < 2; pass++) {
        for (size_t i = 0; i < wish->count; i++) {
            struct change *one = &wish->changes[i];
            if (one->definition == NULL || !definition_is_of_stack(one->definition) ||
                !runtime_has_tag(one->definition->container))
                continue;
            const char *key =
                arena_printf(wish->call->arena, "%s %s", id_parent(wish->call->arena, one->id),
                             one->definition->container->docker->image);
            if (one->digest != NULL)
                map_put(&digests, key, TEXT(one->digest));
            else
                one->digest = map_get(&digests, key);
        }
    }
    map_free(&digests);
}

// Restores the group's contents to the version `time`. Apps that exist keep their numbers.
static bool roll_back(struct group_wish *wish, const char *time)
{
    struct rest_call *c = wish->call;
    struct former_state state;
    int64_t version;
    if (!find_state(c, time, &version, &state))
        return false;
    MAP_FOREACH (&state.apps, entry) {
        struct change change = {.id = arena_strdup(c->arena, entry->key),
                                .definition = app_parse(entry->value, c->arena)};
        const struct app *app = app_find(c->marathon, change.id);
        if (change.definition != NULL && app != NULL) {
            int64_t configured = json_tree_integer(doc_parse(c->arena, entry->value), "configured");
            change.digest = arena_strdup(c->arena, app_digest(app, configured));
            if (!app_runs_once(app))
                plan_set_number(change.definition, app->current.spec.instances, c->arena);
        }
        // An old migration may fail on a newer schema, or damage it.
        change.skips_step = change.definition != NULL && change.definition->run_once != NULL &&
                            definition_is_of_stack(change.definition) &&
                            !change_is_unfinished(c->marathon, change.id, entry->value, c->arena);
        add_change(wish, change);
    }
    MAP_FOREACH (&c->marathon->apps->by_id, entry) {
        const struct app *app = entry->value;
        if (!app->is_removed && id_is_in(app->id, c->id) && !map_has(&state.apps, app->id))
            add_change(wish, (struct change){.id = arena_strdup(c->arena, app->id)});
    }
    share_digests(wish);
    map_put(&state.groups, c->id,
            map_has(&state.groups, c->id) ? map_get(&state.groups, c->id)
                                          : arena_strdup(c->arena, "[]"));
    MAP_FOREACH (&state.groups, entry) {
        struct wished_group group = {.id = arena_strdup(c->arena, entry->key),
                                     .dependencies = entry->value,
                                     .has_groups = true};
        wish_group(wish, group);
    }
    former_state_free(&state);
    return true;
}

static bool names_members(const struct json_tree *given)
{
    return json_tree_get(given, "apps")->count > 0 || json_tree_get(given, "pods")->count > 0 ||
           json_tree_get(given, "groups")->count > 0;
}

// Gives each app the digest that `imageDigests` has for its id, or else for its image's name.
static bool read_digests(struct group_wish *wish, const struct json_tree *digests)
{
    JSON_TREE_FOREACH (digests, one) {
        if (one->key == NULL || !image_is_digest(one->text)) {
            answer_invalid(
                wish->call->answer,
                "'imageDigests' must map names of images to sha256: and 64 hexadecimal digits");
            return false;
        }
    }
    for (size_t i = 0; digests->count > 0 && i < wish->count; i++) {
        struct change *change = &wish->changes[i];
        if (change->definition == NULL || !runtime_has_tag(change->definition->container))
            continue;
        const char *image = change->definition->container->docker->image;
        change->digest =
            json_tree_get(digests, json_tree_has(digests, change->id) ? change->id : image)->text;
        change->has_new_digest = change->digest != NULL;
    }
    return true;
}

static bool read_wish(struct group_wish *wish, struct json_tree *given, const char *id)
{
    struct place root = {0};
    if (json_tree_get(given, "scaleBy")->type != JSON_TREE_NULL) {
        struct problems problems = {.arena = wish->call->arena};
        problem_expect(&problems, &(struct place){.name = "scaleBy"},
                       json_tree_get(given, "scaleBy"), JSON_TREE_NUMBER);
        if (rest_refuse(wish->call, &problems))
            return false;
        guard_note_unknown(wish, id, given);
        if (!names_members(given))
            return scale(wish, id, json_tree_number(given, "scaleBy"));
        answer_invalid(wish->call->answer, "'scaleBy' scales the whole group: leave out 'apps', "
                                           "'pods' and 'groups'");
        return false;
    }
    if (json_tree_get(given, "version")->type == JSON_TREE_TEXT &&
        given->count == 1U + (json_tree_get(given, "id")->type == JSON_TREE_TEXT))
        return roll_back(wish, json_tree_text(given, "version")) && guard_volumes(wish);
    if (!read_group(wish, id, given, &root) ||
        !read_digests(wish, json_tree_get(given, "imageDigests")))
        return false;
    remove_rest(wish);
    MAP_FOREACH (&wish->groups, entry)
        find_dependencies(wish, entry->value);
    return !json_tree_has(given, "version") || guard_volumes(wish);
}

// Takes {"enforceRole": true or false} for a top-level group.
static void patch_group(struct rest_call *c)
{
    if (asker_is_member(c)) {
        asker_refuse(c, "set 'enforceRole'");
        return;
    }
    struct json_tree *given = rest_body(c);
    if (given == NULL)
        return;
    if (json_tree_get(given, "enforceRole")->type != JSON_TREE_BOOL || strcmp(c->id, "/") == 0 ||
        strchr(c->id + 1, '/') != NULL) {
        marathon_answer_error(
            c->answer, 422,
            "PATCH takes {\"enforceRole\": true or false}, for groups right below "
            "'/'");
        return;
    }
    group_enforce_role(c->marathon, c->id, json_tree_is_true(given, "enforceRole"));
    c->answer->status = 200;
}

static void change_group(struct rest_call *c, bool is_new)
{
    struct json_tree *given = rest_body(c);
    struct group_wish wish = {.call = c};
    const char *id = c->id;
    struct error err;
    if (given == NULL)
        return;
    const char *text = json_tree_text(given, "id");
    if (text[0] != '\0' && (is_new || strcmp(c->id, "/") == 0) &&
        id_resolve(c->arena, c->id, text, &id, &err) < 0) {
        marathon_answer_error(c->answer, 422, "'%s': the id %s", text, err.text);
        return;
    }
    if (is_new && strcmp(id, "/") != 0 && group_exists(c->marathon, id)) {
        marathon_answer_error(c->answer, 409,
                              "Group %s is already created. Use PUT to change this "
                              "group.",
                              id);
        return;
    }
    c->id = id;
    if (!guard_own_id(&wish, text, is_new) || !rights_check_group(c, id))
        return;
    if (app_find(c->marathon, id) != NULL && is_new)
        marathon_answer_error(c->answer, 409, "An app with the path %s already exists.", id);
    else if (app_find(c->marathon, id) != NULL)
        answer_invalid(c->answer, "Groups and Applications may not have the same identifier.");
    else if (read_wish(&wish, given, id) && guard_losses(&wish, text) &&
             rest_change(c, wish.changes, wish.count, &wish.dependencies)) {
        keep_groups(&wish);
        MAP_FOREACH (&wish.groups, entry)
            warn_of_group(c, entry->key);
        if (is_new) {
            c->answer->status = 201;
            c->answer->location = mem_printf("/v2/groups%s", id);
        }
    } else {
        MAP_FOREACH (&wish.enforcing, entry) // undo
            group_enforce_role(c->marathon, entry->key,
                               !map_has(&c->marathon->apps->enforcing, entry->key));
    }
    map_free(&wish.enforcing);
    map_free(&wish.kept);
    map_free(&wish.dependencies);
    mem_free(wish.changes);
    map_free(&wish.groups);
}

static void delete_group(struct rest_call *c)
{
    struct group_wish wish = {.call = c};
    if (!rights_check_group(c, c->id))
        return;
    MAP_FOREACH (&c->marathon->apps->by_id, entry) {
        const struct app *app = entry->value;
        if (!app->is_removed && id_is_in(app->id, c->id))
            add_change(&wish, (struct change){.id = arena_strdup(c->arena, app->id)});
    }
    if (rest_change(c, wish.changes, wish.count, NULL))
        group_remove(c->marathon, c->id);
    mem_free(wish.changes);
}

void rest_groups(struct rest_call *c)
{
    bool is_there = group_exists(c->marathon, c->id);
    if (!app_limits_check_body(c))
        return;
    if (c->verb != NULL && !rest_is(c, "GET"))
        rest_refuse_method(c, "GET");
    else if (rest_is(c, "POST"))
        change_group(c, true);
    else if (rest_is(c, "PUT"))
        change_group(c, false);
    else if (!is_there)
        marathon_answer_error(c->answer, 404, "Group '%s' does not exist", c->id);
    else if (rest_is_get(c))
        look(c);
    else if (rest_is(c, "DELETE"))
        delete_group(c);
    else if (rest_is(c, "PATCH"))
        patch_group(c);
    else
        rest_refuse_method(c, "GET, POST, PUT, PATCH, DELETE");
}
