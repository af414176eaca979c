// SPDX-License-Identifier: Apache-2.0
//
// The troubles of apps and deployments. An app has at most one: it is below its number, for some
// cause, or its deployment is stuck, or its instances are not spread. While it makes headway, it
// has only a note.

#include "marathon/apps/watch.h"

#include "auth/roster.h"
#include "base/text.h"
#include "marathon/agents/nodes.h"
#include "marathon/agents/partitions.h"
#include "marathon/apps/census.h"
#include "marathon/apps/change.h"
#include "marathon/apps/former.h"
#include "marathon/apps/once.h"
#include "marathon/apps/rest_rights.h"
#include "marathon/definition/secret.h"
#include "marathon/ingress/ingress.h"
#include "marathon/instances/digests.h"
#include "marathon/instances/holding.h"
#include "marathon/instances/queue.h"
#include "marathon/placement/holds.h"
#include "marathon/placement/spread.h"
#include "marathon/placement/sticky.h"
#include "marathon/scheduler/member.h"
#include "marathon/scheduler/status.h"
#include "marathon/state/findings.h"
#include "marathon/volumes/reservation.h"
#include "marathon/volumes/volume.h"
#include "model/broken_parts.h"
#include "model/causes.h"
#include "model/project.h"

#define PATIENCE_NS (30 * NS_PER_S)       // without headway, if a cause is known
#define LONG_PATIENCE_NS (600 * NS_PER_S) // for instances that are only slow
#define LONG_DELAY_NS (10 * NS_PER_S)     // a back-off that takes many failures
#define PILE_LOOK_NS (30 * NS_PER_S) // between two searches for a node that could relieve a pile

enum {
    MISHAPS_MIN = 3,       // make a loop
    SHORT_LIFE_MS = 60000, // a later end is no mishap
    PROOF_MIN_MS = 10000,  // after mishaps, an instance counts once it has lived so long
    OFFERS_SEEN_MS = 5000, // an instance that waits longer has found no room
};

enum cause { CAUSE_NONE, CAUSE_CRASHES, CAUSE_UNHEALTHY, CAUSE_NO_ROOM, CAUSE_AWAY, CAUSE_SLOW };

static struct watch *watch_of(const struct app *app)
{
    return &deployed(app)->watch;
}

// ---- mishaps ----

static void describe_end(const struct outcome *outcome, enum code cause, char *how, size_t size)
{
    if (cause == CODE_NO_SUCH_IMAGE)
        text_format(how, size, "its image is not in the registry");
    else if (cause == CODE_PULL_FAILED)
        text_format(how, size, "its image cannot be pulled");
    else if (outcome->is_unstartable)
        text_format(how, size, "it could not be started");
    else if (outcome->kind == OUTCOME_OUT_OF_MEMORY)
        text_format(how, size, "out of memory");
    else if (outcome->kind == OUTCOME_FINISHED)
        text_format(how, size, "exit status 0");
    else if (outcome->exit != EXIT_UNKNOWN)
        text_format(how, size, "%s %u", outcome->exit == EXIT_WITH_CODE ? "exit status" : "signal",
                    (unsigned)outcome->number);
    else
        text_format(how, size, "no exit status");
}

static struct mishaps *get_mishaps(const struct app *app)
{
    struct mishaps *all = &watch_of(app)->mishaps;
    if (all->configured_at != app->current.configured_at)
        *all = (struct mishaps){.configured_at = app->current.configured_at};
    return all;
}

void watch_note_failure(const struct instance *i, const Mesos__V1__TaskStatus *status)
{
    const struct outcome outcome = outcome_of(i, status);
    int64_t life_ms = i->started_at != 0 ? marathon_now_ms(i->marathon) - i->started_at : 0;
    bool is_health = i->is_condemned || (status->has_healthy && !status->healthy);
    if (instance_is_outdated(i) || (outcome.is_lost && !outcome.is_unstartable))
        return;
    if (life_ms >= SHORT_LIFE_MS && !is_health)
        return;
    struct mishaps *all = get_mishaps(i->app);
    if (all->count < MISHAPS_MIN && !app_is_delayed(i->app)) // tasks that fail together count once
        all->count++;
    all->last_at = i->marathon->now.mono;
    all->first_at = all->first_at ?: all->last_at;
    all->is_health = is_health;
    all->has_finished = !is_health && outcome.kind == OUTCOME_FINISHED;
    if (!is_health && life_ms > all->longest_ms)
        all->longest_ms = life_ms;
    enum code cause = status_cause(status);
    all->is_image = cause == CODE_NO_SUCH_IMAGE || cause == CODE_PULL_FAILED;
    describe_end(&outcome, cause, all->how, sizeof(all->how));
    if (i->incarnation <= 1 && i->version == i->configured_at && outcome.kind != OUTCOME_FINISHED)
        watch_of(i->app)->failed_release = i->configured_at;
}

