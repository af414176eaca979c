// SPDX-License-Identifier: Apache-2.0
//
// Moves an app towards its definition. Each call works out what is missing from the current state
// alone. So lost messages, dead tasks and restarts of the service need no special handling.

#include "marathon/apps/settle.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "marathon/agents/nodes.h"
#include "marathon/agents/presence.h"
#include "marathon/apps/autoscale.h"
#include "marathon/apps/deployment.h"
#include "marathon/apps/former.h"
#include "marathon/apps/move.h"
#include "marathon/apps/neighbours.h"
#include "marathon/apps/prepull.h"
#include "marathon/definition/rollout.h"
#include "marathon/instances/health.h"
#include "marathon/instances/holding.h"
#include "marathon/placement/eligible.h"
#include "marathon/placement/holds.h"
#include "marathon/placement/sticky.h"
#include "marathon/placement/vacancy.h"
#include "marathon/recovery/inherit.h"
#include "marathon/volumes/reservation.h"

enum { VACANCY_LOOK_S = 5 }; // at agents that could not take the successors of their instances
enum { BARRED_LOOK_S = 5 };  // at a change that waits for a member to be added again
enum { EXTRA_MS = 900000 };  // for which an update without headway may exceed its user's limits

// ---- which instances to kill first ----

enum { RANK_DOUBTED = 5, RANK_SERVING };

// Lower ranks are killed first: unreachable, then without a task or already being killed, then
// starting, then unhealthy, then not yet ready, then silent or unknown to the master and without
// volumes, then ready.
static int rank(const struct instance *i)
{
    if (i->state >= INSTANCE_UNREACHABLE)
        return 0;
    if (i->state == INSTANCE_SCHEDULED || i->is_killing)
        return 1;
    if (i->state != INSTANCE_RUNNING)
        return 2;
    if (i->health == HEALTH_BAD)
        return 3;
    if (!instance_is_ready(i) && !i->is_unheard)
        return 4;
    return (i->is_silent || i->unknown_since != 0) && i->reservation == NULL ? RANK_DOUBTED
                                                                             : RANK_SERVING;
}

// An instance of a release that was given up may be about to crash, although it runs.
static bool is_suspect(const struct instance *i)
{
    const struct kept_version *version =
        instance_is_outdated(i) ? app_version_at(i->app, i->version) : NULL;
    return version != NULL && version_is_unfinished(version);
}

static bool is_young_and_fresh(const struct instance *i)
{
    return !instance_is_outdated(i) && marathon_now_ms(i->marathon) - i->started_at <
                                           version_trial_ms(i->marathon, &i->app->current);
}

// One whose node is away has no such claim, so that a person can give that node up by scaling.
static bool serves_data(const struct instance *i)
{
    return i->keeps_data && rank(i) > 1;
}

struct candidate {
    struct instance *instance;
    bool is_untried; // it has a new definition, and may still crash; others have an older one
    double load;     // of its host
};

static int compare(const void *left, const void *right)
{
    const struct candidate *a = left, *b = right;
    const struct instance *x = a->instance, *y = b->instance;
    if (instance_is_abandoned(x) != instance_is_abandoned(y))
        return instance_is_abandoned(x) ? -1 : 1;
    if (serves_data(x) != serves_data(y))
        return serves_data(x) ? 1 : -1;
    if (rank(x) != rank(y))
        return rank(x) - rank(y);
    if (x->configured_at != y->configured_at && is_suspect(x) != is_suspect(y))
        return is_suspect(x) ? -1 : 1;
    if (a->is_untried != b->is_untried)
        return a->is_untried ? -1 : 1;
    if (a->load != b->load)
        return a->load < b->load ? -1 : 1;
    int64_t x_made = reservation_made_at(x), y_made = reservation_made_at(y);
    if (x_made != y_made) // an instance is as old as its volumes, however often its task restarts
        return (x_made > y_made) == x->app->current.spec.kills_oldest ? 1 : -1;
    if (x->started_at != y->started_at)
        return (x->started_at > y->started_at) == x->app->current.spec.kills_oldest ? 1 : -1;
    return strcmp(x->id, y->id);
}

