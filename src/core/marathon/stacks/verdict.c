// SPDX-License-Identifier: Apache-2.0
//
// Judges whether a change has succeeded. A service is *ready* when its deployment is over, and each
// instance is ready and has outlived its trial. All trials of a release run side by side.
//
//   what a service shows                      it has failed
//   its step has failed, or it has exited     at once
//   a crash loop: three crashes               at that crash
//   the same while it may wait for another    at the first crash after the patience
//   no room, an absent volume, bad health     when that has lasted for the patience
//   it does not serve its routed port         when that has lasted five minutes
//
// The patience is a minute. A change's own `watch_ms` replaces both times, and holds for any crash
// loop. With 0, only a step can fail.
//
// A crash loop soon after the success still fails a release, unless another service was out since
// then. Many programs exit without their database.

#include <sys/param.h>

#include "marathon/apps/census.h"
#include "marathon/apps/former.h"
#include "marathon/definition/runtime.h"
#include "marathon/stacks/stack.h"
#include "marathon/volumes/volume.h"

enum {
    PATIENCE_MS = 60000,
    LISTEN_PATIENCE_MS = 300000,
    TRIAL_MAX_MS = 3000,   // a longer `minReadySeconds` is for updates, whose deployment obeys it
    LOOK_MS = 1000,        // at a service that is not ready
    PROBATION_MS = 300000, // after a success, in which a crash loop still fails the release
    NOTICE_MS = 20000,     // that such a loop must last: a dead node is noticed in this time
};

#define FAILED(...)                                                                                \
    ((struct verdict){                                                                             \
        .kind = VERDICT_FAILED, .service = app->id, .reason = arena_printf(arena, __VA_ARGS__)})

static struct verdict pending(int64_t look_ms)
{
    return (struct verdict){.kind = VERDICT_PENDING, .look_ms = look_ms};
}

// ---- the instances ----

struct look {
    size_t ready, old, unhealthy, deaf; // `deaf`: they do not serve their routed port
    bool is_moving;                     // a task starts or ends, which may be what others wait for
    int64_t trial_ms;                   // the longest that a ready one must still run
};

static struct look look_at(const struct app *app, const struct terms *terms, bool counts_old)
{
    struct marathon *m = app->marathon;
    struct look look = {0};
    int64_t trial_ms = MIN(version_trial_ms(m, &app->current), TRIAL_MAX_MS);
    LIST_FOREACH (&app->instances, struct instance, in_app, i) {
        look.is_moving |=
            i->is_killing || (i->state > INSTANCE_SCHEDULED && i->state < INSTANCE_RUNNING);
        if (!instance_is_alive(i))
            continue;
        if (instance_is_outdated(i) && !counts_old) {
            look.old++;
            continue;
        }
        look.unhealthy += i->state == INSTANCE_RUNNING && i->health == HEALTH_BAD;
        look.deaf += i->state == INSTANCE_RUNNING && i->awaits_port;
        if (!instance_seems_ready(i) || i->is_silent || i->is_unanswered)
            continue;
        look.ready++;
        int64_t age_ms = marathon_now_ms(m) - i->started_at;
        if (terms->watch_ms != 0 && age_ms >= 0)
            look.trial_ms = MAX(look.trial_ms, MAX(trial_ms - age_ms, instance_proof_left_ms(i)));
    }
    return look;
}

// ---- failures ----

static bool has_crashed_out(const struct app *app, const struct terms *terms)
{
    const struct marathon *m = app->marathon;
    int64_t passed_ms = marathon_now_ms(m) - terms->begun_at;
    int64_t quiet_ms = (m->now.mono - deployed(app)->watch.mishaps.last_at) / NS_PER_MS;
    int64_t least_ms = terms->watch_ms != WATCH_DEFAULT ? terms->watch_ms
                       : terms->may_wait                ? PATIENCE_MS
                                                        : 0;
    if (!watch_is_looping(app) || quiet_ms > passed_ms || passed_ms < least_ms)
        return false;
    return quiet_ms < LOOK_MS || app_is_delayed(app) || former_awaits_try(app);
}

static struct verdict tell_crashes(const struct app *app, struct arena *arena)
{
    const struct mishaps *all = &deployed(app)->watch.mishaps;
    if (all->has_finished)
        return FAILED("%s keeps failing: its program ends, with status 0. If it is meant to run "
                      "once, give it `x-once: true`",
                      app->id);
    return FAILED("%s keeps failing%s%s. For its output: mesos app logs --failed %s", app->id,
                  all->is_health || all->how[0] != '\0' ? ": " : "",
                  all->is_health ? "it fails its health check" : all->how, app->id);
}

