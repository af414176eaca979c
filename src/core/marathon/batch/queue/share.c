// SPDX-License-Identifier: Apache-2.0
//
// What each user runs, has used lately, and is due; and her limits.
//
// All of it is counted by user. A run's name, kind or account changes nothing of it, so she gains
// nothing by splitting her work. Her apps, cron jobs and frameworks count like her runs, except
// towards `maxRunning`.
//
//   queue-user/SERIAL   {"user", "terms", "at", "used", "running", "moved", "held"}
//
// A record has what she was running, so her use can be counted on from there. It is therefore
// written only when that changes, and at most every WRITE_NS.

#include <errno.h>
#include <math.h>
#include <stdlib.h>

#include "marathon/agents/nodes.h"
#include "marathon/batch/queue/accounts.h"
#include "marathon/batch/queue/groups.h"
#include "marathon/batch/queue/queue_parts.h"
#include "marathon/instances/queue.h"
#include "marathon/instances/shared_gpus.h"
#include "marathon/volumes/volume.h"
#include "model/gpu_share.h"
#include "model/value.h"

#define HALF_LIFE_S (7 * 86400.0)
#define WRITE_NS (10 * NS_PER_S)
#define SWEEP_NS (3600 * NS_PER_S) // renews the records of busy users, and drops those of gone ones
#define FORGOTTEN_CPUS 1e-3        // thousandths, on average: less than a second of one CPU

enum { SERIAL_SIZE = 24 };

static const char *const limit_names[LIMITS] = {"maxCpus", "maxMem", "maxGpus", "maxRunning"};
static const enum room_kind limited_kinds[] = {
    [LIMIT_CPUS] = ROOM_CPUS, [LIMIT_MEM] = ROOM_MEM, [LIMIT_GPUS] = ROOM_GPUS};

// ---- use ----

static void add_use(struct share *share, const struct amounts *running, double seconds)
{
    double rest = exp(-M_LN2 * seconds / HALF_LIFE_S);
    for (size_t i = 0; i < ROOM_KINDS; i++)
        share->used[i] = share->used[i] * rest + (double)running->of[i] * (1 - rest);
}

static void count_use(struct share *share, int64_t now)
{
    if (now <= share->counted_at)
        return;
    add_use(share, &share->running, (double)(now - share->counted_at) / (double)NS_PER_S);
    share->counted_at = now;
}

double order_part(const struct order *order, const struct amounts *size, int64_t count)
{
    double most = 0;
    for (size_t i = 0; i < ROOM_KINDS; i++) {
        double part = order->total.of[i] > 0 ? (double)size->of[i] / (double)order->total.of[i] : 0;
        most = part > most ? part : most;
    }
    return most * (double)count;
}

double share_find_past(const struct order *order, struct share *share)
{
    double most = 0;
    count_use(share, order->marathon->now.mono);
    for (size_t i = 0; i < ROOM_KINDS; i++)
        if (order->total.of[i] > 0)
            most = fmax(most, share->used[i] / (double)order->total.of[i]);
    return most;
}

// ---- life cycle ----

static const char *serial_text(const struct share *share, char text[SERIAL_SIZE])
{
    text_format(text, SERIAL_SIZE, "%llu", (unsigned long long)share->serial);
    return text;
}

static void apply_terms(const struct order *order, struct share *share)
{
    share->in_force = share_terms(order, share);
    share->has_limits = false;
    for (size_t i = 0; i < LIMITS; i++)
        if (share->in_force.most[i] >= 0)
            share->has_limits = true;
}

static struct share *add_share(struct marathon *m, const char *user, uint64_t serial)
{
    char id[SERIAL_SIZE];
    struct order *order = order_of(m);
    struct share *share = mem_zalloc(sizeof(*share) + strlen(user) + 1);
    memcpy(share->name, user, strlen(user) + 1);
    list_init(&share->in_active);
    list_init(&share->in_unwritten);
    share->serial = serial;
    share->order = order;
    share->terms = share->of_groups = TERMS_NONE;
    apply_terms(order, share);
    share->lines = TREE_INIT(line_compare);
    share->runs = TREE_INIT(run_compare_in_share);
    share->counted_at = m->now.mono;
    map_add_borrowed(&order->shares, share->name, share);
    map_put(&order->serials, serial_text(share, id), share);
    order->last_share = serial > order->last_share ? serial : order->last_share;
    if (!timer_is_set(&order->sweep_timer))
        timer_set(&m->timers, &order->sweep_timer, m->now.mono + SWEEP_NS);
    return share;
}

