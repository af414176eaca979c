// SPDX-License-Identifier: Apache-2.0
//
// /v2/apps.

#include <string.h>

#include "marathon/apps/app_limits.h"
#include "marathon/apps/rest_change.h"
#include "marathon/apps/rest_rights.h"
#include "marathon/apps/rest_rollout.h"
#include "marathon/apps/show.h"
#include "marathon/definition/id.h"
#include "marathon/definition/runtime.h"
#include "marathon/definition/selector.h"
#include "marathon/instances/digests.h"
#include "marathon/scheduler/secret_use.h"
#include "marathon/state/asker.h"
#include "marathon/state/event.h"
#include "model/image_report.h"
#include "model/stack_label.h"

// ---- reading ----

// Applies the query's filters. Returns false after it has set an error response.
static bool is_wanted(struct rest_call *c, const struct app *app, bool *ret_is_wanted)
{
    const char *cmd = rest_query(c, "cmd"), *id = rest_query(c, "id");
    const char *selector = rest_query(c, "label");
    struct error err;
    bool matches = true;
    bool selects_hidden = doc_filled(selector) != NULL && strcmp(selector, STACK_LABEL) != 0;
    if (!asker_reads(c, app_user(app)) && (doc_filled(cmd) != NULL || selects_hidden)) {
        *ret_is_wanted = false; // a search would tell what the outline hides
        return true;
    }
    if (selector != NULL && selector[0] != '\0' &&
        selector_matches(selector, app->current.definition->labels,
                         app->current.definition->n_labels, &matches, &err) < 0) {
        marathon_answer_error(c->answer, 422, "%s", err.text);
        return false;
    }
    *ret_is_wanted =
        matches && !app->is_removed && !app->current.spec.is_pod &&
        (id == NULL || strcasestr(app->id, id) != NULL) &&
        (cmd == NULL ||
         strcasestr(app->current.definition->cmd != NULL ? app->current.definition->cmd : "",
                    cmd) != NULL);
    return true;
}

static void list(struct rest_call *c)
{
    unsigned what = rest_embedded(c);
    struct json_writer w;
    rest_open_object(c, &w);
    json_key(&w, c->is_group ? "*" : "apps");
    json_array_open(&w);
    MAP_FOREACH (&c->marathon->apps->by_id, entry) {
        const struct app *app = entry->value;
        bool is_shown;
        if (!is_wanted(c, app, &is_shown))
            return;
        if (is_shown && (!c->is_group || (id_is_in(app->id, c->id) && strcmp(app->id, c->id) != 0)))
            ASKER_SHOW(c, app_user(app), show_app(app, what, &w));
    }
    json_array_close(&w);
    json_object_close(&w);
    if (!c->is_group)
        warn_of_orphans(c);
}

static void look(struct rest_call *c)
{
    const struct app *app = rest_find_app(c, c->id);
    struct json_writer w;
    if (app == NULL)
        return;
    rest_open_object(c, &w);
    JSON_KEY(&w, "app");
    ASKER_SHOW(c, app_user(app), show_app(app, rest_embedded(c) | SHOW_TASKS | SHOW_FAILURE, &w));
    json_object_close(&w);
    rest_add_rollout(c, app);
    warn_of_kept_unknown(c, app);
    warn_of_app(c, app);
    for (const char *at = app->id; at[1] != '\0'; at = id_parent(c->arena, at))
        warn_of_group(c, at);
}

static void look_at_versions(struct rest_call *c)
{
    const struct app *app = rest_find_app(c, c->id);
    struct json_writer w;
    if (app == NULL)
        return;
    if (!rest_is(c, "GET")) {
        rest_refuse_method(c, "GET");
    } else if (c->item == NULL) {
        rest_open_object(c, &w);
        JSON_KEY(&w, "versions");
        show_app_versions(app, rest_is_set(c, "skipUnfinished", false), &w);
        json_object_close(&w);
    } else {
        rest_show_version(c, app);
    }
}

// ---- changing ----

static void create(struct rest_call *c)
{
    struct place root = {0};
    struct rest_update update = {.base = "/", .place = &root};
    struct change change;
    update.given = rest_body(c);
    if (update.given == NULL || !rest_read_app(c, &update, &change))
        return;
    if (app_find(c->marathon, change.id) != NULL) {
        marathon_answer_error(c->answer, 409, "An app with id [%s] already exists.", change.id);
        return;
    }
    if (!rest_change(c, &change, 1, NULL))
        return;
    struct json_writer w;
    rest_open(c, &w);
    show_app(app_find(c->marathon, change.id), SHOW_TASKS, &w);
    c->answer->status = 201;
    c->answer->location = mem_printf("/v2/apps%s", change.id);
}