bool watch_is_looping(const struct app *app)
{
    return get_mishaps(app)->count >= MISHAPS_MIN;
}

bool watch_has_failed_release(const struct app *app)
{
    if (watch_of(app)->failed_release != app->current.configured_at || app_runs_once(app) ||
        !definition_is_of_stack(app->current.definition))
        return false;
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i)
        if (!instance_is_outdated(i) && instance_seems_ready(i) && instance_proof_left_ms(i) == 0)
            return false;
    return true;
}

// Takes a long back-off for a crash loop, since a new leader has not seen the failures.
static void note_long_delay(const struct app *app)
{
    struct mishaps *all = get_mishaps(app);
    if (all->count > 0 || !app_is_delayed(app))
        return;
    if (app->delay_ns < LONG_DELAY_NS || app->delay_ns <= 2 * app->current.spec.backoff_ns)
        return;
    all->count = MISHAPS_MIN;
    all->last_at = app->marathon->now.mono;
}

static int64_t proof_ms(const struct mishaps *all)
{
    return 2 * all->longest_ms > PROOF_MIN_MS ? 2 * all->longest_ms : PROOF_MIN_MS;
}

// ---- one look at the instances ----

struct look {
    size_t wanted;
    size_t ready;    // in a loop, without those that may be about to crash
    size_t unproven; // those, and all of the current definition that are not ready
    size_t fresh_ready, old;
    size_t silent, replaced; // on silent agents: those that count, and those that gave way
    size_t sick, away;
    size_t volumes_away;               // of `away`: those that wait for their volumes' agent
    const struct instance *named_away; // one of those
    const struct instance *inactive;   // an instance that was replaced for its lost agent; or NULL
    const char *gone_volume;           // that an instance waits for since a restore; NULL: none
    bool waits_by_design;              // for a grace period or a trial to end
    bool has_relaunch; // an instance of the current definition has had a task before
    bool is_looping;
};

// An agent that the master lists as working is not away, whatever else keeps the instance off it.
static bool awaits_its_agent(const struct instance *i)
{
    const char *agent_id = reservation_agent_with_data(i);
    if (i->state != INSTANCE_SCHEDULED || agent_id == NULL)
        return false;
    nodes_renew(i->marathon);
    const struct node *node = nodes_find(i->marathon, agent_id);
    if (node == NULL || !nodes_are_known(i->marathon))
        return true;
    return node->is_closed || node->state == NODE_UNREACHABLE;
}

static void look_at_instance(const struct instance *i, int64_t proof, struct look *look)
{
    int64_t now = marathon_now_ms(i->marathon);
    bool is_old = instance_is_outdated(i);
    look->old += is_old;
    look->waits_by_design |= i->is_killing && instance_kill_end(i) > now;
    look->replaced += i->is_silent && i->state == INSTANCE_INACTIVE;
    if (i->state == INSTANCE_INACTIVE)
        look->inactive = i;
    if (!instance_is_alive(i))
        return;
    look->has_relaunch |= !is_old && i->incarnation > 1;
    look->sick += i->state == INSTANCE_RUNNING && i->health == HEALTH_BAD;
    look->silent += i->is_silent;
    if (look->gone_volume == NULL)
        look->gone_volume = reservation_gone_volume(i);
    bool is_unreachable = i->state == INSTANCE_UNREACHABLE || i->is_silent;
    if (is_unreachable || awaits_its_agent(i)) {
        look->away++;
        look->volumes_away += !is_unreachable;
        if (look->named_away == NULL || is_unreachable)
            look->named_away = i;
    }
    bool is_young = !is_old && now - i->started_at < proof && now >= i->started_at;
    bool is_ready = instance_seems_ready(i) && !i->is_silent;
    look->unproven += !is_old && (!is_ready || is_young);
    if (!is_ready || (is_young && look->is_looping))
        return;
    look->ready++;
    bool is_on_trial = instance_trial_left_ms(i, &i->app->current) > 0;
    look->waits_by_design |= is_on_trial;
    look->fresh_ready += !is_old && !is_on_trial;
}

