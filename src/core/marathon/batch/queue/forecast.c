// SPDX-License-Identifier: Apache-2.0
//
// Forecasts why a queued run waits, its position, and when it will probably start. This is only for
// queries: no round reads it.
//
// The first elements are simulated, in their order, on the nodes as they will be. A run takes its
// time limit, or else as long as its completed elements took. Later elements get only a position,
// from the users' shares, and no start time.

#include <math.h>
#include <stdlib.h>

#include "base/codes.h"
#include "marathon/agents/nodes.h"
#include "marathon/agents/quarantine.h"
#include "marathon/batch/queue/accounts.h"
#include "marathon/batch/queue/round.h"
#include "marathon/volumes/volume.h"

#define FRESH_NS NS_PER_S        // a forecast lasts so long, unless the queue changes
#define COSTLY_NS (2 * NS_PER_S) // a costly one lasts so long in any case

enum {
    ELEMENTS_MAX = 1000,  // that are simulated
    LOOKS_MAX = 100000,   // at sites and users, for that; and as many again for reasons
    LOOKS_PER_APP = 1000, // reading a definition costs about as much
    CHEAP_LOOKS_MAX = 20000,
    VERDICT_LOOKS_MAX = 100000,
    SAMPLE_COUNT = 2 * PAGE_ELEMENTS, // a run's first elements, for a guess of its length
};

struct entry {
    uint64_t number; // of the element
    uint64_t place;
    int64_t start; // or NO_END
    bool is_next;  // no earlier element wants one of its nodes
};

// A user's state during the simulation.
struct prospect {
    struct share *share;
    struct run *run; // whose element is next; NULL: there is none
    uint32_t position;
    uint32_t run_played; // of that run
    struct amounts running;
    double due;
    struct turn turn;
    uint64_t played, rest; // elements
};

struct forecast {
    struct arena *arena;
    uint64_t serial, changes, nodes_version;
    int64_t made_at;       // monotonic
    int64_t looks;         // so far
    bool has_all_nodes;    // none is unreachable
    struct entry *entries; // by number
    size_t count;
    // The users, by rest / due. The sums are of those before each.
    struct prospect **prospects;
    size_t prospect_count;
    double *rest_sums, *due_sums;
    int64_t reason_looks; // that are left
    struct map closures;  // kind and length -> enum closure, plus 1
    // Where the last count of ready elements has ended.
    uint64_t counted_number, counted_changes;
    uint32_t counted_words, counted;
};

struct play {
    struct forecast *forecast;
    struct order *order;
    struct survey survey;
    struct map guesses;   // a run's number -> its length, plus 1
    bool *is_wanted;      // by the index of a site
    int64_t *taken_until; // likewise: no later element starts before
};

// ---- guesses ----

static int64_t guess_length(struct play *p, const struct run *run)
{
    char key[24];
    int64_t sum = 0, count = 0;
    text_format(key, sizeof(key), "%llu", (unsigned long long)run->number);
    if (map_has(&p->guesses, key))
        return (intptr_t)map_get(&p->guesses, key) - 1;
    for (uint32_t at = 0; at < run->indices.count && at < SAMPLE_COUNT; at++) {
        const struct element *e = run_element(run, at);
        if (e->state != ELEMENT_COMPLETED || e->ended_at < e->started_at || e->started_at == 0)
            continue;
        sum += e->ended_at - e->started_at + 1;
        count++;
    }
    int64_t length = count > 0 ? sum / count : 0;
    map_put(&p->guesses, key, (void *)(intptr_t)(length + 1));
    return length;
}

static int64_t guess_end(struct play *p, const struct run *run, int64_t start)
{
    const struct want want = run_want(run);
    if (want.length_ms > 0 || run->counts[ELEMENT_COMPLETED] == 0)
        return want_end(&want, start);
    int64_t length = guess_length(p, run);
    return length > 0 ? time_add(start, length) : NO_END;
}

static void guess_stays(struct play *p)
{
    MAP_FOREACH (&p->survey.sites, entry) {
        struct site *site = entry->value;
        p->forecast->looks += (int64_t)site->stay_count;
        for (struct stay *at = site->stays; at != site_stays_end(site); at++) {
            if (at->is_lapsed)
                at->end = NO_END;
            if (!at->is_assumed || at->is_lapsed)
                continue;
            at->end = guess_end(p, at->run, at->started_at != 0 ? at->started_at : p->survey.now);
            at->end = at->end > p->survey.now ? at->end : p->survey.now + 1;
        }
    }
}

