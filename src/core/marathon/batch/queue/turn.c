// SPDX-License-Identifier: Apache-2.0
//
// The fair order between users. docs/internals/queue.md has the rules.
//
// The user who has used the least of her share goes first. A run that has waited for a day goes
// before that, so no run starves. Replays are chaotic: judge a change on many logs, not on one.

#include <math.h>

#include "marathon/batch/queue/round.h"

#define NEXT_MINUTES 0.001 // what 15 more minutes add to an average with a half-life of a week
#define HOG_PART 0.75      // of the cluster
#define HEAVY_USAGE 0.5    // of what all active users have used
#define OVERDUE_MS DAY_MS

enum { BACKLOG_ELEMENTS = 300 };

// Returns a user's load. Adding the next minutes divides a round among users with the same past.
static double find_load(const struct share *share, double now)
{
    return (share->past + NEXT_MINUTES * now) / share->due;
}

static enum tier find_tier(const struct share *share, double now)
{
    return now >= HOG_PART && now >= share->due ? TIER_HOG : TIER_PLAIN;
}

// If a whole backlog became overdue, the order of arrival would replace the shares. So in a
// backlog only the first run ages, and each start resets its age.
static bool is_overdue(const struct order *order, const struct share *share,
                       const struct want *want, bool is_first)
{
    int64_t now = marathon_now_ms(order->marathon);
    if (now - want->since < OVERDUE_MS)
        return false;
    double standing = fmin(1, share->due * (double)order->active_count); // below 1: a low weight
    if (share->usage > share->due && share->usage > HEAVY_USAGE * standing) {
        // The others get the cluster for at least as long as she has just held it.
        int64_t held_ms = share->held_at > share->moved_at ? share->held_at - share->moved_at : 0;
        double pause_ms = fmax((double)held_ms, OVERDUE_MS * fmin(3, 1 / standing));
        return is_first && (double)(now - share->moved_at - held_ms) >= pause_ms;
    }
    if (want->is_array || want->rank < 0 || share->ready_count > BACKLOG_ELEMENTS)
        return is_first && now - share->moved_at >= OVERDUE_MS;
    return true;
}

struct turn turn_find(struct order *order, struct line *line, const struct want *want, double now,
                      bool is_first)
{
    struct turn turn = {.rank = want->rank, .number = want->number, .line = line};
    if (is_overdue(order, line->share, want, is_first)) {
        turn.rank = want->rank > 0 ? want->rank : 0;
        turn.tier = TIER_OVERDUE;
        turn.key = (double)want->since;
    } else {
        turn.tier = find_tier(line->share, now);
        turn.key = find_load(line->share, now);
    }
    return turn;
}

struct turn turn_for_gap(struct line *line)
{
    const struct share *share = line->share;
    return (struct turn){
        .rank = line->want.rank,
        .tier = find_tier(share, share->now),
        .key = (double)want_planned_length(&line->want),
        .tie = find_load(share, share->now),
        .priority = line->want.priority,
        .number = line->want.number,
        .line = line,
    };
}

static inline bool is_before(const struct turn *a, const struct turn *b)
{
    if (a->rank != b->rank)
        return a->rank > b->rank;
    if (a->tier != b->tier)
        return a->tier < b->tier;
    if (a->key != b->key)
        return a->key < b->key;
    if (a->tie != b->tie)
        return a->tie < b->tie;
    if (a->priority != b->priority)
        return a->priority > b->priority;
    return a->number < b->number;
}

bool turn_is_before(const struct turn *a, const struct turn *b)
{
    return is_before(a, b);
}

// ---- a heap of turns ----

static void sink(struct turn *turns, size_t count, size_t at)
{
    const struct turn moved = turns[at];
    for (size_t child; (child = 2 * at + 1) < count; at = child) {
        if (child + 1 < count && is_before(&turns[child + 1], &turns[child]))
            child++;
        if (!is_before(&turns[child], &moved))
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
