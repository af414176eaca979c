// SPDX-License-Identifier: Apache-2.0
//
// Computes what a node can give to a waiting run, and when. Tasks of apps and other frameworks
// count as endless. A run's task ends at its limit. Without a limit, or past it, we guess its end.

#include <stdlib.h>

#include "marathon/agents/closing.h"
#include "marathon/batch/jobs/run_partition.h"
#include "marathon/batch/queue/round.h"
#include "marathon/instances/queue.h"
#include "marathon/placement/eligible.h"
#include "marathon/placement/headroom.h"
#include "marathon/placement/pack.h"
#include "model/gpu_share.h"

#define VERDICT_NS                                                                                 \
    (5 * NS_PER_S) // the tasks of apps come and go without a new version of the nodes

#define UNTOLD_MS 5000 // a task that has run for longer tells of its end before its room is offered

// Against windows and reservations, a run without a limit counts as so long, and not as endless.
#define UNLIMITED_MS DAY_MS

// ---- the survey ----

void survey_begin(struct survey *s, struct marathon *m)
{
    *s = (struct survey){.marathon = m,
                         .arena = arena_new(0, 0),
                         .now = marathon_now_ms(m),
                         .edge = NO_END,
                         .lapse = NO_END};
}

void survey_end(struct survey *s)
{
    map_free(&s->sites);
    arena_free(s->arena);
}

static void set_window(struct survey *s, struct site *site, int64_t start, int64_t end)
{
    const struct marathon_options *options = &s->marathon->options;
    site->window_end = 0;
    if (end <= s->now || !options->heeds_maintenance || options->keeps_arrival_order)
        return;
    site->window_start = start;
    site->window_end = end < NODE_NO_END ? end : NO_END;
    s->has_closures = true;
    s->edge = site->window_end < s->edge ? site->window_end : s->edge;
}

static struct site *add_site(struct survey *s, const struct node *node)
{
    struct site *site = arena_zalloc(s->arena, sizeof(*site));
    site->node = node;
    site->index = s->sites.count;
    site->promised_at = NO_END;
    site->bookings = bookings_of_node(order_of(s->marathon), node, s->arena, &site->booking_count);
    s->has_closures = s->has_closures || site->booking_count > 0;
    set_window(s, site, node->window_start, node->window_end);
    map_add_borrowed(&s->sites, node->id, site);
    return site;
}

// Adds an offer to its site. The offer's facts win, since it is newer than the list of nodes.
struct site *survey_add_offer(struct survey *s, const struct offer *o)
{
    struct site *site = map_get(&s->sites, o->node->id);
    if (site == NULL)
        site = add_site(s, o->node->entry->node != NULL ? o->node->entry->node : o->node);
    set_window(s, site, o->node->window_start, o->node->window_end);
    const char *role = WIRE_GET(o->offer->allocation_info, role);
    if (!text_is_equal(s->last_role, role))
        s->last_role = role;
    site->offered_role = s->last_role;
    return site;
}

int64_t want_end(const struct want *want, int64_t start)
{
    return want->length_ms > 0 ? time_add(start, want->length_ms) : NO_END;
}

// A task that has outlived its assumed length is taken to last as long again as it has run.
struct stay stay_of_run(const struct survey *s, const struct run *run, int64_t started_at)
{
    const struct want want = run_want(run);
    int64_t start = started_at != 0 ? started_at : s->now;
    struct stay stay = {
        .end = time_add(start, want_planned_length(&want)),
        .size = want.size,
        .run = run,
        .started_at = started_at,
        .is_assumed = want.length_ms == 0,
    };
    if (stay.is_assumed && stay.end <= s->now)
        stay.end = s->now + (s->now - start);
    return stay;
}

void site_add_stay(struct survey *s, struct site *site, const struct stay *stay)
{
    if (site->stay_count == site->stay_capacity) {
        site->stay_capacity = 2 * site->stay_capacity + 4;
        struct stay *more = arena_alloc(s->arena, site->stay_capacity * sizeof(*more));
        if (site->stay_count > 0)
            memcpy(more, site->stays, site->stay_count * sizeof(*more));
        site->stays = more;
    }
    site->stays[site->stay_count] = *stay;
    if (stay->run->is_exclusive && site->node->total.of[ROOM_CPUS] > stay->size.of[ROOM_CPUS])
        site->stays[site->stay_count].size.of[ROOM_CPUS] = site->node->total.of[ROOM_CPUS];
    site->stay_count++;
    site->is_sorted = false;
}

