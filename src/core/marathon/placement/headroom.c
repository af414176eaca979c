// SPDX-License-Identifier: Apache-2.0

#include "marathon/placement/headroom.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "marathon/agents/nodes.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/holding.h"
#include "marathon/instances/queue.h"
#include "marathon/placement/eligible.h"
#include "marathon/placement/holds.h"
#include "marathon/placement/vacancy.h"
#include "model/app_command.h"
#include "model/value.h"

#define PAUSE_NS NS_PER_S // between two drafts that no job waits for
// A part shrinks only after this delay, or jobs would take its room during a crash or an update.
#define KEEP_NS (60 * NS_PER_S)
#define PAUSE_NS_PER_LOOK INT64_C(20000)

enum {
    STEP_LOOKS = 20000, // at nodes and instances
    CRON_CPUS_MAX = 1,
    CRON_MEM_MB_MAX = 2048,
    CANDIDATES_MAX = 200, // nodes among which a new part is chosen
};

// The order in which the cases get room, which matters at the cap.
enum stage { STAGE_FAILURES, STAGE_UPDATES, STAGE_BOUND_APPS, STAGES };

// The headroom of one node in a draft.
struct part {
    struct node_entry *entry;
    struct amounts size;
    struct amounts used; // by the case with that number
    uint64_t used_in;
};

struct draft {
    struct marathon *marathon;
    struct arena *arena;
    uint64_t swept_count; // The entries are valid while the fleet has this count.
    uint64_t list_count;
    struct node_entry **entries;
    size_t count, next;   // `next` goes through the entries once for each stage
    struct map parts;     // agent id -> struct part
    struct map searched;  // ids of apps
    struct amounts spare; // below the cap
    uint64_t case_number;
    int64_t looks;
};

struct headroom {
    struct draft *draft;                 // NULL: none is under way
    struct map nodes;                    // the ids of those with a part
    struct map cron_jobs;                // id -> struct cron_job: those with a schedule
    uint64_t nodes_version, app_changes; // when the last draft began
    bool is_short;                       // jobs were in the way of some part
    bool is_known;                       // a draft was made from the master's list of nodes
    int64_t shrink_at; // monotonic: some part is larger than its draft until then; or 0
    int64_t last_looks, next_at;
    struct timer timer; // only makes a step due
};

struct amounts headroom_find_command_size(struct amounts size)
{
    amounts_raise(
        &size, &(struct amounts){.of = {[ROOM_CPUS] = scalar_from_double(APP_COMMAND_CPUS_MIN),
                                        [ROOM_MEM] = scalar_from_double(APP_COMMAND_MEM_MB_MIN)}});
    return size;
}

// ---- one task of a case ----

// A task that some case must be able to start.
struct need {
    const char *id; // of its app or cron job
    struct applicant applicant;
    struct amounts size;
    const struct node_entry *failed; // NULL: all nodes work
    struct node_entry *only;         // NULL: it may run on any eligible node
};

static bool needs_own_node(const struct spec *spec)
{
    for (size_t at = 0; at < spec->constraint_count; at++)
        if (spec->constraints[at].op == CONSTRAINT_UNIQUE)
            return true;
    for (size_t at = 0; at < spec->port_count; at++)
        if (spec->ports[at].host_port > 0)
            return true;
    return false;
}

static bool may_use(struct draft *d, const struct need *need, struct node_entry *entry)
{
    d->looks++;
    bool is_away = !list_is_empty(&entry->absent) && list_is_empty(&entry->offers);
    if (entry == need->failed || is_away || !node_takes_tasks(d->marathon, entry->node) ||
        node_eligible(&need->applicant, entry->node) != WHY_NOT)
        return false;
    if (need->failed != NULL && needs_own_node(need->applicant.spec))
        LIST_FOREACH (&entry->tasks, struct instance, on_node, i)
            if (i->app->id == need->id)
                return false;
    return true;
}