// Sets `*ret_patience_ms` if the obstacle has another time than the usual one.
static struct verdict find_obstacle(const struct app *app, const struct look *look,
                                    struct arena *arena, int64_t *ret_patience_ms)
{
    const char *node, *away = volumes_find_away(app->marathon, &app->current, &node);
    const char *lack = !look->is_moving && app->scheduled_count > 0 ? watch_tell_wait(app) : NULL;
    if (away != NULL && app->scheduled_count > 0)
        return FAILED("%s starts when %s is back, the node of its volume %s", app->id, node, away);
    if (lack != NULL)
        return FAILED("%s finds no node: %s. It starts as soon as one can take it. `mesos node "
                      "list` shows what is in use",
                      app->id, lack);
    if (look->unhealthy > 0)
        return FAILED("%s is unhealthy, and keeps running. Deploy a corrected file, or roll the "
                      "stack back. A slow start needs a longer 'start_period'",
                      app->id);
    if (look->deaf == 0)
        return pending(LOOK_MS);
    *ret_patience_ms = LISTEN_PATIENCE_MS;
    return FAILED("%s runs, but does not listen at the port of its ingress, or only on 127.0.0.1, "
                  "or answers with server errors. It gets requests as soon as that ends. Read "
                  "`mesos app logs %s`, or wait longer with --watch",
                  app->id, app->id);
}

// Its time begins anew when one more instance is ready.
static struct verdict judge_obstacle(struct app *app, const struct look *look,
                                     const struct terms *terms, struct arena *arena)
{
    struct watch *watch = &deployed(app)->watch;
    int64_t patience_ms = PATIENCE_MS, now = marathon_now_ms(app->marathon);
    struct verdict found = find_obstacle(app, look, arena, &patience_ms);
    if (found.kind != VERDICT_FAILED || watch->hindered_since < terms->begun_at ||
        look->ready > watch->hindered_ready) {
        watch->hindered_since = found.kind == VERDICT_FAILED ? MAX(now, terms->begun_at) : 0;
        watch->hindered_ready = look->ready;
    }
    patience_ms = terms->watch_ms != WATCH_DEFAULT ? terms->watch_ms : patience_ms;
    return marathon_age_ms(app->marathon, &watch->hindered_since) >= patience_ms ? found
                                                                                 : pending(LOOK_MS);
}

// ---- a service ----

struct verdict service_judge(struct app *app, const struct terms *terms, struct arena *arena)
{
    const struct deployed *own = deployed(app);
    // A service that is scaled alone does not wait for a deploy, which may be stuck.
    bool is_only_scaled = terms->is_alone && app->current.configured_at < terms->since &&
                          (own->change == NULL || own->change->deployment->version < terms->since);
    bool is_changing = own->scaling != NULL || (own->change != NULL && !is_only_scaled);
    if (once_state(app) == ONCE_FAILED)
        return FAILED("%s has failed, so the release has stopped there. Deploy again, or roll "
                      "back. For its output: mesos app logs %s",
                      app->id, app->id);
    if (!app->marathon->is_subscribed ||
        (is_changing && !is_only_scaled && own->change != NULL && own->plan == PLAN_NONE))
        return pending(LOOK_MS); // its turn has not come
    const struct look look = look_at(app, terms, is_only_scaled);
    if (look.old > 0 && own->change == NULL && !app_is_scheduled(app))
        return FAILED("The deployment of %s was stopped. Deploy again, or roll back", app->id);
    if (app_is_scheduled(app) || terms->watch_ms == 0)
        return is_changing ? pending(LOOK_MS) : (struct verdict){.kind = VERDICT_READY};
    if (exits_of(app).failed_count > 0)
        return FAILED("%s has failed, and its restart policy starts it no more. Deploy again, or "
                      "roll back. For its output: mesos app logs --failed %s",
                      app->id, app->id);
    if (terms->has_changed && app->current.time < terms->since && !is_changing &&
        own->watch.mishaps.has_finished)
        return (struct verdict){.kind = VERDICT_READY}; // an unchanged service may exit with 0
    if (!app_runs_once(app) && has_crashed_out(app, terms))
        return tell_crashes(app, arena);
    if (app->scheduled_count > 0 && app_is_barred(app))
        return FAILED("%s starts no instance, since its user is removed or held", app->id);
    if (is_changing || look.ready < app->current.spec.instances)
        return judge_obstacle(app, &look, terms, arena);
    deployed(app)->watch.hindered_since = 0;
    return look.trial_ms > 0 ? pending(look.trial_ms) : (struct verdict){.kind = VERDICT_READY};
}

// ---- a release ----

static const char *image_of(const struct app *app)
{
    return WIRE_GET(WIRE_GET(app->current.definition->container, docker), image);
}

// Whether the release has started a service with another image, such as a database that needs time.
static bool may_wait_for_another(const struct release *r, const struct app *app)
{
    SERVICES_FOREACH (r->stack, other)
        if (other != app && other->current.time >= r->version && service_has_number(other) &&
            other->current.spec.instances > 0 && !watch_is_looping(other) &&
            (image_of(app) == NULL || !text_is_equal(image_of(other), image_of(app))))
            return true;
    return false;
}