// ---- the users' turns ----

static struct run *run_at(const struct tree_node *node)
{
    return node != NULL ? CONTAINER_OF(node, struct run, in_share) : NULL;
}

// Returns whether the run has no place, since no end of another run would let it start.
static bool stands_aside(struct run *run)
{
    if (share_never_allows(run->share, &run->line->want))
        return true;
    return line_find_fit(run->line) == FIT_NEVER;
}

static void find_turn(struct play *p, struct prospect *user)
{
    if (user->run == NULL)
        return;
    const struct want want = run_want(user->run);
    if (p->order->marathon->options.keeps_arrival_order)
        user->turn = (struct turn){.rank = want.rank, .key = -want.priority, .number = want.number};
    else
        user->turn = turn_find(p->order, user->run->line, &want,
                               order_part(p->order, &user->running, 1), user->played == 0);
}

static void go_to_run(struct play *p, struct prospect *user, struct run *run)
{
    for (; run != NULL && stands_aside(run); run = run_at(run->in_share.next))
        p->forecast->looks++;
    user->run = run;
    user->position = run != NULL ? run_next_ready(run) : 0;
    user->run_played = 0;
}

static void go_on(struct play *p, struct prospect *user)
{
    struct run *run = user->run;
    user->played++;
    user->run_played++;
    user->position = run_ready_after(run, user->position);
    if (user->position == UINT32_MAX || run_running(run) + user->run_played >= run->max_running)
        go_to_run(p, user, run_at(run->in_share.next));
    find_turn(p, user);
}

static struct prospect *find_next_user(struct play *p)
{
    struct forecast *f = p->forecast;
    struct prospect *best = NULL;
    f->looks += (int64_t)f->prospect_count / 8;
    for (size_t i = 0; i < f->prospect_count; i++) {
        struct prospect *user = f->prospects[i];
        if (user->run != NULL && (best == NULL || turn_is_before(&user->turn, &best->turn)))
            best = user;
    }
    return best;
}

// ---- one element ----

struct choice {
    struct site *site;
    int64_t start;
};

static int compare_choices(const void *left, const void *right)
{
    const struct choice *a = left, *b = right;
    if (a->start != b->start)
        return a->start < b->start ? -1 : 1;
    return (a->site->index > b->site->index) - (a->site->index < b->site->index);
}

// Returns how many sites could take a task.
static size_t find_choices(struct play *p, struct run *run, struct choice *choices, bool *is_next)
{
    struct survey *s = &p->survey;
    const struct line *line = run->line;
    struct picker picker;
    size_t count = 0;
    p->forecast->looks += (int64_t)s->sites.count * (run->has_constraints ? 4 : 1);
    if (run->has_constraints && line_head(line)->app == NULL)
        p->forecast->looks += LOOKS_PER_APP;
    picker_begin(&picker, line_head(line));
    MAP_FOREACH (&s->sites, entry) {
        struct site *site = entry->value;
        const struct amounts need = site_need(site, line);
        struct amounts room = site_room(s, site, run->role, false);
        if (!amounts_hold(&room, &need) || !picker_suits(&picker, site->node))
            continue;
        p->forecast->looks += (int64_t)site->stay_count / 8;
        *is_next = *is_next && !p->is_wanted[site->index];
        int64_t ready = site_ready_at(s, site, run->role, room, &need);
        ready = ready > p->taken_until[site->index] ? ready : p->taken_until[site->index];
        choices[count++] = (struct choice){site, site_open_at(s, site, line, ready, NULL)};
    }
    picker_end(&picker);
    return count;
}

// Puts the earliest sites first, and returns when all of those are open.
static int64_t find_start(struct play *p, const struct run *run, struct choice *choices,
                          size_t count)
{
    enum { SEARCHES_MAX = 16 };
    if (run->nodes == 1) {
        struct choice *best = choices, first = choices[0];
        for (struct choice *at = choices; at < choices + count; at++)
            best = compare_choices(at, best) < 0 ? at : best;
        choices[0] = *best;
        *best = first;
        return choices[0].start;
    }
    for (unsigned searches = 0; searches < SEARCHES_MAX; searches++) {
        qsort(choices, count, sizeof(*choices), compare_choices);
        int64_t start = choices[run->nodes - 1].start;
        if (!p->survey.has_closures || choices[0].start == start || start == NO_END)
            return start;
        for (struct choice *at = choices; at < choices + count && at->start < start; at++)
            at->start = site_open_at(&p->survey, at->site, run->line, start, NULL);
    }
    return NO_END;
}