// Returns what the part lacks for the task, beside the others of the present case.
static struct amounts find_growth(const struct draft *d, const struct part *part,
                                  const struct need *need)
{
    if (part == NULL)
        return need->size;
    bool is_used = part->used_in == d->case_number;
    return amounts_rest(need->size, is_used ? amounts_rest(part->size, part->used) : part->size);
}

// Returns the largest fraction that `some` is of `whole`.
static double find_fraction(struct amounts some, struct amounts whole)
{
    double most = 0;
    for (size_t kind = 0; kind < ROOM_KINDS; kind++)
        if (whole.of[kind] > 0)
            most = fmax(most, (double)some.of[kind] / (double)whole.of[kind]);
    return most;
}

// Returns the node's free room. After a reboot, its offer arrives before its tasks' ends do.
static struct amounts find_free(const struct node_entry *entry, const char *role)
{
    struct amounts free = amounts_rest(node_offered(entry, NULL), entry->untold);
    if (entry->node != NULL) {
        const struct amounts unused = amounts_sum(node_unused(entry->node, role), entry->lent);
        amounts_raise(&free, &unused);
    }
    return amounts_rest(free, node_held_for_apps(entry));
}

struct choice {
    struct node_entry *entry;
    double lack;   // of the task: what jobs still hold
    double growth; // of the task: what the headroom grows by
};

// Prefers free room, then nodes that have headroom already, and then nodes that have apps.
static bool is_better(const struct choice *a, const struct choice *b)
{
    if (a->lack != b->lack)
        return a->lack < b->lack;
    if (a->growth != b->growth)
        return a->growth < b->growth;
    if (amounts_are_zero(a->entry->headroom) != amounts_are_zero(b->entry->headroom))
        return amounts_are_zero(b->entry->headroom);
    if ((a->entry->app_count > 0) != (b->entry->app_count > 0))
        return a->entry->app_count > 0;
    return strcmp(a->entry->id, b->entry->id) < 0;
}

// Returns whether the node could have room for the task.
static bool consider(struct draft *d, const struct need *need, struct node_entry *entry,
                     struct choice *best)
{
    const struct spec *spec = need->applicant.spec;
    const struct part *part = map_get(&d->parts, entry->id);
    const struct amounts growth = find_growth(d, part, need);
    const struct amounts whole = part != NULL ? amounts_sum(part->size, growth) : growth;
    d->looks++;
    if (entry->node == NULL || !amounts_hold(&d->spare, &growth))
        return false;
    const struct amounts room = vacancy_find_room(entry->node, spec);
    if (!amounts_hold(&room, &whole) || !may_use(d, need, entry))
        return false;
    const struct amounts lack = amounts_rest(whole, find_free(entry, spec->role));
    const struct choice choice = {entry, find_fraction(lack, need->size),
                                  find_fraction(growth, need->size)};
    if (best->entry == NULL || is_better(&choice, best))
        *best = choice;
    return true;
}

static struct node_entry *choose_node(struct draft *d, const struct need *need)
{
    struct choice best = {0};
    size_t count = 0;
    if (need->only != NULL)
        return consider(d, need, need->only, &best) ? need->only : NULL;
    MAP_FOREACH (&d->parts, at) {
        count += consider(d, need, ((struct part *)at->value)->entry, &best);
        if (best.entry != NULL && best.growth == 0)
            return best.entry;
        if (count == CANDIDATES_MAX)
            break;
    }
    if (!amounts_hold(&d->spare, &need->size))
        return best.entry;
    count = 0;
    MAP_FOREACH (&d->marathon->headroom->nodes, at) {
        struct node_entry *entry = node_table_find(d->marathon, at->key);
        if (entry != NULL && consider(d, need, entry, &best) && ++count == CANDIDATES_MAX)
            break;
    }
    // A large cluster is searched only once for an app that few nodes suit.
    if (map_has(&d->searched, need->id))
        return best.entry;
    count = 0;
    for (size_t at = 0; at < d->count; at++) {
        // Beyond so many, only a node with an offer can be better.
        if (count < CANDIDATES_MAX || !list_is_empty(&d->entries[at]->offers))
            count += consider(d, need, d->entries[at], &best);
        else if (best.lack == 0)
            break;
    }
    if (count < CANDIDATES_MAX && d->count > 10 * (size_t)CANDIDATES_MAX)
        map_put(&d->searched, need->id, d);
    return best.entry;
}