struct share *share_get(struct marathon *m, const char *user)
{
    struct share *share = map_get(&order_of(m)->shares, user);
    return share != NULL ? share : add_share(m, user, order_of(m)->last_share + 1);
}

static void free_share(struct order *order, struct share *share)
{
    char id[SERIAL_SIZE];
    list_remove(&share->in_active);
    list_remove(&share->in_unwritten);
    map_remove(&order->serials, serial_text(share, id));
    map_remove(&order->shares, share->name);
    mem_free(share);
}

void share_keep(struct marathon *m, struct share *share)
{
    char id[SERIAL_SIZE];
    list_remove(&share->in_unwritten);
    share->written_at = m->now.mono;
    marathon_keep(m, &stored_share, serial_text(share, id));
}

static void on_write_timer(struct timer *timer, struct instant now)
{
    struct order *order = CONTAINER_OF(timer, struct order, write_timer);
    order->marathon->now = now;
    LIST_FOREACH (&order->unwritten, struct share, in_unwritten, share)
        share_keep(order->marathon, share);
}

static void keep_soon(struct marathon *m, struct share *share)
{
    struct order *order = order_of(m);
    if (list_is_empty(&share->in_unwritten))
        list_append(&order->unwritten, &share->in_unwritten);
    if (!timer_is_set(&order->write_timer))
        timer_set(&m->timers, &order->write_timer, m->now.mono + WRITE_NS);
}

static bool is_set(const struct terms *terms)
{
    for (size_t i = 0; i < LIMITS; i++)
        if (terms->most[i] >= 0)
            return true;
    return terms->weight > 0 || terms->volume_disk >= 0;
}

bool share_has_terms(const struct share *share)
{
    return is_set(&share->terms);
}

bool share_holds_some(const struct share *share)
{
    return share->running_count > 0 || !amounts_are_zero(share->running) ||
           !amounts_are_zero(share->kept);
}

static bool is_forgotten(const struct share *share)
{
    if (share_holds_some(share) || share->pending_count > 0)
        return false;
    if (is_set(&share->terms) || is_set(&share->of_groups) || share->account_count > 0)
        return false;
    return share->used[ROOM_CPUS] < FORGOTTEN_CPUS;
}

void shares_forget_idle(struct marathon *m)
{
    struct order *order = order_of(m);
    forecast_free(order); // it points to shares
    MAP_FOREACH (&order->shares, entry) {
        struct share *share = entry->value;
        count_use(share, m->now.mono);
        if (!is_forgotten(share))
            continue;
        share_keep(m, share);
        free_share(order, share);
    }
}

static void on_sweep_timer(struct timer *timer, struct instant now)
{
    struct order *order = CONTAINER_OF(timer, struct order, sweep_timer);
    struct marathon *m = order->marathon;
    m->now = now;
    shares_forget_idle(m);
    MAP_FOREACH (&order->shares, entry) {
        struct share *share = entry->value;
        if (share_holds_some(share))
            share_keep(m, share);
    }
    if (order->shares.count > 0)
        timer_set(&m->timers, timer, now.mono + SWEEP_NS);
}

static int64_t find_volume_limit(const struct marathon *m, const char *user)
{
    const struct order *order = order_of(m);
    const struct share *share = map_get(&order->shares, user);
    share = share != NULL ? share : map_get(&order->shares, "*");
    return share != NULL ? share_terms(order, share).volume_disk : -1;
}

void shares_begin(struct order *order)
{
    volumes_take_limits(order->marathon, find_volume_limit);
    list_init(&order->active);
    list_init(&order->unwritten);
    order->write_timer.run = on_write_timer;
    order->sweep_timer.run = on_sweep_timer;
}

void shares_free(struct order *order)
{
    timer_cancel(&order->marathon->timers, &order->write_timer);
    timer_cancel(&order->marathon->timers, &order->sweep_timer);
    timer_cancel(&order->marathon->timers, &order->frameworks.timer);
    accounts_free(order);
    MAP_FOREACH (&order->shares, entry)
        free_share(order, entry->value);
    MAP_FOREACH (&order->shadows, entry)
        mem_free(entry->value);
    map_free(&order->shadows);
    map_free(&order->shares);
    map_free(&order->serials);
}

