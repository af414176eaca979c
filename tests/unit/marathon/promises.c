// SPDX-License-Identifier: Apache-2.0

#include "promises.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"

const char *const model_ids[MODEL_APPS] = {"/solo", "/g/a", "/g/b", "/g/c"};
static const char *const task_names[MODEL_APPS] = {"solo", "a.g", "b.g", "c.g"};

#define RUNNING_FOREACH(m, d)                                                                      \
    for (struct model_deployment *d = (m)->deployments;                                            \
         d < (m)->deployments + (m)->deployment_count; d++)                                        \
        if (d->is_running)

void model_fail(struct model *m, const char *format, ...)
{
    AUTO_BUF struct buf text = BUF_INIT;
    va_list args;
    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    fprintf(stderr,
            "seed %llu: %s\n%sTo replay: MARATHON_SEED=%llu MARATHON_SEEDS=1 test_marathon_users\n",
            (unsigned long long)m->seed, text.data, m->story.size > 0 ? m->story.data : "",
            (unsigned long long)m->seed);
    exit(EXIT_FAILURE);
}

// ---- lists ----

static bool holds(const struct model_deployment *d, size_t app)
{
    return d->apps[app].defines || d->apps[app].counts;
}

static size_t count_held(const struct model_deployment *d)
{
    size_t count = 0;
    for (size_t app = 0; app < MODEL_APPS; app++)
        count += holds(d, app);
    return count;
}

struct model_deployment *model_definer(struct model *m, size_t app)
{
    RUNNING_FOREACH(m, d)
    if (d->apps[app].defines)
        return d;
    return NULL;
}

static struct model_deployment *add_deployment(struct model *m)
{
    PROMISE(m, m->deployment_count < MODEL_DEPLOYMENTS_MAX, "deployments never cease");
    m->deployments[m->deployment_count].is_running = true;
    return &m->deployments[m->deployment_count++];
}

// Puts the app on the list of `d`. Other deployments lose just what `d` sets.
static void set_app(struct model *m, struct model_deployment *d, size_t app, struct model_app after,
                    bool defines)
{
    struct model_app *now = &m->apps[app];
    bool counts = after.number != now->number || after.definition == 0 || now->definition == 0;
    if (!defines && !counts)
        return;
    RUNNING_FOREACH(m, other)
    {
        if (!holds(other, app))
            continue;
        if (defines && other->apps[app].defines)
            other->apps[app].defines = other->apps[app].counts = false;
        other->apps[app].counts = other->apps[app].counts && !counts;
        other->is_running = count_held(other) > 0;
    }
    d->apps[app].defines = defines;
    d->apps[app].counts = counts;
    d->apps[app].before = *now;
    if (now->paused > 0 && after.definition != now->definition)
        m->definitions[now->definition].is_abandoned = true;
    m->definitions[after.definition].is_abandoned = false;
    if (defines)
        m->since[app] = m->w.task_count;
    *now = after;
}

// ---- requests ----

bool model_change(struct model *m, const struct model_wish wishes[MODEL_APPS], bool is_forced)
{
    bool changes[MODEL_APPS];
    for (size_t app = 0; app < MODEL_APPS; app++) {
        const struct model_wish *wish = &wishes[app];
        changes[app] =
            wish->is_named &&
            (wish->restarts || wish->resumes || wish->definition != m->apps[app].definition ||
             (wish->definition != 0 && wish->number != m->apps[app].number));
        RUNNING_FOREACH(m, d)
        if (changes[app] && holds(d, app) && !is_forced)
            return false;
    }
    struct model_deployment *d = add_deployment(m);
    for (size_t app = 0; app < MODEL_APPS; app++) {
        struct model_app after = m->apps[app];
        bool is_other = wishes[app].definition != after.definition;
        if (!changes[app])
            continue;
        if (is_other || wishes[app].restarts) {
            after.may_hold = is_other || after.paused > 0;
            after.paused = 0;
            after.is_unfinished = true;
        }
        after.is_unfinished |= wishes[app].resumes;
        after.definition = wishes[app].definition;
        after.number = wishes[app].number;
        set_app(m, d, app, after, is_other || wishes[app].restarts || wishes[app].resumes);
    }
    return true;
}

void model_take_back(struct model *m, struct model_deployment *d)
{
    struct model_deployment *back = add_deployment(m);
    back->is_return = true;
    d->is_running = false;
    for (size_t app = 0; app < MODEL_APPS; app++) {
        struct model_app after = d->apps[app].defines ? d->apps[app].before : m->apps[app];
        after.number = d->apps[app].counts ? d->apps[app].before.number : m->apps[app].number;
        if (holds(d, app))
            set_app(m, back, app, after, d->apps[app].defines);
    }
}

void model_stop(struct model_deployment *d, struct model_app apps[MODEL_APPS])
{
    d->is_running = false;
    for (size_t app = 0; app < MODEL_APPS; app++)
        apps[app].is_stopped = apps[app].is_stopped || d->apps[app].defines;
}

// ---- tasks ----

static bool is_of(const struct world_task *task, size_t app)
{
    return !task->is_over && !task->is_killed && strcmp(task->app, task_names[app]) == 0;
}