static size_t count_wanted(const struct app *app, const struct look *look)
{
    const struct deployed *own = deployed(app);
    size_t wanted = app->is_removed ? 0 : app->current.spec.instances;
    if (app->current.spec.is_daemon && !app->is_removed) { // its number is that of its tasks
        bool lacks_one = look->is_looping || !queue_has_only_spare(app);
        return lacks_one && wanted <= look->ready ? look->ready + 1 : wanted;
    }
    bool awaits_step = own->change != NULL && own->plan == PLAN_NONE;
    return awaits_step && app_count_alive(app) < wanted ? app_count_alive(app) : wanted;
}

// Forgets the mishaps once the tasks that followed them have lasted.
static void review_mishaps(const struct app *app, struct look *look)
{
    if (former_has_fallen_back(app) && look->fresh_ready == 0)
        return; // the instances that last are old ones
    struct mishaps *all = get_mishaps(app);
    int64_t quiet_ns = app->marathon->now.mono - all->last_at - app->delay_ns;
    bool has_lasted = look->unproven == 0;
    if (app->current.spec.is_daemon) // its spare instance always waits
        has_lasted = look->unproven <= 1 && quiet_ns > proof_ms(all) * NS_PER_MS;
    if (has_lasted && look->ready > 0)
        watch_of(app)->failed_release = 0;
    if (has_lasted || quiet_ns > LONG_PATIENCE_NS) {
        *all = (struct mishaps){.configured_at = all->configured_at};
        look->is_looping = false;
    }
}

static struct look look_at_app(const struct app *app)
{
    note_long_delay(app);
    const struct mishaps *mishaps = get_mishaps(app);
    struct look look = {.is_looping = watch_is_looping(app)};
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i)
        look_at_instance(i, proof_ms(mishaps), &look);
    review_mishaps(app, &look);
    look.wanted = count_wanted(app, &look);
    return look;
}

// ---- causes ----

// Returns for how long there has been no headway.
static int64_t follow(struct headway *headway, int64_t value, int64_t now)
{
    if (headway->since == 0 || value > headway->best)
        *headway = (struct headway){.since = now, .best = value};
    return now - headway->since;
}

static bool finds_no_room(const struct app *app)
{
    if (app->scheduled_count == 0 || queue_has_only_spare(app) || !app->marathon->is_subscribed)
        return false;
    return marathon_now_ms(app->marathon) - app->waiting_since >= OFFERS_SEEN_MS;
}

static enum cause find_cause(const struct app *app, const struct look *look, int64_t waited_ns)
{
    const struct mishaps *mishaps = &watch_of(app)->mishaps;
    enum cause of_mishaps = mishaps->is_health ? CAUSE_UNHEALTHY : CAUSE_CRASHES;
    bool lacks_room = finds_no_room(app) && !app_is_delayed(app);
    bool has_just_failed = app->marathon->now.mono - mishaps->last_at - app->delay_ns < PATIENCE_NS;
    // Without its volumes an instance cannot start, whatever its last tasks have died of.
    if (look->volumes_away > 0 && look->ready + look->volumes_away >= look->wanted &&
        look->ready < look->wanted)
        return look->is_looping || waited_ns >= PATIENCE_NS ? CAUSE_AWAY : CAUSE_NONE;
    if (look->is_looping && (has_just_failed || !lacks_room))
        return of_mishaps;
    // Report a silent agent at once: the master has waited already, and failed checks are effects.
    if (look->silent > 0)
        return CAUSE_AWAY;
    if (look->replaced > 0 && lacks_room)
        return CAUSE_NO_ROOM;
    if (waited_ns < PATIENCE_NS)
        return CAUSE_NONE;
    if (look->sick > 0)
        return CAUSE_UNHEALTHY;
    if (app_is_delayed(app))
        return of_mishaps;
    if (look->away > 0)
        return CAUSE_AWAY;
    if (lacks_room)
        return CAUSE_NO_ROOM;
    return mishaps->count > 1 ? of_mishaps : CAUSE_SLOW;
}

