// SPDX-License-Identifier: Apache-2.0

#include "marathon/definition/rollout.h"

#include <math.h>

#include "marathon/definition/cron.h"
#include "marathon/definition/id.h"
#include "marathon/definition/volume.h"

static void check_autoscale(struct problems *p, Marathon__App *app, const struct place *at)
{
    Marathon__Autoscale *rules = app->autoscale;
    const char *measured = NULL;
    struct error err;
    if (rules->min_instances > rules->max_instances)
        problem_add_member(p, at, "minInstances", "must not be greater than maxInstances");
    if (rollout_is_daemon(app))
        problem_add(p, at, "is not for an app that runs on every agent");
    if (definition_is_single(app))
        problem_add(p, at, "is not for a single instance app");
    if (rules->n_waiting > 0 && rules->n_values == 0)
        problem_add_member(p, at, "waiting", "needs 'values'");
    if (rules->load_by_host != NULL && rules->n_values == 0)
        problem_add_member(p, at, "loadByHost", "needs 'values'");
    // A relative id starts at the app's group, as in `dependencies`.
    if (id_resolve(p->arena, id_parent(p->arena, app->id),
                   rules->app[0] != '\0' ? rules->app : app->id, &measured, &err) < 0)
        problem_add_member(p, at, "app", "%s", err.text);
    else
        rules->app = TEXT(measured);
}

static void check_sticky(struct problems *p, const Marathon__App *app, const struct place *at)
{
    if (rollout_is_daemon(app))
        problem_add_member(p, at, "sticky",
                           "is not for an app that runs on every agent, which stays anyway");
    else if (volumes_have_persistent(app))
        problem_add_member(p, at, "sticky",
                           "is not for an app with persistent volumes, which stays anyway");
    else if (app->upgrade_strategy->maximum_over_capacity != 0)
        problem_add_member(p, at, "upgradeStrategy",
                           "must have a maximumOverCapacity of 0 with 'sticky'");
}

static void check_run_once(struct problems *p, const Marathon__App *app, const struct place *at)
{
    if (app->instances != 0)
        problem_add_member(
            p, at, "instances",
            "must be left out with 'runOnce', which runs one task. A restart runs it again");
    if (rollout_is_daemon(app) || app->autoscale != NULL || rollout_count(app) > 0 ||
        volumes_have_persistent(app))
        problem_add_member(p, at, "runOnce",
                           "is not for an app with 'scheduler', 'autoscale', upgrade steps or "
                           "'persistent' volumes");
}

static void check_schedule(struct problems *p, const struct map *zones, const Marathon__App *app,
                           const struct place *at)
{
    const struct zone *zone;
    struct cron cron;
    struct error err;
    if (cron_read(app->schedule->cron, &cron, &err) < 0)
        problem_add_member(p, at, "schedule/cron", "%s", err.text);
    if (zones != NULL && !zone_find(zones, app->schedule->timezone, &zone))
        problem_add_member(p, at, "schedule/timezone",
                           "no time zone is called '%s'; names are like Europe/London",
                           app->schedule->timezone);
    if (app->instances > 1)
        problem_add_member(p, at, "instances", "must be 1 with 'schedule', or 0 to suspend it");
    if (app->run_once != NULL || app->restart_policy != NULL || rollout_is_daemon(app) ||
        app->autoscale != NULL || rollout_count(app) > 0 || volumes_have_persistent(app) ||
        app->n_ingress > 0)
        problem_add_member(p, at, "schedule",
                           "is not for an app with 'runOnce', 'restartPolicy', 'scheduler', "
                           "'autoscale', 'ingress', upgrade steps or 'persistent' volumes");
}

void rollout_check(struct problems *p, const struct definition_rules *rules, Marathon__App *app,
                   const struct place *at)
{
    WIRE_FOREACH (app->upgrade_strategy, steps, step) {
        const struct place *item = PLACE_ITEM(at, "upgradeStrategy/steps", step_index);
        if (step->has_instances == step->has_share)
            problem_add(p, item, "must have either 'instances' or 'share'");
        else if (step->instances == 0 && step->share == 0)
            problem_add(p, item, "must replace some instances");
    }
    WIRE_FOREACH (app, constraints, one)
        if (rollout_is_daemon(app) && one->n_words > 1 &&
            text_is_equal_nocase(one->words[1], "GROUP_BY"))
            problem_add(p, PLACE_ITEM(at, "constraints", one_index),
                        "GROUP_BY is not for an app that runs on every agent");
    if (rollout_limit_ms(app) > 0 && rollout_trial_ms(app, 0) >= rollout_limit_ms(app))
        problem_add_member(p, at, "upgradeStrategy/minReadySeconds",
                           "must be less than timeoutSeconds");
    if (app->run_once != NULL)
        check_run_once(p, app, at);
    if (app->schedule != NULL)
        check_schedule(p, rules->zones, app, at);
    if (app->restart_policy != NULL && (app->run_once != NULL || rollout_is_daemon(app) ||
                                        app->autoscale != NULL || volumes_have_persistent(app)))
        problem_add_member(p, at, "restartPolicy",
                           "is not for an app with 'runOnce', 'scheduler', 'autoscale' or "
                           "'persistent' volumes");
    if (app->autoscale != NULL)
        check_autoscale(p, app, PLACE(at, "autoscale"));
    if (rollout_is_sticky(app))
        check_sticky(p, app, at);
    if (volumes_stay(app) && rollout_is_daemon(app))
        problem_add_member(p, at, "scheduler", "'daemon' is not for apps with volumes that stay");
    if (volumes_stay(app) && rollout_count(app) > 0)
        problem_add_member(p, at, "upgradeStrategy/steps",
                           "are not for apps with volumes that stay");
}

bool rollout_is_sticky(const Marathon__App *app)
{
    return app->sticky != NULL && app->sticky->wait_seconds > 0;
}

bool rollout_is_daemon(const Marathon__App *app)
{
    return text_is_equal(app->scheduler, "daemon");
}

size_t rollout_count(const Marathon__App *app)
{
    return app->upgrade_strategy->n_steps;
}

size_t rollout_target(const Marathon__App *app, size_t step, size_t instances)
{
    size_t target = 0;
    if (step >= rollout_count(app))
        return instances;
    // The target never falls, even if a later step names fewer instances.
    for (size_t i = 0; i <= step; i++) {
        const Marathon__Step *one = app->upgrade_strategy->steps[i];
        double part =
            one->has_share ? ceil((double)instances * one->share) : (double)one->instances;
        if (part > (double)target)
            target = (size_t)part;
    }
    return target < instances ? target : instances;
}

int64_t rollout_wait_ms(const Marathon__App *app, size_t step)
{
    const Marathon__Step *one =
        step < rollout_count(app) ? app->upgrade_strategy->steps[step] : NULL;
    return WIRE_GET(one, has_wait_seconds) ? one->wait_seconds * 1000 : -1;
}

int64_t rollout_limit_ms(const Marathon__App *app)
{
    return app->upgrade_strategy->timeout_seconds * 1000;
}

int64_t rollout_trial_ms(const Marathon__App *app, int64_t usual_ms)
{
    if (app->upgrade_strategy->has_min_ready_seconds)
        return app->upgrade_strategy->min_ready_seconds * 1000;
    int64_t limit_ms = rollout_limit_ms(app); // it must stay possible to finish in time
    return limit_ms > 0 && limit_ms / 2 < usual_ms ? limit_ms / 2 : usual_ms;
}
