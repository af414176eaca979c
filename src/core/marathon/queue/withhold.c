// SPDX-License-Identifier: Apache-2.0
//
// Takes the room that apps need out of a round's offers, before runs see them. An app may be unable
// to use that room yet: it backs off, its volume is not ready, the room is still too small, or the
// master has yet to tell that its task has ended.
//
// Each round decides by its own offers alone. Withheld room is declined. A round with few offers
// may withhold too much, so all offers are asked for again. What was last withheld on each node is
// recorded for the ledger, which would otherwise take that room for free.

#include <stdlib.h>

#include "marathon/instances/digests.h"
#include "marathon/instances/holding.h"
#include "marathon/instances/queue.h"
#include "marathon/queue/reclaim.h"
#include "marathon/recovery/inherit.h"
#include "marathon/scheduler/blame_place.h"
#include "marathon/scheduler/sticky.h"
#include "marathon/scheduler/vacancy.h"
#include "marathon/volumes/volume.h"

#define ASK_AGAIN_NS (5 * NS_PER_S)
#define BACK_OFF_NS (60 * NS_PER_S) // In a longer back-off, an app keeps the room of one instance.

enum {
    EXTRA_NODES = 2, // that collect room for an app, since the jobs on one node may never end
    PATIENCE_MS = 10 * 60 * 1000, // After so long, an app collects new room on only one node.
    LOOKS_MAX = 20000,            // at offers, in a round
};

// An offer with free CPUs.
struct gap {
    struct offer *offer;
    const struct node *node;
    struct amounts free;  // and not withheld
    struct amounts later; // the same, once the node's runs have ended
    struct amounts withheld;
    // The rest is for the app being served.
    double lack; // the largest fraction that `free` lacks
    bool is_quarantined;
};

struct withholding {
    struct marathon *marathon;
    struct arena *arena;
    struct gap *gaps;
    size_t gap_count;
    struct gap **usable; // by the app being served
    size_t usable_count;
    struct map promised; // user -> struct amounts: withheld for her apps
    int64_t looks;       // how many more offers it may look at
};

static void withhold(struct withholding *w, struct gap *gap, struct amounts size)
{
    const struct amounts part = amounts_least(gap->free, size);
    gap->later = amounts_rest(gap->later, size);
    if (amounts_are_zero(part))
        return;
    gap->free = amounts_rest(gap->free, part);
    gap->withheld = amounts_sum(gap->withheld, part);
    offer_withhold(gap->offer, part);
    order_of(w->marathon)->is_holding = true;
    order_wake(order_of(w->marathon), w->marathon->now.mono + ASK_AGAIN_NS);
}

static void find_gaps(struct withholding *w)
{
    struct marathon *m = w->marathon;
    size_t count = 0;
    for (const struct list *at = offers_of_round(m)->next; at != offers_of_round(m); at = at->next)
        count++;
    w->gaps = arena_calloc(w->arena, count + 1, sizeof(*w->gaps));
    w->usable = arena_calloc(w->arena, count + 1, sizeof(*w->usable));
    LIST_FOREACH (offers_of_round(m), struct offer, link, o) {
        if (resources_scalar_of(o->left, "cpus", false) == 0)
            continue;
        struct gap gap = {.offer = o, .node = nodes_find(m, o->offer->agent_id->value)};
        for (size_t kind = 0; kind < ROOM_KINDS; kind++)
            gap.free.of[kind] = amount_bound(resources_scalar_of(o->left, room_names[kind], false));
        if (gap.node == NULL)
            continue;
        gap.later = amounts_sum(gap.free, node_by_runs(m, gap.node));
        w->gaps[w->gap_count++] = gap;
    }
}

static struct amounts *get_sum(struct withholding *w, struct map *sums, const char *key)
{
    if (!map_has(sums, key))
        map_put(sums, key, arena_zalloc(w->arena, sizeof(struct amounts)));
    return map_get(sums, key);
}

// ---- instances whose end is not told yet ----

// Sums up, by agent, the unreachable instances of apps whose node is active again.
static struct map find_returned(struct withholding *w)
{
    struct marathon *m = w->marathon;
    struct map sums = MAP_INIT;
    if (m->reclaim->settled_nodes == nodes_version(m))
        return sums;
    MAP_FOREACH (instances_all(m), entry) {
        const struct instance *i = entry->value;
        if (i->state != INSTANCE_UNREACHABLE || !i->app->owner->has_replicas ||
            i->reservation != NULL)
            continue;
        const struct node *node = nodes_find(m, i->agent_id);
        const struct amounts size = amounts_of_spec(&i->app->current.spec);
        if (node != NULL && node->state == NODE_ACTIVE)
            amounts_change(get_sum(w, &sums, node->id), &size, 1);
    }
    if (sums.count == 0)
        m->reclaim->settled_nodes = nodes_version(m);
    return sums;
}

