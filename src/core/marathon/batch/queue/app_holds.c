// SPDX-License-Identifier: Apache-2.0
//
// Gives holds to the waiting instances of apps, pods and cron jobs. An instance gets free room,
// else the room of scavengers, else the room that the ends of jobs free first.
//
// The master may not offer what is free, as under a quota. After STALL_NS such an app counts only
// on offers, or it would keep free room from all other work for ever.

#include <stdlib.h>
#include <string.h>

#include "marathon/batch/queue/reclaim.h"
#include "marathon/instances/digests.h"
#include "marathon/instances/holding.h"
#include "marathon/instances/queue.h"
#include "marathon/placement/headroom.h"
#include "marathon/placement/quarantine_place.h"
#include "marathon/placement/sticky.h"
#include "marathon/placement/vacancy.h"
#include "marathon/recovery/inherit.h"
#include "marathon/volumes/reservation.h"
#include "marathon/volumes/volume.h"
#include "model/value.h"

#define STALL_NS (15 * NS_PER_S)
#define SCAN_NS_PER_NODE (NS_PER_MS / 2) // between two searches of a large cluster for one app
#define BACK_OFF_NS (60 * NS_PER_S) // In a longer back-off, an app keeps the room of one instance.

enum {
    EXTRA_NODES = 2, // that collect room for an app, since jobs may end early, or never
    PATIENCE_MS = 10 * 60 * 1000, // After so long, an app has no extra nodes.
    CANDIDATES_MAX = 200,         // A search of the cluster ends with so many.
    LOOKS_PER_CANDIDATE = 10,
};

// A node that could take an instance once its jobs have ended.
struct candidate {
    struct lot *lot;
    bool was_held; // by the app, before this review
    bool is_quarantined;
    size_t found; // places there
    bool may_collect;
    struct wait wait; // with `may_collect`
};

// The search for one app.
struct search {
    struct pass *pass;
    struct app *app;
    struct placing placing; // it also counts the places that were found
    struct claimant claimant;
    struct map by_id; // of the nodes that were looked at
    struct candidate *candidates;
    size_t count, capacity;
    size_t held_count; // instances with a hold
    bool is_stalled, has_free_room;
};

static size_t least(size_t a, size_t b)
{
    return a < b ? a : b;
}

// ---- candidates ----

static size_t count_here(const struct search *s, const struct node *node)
{
    return (size_t)(uintptr_t)map_get(&s->placing.counts, node->id);
}

static bool suits(const struct search *s, const struct node *node)
{
    if (s->app->current.spec.is_daemon && count_here(s, node) > 0)
        return false;
    return node_eligible(&s->placing.applicant, node) == WHY_NOT;
}

static bool may_add(const struct search *s, const struct candidate *c)
{
    const struct spec *spec = &s->app->current.spec;
    for (size_t at = 0; at < spec->port_count && c->found > 0; at++)
        if (spec->ports[at].host_port > 0)
            return false;
    return suits(s, c->lot->node);
}

static void consider(struct search *s, const struct node *node, bool was_held)
{
    const struct need *need = &s->claimant.need;
    s->pass->ledger.looks--;
    if (node == NULL)
        return;
    const struct amounts room = vacancy_find_room(node, need->spec);
    if (!amounts_hold(&room, &need->size) || map_put(&s->by_id, node->id, s) != NULL)
        return;
    s->pass->ledger.looks -= LOOKS_PER_CANDIDATE;
    if (!s->placing.may_allow_again && !suits(s, node))
        return;
    struct lot *lot = ledger_lot(&s->pass->ledger, node->id);
    if (lot == NULL)
        return;
    if (s->count == s->capacity) {
        s->capacity = 2 * s->capacity + 8;
        s->candidates = mem_realloc_array(s->candidates, s->capacity, sizeof(*s->candidates));
    }
    s->candidates[s->count++] =
        (struct candidate){.lot = lot,
                           .was_held = was_held,
                           .is_quarantined = quarantine_applies(&s->placing, node->id)};
}