static void change_running(struct play *p, const struct run *run, int64_t more)
{
    struct prospect *user = run->share != NULL ? run->share->prospect : NULL;
    const struct want want = run_want(run);
    if (user == NULL)
        return;
    amounts_change(&user->running, &want.size, more);
    find_turn(p, user);
}

// Adds a stay to the site, and drops the stays that have ended by `start`.
static void occupy(struct play *p, struct site *site, const struct run *run, int64_t start)
{
    size_t kept = 0;
    for (size_t i = 0; i < site->stay_count; i++)
        if (site->stays[i].end > start || start == NO_END)
            site->stays[kept++] = site->stays[i];
        else
            change_running(p, site->stays[i].run, -1);
    site->stay_count = kept;
    site_add_stay(
        &p->survey, site,
        &(struct stay){.end = guess_end(p, run, start), .size = run->line->want.size, .run = run});
    change_running(p, run, 1);
    p->taken_until[site->index] = start;
}

static bool is_within_limits(const struct prospect *user)
{
    const struct share *share = user->share;
    struct amounts running = user->running;
    amounts_raise(&running, &share->running);
    return terms_find_excess(&share->in_force, &running,
                             share->running_count + (int64_t)user->played,
                             &user->run->line->want) == 0;
}

static void play_element(struct play *p, struct prospect *user, struct choice *choices)
{
    struct forecast *f = p->forecast;
    struct run *run = user->run;
    struct entry *entry = &f->entries[f->count++];
    *entry = (struct entry){run->number + user->position, f->count, NO_END, true};
    size_t count = find_choices(p, run, choices, &entry->is_next);
    if (count < run->nodes) {
        entry->is_next = true;
        return;
    }
    if (!is_within_limits(user))
        return;
    entry->start = find_start(p, run, choices, count);
    if (run->reservation != NULL && !booking_lets_start(run, entry->start))
        entry->start = NO_END;
    // Until its reservation begins, it is in nobody's way.
    if (run->reservation != NULL && !booking_lets_start(run, p->survey.now))
        return;
    for (size_t i = 0; i < count; i++)
        p->is_wanted[choices[i].site->index] = true;
    for (uint32_t rank = 0; rank < run->nodes; rank++)
        occupy(p, choices[rank].site, run, entry->start);
}

// ---- making it ----

static void find_prospects(struct play *p)
{
    struct forecast *f = p->forecast;
    f->prospects = arena_calloc(f->arena, p->order->shares.count + 1, sizeof(*f->prospects));
    LIST_FOREACH (&p->order->active, struct share, in_active, share) {
        if (share->runs.count == 0)
            continue;
        struct prospect *user = share->prospect = arena_zalloc(f->arena, sizeof(*user));
        *user = (struct prospect){.share = share, .running = share->running};
        f->prospects[f->prospect_count++] = user;
        go_to_run(p, user, run_at(share->runs.first));
        find_turn(p, user);
    }
}

static int compare_entries(const void *left, const void *right)
{
    const struct entry *a = left, *b = right;
    return (a->number > b->number) - (a->number < b->number);
}

static int compare_rests(const void *left, const void *right)
{
    const struct prospect *a = *(struct prospect *const *)left;
    const struct prospect *b = *(struct prospect *const *)right;
    double x = (double)a->rest / a->due, y = (double)b->rest / b->due;
    return x != y ? (x < y ? -1 : 1) : strcmp(a->share->name, b->share->name);
}

static void sum_rests(struct forecast *f)
{
    for (size_t i = 0; i < f->prospect_count; i++) {
        struct prospect *user = f->prospects[i];
        user->due = user->share->due;
        user->rest = user->run != NULL ? (uint64_t)user->share->ready_count - user->played : 0;
        user->run = NULL; // it may be freed
    }
    qsort(f->prospects, f->prospect_count, sizeof(*f->prospects), compare_rests);
    f->rest_sums = arena_calloc(f->arena, f->prospect_count + 1, sizeof(double));
    f->due_sums = arena_calloc(f->arena, f->prospect_count + 1, sizeof(double));
    for (size_t i = 0; i < f->prospect_count; i++) {
        f->rest_sums[i + 1] = f->rest_sums[i] + (double)f->prospects[i]->rest;
        f->due_sums[i + 1] = f->due_sums[i] + f->prospects[i]->due;
    }
}