// ---- her work ----

static void review_activity(struct order *order, struct share *share)
{
    bool is_active = share_holds_some(share) || share->lines.count > 0;
    if (is_active == !list_is_empty(&share->in_active))
        return;
    if (is_active)
        list_append(&order->active, &share->in_active);
    else
        list_remove(&share->in_active);
    order->has_stale_dues = true;
}

static void note_fullness(struct share *share, const struct marathon *m)
{
    if (share->running_count > 0 && share->now >= fmax(share->due, 0.5))
        share->held_at = marathon_now_ms(m);
}

static void find_now(const struct order *order, struct share *share)
{
    const struct amounts running = amounts_rest(share->running, share->ended);
    share->now = order_part(order, &running, 1);
}

void share_count_ended(struct order *order, struct share *share, const struct amounts *size)
{
    amounts_change(&share->ended, size, 1);
    find_now(order, share);
}

// Returns the whole CPUs and GPUs that an exclusive run keeps from other jobs there, beyond its
// size.
static struct amounts find_idle(const struct run *run, const struct node *node)
{
    struct amounts idle = amounts_rest(node_room(node, run->role), node->entry->headroom);
    idle = amounts_rest(idle, run_want(run).size);
    return (struct amounts){.of = {[ROOM_CPUS] = idle.of[ROOM_CPUS] / 1000 * 1000,
                                   [ROOM_GPUS] = idle.of[ROOM_GPUS] / GPU_WHOLE * GPU_WHOLE}};
}

bool share_allows_node(const struct run *run, const struct node *node)
{
    if (!run->is_exclusive || run->share == NULL || !run->share->has_limits)
        return true;
    struct want want = run_want(run);
    want.size = amounts_sum(want.size, find_idle(run, node));
    return terms_find_excess(&run->share->in_force, &(struct amounts){0}, 0, &want) == 0;
}

bool share_forbids_nodes(const struct run *run)
{
    if (run->is_exclusive)
        MAP_FOREACH (nodes_all(run->marathon), entry)
            if (!share_allows_node(run, entry->value))
                return true;
    return false;
}

// Charges the user of an exclusive run for what it leaves idle. Its last task stands for all.
static void count_idle(struct run *run, int64_t elements)
{
    struct amounts idle = {0};
    if (elements == 0)
        list_remove(&run->in_exclusive);
    else if (list_is_empty(&run->in_exclusive))
        list_append(&order_of(run->marathon)->exclusive_runs, &run->in_exclusive);
    if (elements > 0 && run->app != NULL && run->app->instance_count > 0) {
        const struct instance *i =
            LIST_ENTRY(run->app->instances.previous, struct instance, in_app);
        if (i->entry == NULL || i->entry->node == NULL)
            return;
        const struct amounts each = find_idle(run, i->entry->node);
        amounts_change(&idle, &each, elements * run->nodes);
    }
    amounts_change(&run->share->running, &run->counted_idle, -1);
    amounts_change(&run->share->running, &idle, 1);
    run->counted_idle = idle;
}

static void count_running(struct run *run, int64_t more)
{
    struct marathon *m = run->marathon;
    struct order *order = order_of(m);
    struct share *share = run->share;
    const struct want want = run_want(run);
    count_use(share, m->now.mono);
    note_fullness(share, m);
    amounts_change(&share->running, &want.size, more * run->nodes);
    share->running_count += more;
    order->holdings_version++;
    if (run->is_exclusive)
        count_idle(run, run->counted_running + more);
    order->frameworks.is_stale = true;
    find_now(order, share);
    review_activity(order, share);
    // A launch or an end is written anyway, so the record costs no write of its own then.
    if (share->written_at == 0 || m->now.mono - share->written_at >= WRITE_NS)
        share_keep(m, share);
    else
        keep_soon(m, share);
    if (more < 0 && order->is_holding) {
        order->is_holding = false; // the next round sees all offers
        queue_want_offers(m);
    }
}