// If more is offered than seems unused, some task has ended. It may be an app's.
static void serve_untold(struct withholding *w)
{
    const struct marathon *m = w->marathon;
    struct map returned = find_returned(w);
    for (struct gap *gap = w->gaps; gap < w->gaps + w->gap_count; gap++) {
        const struct node *node = gap->node;
        const struct amounts apps = node_by_apps(m, node);
        if (!amounts_are_zero(apps) && nodes_are_known(m)) {
            const struct amounts unused = amounts_rest(node->total, node_allocated(m, node));
            withhold(w, gap, amounts_least(apps, amounts_rest(gap->free, unused)));
        }
        if (map_has(&returned, node->id))
            withhold(w, gap, *get_sum(w, &returned, node->id));
    }
    map_free(&returned);
}

// ---- instances that wait ----

static size_t least(size_t a, size_t b)
{
    return a < b ? a : b;
}

// An instance with a reservation has its room.
static size_t count_missing(const struct withholding *w, struct app *app)
{
    size_t count = 0;
    if (app_is_barred(app) || volumes_hinder_for_long(w->marathon, &app->current))
        return 0;
    if (app->current.spec.is_daemon) {
        bool has_looked = !app_is_delayed(app) && !app_awaits_digest(app, &app->current);
        return has_looked && queue_has_only_spare(app) ? 0 : w->gap_count;
    }
    if (app->current.spec.volume_count == 0)
        return app->scheduled_count;
    if (!inherit_allows_volumes(app, NULL))
        return 0;
    LIST_FOREACH (&app->instances, struct instance, in_app, i)
        count += i->state == INSTANCE_SCHEDULED && i->reservation == NULL;
    return count;
}

static bool may_go_to(struct app *app, const struct node *node)
{
    LIST_FOREACH (&app->instances, struct instance, in_app, i) {
        if (i->state != INSTANCE_SCHEDULED)
            break;
        if (!sticky_waits(i) || strcmp(i->wish->agent_id, node->id) == 0)
            return true;
    }
    return false;
}

static int compare_gaps(const void *left, const void *right)
{
    const struct gap *a = *(struct gap *const *)left, *b = *(struct gap *const *)right;
    if (a->is_quarantined != b->is_quarantined)
        return a->is_quarantined ? 1 : -1;
    if (a->lack != b->lack)
        return a->lack < b->lack ? -1 : 1;
    return strcmp(a->node->id, b->node->id);
}

// Lists the gaps that are or may become large enough, the best first.
static void find_usable(struct withholding *w, struct app *app, const struct amounts *size)
{
    const struct placing p = {.marathon = w->marathon, .app = app, .version = &app->current};
    w->looks -= (int64_t)w->gap_count;
    w->usable_count = 0;
    for (struct gap *gap = w->gaps; gap < w->gaps + w->gap_count; gap++) {
        if (!amounts_hold(&gap->later, size) || !may_go_to(app, gap->node))
            continue;
        const struct amounts accepted = vacancy_find_accepted(gap->node, &app->current.spec);
        if (!amounts_hold(&accepted, size))
            continue;
        const struct amounts lack = amounts_rest(*size, gap->free);
        gap->is_quarantined = blame_rests(&p, gap->node->id);
        gap->lack = 0;
        for (size_t kind = 0; kind < ROOM_KINDS; kind++)
            if ((double)lack.of[kind] > gap->lack * (double)size->of[kind])
                gap->lack = (double)lack.of[kind] / (double)size->of[kind];
        w->usable[w->usable_count++] = gap;
    }
    qsort(w->usable, w->usable_count, sizeof(*w->usable), compare_gaps);
}

static bool suits(struct placing *p, const struct gap *gap)
{
    const struct spec *spec = &p->version->spec;
    for (size_t at = 0; at < spec->port_count; at++)
        if (spec->ports[at].host_port > 0 && gap->offer->here > 0)
            return false;
    return placing_look(p, gap->offer) == WHY_NOT;
}

// Returns on how many nodes the app may collect room for `count` instances. Such room is idle and
// counts in nobody's share, so only an app that has held it before keeps many nodes for long.
static size_t count_collecting(const struct app *app, size_t count)
{
    if (count == 0)
        return 0;
    if (marathon_now_ms(app->marathon) - app->waiting_since <= PATIENCE_MS)
        return count + EXTRA_NODES;
    return app->current.spec.is_daemon || app_is_below_grant(app) ? count : 1;
}