static const char *tell_lacking_runtime(const struct app *app)
{
    if (app_awaits_digest(app, &app->current))
        return "it waits until another instance has found the image in its registry";
    if (app->lacks_traffic)
        return "a node with room has failed its network probe, as `mesos status` shows";
    if (app->lacks_part && app->lacks_oci)
        return "no agent with room has the runtime oci, which needs root, images, user namespaces "
               "and this release on agents and masters";
    if (app->lacks_part && app->lacks_bridge && (app->current.spec.parts & AGENT_PART_OVERLAY) != 0)
        return "no agent with room has private networks, which need the bridge, nftables, "
               "conntrack and this release on agents and masters";
    if (app->lacks_part && app->lacks_bridge)
        return "no agent with room has a bridge, which needs containernetworking-plugins, iptables "
               "and an address other than 127.0.0.1; `networks: [{mode: host}]` needs no bridge";
    if (app->current.spec.publishes && app->last_offers[WHY_PORTS] > 0 &&
        app->stopping_count == 0 && sticky_count_waiting(app) == 0)
        return "no node with room offers its hostPort: a task or another user's app has that port. "
               "An app with a fixed port has at most one instance on each node";
    return NULL;
}

static bool awaits_runs(const struct app *app)
{
    return holds_find_next(app) != NULL && !volumes_hinder(app->marathon, &app->current);
}

static const char *tell_lack(const struct app *app)
{
    static const char *const texts[WHY_COUNT] = {
        [WHY_NOT] = "no agent has anything free for its role",
        [WHY_ROLE] = "no agent has anything free for its role",
        [WHY_CONSTRAINT] = "no agent with room meets its constraints",
        [WHY_RESERVATION] = "no agent offers its reservation",
        [WHY_MAINTENANCE] = "the agents are drained, or in maintenance",
        [WHY_CPUS] = "too few CPUs are free",
        [WHY_MEMORY] = "too little memory is free",
        [WHY_DISK] = "too little disk is free",
        [WHY_GPUS] = "too few GPUs are free",
        [WHY_PORTS] = "its ports are taken, or outside the nodes' range",
        [WHY_SCARCE] = "only agents with GPUs are free",
    };
    if (app_tell_limit(app) != NULL)
        return app_tell_limit(app);
    if (reservations_await_choice(app))
        return "it waits until you choose its volume with `mesos volume use`";
    if (sticky_count_waiting(app) > 0)
        return "it is sticky, and waits for its former agent";
    if (tell_lacking_runtime(app) != NULL)
        return tell_lacking_runtime(app);
    if (awaits_runs(app))
        return holds_tell_wait(app);
    if (app->current.spec.mount_count > 0 && !app->lacks_part) {
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        if (volumes_find_obstacle(app->marathon, &app->current, arena) != NULL)
            return "a volume that it mounts is not ready, as `mesos volume list` shows";
        if (volumes_lacking_disk(app->marathon, &app->current.spec) == 0)
            return "the node of its volume is full or closed, or does not meet its constraints; "
                   "`mesos volume move` takes a volume to another node";
    }
    if (app->lacks_part)
        return "an agent with room lacks a disk, a plugin or image support that it needs";
    // Name the last check that an offer has failed, since that offer was the nearest to a fit.
    for (int why = WHY_PORTS; why > WHY_NOT; why--) {
        // An app may have given its reservation up, so only the last round tells of that.
        const uint64_t *offers = why == WHY_RESERVATION ? app->last_offers : app->offers;
        if (offers[why] > 0 && why == WHY_CONSTRAINT &&
            partitions_matter(app->marathon, &app->current.spec))
            return "no agent with room meets its constraints, and is in a partition for its user";
        if (offers[why] > 0 && why == WHY_GPUS && app_census(app).old_ready > 0)
            return "too few GPUs are free, and its old instances keep theirs until new ones are "
                   "ready";
        if (offers[why] > 0)
            return texts[why];
    }
    return texts[app->offers[WHY_SCARCE] > 0 ? WHY_SCARCE : WHY_NOT];
}

const char *watch_tell_wait(const struct app *app)
{
    if (app->scheduled_count > 0 && app_is_barred(app))
        return app_is_held(app) ? "an admin must confirm the restored users"
                                : "its user was removed, or has lost that right";
    if (finds_no_room(app) && !app_is_delayed(app) &&
        (definition_is_of_stack(app->current.definition) || awaits_runs(app)))
        return tell_lack(app);
    return app_tell_limit(app) != NULL ? app_tell_limit(app) : tell_lacking_runtime(app);
}