void app_end_some(struct marathon *m, struct app *app, size_t count,
                  bool (*choose)(const struct instance *i), bool for_good)
{
    if (count == 0)
        return;
    struct candidate *list = mem_calloc(app->instance_count + 1, sizeof(*list));
    size_t found = 0;
    bool has_old = false;
    LIST_FOREACH (&app->instances, struct instance, in_app, i) {
        if (!choose(i))
            continue;
        list[found++] = (struct candidate){.instance = i, .load = autoscale_load_of(i)};
        has_old |= instance_is_outdated(i);
    }
    for (size_t at = 0; has_old && at < found; at++)
        list[at].is_untried = is_young_and_fresh(list[at].instance);
    qsort(list, found, sizeof(*list), compare);
    for (size_t at = 0; at < found && at < count; at++)
        instance_kill(m, list[at].instance, for_good);
    mem_free(list);
}

static void stop_some(struct marathon *m, struct app *app, size_t count,
                      bool (*choose)(const struct instance *i))
{
    app_end_some(m, app, count, choose, true);
}

// ---- scaling and upgrades ----

static size_t least(size_t a, size_t b)
{
    return a < b ? a : b;
}

static size_t above(size_t a, size_t b)
{
    return a > b ? a - b : 0;
}

static bool may_not_serve(const struct instance *i)
{
    return instance_is_alive(i) && rank(i) < RANK_SERVING && !serves_data(i);
}

static bool serves_nobody(const struct instance *i)
{
    return may_not_serve(i) && rank(i) < RANK_DOUBTED;
}

// Leaves `most` instances. Those that serve end last, even if their release was superseded.
static void stop_surplus(struct marathon *m, struct app *app, size_t most)
{
    stop_some(m, app, above(app_count_alive(app), most), serves_nobody);
    stop_some(m, app, above(app_count_alive(app), most), may_not_serve);
    stop_some(m, app, above(app_count_alive(app), most), instance_is_alive);
}

static bool is_fresh(const struct instance *i)
{
    return instance_is_alive(i) && !instance_is_outdated(i);
}

static bool is_launched_fresh(const struct instance *i)
{
    return is_fresh(i) && i->state != INSTANCE_SCHEDULED;
}

// When an app shrinks during a change in steps, its share of the new definition shrinks too.
static void shrink_share(struct marathon *m, struct app *app)
{
    size_t wanted = app->current.spec.instances;
    if (deployed(app)->former == NULL || app_count_alive(app) <= wanted)
        return;
    if (!steps_remain(app) && deployed(app)->change == NULL)
        return; // a stopped change has no share
    struct census c = app_census(app);
    size_t surplus = above(c.fresh - c.waiting, steps_target(app, wanted));
    stop_some(m, app, least(surplus, c.alive - wanted), is_launched_fresh);
}

// Instances that are ending count towards the maximum. Otherwise an app that may have only one
// instance would have two after scaling down and up again, or after a rollback. An autoscaled app
// may have `maxInstances` at any time, so new load does not wait for an instance that ends slowly.
static void scale(struct marathon *m, struct app *app)
{
    size_t alive = app_count_alive(app), wanted = app->current.spec.instances;
    size_t most = (size_t)floor((double)wanted * (1 + app->current.spec.maximum_over));
    size_t total = app->instance_count - app->inactive_count;
    const Marathon__Autoscale *rules = app->current.definition->autoscale;
    former_keep_at_most(app, wanted);
    if (rules != NULL && most < (size_t)rules->max_instances)
        most = (size_t)rules->max_instances;
    if (alive < wanted && total < most)
        app_add_instances(app, least(wanted - alive, most - total));
    if (alive <= wanted)
        return;
    if (deployed(app)->scaling == NULL && app_awaits_answers(app)) {
        app_wake(app, m->now.mono + NS_PER_S);
        return;
    }
    app_note_surplus(app);
    stop_surplus(m, app, wanted);
}

bool instance_is_idle(const struct instance *i)
{
    if (instance_is_ready(i))
        return false;
    // It has had no health result since the service started, and may well be healthy.
    if (i->is_unheard && i->state == INSTANCE_RUNNING)
        return false;
    // Checks that began to fail during the change prove nothing yet: we may be cut off.
    return !health_fails_since(i, i->app->current.time);
}

static bool is_old_and_idle(const struct instance *i)
{
    return instance_is_alive(i) && instance_is_outdated(i) && instance_is_idle(i);
}