static struct forecast *make_forecast(struct marathon *m)
{
    struct arena *arena = arena_new(0, 0);
    struct forecast *f = arena_zalloc(arena, sizeof(*f));
    struct play p = {.forecast = f, .order = order_of(m)};
    struct prospect *user;
    f->arena = arena;
    f->serial = ++p.order->last_forecast;
    f->changes = p.order->changes;
    f->nodes_version = nodes_version(m);
    f->made_at = m->now.mono;
    f->entries = arena_calloc(arena, ELEMENTS_MAX, sizeof(*f->entries));
    shares_review(m);
    p.order->verdict_looks = VERDICT_LOOKS_MAX;
    survey_begin(&p.survey, m);
    survey_complete(&p.survey);
    size_t count = p.survey.sites.count + 1;
    struct choice *choices = arena_calloc(p.survey.arena, count, sizeof(*choices));
    p.is_wanted = arena_calloc(p.survey.arena, count, sizeof(*p.is_wanted));
    p.taken_until = arena_calloc(p.survey.arena, count, sizeof(*p.taken_until));
    f->has_all_nodes = true;
    MAP_FOREACH (nodes_all(m), entry)
        f->has_all_nodes &= ((const struct node *)entry->value)->state != NODE_UNREACHABLE;
    guess_stays(&p);
    find_prospects(&p);
    for (int64_t most = f->looks + LOOKS_MAX; f->count < ELEMENTS_MAX && f->looks < most;) {
        if ((user = find_next_user(&p)) == NULL)
            break;
        play_element(&p, user, choices);
        go_on(&p, user);
    }
    qsort(f->entries, f->count, sizeof(*f->entries), compare_entries);
    sum_rests(f);
    f->reason_looks = p.survey.has_closures ? LOOKS_MAX : 0;
    map_free(&p.guesses);
    survey_end(&p.survey);
    return f;
}

void forecast_free(struct order *order)
{
    struct forecast *f = TAKE_PTR(order->forecast);
    if (f == NULL)
        return;
    for (size_t i = 0; i < f->prospect_count; i++)
        f->prospects[i]->share->prospect = NULL;
    map_free(&f->closures);
    arena_free(f->arena);
}

static bool is_fresh(const struct order *order, const struct forecast *f)
{
    int64_t age_ns = order->marathon->now.mono - f->made_at;
    if (f->looks > CHEAP_LOOKS_MAX)
        return age_ns < COSTLY_NS;
    return age_ns < FRESH_NS && f->changes == order->changes &&
           f->nodes_version == nodes_version(order->marathon);
}

static struct forecast *get_forecast(struct marathon *m)
{
    struct order *order = order_of(m);
    if (order->forecast != NULL && !is_fresh(order, order->forecast))
        forecast_free(order);
    if (order->forecast == NULL)
        order->forecast = make_forecast(m);
    return order->forecast;
}

// Returns the first entry of an element with at least that number. It may be the end.
static const struct entry *seek_entry(const struct forecast *f, uint64_t number)
{
    size_t low = 0, high = f->count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (f->entries[middle].number < number)
            low = middle + 1;
        else
            high = middle;
    }
    return &f->entries[low];
}

// ---- places behind the play ----

// Returns how many ready elements of the run come before that one. Queries go through a run in
// order, so it counts on from the last time.
static uint32_t count_ready_before(struct forecast *f, const struct run *run, uint32_t position)
{
    uint64_t changes = order_of(run->marathon)->changes;
    if (f->counted_number != run->number || f->counted_words > position / 64 ||
        f->counted_changes != changes)
        f->counted_words = f->counted = 0;
    f->counted_number = run->number;
    f->counted_changes = changes;
    for (; f->counted_words < position / 64; f->counted_words++)
        f->counted += (uint32_t)__builtin_popcountll(run->ready[f->counted_words]);
    uint64_t below = (UINT64_C(1) << position % 64) - 1;
    return f->counted + (uint32_t)__builtin_popcountll(run->ready[position / 64] & below);
}

static bool has_place(const struct run *run)
{
    return run->line->kind->fit != FIT_NEVER && !share_never_allows(run->share, &run->line->want);
}

// Returns the next or previous run: of anybody in the order of arrival, or else of the same user.
static struct run *find_neighbour(const struct run *run, bool is_later)
{
    if (!run->marathon->options.keeps_arrival_order)
        return run_at(is_later ? run->in_share.next : run->in_share.previous);
    struct tree_node *node = is_later ? run->in_active.next : run->in_active.previous;
    return node != NULL ? CONTAINER_OF(node, struct run, in_active) : NULL;
}

