// SPDX-License-Identifier: Apache-2.0
//
// Finds places for the waiting instances of apps, pods and scheduled jobs. A full node makes no
// offer, so the list of nodes has to tell what scheduler/fit.c reads from an offer.

#include "marathon/agents/closing.h"
#include "marathon/instances/digests.h"
#include "marathon/instances/holding.h"
#include "marathon/instances/queue.h"
#include "marathon/queue/reclaim.h"
#include "marathon/scheduler/blame_place.h"
#include "marathon/scheduler/sticky.h"
#include "marathon/scheduler/vacancy.h"
#include "marathon/volumes/reservation.h"
#include "marathon/volumes/volume.h"
#include "model/value.h"

// The search for one app.
struct search {
    struct pass *pass;
    struct placing placing; // it also counts the places that were found
    struct claimant claimant;
    struct map found; // agent id -> the number of those places
    size_t found_count;
};

static size_t count_at(const struct map *counts, const char *key)
{
    return (size_t)(uintptr_t)map_get(counts, key);
}

static void add_at(struct map *counts, const char *key, int more)
{
    map_put(counts, key, (void *)((intptr_t)count_at(counts, key) + more));
}

static void count_place(struct search *s, const struct node *node)
{
    const struct spec *spec = s->claimant.need.spec;
    add_at(&s->placing.counts, node->id, 1);
    add_at(&s->found, node->id, 1);
    s->found_count++;
    for (size_t at = 0; at < spec->constraint_count; at++) {
        const char *value = node_value_of(node, spec->constraints[at].field);
        if (value != NULL)
            tally_add(&s->placing.tallies[at], value);
    }
}

static bool is_closed(const struct marathon *m, const struct node *node)
{
    int64_t now = marathon_now_ms(m);
    if (closing_since(m, node->id) != 0)
        return true;
    return m->options.heeds_maintenance && now < node->window_end &&
           now >= node->window_start - m->options.draining_ns / NS_PER_MS;
}

static bool suits(struct search *s, const struct node *node)
{
    const struct placing *p = &s->placing;
    const struct marathon *m = p->marathon;
    const struct spec *spec = &p->version->spec;
    const struct amounts accepted = vacancy_find_accepted(node, spec);
    if (!amounts_hold(&accepted, &s->claimant.need.size) || node_is_only_for_runs(m, node))
        return false;
    if (!node_suits(m, node, spec) || !volumes_allow_agent(m, spec, node->id))
        return false;
    if (volumes_lacking_disk(m, spec) > 0 && !volumes_may_create(m, p->version, node->id))
        return false;
    if (spec->is_daemon ? count_at(&p->counts, node->id) > 0 : is_closed(m, node))
        return false;
    for (size_t at = 0; at < spec->port_count; at++)
        if (spec->ports[at].host_port > 0 && map_has(&s->found, node->id))
            return false;
    for (size_t at = 0; at < spec->constraint_count; at++)
        if (!node_is_allowed(m, &spec->constraints[at], &p->tallies[at], node, spec->instances))
            return false;
    return true;
}

// Free room goes first. Then replicas are spread, as they are on offers.
static bool is_better(const struct search *s, const struct bid *a, const struct bid *b)
{
    size_t here = count_at(&s->placing.counts, a->lot->node->id);
    size_t there = count_at(&s->placing.counts, b->lot->node->id);
    bool are_alike =
        (a->price.loss > 0) == (b->price.loss > 0) && a->price.must_wait == b->price.must_wait;
    if (are_alike && here != there)
        return here < there;
    int order = price_compare(&a->price, &b->price);
    return (order != 0 ? order : strcmp(a->lot->node->id, b->lot->node->id)) < 0;
}

// `only` is the id of the one agent that the instance takes, or NULL.
static bool find_place(struct search *s, const char *only)
{
    struct ledger *l = &s->pass->ledger;
    struct bid best = {0};
    if (l->looks <= 0)
        return false;
    l->looks -= (int64_t)l->lots.count;
    MAP_FOREACH (&l->lots, entry) {
        struct bid bid = {.lot = entry->value};
        if (only != NULL && strcmp(entry->key, only) != 0)
            continue;
        if (!suits(s, bid.lot->node) || !ledger_price(l, bid.lot, &s->claimant.need, &bid.price))
            continue;
        if (bid.price.loss > 0 && blame_rests(&s->placing, entry->key))
            continue;
        if (best.lot == NULL || is_better(s, &bid, &best))
            best = bid;
    }
    if (best.lot == NULL || pass_grant(s->pass, &s->claimant, &best, 1) == GRANT_NONE)
        return false;
    count_place(s, best.lot->node);
    return true;
}

// For an instance that has outgrown the reservation with its persistent volumes.
static void find_growth(struct search *s, const char *agent_id, struct amounts lack)
{
    struct ledger *l = &s->pass->ledger;
    struct claimant c = s->claimant;
    c.need = (struct need){&(const struct spec){.role = c.need.spec->role}, lack};
    struct bid bid = {.lot = ledger_lot(l, agent_id)};
    if (bid.lot != NULL && ledger_price(l, bid.lot, &c.need, &bid.price) &&
        pass_grant(s->pass, &c, &bid, 1) != GRANT_NONE)
        count_place(s, bid.lot->node);
}