static const char *tell_detail(const struct app *app, enum cause cause)
{
    const char *how = watch_of(app)->mishaps.how;
    if (cause == CAUSE_CRASHES)
        return how[0] != '\0' ? how : "see its last failure";
    return cause == CAUSE_NO_ROOM ? tell_lack(app) : NULL;
}

// ---- an app below its number ----

static void raise_about(struct findings *f, const struct app *app, struct trouble trouble,
                        int64_t waited_ns)
{
    const Marathon__App *d = app->current.definition;
    trouble.subject = app->id;
    trouble.is_package =
        d != NULL && definition_find_text(d->labels, d->n_labels, "MESOS_PACKAGE") != NULL;
    trouble.user = findings_user(f, app_user(app));
    trouble.since_ns = f->marathon->now.wall - waited_ns;
    findings_raise(f, &trouble);
}

// Returns for how long an app below its number has made no headway. A fall moves the mark only at
// first. Otherwise an instance that comes and goes would hide one that stays away.
static int64_t follow_shortage(const struct app *app, const struct look *look)
{
    struct watch *watch = watch_of(app);
    int64_t now = app->marathon->now.mono, ready = (int64_t)look->ready;
    if (watch->short_since == 0)
        watch->short_since = now;
    if (now - watch->short_since < PATIENCE_NS && ready < watch->ready.best)
        watch->ready.best = ready;
    int64_t waited_ns = follow(&watch->ready, ready, now);
    if (deployed(app)->plan != PLAN_RESTART || ready == 0) {
        watch->renewed.since = 0;
        return waited_ns;
    }
    // An old instance may end as soon as a new one is ready, so their sum stays level.
    int64_t renewed_ns =
        follow(&watch->renewed, (int64_t)look->fresh_ready - (int64_t)look->old, now);
    return renewed_ns < waited_ns ? renewed_ns : waited_ns;
}

// Returns a drained or deactivated agent with the volume of a waiting instance, or NULL.
static const struct node *find_closed_agent(const struct app *app)
{
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i) {
        const char *agent_id = reservation_agent_with_data(i);
        if (i->state != INSTANCE_SCHEDULED || agent_id == NULL)
            continue;
        nodes_renew(app->marathon);
        const struct node *node = nodes_find(app->marathon, agent_id);
        if (node != NULL && node->is_closed && nodes_are_known(app->marathon))
            return node;
    }
    for (size_t at = 0; at < app->current.spec.mount_count; at++) {
        const struct node *node =
            volumes_find_node(app->marathon, app->current.spec.mounts[at].name);
        if (node != NULL && node->is_closed &&
            !volumes_hinder_for_long(app->marathon, &app->current))
            return node;
    }
    return NULL;
}

static const char *find_awaited_agent(const struct instance *i)
{
    return i->state != INSTANCE_SCHEDULED ? i->agent_id : reservation_agent_with_data(i);
}

// Returns the node whose loss is the cause, or NULL. The agent's id stands for an unknown name.
static const char *name_lost_node(const struct look *look, enum cause cause)
{
    const struct instance *i = cause == CAUSE_AWAY      ? look->named_away
                               : cause == CAUSE_NO_ROOM ? look->inactive
                                                        : NULL;
    const char *id = i != NULL ? find_awaited_agent(i) : NULL;
    if (id == NULL)
        return NULL;
    const struct node *node = nodes_find(i->marathon, id);
    const char *host = node != NULL ? node->name : instance_node_name(i);
    return host != NULL ? host : id;
}

static bool is_deployed(const struct app *app)
{
    return deployed(app)->change != NULL || deployed(app)->scaling != NULL;
}

// Returns whether a slow start is no outage.
static bool may_be_slow(const struct app *app, const struct look *look)
{
    const Marathon__Autoscale *rules = app->current.definition->autoscale;
    if (look->ready > 0)
        return true;
    if (watch_of(app)->has_served)
        return false;
    if (is_deployed(app))
        return true;
    // Users of an app that scales to zero expect to wait for a start.
    return rules != NULL && rules->min_instances == 0 && !look->has_relaunch;
}

