// SPDX-License-Identifier: Apache-2.0
//
// Creates, steps and frees the core. Also has the small helpers that its files share.

#include "marathon/marathon.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/check.h"
#include "base/mem.h"
#include "marathon/instances/inherit.h"
#include "marathon/instances/reservation.h"
#include "marathon/names/names.h"
#include "marathon/runs/run.h"

void marathon_options_init(struct marathon_options *options)
{
    *options = (struct marathon_options){
        .role = "*",
        .port_min = 10000,
        .port_max = 20000,
        .launch_timeout_ns = 300 * NS_PER_S,
        .decline_ns = 120 * NS_PER_S,
        .reconcile_ns = 600 * NS_PER_S,
        .trial_ns = 3 * NS_PER_S,
        .deployments_max = 100,
        .versions_max = 50,
        .user = "root",
        .history_age_ns = 7L * 24 * 3600 * NS_PER_S,
        .history_size = 64L * 1024 * 1024,
    };
}

enum { ADDS_MAX = 2000 }; // the most new instances in one step

static void on_revive_timer(struct timer *timer, struct instant now)
{
    (void)timer;
    (void)now; // the step that runs this timer asks for offers
}

static void on_reconcile_timer(struct timer *timer, struct instant now)
{
    struct marathon *m = CONTAINER_OF(timer, struct marathon, reconcile_timer);
    m->now = now;
    marathon_reconcile(m);
}

struct marathon *marathon_new(const struct marathon_options *options,
                              const struct marathon_effects *effects, void *ctx)
{
    struct marathon *m = mem_zalloc(sizeof(*m));
    m->magic = MARATHON_MAGIC;
    m->effects = *effects;
    m->ctx = ctx;
    m->arena = arena_new(0, 0);
    m->options = *options;
    m->options.role = arena_strdup(m->arena, options->role);
    m->options.default_network = arena_strdup(m->arena, options->default_network);
    m->options.principal = arena_strdup(m->arena, options->principal);
    m->options.env_prefix = arena_strdup(m->arena, options->env_prefix);
    m->options.user = arena_strdup(m->arena, options->user);
    m->rules = (struct definition_rules){
        .role = m->options.role,
        .default_network = m->options.default_network,
        .has_gpus = options->has_gpus,
        .enforcing = &m->enforcing,
    };
    m->framework_id = mem_strdup("");
    prng_seed(&m->prng, options->seed);
    list_init(&m->waiting);
    list_init(&m->touched);
    list_init(&m->later);
    list_init(&m->moved);
    list_init(&m->offers);
    list_init(&m->new_offers);
    list_init(&m->kept_offers);
    runs_begin(m);
    m->revive_timer.run = on_revive_timer;
    m->reconcile_timer.run = on_reconcile_timer;
    return m;
}

struct marathon *marathon_free(struct marathon *m)
{
    if (m == NULL)
        return NULL;
    CHECK(m->magic == MARATHON_MAGIC);
    marathon_drop_offers(m);
    MAP_FOREACH (&m->apps, entry) {
        struct app *app = entry->value;
        LIST_FOREACH (&app->instances, struct instance, in_app, i)
            instance_remove(m, i);
        app_free(app);
    }
    MAP_FOREACH (&m->deployments, entry)
        deployment_free(entry->value);
    runs_free(m);
    jobs_free(m);
    m->is_recovered = false; // so that freeing is not recorded as history
    group_remove(m, "/");
    MAP_FOREACH (&m->reservations, entry)
        reservation_free(entry->value);
    map_free(&m->reservations);
    map_free(&m->freed);
    map_free(&m->strays);
    history_free(m);
    inherit_free(m);
    names_free(m);
    map_free(&m->apps);
    map_free(&m->groups);
    map_free(&m->enforcing);
    map_free(&m->instances);
    map_free(&m->deployments);
    map_free(&m->subscribers);
    map_free(&m->unwritten);
    timers_free(&m->timers);
    mem_free(m->framework_id);
    mem_free(m->region);
    mem_free(m->reserver);
    mem_free(m->roles);
    arena_free(m->arena);
    m->magic = 0;
    mem_free(m);
    return NULL;
}

// ---- what the files share ----

void marathon_keep(struct marathon *m, const char *kind, const char *id)
{
    AUTO_BUF struct buf key = BUF_INIT;
    if (text_starts_with(id, RUN_TASK_PREFIX) && strcmp(kind, "instance") == 0)
        kind = "batch-task"; // an earlier release would refuse an instance without an app
    buf_printf(&key, "%s%s%s", kind, id[0] == '/' || id[0] == '\0' ? "" : "/", id);
    map_put(&m->unwritten, key.data, m);
}