void share_follow(struct run *run)
{
    bool is_active = run->in_active.is_in;
    uint32_t running = is_active ? run_running(run) + run->claimed : 0;
    uint32_t pending = is_active ? run->counts[ELEMENT_PENDING] : 0;
    if (running == run->counted_running && pending == run->counted_pending)
        return;
    if (run->is_scavenger)
        shadow_count_running(run, (int64_t)running - run->counted_running);
    if (run->share == NULL)
        run->share = share_get(run->marathon, run->user);
    if (running != run->counted_running && !run->is_scavenger)
        count_running(run, (int64_t)running - run->counted_running);
    run->share->pending_count += (int64_t)pending - run->counted_pending;
    run->counted_running = running;
    run->counted_pending = pending;
    if (running + pending == 0 && !run->in_queue.is_in)
        run->share = NULL; // it may be forgotten while the run is still kept
}

void share_note_queue(struct share *share, struct marathon *m)
{
    if (share->is_shadow)
        return;
    review_activity(order_of(m), share);
    if ((share->lines.count > 0) == (share->moved_at != 0))
        return;
    share->moved_at = share->lines.count > 0 ? marathon_now_ms(m) : 0;
    keep_soon(m, share);
}

// ---- her apps and frameworks ----

// `part` is the member of the share that changes together with `running`.
static void count_other_work(struct marathon *m, struct share *share, struct amounts *part,
                             const struct amounts *more, const struct amounts *more_kept)
{
    struct order *order = order_of(m);
    const struct terms terms = share_terms(order, share);
    count_use(share, m->now.mono);
    amounts_change(part, more, 1);
    amounts_change(&share->running, more, 1);
    amounts_change(&share->kept, more_kept, 1);
    order->holdings_version++;
    find_now(order, share);
    review_activity(order, share);
    keep_soon(m, share);
    order->changes++;
    order->frameworks.is_stale = true;
    for (size_t i = 0; i < ARRAY_COUNT(limited_kinds); i++)
        if (terms.most[i] >= 0 && more->of[limited_kinds[i]] + more_kept->of[limited_kinds[i]] < 0)
            queue_want_offers(m); // her other work may have declined them
}

void shares_count_apps(struct marathon *m, const char *user, const struct amounts *more_held,
                       const struct amounts *more_kept)
{
    struct share *share = share_get(m, user);
    count_other_work(m, share, &share->by_apps, more_held, more_kept);
}

void share_set_frameworks(struct marathon *m, struct share *share, struct amounts held)
{
    amounts_change(&held, &share->by_frameworks, -1);
    if (!amounts_are_zero(held))
        count_other_work(m, share, &share->by_frameworks, &held, &(struct amounts){0});
}

struct amounts shares_find_allowance(const struct marathon *m, const char *user)
{
    const struct order *order = order_of(m);
    const struct share *own = map_get(&order->shares, user);
    const struct share *share = own != NULL ? own : map_get(&order->shares, "*");
    const struct terms terms = share != NULL ? share_terms(order, share) : TERMS_NONE;
    struct amounts left = {{INT64_MAX, INT64_MAX, INT64_MAX, INT64_MAX}};
    const struct amounts held =
        own != NULL ? amounts_sum(own->running, own->kept) : (struct amounts){0};
    terms_lower_allowance(&terms, &held, &left);
    if (terms.most[LIMIT_GPUS] >= 0)
        left.of[ROOM_GPUS] -= tenancy_gpu_surcharge(m, user);
    if (own != NULL)
        accounts_lower_allowance(own, &left);
    return left;
}

// ---- terms ----

static void fill_terms(struct terms *terms, const struct terms *defaults)
{
    for (size_t i = 0; i < LIMITS; i++)
        terms->most[i] = terms->most[i] >= 0 ? terms->most[i] : defaults->most[i];
    terms->volume_disk = terms->volume_disk >= 0 ? terms->volume_disk : defaults->volume_disk;
    terms->weight = terms->weight > 0 ? terms->weight : defaults->weight;
}

static struct terms find_own_terms(const struct order *order, const struct share *share)
{
    const struct share *all = !share->is_shadow ? map_get(&order->shares, "*") : NULL;
    struct terms terms = share->terms;
    if (!share->is_shadow)
        fill_terms(&terms, &share->of_groups);
    if (all != NULL)
        fill_terms(&terms, &all->terms);
    terms.weight = terms.weight > 0 ? terms.weight : 1;
    return terms;
}

