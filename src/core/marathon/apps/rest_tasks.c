// SPDX-License-Identifier: Apache-2.0
//
// /v2/tasks, and the tasks of an app.

#include <string.h>

#include "marathon/agents/nodes.h"
#include "marathon/apps/rest_change.h"
#include "marathon/apps/show.h"
#include "marathon/definition/id.h"
#include "marathon/recovery/inherit.h"
#include "marathon/state/asker.h"
#include "marathon/volumes/reservation.h"

// ---- ending tasks ----

// The instances to kill, and how.
struct selection {
    struct instance **instances;
    size_t count;
    bool is_scaling; // they are not started again
    bool is_wiping;  // their persistent volumes are destroyed
};

static bool read_options(struct rest_call *c, struct selection *selection)
{
    selection->is_scaling = rest_is_set(c, "scale", false);
    selection->is_wiping = rest_is_set(c, "wipe", false);
    if (selection->is_scaling && selection->is_wiping) {
        marathon_answer_error(c->answer, 400, "You cannot use scale and wipe at the same time.");
        return false;
    }
    return true;
}

// Kills the selected instances, and lowers each app's `instances` to match. Instances that are
// already stopping or replaced do not lower it.
static bool scale_down(struct rest_call *c, const struct selection *selection)
{
    struct map apps = MAP_INIT; // id -> struct change
    struct change *changes = arena_calloc(c->arena, selection->count + 1, sizeof(*changes));
    size_t count = 0;
    for (size_t i = 0; i < selection->count; i++) {
        const struct app *app = selection->instances[i]->app;
        if (!instance_is_alive(selection->instances[i]))
            continue;
        if (app->current.spec.is_daemon) {
            map_free(&apps);
            marathon_answer_error(
                c->answer, 422, "App '%s' runs once on every agent: it cannot be scaled", app->id);
            return false;
        }
        struct change *change = map_get(&apps, app->id);
        if (change == NULL) {
            change = &changes[count++];
            change->id = arena_strdup(c->arena, app->id);
            change->definition = definition_copy(c->arena, app->current.definition);
            change->is_scaling = true;
            map_put(&apps, app->id, change);
        }
        change->definition->instances -= change->definition->instances > 0;
    }
    map_free(&apps);
    struct change_set set = {
        .arena = c->arena,
        .changes = changes,
        .count = count,
        .member = asker_member(c),
        .is_forced = rest_is_set(c, "force", false),
    };
    if (!change_make(c->marathon, &set, c->answer))
        return false;
    for (size_t i = 0; i < selection->count; i++)
        instance_kill(c->marathon, selection->instances[i], true);
    return true;
}

static void end_tasks(struct rest_call *c, const struct selection *selection, bool is_one)
{
    struct json_writer w;
    if (selection->is_scaling) {
        scale_down(c, selection);
        return;
    }
    rest_open_object(c, &w);
    json_key(&w, is_one ? "task" : "tasks");
    if (!is_one)
        json_array_open(&w);
    for (size_t i = 0; i < selection->count; i++)
        show_task(selection->instances[i], false, &w);
    if (!is_one)
        json_array_close(&w);
    json_object_close(&w);
    for (size_t i = 0; i < selection->count; i++) {
        if (selection->is_wiping)
            reservation_wipe(selection->instances[i]);
        instance_end_task(c->marathon, selection->instances[i]);
    }
}

// Returns whether /v2/tasks is about its task. It is not about those of pods, jobs and runs.
static bool has_app_task(const struct instance *i)
{
    return i->app->owner == &apps_owner && i->state != INSTANCE_SCHEDULED && i->task_count == 0;
}

// Finds such an instance by its own id or its task's.
static struct instance *find_task(const struct marathon *m, const char *id)
{
    uint32_t incarnation = 0;
    struct instance *i = instance_of_task(m, id, &incarnation);
    if (i != NULL && i->incarnation != incarnation)
        return NULL;
    if (i == NULL)
        i = map_get(instances_all(m), id);
    return i != NULL && has_app_task(i) ? i : NULL;
}

// ---- an app's tasks ----