// The nodes of its holds and of this round's offers are always looked at. Of a large cluster, the
// others are looked at only from time to time. Without scavengers, a few of them will do.
static void list_candidates(struct search *s, size_t wanted)
{
    struct marathon *m = s->pass->marathon;
    struct app *app = s->app;
    size_t count = nodes_all(m)->count;
    LIST_FOREACH (&app->holds, struct room_hold, in_app, hold)
        consider(s, hold->parts[0].entry->node, true);
    LIST_FOREACH (offers_of_round(m), struct offer, link, o)
        consider(s, o->node->entry->node, false);
    if (count > CANDIDATES_MAX && app->scanned_at != 0 &&
        m->now.mono < app->scanned_at + (int64_t)count * SCAN_NS_PER_NODE)
        return;
    app->scanned_at = m->now.mono;
    size_t most = m->runs->scavenger_count > 0 ? SIZE_MAX : s->count + CANDIDATES_MAX + wanted;
    MAP_FOREACH (nodes_all(m), entry) {
        if (s->count == most)
            break;
        consider(s, entry->value, false);
    }
}

static struct candidate *find_candidate(struct search *s, const char *agent_id)
{
    consider(s, nodes_find(s->pass->marathon, agent_id), false);
    for (size_t at = 0; at < s->count; at++)
        if (strcmp(s->candidates[at].lot->node->id, agent_id) == 0)
            return &s->candidates[at];
    return NULL;
}

// ---- holding ----

static void count_place(struct search *s, const struct node *node)
{
    const struct spec *spec = &s->app->current.spec;
    map_put(&s->placing.counts, node->id, (void *)(uintptr_t)(count_here(s, node) + 1));
    for (size_t at = 0; at < spec->constraint_count; at++) {
        const char *value = node_value_of(node, spec->constraints[at].field);
        if (value != NULL)
            tally_add(&s->placing.tallies[at], value);
    }
}

// Holds room on a node. A hold that is renewed keeps its position among that node's holds.
static void hold_room(struct search *s, const struct claimant *c, struct node_entry *entry,
                      int64_t ready_at)
{
    struct room_hold *hold = NULL;
    LIST_FOREACH (&entry->holds, struct hold_part, on_node, part)
        if (hold == NULL && part->hold->app == s->app && part->hold->is_stale)
            hold = part->hold;
    if (hold == NULL)
        hold = hold_add(s->pass->marathon,
                        &(struct room_hold){.app = s->app,
                                            .app_id = s->app->id,
                                            .role = TEXT(c->need.spec->role),
                                            .part_count = 1},
                        &entry);
    hold->is_stale = false;
    hold->class = c->class;
    hold->size = c->need.size;
    hold->ready_at = ready_at;
}

// Returns false if the lot cannot be had, as under a quota.
static bool take_bid(struct search *s, const struct claimant *c, const struct bid *bid)
{
    enum grant grant = pass_grant(s->pass, c, bid, 1);
    if (grant == GRANT_NONE)
        return false;
    s->has_free_room |= grant == GRANT_FREE;
    if (grant == GRANT_FREE && s->is_stalled) {
        ledger_promise(&s->pass->ledger, bid->lot, c->need.spec->role, &c->need.size, -1);
        return false;
    }
    if (grant == GRANT_FREE)
        hold_room(s, c, bid->lot->node->entry, 0);
    count_place(s, bid->lot->node);
    s->held_count++;
    return true;
}

// ---- free room, and the room of scavengers ----

// Orders bids: free room goes first, and then replicas are spread, as they are on offers.
static bool is_cheaper(const struct search *s, const struct candidate *a, const struct price *x,
                       const struct candidate *b, const struct price *y)
{
    size_t here = count_here(s, a->lot->node), there = count_here(s, b->lot->node);
    if ((x->loss > 0) == (y->loss > 0) && x->must_wait == y->must_wait && here != there)
        return here < there;
    int order = price_compare(x, y);
    if (order != 0)
        return order < 0;
    if (a->was_held != b->was_held)
        return a->was_held;
    return strcmp(a->lot->node->id, b->lot->node->id) < 0;
}

static bool find_room(struct search *s, struct candidate *first, size_t count)
{
    struct ledger *l = &s->pass->ledger;
    struct candidate *best = NULL;
    struct bid bid = {0};
    l->looks -= (int64_t)count;
    for (struct candidate *c = first; c < first + count; c++) {
        struct price price;
        if (c->is_quarantined || !ledger_price(l, c->lot, &s->claimant.need, &price))
            continue;
        if ((best == NULL || is_cheaper(s, c, &price, best, &bid.price)) && may_add(s, c)) {
            best = c;
            bid = (struct bid){.lot = c->lot, .price = price};
        }
    }
    if (best == NULL || !take_bid(s, &s->claimant, &bid))
        return false;
    best->found++;
    return true;
}