static void make_room(struct draft *d, const struct need *need)
{
    struct node_entry *entry = choose_node(d, need);
    if (entry == NULL)
        return;
    struct part *part = map_get(&d->parts, entry->id);
    if (part == NULL) {
        part = arena_zalloc(d->arena, sizeof(*part));
        part->entry = entry;
        map_put(&d->parts, entry->id, part);
    }
    const struct amounts growth = find_growth(d, part, need);
    part->size = amounts_sum(part->size, growth);
    part->used = part->used_in == d->case_number ? amounts_sum(part->used, need->size) : need->size;
    part->used_in = d->case_number;
    d->spare = amounts_rest(d->spare, growth);
}

// ---- the cases ----

static bool is_bound(const struct spec *spec)
{
    for (size_t at = 0; at < spec->constraint_count; at++)
        if (constraint_names_node(&spec->constraints[at]))
            return true;
    return spec->mount_count > 0;
}

// `size` is what the instance holds, since a new definition may be too large to start. `is_last`:
// also make room for the app's update or command, once for each app.
static void draft_instance(struct draft *d, struct node_entry *entry, enum stage stage,
                           const struct app *app, struct amounts size, bool is_last)
{
    const struct spec *spec = &app->current.spec;
    d->looks++;
    if (!app->owner->has_replicas || app->is_removed || spec->is_daemon ||
        is_bound(spec) != (stage == STAGE_BOUND_APPS))
        return;
    if (spec->volume_count > 0)
        size.of[ROOM_DISK] = 0;
    if (stage == STAGE_FAILURES && spec->volume_count == 0)
        make_room(d, &(struct need){app->id, applicant_of(app), size, .failed = entry});
    if (stage == STAGE_FAILURES || !is_last)
        return;
    d->case_number++;
    make_room(d, &(struct need){app->id, applicant_of(app), headroom_find_command_size(size),
                                .only = stage == STAGE_BOUND_APPS ? entry : NULL});
}

static void draft_node(struct draft *d, struct node_entry *entry, enum stage stage)
{
    d->case_number++;
    d->looks++;
    // An unreachable instance is replaced only later, and its room must still be there then.
    LIST_FOREACH (&entry->absent, struct instance, on_node, i)
        draft_instance(d, entry, stage, i->app, amounts_of_spec(&i->app->current.spec),
                       i->in_app.next == &i->app->instances);
    LIST_FOREACH (&entry->tasks, struct instance, on_node, i)
        if (stage != STAGE_FAILURES || !i->is_stopping)
            draft_instance(d, entry, stage, i->app, i->held, i->in_app.next == &i->app->instances);
    // An instance in its back-off counts on the node that has room for it.
    LIST_FOREACH (&entry->holds, struct hold_part, on_node, part)
        if (part->hold->app != NULL && (part->hold->ready_at == 0 || part->hold->is_firm))
            draft_instance(d, entry, stage, part->hold->app, part->hold->size, true);
}

// ---- cron jobs ----

struct cron_job {
    struct arena *arena;
    struct spec spec;
};

static void free_cron_job(struct cron_job *job)
{
    if (job == NULL)
        return;
    spec_free(&job->spec);
    arena_free(job->arena);
}

void headroom_set_cron_job(struct marathon *m, const char *id, const Marathon__App *definition)
{
    free_cron_job(map_remove(&m->headroom->cron_jobs, id));
    m->fleet->app_changes++;
    if (definition == NULL)
        return;
    struct arena *arena = arena_new(1024, 0);
    struct cron_job *job = arena_zalloc(arena, sizeof(*job));
    job->arena = arena;
    spec_read(arena, WIRE_COPY(arena, Marathon__App, definition), &job->spec);
    map_put(&m->headroom->cron_jobs, id, job);
}

