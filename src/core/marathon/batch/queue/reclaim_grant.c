// SPDX-License-Identifier: Apache-2.0
//
// Preempts for a claimant, and follows its claim. Two pauses limit the harm of a wrong ledger. Work
// that has not started in its freed room may not preempt for a while. A node on which scavengers
// are preempted again and again gets no scavengers for a while.

#include "base/log.h"
#include "marathon/batch/jobs/run_preempt.h"
#include "marathon/batch/queue/reclaim.h"
#include "marathon/placement/yield.h"

#define OFFER_WAIT_NS (15 * NS_PER_S) // a claim outlasts its victims so long
#define WORK_PAUSE_NS (30 * NS_PER_S)
#define WORK_PAUSE_MAX_NS (1800 * NS_PER_S)
#define NODE_PAUSE_NS (10 * NS_PER_S)
#define NODE_PAUSE_MAX_NS (320 * NS_PER_S)
#define MEMORY_NS (300 * NS_PER_S) // a pause that follows within this time is twice as long

enum { CLAIMS_MAX = 5000 };

// ---- pauses ----

struct pause {
    int64_t began_at, length_ns; // monotonic
};

int64_t pause_end(const struct map *pauses, const char *key)
{
    const struct pause *pause = pauses->count > 0 ? map_get(pauses, key) : NULL;
    return pause != NULL ? pause->began_at + pause->length_ns : 0;
}

void pauses_expire(struct map *pauses, int64_t now)
{
    MAP_FOREACH (pauses, entry)
        if (pause_end(pauses, entry->key) < now - MEMORY_NS)
            mem_free(map_remove(pauses, entry->key));
}

static struct pause *get_pause(struct map *pauses, const char *key, int64_t now)
{
    struct pause *pause = map_get(pauses, key);
    if (pause == NULL) {
        pause = mem_zalloc(sizeof(*pause));
        pause->began_at = now;
        map_put(pauses, key, pause);
    }
    return pause;
}

static void repeat_pause(struct pause *pause, int64_t now, int64_t least_ns, int64_t most_ns)
{
    if (now < pause->began_at + pause->length_ns)
        return;
    int64_t length_ns = pause->length_ns > 0 ? 2 * pause->length_ns : least_ns;
    *pause = (struct pause){now, length_ns < most_ns ? length_ns : most_ns};
}

// Lengthens the node's pause for scavengers if this victim started after its last preemption.
static void note_victim(struct marathon *m, const struct instance *i)
{
    struct pause *pause = get_pause(&m->reclaim->node_pauses, i->agent_id, m->now.mono);
    if (marathon_now_ms(m) - i->staged_at < (m->now.mono - pause->began_at) / NS_PER_MS)
        repeat_pause(pause, m->now.mono, NODE_PAUSE_NS, NODE_PAUSE_MAX_NS);
}

// ---- granting ----

// Returns the longer of `ms` and the rest of the task's grace period.
static int64_t await_end(const struct instance *i, int64_t ms)
{
    int64_t rest_ms = instance_kill_end(i) - marathon_now_ms(i->marathon);
    return rest_ms > ms ? rest_ms : ms;
}

static void claim_lots(struct pass *pass, const struct claimant *c, struct lot *const *lots,
                       size_t count)
{
    struct marathon *m = pass->marathon;
    struct ledger *l = &pass->ledger;
    struct node_entry **entries = arena_calloc(l->arena, count, sizeof(*entries));
    int64_t wait_ms = 0;
    for (size_t at = 0; at < l->chosen_count; at++) {
        struct instance *victim = l->chosen[at]->instance;
        note_victim(m, victim);
        run_preempt(victim, c->cause);
        wait_ms = await_end(victim, wait_ms);
    }
    for (size_t at = 0; at < count; at++) {
        entries[at] = lots[at]->node->entry;
        for (const struct occupant *o = lots[at]->occupants; o != NULL; o = o->next)
            if (o->is_gone)
                wait_ms = await_end(o->instance, wait_ms);
    }
    hold_add(m,
             &(struct room_hold){.class = c->class,
                                 .app = c->app,
                                 .run = c->run,
                                 .app_id = TEXT(c->app_id),
                                 .role = TEXT(c->need.spec->role),
                                 .size = c->need.size,
                                 .ready_at = marathon_now_ms(m) + wait_ms,
                                 .is_firm = true,
                                 .is_exclusive = c->need.is_exclusive,
                                 .pause_key = TEXT(c->pause_key),
                                 .expires_at = m->now.mono + wait_ms * NS_PER_MS + OFFER_WAIT_NS,
                                 .part_count = count},
             entries);
}

