// SPDX-License-Identifier: Apache-2.0
//
// Rules out, in a few steps, a line that cannot start, however many nodes and sizes there are.
//
// A *sieve* has the sites with free room, as they are for all lines of one sort. It is a binary
// tree, and each branch knows the least and the most of its sites. So most branches count as a
// whole.
//
// A sieve never refuses a line that could start. It knows no constraints or ports, so one that
// passes still needs a look at each site.

#include <stdlib.h>

#include "marathon/batch/queue/round.h"

enum { STEPS_PER_SITE = 50 }; // a site of a new sieve costs as much as so many branches
enum { SHORTAGES_MAX = 4 };

// What lines have in common if they see the same room.
struct sort {
    const char *role;
    const struct booking *booking; // NULL: they name none
    unsigned plans;                // a bit for each plan whose room they leave
    bool by_offers;                // a line on several nodes also counts what is not offered yet
};

struct opening {
    struct amounts room;
    int64_t length_ms; // until its next window or reservation
};

struct leaf {
    struct opening opening;
    struct site *site;
};

struct branch {
    struct opening least, most;
};

// Fewer than `count` sites hold the need.
struct shortage {
    struct opening need;
    size_t count;
};

struct sieve {
    struct sieve *next; // of its round
    struct sieve *next_in_scope;
    struct sort sort;
    struct branch *branches; // see struct span
    size_t leaf_count;
    uint32_t *places; // by a site's index: its leaf, plus 1; 0: it has none
    size_t place_count;
    struct shortage shortages[SHORTAGES_MAX]; // the first ones since the last launch
    size_t shortage_count;
};

// A branch, and its leaves. Its first half follows it in the array, and then its second half.
struct span {
    struct branch *branch;
    size_t first, count;
};

// ---- the tree ----

static struct span whole_of(const struct sieve *sieve)
{
    return (struct span){sieve->branches, 0, sieve->leaf_count};
}

static struct span first_half(struct span span)
{
    return (struct span){span.branch + 1, span.first, span.count / 2};
}

static struct span second_half(struct span span)
{
    size_t half = span.count / 2;
    return (struct span){span.branch + 2 * half, span.first + half, span.count - half};
}

static void join_halves(struct span span)
{
    const struct branch *other = second_half(span).branch;
    struct branch *both = span.branch;
    *both = *first_half(span).branch;
    both->least.room = amounts_least(both->least.room, other->least.room);
    amounts_raise(&both->most.room, &other->most.room);
    both->most.length_ms = other->most.length_ms; // the leaves are sorted by that
}

static void fill(struct span span, const struct leaf *leaves)
{
    if (span.count == 1) {
        *span.branch = (struct branch){leaves[span.first].opening, leaves[span.first].opening};
        return;
    }
    fill(first_half(span), leaves);
    fill(second_half(span), leaves);
    join_halves(span);
}

static void set_room(struct span span, size_t leaf, const struct amounts *room)
{
    if (span.count == 1) {
        span.branch->least.room = span.branch->most.room = *room;
        return;
    }
    set_room(leaf < second_half(span).first ? first_half(span) : second_half(span), leaf, room);
    join_halves(span);
}

static bool holds(const struct opening *opening, const struct opening *need)
{
    return opening->length_ms >= need->length_ms && amounts_hold(&opening->room, &need->room);
}

// Returns how many leaves hold the need. It stops once it has `enough`.
static size_t count_leaves(struct round *r, struct span span, const struct opening *need,
                           size_t enough)
{
    r->sieve_steps--;
    if (!holds(&span.branch->most, need))
        return 0;
    if (holds(&span.branch->least, need))
        return span.count;
    size_t count = count_leaves(r, second_half(span), need, enough);
    if (count < enough)
        count += count_leaves(r, first_half(span), need, enough - count);
    return count;
}

// ---- a sieve ----

// Returns no less than what is free now.
static struct amounts find_free(const struct round *r, const struct sort *sort, struct site *site)
{
    const struct survey *s = &r->survey;
    if (sort->by_offers)
        return site->offered;
    struct amounts left =
        site_left_at(site, sort->role, site_room(s, site, sort->role, false), s->now);
    amounts_raise(&left, &site->offered);
    return left;
}

// Sorts the sites so that similar sites become neighbours in the tree.
static int compare_leaves(const void *left, const void *right)
{
    const struct opening *a = &((const struct leaf *)left)->opening;
    const struct opening *b = &((const struct leaf *)right)->opening;
    if (a->length_ms != b->length_ms)
        return a->length_ms < b->length_ms ? -1 : 1;
    for (size_t i = 0; i < ROOM_KINDS; i++)
        if (a->room.of[i] != b->room.of[i])
            return a->room.of[i] < b->room.of[i] ? -1 : 1;
    return 0;
}

static size_t find_leaves(struct round *r, const struct sort *sort, struct leaf *leaves)
{
    size_t count = 0;
    MAP_FOREACH (&r->survey.sites, entry) {
        struct site *site = entry->value;
        int64_t length_ms = site_open_for(&r->survey, site, sort->booking);
        r->sieve_steps -= 1 + (int64_t)site->booking_count;
        if (length_ms <= 0)
            continue;
        r->sieve_steps -= STEPS_PER_SITE;
        struct amounts room = find_free(r, sort, site);
        if (room.of[ROOM_CPUS] <= 0)
            continue; // every task needs some CPU
        room = plans_leave_to(r, sort->plans, sort->role, site, room);
        leaves[count++] = (struct leaf){{room, length_ms}, site};
    }
    qsort(leaves, count, sizeof(*leaves), compare_leaves);
    return count;
}