// Drafts room for small cron jobs, and only beside apps, as a cron job holds nothing between runs.
static void draft_cron_jobs(struct draft *d)
{
    int64_t most = d->looks + STEP_LOOKS;
    MAP_FOREACH (&d->marathon->headroom->cron_jobs, at) {
        const struct spec *spec = &((struct cron_job *)at->value)->spec;
        if (d->parts.count == 0 || d->looks >= most)
            break;
        d->case_number++;
        if (spec->cpus <= CRON_CPUS_MAX && spec->mem <= CRON_MEM_MB_MAX && spec->gpus == 0)
            make_room(d, &(struct need){
                             at->key, {d->marathon, .spec = spec}, .size = amounts_of_spec(spec)});
    }
}

// ---- drafts ----

static struct draft *draft_new(struct marathon *m)
{
    struct arena *arena = arena_new(0, 0);
    struct draft *d = arena_zalloc(arena, sizeof(*d));
    *d = (struct draft){.marathon = m,
                        .arena = arena,
                        .swept_count = m->fleet->swept_count,
                        .list_count = nodes_count_lists(m)};
    d->entries = arena_alloc(arena, (nodes_all(m)->count + 1) * sizeof(*d->entries));
    MAP_FOREACH (nodes_all(m), at) {
        const struct node *node = at->value;
        if (node->state == NODE_UNREACHABLE && list_is_empty(&node->entry->absent))
            continue;
        d->entries[d->count++] = node->entry;
        amounts_change(&d->spare, &node->total, 1);
    }
    for (size_t kind = 0; kind < ROOM_KINDS; kind++)
        d->spare.of[kind] = (int64_t)((double)d->spare.of[kind] * m->options.headroom);
    return d;
}

static struct draft *draft_free(struct draft *d)
{
    if (d == NULL)
        return NULL;
    map_free(&d->parts);
    map_free(&d->searched);
    arena_free(d->arena);
    return NULL;
}

// Returns whether the node still has a part. Without apps, no part is kept.
static bool shrink(struct marathon *m, const struct draft *d, struct node_entry *entry)
{
    struct headroom *all = m->headroom;
    const struct part *part = map_get(&d->parts, entry->id);
    if (part != NULL && amounts_hold(&part->size, &entry->headroom)) {
        entry->headroom_until = 0;
        return true;
    }
    if (entry->headroom_until == 0)
        entry->headroom_until = m->now.mono + KEEP_NS;
    bool has_apps = d->parts.count > 0 || !list_is_empty(queue_apps(m));
    if (m->now.mono < entry->headroom_until && has_apps) {
        if (entry->headroom_until > all->shrink_at)
            all->shrink_at = entry->headroom_until;
        return true;
    }
    entry->headroom = (struct amounts){0};
    entry->headroom_until = 0;
    queue_want_offers(m); // those that jobs have declined
    return false;
}

static void adopt(struct marathon *m, const struct draft *d)
{
    struct headroom *all = m->headroom;
    all->is_short = false;
    all->shrink_at = 0;
    MAP_FOREACH (&all->nodes, at) {
        struct node_entry *entry = node_table_find(m, at->key);
        if (entry == NULL || !shrink(m, d, entry))
            map_remove(&all->nodes, at->key);
    }
    MAP_FOREACH (&d->parts, at) {
        const struct part *part = at->value;
        const struct amounts free = find_free(part->entry, m->options.role);
        amounts_raise(&part->entry->headroom, &part->size);
        all->is_short |= !amounts_hold(&free, &part->size);
        map_put(&all->nodes, at->key, all);
    }
    if (!all->is_known && d->list_count > 0) {
        all->is_known = true;
        queue_want_offers(m);
    }
    all->last_looks = d->looks;
    all->next_at = m->now.mono + PAUSE_NS + d->looks * PAUSE_NS_PER_LOOK;
}