static void list_app_tasks(struct rest_call *c)
{
    struct json_writer w;
    rest_open_object(c, &w);
    DOC_OPEN_ARRAY(&w, "tasks");
    MAP_FOREACH (&c->marathon->apps->by_id, entry) {
        const struct app *app = entry->value;
        bool is_here = c->is_group ? id_is_in(app->id, c->id) : strcmp(app->id, c->id) == 0;
        if (!is_here || app->is_removed || app->current.spec.is_pod)
            continue;
        LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i)
            if (i->state != INSTANCE_SCHEDULED)
                ASKER_SHOW(c, app_user(app), show_task(i, true, &w));
    }
    json_array_close(&w);
    json_object_close(&w);
}

static void end_app_tasks(struct rest_call *c, struct app *app)
{
    const char *host = rest_query(c, "host");
    struct selection selection = {0};
    if (!read_options(c, &selection))
        return;
    selection.instances =
        arena_calloc(c->arena, app->instance_count + 1, sizeof(*selection.instances));
    LIST_FOREACH (&app->instances, struct instance, in_app, i)
        if (i->state != INSTANCE_SCHEDULED && !i->is_stopping &&
            (host == NULL || strcmp(host, "*") == 0 || strcmp(host, i->host) == 0 ||
             strcmp(host, instance_node_name(i)) == 0))
            selection.instances[selection.count++] = i;
    // This includes idle reservations.
    if (selection.is_wiping && (host == NULL || strcmp(host, "*") == 0))
        reservation_wipe_all(app);
    end_tasks(c, &selection, false);
}

// Frees an instance that has no task and waits for its volumes, since their machine may have lost
// them. The request names the instance or its last task. Returns false if there is no such
// instance.
static bool wipe_waiting(struct rest_call *c, const struct app *app)
{
    uint32_t incarnation = 0;
    struct instance *i = instance_of_task(c->marathon, c->item, &incarnation);
    if (i == NULL)
        i = map_get(instances_all(c->marathon), c->item);
    if (i == NULL || i->app != app || i->state != INSTANCE_SCHEDULED || i->reservation == NULL)
        return false;
    reservation_wipe(i);
    app_touch(i->app);
    struct json_writer w;
    rest_open_object(c, &w);
    json_key(&w, "task");
    json_object_open(&w);
    json_key_string(&w, "id", c->item);
    json_key_string(&w, "appId", app->id);
    json_object_close(&w);
    json_object_close(&w);
    return true;
}

static void end_app_task(struct rest_call *c, const struct app *app)
{
    struct instance *i = find_task(c->marathon, c->item);
    struct selection selection = {.instances = &i, .count = 1};
    if (!read_options(c, &selection) || (selection.is_wiping && wipe_waiting(c, app)))
        return;
    if (i == NULL || i->app != app)
        marathon_answer_error(c->answer, 404, "Task '%s' does not exist", c->item);
    else
        end_tasks(c, &selection, true);
}

void rest_app_tasks(struct rest_call *c)
{
    bool is_look = rest_is_get(c);
    struct app *app = c->is_group ? NULL : rest_find_app(c, c->id);
    if (app == NULL && !c->is_group)
        return;
    if (is_look && c->item == NULL)
        list_app_tasks(c);
    else if (c->is_group || !rest_is(c, "DELETE"))
        rest_refuse_method(c, c->is_group ? "GET" : "GET, DELETE");
    else if (c->item == NULL)
        end_app_tasks(c, app);
    else
        end_app_task(c, app);
}

// ---- all tasks ----

static bool has_status(struct rest_call *c, const struct instance *i)
{
    static const char *const names[] = {"status", "status[]"};
    bool is_asked = false;
    for (size_t n = 0; n < ARRAY_COUNT(names); n++) {
        size_t at = 0;
        for (const char *one; (one = rest_query_next(c, names[n], &at)) != NULL;) {
            is_asked = true;
            if (text_is_equal_nocase(one, i->state == INSTANCE_RUNNING ? "running" : "staging"))
                return true;
        }
    }
    return !is_asked;
}

