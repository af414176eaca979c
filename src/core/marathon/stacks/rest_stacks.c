// SPDX-License-Identifier: Apache-2.0
//
// /v2/stacks. A change is checked as a dry run, and then becomes the stack's pending release.

#include <inttypes.h>
#include <sys/param.h>

#include "marathon/apps/app_limits.h"
#include "marathon/apps/census.h"
#include "marathon/stacks/stack.h"
#include "marathon/state/asker.h"
#include "proto/marathon_requests.shape.h"

enum { WAIT_MAX_S = 30, MESSAGE_SIZE_MAX = 500, WATCH_MAX_S = 86400 };

// ---- reading ----

// Returns false after it has answered 400. An absent parameter leaves `*ret_value` as it is.
static bool read_number(struct rest_call *c, const char *name, int64_t most, int64_t *ret_value)
{
    const char *text = rest_query(c, name);
    if (text == NULL ||
        (text_parse_i64(text, ret_value, NULL) == 0 && *ret_value >= 0 && *ret_value <= most))
        return true;
    marathon_answer_error(c->answer, 400, "'%s' must be a number from 0 to %" PRId64, name, most);
    return false;
}

// Lets the request wait for news of the stack, as long as its `wait` allows, and at most `most_ms`.
static void await(struct rest_call *c, int64_t wait_s, int64_t most_ms)
{
    c->answer->wait_ns = MIN(wait_s * NS_PER_S - c->request->waited_ns, most_ms * NS_PER_MS);
    if (c->answer->wait_ns > 0)
        c->answer->awaited = mem_strdup(c->id);
}

static void look_at_release(struct rest_call *c, const struct stack *s, const char *item)
{
    int64_t number = 0, wait_s = 0;
    struct json_writer w;
    if (!read_number(c, "wait", WAIT_MAX_S, &wait_s))
        return;
    const struct release *r =
        text_parse_i64(item, &number, NULL) == 0 ? stack_find_release(s, number) : NULL;
    if (r == NULL) {
        marathon_answer_error(c->answer, 404, "The stack %s has no release %s", s->id, item);
        return;
    }
    rest_open(c, &w);
    show_release(r, asker_reads(c, s->user), &w);
    if (text_is_equal(rest_query(c, "state"), release_state_names[r->state]))
        await(c, wait_s, WAIT_MAX_S * 1000);
}

static void look_at_service(struct rest_call *c, const struct stack *s, const char *item)
{
    static const char *const names[] = {"ready", "pending", "failed"};
    struct app *app = map_get(&s->services, arena_printf(c->arena, "%s/%s", s->id, item));
    const char *since = rest_query(c, "since");
    struct terms terms = {.is_alone = true};
    int64_t wait_s = 0, watch_s = WATCH_DEFAULT;
    struct json_writer w;
    if (app == NULL || app->is_removed) {
        marathon_answer_error(c->answer, 404, "The stack %s has no service %s", s->id, item);
        return;
    }
    if (!asker_reads(c, app_user(app))) {
        asker_refuse(c, "read the state of '%s'", app->id);
        return;
    }
    if (!read_number(c, "wait", WAIT_MAX_S, &wait_s) ||
        !read_number(c, "watch", WATCH_MAX_S, &watch_s))
        return;
    if (since == NULL || marathon_parse_time(since, &terms.since) < 0)
        terms.since = app->current.time;
    terms.begun_at = terms.since;
    terms.watch_ms = watch_s != WATCH_DEFAULT ? watch_s * 1000 : WATCH_DEFAULT;
    const struct verdict verdict = service_judge(app, &terms, c->arena);
    rest_open_object(c, &w);
    JSON_KEY_STRING(&w, "state", names[verdict.kind]);
    DOC_KEY_OPTIONAL(&w, "reason", verdict.reason);
    JSON_KEY_BOOL(&w, "isBehind", app_census(app).old > 0);
    json_object_close(&w);
    if (verdict.kind == VERDICT_PENDING)
        await(c, wait_s, verdict.look_ms);
}

static void list(struct rest_call *c)
{
    struct json_writer w;
    rest_open_object(c, &w);
    DOC_OPEN_ARRAY(&w, "stacks");
    MAP_FOREACH (&c->marathon->stacks->by_id, entry)
        if (stack_has_services(entry->value))
            show_stack(c, entry->value, 1, &w);
    json_array_close(&w);
    json_object_close(&w);
}

// ---- what each action takes from its request ----