static bool may_claim(struct pass *pass, const struct claimant *c)
{
    struct marathon *m = pass->marathon;
    if (!c->may_claim || holds_count_firm(m) >= CLAIMS_MAX)
        return false;
    if (m->now.mono < pause_end(&m->reclaim->work_pauses, c->pause_key))
        return false;
    if (pass->ledger.chosen_count > 0 && !yield_renew_quotas(m))
        pass->lacks_facts = true;
    return !pass->lacks_facts;
}

enum grant pass_grant(struct pass *pass, const struct claimant *c, const struct bid *bids,
                      size_t count)
{
    struct ledger *l = &pass->ledger;
    struct lot **lots = arena_calloc(l->arena, count, sizeof(*lots));
    bool must_wait = false;
    for (size_t at = 0; at < count; at++) {
        lots[at] = bids[at].lot;
        must_wait |= bids[at].price.must_wait;
    }
    if (!ledger_choose(l, lots, count, &c->need))
        return GRANT_NONE;
    pass->has_promises = true;
    if (l->chosen_count == 0 && !must_wait)
        return GRANT_FREE;
    if (!may_claim(pass, c)) {
        ledger_undo(l, lots, count, &c->need);
        return GRANT_NONE;
    }
    claim_lots(pass, c, lots, count);
    return GRANT_CLAIM;
}

// ---- following ----

void hold_end(struct marathon *m, struct room_hold *hold, bool has_failed)
{
    struct run *run = hold->run != 0 ? run_find(m, hold->run) : NULL;
    if (has_failed) {
        struct pause *pause = get_pause(&m->reclaim->work_pauses, hold->pause_key, m->now.mono);
        repeat_pause(pause, m->now.mono, WORK_PAUSE_NS, WORK_PAUSE_MAX_NS);
        log_warning(
            "%s has not started in the room that was freed for it, and preempts nothing for "
            "%lld seconds",
            hold->app_id, (long long)(pause->length_ns / NS_PER_S));
    }
    hold_remove(m, hold);
    if (run == NULL)
        return;
    run->claimed--;
    if (run->in_active.is_in)
        run_review(run);
}

static bool is_of_use(struct pass *pass, const struct room_hold *hold)
{
    for (size_t at = 0; at < hold->part_count; at++)
        if (ledger_lot(&pass->ledger, hold->parts[at].entry->id) == NULL)
            return false;
    if (hold->run == 0)
        return true; // pass_serve_apps decides
    const struct run *run = run_find(pass->marathon, hold->run);
    return run != NULL && run->in_active.is_in && run->claimed <= run->ready_count;
}

void pass_review_holds(struct pass *pass, bool counts_all)
{
    struct marathon *m = pass->marathon;
    struct ledger *l = &pass->ledger;
    LIST_FOREACH (holds_firm(m), struct room_hold, in_firm, hold) {
        bool is_needed = is_of_use(pass, hold);
        if (!is_needed || m->now.mono >= hold->expires_at) {
            hold_end(m, hold, is_needed);
            continue;
        }
        bool has_victims = l->cap_count > 0; // then they may be on any node
        for (size_t at = 0; at < hold->part_count; at++) {
            struct lot *lot = ledger_lot(l, hold->parts[at].entry->id);
            ledger_promise(l, lot, hold->role, &hold->size, 1);
            has_victims |= !amounts_are_zero(lot->gone);
        }
        if (!has_victims && hold->expires_at > m->now.mono + OFFER_WAIT_NS)
            hold->expires_at = m->now.mono + OFFER_WAIT_NS;
        pass->has_promises = true;
    }
    LIST_FOREACH (holds_all(m), struct room_hold, in_all, hold) {
        if (!counts_all)
            break;
        struct lot *lot = hold->is_firm ? NULL : ledger_lot(l, hold->parts[0].entry->id);
        if (lot != NULL)
            ledger_promise(l, lot, hold->role, &hold->size, 1);
        pass->has_promises |= lot != NULL;
    }
}