struct terms share_terms(const struct order *order, const struct share *share)
{
    struct terms terms = find_own_terms(order, share);
    accounts_lower_terms(share, &terms);
    return terms;
}

void terms_lower_allowance(const struct terms *terms, const struct amounts *held,
                           struct amounts *left)
{
    for (size_t i = 0; i < ARRAY_COUNT(limited_kinds); i++) {
        enum room_kind kind = limited_kinds[i];
        if (terms->most[i] >= 0 && terms->most[i] - held->of[kind] < left->of[kind])
            left->of[kind] = terms->most[i] - held->of[kind];
    }
}

unsigned terms_find_excess(const struct terms *terms, const struct amounts *running,
                           int64_t running_count, const struct want *want)
{
    const int64_t *size = want->size.of, nodes = want->nodes;
    int64_t gpus = nodes > 1 && gpu_is_share(size[ROOM_GPUS]) ? GPU_WHOLE : size[ROOM_GPUS];
    const int64_t more[LIMITS] = {nodes * size[ROOM_CPUS], nodes * size[ROOM_MEM], nodes * gpus, 1};
    const int64_t has[LIMITS] = {running->of[ROOM_CPUS], running->of[ROOM_MEM],
                                 running->of[ROOM_GPUS], running_count};
    unsigned excess = 0;
    for (size_t i = 0; i < LIMITS; i++)
        if (terms->most[i] >= 0 && more[i] > 0 && has[i] + more[i] > terms->most[i])
            excess |= 1U << i;
    return excess;
}

const char *terms_tell_excess(const struct terms *terms, unsigned excess, struct arena *arena)
{
    static const char *const units[LIMITS] = {"CPUs", "MB of memory", "GPUs", "running tasks"};
    for (size_t i = 0; i < LIMITS; i++)
        if ((excess & 1U << i) && terms->most[i] >= 0)
            return arena_printf(arena, "%.10g %s",
                                (double)terms->most[i] / (i == LIMIT_RUNNING ? 1 : 1000), units[i]);
    return "resources";
}

// Her limit counts each GPU that she shares as whole, unless the task can join such a GPU.
static struct amounts count_against(const struct share *share, const struct want *want)
{
    struct amounts running = share->running;
    int64_t gpus = want->size.of[ROOM_GPUS];
    amounts_change(&running, &share->kept, 1);
    if (gpus == 0 || share->in_force.most[LIMIT_GPUS] < 0 || share->lines.count == 0)
        return running;
    const struct marathon *m = line_head(line_at(share->lines.first))->marathon;
    if (want->nodes > 1 || !tenancy_user_can_join(m, share->name, NULL, gpus))
        running.of[ROOM_GPUS] += tenancy_gpu_surcharge(m, share->name);
    return running;
}

unsigned share_find_excess(const struct share *share, const struct want *want)
{
    const struct amounts running = count_against(share, want);
    unsigned excess = terms_find_excess(&share->in_force, &running, share->running_count, want);
    accounts_find_excess(share, NULL, want, &excess);
    return excess;
}

bool share_is_at_own_limit(const struct share *share, const struct want *want)
{
    const struct terms own = find_own_terms(share->order, share);
    const struct amounts running = count_against(share, want);
    return terms_find_excess(&own, &running, share->running_count, want) != 0;
}

unsigned line_find_excess(const struct line *line)
{
    const struct share *share = line->share;
    if (share->blocked == NULL || share->blocked == line)
        return share_find_excess(share, &line->want);
    struct amounts running = count_against(share, &line->want);
    amounts_change(&running, &share->blocked->want.size, share->blocked->want.nodes);
    unsigned excess =
        terms_find_excess(&share->in_force, &running, share->running_count + 1, &line->want);
    accounts_find_excess(share, &share->blocked->want, &line->want, &excess);
    return excess;
}

bool line_must_join(const struct line *line)
{
    return gpu_is_share(line->want.size.of[ROOM_GPUS]) && line->share->has_limits &&
           shares_find_allowance(line_head(line)->marathon, line->share->name).of[ROOM_GPUS] <= 0;
}

