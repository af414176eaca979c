// SPDX-License-Identifier: Apache-2.0

#include <stdarg.h>
#include <string.h>

#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "marathon/definition/pod.h"
#include "marathon/instances/reservation.h"
#include "marathon/internal.h"
#include "marathon/names/names.h"

static void on_delay_over(struct timer *timer, struct instant now)
{
    struct app *app = CONTAINER_OF(timer, struct app, timer);
    app->marathon->now = now;
    app->marathon->wants_revival = true;
    marathon_touch(app->marathon, app);
    if (app_is_delayed(app)) // app_wake has set an earlier time
        app_wake(app, app->delayed_until);
}

struct app *app_find(const struct marathon *m, const char *id)
{
    struct app *app = map_get(&m->apps, id);
    return app != NULL && !app->is_removed ? app : NULL;
}

static struct app *make(struct marathon *m, const char *id)
{
    struct app *app = mem_zalloc(sizeof(*app));
    app->id = mem_strdup(id);
    app->marathon = m;
    app->timer.run = on_delay_over;
    list_init(&app->instances);
    list_init(&app->reservations);
    list_init(&app->waiting);
    list_init(&app->touched);
    return app;
}

struct app *app_new(struct marathon *m, const char *id)
{
    struct app *app = make(m, id);
    CHECK(map_put(&m->apps, id, app) == NULL);
    names_add(app);
    return app;
}

struct app *app_new_of_run(struct marathon *m, const char *id, struct job_run *run)
{
    struct app *app = make(m, id);
    app->is_hidden = true;
    app->job_run = run;
    return app;
}

void app_free(struct app *app)
{
    struct marathon *m = app->marathon;
    CHECK(app->instance_count == 0);
    reservation_wipe_all(app);
    if (!app->is_hidden) {
        map_remove(&m->apps, app->id);
        names_remove(app);
        marathon_note_role(m, app->spec.role);
        marathon_keep(m, "app", app->id);
    }
    for (size_t i = 0; i < app->version_count; i++) {
        AUTO_FREE char *key = mem_printf("%s/%lld", app->id, (long long)app->versions[i].version);
        marathon_keep(m, "version", key);
        mem_free(app->versions[i].text);
    }
    if (app->failure != NULL)
        marathon_keep(m, "failure", app->id);
    if (app->earlier_failures != NULL)
        marathon_keep(m, "earlier", app->id);
    list_remove(&app->waiting);
    list_remove(&app->touched);
    timer_cancel(&m->timers, &app->timer);
    steps_set_former(app, NULL, 0);
    autoscale_end(app);
    unused_clear(app);
    health_plan_drop(app->health);
    health_plan_drop(app->old_health);
    spec_free(&app->spec);
    arena_free(app->arena);
    mem_free(app->versions);
    mem_free(app->failure);
    mem_free(app->earlier_failures);
    mem_free(app->unknown);
    mem_free(app->undone);
    mem_free(app->id);
    mem_free(app);
}

char *app_show_members(struct arena *arena, const Marathon__App *definition)
{
    AUTO_ARENA struct arena *scratch = arena_new(0, 0);
    const char *text = definition_is_pod(definition)
                           ? doc_print_message(scratch, &shape_pod, pod_show(scratch, definition))
                           : doc_print_message(scratch, &shape_app, definition);
    return arena_strndup(arena, text + 1, strlen(text) - 2); // without the braces
}

void app_define(struct app *app, const Marathon__App *definition)
{
    struct arena *arena = arena_new(1024, 0);
    Marathon__App *copy = definition_copy(arena, definition);
    marathon_note_role(app->marathon, app->spec.role); // the former role
    spec_free(&app->spec);
    arena_free(app->arena);
    app->arena = arena;
    app->definition = copy;
    app->shown = app_show_members(arena, copy);
    app->stored = definition_store(arena, copy);
    spec_read(arena, copy, &app->spec);
    health_plan_drop(app->health);
    app->health = health_plan_new(copy, 0);
    app->is_removed = false;
    marathon_note_role(app->marathon, app->spec.role);
    marathon_touch(app->marathon, app);
    autoscale_follow(app);
}

#define SCALING_MARK ",\"scaling\":true}" // ends the text of a version that only scaled

// Drops the oldest version that only scaled, or else the oldest. So scaling pushes no definition
// out. The newest version stays.
static void drop_version(struct app *app)
{
    size_t at = 0;
    while (at + 1 < app->version_count && !text_ends_with(app->versions[at].text, SCALING_MARK))
        at++;
    at = at + 1 < app->version_count ? at : 0;
    AUTO_FREE char *key = mem_printf("%s/%lld", app->id, (long long)app->versions[at].version);
    marathon_keep(app->marathon, "version", key);
    mem_free(app->versions[at].text);
    memmove(app->versions + at, app->versions + at + 1,
            (--app->version_count - at) * sizeof(*app->versions));
}