static unsigned definition_of(const char *command)
{
    return (unsigned)strtoul(command + strlen("run "), NULL, 10);
}

static size_t count_tasks(const struct model *m, size_t app, size_t first, unsigned definition)
{
    size_t count = 0;
    for (size_t i = first; i < m->w.task_count; i++)
        count += is_of(&m->w.tasks[i], app) &&
                 definition_of(m->w.tasks[i].info->command->value) == definition;
    return count;
}

static void check_no_others(struct model *m, size_t app)
{
    for (size_t i = 0; i < m->w.task_count; i++) {
        const char *command = m->w.tasks[i].info->command->value;
        PROMISE(m, !is_of(&m->w.tasks[i], app) || definition_of(command) == m->apps[app].definition,
                "%s still has a task of '%s'", model_ids[app], command);
    }
}

void model_check_tasks(struct model *m, size_t app)
{
    const struct model_app *a = &m->apps[app];
    size_t count = count_tasks(m, app, 0, a->definition);
    check_no_others(m, app);
    PROMISE(m, count == (a->definition != 0 ? a->number : 0), "%s has %zu tasks instead of %u",
            model_ids[app], count, a->number);
}

// A time-out passes over an unfinished release, unless that has ready instances or is a canary.
// Only the service knows whether it has.
static void note_passed_over(struct model *m)
{
    for (size_t app = 0; app < MODEL_APPS; app++) {
        if (!m->may_pass_over[app])
            continue;
        m->may_pass_over[app] = false;
        const char *path = arena_printf(m->w.arena, "/v2/apps%s", model_ids[app]);
        unsigned definition =
            definition_of(json_tree_text(json_tree_get(world_get(&m->w, path), "app"), "cmd"));
        if (definition == m->apps[app].definition)
            continue;
        PROMISE(m, m->apps[app].paused == 0, "the canary of %s is not restored", model_ids[app]);
        m->apps[app].definition = definition;
        m->definitions[definition].is_abandoned = false;
    }
}

void model_check_launches(struct model *m)
{
    note_passed_over(m);
    for (; m->checked < m->w.task_count; m->checked++) {
        const struct world_task *task = &m->w.tasks[m->checked];
        unsigned definition = definition_of(task->info->command->value);
        for (size_t app = 0; app < MODEL_APPS; app++) {
            const struct model_app *a = &m->apps[app];
            if (!is_of(task, app) || m->checked < m->since[app])
                continue;
            PROMISE(m, !m->definitions[definition].is_abandoned,
                    "%s starts 'run %u', which nobody approved", model_ids[app], definition);
            if (a->paused == 0 || definition != a->definition)
                continue;
            size_t most = a->paused == 1 ? 1 : (a->number + 1) / 2;
            size_t count = count_tasks(m, app, m->since[app], definition);
            PROMISE(m, count <= most, "the canary of %s has %zu instances, and may have %zu",
                    model_ids[app], count, most);
        }
    }
}

// ---- events ----

static struct model_deployment *find_deployment(struct model *m, const char *id)
{
    for (size_t i = m->deployment_count; i > 0; i--)
        if (strcmp(m->deployments[i - 1].id, id) == 0)
            return &m->deployments[i - 1];
    struct model_deployment *last = &m->deployments[m->deployment_count - 1];
    PROMISE(m, last->id[0] == '\0', "nobody asked for deployment %s", id);
    snprintf(last->id, sizeof(last->id), "%s", id);
    return last;
}

static void time_out(struct model *m, struct model_deployment *d)
{
    bool has_timeout = false; // a scaling has that of the definition at its start
    for (size_t app = 0; app < MODEL_APPS; app++)
        has_timeout = has_timeout ||
                      (d->apps[app].defines ? m->definitions[m->apps[app].definition].has_timeout
                                            : d->apps[app].counts);
    buf_printf(&m->story, "  %.8s times out\n", d->id);
    PROMISE(m, d->is_running && has_timeout && !d->is_return, "%s has no timeout", d->id);
    m->timeouts++;
    for (size_t app = 0; app < MODEL_APPS; app++)
        if (holds(d, app))
            m->undone[app] = d->id;
    for (size_t app = 0; app < MODEL_APPS; app++)
        m->may_pass_over[app] |= d->apps[app].defines && d->apps[app].before.is_unfinished &&
                                 d->apps[app].before.definition != 0;
    model_take_back(m, d);
}

static void succeed(struct model *m, struct model_deployment *d)
{
    buf_printf(&m->story, "  %.8s succeeds\n", d->id);
    for (size_t app = 0; app < MODEL_APPS; app++) {
        if (!d->apps[app].defines)
            continue;
        PROMISE(m, m->apps[app].paused == 0, "the canary of %s went on by itself", model_ids[app]);
        if (!m->may_pass_over[app])
            check_no_others(m, app);
        m->apps[app].is_stopped = m->apps[app].is_unfinished = false;
    }
    d->is_running = false;
}