// Selects outdated, inactive instances, which would stay outdated if their agent returned later.
static bool is_old_and_away(const struct instance *i)
{
    return i->state == INSTANCE_INACTIVE && instance_is_outdated(i);
}

static bool is_old(const struct instance *i)
{
    return instance_is_alive(i) && instance_is_outdated(i);
}

// Selects outdated instances whose agents could start their successors.
static bool is_old_and_present(const struct instance *i)
{
    return is_old(i) && presence_has(i->marathon, i->agent_id);
}

// Only the list of nodes tells whether a deactivated agent is connected.
static bool is_connected(const struct instance *i)
{
    if (presence_has(i->marathon, i->agent_id))
        return true;
    if (!presence_is_connected(i->marathon, i->agent_id))
        return false;
    if (!vacancy_is_known(i->app)) // it renews that list
        return false;
    const struct node *node = nodes_find(i->marathon, i->agent_id);
    return !nodes_are_known(i->marathon) || node == NULL || !node->is_disconnected;
}

size_t app_count_unconfirmed(struct app *app)
{
    struct marathon *m = app->marathon;
    size_t passed = 0, cut_off = 0;
    if (version_trial_ms(m, &app->current) == 0)
        return 0;
    LIST_FOREACH (&app->instances, struct instance, in_app, i) {
        if (!instance_is_ready(i) || instance_is_outdated(i))
            continue;
        if (instance_trial_left_ms(i, &app->current) > 0)
            continue;
        passed++;
        cut_off += !is_connected(i);
    }
    if (passed > 0 && !presence_is_fresh(app))
        return passed;
    if (cut_off > 0)
        app_wake(app, m->now.mono + PRESENCE_FRESH_NS);
    return cut_off;
}

// Returns whether its agent is out of reach. One that a full disk has deactivated still serves.
static bool is_cut_off(const struct instance *i)
{
    if (is_connected(i))
        return false;
    if (!vacancy_is_known(i->app))
        return true;
    if (!nodes_are_known(i->marathon))
        return true;
    const struct node *node = nodes_find(i->marathon, i->agent_id);
    return node == NULL || node->is_disconnected || node->state != NODE_DEACTIVATED;
}

// Returns how many old instances only seem ready, since the service hears of a disconnected agent
// late. They do not end first for that: after a failover of the master, all agents are so.
static size_t count_old_and_cut_off(struct app *app)
{
    struct marathon *m = app->marathon;
    size_t count = 0;
    if (version_trial_ms(m, &app->current) == 0)
        return 0;
    if (!presence_is_fresh(app))
        return app->instance_count;
    LIST_FOREACH (&app->instances, struct instance, in_app, i)
        count += is_old(i) && instance_is_ready(i) && is_cut_off(i);
    if (count > 0)
        app_wake(app, m->now.mono + PRESENCE_FRESH_NS);
    return count;
}

// Where the next successors of an update start.
enum succession {
    SUCCESSION_ANYWHERE,
    SUCCESSION_IN_PLACE, // of a sticky app's old instances, which end first
    SUCCESSION_OPEN,     // that is not known yet, so no ready instance ends and no extra one starts
};

static bool is_old_with_vacancy(const struct instance *i)
{
    return is_old(i) && vacancy_follows(i);
}

// Instances whose agents could not take their successors come last, and go like those of any app.
static enum succession find_succession(struct app *app)
{
    if (app->current.spec.sticky_ns == 0 || app_census(app).old == 0)
        return SUCCESSION_ANYWHERE;
    if (!vacancy_is_known(app))
        return SUCCESSION_OPEN;
    LIST_FOREACH (&app->instances, struct instance, in_app, i)
        if (is_old_with_vacancy(i))
            return SUCCESSION_IN_PLACE;
    if (app->stopping_count > 0)
        return SUCCESSION_OPEN; // an extra instance would count as the successor of that one
    app_wake(app, app->marathon->now.mono + VACANCY_LOOK_S * NS_PER_S);
    return SUCCESSION_ANYWHERE;
}

// Ends the surplus first, since an instance that ends above the app's number gets no successor.
static void stop_old_in_place(struct marathon *m, struct app *app, size_t count)
{
    size_t wanted = app->current.spec.instances;
    if (app->instance_count - app->inactive_count > wanted)
        stop_some(m, app, above(app_count_alive(app), wanted), instance_is_alive);
    else
        stop_some(m, app, count, is_old_with_vacancy);
}