void app_keep_version(struct app *app, bool is_scaling)
{
    struct marathon *m = app->marathon;
    AUTO_FREE char *text = app_store(app);
    app->versions =
        mem_realloc_array(app->versions, app->version_count + 1, sizeof(*app->versions));
    app->versions[app->version_count++] = (struct app_version){
        .version = app->version,
        .text = mem_printf("%.*s%s", (int)strlen(text) - 1, text, is_scaling ? SCALING_MARK : "}")};
    AUTO_FREE char *key = mem_printf("%s/%lld", app->id, (long long)app->version);
    marathon_keep(m, "version", key);
    while (app->version_count > m->options.versions_max)
        drop_version(app);
}

const struct app_version *app_version_at(const struct app *app, int64_t version)
{
    for (size_t i = app->version_count; i > 0; i--)
        if (app->versions[i - 1].version <= version)
            return &app->versions[i - 1];
    return NULL;
}

const struct app_version *app_version_find(const struct app *app, int64_t version)
{
    for (size_t i = 0; i < app->version_count; i++)
        if (app->versions[i].version == version)
            return &app->versions[i];
    return NULL;
}

Marathon__App *app_parse(const char *text, struct arena *arena)
{
    const struct json_tree *stored = text != NULL ? doc_parse(arena, text) : NULL;
    return stored != NULL ? definition_load(arena, json_tree_get(stored, "definition")) : NULL;
}

struct json_tree *app_read_version(const struct app *app, int64_t version, struct arena *arena)
{
    const struct app_version *found = app_version_find(app, version);
    return found != NULL ? doc_parse(arena, found->text) : NULL;
}

void app_set_instances(struct app *app, size_t count)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Marathon__App *definition = definition_copy(arena, app->definition);
    definition->instances = (int64_t)count;
    app_define(app, definition);
}

void app_note_failure(struct app *app, const struct task_failure *failure)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &text);
    JSON_KEY_STRING(&w, "appId", app->id);
    JSON_KEY_STRING(&w, "host", failure->host);
    JSON_KEY_STRING(&w, "message", failure->message);
    JSON_KEY_STRING(&w, "state", failure->state);
    JSON_KEY_STRING(&w, "taskId", failure->task_id);
    DOC_KEY_TIME(&w, "timestamp", marathon_now_ms(app->marathon));
    DOC_KEY_TIME(&w, "version", failure->version);
    JSON_KEY_STRING(&w, "slaveId", failure->agent_id);
    json_object_close(&w);
    app_keep_failure(app);
    mem_free(app->failure);
    app->failure = buf_take(&text);
    marathon_keep(app->marathon, "failure", app->id);
}

void app_note_undone(struct app *app, const char *format, ...)
{
    AUTO_BUF struct buf text = BUF_INIT;
    char time[TIME_TEXT_SIZE];
    va_list args;
    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    log_warning("%s: %s", app->id, text.data);
    char *former = app->undone;
    app->undone = former != NULL
                      ? mem_printf("%.1000s; %s", former, text.data)
                      : mem_printf("at %s, %s", marathon_time(marathon_now_ms(app->marathon), time),
                                   text.data);
    mem_free(former);
    marathon_keep(app->marathon, "app", app->id);
}

// ---- back-off ----

bool app_is_delayed(const struct app *app)
{
    return app->delay_ns > 0 && app->delayed_until > app->marathon->now.mono;
}

void app_reset_delay(struct app *app)
{
    app->delay_ns = 0;
    timer_cancel(&app->marathon->timers, &app->timer);
    app->marathon->wants_revival = true;
    marathon_touch(app->marathon, app);
}

void app_wake(struct app *app, int64_t deadline)
{
    if (!timer_is_set(&app->timer) || deadline < app->timer.deadline)
        timer_set(&app->marathon->timers, &app->timer, deadline);
}

void app_delay(struct app *app)
{
    struct marathon *m = app->marathon;
    const struct spec *spec = &app->spec;
    // Reset the back-off if no task ended for the maximum delay, not counting the delay itself.
    int64_t since = app->delayed_until > app->last_end ? app->delayed_until : app->last_end;
    if (m->now.mono - since > spec->backoff_max_ns)
        app->delay_ns = 0;
    app->last_end = m->now.mono;
    // Tasks that end during the delay count as one failure.
    if (app_is_delayed(app))
        return;
    app->delay_ns = app->delay_ns == 0 ? spec->backoff_ns
                                       : time_from_ns((double)app->delay_ns * spec->backoff_factor);
    if (app->delay_ns > spec->backoff_max_ns)
        app->delay_ns = spec->backoff_max_ns;
    app->delayed_until = time_add(m->now.mono, app->delay_ns);
    if (app->delay_ns > 0)
        timer_set(&m->timers, &app->timer, app->delayed_until);
}

struct app_tally app_count(const struct app *app)
{
    struct app_tally tally = {0};
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i) {
        tally.staged += i->state >= INSTANCE_PROVISIONED && i->state <= INSTANCE_STARTING;
        tally.running += i->state == INSTANCE_RUNNING;
        tally.healthy += i->state == INSTANCE_RUNNING && i->health == HEALTH_GOOD;
        tally.unhealthy += i->state == INSTANCE_RUNNING && i->health == HEALTH_BAD;
    }
    return tally;
}
