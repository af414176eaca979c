// SPDX-License-Identifier: Apache-2.0

#include "marathon/apps/former.h"

#include <sys/param.h>

#include "marathon/apps/census.h"
#include "marathon/definition/maker.h"
#include "marathon/definition/rollout.h"
#include "marathon/definition/volume.h"
#include "marathon/instances/digests.h"
#include "marathon/state/asker.h"

#define FIRST_PAUSE_NS (10 * NS_PER_S) // between two tries of a change that has fallen back
#define PAUSE_MAX_NS (900 * NS_PER_S)

enum { EARLY_FAILURE_MS = 10000 }; // of a task's life

static size_t above(size_t a, size_t b)
{
    return a > b ? a - b : 0;
}

// ---- life cycle ----

static void free_former(struct former *former)
{
    version_clear(&former->version);
    mem_free(former->text);
    mem_free(former->role);
    mem_free(former);
}

static struct former *new_former(const char *text, const struct json_tree *stored)
{
    struct former *former = mem_zalloc(sizeof(*former));
    former->text = mem_strdup(text);
    former->version.time = json_tree_integer(stored, "version");
    former->version.configured_at = json_tree_integer(stored, "configured");
    former->role = mem_strdup(json_tree_text(json_tree_get(stored, "definition"), "role"));
    return former;
}

void steps_set_former(struct app *app, const char *text, size_t part)
{
    struct deployed *own = deployed(app);
    if (text == NULL && own->former == NULL)
        return;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct json_tree *stored = text != NULL ? doc_parse(arena, text) : NULL;
    if (own->former != NULL) {
        marathon_note_role(app->marathon, own->former->role);
        free_former(TAKE_PTR(own->former));
    }
    if (stored != NULL && json_tree_get(stored, "definition")->type == JSON_TREE_OBJECT) {
        own->former = new_former(text, stored);
        own->former->part = part;
        marathon_note_role(app->marathon, own->former->role);
    }
    marathon_keep(app->marathon, &stored_app, app->id);
}

void steps_read_former(struct app *app, const struct json_tree *stored)
{
    AUTO_FREE char *text = doc_print(json_tree_get(stored, "former"));
    steps_set_former(app, text, (size_t)json_tree_integer(stored, "part"));
    struct former *former = deployed(app)->former;
    if (former == NULL)
        return;
    former->is_good = json_tree_has(stored, "kept");
    former->kept = (size_t)json_tree_integer(stored, "kept");
    former->held = (size_t)json_tree_integer(stored, "held");
}

const struct version *steps_former_version(struct app *app)
{
    struct former *former = deployed(app)->former;
    if (former->version.definition == NULL) {
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        version_define(&former->version, app_parse(former->text, arena));
    }
    former->version.spec.instances = app->current.spec.instances;
    return &former->version;
}

void steps_leave(struct app *app)
{
    struct former *former = deployed(app)->former;
    if (former == NULL || !former->is_good) {
        steps_set_former(app, NULL, 0);
        return;
    }
    former->part = FORMER_LAST_PART;
    marathon_keep(app->marathon, &stored_app, app->id);
}

// ---- who gets it ----

bool steps_remain(const struct app *app)
{
    const struct former *former = deployed(app)->former;
    return former != NULL && former->part < rollout_count(app->current.definition);
}

static bool may_have_run_newer(const struct former *former)
{
    return !former->fallback.has_all_starts || former->fallback.start_count > 0;
}

// Returns whether all instances have left the good definition, and may have changed their data.
static bool is_superseded(const struct app *app)
{
    const struct former *former = deployed(app)->former;
    return former->is_good && former->kept == 0 && may_have_run_newer(former) &&
           volumes_have_state(app->current.definition);
}

// Returns whether no instance may start with the current definition. There must be a former one.
static bool is_held_back(const struct app *app)
{
    const struct deployed *own = deployed(app);
    if ((own->change != NULL && own->plan == PLAN_NONE) || former_awaits_try(app))
        return true;
    return own->plan != PLAN_RESTART && own->former->is_good && !steps_remain(app) &&
           !is_superseded(app);
}

size_t steps_target(const struct app *app, size_t instances)
{
    const struct former *former = deployed(app)->former;
    if (former == NULL)
        return instances;
    return is_held_back(app) ? 0 : rollout_target(app->current.definition, former->part, instances);
}

// Leaves out a daemon's spare instance, which always waits.
static size_t count_waiting(const struct app *app)
{
    return above(app->scheduled_count, app->current.spec.is_daemon);
}

struct shares former_share_out(const struct app *app)
{
    struct shares shares = {.current = SIZE_MAX};
    if (deployed(app)->former == NULL)
        return shares;
    if (is_held_back(app))
        return (struct shares){.former = is_superseded(app) ? 0 : app->scheduled_count};
    struct census c = app_census(app);
    if (steps_remain(app)) {
        shares.current = above(steps_target(app, app->current.spec.instances), c.fresh - c.waiting);
        shares.former = above(app->scheduled_count, shares.current);
    }
    size_t missing = above(former_kept(app), c.old - c.abandoned), waiting = count_waiting(app);
    size_t others = above(waiting, missing);
    shares.is_short = others < waiting;
    if (shares.is_short && shares.current > others)
        shares = (struct shares){others, waiting - others, true};
    return shares;
}

// ---- the good definition ----

size_t former_kept(const struct app *app)
{
    return deployed(app)->former != NULL ? deployed(app)->former->kept : 0;
}