void marathon_touch(struct marathon *m, struct app *app)
{
    if (list_is_empty(&app->touched))
        list_append(&m->touched, &app->touched);
}

void marathon_touch_later(struct marathon *m, struct app *app)
{
    list_remove(&app->touched);
    list_append(&m->later, &app->touched);
}

int64_t marathon_now_ms(const struct marathon *m)
{
    return m->now.wall / NS_PER_MS;
}

int64_t marathon_age_ms(const struct marathon *m, int64_t *since)
{
    int64_t now = marathon_now_ms(m);
    *since = *since < now ? *since : now;
    return now - *since;
}

const char *marathon_time(int64_t ms, char out[TIME_TEXT_SIZE])
{
    time_t seconds = (time_t)(ms / 1000);
    struct tm tm = {0};
    gmtime_r(&seconds, &tm);
    snprintf(out, TIME_TEXT_SIZE, "%04d-%02d-%02dT%02d:%02d:%02d.%03dZ",
             (tm.tm_year + 1900) % 10000, (tm.tm_mon + 1) % 100, tm.tm_mday % 100, tm.tm_hour % 100,
             tm.tm_min % 100, tm.tm_sec % 100, (int)(ms % 1000) % 1000);
    return out;
}

int marathon_parse_time(const char *text, int64_t *ret_ms)
{
    struct tm tm = {0};
    unsigned ms = 0;
    int end = 0;
    int count = sscanf(text, "%4d-%2d-%2dT%2d:%2d:%2d%n", &tm.tm_year, &tm.tm_mon, &tm.tm_mday,
                       &tm.tm_hour, &tm.tm_min, &tm.tm_sec, &end);
    if (count != 6)
        return -EINVAL;
    text += end;
    if (text[0] == '.') {
        size_t digits = strspn(text + 1, "0123456789");
        for (size_t i = 0; i < 3; i++)
            ms = ms * 10 + (i < digits ? (unsigned)(text[1 + i] - '0') : 0);
        text += 1 + digits;
    }
    if (strcmp(text, "Z") != 0 || tm.tm_mon < 1 || tm.tm_mon > 12 || tm.tm_year < 1970)
        return -EINVAL;
    tm.tm_year -= 1900;
    tm.tm_mon -= 1;
    *ret_ms = (int64_t)timegm(&tm) * 1000 + ms;
    return 0;
}

int64_t marathon_next_version(struct marathon *m)
{
    int64_t now = marathon_now_ms(m);
    m->last_version = now > m->last_version ? now : m->last_version + 1;
    return m->last_version;
}

void marathon_call(struct marathon *m, Mesos__V1__Scheduler__Call *call,
                   Mesos__V1__Scheduler__Call__Type type)
{
    call->has_type = true;
    call->type = type;
    m->effects.call(m->ctx, call);
}

// ---- the master ----

const char *marathon_framework_id(const struct marathon *m)
{
    return m->framework_id;
}

static void take_subscribed(struct marathon *m, const Mesos__V1__Scheduler__Event__Subscribed *s)
{
    bool is_first = m->framework_id[0] == '\0';
    const Mesos__V1__MasterInfo *master = s->master_info;
    const Mesos__V1__DomainInfo *domain = master != NULL ? master->domain : NULL;
    mem_free(m->region);
    m->region = domain != NULL && domain->fault_domain != NULL
                    ? mem_strdup(domain->fault_domain->region->name)
                    : NULL;
    if (strcmp(m->framework_id, s->framework_id->value) != 0) {
        mem_free(m->framework_id);
        m->framework_id = mem_strdup(s->framework_id->value);
        marathon_keep(m, "framework", "");
    }
    m->is_subscribed = true;
    m->is_suppressed = false;
    inherit_subscribed(m);
    marathon_repeat_roles(m);
    marathon_drop_offers(m);
    struct event e;
    event_open(m, &e, is_first ? "scheduler_registered_event" : "scheduler_reregistered_event");
    JSON_KEY_STRING(&e.w, "frameworkId", m->framework_id);
    if (master != NULL && master->hostname != NULL)
        JSON_KEY_STRING(&e.w, "master", master->hostname);
    event_close(&e);
    marathon_reconcile(m);
}

