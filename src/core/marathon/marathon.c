// SPDX-License-Identifier: Apache-2.0
//
// Joins the rooms: creates and frees them, hands each input to its room, and gives a step its
// order.

#include "marathon/marathon.h"

#include <string.h>

#include "auth/roster.h"
#include "base/check.h"
#include "marathon/agents/closing.h"
#include "marathon/agents/moved.h"
#include "marathon/agents/nodes.h"
#include "marathon/agents/partitions.h"
#include "marathon/agents/presence.h"
#include "marathon/agents/quarantine.h"
#include "marathon/agents/room.h"
#include "marathon/apps/apps.h"
#include "marathon/batch/api/runs_api.h"
#include "marathon/batch/jobs/run_upload.h"
#include "marathon/batch/jobs/runs.h"
#include "marathon/batch/queue/order.h"
#include "marathon/cron/jobs.h"
#include "marathon/definition/zone.h"
#include "marathon/ingress/ingress.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/health.h"
#include "marathon/instances/holding.h"
#include "marathon/instances/instances.h"
#include "marathon/instances/queue.h"
#include "marathon/names/names.h"
#include "marathon/placement/headroom.h"
#include "marathon/placement/holds.h"
#include "marathon/placement/offers.h"
#include "marathon/placement/quotas.h"
#include "marathon/placement/yield.h"
#include "marathon/recovery/inherit.h"
#include "marathon/recovery/stamp.h"
#include "marathon/restore.h"
#include "marathon/roles.h"
#include "marathon/scheduler/lease.h"
#include "marathon/scheduler/silent.h"
#include "marathon/scheduler/status.h"
#include "marathon/stacks/stacks.h"
#include "marathon/state/event.h"
#include "marathon/state/former.h"
#include "marathon/state/listing.h"
#include "marathon/state/owner_limits.h"
#include "marathon/store.h"
#include "marathon/volumes/reservation.h"
#include "marathon/volumes/reservation_parts.h"
#include "marathon/volumes/volume.h"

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
        .heeds_maintenance = true,
        .draining_ns = 300 * NS_PER_S,
        .deployments_max = 100,
        .versions_max = 50,
        .user = "root",
        .owner_limits = "standard",
        .history_age_ns = 7L * 24 * 3600 * NS_PER_S,
        .history_size = 64L * 1024 * 1024,
    };
}

// ---- life cycle ----

static const struct owner *const owners[] = {&apps_owner, &jobs_owner, &runs_owner, NULL};

static void on_app_freed(struct app *app)
{
    holds_drop_app(app);
    reservation_wipe_all(app);
}

static const struct instance_listener instance_listener = {
    .on_instance_removed = reservation_leave,
    .on_app_freed = on_app_freed,
    .on_check_unanswered = moved_look_for_nodes,
    .on_ready = ingress_wake_balancers,
    .find_drain_ms = ingress_find_drain_ms,
    .on_holding = shares_count_apps,
    .find_allowance = shares_find_allowance,
    .closing_since = closing_since,
    .ask_about_pause = volumes_ask_about_pause,
};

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
    m->options.owner_limits = arena_strdup(m->arena, options->owner_limits);
    struct owner_limits *limits = arena_zalloc(m->arena, sizeof(*limits));
    CHECK(owner_limits_parse(options->owner_limits, limits, NULL) == 0);
    m->limits = limits;
    m->rules = (struct definition_rules){
        .zones = &m->zones,
        .role = m->options.role,
        .default_network = m->options.default_network,
        .prefers_oci = options->prefers_oci,
        .has_gpus = options->has_gpus,
        .has_stored_secrets = options->roster != NULL,
    };
    m->framework_id = mem_strdup("");
    prng_seed(&m->prng, options->seed);
    instances_begin(m, owners, &instance_listener);
    closings_begin(m);
    presence_begin(m);
    nodes_begin(m);
    partitions_begin(m);
    quarantine_begin(m);
    reservations_begin(m);
    volumes_begin(m);
    inherit_init(m);
    listing_begin(m);
    epochs_begin(m);
    offers_begin(m);
    holds_begin(m);
    headroom_begin(m);
    reconciler_begin(m);
    yielding_begin(m);
    apps_begin(m);
    stacks_begin(m);
    ingress_begin(m, apps_all(m));
    backups_begin(m);
    jobs_begin(m);
    runs_begin(m, &order_listener);
    order_begin(m);
    reclaim_begin(m);
    roles_begin(m);
    return m;
}