static bool has_ended(const struct release *r, const struct app *app)
{
    return app->instance_count == 0 ||
           (r->action == ACTION_STOP &&
            (!service_has_number(app) || app->current.spec.instances > 0));
}

static struct verdict judge_for(const struct release *r, struct app *app, struct arena *arena)
{
    const struct terms terms = {
        .since = r->version,
        .begun_at = r->begun_at,
        .watch_ms = r->watch_ms,
        .has_changed = r->has_changed,
        .may_wait = watch_is_looping(app) && may_wait_for_another(r, app),
    };
    return service_judge(app, &terms, arena);
}

struct verdict release_judge(const struct release *r, struct arena *arena)
{
    struct verdict all = {.kind = VERDICT_READY};
    MAP_FOREACH (&r->stack->services, entry) {
        struct app *app = entry->value;
        struct verdict one = {.kind = VERDICT_READY};
        if (app->is_removed || r->action == ACTION_STOP)
            one = has_ended(r, app) ? one : pending(LOOK_MS);
        else if (!doc_has_text(r->kept, app->id))
            one = judge_for(r, app, arena);
        if (one.kind == VERDICT_FAILED)
            return one;
        if (one.kind == VERDICT_PENDING && (all.kind == VERDICT_READY || one.look_ms < all.look_ms))
            all = one;
    }
    return all;
}

// Whether `r` has seen the service's definition run, or a deploy has asked for no instance of it.
static bool is_tried(const struct release *r, struct app *app, struct arena *arena)
{
    bool is_kept = doc_has_text(r->kept, app->id);
    if (!service_has_number(app) || app->current.spec.instances > 0)
        return !is_kept || judge_for(r, app, arena).kind == VERDICT_READY;
    const struct release *current = stack_current(r->stack);
    return current->action == ACTION_DEPLOY && deployed(app)->scaled_at <= current->version &&
           (deployed(app)->instances_before_stop == 0 || (r->action == ACTION_DEPLOY && !is_kept));
}

// A service that was not tried must be as in a good release.
bool release_proves(const struct release *r)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct release *current = stack_current(r->stack), *good = stack_last_good(r->stack);
    const struct json_tree *content = NULL;
    if (current == NULL || r->action == ACTION_STOP)
        return false;
    if (current == good || WIRE_GET(stack_find_release(r->stack, current->restores), is_good))
        return true;
    SERVICES_FOREACH (r->stack, app) {
        if (is_tried(r, app, arena))
            continue;
        content = content ?: doc_parse(arena, WIRE_GET(good, content) ?: "{}");
        if (!content_has(content, app))
            return false;
    }
    return true;
}

const struct app *stack_find_crashed(const struct stack *s, bool must_loop)
{
    const struct release *current = stack_current(s);
    SERVICES_FOREACH (s, app)
        if (current != NULL && app->current.configured_at >= current->version &&
            app->current.spec.instances > 0 && !app_is_scheduled(app) &&
            watch_has_failed_release(app) && (!must_loop || watch_is_looping(app)))
            return app;
    return NULL;
}

// Whether a service has had no instance at some time after `since`, and not by the release's fault.
static bool was_out(const struct release *r, const struct app *app, int64_t since)
{
    if (!service_has_number(app) ||
        (app->current.configured_at >= r->version && watch_has_failed_release(app)))
        return false;
    if (app->current.spec.instances == 0)
        return deployed(app)->scaled_at > r->version;
    LIST_FOREACH (&app->instances, struct instance, in_app, i)
        if (i->state == INSTANCE_RUNNING && !i->is_killing && !i->is_silent &&
            i->started_at <= since)
            return false;
    return true;
}

const struct app *stack_find_late_crash(struct stack *s, bool must_loop)
{
    struct release *r = stack_active(s), *current = stack_current(s);
    if (r == NULL || current == NULL || r->state != RELEASE_SUCCEEDED || r->watch_ms == 0 ||
        r->is_excused)
        return NULL;
    const struct release *first = current->superseded_by == r->number ? r : current;
    if (marathon_now_ms(s->marathon) - first->ended_at > PROBATION_MS ||
        stack_find_crashed(s, false) == NULL)
        return NULL;
    SERVICES_FOREACH (s, app)
        r->is_excused |= was_out(current, app, r->ended_at);
    if (r->is_excused)
        release_keep(r);
    const struct app *crashed = r->is_excused ? NULL : stack_find_crashed(s, must_loop);
    if (crashed == NULL || !must_loop || s->services.count == 1 ||
        s->marathon->now.mono - deployed(crashed)->watch.mishaps.first_at >= NOTICE_MS * NS_PER_MS)
        return crashed;
    stack_wake_in(s, LOOK_MS);
    return NULL;
}