// Returns what is said of an app below its number while no cause is known.
static enum trouble_kind name_wait(const struct app *app, const struct look *look)
{
    if (!watch_of(app)->is_known) // it may have been short under the former leader
        return TROUBLE_APP_NOT_JUDGED;
    bool is_ordinary = is_deployed(app) || may_be_slow(app, look);
    return is_ordinary ? TROUBLE_APP_STARTING : TROUBLE_APP_RECOVERING;
}

static void examine_shortage(struct findings *f, const struct app *app, const struct look *look)
{
    static const enum trouble_kind kinds[][2] = {
        [CAUSE_CRASHES] = {TROUBLE_APP_DOWN_CRASHES, TROUBLE_APP_SHORT_CRASHES},
        [CAUSE_UNHEALTHY] = {TROUBLE_APP_DOWN_UNHEALTHY, TROUBLE_APP_SHORT_UNHEALTHY},
        [CAUSE_NO_ROOM] = {TROUBLE_APP_DOWN_NO_ROOM, TROUBLE_APP_SHORT_NO_ROOM},
        [CAUSE_AWAY] = {TROUBLE_APP_DOWN_AGENT_AWAY, TROUBLE_APP_SHORT_AGENT_AWAY},
        [CAUSE_SLOW] = {TROUBLE_APP_DOWN_NOT_READY, TROUBLE_APP_SHORT_NOT_READY},
    };
    struct watch *watch = watch_of(app);
    int64_t waited_ns = follow_shortage(app, look);
    enum cause cause = find_cause(app, look, waited_ns);
    const struct node *closed =
        cause == CAUSE_AWAY || cause == CAUSE_NO_ROOM ? find_closed_agent(app) : NULL;
    char ready[24], wanted[24];
    text_format(ready, sizeof(ready), "%zu", look->ready);
    text_format(wanted, sizeof(wanted), "%zu", look->wanted);
    watch->is_known |= cause != CAUSE_NONE;
    bool is_only_slow = cause == CAUSE_SLOW && may_be_slow(app, look) &&
                        (waited_ns < LONG_PATIENCE_NS || look->waits_by_design);
    if (cause == CAUSE_NONE || is_only_slow) {
        raise_about(f, app, (struct trouble){name_wait(app, look), .values = {ready, wanted}},
                    waited_ns);
        return;
    }
    struct trouble trouble = {.kind = kinds[cause][look->ready > 0],
                              .values = {ready, wanted, tell_detail(app, cause)},
                              .node = name_lost_node(look, cause)};
    if (cause == CAUSE_NO_ROOM && app_tell_limit(app) != NULL)
        trouble.kind = TROUBLE_APP_OVER_LIMIT;
    if (cause == CAUSE_AWAY && look->named_away != NULL) {
        trouble.values[2] = trouble.node;
        trouble.values[3] = find_awaited_agent(look->named_away);
    }
    if (closed != NULL)
        trouble = (struct trouble){.kind = look->ready > 0 ? TROUBLE_APP_SHORT_AGENT_CLOSED
                                                           : TROUBLE_APP_DOWN_AGENT_CLOSED,
                                   .values = {ready, wanted, closed->name, closed->id},
                                   .node = closed->name};
    const char *node, *away = volumes_find_away(app->marathon, &app->current, &node);
    if (away != NULL && look->ready == 0)
        trouble = (struct trouble){TROUBLE_APP_VOLUME_AWAY, .values = {away, node}, .node = node};
    raise_about(f, app, trouble, waited_ns);
}

// ---- a deployment ----

// Returns the entry whose action is at work on the app, or NULL.
static const struct changed_app *find_action(const struct app *app)
{
    const struct deployed *own = deployed(app);
    const struct changed_app *changed = own->change != NULL ? own->change : own->scaling;
    if (changed == NULL || changed->action == NULL)
        return NULL;
    return !changed->action->is_done && changed->action->paused_at == 0 ? changed : NULL;
}