// Returns how many elements wait before the run's. It counts on from the nearest run that it has
// counted before, so a list of all runs costs one pass.
static uint64_t count_ahead(struct forecast *f, const struct run *run)
{
    struct run *at = run_find(run->marathon, run->number), *before;
    while (at->ahead_forecast != f->serial && (before = find_neighbour(at, false)) != NULL)
        at = before;
    uint64_t count = at->ahead_forecast == f->serial ? at->ahead : 0;
    for (;; at = find_neighbour(at, true)) {
        at->ahead = count;
        at->ahead_forecast = f->serial;
        if (at == run)
            return count;
        count += at->line != NULL && !at->is_scavenger && has_place(at) ? at->ready_count : 0;
        f->looks++;
    }
}

// Estimates a position: each other user starts elements in the ratio of her share to this user's.
static uint64_t estimate_place(struct forecast *f, const struct run *run, uint32_t position)
{
    const struct prospect *user = run->share->prospect;
    uint64_t own = count_ahead(f, run) + count_ready_before(f, run, position) + 1;
    if (run->marathon->options.keeps_arrival_order)
        return own > f->count ? own : f->count + 1;
    if (user == NULL) // she is newer than the forecast
        return f->count + own;
    own = own > user->played ? own - user->played : 1;
    double level = (double)own / user->due;
    size_t low = 0, high = f->prospect_count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if ((double)f->prospects[middle]->rest / f->prospects[middle]->due <= level)
            low = middle + 1;
        else
            high = middle;
    }
    double all = f->rest_sums[low] + level * (f->due_sums[f->prospect_count] - f->due_sums[low]);
    return f->count + (uint64_t)fmax(round(all), (double)own);
}

// Whether the run waits for a limit, or behind an earlier run of its user that does.
static bool waits_for_limit(const struct run *run)
{
    const struct want *first = &line_at(run->share->lines.first)->want, *own = &run->line->want;
    if (share_find_excess(run->share, own) != 0)
        return true;
    unsigned excess = share_find_excess(run->share, first);
    if (excess == 0 || share_never_allows(run->share, first))
        return false;
    return excess != 1U << LIMIT_GPUS || own->size.of[ROOM_GPUS] > 0;
}

void forecast_show(const struct run *run, uint32_t position, struct json_writer *w)
{
    if (run->is_scavenger || !(run->ready[position / 64] & UINT64_C(1) << position % 64))
        return;
    struct forecast *f = get_forecast(run->marathon);
    const struct entry *entry = seek_entry(f, run->number + position);
    if (entry == f->entries + f->count || entry->number != run->number + position) {
        if (has_place(run))
            JSON_KEY_U64(w, "place", estimate_place(f, run, position));
        return;
    }
    JSON_KEY_U64(w, "place", entry->place);
    // The simulation ignores quarantines and limits.
    if (entry->start != NO_END && !run->meets_quarantine && !waits_for_limit(run))
        JSON_KEY_I64(w, "expectedStart", entry->start);
}

// ---- reasons ----

// Returns the closure that keeps the run from nodes on which it could otherwise start now, or at
// all.
static enum closure find_closure(struct forecast *f, struct line *line)
{
    struct run *run = line_head(line);
    struct survey s;
    struct picker picker;
    size_t open = 0, free_open = 0, free = 0;
    enum closure any = CLOSURE_NONE, of_free = CLOSURE_NONE, closure;
    survey_begin(&s, run->marathon);
    survey_add_nodes(&s);
    f->reason_looks -= 4 * (int64_t)s.sites.count + 20;
    picker_begin(&picker, run);
    MAP_FOREACH (&s.sites, entry) {
        struct site *site = entry->value;
        struct amounts room = site_room(&s, site, run->role, false);
        if (!amounts_hold(&room, &line->want.size) || !picker_suits(&picker, site->node))
            continue;
        room = amounts_rest(room, node_by_runs(site->node));
        bool is_free = amounts_hold(&room, &line->want.size);
        site_open_at(&s, site, line, s.now, &closure);
        open += closure == CLOSURE_NONE;
        free += is_free;
        free_open += is_free && closure == CLOSURE_NONE;
        any = closure != CLOSURE_NONE ? closure : any;
        of_free = closure != CLOSURE_NONE && is_free ? closure : of_free;
    }
    picker_end(&picker);
    survey_end(&s);
    if (open < run->nodes)
        return any;
    return free >= run->nodes && free_open < run->nodes ? of_free : CLOSURE_NONE;
}

