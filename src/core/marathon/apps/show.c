// SPDX-License-Identifier: Apache-2.0
//
// Apps, tasks, deployments and the queue as the API shows them.

#include "marathon/apps/show.h"

#include <stdlib.h>
#include <string.h>

#include "marathon/agents/nodes.h"
#include "marathon/apps/autoscale.h"
#include "marathon/apps/census.h"
#include "marathon/apps/steps.h"
#include "marathon/apps/watch.h"
#include "marathon/ingress/ingress.h"
#include "marathon/instances/digests.h"
#include "marathon/instances/health.h"
#include "marathon/instances/holding.h"
#include "marathon/instances/queue.h"
#include "marathon/placement/holds.h"
#include "marathon/state/rest.h"
#include "marathon/volumes/reservation.h"
#include "model/task_state.h"

// ---- tasks ----

void show_app_versions(const struct app *app, bool skips_unfinished, struct json_writer *w)
{
    json_array_open(w);
    for (size_t i = app->version_count; i > 0; i--)
        if (i == app->version_count || !skips_unfinished ||
            !version_is_unfinished(&app->versions[i - 1]))
            doc_put_time(w, app->versions[i - 1].time);
    json_array_close(w);
}

// marathon-lb takes an empty list of results for a dead task, and without the list it keeps what it
// knew. A task may have no stored results, and may serve while its agent is away.
static bool lacks_results(const struct instance *i)
{
    if (instance_shown_health(i, i->health) != i->health)
        return i->state != INSTANCE_INACTIVE;
    return i->is_unheard && i->health == HEALTH_UNKNOWN && i->state == INSTANCE_RUNNING;
}

void show_task(const struct instance *i, bool with_service_ports, struct json_writer *w)
{
    AUTO_BUF struct buf id = BUF_INIT;
    instance_put_task_id(i, &id);
    json_object_open(w);
    show_addresses(i, w);
    show_time(w, "stagedAt", i->staged_at);
    JSON_KEY_STRING(w, "state", task_state_name(instance_task_state(i)));
    show_ports(i, w);
    if (i->published != NULL)
        DOC_KEY_RAW(w, "published", i->published);
    show_time(w, "startedAt", i->started_at);
    show_time(w, "version", i->version);
    JSON_KEY_STRING(w, "id", id.data);
    show_time(w, "endsBy", i->due_at);
    JSON_KEY_STRING(w, "appId", i->app->id);
    JSON_KEY_STRING(w, "slaveId", i->agent_id);
    JSON_KEY_STRING(w, "host", i->host);
    instance_put_node_name(i, w);
    JSON_KEY_STRING(w, "role", i->app->current.spec.role);
    if (i->is_silent)
        JSON_KEY_BOOL(w, "agentSilent", true);
    DOC_KEY_OPTIONAL(w, "pull", i->pull);
    if (i->awaits_port)
        JSON_KEY_BOOL(w, "awaitsPort", true);
    if (i->state == INSTANCE_RUNNING && instance_proof_left_ms(i) > 0)
        JSON_KEY_BOOL(w, "awaitsProof", true);
    if (i->has_image_check)
        JSON_KEY_BOOL(w, "imageHealthCheck", true);
    if (!lacks_results(i)) {
        JSON_KEY(w, "healthCheckResults");
        show_health(i, w);
    }
    if (i->check_result != NULL)
        DOC_KEY_RAW(w, "checkResult", i->check_result);
    JSON_KEY(w, "localVolumes");
    reservation_show(i, w);
    DOC_OPEN_ARRAY(w, "servicePorts");
    for (size_t at = 0; with_service_ports && at < i->app->current.spec.port_count; at++)
        json_i64(w, i->app->current.spec.ports[at].service_port);
    json_array_close(w);
    DOC_KEY_OPTIONAL(w, "region", i->region);
    DOC_KEY_OPTIONAL(w, "zone", i->zone);
    json_object_close(w);
}

// ---- apps ----