// Writes a line for each service port: the app, the port, and the addresses of its tasks.
static void list_as_text(struct rest_call *c)
{
    struct buf *out = &c->answer->body;
    c->answer->status = 200;
    c->answer->is_text = true;
    MAP_FOREACH (&c->marathon->apps->by_id, entry) {
        const struct app *app = entry->value;
        if (app->is_removed || app->current.spec.is_pod)
            continue;
        for (size_t at = 0;
             at < (app->current.spec.port_count > 0 ? app->current.spec.port_count : 1); at++) {
            buf_puts(out, id_join(c->arena, app->id, '_'));
            if (app->current.spec.port_count > 0)
                buf_printf(out, "\t%d\t", app->current.spec.ports[at].service_port);
            else
                buf_puts(out, "\t \t");
            LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i) {
                if (i->state != INSTANCE_RUNNING)
                    continue;
                if (at < i->port_count && i->ports[at] > 0)
                    buf_printf(out, "%s:%d\t", i->host, i->ports[at]);
                else if (app->current.spec.port_count == 0)
                    buf_printf(out, "%s\t", i->host);
            }
            buf_putc(out, '\n');
        }
    }
}

static void list_all(struct rest_call *c)
{
    struct json_writer w;
    if (c->request->wants_text) {
        list_as_text(c);
        return;
    }
    rest_open_object(c, &w);
    DOC_OPEN_ARRAY(&w, "tasks");
    MAP_FOREACH (instances_all(c->marathon), entry) {
        const struct instance *i = entry->value;
        if (has_app_task(i) && has_status(c, i))
            ASKER_SHOW(c, app_user(i->app), show_task(i, true, &w));
    }
    json_array_close(&w);
    json_object_close(&w);
    warn_of_orphans(c);
}

static void end_given(struct rest_call *c)
{
    struct json_tree *given = rest_body(c);
    struct selection selection = {0};
    if (given == NULL || !read_options(c, &selection))
        return;
    const struct json_tree *ids = json_tree_get(given, "ids");
    struct problems problems = {.arena = c->arena};
    problem_expect(&problems, &(struct place){.name = "ids"}, ids, JSON_TREE_ARRAY);
    if (rest_refuse(c, &problems))
        return;
    JSON_TREE_FOREACH (ids, one) {
        if (one->type != JSON_TREE_TEXT) {
            marathon_answer_error(c->answer, 400, "'ids' must have ids of tasks, which are texts");
            return;
        }
        const struct instance *i = find_task(c->marathon, one->text);
        if (!asker_may_change(c, i != NULL ? app_user(i->app) : c->request->user, one->text))
            return;
        if (asker_is_member(c) && inherit_is_unlisted(c->marathon, one->text)) {
            asker_refuse(
                c, "end the orphaned task %s here, but only her own ones with `mesos task kill`",
                one->text);
            return;
        }
        if (selection.is_wiping && inherit_is_unlisted(c->marathon, one->text)) {
            marathon_answer_error(c->answer, 409,
                                  "Task %s is orphaned, so a wipe does not reach it. End it "
                                  "without a wipe, and wipe the instance that gets its volumes",
                                  one->text);
            return;
        }
    }
    selection.instances = arena_calloc(c->arena, ids->count + 1, sizeof(*selection.instances));
    struct map seen = MAP_INIT;
    JSON_TREE_FOREACH (ids, one) {
        struct instance *i = find_task(c->marathon, one->text);
        answer_name_changed(c->answer, one->text);
        if (i != NULL && !i->is_stopping && map_put(&seen, i->id, i) == NULL)
            selection.instances[selection.count++] = i;
        else if (i == NULL)
            inherit_kill(c->marathon, one->text);
    }
    map_free(&seen);
    end_tasks(c, &selection, false);
}

void rest_tasks(struct rest_call *c)
{
    bool is_delete = strcmp(c->id, "/delete") == 0;
    if (strcmp(c->id, "/") != 0 && !is_delete)
        rest_refuse_path(c);
    else if (is_delete && rest_is(c, "POST"))
        end_given(c);
    else if (!is_delete && rest_is_get(c))
        list_all(c);
    else
        rest_refuse_method(c, is_delete ? "POST" : "GET");
}