// Whether the limits forbid the run even after her runs end. Her apps and frameworks may never end.
bool share_never_allows(const struct share *share, const struct want *want)
{
    struct amounts lasting = share->kept;
    amounts_change(&lasting, &share->by_apps, 1);
    amounts_change(&lasting, &share->by_frameworks, 1);
    return terms_find_excess(&share->in_force, &lasting, 0, want) != 0;
}

struct terms terms_read(const Marathon__QueueUser *given)
{
    struct terms terms = TERMS_NONE;
    if (given == NULL)
        return terms;
    if (given->has_weight)
        terms.weight = given->weight;
    if (given->has_max_cpus)
        terms.most[LIMIT_CPUS] = scalar_from_double(given->max_cpus);
    if (given->has_max_mem)
        terms.most[LIMIT_MEM] = scalar_from_double(given->max_mem);
    if (given->has_max_gpus)
        terms.most[LIMIT_GPUS] = scalar_from_double((double)given->max_gpus);
    if (given->has_max_running)
        terms.most[LIMIT_RUNNING] = given->max_running;
    if (given->has_max_volume_disk)
        terms.volume_disk = (int64_t)given->max_volume_disk;
    return terms;
}

void terms_put_limits(const struct terms *terms, struct json_writer *w)
{
    for (size_t i = 0; i < LIMITS; i++) {
        if (terms->most[i] < 0)
            continue;
        json_key(w, limit_names[i]);
        if (i == LIMIT_CPUS || i == LIMIT_MEM)
            json_double(w, (double)terms->most[i] / 1000);
        else
            json_i64(w, i == LIMIT_GPUS ? terms->most[i] / 1000 : terms->most[i]);
    }
    if (terms->volume_disk >= 0)
        JSON_KEY_I64(w, "maxVolumeDisk", terms->volume_disk);
}

void terms_put(const struct terms *terms, struct json_writer *w)
{
    if (terms->weight > 0)
        JSON_KEY_DOUBLE(w, "weight", terms->weight);
    terms_put_limits(terms, w);
}

// ---- what is due ----

static bool counts(const struct share *share, bool is_of_all)
{
    if (!list_is_empty(&share->in_active))
        return true;
    return is_of_all && strcmp(share->name, "*") != 0 && share->name[0] != GROUP_MARK;
}

static void divide(const struct account *account, bool is_of_all)
{
    double sum = 0;
    for (size_t i = 0; i < account->user_count; i++)
        if (counts(account->users[i], is_of_all))
            sum += account->users[i]->in_force.weight;
    for (size_t i = 0; i < account->user_count; i++)
        if (counts(account->users[i], is_of_all))
            account->users[i]->part += account->weight * account->users[i]->in_force.weight / sum;
}

// An account's weight is divided among its users. A user in no account has her own weight.
double shares_weigh(struct order *order, bool is_of_all)
{
    double sum = 0;
    MAP_FOREACH (&order->shares, entry) {
        struct share *share = entry->value;
        apply_terms(order, share);
        share->part =
            share->account_count == 0 && counts(share, is_of_all) ? share->in_force.weight : 0;
    }
    MAP_FOREACH (&order->accounts, entry)
        divide(entry->value, is_of_all);
    MAP_FOREACH (&order->shares, entry)
        sum += ((struct share *)entry->value)->part;
    return sum;
}

static void find_dues(struct order *order)
{
    double sum = shares_weigh(order, false);
    order->active_count = 0;
    LIST_FOREACH (&order->active, struct share, in_active, share) {
        share->due = share->part / sum;
        order->active_count++;
    }
    order->has_stale_dues = false;
}

static void find_total(struct marathon *m)
{
    struct order *order = order_of(m);
    struct amounts running = {0};
    if (order->total_version != nodes_version(m) + 1) {
        order->total_version = nodes_version(m) + 1;
        order->total = (struct amounts){0};
        MAP_FOREACH (nodes_all(m), entry) {
            const struct node *node = entry->value;
            if (node->state != NODE_UNREACHABLE)
                amounts_change(&order->total, &node->total, 1);
        }
    }
    // A new leader may not know the nodes yet.
    LIST_FOREACH (&order->active, struct share, in_active, share)
        amounts_change(&running, &share->running, 1);
    amounts_raise(&order->total, &running);
}