struct marathon *marathon_free(struct marathon *m)
{
    if (m == NULL)
        return NULL;
    CHECK(m->magic == MARATHON_MAGIC);
    m->is_recovered = false; // so that freeing is not recorded as history
    reclaim_free(m);
    holds_free(m);
    quotas_free(m);
    offers_drop(m);
    backups_free(m);
    ingress_free(m);
    apps_free(m);
    stacks_free(m);
    runs_free(m);
    jobs_free(m);
    MAP_FOREACH (&m->zones, entry)
        mem_free(entry->value);
    map_free(&m->zones);
    headroom_free(m);
    order_free(m);
    instances_free(m);
    inherit_free(m);
    epochs_free(m);
    volumes_free(m);
    reservations_free(m);
    quarantine_free(m);
    partitions_free(m);
    nodes_free(m);
    presence_free(m);
    closings_free(m);
    names_free(m);
    roles_free(m);
    formers_free(m);
    map_free(&m->unwritten);
    timers_free(&m->timers);
    mem_free(m->framework_id);
    mem_free(m->cluster_id);
    mem_free(m->region);
    mem_free(m->predecessor_id);
    arena_free(m->arena);
    m->magic = 0;
    mem_free(m);
    return NULL;
}

int marathon_recover(struct marathon *m, const struct marathon_item *items, size_t count,
                     struct instant now, struct error *err)
{
    m->now = now;
    int r = marathon_load(m, items, count, err);
    if (r < 0)
        return r;
    m->is_recovered = true;
    m->loaded_at = marathon_now_ms(m);
    epochs_resume(m);
    apps_resume(m);
    stacks_resume(m);
    ingress_follow_apps(m);
    order_resume(m);
    runs_resume(m);
    m->may_have_other_roles = true;
    roles_tell(m); // records the initial roles
    jobs_resume(m);
    restore_resume(m);
    deployments_resume(m);
    return 0;
}

int marathon_add_zone(struct marathon *m, const char *name, const void *bytes, size_t size,
                      struct error *err)
{
    // The zone points into the file's bytes, which follow it in the same allocation.
    struct zone *zone = mem_alloc(sizeof(*zone) + size), found;
    memcpy(zone + 1, bytes, size);
    int r = zone_read(zone + 1, size, &found, err);
    if (r == 0) {
        *zone = found;
        zone = map_put(&m->zones, name, zone);
    }
    mem_free(zone);
    return r;
}

int marathon_begin_names(struct marathon *m, const char *domain, const char *framework,
                         uint32_t ttl, struct error *err)
{
    int r = names_begin(m, domain, framework, ttl, err);
    if (r < 0)
        return r;
    MAP_FOREACH (apps_all(m), entry)
        names_add(entry->value);
    return 0;
}

// ---- the master ----

const char *marathon_framework_id(const struct marathon *m)
{
    return m->framework_id;
}

const char *marathon_cluster_id(const struct marathon *m)
{
    return m->cluster_id != NULL ? m->cluster_id : "";
}