// Finds more room for an instance that has outgrown the reservation with its persistent volumes.
static void find_growth(struct search *s, const char *agent_id, struct amounts lack)
{
    struct ledger *l = &s->pass->ledger;
    struct claimant c = s->claimant;
    c.need = (struct need){&(const struct spec){.role = c.need.spec->role}, .size = lack};
    struct bid bid = {.lot = ledger_lot(l, agent_id)};
    if (bid.lot != NULL && ledger_price(l, bid.lot, &c.need, &bid.price))
        take_bid(s, &c, &bid);
}

// ---- the room of jobs ----

static void judge_wait(struct search *s, struct candidate *c)
{
    struct ledger *l = &s->pass->ledger;
    const struct need *need = &s->claimant.need;
    struct amounts free = ledger_room(c->lot, need->spec->role);
    s->has_free_room |= amounts_hold(&free, &need->size) && !c->is_quarantined && may_add(s, c) &&
                        ledger_find_wait(l, c->lot, need, free, &c->wait);
    if (s->is_stalled) {
        const struct amounts offered = node_offered(c->lot->node->entry, need->spec->role);
        free = amounts_rest(offered, c->lot->promised);
        c->may_collect = false;
        if (amounts_are_zero(offered) || amounts_hold(&free, &need->size))
            return; // no job's end would help
    }
    c->may_collect = ledger_find_wait(l, c->lot, need, free, &c->wait);
}

// `by_time` puts the earliest time limits first. Otherwise the node that lacks least goes first.
static bool is_sooner(const struct candidate *a, const struct candidate *b, bool by_time)
{
    if (a->is_quarantined != b->is_quarantined)
        return b->is_quarantined;
    if (by_time && a->wait.ready_at != b->wait.ready_at)
        return a->wait.ready_at < b->wait.ready_at;
    if (a->wait.lack != b->wait.lack)
        return a->wait.lack < b->wait.lack;
    if (a->was_held != b->was_held)
        return a->was_held;
    return strcmp(a->lot->node->id, b->lot->node->id) < 0;
}

static struct candidate *find_soonest(struct search *s, struct candidate *first, size_t count,
                                      bool is_extra)
{
    struct candidate *best = NULL;
    s->pass->ledger.looks -= (int64_t)count;
    for (struct candidate *c = first; c < first + count; c++) {
        if (!c->may_collect || (is_extra && c->found > 0))
            continue;
        if ((best == NULL || is_sooner(c, best, !is_extra)) && may_add(s, c))
            best = c;
    }
    return best;
}

static void collect_on(struct search *s, struct candidate *c)
{
    const struct need *need = &s->claimant.need;
    hold_room(s, &s->claimant, c->lot->node->entry, c->wait.ready_at);
    ledger_promise(&s->pass->ledger, c->lot, need->spec->role, &need->size, 1);
    c->found++;
    judge_wait(s, c);
}

// Holds room for `wanted` instances on nodes whose jobs are in the way. Such room is idle and
// counts in nobody's share. So where no time limit bounds the wait, an app that is new or grows
// keeps only one node for long.
static void collect(struct search *s, struct candidate *first, size_t count, size_t wanted)
{
    const struct app *app = s->app;
    bool is_new = marathon_now_ms(app->marathon) - app->waiting_since <= PATIENCE_MS;
    bool keeps_all = is_new || app->current.spec.is_daemon || s->claimant.class == CLASS_RESTART;
    size_t found = 0;
    struct candidate *best;
    if (wanted == 0)
        return;
    for (struct candidate *c = first; c < first + count; c++)
        judge_wait(s, c);
    for (; found < wanted && s->pass->ledger.looks > 0; found++) {
        best = find_soonest(s, first, count, false);
        if (best == NULL || (found > 0 && !keeps_all && best->wait.ready_at == INT64_MAX))
            break;
        collect_on(s, best);
        count_place(s, best->lot->node);
        s->held_count++;
    }
    for (int extra = 0; is_new && found > 0 && extra < EXTRA_NODES; extra++)
        if ((best = find_soonest(s, first, count, true)) != NULL)
            collect_on(s, best);
}

// ---- one app ----

static void find_places(struct search *s, struct candidate *first, size_t count, size_t wanted)
{
    if (count == 0)
        return;
    while (wanted > 0 && s->pass->ledger.looks > 0 && find_room(s, first, count))
        wanted--;
    collect(s, first, count, wanted);
}