static void update_one(struct rest_call *c)
{
    struct place root = {0};
    struct change change;
    bool is_new = app_find(c->marathon, c->id) == NULL, is_patch = rest_is(c, "PATCH");
    if (is_new && is_patch) {
        rest_find_app(c, c->id);
        return;
    }
    struct rest_update update = {
        .id = c->id,
        .is_partial = is_patch || rest_is_set(c, "partialUpdate", true),
        .place = &root,
    };
    update.given = rest_body(c);
    if (update.given == NULL || !rest_read_app(c, &update, &change))
        return;
    const char *text = json_tree_text(update.given, "id"), *own;
    if (text[0] != '\0' &&
        (id_resolve(c->arena, "/", text, &own, NULL) < 0 || !text_ends_with(c->id, own)))
        rest_warn(c, "%s: the path's id counts, and the id '%.300s' in the body does not", c->id,
                  text);
    if (!rest_change(c, &change, 1, NULL))
        return;
    if (is_new) {
        c->answer->status = 201;
        c->answer->location = mem_printf("/v2/apps%s", c->id);
    }
}

static void update_many(struct rest_call *c)
{
    struct json_tree *given = rest_body(c);
    struct place root = {0}, item = {.parent = &root};
    if (given == NULL)
        return;
    struct problems problems = {.arena = c->arena};
    problem_expect(&problems, &root, given, JSON_TREE_ARRAY);
    if (rest_refuse(c, &problems) || !app_limits_check_count(c, given->count))
        return;
    struct change *changes = arena_calloc(c->arena, given->count + 1, sizeof(*changes));
    struct map seen = MAP_INIT;
    size_t count = 0;
    bool is_good = true;
    JSON_TREE_FOREACH (given, one) {
        struct rest_update update = {
            .given = one,
            .base = "/",
            .is_partial = rest_is(c, "PATCH") || rest_is_set(c, "partialUpdate", true),
            .place = &item,
        };
        is_good = rest_read_app(c, &update, &changes[count]);
        if (is_good && rest_is(c, "PATCH"))
            is_good = rest_find_app(c, changes[count].id) != NULL;
        if (is_good && map_put(&seen, changes[count].id, c) != NULL) {
            marathon_answer_error(c->answer, 422, "App '%s' is given twice", changes[count].id);
            is_good = false;
        }
        if (!is_good)
            break;
        count++;
        item.index++;
    }
    map_free(&seen);
    if (is_good)
        rest_change(c, changes, count, NULL);
}

// Returns false after it has set an error response.
static bool choose_digest(struct rest_call *c, const struct app *app, struct change *change)
{
    const char *given = doc_filled(rest_query(c, "imageDigest"));
    if (given != NULL &&
        (!image_is_digest(given) || !runtime_has_tag(change->definition->container))) {
        marathon_answer_error(
            c->answer, 422,
            "'imageDigest' takes sha256: and 64 hexadecimal digits, for an image with a tag");
        return false;
    }
    change->has_new_digest = given != NULL;
    change->digest = given;
    if (given == NULL && rest_is_set(c, "keepImage", false))
        change->digest = arena_strdup(c->arena, app_digest(app, app->current.configured_at));
    return true;
}

static void restart_or_delete(struct rest_call *c, bool is_restart)
{
    const struct app *app = rest_find_app(c, c->id);
    if (app == NULL)
        return;
    struct change change = {.id = arena_strdup(c->arena, app->id), .is_restart = is_restart};
    if (is_restart)
        change.definition = definition_copy(c->arena, app->current.definition);
    if (!rights_check_changes(c, &change, 1) || (is_restart && !choose_digest(c, app, &change)))
        return;
    if (is_restart && !secrets_check_use(c, (const Marathon__App *[]){change.definition}, 1))
        return;
    struct change_set set = {
        .arena = c->arena,
        .changes = &change,
        .count = 1,
        .member = asker_member(c),
        .author = c->request->login,
        .is_forced = rest_is_set(c, "force", !is_restart),
        .is_dry = rest_is_preview(c),
        .shows_changes = rest_embeds_changes(c),
    };
    if (change_make(c->marathon, &set, c->answer) && !is_restart) {
        struct event e;
        event_open(c->marathon, &e, "app_terminated_event");
        JSON_KEY_STRING(&e.w, "appId", change.id);
        event_close(&e);
    }
}

void rest_apps(struct rest_call *c)
{
    bool is_list = strcmp(c->id, "/") == 0 && c->verb == NULL;
    if (!app_limits_check_body(c))
        return;
    if (c->verb != NULL && strcmp(c->verb, "tasks") == 0)
        rest_app_tasks(c);
    else if (c->verb != NULL && strcmp(c->verb, "versions") == 0)
        look_at_versions(c);
    else if (c->verb != NULL)
        if (rest_is(c, "POST"))
            restart_or_delete(c, true);
        else
            rest_refuse_method(c, "POST");
    else if (rest_is_get(c))
        if (is_list || c->is_group)
            list(c);
        else
            look(c);
    else if (c->is_group)
        rest_refuse_method(c, "GET");
    else if (rest_is(c, "PUT") || rest_is(c, "PATCH"))
        if (is_list)
            update_many(c);
        else
            update_one(c);
    else if (rest_is(c, "POST") && is_list)
        create(c);
    else if (rest_is(c, "DELETE") && !is_list)
        restart_or_delete(c, false);
    else
        rest_refuse_method(c, is_list ? "GET, POST, PUT, PATCH" : "GET, PUT, PATCH, DELETE");
}