static void put_version(const struct app *app, const struct version *version, int64_t scaled_at,
                        struct json_writer *w)
{
    json_raw(w, version->shown, strlen(version->shown));
    show_time(w, "version", version->time);
    if (version->spec.is_pod)
        return;
    DOC_OPEN_OBJECT(w, "versionInfo");
    show_time(w, "lastScalingAt", scaled_at);
    show_time(w, "lastConfigChangeAt", version->configured_at);
    const char *digest = app != NULL ? app_digest(app, version->configured_at) : NULL;
    DOC_KEY_OPTIONAL(w, "imageDigest", digest);
    json_object_close(w);
}

void show_definition(const struct app *app, struct json_writer *w)
{
    json_object_open(w);
    put_version(app, &app->current, deployed(app)->scaled_at, w);
    json_object_close(w);
}

void show_stored(const struct app *app, const struct json_tree *stored, struct arena *arena,
                 struct json_writer *w)
{
    const Marathon__App *definition = definition_load(arena, json_tree_get(stored, "definition"));
    if (definition == NULL) {
        json_null(w);
        return;
    }
    const struct version version = {
        .shown = definition_show_members(arena, definition),
        .spec.is_pod = definition_is_pod(definition),
        .time = json_tree_integer(stored, "version"),
        .configured_at = json_tree_integer(stored, "configured"),
    };
    json_object_open(w);
    put_version(app, &version, json_tree_integer(stored, "scaled"), w);
    json_object_close(w);
}

static int compare_ages(const void *left, const void *right)
{
    double x = *(const double *)left, y = *(const double *)right;
    return x < y ? -1 : x > y;
}

// Writes statistics of the tasks for which `is_in` is true. Writes nothing if there are none.
static void put_stats(const struct app *app, const char *key,
                      bool (*is_in)(const struct instance *i), struct json_writer *w)
{
    struct app_tally tally = {0};
    AUTO_FREE double *ages = mem_calloc(app->instance_count + 1, sizeof(*ages));
    size_t count = 0, total = 0;
    double sum = 0;
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i) {
        if (i->state == INSTANCE_SCHEDULED || !is_in(i))
            continue;
        total++;
        tally.staged += i->state <= INSTANCE_STARTING;
        tally.running += i->state == INSTANCE_RUNNING && !i->is_silent;
        tally.healthy += instance_shown_health(i, i->health) == HEALTH_GOOD;
        tally.unhealthy += i->health == HEALTH_BAD;
        if (i->started_at != 0)
            ages[count++] = (double)(marathon_now_ms(app->marathon) - i->started_at) / 1000;
    }
    if (total == 0)
        return;
    qsort(ages, count, sizeof(*ages), compare_ages);
    for (size_t at = 0; at < count; at++)
        sum += ages[at];
    json_key(w, key);
    json_object_open(w);
    DOC_OPEN_OBJECT(w, "stats");
    DOC_OPEN_OBJECT(w, "counts");
    JSON_KEY_U64(w, "staged", tally.staged);
    JSON_KEY_U64(w, "running", tally.running);
    JSON_KEY_U64(w, "healthy", tally.healthy);
    JSON_KEY_U64(w, "unhealthy", tally.unhealthy);
    json_object_close(w);
    if (count > 0) {
        DOC_OPEN_OBJECT(w, "lifeTime");
        JSON_KEY_DOUBLE(w, "averageSeconds", sum / (double)count);
        JSON_KEY_DOUBLE(w, "medianSeconds", (ages[(count - 1) / 2] + ages[count / 2]) / 2);
        json_object_close(w);
    }
    json_object_close(w);
    json_object_close(w);
}

static bool is_any(const struct instance *)
{
    return true;
}

static bool is_latest(const struct instance *i)
{
    return !instance_is_outdated(i);
}

static bool is_after_scaling(const struct instance *i)
{
    return i->staged_at >= deployed(i->app)->scaled_at;
}

static void put_lock(const struct changed_app *changed, struct json_writer *w)
{
    if (changed == NULL)
        return;
    json_object_open(w);
    JSON_KEY_STRING(w, "id", changed->deployment->id);
    json_object_close(w);
}