// Returns how many instances could start if there were room.
static size_t count_wanted(struct app *app)
{
    const struct spec *spec = &app->current.spec;
    size_t count = spec->volume_count == 0 ? app->scheduled_count : 0;
    if (app_is_barred(app) || volumes_hinder_for_long(app->marathon, &app->current))
        return 0;
    LIST_FOREACH (&app->instances, struct instance, in_app, i) {
        if (i->state != INSTANCE_SCHEDULED || spec->volume_count == 0)
            break;
        count += i->reservation != NULL ? reservation_must_grow(i, &(struct amounts){0}) != NULL
                                        : inherit_allows_volumes(app, NULL);
    }
    if (spec->is_daemon && count > 0) {
        bool has_looked = !app_is_delayed(app) && !app_awaits_digest(app, &app->current);
        bool is_whole = has_looked && queue_has_only_spare(app) && list_is_empty(&app->holds) &&
                        app->marathon->runs->scavenger_count == 0;
        count = is_whole ? 0 : nodes_all(app->marathon)->count;
    }
    if (app_is_delayed(app) && app->delay_ns > BACK_OFF_NS)
        count = least(count, 1);
    return least(count, inherit_room(app));
}

static struct claimant describe(struct app *app, struct arena *arena)
{
    const struct spec *spec = &app->current.spec;
    const char *noun = !app->owner->has_replicas ? "scheduled job" : spec->is_pod ? "pod" : "app";
    struct claimant c = {
        .need = {spec, .size = amounts_of_spec(spec)},
        .class = hold_class_of(app),
        .app = app,
        .app_id = app->id,
        .pause_key = arena_printf(arena, "%s %lld", app->id, (long long)app->current.configured_at),
        .cause = arena_printf(arena, "%s %.200s", noun, app->id),
        .may_claim = !app_is_delayed(app) && !app_awaits_digest(app, &app->current) &&
                     !volumes_hinder(app->marathon, &app->current),
    };
    c.need.size.of[ROOM_DISK] = scalar_from_double(spec->disk + spec->volume_disk +
                                                   volumes_lacking_disk(app->marathon, spec));
    return c;
}

// Returns what the apps of the app's user have holds for. Her limits do not count that yet.
static struct amounts *get_promised(struct pass *pass, const struct app *app)
{
    const char *user = app->current.spec.user != NULL ? app->current.spec.user : "";
    if (!map_has(&pass->promised_to_apps, user))
        map_put(&pass->promised_to_apps, user,
                arena_zalloc(pass->ledger.arena, sizeof(struct amounts)));
    return map_get(&pass->promised_to_apps, user);
}

static void promise(struct pass *pass, const struct app *app, int64_t count)
{
    const struct amounts size = amounts_of_spec(&app->current.spec);
    amounts_change(get_promised(pass, app), &size, count);
}

static bool has_firm_hold(const struct app *app, const char *agent_id)
{
    LIST_FOREACH ((struct list *)&app->holds, struct room_hold, in_app, hold)
        if (hold->is_firm && strcmp(hold->parts[0].entry->id, agent_id) == 0)
            return true;
    return false;
}

// Serves the instances that take only one node. Returns how many of `count` may go to any.
static size_t serve_bound(struct search *s, size_t count)
{
    struct app *app = s->app;
    size_t unbound = 0;
    if (app->current.spec.volume_count == 0 && app->current.spec.sticky_ns == 0)
        return count;
    LIST_FOREACH (&app->instances, struct instance, in_app, i) {
        if (i->state != INSTANCE_SCHEDULED || count == 0)
            break;
        struct amounts lack;
        const char *home = reservation_must_grow(i, &lack);
        bool is_sticky = i->reservation == NULL && sticky_waits(i);
        unbound += i->reservation == NULL && !is_sticky;
        if (home != NULL && !has_firm_hold(app, home)) {
            find_growth(s, home, lack);
            count--;
        } else if (is_sticky && !has_firm_hold(app, i->wish->agent_id)) {
            struct candidate *c = find_candidate(s, i->wish->agent_id);
            if (c != NULL)
                find_places(s, c, 1, 1);
            count--;
        }
    }
    return unbound == 0 || !app->current.spec.is_daemon ? least(unbound, count) : count;
}