static void examine_deployment(struct findings *f, const struct app *app, const struct look *look)
{
    static const char *const texts[] = {
        [CAUSE_CRASHES] = "its new instances crash",
        [CAUSE_UNHEALTHY] = "its new instances fail their health checks",
        [CAUSE_NO_ROOM] = "its new instances find no room",
        [CAUSE_AWAY] = "an agent of its instances is away",
        [CAUSE_SLOW] = "its new instances do not become ready",
    };
    const struct changed_app *changed = find_action(app);
    struct watch *watch = watch_of(app);
    if (changed == NULL || changed->deployment->version != watch->deployment)
        watch->replaced.since = 0;
    if (changed == NULL)
        return;
    watch->deployment = changed->deployment->version;
    int64_t done = (int64_t)look->fresh_ready - (int64_t)look->old;
    if (changed->action->type != PLAN_RESTART)
        done = -(int64_t)app->instance_count; // it has its number, so the others are to end
    int64_t waited_ns = follow(&watch->replaced, done, f->marathon->now.mono);
    enum cause cause = find_cause(app, look, waited_ns);
    if (cause == CAUSE_SLOW && look->waits_by_design)
        watch->replaced.since = 0;
    if (cause == CAUSE_NONE || (cause == CAUSE_SLOW && waited_ns < LONG_PATIENCE_NS))
        return;
    struct trouble trouble = {.kind = TROUBLE_DEPLOYMENT_STUCK,
                              .values = {changed->deployment->id, texts[cause]},
                              .node = name_lost_node(look, cause)};
    if (cause == CAUSE_CRASHES && watch->mishaps.is_image)
        trouble.values[1] = watch->mishaps.how;
    if (cause == CAUSE_SLOW && app->stopping_count > 0)
        trouble = (struct trouble){.kind = TROUBLE_DEPLOYMENT_NOT_ENDING,
                                   .values = {changed->deployment->id}};
    else if (changed->action->type != PLAN_RESTART)
        return; // nothing of it is missing or overdue
    raise_about(f, app, trouble, waited_ns);
}

// ---- an app that is whole ----

static void examine_spread(struct findings *f, struct app *app)
{
    struct watch *watch = watch_of(app);
    struct pile pile;
    char count[24], total[24];
    watch->pile_due = 0;
    if (!spread_find_pile(app, &pile))
        return;
    if (pile.free_host == NULL) {
        f->looks -= (int64_t)nodes_all(f->marathon)->count;
        // If the list of nodes is stale, a new list is on its way, so look again soon.
        bool is_sure = nodes_are_answered(f->marathon);
        watch->pile_due = f->marathon->now.mono + (is_sure ? PILE_LOOK_NS : NS_PER_S);
        return;
    }
    watch->is_well = false;
    text_format(count, sizeof(count), "%zu", pile.count);
    text_format(total, sizeof(total), "%zu", pile.total);
    findings_raise(f, &(struct trouble){.kind = TROUBLE_APP_NOT_SPREAD,
                                        .subject = app->id,
                                        .user = findings_user(f, app_user(app)),
                                        .values = {count, total, pile.host, pile.free_host},
                                        .wait_ns = PATIENCE_NS});
}

// ---- all apps ----

static bool waits_in_vain(const struct app *app)
{
    return app->scheduled_count > 0 && !queue_has_only_spare(app) && app_is_barred(app);
}

static void examine(struct findings *f, struct app *app)
{
    struct watch *watch = watch_of(app);
    const struct look look = look_at_app(app);
    bool is_short = look.ready < look.wanted;
    f->looks -= (int64_t)app->instance_count + 4;
    f->figures.instances_wanted += look.wanted;
    f->figures.instances_missing += is_short ? look.wanted - look.ready : 0;
    f->figures.apps_short += is_short;
    if (!is_short)
        watch->short_since = watch->ready.since = watch->renewed.since = 0;
    if (look.ready > 0 || app->current.spec.instances == 0)
        watch->has_served = look.ready > 0;
    if (!is_short || marathon_now_ms(f->marathon) - app->current.time < PATIENCE_NS / NS_PER_MS)
        watch->is_known = true;
    if (waits_in_vain(app) && app_is_held(app))
        raise_about(f, app, (struct trouble){.kind = TROUBLE_APP_HELD}, 0);
    else if (waits_in_vain(app))
        raise_about(
            f, app,
            (struct trouble){.kind = look.ready > 0 ? TROUBLE_APP_BARRED : TROUBLE_APP_DOWN_BARRED},
            0);
    else if (is_deployed(app) && once_state(app) == ONCE_FAILED)
        raise_about(f, app, (struct trouble){.kind = TROUBLE_STEP_FAILED}, 0);
    else if (exits_of(app).failed_count > 0)
        raise_about(f, app, (struct trouble){.kind = TROUBLE_APP_EXITED}, 0);
    else if (look.gone_volume != NULL)
        raise_about(f, app, (struct trouble){TROUBLE_APP_VOLUME_GONE, .values = {look.gone_volume}},
                    0);
    else if (is_short)
        examine_shortage(f, app, &look);
    else
        examine_deployment(f, app, &look);
    if (is_short)
        watch->replaced.since = 0;
    watch->is_well = !is_short && !is_deployed(app) && watch->mishaps.count == 0 &&
                     exits_of(app).failed_count == 0 &&
                     (app->scheduled_count == 0 || queue_has_only_spare(app));
    if (watch->is_well)
        examine_spread(f, app);
}