void show_app(const struct app *app, unsigned what, struct json_writer *w)
{
    const struct deployed *own = deployed(app);
    struct app_tally tally = app_count(app);
    json_object_open(w);
    put_version(app, &app->current, own->scaled_at, w);
    JSON_KEY_U64(w, "tasksStaged", tally.staged);
    JSON_KEY_U64(w, "tasksRunning", tally.running);
    JSON_KEY_U64(w, "tasksHealthy", tally.healthy);
    JSON_KEY_U64(w, "tasksUnhealthy", tally.unhealthy);
    DOC_OPEN_ARRAY(w, "deployments");
    put_lock(own->change, w);
    put_lock(own->scaling, w);
    json_array_close(w);
    show_autoscale(app, w);
    ingress_show_app(app, w);
    once_show(app, w);
    schedule_show(app, w);
    exits_show(app, w);
    if (what & SHOW_READINESS) {
        JSON_KEY(w, "readinessCheckResults");
        show_readiness(app, w);
    }
    if (what & SHOW_TASKS) {
        DOC_OPEN_ARRAY(w, "tasks");
        LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i)
            if (i->state != INSTANCE_SCHEDULED)
                show_task(i, false, w);
        json_array_close(w);
    }
    if ((what & SHOW_FAILURE) && app->failure != NULL)
        DOC_KEY_RAW(w, "lastTaskFailure", app->failure);
    if ((what & SHOW_EARLIER) && app->earlier_failures != NULL)
        DOC_KEY_RAW(w, "earlierTaskFailures", app->earlier_failures);
    if ((what & SHOW_ENDED) && app->ended_tasks != NULL)
        DOC_KEY_RAW(w, "endedTasks", app->ended_tasks);
    if (what & SHOW_STOP)
        JSON_KEY_I64(w, "instancesBeforeStop", own->instances_before_stop);
    if (what & SHOW_STATS) {
        DOC_OPEN_OBJECT(w, "taskStats");
        put_stats(app, "startedAfterLastScaling", is_after_scaling, w);
        put_stats(app, "withLatestConfig", is_latest, w);
        put_stats(app, "withOutdatedConfig", instance_is_outdated, w);
        put_stats(app, "totalSummary", is_any, w);
        json_object_close(w);
    }
    json_object_close(w);
}

// ---- deployments ----

static void put_action(const struct plan_action *action, struct json_writer *w)
{
    JSON_KEY_STRING(w, "action", plan_name(action->type));
    json_key(w, action->is_pod ? "pod" : "app");
    json_string(w, action->app_id);
}

void show_step(const struct step *step, struct json_writer *w)
{
    json_object_open(w);
    DOC_OPEN_ARRAY(w, "actions");
    for (size_t i = 0; i < step->count; i++) {
        json_object_open(w);
        put_action(&step->actions[i], w);
        json_object_close(w);
    }
    json_array_close(w);
    json_object_close(w);
}

void show_steps(const struct deployment *d, struct json_writer *w)
{
    json_array_open(w);
    for (size_t i = 0; i < d->step_count; i++)
        show_step(&d->steps[i], w);
    json_array_close(w);
}

static void put_current_actions(const struct marathon *m, const struct deployment *d,
                                struct json_writer *w)
{
    const struct step *step = d->current < d->step_count ? &d->steps[d->current] : NULL;
    DOC_OPEN_ARRAY(w, "currentActions");
    for (size_t i = 0; step != NULL && i < step->count; i++) {
        json_object_open(w);
        put_action(&step->actions[i], w);
        JSON_KEY(w, "readinessCheckResults");
        show_readiness(deployed_find(m, step->actions[i].app_id), w);
        show_pause(deployed_find(m, step->actions[i].app_id), &step->actions[i], w);
        json_object_close(w);
    }
    json_array_close(w);
}

static void put_affected(const struct deployment *d, const char *key, bool are_pods,
                         struct json_writer *w)
{
    json_key(w, key);
    json_array_open(w);
    for (size_t i = 0; i < d->changed_count; i++)
        if (changed_is_held(&d->changed[i]) && d->changed[i].is_pod == are_pods)
            json_string(w, d->changed[i].id);
    json_array_close(w);
}

