// SPDX-License-Identifier: Apache-2.0
//
// The fair order between users. docs/internals/queue.md has the rules.
//
// The user with the least load goes first. Her load is what she runs now, against her share. Her
// past multiplies that by at most 1 + PAST_MAX, and is not added to it. So a user who runs nothing
// is never behind one who has her share, whatever her past.
//
// Ageing lifts only a user's first run, and ends with each start of it. So no backlog, however old,
// passes other users as a whole.

#include <math.h>

#include "marathon/queue/round.h"

#define PAST_MAX 3.0
#define IDLE_LOAD (1 / (1 + PAST_MAX)) // lets the past order those who run nothing
#define GREEDY_USAGE (2.0 / 3)         // of all use: such a user gets no more than a start a day

#define OLD_MS DAY_MS
#define STARVED_MS (3 * DAY_MS)
#define PAUSE_MS (3 * HOUR_MS) // between two starts of a user's old runs
#define SERIES_MS DAY_MS
#define SERIES_STEP_MS HOUR_MS // the least that a run takes of a series

static double find_load(const struct share *share, double now)
{
    return (now / share->due + IDLE_LOAD) * (1 + fmin(PAST_MAX, share->past / share->due));
}

bool want_is_wide(const struct order *order, const struct want *want)
{
    return order_part(order, &want->size, want->nodes) >= WIDE_PART;
}

// ---- ageing ----

static int64_t later(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

// Wide runs on several nodes follow each other, since the cluster would have to drain for each.
static bool may_be_in_series(const struct order *order, const struct want *want)
{
    int64_t age_ms = marathon_now_ms(order->marathon) - want->since;
    return want->nodes > 1 && want->length_ms > 0 && age_ms >= OLD_MS && want_is_wide(order, want);
}

void turn_note_start(struct order *order, struct share *share, const struct want *want)
{
    int64_t now = marathon_now_ms(order->marathon);
    if (share->moved_at != 0)
        share->moved_at = now;
    if (order->promised != NULL && order->promised->share == share)
        order->promised = NULL;
    if (!may_be_in_series(order, want)) {
        share->series_ms = 0;
        return;
    }
    if (share->series_ms == 0 || now - share->series_at >= SERIES_MS) {
        share->series_at = now;
        share->series_ms = SERIES_MS;
    }
    share->series_ms = later(0, share->series_ms - later(want->length_ms, SERIES_STEP_MS));
}

// Returns her weight against the mean of the active users, but at most 1.
static double find_standing(const struct order *order, const struct share *share)
{
    return fmin(1, share->due * (double)order->active_count);
}

// The bound is lower for a light weight, and beside only one other user.
static bool is_greedy(const struct order *order, const struct share *share)
{
    double bound = order->active_count > 2 ? GREEDY_USAGE : 0.5;
    return share->usage > share->due && share->usage >= bound * find_standing(order, share);
}

// A run does not age while its user holds much of the cluster. The others then get it for as long,
// if she is greedy.
static bool has_rested(const struct order *order, const struct share *share, double least_ms)
{
    int64_t rest_ms = marathon_now_ms(order->marathon) - later(share->moved_at, share->held_at);
    if ((double)rest_ms < least_ms)
        return false;
    return !is_greedy(order, share) || rest_ms >= share->held_at - share->moved_at;
}

static bool is_starved(const struct order *order, const struct share *share,
                       const struct want *want)
{
    if (marathon_now_ms(order->marathon) - want->since < STARVED_MS)
        return false;
    return has_rested(order, share, STARVED_MS);
}

static bool is_overdue(const struct order *order, const struct share *share,
                       const struct want *want)
{
    int64_t now = marathon_now_ms(order->marathon);
    if (now - want->since < OLD_MS)
        return false;
    if (is_greedy(order, share))
        return has_rested(order, share, OLD_MS / find_standing(order, share));
    if (has_rested(order, share, OLD_MS))
        return true;
    if (share->series_ms > 0 && may_be_in_series(order, want))
        return true;
    return now - later(share->moved_at, share->full_at) >= PAUSE_MS;
}

// ---- the turn ----

static bool is_promised(const struct order *order, const struct share *share, double now)
{
    return order->promised != NULL && order->promised->share == share && now < share->due;
}

// A user whose elements are larger than her share runs nothing between them. So only her use can
// tell whether she has had enough.
static bool is_oversized(struct order *order, struct line *line, const struct want *want)
{
    const struct share *share = line->share;
    if (share->usage <= share->due || order_part(order, &want->size, want->nodes) <= share->due)
        return false;
    // A run that cannot start must not hold her other ones back.
    return share_find_excess(share, want) == 0 && line_find_fit(line) == FIT_IN_TIME;
}

struct turn turn_find(struct order *order, struct line *line, const struct want *want, double now,
                      bool is_first)
{
    const struct share *share = line->share;
    int64_t since = later(share->moved_at, want->since);
    struct turn turn = {.rank = want->rank, .number = want->number, .line = line};
    if (is_first && is_starved(order, share, want)) {
        turn.tier = TIER_STARVED;
        turn.key = (double)since;
    } else if (is_first && is_overdue(order, share, want)) {
        turn.tier = TIER_OVERDUE;
        turn.key = (double)want->since;
    } else if (is_first && is_promised(order, share, now)) {
        turn.tier = TIER_PROMISED;
    } else {
        turn.tier = is_oversized(order, line, want) ? TIER_OVERSIZED : TIER_PLAIN;
        turn.key = find_load(share, now);
        turn.tie = share->past;
    }
    if (turn.tier <= TIER_OVERDUE && turn.rank < 0)
        turn.rank = 0;
    return turn;
}

// Short runs first, as most of them fit. The load keeps one user from taking all gaps.
struct turn turn_for_gap(struct line *line)
{
    int64_t length_ms = line->want.length_ms > 0 ? line->want.length_ms : DAY_MS;
    return (struct turn){
        .rank = line->want.rank,
        .key = (double)length_ms * find_load(line->share, line->share->now),
        .tie = -(double)line->want.priority,
        .number = line->want.number,
        .line = line,
    };
}

bool turn_is_before(const struct turn *a, const struct turn *b)
{
    if (a->rank != b->rank)
        return a->rank > b->rank;
    if (a->tier != b->tier)
        return a->tier < b->tier;
    if (a->key != b->key)
        return a->key < b->key;
    if (a->tie != b->tie)
        return a->tie < b->tie;
    return a->number < b->number;
}

// ---- a heap of turns ----

static void sink(struct turn *turns, size_t count, size_t at)
{
    const struct turn moved = turns[at];
    for (size_t child; (child = 2 * at + 1) < count; at = child) {
        if (child + 1 < count && turn_is_before(&turns[child + 1], &turns[child]))
            child++;
        if (!turn_is_before(&turns[child], &moved))
            break;
        turns[at] = turns[child];
    }
    turns[at] = moved;
}

void turns_arrange(struct turn *turns, size_t count)
{
    for (size_t at = count / 2; at-- > 0;)
        sink(turns, count, at);
}

void turns_settle(struct turn *turns, size_t count)
{
    if (count > 0)
        sink(turns, count, 0);
}