// An instance with volumes can start again only on its own agent, so it ends only if that agent
// takes tasks.
static void stop_old(struct marathon *m, struct app *app, size_t count, enum succession succession)
{
    if (succession == SUCCESSION_IN_PLACE)
        stop_old_in_place(m, app, count);
    if (succession != SUCCESSION_ANYWHERE)
        return;
    if (app->current.spec.volume_count == 0) {
        stop_some(m, app, count, is_old);
        return;
    }
    if (!presence_is_fresh(app))
        return;
    size_t before = app_count_alive(app);
    stop_some(m, app, count, is_old_and_present);
    if (before - app_count_alive(app) < count)
        app_wake(app, m->now.mono + PRESENCE_FRESH_NS);
}

// Returns whether some node could hold an extra instance, if scavenger jobs were preempted.
static bool has_room_for_extra(const struct app *app)
{
    const struct applicant applicant = applicant_of(app);
    struct amounts size = amounts_of_spec(&app->current.spec);
    MAP_FOREACH (nodes_all(app->marathon), entry) {
        const struct node *node = entry->value;
        struct amounts room =
            amounts_sum(node_unused(node, app->current.spec.role), node->entry->lent);
        if (amounts_are_zero(amounts_rest(size, room)) && presence_has(app->marathon, node->id) &&
            node_eligible(&applicant, node) == WHY_NOT)
            return true;
    }
    return false;
}

// Returns whether the update's next instance can start only on the GPUs of an old one.
static bool must_reuse_gpus(struct app *app)
{
    if (deployed(app)->plan != PLAN_RESTART || app->current.spec.gpus == 0 ||
        !app->current.definition->upgrade_strategy->reuse_gpus)
        return false;
    size_t launched = app->instance_count - app->inactive_count - app->scheduled_count;
    if (launched > app->current.spec.instances)
        return false; // an extra instance has found room
    if (!vacancy_is_known(app) || !nodes_are_known(app->marathon))
        return deployed(app)->reuses_gpus;
    app_wake(app, app->marathon->now.mono + VACANCY_LOOK_S * NS_PER_S);
    LIST_FOREACH (&app->instances, struct instance, in_app, i)
        if (is_old_with_vacancy(i) && i->held.of[ROOM_GPUS] > 0)
            return !has_room_for_extra(app);
    return false;
}

static bool is_abandoned_and_idle(const struct instance *i)
{
    return is_old_and_idle(i) && instance_is_abandoned(i);
}

static bool is_any(const struct instance *i)
{
    return !i->is_stopping;
}

static bool is_waiting(const struct instance *i)
{
    return i->state == INSTANCE_SCHEDULED;
}

// The number of instances with the current and with the former definition. A waiting instance
// counts for the definition that it will get. An abandoned one counts for neither.
struct mix {
    struct census all;
    size_t fresh, old;
};

static struct mix mix_of(const struct app *app, size_t target, size_t rest)
{
    struct mix mix = {.all = app_census(app)};
    size_t launched = mix.all.fresh - mix.all.waiting;
    size_t as_fresh = rest == 0 ? mix.all.waiting : least(mix.all.waiting, above(target, launched));
    size_t missing = above(former_kept(app), mix.all.old - mix.all.abandoned);
    as_fresh = least(as_fresh, above(mix.all.waiting, missing));
    mix.fresh = launched + as_fresh;
    mix.old = mix.all.old - mix.all.abandoned + mix.all.waiting - as_fresh;
    return mix;
}

