// SPDX-License-Identifier: Apache-2.0
//
// Owns the apps and pods that users have deployed.

#include "marathon/apps/deployed.h"

#include <string.h>

#include "base/log.h"
#include "marathon/apps/autoscale.h"
#include "marathon/apps/move.h"
#include "marathon/apps/settle.h"
#include "marathon/apps/steps.h"
#include "marathon/instances/instances.h"
#include "marathon/names/names.h"
#include "marathon/scheduler/launch.h"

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

struct app *deployed_new(struct marathon *m, const char *id)
{
    struct app *app = app_new(m, id, &apps_owner, mem_zalloc(sizeof(struct deployed)));
    CHECK(map_put(&m->apps->by_id, id, app) == NULL);
    names_add(app);
    return app;
}

static void free_deployed(struct app *app)
{
    struct deployed *own = deployed(app);
    struct marathon *m = app->marathon;
    map_remove(&m->apps->by_id, app->id);
    names_remove(app);
    marathon_note_role(m, app->current.spec.role);
    marathon_keep(m, &stored_app, app->id);
    steps_set_former(app, NULL, 0);
    autoscale_end(app);
    move_free(app);
    mem_free(own->unknown);
    mem_free(own->undone);
    mem_free(own);
}

// ---- changes ----

void deployed_define(struct app *app, const Marathon__App *definition)
{
    app_define(app, definition);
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

// ---- as an owner ----

static void settle(struct app *app)
{
    struct deployed *own = deployed(app);
    own->watch.is_well = false;
    app_settle(app->marathon, app);
    if (own->change != NULL)
        deployment_touch(app->marathon, own->change);
    if (own->scaling != NULL)
        deployment_touch(app->marathon, own->scaling);
    if (own->change == NULL && own->scaling == NULL && app->is_removed && app->instance_count == 0)
        app_free(app);
}

const struct owner apps_owner = {
    .instance_kind = &stored_instance,
    .shows_unused_offers = true,
    .has_replicas = true,
    .is_lasting = true,
    .find = deployed_find,
    .settle = settle,
    .place = deployed_place,
    .free = free_deployed,
    .complete_task = task_add_shell_variables,
    .take_end = deployed_take_end,
    .leave_volumes = deployed_leave_volumes,
    .lose_task = deployed_lose_task,
    .yielder = &autoscale_yielder,
    .note_inherited = deployment_note_inherited,
};