void marathon_join_cluster(struct marathon *m, const char *cluster_id)
{
    if (cluster_id[0] == '\0' || strcmp(cluster_id, marathon_cluster_id(m)) == 0)
        return;
    mem_free(m->cluster_id);
    m->cluster_id = mem_strdup(cluster_id);
    marathon_keep(m, &stored_cluster, "");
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
        marathon_keep(m, &stored_framework, "");
    }
    m->is_subscribed = true;
    queue_note_unsuppressed(m);
    inherit_await_agents(m);
    listing_ask_soon(m);
    closings_take_subscribed(m);
    nodes_note_subscribed(m);
    runs_note_subscribed(m);
    frameworks_note_subscribed(m);
    silent_forget_list(m);
    roles_repeat(m);
    offers_drop(m);
    struct event e;
    event_open(m, &e, is_first ? "scheduler_registered_event" : "scheduler_reregistered_event");
    JSON_KEY_STRING(&e.w, "frameworkId", m->framework_id);
    if (master != NULL && master->hostname != NULL)
        JSON_KEY_STRING(&e.w, "master", master->hostname);
    event_close(&e);
    status_reconcile(m);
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
            offers_take(m, event->offers);
        break;
    case MESOS__V1__SCHEDULER__EVENT__TYPE__RESCIND:
        if (event->rescind != NULL)
            offers_rescind(m, event->rescind->offer_id->value);
        break;
    case MESOS__V1__SCHEDULER__EVENT__TYPE__INVERSE_OFFERS:
        if (event->inverse_offers != NULL)
            closings_take_inverse_offers(m, event->inverse_offers);
        break;
    case MESOS__V1__SCHEDULER__EVENT__TYPE__RESCIND_INVERSE_OFFER:
        if (event->rescind_inverse_offer != NULL)
            closings_take_rescind(m, event->rescind_inverse_offer->inverse_offer_id->value);
        break;
    case MESOS__V1__SCHEDULER__EVENT__TYPE__UPDATE:
        if (event->update != NULL)
            status_take_update(m, event->update);
        break;
    case MESOS__V1__SCHEDULER__EVENT__TYPE__MESSAGE:
        if (event->message == NULL)
            break;
        lease_take_message(m, event->message);
        runs_take_message(m, event->message);
        break;
    case MESOS__V1__SCHEDULER__EVENT__TYPE__UPDATE_OPERATION_STATUS:
        if (event->update_operation_status == NULL)
            break;
        reservation_take_status(m, event->update_operation_status->status);
        volumes_take_status(m, event->update_operation_status->status);
        break;
    case MESOS__V1__SCHEDULER__EVENT__TYPE__HEARTBEAT:
        if (event->silent_agents != NULL)
            silent_take_list(m, event->silent_agents);
        break;
    case MESOS__V1__SCHEDULER__EVENT__TYPE__FAILURE:
        if (event->failure != NULL && event->failure->agent_id != NULL &&
            event->failure->executor_id == NULL) {
            quarantine_forget_agent(m, event->failure->agent_id->value);
            nodes_note_loss(m, event->failure->agent_id->value);
        }
        break;
    default:
        break;
    }
}

void marathon_repeat_demand(struct marathon *m)
{
    queue_repeat(m);
}

void marathon_repeat_reconciliation(struct marathon *m, struct instant now)
{
    m->now = now;
    if (m->is_subscribed)
        status_reconcile(m);
}

void marathon_disconnected(struct marathon *m, struct instant now)
{
    m->now = now;
    offers_drop(m);
    status_stop_reconciling(m);
    if (!m->is_subscribed)
        return;
    m->is_subscribed = false;
    struct event e;
    event_open(m, &e, "scheduler_disconnected_event");
    event_close(&e);
}

static void forget_framework(struct marathon *m)
{
    mem_free(m->framework_id);
    m->framework_id = mem_strdup("");
    inherit_forget_tasks(m);
    marathon_keep(m, &stored_framework, "");
    instances_forget_tasks(m);
}

void marathon_forget_framework(struct marathon *m, struct instant now)
{
    m->now = now;
    formers_add_current(m);
    forget_framework(m);
}

void marathon_take_over(struct marathon *m, const char *framework_id, struct instant now)
{
    m->now = now;
    forget_framework(m); // no task has run under that id
    mem_free(m->framework_id);
    m->framework_id = mem_strdup(framework_id);
    reservations_set_label(m, framework_id);
    inherit_begin(m);
}

void marathon_hold_launches(struct marathon *m, bool is_held)
{
    instances_hold_launches(m, is_held, runs_wait(m));
}