// Replaces outdated instances. At least `low` instances stay ready, and at most `high` exist.
static void replace(struct marathon *m, struct app *app)
{
    size_t wanted = app->current.spec.instances;
    size_t target = steps_target(app, wanted);
    if (target < wanted) { // instances that have the new definition keep it
        struct census c = app_census(app);
        target = least(wanted, target + above(c.fresh - c.waiting, target));
    }
    size_t rest = wanted - target;
    size_t low = (size_t)ceil((double)wanted * app->current.spec.minimum_health);
    size_t high = (size_t)floor((double)wanted * (1 + app->current.spec.maximum_over));
    // The new instance can use a volume, or the only agent, only after the old one has ended.
    enum succession succession = find_succession(app);
    bool ends_first = app->current.spec.ends_first || succession != SUCCESSION_ANYWHERE;
    if ((ends_first || neighbours_must_end_first(app)) && low >= high && low > 0)
        low = high - 1;
    if (wanted > 0 && (app_lacks_extra_gpus(app) || deployed(app)->reuses_gpus)) {
        low = least(low, wanted - 1);
        high = wanted;
    }
    if (former_kept(app) > 0)
        former_keep_at_most(app, above(low, app_census(app).fresh_ready));
    size_t staying = rest > former_kept(app) ? rest : former_kept(app); // old, even if not ready
    struct mix mix = mix_of(app, target, rest);
    if (rest > 0) { // drop surplus waiting instances that would get the former definition
        size_t surplus = above(mix.old, staying),
               waiting = mix.old + mix.all.abandoned - mix.all.old;
        stop_some(m, app, least(surplus, waiting), is_waiting);
        mix = mix_of(app, target, rest);
    }
    // Outdated instances that are not ready serve nobody, so they go first.
    stop_some(m, app, mix.all.abandoned, is_abandoned_and_idle);
    stop_some(m, app, above(mix.old, staying), is_old_and_idle);
    if (mix.all.fresh_ready >= wanted && mix.all.old_ready == 0) // all have their successors
        stop_some(m, app, SIZE_MAX, is_old);
    mix = mix_of(app, target, rest);
    if (rest == 0 && mix.fresh > wanted) {
        stop_some(m, app, mix.fresh - wanted, is_fresh);
        mix = mix_of(app, target, rest);
    }
    size_t unwanted = mix.all.abandoned + above(mix.old, rest);
    if (mix.all.ready > low && mix.all.old_ready > 0 && unwanted > 0) {
        size_t doubted = app_count_unconfirmed(app);
        if (mix.all.fresh_ready < low + doubted) // the new ones alone are too few
            doubted += count_old_and_cut_off(app);
        size_t spare = least(above(mix.all.ready - low, doubted), unwanted);
        stop_old(m, app, least(spare, mix.all.old_ready), succession);
        mix = mix_of(app, target, rest);
    }
    // If the limits leave no room to add or to kill, allow one extra instance.
    if (high <= low && (mix.all.old_ready > 0 || former_kept(app) > 0))
        high = low + 1;
    size_t missing = above(target, mix.fresh) + above(staying, mix.old), total = mix.all.total;
    if (total < high)
        app_add_instances(app, least(missing, high - total));
}

static bool is_unproven(const struct instance *i)
{
    return is_launched_fresh(i) &&
           (!instance_is_ready(i) || instance_trial_left_ms(i, &i->app->current) > 0);
}

// Returns for how long the update's extra instance may still exceed its user's limits.
static int64_t find_extra_left_ms(const struct app *app)
{
    int64_t headway_at = deployed(app)->change->action->begun_at;
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i)
        if (is_launched_fresh(i) && !is_unproven(i) && i->started_at > headway_at)
            headway_at = i->started_at;
    return headway_at + EXTRA_MS - marathon_now_ms(app->marathon);
}

// Ends that instance when its time is over. The update then waits for room within the limits.
static void limit_extra(struct marathon *m, struct app *app)
{
    bool is_limited = deployed(app)->plan == PLAN_RESTART && holding_counts_user(m, app_user(app));
    int64_t left_ms = is_limited ? find_extra_left_ms(app) : INT64_MAX;
    holding_deny_extra(app, left_ms <= 0);
    if (!is_limited || !app_exceeds_limits(app))
        return;
    if (left_ms > 0)
        app_wake(app, m->now.mono + left_ms * NS_PER_MS);
    else if (app_count_alive(app) - app_census(app).waiting > app->current.spec.instances)
        stop_some(m, app, 1, is_unproven);
}

// Call while a change cannot begin. Replaces the instances that are lost with their nodes, and ends
// the surplus if those return.
static void keep_old(struct marathon *m, struct app *app)
{
    const struct deployed *own = deployed(app);
    size_t kept = former_kept(app), alive = app_count_alive(app);
    if (own->change != NULL && own->plan == PLAN_NONE && WIRE_GET(own->former, held) > kept)
        kept = own->former->held;
    size_t most = kept > app->current.spec.instances ? kept : app->current.spec.instances;
    if (app_runs_once(app)) // it would start the former step, only to be killed for the new one
        stop_some(m, app, SIZE_MAX, is_waiting);
    if (kept == 0 || app->current.spec.is_daemon)
        return;
    app_add_instances(app, above(kept, alive));
    stop_surplus(m, app, most);
}