// Its steps do not tell: an app that is recreated while its former instances stop is restarted.
static void put_created(const struct deployment *d, struct json_writer *w)
{
    DOC_OPEN_ARRAY(w, "created");
    for (size_t i = 0; i < d->changed_count; i++)
        if (changed_is_held(&d->changed[i]) && d->changed[i].before == NULL)
            json_string(w, d->changed[i].id);
    json_array_close(w);
}

void show_deployment(const struct marathon *m, const struct deployment *d, bool with_created,
                     struct json_writer *w)
{
    json_object_open(w);
    JSON_KEY_STRING(w, "id", d->id);
    show_time(w, "version", d->version);
    put_affected(d, "affectedApps", false, w);
    put_affected(d, "affectedPods", true, w);
    if (with_created)
        put_created(d, w);
    JSON_KEY(w, "steps");
    show_steps(d, w);
    put_current_actions(m, d, w);
    JSON_KEY_U64(w, "currentStep", d->current + 1);
    JSON_KEY_U64(w, "totalSteps", d->step_count);
    json_object_close(w);
}

void deployment_answer(const struct deployment *d, struct marathon_answer *answer)
{
    struct json_writer w;
    answer_open(answer, 200, &w);
    DOC_KEY_TIME(&w, "version", d->version);
    JSON_KEY_STRING(&w, "deploymentId", d->id);
    json_object_close(&w);
}

// ---- the queue ----

// For each reason, writes how many offers reached its check and how many failed it.
static void put_reasons(const char *key, const uint64_t offers[WHY_COUNT], struct json_writer *w)
{
    uint64_t processed = 0;
    for (int why = 0; why < WHY_COUNT; why++)
        processed += offers[why];
    json_key(w, key);
    json_array_open(w);
    for (int why = WHY_ROLE; why < WHY_COUNT; why++) {
        json_object_open(w);
        JSON_KEY_STRING(w, "reason", why_name((enum why)why));
        JSON_KEY_U64(w, "declined", offers[why]);
        JSON_KEY_U64(w, "processed", processed);
        json_object_close(w);
        processed -= offers[why];
    }
    json_array_close(w);
}

void show_queue_item(const struct app *app, bool with_offers, struct json_writer *w)
{
    uint64_t unused = 0;
    int64_t left = app_is_delayed(app) ? app->delayed_until - app->marathon->now.mono : 0;
    for (int why = WHY_ROLE; why < WHY_COUNT; why++)
        unused += app->offers[why];
    json_object_open(w);
    JSON_KEY_U64(w, "count", app->scheduled_count);
    JSON_KEY(w, "delay"); // without `role`, which breaks the Python client
    json_object_open(w);
    JSON_KEY_I64(w, "timeLeftSeconds", (left + NS_PER_S - 1) / NS_PER_S);
    JSON_KEY_BOOL(w, "overdue", left == 0);
    json_object_close(w);
    show_time(w, "since", app->waiting_since);
    const struct room_hold *hold = holds_find_next(app);
    if (hold != NULL && hold->ready_at != INT64_MAX)
        show_time(w, "expectedStart", hold->ready_at);
    DOC_OPEN_OBJECT(w, "processedOffersSummary");
    JSON_KEY_U64(w, "processedOffersCount", unused + app->offers[WHY_NOT]);
    JSON_KEY_U64(w, "unusedOffersCount", unused);
    show_time(w, "lastUnusedOfferAt", app->last_unused_at);
    show_time(w, "lastUsedOfferAt", app->last_used_at);
    put_reasons("rejectSummaryLastOffers", app->last_offers, w);
    put_reasons("rejectSummaryLaunchAttempt", app->offers, w);
    const char *lack = watch_tell_wait(app);
    if (lack != NULL)
        JSON_KEY_STRING(w, "message", lack);
    json_object_close(w);
    if (with_offers)
        show_unused(app, w);
    json_key(w, app->current.spec.is_pod ? "pod" : "app");
    show_definition(app, w);
    json_object_close(w);
}