static struct sieve *make_sieve(struct round *r, const struct sort *sort)
{
    struct survey *s = &r->survey;
    if (!sort->by_offers)
        survey_complete(s);
    AUTO_FREE struct leaf *leaves = mem_alloc((s->sites.count + 1) * sizeof(*leaves));
    size_t count = find_leaves(r, sort, leaves);
    struct sieve *sieve = arena_alloc(s->arena, sizeof(*sieve));
    *sieve = (struct sieve){
        .next = r->sieves,
        .sort = *sort,
        .branches = arena_alloc(s->arena, (2 * count + 1) * sizeof(*sieve->branches)),
        .leaf_count = count,
        .places = arena_calloc(s->arena, s->sites.count + 1, sizeof(*sieve->places)),
        .place_count = s->sites.count,
    };
    for (size_t i = 0; i < count; i++)
        sieve->places[leaves[i].site->index] = (uint32_t)i + 1;
    if (count > 0)
        fill(whole_of(sieve), leaves);
    r->sieves = sieve;
    return sieve;
}

static struct sieve *get_sieve(struct round *r, struct scope *scope, const struct sort *sort)
{
    if (scope->round != r->order->round)
        scope->sieves = NULL;
    scope->round = r->order->round;
    for (struct sieve *at = scope->sieves; at != NULL; at = at->next_in_scope)
        if (at->sort.plans == sort->plans && at->sort.by_offers == sort->by_offers)
            return at;
    struct sort lasting = *sort; // the scope may go before the round ends
    lasting.role = arena_strdup(r->survey.arena, sort->role);
    struct sieve *sieve = make_sieve(r, &lasting);
    sieve->next_in_scope = scope->sieves;
    scope->sieves = sieve;
    return sieve;
}

static bool is_short(struct round *r, const struct sieve *sieve, const struct shortage *of)
{
    return count_leaves(r, whole_of(sieve), &of->need, of->count) < of->count;
}

// Remembers a shortage without the amounts that are not its cause, so it refuses other lines too.
static void note_shortage(struct round *r, struct sieve *sieve, struct shortage known)
{
    struct shortage wider = known;
    wider.need.length_ms = 0;
    if (is_short(r, sieve, &wider))
        known = wider;
    for (size_t i = ROOM_KINDS; i-- > 0;) {
        wider = known;
        wider.need.room.of[i] = 0;
        if (is_short(r, sieve, &wider))
            known = wider;
    }
    sieve->shortages[sieve->shortage_count++] = known;
}

static bool has_sites(struct round *r, const struct line *line, const struct sort *sort,
                      size_t count)
{
    const struct shortage asked = {{line->want.size, want_length_for_closures(&line->want)}, count};
    struct sieve *sieve = get_sieve(r, line->scope, sort);
    if (sieve->leaf_count < count)
        return false;
    for (size_t i = 0; i < sieve->shortage_count; i++)
        if (count >= sieve->shortages[i].count && holds(&asked.need, &sieve->shortages[i].need))
            return false;
    if (!is_short(r, sieve, &asked))
        return true;
    if (sieve->shortage_count < SHORTAGES_MAX)
        note_shortage(r, sieve, asked);
    return false;
}

// ---- for a round ----

bool sieves_pass(struct round *r, const struct line *line)
{
    const struct want *want = &line->want;
    struct sort sort = {.role = line->scope->role,
                        .booking = booking_of_scope(line->scope),
                        .by_offers = want->nodes == 1};
    unsigned in_way = 0;
    size_t slack = 0;
    if (r->sieve_steps <= 0)
        return true;
    for (size_t i = 0; i < r->plan_count; i++) {
        if (!plan_holds_back(&r->plans[i], line, r->survey.now, r->fills_gaps))
            continue;
        in_way |= 1U << i;
        slack += r->plans[i].slack;
        if (r->plans[i].slack == 0)
            sort.plans |= 1U << i;
    }
    if (!has_sites(r, line, &sort, want->nodes))
        return false;
    if (slack == 0 || slack >= want->nodes)
        return true;
    // The plans can do without so many sites. The other ranks have to fit beside all of them.
    sort.plans = in_way;
    return has_sites(r, line, &sort, want->nodes - slack);
}

void sieves_note_launch(struct round *r, struct site *site)
{
    for (struct sieve *at = r->sieves; at != NULL && r->sieve_steps > 0; at = at->next) {
        const struct sort *sort = &at->sort;
        if (site->index >= at->place_count || at->places[site->index] == 0)
            continue;
        const struct amounts room =
            plans_leave_to(r, sort->plans, sort->role, site, find_free(r, sort, site));
        set_room(whole_of(at), at->places[site->index] - 1, &room);
        at->shortage_count = 0; // a plan may have let the site go
        r->sieve_steps -= STEPS_PER_SITE;
    }
}