static void on_event(struct world *w, const struct json_tree *event)
{
    struct model *m = CONTAINER_OF(w, struct model, w);
    const char *type = json_tree_text(event, "eventType");
    if (!json_tree_has(event, "plan"))
        return;
    struct model_deployment *d =
        find_deployment(m, json_tree_text(json_tree_get(event, "plan"), "id"));
    if (strcmp(type, "deployment_success") == 0)
        succeed(m, d);
    else if (strcmp(type, "deployment_failed") == 0 && json_tree_has(event, "reason"))
        time_out(m, d);
    else if (strcmp(type, "deployment_failed") == 0)
        PROMISE(m, !d->is_running, "deployment %.8s is broken off", d->id);
}

// ---- the API ----

static size_t find_app(struct model *m, const char *id)
{
    size_t app = 0;
    while (app < MODEL_APPS - 1 && strcmp(model_ids[app], id) != 0)
        app++;
    PROMISE(m, strcmp(model_ids[app], id) == 0, "nobody made %s", id);
    return app;
}

static void check_apps(struct model *m)
{
    unsigned definitions[MODEL_APPS] = {0};
    JSON_TREE_FOREACH (json_tree_get(world_get(&m->w, "/v2/apps"), "apps"), one) {
        size_t app = find_app(m, json_tree_text(one, "id"));
        definitions[app] = definition_of(json_tree_text(one, "cmd"));
        PROMISE(m, json_tree_integer(one, "instances") == m->apps[app].number,
                "%s has %s instances instead of %u", model_ids[app],
                json_tree_text(one, "instances"), m->apps[app].number);
        PROMISE(m, json_tree_has(one, "resourceLimits"), "%s has lost its limits", model_ids[app]);
    }
    for (size_t app = 0; app < MODEL_APPS; app++)
        PROMISE(m, definitions[app] == m->apps[app].definition,
                "%s has definition %u instead of %u", model_ids[app], definitions[app],
                m->apps[app].definition);
}

static void note_pauses(struct model *m, const struct json_tree *deployment)
{
    JSON_TREE_FOREACH (json_tree_get(deployment, "currentActions"), action) {
        struct model_app *a = &m->apps[find_app(m, json_tree_text(action, "app"))];
        unsigned step = (unsigned)json_tree_integer(json_tree_get(action, "pause"), "step");
        if (step == 0 || !a->may_hold)
            continue;
        PROMISE(m, a->paused == 0 || a->paused == step, "a canary moved from step %u to %u",
                a->paused, step);
        m->pauses += a->paused == 0;
        a->paused = step;
    }
}

// What the service has undone by itself is logged, and shown with each app that is still there.
static void check_undone(struct model *m, size_t app)
{
    const char *id = TAKE_PTR(m->undone[app]);
    if (id == NULL)
        return;
    const char *text = arena_printf(m->w.arena, "deployment %s was rolled back", id);
    const char *line = arena_printf(m->w.arena, "%s: %s", model_ids[app], text);
    if (m->apps[app].definition == 0)
        return;
    PROMISE(m, m->log.size > 0 && strstr(m->log.data, line) != NULL, "the log lacks '%s'", line);
    world_get(&m->w, arena_printf(m->w.arena, "/v2/apps%s", model_ids[app]));
    PROMISE(m, strstr(m->w.answer.body.data, text) != NULL, "no warning says '%s'", line);
}

void model_check_api(struct model *m)
{
    size_t count = 0;
    check_apps(m);
    for (size_t app = 0; app < MODEL_APPS; app++)
        check_undone(m, app);
    const struct json_tree *list = world_get(&m->w, "/v2/deployments");
    JSON_TREE_FOREACH (list, one) {
        const struct model_deployment *d = find_deployment(m, json_tree_text(one, "id"));
        const struct json_tree *affected = json_tree_get(one, "affectedApps");
        PROMISE(m, d->is_running && affected->count == count_held(d),
                "deployment %.8s lists %zu apps instead of %zu", d->id, affected->count,
                d->is_running ? count_held(d) : 0);
        JSON_TREE_FOREACH (affected, id)
            PROMISE(m, holds(d, find_app(m, id->text)), "deployment %.8s lists %s", d->id,
                    id->text);
        note_pauses(m, one);
    }
    RUNNING_FOREACH(m, d)
    count++;
    PROMISE(m, count == list->count, "%zu deployments run instead of %zu", list->count, count);
}

// ---- life cycle ----

static void on_log(void *ctx, enum log_level level, const char *file, int line, const char *text,
                   size_t size)
{
    struct model *m = ctx;
    (void)file;
    (void)line;
    if (level >= LOG_LEVEL_WARNING)
        buf_printf(&m->log, "%.*s\n", (int)size, text);
}

struct model *model_new(uint64_t seed)
{
    struct model *m = mem_zalloc(sizeof(*m));
    log_set_sink(on_log, m);
    world_open(&m->w, 3);
    m->w.on_event = on_event;
    m->seed = seed;
    m->definition_count = 1;
    return m;
}

void model_free(struct model *m)
{
    world_close(&m->w);
    log_set_sink(NULL, NULL);
    buf_free(&m->story);
    buf_free(&m->log);
    mem_free(m);
}