// Judges a stay whose end has passed, as when an old agent cannot end a task.
static void judge_late(struct survey *s, struct stay *stay)
{
    int64_t due = stay->end;
    // A new limit may lie in the past, and a new service has yet to hear what has ended.
    int64_t told = stay->run->limit_told_at;
    if (told != 0 && time_add(told, stay->run->overtime_s * 1000) > due)
        due = time_add(told, stay->run->overtime_s * 1000);
    if (s->marathon->loaded_at > due)
        due = s->marathon->loaded_at;
    int64_t lapse = time_add(due, LAPSE_MS);
    if (s->now < lapse) {
        stay->end = s->now + 1;
        s->lapse = lapse < s->lapse ? lapse : s->lapse;
        return;
    }
    stay->end = s->now + (s->now - due > BRIEF_MS ? s->now - due : BRIEF_MS);
    stay->is_assumed = stay->is_lapsed = true;
}

static void hold_shared_gpu(struct site *site, struct stay *stay, int64_t id)
{
    stay->shared_gpu = id;
    stay->size.of[ROOM_GPUS] = GPU_WHOLE;
    for (size_t i = 0; i < site->stay_count; i++) {
        struct stay *other = &site->stays[i];
        if (other->shared_gpu == id && other->size.of[ROOM_GPUS] > 0)
            (other->end < stay->end ? other : stay)->size.of[ROOM_GPUS] = 0;
    }
}

static void add_instance(struct survey *s, struct site *site, const struct instance *i)
{
    struct stay stay = stay_of_run(s, run_of(i->app), i->started_at);
    if (stay.run->is_scavenger && s->omits_scavengers)
        return;
    if (stay.run->is_scavenger) { // it is preempted when need be
        stay.end = s->now + stay.run->given->yield_seconds * 1000 + 1;
        stay.is_assumed = false;
    }
    if (i->is_killing && instance_kill_end(i) < (stay.is_assumed ? NO_END : stay.end)) {
        stay.end = instance_kill_end(i);
        stay.is_assumed = false;
    }
    if (stay.end <= s->now)
        judge_late(s, &stay);
    if (i->shared_gpu != 0)
        hold_shared_gpu(site, &stay, i->shared_gpu);
    site_add_stay(s, site, &stay);
}

// Adds the site's tasks and holds as stays. An element counts as running while it has a hold.
static void add_stays(struct survey *s, struct site *site)
{
    struct node_entry *entry = site->node->entry;
    if (site->has_stays)
        return;
    site->has_stays = true;
    LIST_FOREACH (&entry->tasks, struct instance, on_node, i)
        if (i->app->owner == &runs_owner)
            add_instance(s, site, i);
    LIST_FOREACH (&entry->holds, struct hold_part, on_node, part) {
        const struct run *run =
            part->hold->run != 0 ? run_find(s->marathon, part->hold->run) : NULL;
        if (run == NULL || run->share == NULL)
            continue;
        const struct stay stay = stay_of_run(s, run, 0);
        site_add_stay(s, site, &stay);
    }
}

void survey_add_nodes(struct survey *s)
{
    MAP_FOREACH (nodes_all(s->marathon), entry)
        if (node_state_of(s->marathon, entry->value) == NODE_ACTIVE &&
            !map_has(&s->sites, entry->key))
            add_site(s, entry->value);
}

void survey_complete(struct survey *s)
{
    if (s->is_whole)
        return;
    s->is_whole = true;
    survey_add_nodes(s);
    MAP_FOREACH (&s->sites, entry)
        add_stays(s, entry->value);
}

static int compare_ids(const void *left, const void *right)
{
    return strcmp((*(struct site *const *)left)->node->id,
                  (*(struct site *const *)right)->node->id);
}