void headroom_follow(struct marathon *m, bool jobs_follow)
{
    struct headroom *all = m->headroom;
    if (m->options.headroom <= 0)
        return;
    if (all->draft != NULL && all->draft->swept_count != m->fleet->swept_count)
        all->draft = draft_free(all->draft);
    if (all->draft == NULL) {
        bool has_changed =
            all->nodes_version != nodes_version(m) || all->app_changes != m->fleet->app_changes;
        has_changed |= all->shrink_at != 0 && m->now.mono >= all->shrink_at;
        has_changed |= !all->is_known && nodes_count_lists(m) > 0;
        if (!has_changed && !(jobs_follow && all->is_short)) {
            if (all->shrink_at != 0)
                timer_set(&m->timers, &all->timer, all->shrink_at);
            return;
        }
        if (m->now.mono < all->next_at && !(jobs_follow && all->last_looks <= STEP_LOOKS)) {
            timer_set(&m->timers, &all->timer, all->next_at);
            return;
        }
        all->nodes_version = nodes_version(m);
        all->app_changes = m->fleet->app_changes;
        all->draft = draft_new(m);
    }
    struct draft *d = all->draft;
    for (int64_t most = d->looks + STEP_LOOKS; d->next < STAGES * d->count; d->next++) {
        if (d->looks >= most) {
            timer_set(&m->timers, &all->timer, m->now.mono);
            return;
        }
        draft_node(d, d->entries[d->next % d->count], (enum stage)(d->next / d->count));
    }
    draft_cron_jobs(d);
    adopt(m, d);
    all->draft = draft_free(d);
    if (all->shrink_at != 0)
        timer_set(&m->timers, &all->timer, all->shrink_at);
}

// Jobs wait for the first list of nodes: a new leader's first offers show only a few of them.
bool headroom_lets_jobs_start(struct marathon *m)
{
    bool has_apps = m->fleet->app_changes > 0;
    if (m->effects.list_nodes == NULL ||
        (!has_apps && !tenancies_exist(m) && list_is_empty(queue_apps(m))))
        return true;
    nodes_renew(m);
    return !nodes_await_first_list(m) &&
           (!has_apps || m->options.headroom <= 0 || m->headroom->is_known);
}

bool headroom_exists(const struct marathon *m)
{
    return m->headroom->nodes.count > 0;
}

// ---- the order of replacements ----

struct replacement {
    struct app *app;
    size_t place;
};

static int compare_replacements(const void *left, const void *right)
{
    const struct replacement *a = left, *b = right;
    const struct spec *x = &a->app->current.spec, *y = &b->app->current.spec;
    if (x->cpus != y->cpus || x->mem != y->mem)
        return x->cpus > y->cpus || (x->cpus == y->cpus && x->mem > y->mem) ? -1 : 1;
    return a->place < b->place ? -1 : 1;
}

void headroom_order_replacements(struct marathon *m)
{
    AUTO_BUF struct buf list = BUF_INIT;
    if (!headroom_exists(m))
        return;
    LIST_FOREACH (queue_apps(m), struct app, waiting, app)
        if (app_is_below_grant(app))
            buf_append(&list, &(struct replacement){app, list.size}, sizeof(struct replacement));
    struct replacement *all = (struct replacement *)(void *)list.data;
    size_t count = list.size / sizeof(*all);
    if (count < 2)
        return;
    qsort(all, count, sizeof(*all), compare_replacements);
    for (size_t at = 0; at < count; at++) {
        list_remove(&all[at].app->waiting);
        list_append(queue_apps(m), &all[at].app->waiting);
    }
}

// ---- life cycle ----

void headroom_begin(struct marathon *m)
{
    m->headroom = arena_zalloc(m->arena, sizeof(*m->headroom));
    m->headroom->timer.run = timer_only_wakes;
}

void headroom_free(struct marathon *m)
{
    draft_free(m->headroom->draft);
    map_free(&m->headroom->nodes);
    map_free(&m->headroom->cron_jobs);
}