// Returns how many instances could start if there were room.
static size_t count_wanted(struct app *app)
{
    size_t count = 0;
    if (app_is_barred(app) || volumes_hinder(app->marathon, &app->current))
        return 0;
    LIST_FOREACH (&app->instances, struct instance, in_app, i) {
        if (i->state != INSTANCE_SCHEDULED)
            break;
        count += i->reservation == NULL || reservation_must_grow(i, &(struct amounts){0}) != NULL;
    }
    if (app->current.spec.is_daemon && count > 0)
        count = nodes_all(app->marathon)->count;
    size_t allowed = app_count_allowed(app, &app->current);
    count = allowed < count ? allowed : count;
    size_t inherited = inherit_room(app);
    return inherited < count ? inherited : count;
}

static struct claimant describe(struct app *app, struct arena *arena)
{
    const struct spec *spec = &app->current.spec;
    const char *noun = !app->owner->has_replicas ? "scheduled job" : spec->is_pod ? "pod" : "app";
    struct claimant c = {
        .need = {spec, amounts_of_spec(spec)},
        .app_id = app->id,
        .pause_key = arena_printf(arena, "%s %lld", app->id, (long long)app->current.configured_at),
        .cause = arena_printf(arena, "%s %.200s", noun, app->id),
        .may_claim = !app_is_delayed(app) && !app_awaits_digest(app, &app->current),
    };
    c.need.size.of[ROOM_DISK] = scalar_from_double(spec->disk + spec->volume_disk +
                                                   volumes_lacking_disk(app->marathon, spec));
    return c;
}

// Returns what the apps of the app's user have places for. Her limits do not count that yet.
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

// Finds places for `count` instances beside those that have claims.
static void serve(struct pass *pass, struct app *app, size_t count)
{
    struct search s = {.pass = pass, .claimant = describe(app, pass->ledger.arena)};
    placing_begin(&s.placing, app, &app->current);
    LIST_FOREACH (claims_all(pass->marathon), struct claim, link, claim)
        if (strcmp(claim->app_id, app->id) == 0)
            count_place(&s, nodes_find(pass->marathon, claim->agent_ids[0]));
    promise(pass, app, -(int64_t)s.found_count);
    size_t allowed = app_count_allowed_beside(app, *get_promised(pass, app));
    if (s.found_count + count > allowed)
        count = allowed > s.found_count ? allowed - s.found_count : 0;
    size_t unbound = 0; // instances that may go to any node
    LIST_FOREACH (&app->instances, struct instance, in_app, i) {
        if (i->state != INSTANCE_SCHEDULED || count == 0)
            break;
        struct amounts lack;
        const char *home = reservation_must_grow(i, &lack);
        unbound += i->reservation == NULL && !sticky_waits(i);
        if (home != NULL && !map_has(&s.found, home)) {
            find_growth(&s, home, lack);
            count--;
        } else if (i->reservation == NULL && sticky_waits(i) &&
                   !map_has(&s.found, i->wish->agent_id)) {
            find_place(&s, i->wish->agent_id);
            count--;
        }
    }
    if (unbound == 0 || (!app->current.spec.is_daemon && unbound < count))
        count = unbound;
    while (count > 0 && find_place(&s, NULL))
        count--;
    promise(pass, app, (int64_t)s.found_count);
    placing_end(&s.placing);
    map_free(&s.found);
}

void pass_serve(struct pass *pass)
{
    struct marathon *m = pass->marathon;
    struct ledger *l = &pass->ledger;
    struct map wanted = MAP_INIT;  // app id -> the number of its instances without a claim
    struct map claimed = MAP_INIT; // and of those with a claim
    LIST_FOREACH (queue_apps(m), struct app, waiting, app)
        add_at(&wanted, app->id, (int)count_wanted(app));
    LIST_FOREACH (claims_all(m), struct claim, link, claim) {
        if (claim->run != 0)
            continue;
        if (count_at(&wanted, claim->app_id) > 0) {
            add_at(&wanted, claim->app_id, -1);
            add_at(&claimed, claim->app_id, 1);
            continue;
        }
        ledger_promise(l, ledger_lot(l, claim->agent_ids[0]), claim->role, &claim->size, -1);
        claim_end(m, claim, false);
    }
    LIST_FOREACH (queue_apps(m), struct app, waiting, app)
        promise(pass, app, (int64_t)count_at(&claimed, app->id));
    // An app in its back-off comes later, because other apps would take its free room anyway.
    LIST_FOREACH (queue_apps(m), struct app, waiting, app)
        if (!app_is_delayed(app) && count_at(&wanted, app->id) > 0)
            serve(pass, app, count_at(&wanted, app->id));
    LIST_FOREACH (queue_apps(m), struct app, waiting, app)
        if (app_is_delayed(app) && count_at(&wanted, app->id) > 0)
            serve(pass, app, count_at(&wanted, app->id));
    pass_serve_runs(pass);
    map_free(&wanted);
    map_free(&claimed);
    map_free(&pass->promised_to_apps);
}