void survey_order_ids(struct survey *s)
{
    if (s->has_id_places)
        return;
    s->has_id_places = true;
    survey_complete(s);
    AUTO_FREE struct site **sites = mem_calloc(s->sites.count + 1, sizeof(*sites));
    MAP_FOREACH (&s->sites, entry)
        sites[((struct site *)entry->value)->index] = entry->value;
    qsort(sites, s->sites.count, sizeof(*sites), compare_ids);
    for (size_t i = 0; i < s->sites.count; i++)
        sites[i]->id_place = i;
}

// ---- room ----

bool site_keeps_apart(const struct site *site, const char *other, const char *role)
{
    if (site->node->pool_count < 2 || strcmp(other, role) == 0)
        return false;
    return node_most(site->node, other).of[ROOM_CPUS] > node_most(site->node, role).of[ROOM_CPUS];
}

struct amounts site_left_at(const struct site *site, const char *role, struct amounts room,
                            int64_t time)
{
    for (const struct stay *at = site->stays; at != site_stays_end(site); at++)
        if (at->end > time && !site_keeps_apart(site, at->run->role, role))
            amounts_change(&room, &at->size, -1);
    return room;
}

static struct amounts find_room_for_runs(const struct node *node, const char *role)
{
    return amounts_rest(node_room(node, role), node_held_for_apps(node->entry));
}

struct amounts site_need(const struct site *site, const struct line *line)
{
    struct amounts need = line->want.size;
    if (!line->kind->takes_headroom &&
        !(line->share->is_shadow && line_head(line)->may_borrow_headroom))
        for (size_t kind = 0; kind < ROOM_KINDS; kind++)
            need.of[kind] += need.of[kind] > 0 ? site->node->entry->headroom.of[kind] : 0;
    if (line->want.is_exclusive) {
        int64_t all = find_room_for_runs(site->node, line->scope->role).of[ROOM_CPUS];
        need.of[ROOM_CPUS] = all > need.of[ROOM_CPUS] ? all : need.of[ROOM_CPUS];
    }
    return need;
}

struct amounts site_room(const struct survey *s, struct site *site, const char *role,
                         bool by_offers)
{
    if (!by_offers && text_is_equal(site->room_role, role))
        return site->room;
    if (closing_is_drained(s->marathon, site->node->id))
        return (struct amounts){0};
    if (by_offers) {
        struct amounts room = site->offered, taken = {0};
        taken = site_left_at(site, role, taken, s->now);
        amounts_change(&room, &taken, -1);
        return room;
    }
    site->room_role = role;
    site->room = find_room_for_runs(site->node, role);
    return site->room;
}

bool site_holds(const struct site *site, const char *role, const struct amounts *left,
                const struct amounts *size)
{
    if (!amounts_hold(left, size))
        return false;
    if (left->of[ROOM_GPUS] <= 0 || size->of[ROOM_GPUS] > 0)
        return true;
    const struct amounts most = node_most(site->node, role);
    const struct amounts need = pack_find_need(site->node, &most, left->of[ROOM_GPUS], size);
    return amounts_hold(left, &need);
}

// Also true if the offers suffice, since the master may offer a task's room before its end is told.
bool site_is_free(const struct site *site, const char *role, struct amounts left,
                  const struct amounts *size)
{
    if (site_holds(site, role, &left, size))
        return true;
    if (site->offered_role != NULL && strcmp(site->offered_role, role) != 0)
        return false;
    return site_holds(site, role, &site->offered, size);
}

// Returns the stay that was last reported as running, before that one or at the same time.
static const struct stay *find_newest(const struct site *site, const struct stay *before)
{
    const struct stay *found = NULL;
    for (const struct stay *at = site->stays; at != site_stays_end(site); at++) {
        if (before != NULL && at->started_at > before->started_at)
            continue;
        if (before != NULL && at->started_at == before->started_at && at <= before)
            continue;
        if (at->started_at != 0 && (found == NULL || at->started_at > found->started_at))
            found = at;
    }
    return found;
}

static bool has_ended_stays(const struct site *site, int64_t ended_cpus)
{
    int64_t held =
        node_by_runs(site->node).of[ROOM_CPUS] + node_others(site->node, "*").of[ROOM_CPUS];
    return held + site->offered.of[ROOM_CPUS] - ended_cpus > site->node->total.of[ROOM_CPUS];
}

