// SPDX-License-Identifier: Apache-2.0
//
// Starts scavengers on what all other work has left of the offers. The user whose scavengers hold
// the least goes first. Scavengers have no plans and ignore them, as a planned run preempts them.

#include <string.h>

#include "marathon/batch/queue/reclaim.h"
#include "marathon/placement/headroom.h"
#include "marathon/placement/pack.h"

#define ASK_AGAIN_NS NS_PER_S // for offers that were kept from scavengers

enum { LOOKS_PER_TRY = 200, BATCH_PART = 16 };

// A user's next line.
struct cursor {
    struct share *share;
    struct line *line;
};

bool scavengers_may_fit(const struct marathon *m)
{
    struct amounts most = {0};
    if (order_of(m)->shadows.count == 0 || !offers_allow_launch(m))
        return false;
    LIST_FOREACH (offers_of_round(m), struct offer, link, o) {
        struct amounts left = offer_left(o);
        left.of[ROOM_GPUS] = o->has_gpus ? pack_count_gpus(m, o) : 0;
        amounts_raise(&most, &left);
    }
    MAP_FOREACH (&order_of(m)->shadows, entry) {
        const struct share *share = entry->value;
        if (share->lines.count > 0 && amounts_hold(&most, &share->least))
            return true;
    }
    return false;
}

// Returns how much of the offer scavengers may take.
static struct amounts find_idle(struct pass *pass, const struct spot *spot)
{
    struct marathon *m = pass->marathon;
    const struct node *node = spot->site->node;
    const struct lot *lot = ledger_lot(&pass->ledger, node->id);
    if (lot == NULL || m->now.mono < pause_end(&m->reclaim->node_pauses, node->id))
        return (struct amounts){0};
    if (spot->offer->is_kept && !amounts_are_zero(lot->promised))
        return (struct amounts){0};
    // The spot has left the holds of apps already.
    return amounts_rest(spot->left, amounts_rest(lot->promised, node_held_for_apps(node->entry)));
}

// Returns whether enough nodes are idle. Otherwise it is not worth keeping offers for the others.
static bool has_idle_nodes(struct round *r, struct pass *pass, const struct line *line)
{
    struct run *run = line_head(line);
    struct picker picker;
    size_t count = 0;
    picker_begin(&picker, run);
    MAP_FOREACH (nodes_all(r->marathon), entry) {
        const struct lot *lot = ledger_lot(&pass->ledger, entry->key);
        if (lot == NULL || !picker_suits(&picker, lot->node))
            continue;
        const struct amounts free = ledger_room(lot, run->role);
        count += amounts_hold(&free, &line->want.size);
    }
    picker_end(&picker);
    r->looks -= 10 * (int64_t)nodes_all(r->marathon)->count;
    return count >= run->nodes;
}

// Returns whether an element has started. The line may be gone then.
static bool try_line(struct round *r, struct pass *pass, struct line *line, size_t most)
{
    struct run *run = line_head(line);
    struct amounts all = {0};
    bool has_refused;
    r->looks--;
    if (!round_has_room(r, &line->want.size) || round_bars(r, line))
        return false;
    if (!run->may_borrow_headroom && headroom_exists(r->marathon))
        line_find_fit(line); // it may take the headroom if it could never start beside it
    amounts_change(&all, &line->want.size, run->nodes);
    if (pass->has_promises && !ledger_caps_allow(&pass->ledger, run->role, &all)) {
        order_wake(r->order, r->marathon->now.mono + ASK_AGAIN_NS);
        return false;
    }
    // Offers that are kept for one role are of no use to another, so each would block the other.
    bool is_rival = pass->gathering_role != NULL && strcmp(pass->gathering_role, run->role) != 0;
    if (run->nodes > 1 && (is_rival || !has_idle_nodes(r, pass, line)))
        return false;
    for (struct spot *at = r->spots; at < r->spots + r->spot_count; at++)
        at->is_claimed = !amounts_hold(&at->left, &line->want.size);
    size_t count = run_place(r, run, most, &has_refused);
    if (count == 0) {
        if (run->nodes > 1 && !has_refused)
            pass->gathering_role = run->role;
        r->looks -= (int64_t)r->spot_count + LOOKS_PER_TRY;
        if (has_refused)
            run_let_others_pass(r, run, most);
        return false;
    }
    ledger_charge_caps(&pass->ledger, run->role, &all, (int64_t)count);
    run_review(run);
    return true;
}

static bool is_before(const struct order *order, const struct cursor *a, const struct cursor *b)
{
    double x = order_part(order, &a->share->running, 1),
           y = order_part(order, &b->share->running, 1);
    return x != y ? x < y : a->line->want.number < b->line->want.number;
}

// `is_tight`: the offers have more than scavengers may take, so each launch needs its own check.
static void walk(struct round *r, struct pass *pass, bool is_tight)
{
    struct cursor *users =
        arena_calloc(r->survey.arena, r->order->shadows.count + 1, sizeof(*users));
    size_t count = 0;
    MAP_FOREACH (&r->order->shadows, entry) {
        struct share *share = entry->value;
        if (share->lines.count > 0)
            users[count++] = (struct cursor){share, line_at(share->lines.first)};
    }
    while (count > 0 && r->looks > 0 && offers_allow_launch(r->marathon)) {
        struct cursor *next = users;
        for (struct cursor *at = users + 1; at < users + count; at++)
            next = is_before(r->order, at, next) ? at : next;
        size_t most = is_tight ? 1 : 1 + (size_t)next->share->running_count / BATCH_PART;
        struct line *line = round_has_room(r, &next->share->least) ? next->line : NULL;
        while (line != NULL && r->looks > 0) {
            const struct want want = line->want;
            if (try_line(r, pass, line, most)) {
                line = share_seek(next->share, &want);
                break;
            }
            line = line_at(line->in_share.next);
        }
        next->line = line;
        if (line == NULL)
            *next = users[--count];
    }
}

void scavengers_place(struct pass *pass)
{
    struct marathon *m = pass->marathon;
    struct round r;
    bool is_kept = false;
    if (pass->lacks_facts) {
        order_wake(order_of(m), m->now.mono + ASK_AGAIN_NS / 4);
        return;
    }
    round_begin(&r, m, CLASS_SCAVENGER);
    for (struct spot *at = r.spots; at < r.spots + r.spot_count; at++) {
        const struct amounts idle = find_idle(pass, at);
        is_kept |= !amounts_hold(&idle, &at->left);
        at->left = idle;
    }
    walk(&r, pass, is_kept || pass->has_promises);
    if (is_kept)
        order_wake(r.order, m->now.mono + ASK_AGAIN_NS);
    survey_end(&r.survey);
}