// Returns how many of `count` instances have got room, or a part of it.
static size_t find_room(struct withholding *w, struct app *app, const struct amounts *size,
                        size_t count)
{
    size_t whole = 0, partial = 0;
    find_usable(w, app, size);
    if (w->usable_count == 0)
        return 0;
    struct version sizeless = app->current; // so that a look checks all but the size
    sizeless.spec.cpus = sizeless.spec.mem = sizeless.spec.disk = sizeless.spec.gpus = 0;
    struct placing p;
    placing_begin(&p, app, &sizeless);
    for (struct gap **at = w->usable; at < w->usable + w->usable_count; at++) {
        if ((*at)->is_quarantined)
            break;
        for (; whole < count && amounts_hold(&(*at)->free, size) && suits(&p, *at); whole++) {
            withhold(w, *at, *size);
            placing_count(&p, (*at)->offer);
        }
    }
    size_t most = count_collecting(app, count - whole);
    for (struct gap **at = w->usable; at < w->usable + w->usable_count && partial < most; at++) {
        if (!amounts_hold(&(*at)->later, size) || !suits(&p, *at))
            continue;
        withhold(w, *at, *size);
        partial++;
    }
    w->looks -= (int64_t)whole;
    placing_end(&p);
    return least(whole + partial, count);
}

static void serve(struct withholding *w, struct app *app)
{
    const struct spec *spec = &app->current.spec;
    size_t count = w->looks > 0 ? least(count_missing(w, app), (size_t)w->looks) : 0;
    if (app_is_delayed(app) && app->delay_ns > BACK_OFF_NS)
        count = least(count, 1);
    if (count == 0)
        return;
    const struct amounts size = amounts_of_spec(spec);
    struct amounts *promised = get_sum(w, &w->promised, spec->user != NULL ? spec->user : "");
    size_t allowed = least(app_count_allowed_beside(app, *promised), inherit_room(app));
    if (allowed == 0)
        return;
    count = find_room(w, app, &size, least(allowed, count));
    amounts_change(promised, &size, (int64_t)count);
}

// Such an app chooses first, since others can go elsewhere.
static bool is_bound(const struct spec *spec)
{
    return spec->is_daemon || spec->mount_count > 0 || spec->sticky_ns > 0 ||
           spec->constraint_count > 0;
}

static void serve_apps(struct withholding *w, bool are_below_grant)
{
    LIST_FOREACH (queue_apps(w->marathon), struct app, waiting, app)
        if (app_is_below_grant(app) == are_below_grant && is_bound(&app->current.spec))
            serve(w, app);
    LIST_FOREACH (queue_apps(w->marathon), struct app, waiting, app)
        if (app_is_below_grant(app) == are_below_grant && !is_bound(&app->current.spec))
            serve(w, app);
}

// ---- the record for the ledger ----

static void record(struct withholding *w)
{
    struct map *all = &w->marathon->reclaim->withheld;
    if (all->count > 0)
        LIST_FOREACH (offers_of_round(w->marathon), struct offer, link, o)
            mem_free(map_remove(all, o->offer->agent_id->value));
    for (const struct gap *gap = w->gaps; gap < w->gaps + w->gap_count; gap++) {
        if (amounts_are_zero(gap->withheld))
            continue;
        if (!map_has(all, gap->node->id))
            map_put(all, gap->node->id, mem_zalloc(sizeof(struct amounts)));
        amounts_change(map_get(all, gap->node->id), &gap->withheld, 1);
    }
}

void withheld_forget(struct marathon *m)
{
    MAP_FOREACH (&m->reclaim->withheld, entry)
        mem_free(entry->value);
    map_free(&m->reclaim->withheld);
}

// The ledger may have promised the same room to the same app, so the two do not add up. Another
// framework may have taken the room since.
void withheld_promise(struct ledger *l)
{
    MAP_FOREACH (&l->marathon->reclaim->withheld, entry) {
        struct lot *lot = ledger_lot(l, entry->key);
        if (lot == NULL)
            continue;
        const struct amounts unused =
            amounts_rest(lot->node->total, node_allocated(l->marathon, lot->node));
        const struct amounts kept = amounts_least(*(struct amounts *)entry->value, unused);
        amounts_raise(&lot->promised, &kept);
    }
}

// ---- rounds ----

static void serve_all(struct marathon *m, bool is_for_restarts)
{
    if (!ordinary_runs_wait(m)) {
        withheld_forget(m);
        return;
    }
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct withholding w = {.marathon = m, .arena = arena, .looks = LOOKS_MAX};
    find_gaps(&w);
    if (w.gap_count > 0) {
        serve_untold(&w);
        serve_apps(&w, true);
        if (!is_for_restarts)
            serve_apps(&w, false);
    }
    if (!is_for_restarts)
        record(&w);
    map_free(&w.promised);
}

void withhold_for_restarts(struct marathon *m)
{
    serve_all(m, true);
}

void withhold_for_apps(struct marathon *m)
{
    serve_all(m, false);
}