// The end of a very short task is told only after its start was acknowledged, but its room is
// offered at once. If it still counted, its user would lose each such slot to users with longer
// tasks. The tasks that have started last are the ones that have ended.
void survey_find_ended(struct survey *s)
{
    MAP_FOREACH (&s->sites, entry) {
        struct site *site = entry->value;
        if (has_ended_stays(site, 0))
            add_stays(s, site);
        const struct stay *stay = NULL;
        for (int64_t cpus = 0; has_ended_stays(site, cpus); cpus += stay->size.of[ROOM_CPUS]) {
            stay = find_newest(site, stay);
            if (stay == NULL || s->now - stay->started_at > UNTOLD_MS)
                break;
            share_count_ended(order_of(s->marathon), stay->run->share, &stay->size);
        }
    }
}

static int compare_stays(const void *left, const void *right)
{
    const struct stay *a = left, *b = right;
    if (a->end != b->end)
        return a->end < b->end ? -1 : 1;
    if (a->started_at != b->started_at) // 0 is the latest
        return (uint64_t)a->started_at - 1 < (uint64_t)b->started_at - 1 ? -1 : 1;
    return run_compare_numbers(a->run, b->run);
}

int64_t site_ready_at(const struct survey *s, struct site *site, const char *role,
                      struct amounts room, const struct amounts *size)
{
    struct amounts left = site_left_at(site, role, room, s->now);
    if (site_is_free(site, role, left, size))
        return s->now;
    if (!site->is_sorted && site->stay_count > 1)
        qsort(site->stays, site->stay_count, sizeof(*site->stays), compare_stays);
    site->is_sorted = true;
    for (const struct stay *at = site->stays; at != site_stays_end(site); at++) {
        if (!site_keeps_apart(site, at->run->role, role))
            amounts_change(&left, &at->size, 1);
        if (site_holds(site, role, &left, size))
            return at->end;
    }
    return NO_END;
}

// ---- windows and reservations ----

int64_t want_length_for_closures(const struct want *want)
{
    return want->length_ms > 0 ? want->length_ms : UNLIMITED_MS;
}

static int64_t find_closing(const struct survey *s, const struct site *site)
{
    return site->window_start - s->marathon->options.draining_ns / NS_PER_MS;
}

int64_t site_open_for(const struct survey *s, const struct site *site, const struct booking *own)
{
    int64_t until = NO_END;
    bool has_own = false;
    if (s->now < site->window_end)
        until = s->now < find_closing(s, site) ? site->window_start : s->now;
    for (size_t i = 0; i < site->booking_count; i++) {
        const Marathon__QueueReservation *given = site->bookings[i]->given;
        if (site->bookings[i] == own)
            has_own = given->start <= s->now;
        else if (s->now < given->end && given->start < until)
            until = given->start;
    }
    return own == NULL || has_own ? until - s->now : 0;
}

// Returns when the first closure that is in the way ends, or `start` if there is none.
static int64_t skip_closure(const struct survey *s, const struct site *site,
                            const struct line *line, int64_t start, enum closure *ret_closure)
{
    const char *own = line->want.names_reservation ? line->scope->reservation : NULL;
    int64_t end = time_add(start, want_length_for_closures(&line->want));
    *ret_closure = CLOSURE_MAINTENANCE;
    if (start < site->window_end && (end > site->window_start || start >= find_closing(s, site)))
        return site->window_end;
    *ret_closure = CLOSURE_RESERVATION;
    for (size_t i = 0; i < site->booking_count; i++) {
        const Marathon__QueueReservation *given = site->bookings[i]->given;
        if (!text_is_equal(site->bookings[i]->name, own) && start < given->end &&
            end > given->start)
            return given->end;
    }
    *ret_closure = CLOSURE_NONE;
    return start;
}

static const struct booking *find_own_booking(const struct site *site, const struct line *line)
{
    for (size_t i = 0; i < site->booking_count; i++)
        if (strcmp(site->bookings[i]->name, line->scope->reservation) == 0)
            return site->bookings[i];
    return NULL;
}