// Nothing happens when a new instance has run long enough, so a timer settles the app then.
static void watch_trials(struct marathon *m, struct app *app)
{
    LIST_FOREACH (&app->instances, struct instance, in_app, i) {
        int64_t left_ms = instance_trial_left_ms(i, &app->current);
        if (left_ms > 0)
            app_wake(app, m->now.mono + left_ms * NS_PER_MS);
    }
}

// ---- settling ----

// Returns whether its deployment has not come to it yet.
static bool waits_for_step(const struct app *app)
{
    const struct deployed *own = deployed(app);
    if (own->change != NULL)
        return own->plan != PLAN_RESTART && own->plan != PLAN_SCALE;
    return own->scaling != NULL && own->scaling->action == NULL;
}

// Returns whether somebody else than the app's waiting deployment decides its number.
static bool is_scaled_meanwhile(const struct app *app)
{
    const struct deployed *own = deployed(app);
    if (own->change == NULL || app_is_changing(app) || app->current.spec.is_daemon)
        return false;
    return own->scaling != NULL ? own->scaling->action != NULL : own->autoscale != NULL;
}

// Returns how many inherited tasks the app still needs. A task ends before its successor starts, so
// at least one is missing at a time.
static size_t count_needed_inherited(const struct app *app)
{
    size_t wanted = app->current.spec.instances, ready = app_census(app).ready;
    size_t low = (size_t)ceil((double)wanted * app->current.spec.minimum_health);
    if (app->is_removed || app->current.spec.is_daemon || wanted == 0)
        return 0;
    return above(least(low, wanted - 1), ready);
}

// Returns whether the app must keep its tasks, because its maker may start no successors. It polls,
// since no event tells that the maker's account is back.
static bool waits_for_maker(struct app *app)
{
    if (app->is_removed || !app_is_barred(app))
        return false;
    if (app->current.spec.instances == 0 && !app->current.spec.is_daemon)
        return false;
    app_wake(app, app->marathon->now.mono + BARRED_LOOK_S * NS_PER_S);
    return true;
}

static void replace_inherited(struct app *app)
{
    inherit_note_defined(app);
    if (app->current.spec.volume_count > 0 && !app->is_removed)
        reservations_settle(app);
    if (!inherit_has_tasks(app->marathon, app->id))
        return;
    inherit_review(app);
    if (!app->is_removed && waits_for_step(app))
        return; // it starts no successors yet
    if (!waits_for_maker(app))
        inherit_keep_only(app, count_needed_inherited(app));
}

static bool has_reachable_task(const struct app *app)
{
    LIST_FOREACH (&app->instances, struct instance, in_app, i)
        if (i->state > INSTANCE_SCHEDULED && i->state < INSTANCE_UNREACHABLE && !i->is_silent)
            return true;
    return false;
}

// Services that are removed together end against the order of their dependencies, so that a worker
// can still write to its database. Returns whether this one must wait.
static bool awaits_dependents(struct app *app)
{
    const struct changed_app *change = deployed(app)->change;
    if (change == NULL || !definition_is_of_stack(app->current.definition))
        return false;
    const struct deployment *d = change->deployment;
    for (const struct changed_app *one = d->changed; one < d->changed + d->changed_count; one++) {
        const struct app *other = deployed_find(app->marathon, one->id);
        if (other == NULL || !other->is_removed || !has_reachable_task(other))
            continue;
        WIRE_FOREACH (other->current.definition, dependencies, id)
            if (strcmp(id, app->id) == 0)
                return true;
    }
    return false;
}

static void end_removed(struct marathon *m, struct app *app)
{
    stop_some(m, app, SIZE_MAX, awaits_dependents(app) ? is_waiting : is_any);
    if (has_reachable_task(app))
        return;
    WIRE_FOREACH (app->current.definition, dependencies, id) {
        struct app *other = deployed_find(m, id);
        if (other != NULL && other->is_removed && app_count_alive(other) > 0)
            app_touch(other);
    }
}