static const struct json_tree *read_deploy(struct rest_call *c, struct release *r)
{
    struct problems problems = {.arena = c->arena};
    struct json_tree *given = app_limits_check_body(c) ? rest_body(c) : NULL;
    if (given == NULL)
        return NULL;
    struct json_tree *options = json_tree_copy(c->arena, given);
    json_tree_remove(options, "apps"); // release_plan reads them
    const Marathon__StackDeploy *deploy =
        shape_read(&problems, &shape_stack_deploy, options, &(struct place){0});
    problem_expect(&problems, &(struct place){.name = "apps"}, json_tree_get(given, "apps"),
                   JSON_TREE_ARRAY);
    if (deploy != NULL && deploy->message != NULL && strlen(deploy->message) > MESSAGE_SIZE_MAX)
        problem_add_member(&problems, NULL, "message", "may have %d bytes", MESSAGE_SIZE_MAX);
    if (rest_refuse(c, &problems) || deploy == NULL)
        return NULL;
    r->body = doc_print(given);
    r->message = arena_strdup(r->arena, doc_filled(deploy->message));
    r->rolls_back = deploy->rollback_on_failure;
    r->watch_ms = deploy->has_watch_seconds ? deploy->watch_seconds * 1000 : WATCH_DEFAULT;
    JSON_TREE_FOREACH (json_tree_get(given, "keep"), id)
        if (map_has(&r->stack->services, id->text) && !doc_has_text(r->kept, id->text))
            json_tree_add(r->kept, json_tree_copy(r->arena, id));
    return given;
}

static bool read_rollback(struct rest_call *c, struct release *r)
{
    const struct stack *s = r->stack;
    if (!read_number(c, "to", INT64_MAX, &r->restores))
        return false;
    const struct release *target =
        rest_query(c, "to") != NULL ? stack_find_release(s, r->restores) : stack_find_rollback(s);
    if (target != NULL && release_has_content(target)) {
        r->restores = target->number;
        return true;
    }
    if (rest_query(c, "to") != NULL)
        marathon_answer_error(c->answer, 404,
                              "The stack %s keeps no definitions of a release %" PRId64, s->id,
                              r->restores);
    else
        marathon_answer_error(c->answer, 404,
                              "%s has no earlier deploy that has succeeded. Deploy an earlier "
                              "file, or roll back single services",
                              s->id);
    return false;
}

// A restart or a start would lose a pending deploy, or the rollback of one that fails.
static bool check_start(struct rest_call *c, const struct stack *s)
{
    const struct release *other = stack_pending(s) ?: stack_active(s);
    if (other == NULL || other->state > RELEASE_DEPLOYING || other->action > ACTION_EDIT ||
        rest_is_set(c, "force", false))
        return true;
    marathon_answer_error(c->answer, 409,
                          "Release %" PRId64 " of %s is in progress. Wait for it, or add --force",
                          other->number, s->id);
    return false;
}

// ---- changing ----

// Returns false after it has answered. The warnings come again when the release is applied.
static bool check(struct rest_call *c, struct release *r, const struct json_tree *request)
{
    struct rest_call trial = *c;
    struct change_set set = {.is_dry = true};
    trial.warnings = NULL;
    if (!release_plan(&trial, r, &set))
        return false;
    if (r->action != ACTION_DEPLOY)
        return true;
    images_choose(r, request, &set);
    for (size_t i = 0; i < set.count; i++)
        if (set.changes[i].definition != NULL)
            content_add_uploads(set.changes[i].definition, r->arena, r->uploads);
    return true;
}

static void preview(struct rest_call *c, struct release *r)
{
    if (!images_look_up(r)) {
        await(c, INT32_MAX, 1000);
        return;
    }
    bool is_resolved = images_conclude(c, r);
    if (stack_pending(r->stack) == NULL)
        images_forget(r->stack);
    if (is_resolved)
        release_plan(c, r, &(struct change_set){.is_dry = true});
}

// A deploy that finds everything as it should be leaves no release, so it pushes none out.
static void submit(struct rest_call *c, struct release *r)
{
    struct stack *s = r->stack;
    if (!stack_has_services(s) && WIRE_GET(stack_newest(s), ended_at) != 0) {
        RELEASES_FOREACH (s, one) // of a deleted stack with the same id
            release_free(one);
        r->number = 1;
    }
    const struct release *former = stack_newest(s);
    bool was_well = former != NULL && former->state == RELEASE_SUCCEEDED;
    struct json_writer w;
    release_submit(r);
    bool is_unchanged = was_well && r->state == RELEASE_SUCCEEDED && !r->has_changed;
    answer_name_changed(c->answer, s->id);
    rest_open_object(c, &w);
    JSON_KEY(&w, "release");
    show_release(is_unchanged ? former : r, true, &w);
    JSON_KEY_BOOL(&w, "unchanged", is_unchanged);
    json_object_close(&w);
    if (!is_unchanged)
        return;
    JSON_TREE_FOREACH (r->warnings, one)
        rest_warn(c, "%s", one->text);
    release_free(r);
}