static void examine_places(struct findings *f)
{
    const struct marathon *m = f->marathon;
    size_t count = m->apps->deployments.count;
    char running[24], most[24];
    struct trouble trouble = {
        .subject = "deployments", .values = {running, most}, .wait_ns = PATIENCE_NS};
    if (count >= m->options.deployments_max)
        trouble.kind = TROUBLE_DEPLOYMENTS_FULL;
    else if (m->options.roster != NULL && count >= change_places_for_members(m))
        trouble.kind = TROUBLE_DEPLOYMENTS_NEARLY_FULL;
    else
        return;
    text_format(running, sizeof(running), "%zu", count);
    text_format(most, sizeof(most), "%zu", m->options.deployments_max);
    findings_raise(f, &trouble);
}

// Raises what the `check` of a package's app finds (catalogue/README.md).
static void examine_backup_checks(struct findings *f, const struct app *app)
{
    const Marathon__App *d = app->current.definition;
    if (app->is_removed || d->check == NULL ||
        definition_find_text(d->labels, d->n_labels, "MESOS_PACKAGE_CHECKS_BACKUPS") == NULL)
        return;
    LIST_FOREACH (&app->instances, struct instance, in_app, i) {
        bool is_missed = text_is_equal(i->check_result, "{\"command\":{\"exitCode\":10}}");
        if (is_missed || text_is_equal(i->check_result, "{\"command\":{\"exitCode\":11}}"))
            findings_raise(
                f, &(struct trouble){is_missed ? TROUBLE_PACKAGE_BACKUP_MISSED
                                               : TROUBLE_PACKAGE_RESTORE_ABANDONED,
                                     app->id, i->id, .user = findings_user(f, app_user(app)),
                                     .values = {instance_node_name(i)}, .wait_ns = PATIENCE_NS});
    }
}

struct secret_search {
    const struct marathon *marathon;
    const char *lacking;
};

static void look_for_secret(void *ctx, const char *name, const char *user, const struct place *)
{
    struct secret_search *s = ctx;
    const struct marathon_options *o = &s->marathon->options;
    if (roster_lacks_secret(o->roster, user != NULL ? user : o->user, name))
        s->lacking = name;
}

// Raises what the app's tasks still have, although it was removed: their user, or a secret.
static void examine_removals(struct findings *f, const struct app *app)
{
    if (f->marathon->options.roster == NULL || app->is_removed ||
        app->instance_count == app->scheduled_count)
        return;
    struct secret_search search = {.marathon = f->marathon};
    secret_visit_stored(app->current.definition, NULL, look_for_secret, &search);
    if (search.lacking != NULL)
        raise_about(f, app, (struct trouble){TROUBLE_APP_SECRET_GONE, .values = {search.lacking}},
                    0);
    if (app_is_barred(app) && !app_is_held(app) && !waits_in_vain(app))
        raise_about(f, app, (struct trouble){.kind = TROUBLE_APP_BARRED}, 0);
}

bool apps_find_troubles(struct findings *f)
{
    while (f->looks > 0) {
        const struct map_entry *entry = findings_next(f, apps_all(f->marathon));
        if (entry == NULL) {
            examine_places(f);
            return true;
        }
        struct app *app = entry->value;
        const struct watch *watch = watch_of(app);
        if (owner_is_project(app_user(app)) && !app->is_removed)
            member_report_node_access(f, "app", app->id, app_user(app),
                                      member_find_node_access(app->current.definition));
        rights_report_id(f, app);
        ingress_report_app(f, app);
        examine_backup_checks(f, app);
        examine_removals(f, app);
        if (app_is_scheduled(app))
            schedule_find_troubles(f, app);
        else if (watch->is_well &&
                 (watch->pile_due == 0 || f->marathon->now.mono < watch->pile_due))
            f->figures.instances_wanted += app->current.spec.instances;
        else
            examine(f, app);
    }
    return false;
}