static bool has_former_definition(const struct instance *i)
{
    const struct former *former = deployed(i->app)->former;
    return former != NULL && i->configured_at == former->version.configured_at;
}

void former_keep_ready(struct app *app)
{
    size_t ready = 0;
    LIST_FOREACH (&app->instances, struct instance, in_app, i)
        ready += has_former_definition(i) && instance_seems_ready(i);
    if (ready > 0)
        deployed(app)->former->is_good = true;
    former_keep_at_least(app, ready);
}

void former_keep_at_least(struct app *app, size_t count)
{
    if (former_kept(app) >= count || !WIRE_GET(deployed(app)->former, is_good))
        return;
    deployed(app)->former->kept = count;
    marathon_keep(app->marathon, &stored_app, app->id);
}

void former_keep_at_most(struct app *app, size_t count)
{
    struct former *former = deployed(app)->former;
    if (former == NULL || MAX(former->kept, former->held) <= count)
        return;
    former->kept = MIN(former->kept, count);
    former->held = MIN(former->held, count);
    marathon_keep(app->marathon, &stored_app, app->id);
}

void former_distrust(struct app *app)
{
    struct former *former = deployed(app)->former;
    if (former == NULL)
        return;
    former->is_good = false;
    former->kept = former->held = 0;
    marathon_keep(app->marathon, &stored_app, app->id);
}

void former_note_failure(const struct instance *i)
{
    struct former *former = deployed(i->app)->former;
    int64_t life_ms = i->started_at != 0 ? marathon_now_ms(i->marathon) - i->started_at : 0;
    if (former != NULL)
        former->has_failed = has_former_definition(i) && life_ms < EARLY_FAILURE_MS;
}

void former_note_final_exit(const struct instance *i)
{
    if (!has_former_definition(i))
        return;
    former_keep_at_most(i->app, above(former_kept(i->app), 1));
    if (former_kept(i->app) == 0)
        former_distrust(i->app);
}

static bool is_barred(struct app *app)
{
    const Marathon__App *definition = steps_former_version(app)->definition;
    const char *maker = definition_maker(definition), *user = definition_user(definition);
    return account_is_barred(app->marathon, maker, user) &&
           !(app_is_held(app) && account_is_held(app->marathon, maker, user));
}

void former_settle(struct app *app)
{
    struct former *former = deployed(app)->former;
    if (former == NULL)
        return;
    app_pin_digest(app, former->version.configured_at); // its tag may stand for a newer push now
    bool is_stopped = deployed(app)->change == NULL && !steps_remain(app);
    if (is_stopped && (!former->is_good || app_census(app).fresh_ready > 0)) {
        steps_set_former(app, NULL, 0);
        return;
    }
    if (former_awaits_try(app))
        app_wake(app, former->fallback.next_try);
    if (!former->is_good || count_waiting(app) == 0 || former_share_out(app).former == 0) {
        former->has_cut_delay = false;
    } else if (is_barred(app)) {
        former_distrust(app);
        app_touch(app);
    } else if (app_is_delayed(app) && !former->has_failed && !former->has_cut_delay) {
        former->has_cut_delay = true;
        app_reset_delay(app); // the new definition's failures have caused that back-off
    }
}

// ---- falling back ----

static bool has_newer_program(const struct instance *i)
{
    return deployed(i->app)->former != NULL && !has_former_definition(i) && !i->only_pulls;
}

void former_note_launch(const struct instance *i)
{
    if (has_newer_program(i))
        deployed(i->app)->former->fallback.start_count++;
}

void former_note_unstarted(const struct instance *i)
{
    if (!has_newer_program(i))
        return;
    struct fallback *fallback = &deployed(i->app)->former->fallback;
    fallback->start_count = above(fallback->start_count, 1);
}

static bool may_have_new_data(struct app *app)
{
    if (!may_have_run_newer(deployed(app)->former))
        return false;
    return volumes_have_state(app->current.definition) ||
           volumes_have_state(steps_former_version(app)->definition);
}

void former_fall_back(const struct instance *i)
{
    struct app *app = i->app;
    struct former *former = deployed(app)->former;
    if (former == NULL || !former->is_good || former->kept > 0 || instance_is_outdated(i) ||
        deployed(app)->plan != PLAN_RESTART || app->current.spec.is_daemon ||
        former_awaits_try(app))
        return;
    struct census c = app_census(app);
    if (c.old > 0 || c.ready > 0)
        return;
    if (may_have_new_data(app)) {
        app_note_once(app, "its new definition kept failing, and may have changed its data. So "
                           "the former one starts only after `mesos app rollback`");
        return;
    }
    struct fallback *fallback = &former->fallback;
    int64_t pause_ns = former_has_fallen_back(app) ? 2 * fallback->pause_ns : FIRST_PAUSE_NS;
    fallback->pause_ns = pause_ns < PAUSE_MAX_NS ? pause_ns : PAUSE_MAX_NS;
    fallback->next_try = app->marathon->now.mono + fallback->pause_ns;
    fallback->configured_at = app->current.configured_at;
    app_note_once(app, "its new definition kept failing, so the last good one was started between "
                       "the tries");
}

bool former_has_fallen_back(const struct app *app)
{
    const struct deployed *own = deployed(app);
    return own->former != NULL && own->former->is_good && own->plan == PLAN_RESTART &&
           own->former->fallback.configured_at == app->current.configured_at;
}

bool former_awaits_try(const struct app *app)
{
    return former_has_fallen_back(app) &&
           app->marathon->now.mono < deployed(app)->former->fallback.next_try;
}