// Recounts exclusive runs after a new list of nodes, whose sizes may have changed or been unknown.
static void recount_exclusive_runs(struct marathon *m)
{
    if (order_of(m)->list_count == nodes_count_lists(m))
        return;
    order_of(m)->list_count = nodes_count_lists(m);
    LIST_FOREACH (&order_of(m)->exclusive_runs, struct run, in_exclusive, run)
        count_running(run, 0);
}

void shares_review(struct marathon *m)
{
    struct order *order = order_of(m);
    double sum = 0;
    recount_exclusive_runs(m);
    find_total(m);
    if (order->has_stale_dues)
        find_dues(order);
    LIST_FOREACH (&order->active, struct share, in_active, share) {
        share->ended = (struct amounts){0};
        find_now(order, share);
        share->past = share_find_past(order, share);
        sum += share->past;
        note_fullness(share, m);
        // The clock may have been set back.
        if (share->moved_at != 0)
            marathon_age_ms(m, &share->moved_at);
        if (share->held_at != 0)
            marathon_age_ms(m, &share->held_at);
    }
    LIST_FOREACH (&order->active, struct share, in_active, share)
        share->usage = sum > 0 ? share->past / sum : 0;
}

// ---- the stored form ----

static char *write_share(const struct marathon *m, const char *id)
{
    struct share *share = map_get(&order_of(m)->serials, id);
    if (share == NULL)
        return NULL;
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    count_use(share, m->now.mono);
    doc_begin(&w, &text);
    JSON_KEY_STRING(&w, "user", share->name);
    DOC_OPEN_OBJECT(&w, "terms");
    terms_put(&share->terms, &w);
    json_object_close(&w);
    JSON_KEY_I64(&w, "at", marathon_now_ms(m));
    JSON_KEY_I64(&w, "moved", share->moved_at);
    JSON_KEY_I64(&w, "held", share->held_at);
    DOC_OPEN_OBJECT(&w, "used");
    for (size_t i = 0; i < ROOM_KINDS; i++) {
        json_key(&w, room_names[i]);
        json_double(&w, share->used[i] / 1000);
    }
    json_object_close(&w);
    DOC_OPEN_OBJECT(&w, "running");
    for (size_t i = 0; i < ROOM_KINDS; i++) {
        json_key(&w, room_names[i]);
        json_double(&w, (double)share->running.of[i] / 1000);
    }
    json_object_close(&w);
    json_object_close(&w);
    return buf_take(&text);
}

// Loads a user's usage. A busy user's record is renewed at each sweep, so older use is not known.
static void read_use(struct marathon *m, struct share *share, const struct json_tree *json)
{
    const struct amounts running = amounts_read(json_tree_get(json, "running"));
    double at_s = fmax(0, json_tree_number(json, "at")) / 1000;
    double gone_s = fmax(0, (double)marathon_now_ms(m) / 1000 - at_s);
    double known_s = fmin(gone_s, (double)SWEEP_NS / (double)NS_PER_S);
    for (size_t i = 0; i < ROOM_KINDS; i++) {
        double used = json_tree_number(json_tree_get(json, "used"), room_names[i]);
        share->used[i] = 1000 * fmin(fmax(0, used), 1e15);
    }
    add_use(share, &running, known_s);
    add_use(share, &(struct amounts){0}, gone_s - known_s);
}

static int read_share(struct marathon *m, const struct stored_record *record, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *user = json_tree_text(record->json, "user");
    int64_t moved_at = json_tree_integer(record->json, "moved");
    int64_t held_at = json_tree_integer(record->json, "held");
    uint64_t serial;
    if (text_parse_u64(record->id, &serial, NULL) < 0 || map_has(&order_of(m)->shares, user))
        return error_set(err, -EBADMSG, "it is damaged");
    struct share *share = add_share(m, user, serial);
    share->terms =
        terms_read(shape_load(arena, &shape_queue_user, json_tree_get(record->json, "terms")));
    read_use(m, share, record->json);
    share->moved_at = moved_at > 0 ? moved_at : 0;
    share->held_at = held_at > 0 ? held_at : 0;
    share->written_at = m->now.mono;
    return 0;
}

const struct stored_kind stored_share = {
    .prefix = "queue-user",
    .id = STORED_BY_NAME,
    .write = write_share,
    .read = read_share,
};