void marathon_confirm_run(struct marathon *m, uint64_t number, bool is_accepted, struct instant now)
{
    m->now = now;
    runs_confirm(m, number, is_accepted);
}

// ---- what the shell was asked to find out ----

void marathon_take_probe(struct marathon *m, const char *id, int status, const char *type,
                         const char *body, struct instant now)
{
    m->now = now;
    if (!autoscale_take_answer(m, id, status, body))
        instances_take_probe(m, id, status, type, body);
}

void marathon_ask_too(const struct marathon *m, struct room *room)
{
    LIST_FOREACH (queue_apps(m), struct app, waiting, app)
        if (!queue_has_only_spare(app) && !app_is_barred(app) && app_tell_limit(app) == NULL)
            room_note_asking(room, app->current.spec.role);
    runs_note_asking(m, room);
}

// ---- time ----

static bool has_new_roster(const struct marathon *m)
{
    const struct roster *roster = m->options.roster;
    return roster != NULL && roster_message(roster)->version != m->roster_version;
}

int64_t marathon_next(const struct marathon *m)
{
    bool has_work = instances_are_touched(m) || deployments_have_moved(m) ||
                    stacks_are_touched(m) || runs_have_work(m) || offers_need_step(m) ||
                    volumes_need_step(m) || m->unwritten.count > 0 || has_new_roster(m);
    return has_work ? INT64_MIN : timers_next(&m->timers);
}

// An account may have been removed, or have come back.
static void follow_roster(struct marathon *m)
{
    if (!has_new_roster(m))
        return;
    m->roster_version = roster_message(m->options.roster)->version;
    runs_review_owners(m);
    jobs_start_held(m);
    queue_want_offers(m);
}

void marathon_take_agent_answer(struct marathon *m, const char *id, int status, const char *body,
                                struct instant now)
{
    m->now = now;
    if (id[0] == UPLOAD_REQUEST)
        uploads_take_answer(m, id, status);
    else if (id[0] == PAUSE_REQUEST)
        health_take_pause(m, id + 1, status == 200);
    else if (id[0] == MEASURE_REQUEST)
        volumes_take_measurement(m, id + 1, status, body);
    else
        volumes_take_answer(m, id, status, body, now);
}

void marathon_step(struct marathon *m, struct instant now)
{
    CHECK(m->magic == MARATHON_MAGIC);
    m->now = now;
    instances_begin_step(m);
    follow_roster(m);
    frameworks_count(m);
    if (inherit_follow_nodes(m))
        jobs_start_held(m);
    timers_run(&m->timers, now);
    volumes_settle(m);
    uploads_follow_nodes(m);
    // A deployment whose step is done touches the apps of its next one.
    while (instances_are_touched(m) || deployments_have_moved(m) || stacks_are_touched(m)) {
        instances_settle(m);
        deployments_advance(m);
        if (!instances_are_touched(m))
            stacks_advance(m);
    }
    runs_settle(m);
    if (offers_place_queue(m, reclaim_hold_restarts)) {
        reclaim_hold_apps(m);
        reclaim_launch(m);
        commands_place(m);
        headroom_follow(m, runs_wait(m));
        if (!runs_wait(m) || headroom_lets_jobs_start(m)) {
            runs_place(m);
            reclaim_lend(m);
        }
        offers_end_round(m);
    }
    refusals_report(m);
    headroom_follow(m, false);
    reclaim_follow(m);
    runs_settle(m);
    nodes_follow(m, runs_wait(m));
    runs_follow_queue(m);
    frameworks_follow(m);
    roles_tell(m);
    offers_ask(m, runs_wait(m) || reclaim_waits(m) || volumes_wait(m));
    marathon_write(m);
    instances_end_step(m);
}

struct marathon_counts marathon_count(const struct marathon *m)
{
    struct marathon_counts counts = {0};
    instances_count(m, &counts);
    apps_count(m, &counts);
    runs_count(m, &counts);
    return counts;
}