int64_t site_open_at(const struct survey *s, const struct site *site, const struct line *line,
                     int64_t from, enum closure *ret_first)
{
    const struct booking *own = line->want.names_reservation ? find_own_booking(site, line) : NULL;
    enum closure first = CLOSURE_NONE, closure;
    if (line->want.names_reservation && own == NULL)
        from = NO_END;
    if (own != NULL && from < own->given->start)
        from = own->given->start;
    while (from != NO_END) {
        from = skip_closure(s, site, line, from, &closure);
        first = first != CLOSURE_NONE ? first : closure;
        if (closure == CLOSURE_NONE)
            break;
    }
    if (ret_first != NULL)
        *ret_first = first;
    if (own != NULL && time_add(from, line->want.length_ms + 1) > own->given->end)
        return NO_END;
    return from;
}

// ---- constraints ----

void picker_begin(struct picker *p, struct run *run)
{
    static const struct spec none = {.instances = 1};
    *p = (struct picker){.run = run, .spec = &none};
    if (!run->has_constraints)
        return;
    if (run->app == NULL)
        run_touch(run); // so that it drops its app again, unless it is a head
    p->spec = &run_app(run)->current.spec;
    if (run->counts_tasks)
        p->tallies = mem_calloc(p->spec->constraint_count + 1, sizeof(*p->tallies));
}

void picker_end(struct picker *p)
{
    for (size_t i = 0; p->tallies != NULL && i < p->spec->constraint_count; i++)
        tally_free(&p->tallies[i]);
    mem_free(p->tallies);
}

bool picker_suits(const struct picker *p, const struct node *node)
{
    const struct marathon *m = p->run->marathon;
    if (p->run->reservation != NULL && !booking_has_node(order_of(m), p->run->reservation, node))
        return false;
    if (!p->run->has_constraints && !run_partition_has(p->run, node)) // its spec is not read
        return false;
    const struct applicant applicant = {m, p->spec, .is_job = true, .ignores_closing = true};
    return node_eligible(&applicant, node) == WHY_NOT && share_allows_node(p->run, node);
}

// Skips GROUP_BY, whose verdict on a node depends on the order in which nodes are picked.
bool picker_take(struct picker *p, const struct node *node)
{
    for (size_t i = 0; p->tallies != NULL && i < p->spec->constraint_count; i++) {
        const struct constraint *c = &p->spec->constraints[i];
        if (c->op != CONSTRAINT_GROUP_BY &&
            !node_is_allowed(p->run->marathon, c, &p->tallies[i], node, p->spec->instances))
            return false;
    }
    for (size_t i = 0; p->tallies != NULL && i < p->spec->constraint_count; i++) {
        const char *value = node_value_of(node, p->spec->constraints[i].field);
        if (value != NULL)
            tally_add(&p->tallies[i], value);
    }
    return true;
}

// ---- whether a run can fit ----

// Returns whether the node could take a task, if all that `fit` allows were out of its way.
static bool could_take(const struct run *run, const struct amounts *size, const struct node *node,
                       enum fit fit)
{
    struct amounts room = node_most(node, run->role);
    if (!amounts_hold(&room, size) && !amounts_are_zero(node->total))
        return false;
    if (run->reservation != NULL &&
        !booking_has_node(order_of(run->marathon), run->reservation, node))
        return false;
    enum node_state state = node_state_of(run->marathon, node);
    if (fit == FIT_IN_TIME && state != NODE_ACTIVE)
        return false;
    if (fit == FIT_NOT_NOW && state != NODE_ACTIVE && state != NODE_UNREACHABLE)
        return false;
    if (fit == FIT_IN_TIME)
        room = find_room_for_runs(node, run->role);
    if (fit != FIT_IN_TIME && amounts_are_zero(node->total))
        return !node->is_lost; // its size is not known, as after a failover
    return amounts_hold(&room, size);
}

// What a verdict takes as used, beside the tasks of others.
enum beside { BESIDE_NOTHING, BESIDE_FAILED_GPUS, BESIDE_HEADROOM };

