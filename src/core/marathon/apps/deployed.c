// SPDX-License-Identifier: Apache-2.0
//
// Owns the apps and pods that users have deployed.

#include "marathon/apps/deployed.h"

#include <string.h>

#include "base/log.h"
#include "marathon/apps/autoscale.h"
#include "marathon/apps/deployment.h"
#include "marathon/instances/digests.h"
#include "marathon/names/names.h"

// ---- life cycle ----

struct app *deployed_find(const struct marathon *m, const char *id)
{
    return map_get(&m->apps->by_id, id);
}

struct app *app_find(const struct marathon *m, const char *id)
{
    struct app *app = deployed_find(m, id);
    return app != NULL && !app->is_removed ? app : NULL;
}

const struct map *apps_all(const struct marathon *m)
{
    return &m->apps->by_id;
}

struct app *deployed_new(struct marathon *m, const char *id)
{
    struct app *app = app_new(m, id, m->apps->owner, mem_zalloc(sizeof(struct deployed)));
    CHECK(map_put(&m->apps->by_id, id, app) == NULL);
    names_add(app);
    return app;
}

// ---- changes ----

static bool keeps_schedule(const Marathon__App *former, const Marathon__App *next)
{
    const Marathon__AppSchedule *a = WIRE_GET(former, schedule), *b = next->schedule;
    return a != NULL && b != NULL && next->instances > 0 && strcmp(a->cron, b->cron) == 0 &&
           strcmp(a->timezone, b->timezone) == 0;
}

void deployed_define(struct app *app, const Marathon__App *definition)
{
    if (!keeps_schedule(app->current.definition, definition))
        deployed(app)->timetable.due_at = 0;
    app_define(app, definition);
    if (definition->instances > 0)
        deployed(app)->instances_before_stop = 0;
    autoscale_follow(app);
}

void app_set_instances(struct app *app, size_t count)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Marathon__App *definition = definition_copy(arena, app->current.definition);
    definition->instances = (int64_t)count;
    deployed_define(app, definition);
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
    char *former = deployed(app)->undone;
    deployed(app)->undone =
        former != NULL ? mem_printf("%.1000s; %s", former, text.data)
                       : mem_printf("at %s, %s",
                                    marathon_time(marathon_now_ms(app->marathon), time), text.data);
    mem_free(former);
    marathon_keep(app->marathon, &stored_app, app->id);
}

void app_note_once(struct app *app, const char *text)
{
    if (deployed(app)->undone == NULL || strstr(deployed(app)->undone, text) == NULL)
        app_note_undone(app, "%s", text);
}

bool app_has_left_digest(const struct app *app, const char *digest)
{
    const char *present = app_digest(app, app->current.configured_at);
    bool had_present = false;
    for (size_t at = 0; at < app->version_count && !text_is_equal(digest, present); at++) {
        const char *own = app_digest(app, version_read_configured(&app->versions[at]));
        if (had_present && text_is_equal(own, digest))
            return true;
        had_present |= own != NULL && text_is_equal(own, present);
    }
    return false;
}

// ---- what deployments do to it ----

const char *plan_name(enum plan_type type)
{
    static const char *const names[] = {"", "StopApplication", "StartApplication",
                                        "ScaleApplication", "RestartApplication"};
    return names[type];
}

bool changed_is_held(const struct changed_app *changed)
{
    return changed != NULL && (changed->sets_definition || changed->sets_number);
}

bool app_is_changing(const struct app *app)
{
    const struct changed_app *change = deployed(app)->change;
    if (change == NULL)
        return false;
    if (deployed(app)->plan == PLAN_NONE)
        return change->sets_number || change->before == NULL;
    return !change->action->is_done && change->action->paused_at == 0;
}