void marathon_take_event(struct marathon *m, const Mesos__V1__Scheduler__Event *event,
                         struct instant now)
{
    CHECK(m->magic == MARATHON_MAGIC);
    m->now = now;
    switch (event->type) {
    case MESOS__V1__SCHEDULER__EVENT__TYPE__SUBSCRIBED:
        if (event->subscribed != NULL)
            take_subscribed(m, event->subscribed);
        break;
    case MESOS__V1__SCHEDULER__EVENT__TYPE__OFFERS:
        if (event->offers != NULL)
            marathon_take_offers(m, event->offers);
        break;
    case MESOS__V1__SCHEDULER__EVENT__TYPE__RESCIND:
        if (event->rescind != NULL)
            marathon_rescind(m, event->rescind->offer_id->value);
        break;
    case MESOS__V1__SCHEDULER__EVENT__TYPE__UPDATE:
        if (event->update != NULL)
            marathon_take_status(m, event->update->status);
        break;
    case MESOS__V1__SCHEDULER__EVENT__TYPE__UPDATE_OPERATION_STATUS:
        if (event->update_operation_status != NULL)
            reservation_take_status(m, event->update_operation_status->status);
        break;
    default:
        break;
    }
}

void marathon_disconnected(struct marathon *m, struct instant now)
{
    m->now = now;
    marathon_drop_offers(m);
    timer_cancel(&m->timers, &m->reconcile_timer);
    if (!m->is_subscribed)
        return;
    m->is_subscribed = false;
    struct event e;
    event_open(m, &e, "scheduler_disconnected_event");
    event_close(&e);
}

void marathon_forget_framework(struct marathon *m, struct instant now)
{
    m->now = now;
    mem_free(m->framework_id);
    m->framework_id = mem_strdup("");
    inherit_forget_tasks(m);
    marathon_keep(m, "framework", "");
    MAP_FOREACH (&m->instances, entry)
        instance_forget_task(m, entry->value);
}

// ---- time ----

int64_t marathon_next(const struct marathon *m)
{
    if (!list_is_empty(&m->touched) || !list_is_empty(&m->offers) || m->is_placing ||
        !list_is_empty(&m->moved) || m->unwritten.count > 0 || runs_have_work(m))
        return INT64_MIN;
    return timers_next(&m->timers);
}

static void settle_touched(struct marathon *m)
{
    while (!list_is_empty(&m->touched)) {
        struct app *app = LIST_ENTRY(m->touched.next, struct app, touched);
        list_remove(&app->touched);
        app_settle(m, app);
        if (app->change != NULL)
            deployment_touch(m, app->change);
        if (app->scaling != NULL)
            deployment_touch(m, app->scaling);
        if (app->change == NULL && app->scaling == NULL && app->is_removed &&
            app->instance_count == 0)
            app_free(app);
    }
}

static void move_first(struct list *from, struct list *to)
{
    struct list *first = from->next;
    list_remove(first);
    list_append(to, first);
}

void marathon_step(struct marathon *m, struct instant now)
{
    CHECK(m->magic == MARATHON_MAGIC);
    m->now = now;
    m->add_room = ADDS_MAX;
    timers_run(&m->timers, now);
    // A deployment whose step is done touches the apps of its next one.
    while (!list_is_empty(&m->touched) || !list_is_empty(&m->moved)) {
        settle_touched(m);
        while (!list_is_empty(&m->moved)) {
            struct deployment *d = LIST_ENTRY(m->moved.next, struct deployment, moved);
            list_remove(&d->moved);
            deployment_advance(m, d);
        }
    }
    runs_settle(m);
    marathon_use_offers(m);
    refusal_report(m);
    runs_settle(m);
    marathon_tell_roles(m);
    marathon_ask_for_offers(m);
    marathon_write(m);
    // The first app used up this step's room for new instances, so it goes to the back.
    if (!list_is_empty(&m->later))
        move_first(&m->later, &m->later);
    while (!list_is_empty(&m->later))
        move_first(&m->later, &m->touched);
}

struct marathon_counts marathon_count(const struct marathon *m)
{
    struct marathon_counts counts = {
        .groups = m->groups.count,
        .instances = m->instances.count,
        .deployments = m->deployments.count,
        .launched = m->launched,
        .ended = m->ended,
    };
    MAP_FOREACH (&m->apps, entry) {
        const struct app *app = entry->value;
        counts.apps += !app->is_removed;
        if (daemon_is_complete(app))
            counts.instances -= app->scheduled_count; // the spare instance does not count
        else
            counts.waiting += app->scheduled_count;
        counts.running += app_count(app).running;
    }
    TREE_FOREACH (&m->runs->active, node) {
        const struct run *b = CONTAINER_OF(node, struct run, in_active);
        counts.running += b->app != NULL ? app_count(b->app).running : 0;
    }
    return counts;
}