static bool has_enough_nodes_with(struct run *run, enum fit fit, enum beside beside)
{
    struct order *order = order_of(run->marathon);
    const struct want want = run_want(run);
    struct picker p;
    size_t count = 0;
    picker_begin(&p, run);
    MAP_FOREACH (nodes_all(run->marathon), entry) {
        if (count == run->nodes)
            break;
        order->verdict_looks -= order->verdict_looks > 0;
        struct amounts size = want.size;
        const struct node *node = entry->value;
        if (beside == BESIDE_FAILED_GPUS)
            size.of[ROOM_GPUS] += node->withheld_gpus;
        for (size_t kind = 0; beside == BESIDE_HEADROOM && kind < ROOM_KINDS; kind++)
            size.of[kind] += size.of[kind] > 0 ? node->entry->headroom.of[kind] : 0;
        if (could_take(run, &size, entry->value, fit) && picker_suits(&p, entry->value))
            count += picker_take(&p, entry->value);
    }
    picker_end(&p);
    return count == run->nodes;
}

static bool has_enough_nodes(struct run *run, enum fit fit)
{
    return has_enough_nodes_with(run, fit, BESIDE_NOTHING);
}

enum fit run_find_fit(struct run *run)
{
    if (has_enough_nodes(run, FIT_IN_TIME))
        return FIT_IN_TIME;
    if (!nodes_are_known(run->marathon))
        return FIT_NOT_NOW;
    if (!has_enough_nodes(run, FIT_CLOSED))
        return FIT_NEVER;
    return has_enough_nodes(run, FIT_NOT_NOW) ? FIT_NOT_NOW : FIT_CLOSED;
}

static bool is_fresh(const struct order *order, const struct kind *kind)
{
    const struct marathon *m = order->marathon;
    if (kind->fit == FIT_UNKNOWN || kind->settings_version != order->settings_version)
        return false;
    if (kind->nodes_version != nodes_version(m))
        return false;
    return kind->fit == FIT_NEVER || m->now.mono - kind->judged_at < VERDICT_NS;
}

void line_renew_fit(struct line *line)
{
    line->kind->judged_at -= VERDICT_NS;
    line_find_fit(line);
}

bool kind_is_interrupted(const struct kind *kind, int64_t now_mono)
{
    return kind->interrupted_at != 0 && now_mono - kind->interrupted_at < INTERRUPTION_NS;
}

// Whether the run fits only with failed GPUs. No plan keeps other GPUs idle for their repair.
static bool needs_failed_gpus(struct run *run)
{
    return run->gpus > 0 && !has_enough_nodes_with(run, FIT_NOT_NOW, BESIDE_FAILED_GPUS);
}

static enum fit judge_kind(struct line *line)
{
    enum { LOOKS_PER_APP = 200 }; // reading a definition costs about as much
    struct order *order = line->scope->order;
    struct kind *kind = line->kind;
    if (order->verdict_looks == 0 || is_fresh(order, kind))
        return kind->fit;
    struct run *run = line_head(line);
    size_t cost = run->has_constraints && run->app == NULL ? LOOKS_PER_APP : 1;
    order->verdict_looks -= order->verdict_looks < cost ? order->verdict_looks : cost;
    enum fit fit = run_find_fit(run);
    if (fit != FIT_NOT_NOW)
        kind->interrupted_at = 0;
    else if (kind->fit == FIT_IN_TIME && !needs_failed_gpus(run))
        kind->interrupted_at = run->marathon->now.mono;
    bool takes_headroom = fit == FIT_IN_TIME && headroom_exists(run->marathon) &&
                          !has_enough_nodes_with(run, FIT_IN_TIME, BESIDE_HEADROOM);
    if (takes_headroom && !kind->takes_headroom)
        queue_want_offers(run->marathon);
    kind->takes_headroom = takes_headroom;
    kind->fit = fit;
    kind->nodes_version = nodes_version(run->marathon);
    kind->settings_version = order->settings_version;
    kind->judged_at = run->marathon->now.mono;
    return kind->fit;
}

enum fit line_find_fit(struct line *line)
{
    enum fit fit = judge_kind(line);
    // Such a line must get no plan, which would keep a GPU that its user's limit forbids.
    return fit == FIT_IN_TIME && line_must_join(line) ? FIT_UNKNOWN : fit;
}