static void change(struct rest_call *c, struct stack *s, enum release_action action)
{
    if (stack_has_services(s) && !asker_may_change(c, s->user, s->id))
        return;
    struct release *r = release_new(s, action, 0);
    const struct json_tree *request = NULL;
    r->author = arena_strdup(r->arena, c->request->login);
    r->rights = c->request->rights;
    r->user = arena_strdup(r->arena, c->request->user);
    r->query = arena_printf(r->arena, "force=%s&restart=%s",
                            rest_is_set(c, "force", action == ACTION_DELETE) ? "true" : "false",
                            rest_is_set(c, "restart", true) ? "true" : "false");
    if (action == ACTION_DELETE && rest_is_set(c, "volumes", false))
        r->volumes = stack_list_volumes(s, true, r->arena);
    bool starts = action == ACTION_RESTART || action == ACTION_START;
    bool is_read = action == ACTION_DEPLOY     ? (request = read_deploy(c, r)) != NULL
                   : action == ACTION_ROLLBACK ? read_rollback(c, r)
                                               : !starts || check_start(c, s);
    if (is_read && check(c, r, request) && !rest_is_preview(c)) {
        submit(c, r);
        return;
    }
    if (is_read && c->answer->status == 200)
        preview(c, r);
    release_free(r);
}

// ---- the paths ----

// Cuts the last part off the path, and returns it.
static const char *cut(char *path)
{
    char *slash = strrchr(path, '/');
    if (slash == NULL)
        return "";
    *slash = '\0';
    return slash + 1;
}

static void look(struct rest_call *c, char *path)
{
    struct json_writer w;
    if (!rest_read_id(c, path))
        return;
    const struct stack *s = stack_find(c->marathon, c->id);
    if (strcmp(c->id, "/") == 0) {
        list(c);
    } else if (s != NULL && stack_has_services(s)) {
        rest_open(c, &w);
        show_stack(c, s, SIZE_MAX, &w);
    } else {
        const char *whole = c->id, *item = cut(path), *verb = cut(path);
        bool is_release = strcmp(verb, "releases") == 0;
        if ((is_release || strcmp(verb, "services") == 0) && !rest_read_id(c, path))
            return;
        s = c->id != whole ? stack_find(c->marathon, c->id) : NULL;
        if (s != NULL)
            (is_release ? look_at_release : look_at_service)(c, s, item);
        else
            marathon_answer_error(c->answer, 404, "The stack %s does not exist", c->id);
    }
}

// Returns the action that the path ends with, or ACTION_DEPLOY. Only a POST has such a verb, since
// a stack may have its name.
static enum release_action find_verb(const char *path)
{
    const char *slash = strrchr(path, '/');
    for (enum release_action one = ACTION_ROLLBACK; slash != NULL && one < ACTION_DELETE; one++)
        if (one != ACTION_EDIT && strcmp(slash + 1, release_action_names[one]) == 0)
            return one;
    return ACTION_DEPLOY;
}

void rest_stacks(struct rest_call *c)
{
    char *path = arena_strdup(c->arena, c->request->path + strlen("/v2/stacks"));
    enum release_action verb = find_verb(path);
    enum release_action action = rest_is(c, "DELETE") ? ACTION_DELETE : ACTION_DEPLOY;
    if (rest_is_get(c)) {
        look(c, path);
        return;
    }
    if (rest_is(c, "POST") && verb != ACTION_DEPLOY) {
        action = verb;
        cut(path);
    } else if (path[strspn(path, "/")] == '\0' || (!rest_is(c, "PUT") && !rest_is(c, "DELETE"))) {
        rest_refuse_method(c, verb != ACTION_DEPLOY ? "POST"
                              : path[0] == '\0'     ? "GET"
                                                    : "GET, PUT, DELETE");
        return;
    }
    if (!rest_read_id(c, path))
        return;
    struct stack *s = stack_find(c->marathon, c->id);
    if (action == ACTION_DEPLOY && strcmp(c->id, "/") != 0)
        change(c, stack_open(c->marathon, c->id), action);
    else if (s != NULL && stack_has_services(s))
        change(c, s, action);
    else
        marathon_answer_error(c->answer, 404, "The stack %s does not exist", c->id);
}