static enum closure get_closure(struct forecast *f, struct line *line)
{
    char key[48];
    text_format(key, sizeof(key), "%llu %lld", (unsigned long long)line->kind->serial,
                (long long)line->want.length_ms);
    intptr_t known = (intptr_t)map_get(&f->closures, key);
    if (known > 0 || f->reason_looks <= 0)
        return known > 0 ? (enum closure)(known - 1) : CLOSURE_NONE;
    enum closure closure = find_closure(f, line);
    map_put(&f->closures, key, (void *)(intptr_t)(closure + 1));
    return closure;
}

static bool is_next(const struct forecast *f, const struct run *run)
{
    const struct entry *entry = seek_entry(f, run->number);
    if (entry == f->entries + f->count || entry->number >= run->number + run->indices.count)
        return false;
    return entry->is_next;
}

static const char *find_failed_node(const struct run *run)
{
    AUTO_FREE char *app_id = run_app_id(run);
    return quarantine_find_failed_node(run->marathon, app_id);
}

static const char *find_queued_reason(const struct run *run)
{
    struct forecast *f = get_forecast(run->marathon);
    if (run->reservation != NULL && !booking_lets_start(run, marathon_now_ms(run->marathon)))
        return "Reservation";
    if (run->app != NULL && volumes_hinder(run->marathon, &run->app->current))
        return "Volume";
    enum fit fit = line_find_fit(run->line);
    if (fit != FIT_IN_TIME && share_forbids_nodes(run))
        return "UserLimit";
    if (fit == FIT_NEVER)
        return "NeverFits";
    if (waits_for_limit(run))
        return "UserLimit";
    if (fit == FIT_CLOSED)
        return "Maintenance";
    if (run->meets_quarantine)
        return find_failed_node(run) != NULL ? "NodeCannotStart" : "NodeResting";
    if (fit == FIT_NOT_NOW)
        return "Resources";
    enum closure closure = get_closure(f, run->line);
    if (closure != CLOSURE_NONE)
        return closure == CLOSURE_MAINTENANCE ? "Maintenance" : "Reservation";
    return run->is_scavenger || is_next(f, run) ? "Resources" : "Priority";
}

const char *forecast_reason(const struct run *run, uint32_t position)
{
    const char *own = run_reason(run, position);
    return own != NULL ? own : find_queued_reason(run);
}

static const char *explain_limit(const struct run *run, struct arena *arena)
{
    const struct line *first = line_at(run->share->lines.first);
    unsigned excess = 0;
    const struct account *account = accounts_find_too_small(run->share, &run->line->want, &excess);
    if (account != NULL)
        return arena_printf(arena,
                            "It needs more than the %s that the account '%s' may have in all",
                            terms_tell_excess(&account->terms, excess, arena), account->name);
    account = accounts_find_excess(run->share, NULL, &run->line->want, &excess);
    if (account != NULL)
        return arena_printf(arena, "The users of the account '%s' are at their common limit of %s",
                            account->name, terms_tell_excess(&account->terms, excess, arena));
    excess = share_find_excess(run->share, &run->line->want);
    if (excess != 0)
        return arena_printf(arena, "The limit of the user '%s' is %s", run->user,
                            terms_tell_excess(&run->share->in_force, excess, arena));
    if (!waits_for_limit(run))
        return NULL;
    return arena_printf(arena, "It waits behind job %llu, which is at that limit",
                        (unsigned long long)line_head(first)->number);
}

// Whether apps or other frameworks block the run. That is certain only if no node is lost.
static bool is_held_by_apps(const struct run *run)
{
    if (line_find_fit(run->line) != FIT_NOT_NOW)
        return false;
    struct forecast *f = get_forecast(run->marathon);
    return f->has_all_nodes && nodes_are_known(run->marathon);
}

const char *forecast_explain(const struct run *run, struct arena *arena, unsigned *ret_code)
{
    const char *reason = find_queued_reason(run);
    *ret_code = CODE_WAITS_FOR;
    if (strcmp(reason, "UserLimit") == 0)
        return explain_limit(run, arena);
    if (strcmp(reason, "NodeCannotStart") == 0)
        return arena_printf(arena, "The node %s has failed to start it", find_failed_node(run));
    if (strcmp(reason, "Resources") != 0 || !is_held_by_apps(run))
        return NULL;
    *ret_code = CODE_HELD_BY_APPS;
    return "Apps or other frameworks hold what it needs, so it will not start when other jobs end";
}