// Finds places for `wanted` instances, some of which may have firm holds.
static void search_places(struct pass *pass, struct app *app, size_t wanted)
{
    struct marathon *m = pass->marathon;
    struct search s = {.pass = pass, .app = app, .claimant = describe(app, pass->ledger.arena)};
    s.is_stalled =
        s.claimant.may_claim && app->free_since != 0 && m->now.mono - app->free_since >= STALL_NS;
    placing_begin(&s.placing, app, &app->current);
    list_candidates(&s, wanted);
    LIST_FOREACH (&app->holds, struct room_hold, in_app, hold) {
        if (!hold->is_firm)
            continue;
        struct candidate *c = find_candidate(&s, hold->parts[0].entry->id);
        if (c != NULL)
            c->found++;
        count_place(&s, hold->parts[0].entry->node);
        s.held_count++;
    }
    promise(pass, app, -(int64_t)s.held_count);
    wanted = least(wanted, app_count_allowed_beside(app, *get_promised(pass, app)));
    size_t count = serve_bound(&s, wanted - least(wanted, s.held_count));
    for (size_t at = 0; app->current.spec.is_daemon && count > 0 && at < s.count; at++) {
        size_t before = s.held_count;
        find_places(&s, &s.candidates[at], 1, 1);
        count -= s.held_count - before;
    }
    if (!app->current.spec.is_daemon)
        find_places(&s, s.candidates, s.count, count);
    promise(pass, app, (int64_t)s.held_count);
    if (!s.has_free_room || !s.claimant.may_claim)
        app->free_since = 0;
    else if (app->free_since == 0)
        app->free_since = m->now.mono;
    placing_end(&s.placing);
    map_free(&s.by_id);
    mem_free(s.candidates);
}

static void review_app(struct pass *pass, struct app *app)
{
    size_t wanted = count_wanted(app);
    LIST_FOREACH (&app->holds, struct room_hold, in_app, hold)
        hold->is_stale = !hold->is_firm;
    if (wanted > 0)
        search_places(pass, app, wanted);
    LIST_FOREACH (&app->holds, struct room_hold, in_app, hold)
        if (hold->is_stale)
            hold_remove(pass->marathon, hold);
}

// ---- all apps ----

// Returns how many firm holds the app may keep.
static size_t count_firm_allowed(struct app *app)
{
    if (volumes_hinder(app->marathon, &app->current))
        return 0;
    return least(count_wanted(app), app_count_allowed(app, &app->current));
}

// Ends the holds that no waiting instance needs, and counts the other firm holds.
static void drop_needless(struct pass *pass)
{
    struct marathon *m = pass->marathon;
    struct map kept = MAP_INIT; // app id -> the number of its firm holds
    LIST_FOREACH (holds_all(m), struct room_hold, in_all, hold) {
        if (hold->app == NULL || (!hold->is_firm && hold->app->scheduled_count > 0))
            continue;
        size_t count = (size_t)(uintptr_t)map_get(&kept, hold->app_id);
        if (hold->is_firm && count < count_firm_allowed(hold->app)) {
            map_put(&kept, hold->app_id, (void *)(uintptr_t)(count + 1));
            promise(pass, hold->app, 1);
        } else {
            hold_remove(m, hold);
        }
    }
    map_free(&kept);
}

// Returns the app's turn. An app bound to some nodes goes first, since others can go elsewhere. An
// app in its back-off goes later, as apps of its class would take its free room anyway.
static int find_turn(struct app *app)
{
    const struct spec *spec = &app->current.spec;
    bool is_bound = spec->is_daemon || spec->mount_count > 0 || spec->sticky_ns > 0 ||
                    spec->constraint_count > 0;
    return hold_class_of(app) == CLASS_RESTART ? !is_bound
                                               : 2 + 2 * app_is_delayed(app) + !is_bound;
}

// Serves the waiting apps in turn. Once the looks are used up, the rest keep their present holds.
void pass_serve_apps(struct pass *pass, enum hold_class weakest)
{
    struct marathon *m = pass->marathon;
    headroom_order_replacements(m);
    drop_needless(pass);
    pass_review_holds(pass, false);
    for (int turn = 0; turn < (weakest == CLASS_RESTART ? 2 : 6); turn++) {
        LIST_FOREACH (queue_apps(m), struct app, waiting, app) {
            if (pass->ledger.looks <= 0)
                break;
            if (find_turn(app) == turn)
                review_app(pass, app);
        }
    }
    map_free(&pass->promised_to_apps);
}