void app_settle(struct marathon *m, struct app *app)
{
    struct deployed *own = deployed(app);
    replace_inherited(app);
    neighbours_settle(app);
    sticky_settle(app);
    limit_extra(m, app);
    own->reuses_gpus = must_reuse_gpus(app);
    bool awaits_image = prepull_settle(app);
    bool is_stopped = app->is_removed || own->plan == PLAN_STOP;
    move_follow(app, !is_stopped && own->plan != PLAN_RESTART && !waits_for_step(app));
    if (is_stopped) {
        end_removed(m, app);
        return;
    }
    if (app_is_scheduled(app)) {
        schedule_settle(app, !waits_for_step(app) || is_scaled_meanwhile(app));
        return;
    }
    if ((waits_for_step(app) && !is_scaled_meanwhile(app)) ||
        (awaits_image && !app_runs_once(app))) {
        keep_old(m, app);
        return;
    }
    if (app_runs_once(app)) {
        once_settle(app);
        return;
    }
    if (own->plan == PLAN_RESTART && waits_for_maker(app)) {
        if (app->current.spec.is_daemon)
            return;
        stop_some(m, app, above(app_count_alive(app), app->current.spec.instances), is_waiting);
        scale(m, app);
        return;
    }
    if (!app->current.spec.is_daemon)
        shrink_share(m, app);
    if (own->plan == PLAN_RESTART)
        stop_some(m, app, SIZE_MAX, is_old_and_away);
    if (own->plan == PLAN_RESTART || own->move != NULL || own->former != NULL)
        watch_trials(m, app);
    if (app->current.spec.is_daemon)
        daemon_settle(m, app);
    else if (own->plan == PLAN_RESTART)
        replace(m, app);
    else if (own->move != NULL)
        move_settle(app);
    else
        scale(m, app);
    if (app->current.spec.volume_count > 0 && app->scheduled_count > 0)
        (void)presence_is_fresh(app); // a warning tells if the agent with the volumes is away
}

// Returns whether the later steps of a new app's deployment need it only to have started. Its
// health may depend on their apps.
static bool needs_only_start(const struct app *app, enum plan_type type)
{
    const Marathon__Upgrade *rules = app->current.definition->upgrade_strategy;
    const struct changed_app *change = deployed(app)->change;
    if (type != PLAN_SCALE || change == NULL || !rules->has_await_health || rules->await_health)
        return false;
    return change->deployment->current + 1 < change->deployment->step_count;
}

// Returns whether the later steps of a deployment end no instance.
static bool only_starts_later(const struct deployment *d)
{
    for (const struct step *step = &d->steps[d->current + 1]; step < d->steps + d->step_count;
         step++)
        for (size_t i = 0; i < step->count; i++)
            if (step->actions[i].type == PLAN_RESTART || step->actions[i].type == PLAN_STOP)
                return false;
    return true;
}

bool app_is_settled(const struct app *app, enum plan_type type)
{
    size_t wanted = app->current.spec.instances;
    if (type == PLAN_STOP)
        return app->instance_count == 0;
    if (type != PLAN_SCALE && type != PLAN_RESTART)
        return true;
    if (former_awaits_try(app))
        return false;
    if (app_is_scheduled(app))
        return schedule_is_settled(app);
    if (app_runs_once(app))
        return once_state(app) == ONCE_SUCCEEDED && app->instance_count == 0;
    if (app->current.spec.is_daemon)
        return daemon_is_settled(app, type);
    if (exits_of(app).failed_count > 0 && !needs_only_start(app, type))
        return false;
    if (type == PLAN_SCALE && app->instance_count - app->scheduled_count < wanted)
        return false; // without a census, which a large app would repeat in each step
    struct census c = app_census(app);
    if (needs_only_start(app, type) && only_starts_later(deployed(app)->change->deployment))
        c.ready = app_count(app).running;
    else if (needs_only_start(app, type)) // what runs is not replaced before its check's verdict
        c.ready += app_count(app).unhealthy;
    if (type == PLAN_SCALE) // it does not wait for a move
        return c.ready >= wanted && c.alive <= wanted + c.leaving && c.ending == 0;
    // A step does not wait for instances that get the former definition, which may be broken.
    size_t launched = c.fresh - c.waiting;
    return launched >= steps_target(app, wanted) && c.fresh_ready == launched &&
           c.alive <= wanted && c.abandoned == 0 && c.ending == 0;
}
