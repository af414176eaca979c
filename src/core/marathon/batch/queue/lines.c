// SPDX-License-Identifier: Apache-2.0
//
// Keeps the runs that may start in lines (queue_parts.h). A round of offers looks only at the head
// of each line, so its cost does not grow with the number of equal runs that wait.

#include "marathon/batch/queue/accounts.h"
#include "marathon/batch/queue/groups.h"
#include "marathon/batch/queue/queue_parts.h"
#include "marathon/instances/queue.h"

#define AMOUNT_MAX INT64_C(1000000000000000)
#define ABSENCE_NS (60 * NS_PER_S) // a run that is out of the queue for longer loses its age

enum { LINE_KEY_SIZE = 72 };

// ---- the order among one user's runs ----

// A user's own priority counts only among her runs. What an admin has set counts between users.
static int32_t find_rank(const struct run *run)
{
    if (run->priority > 0)
        return run->priority;
    return run->priority_max < 0 ? run->priority_max : 0;
}

// Caps an amount above any node's size, so that the sum over all ranks does not overflow.
static int64_t bound(int64_t amount)
{
    return amount < AMOUNT_MAX ? amount : AMOUNT_MAX;
}

struct want run_want(const struct run *run)
{
    return (struct want){
        .size.of = {[ROOM_CPUS] = bound(run->cpus),
                    [ROOM_MEM] = bound(run->mem),
                    [ROOM_DISK] = bound(run->disk),
                    [ROOM_GPUS] = bound(run->gpus)},
        .length_ms = run_length_ms(run),
        .since = run->rejoined_at != 0 ? run->rejoined_at : run->submitted_at,
        .number = run->number,
        .rank = find_rank(run),
        .priority = run->priority,
        .nodes = run->nodes,
        .is_array = run->indices.count > 1,
        .yields = run->yields,
        .is_exclusive = run->is_exclusive,
        .names_reservation = run->reservation != NULL,
    };
}

int want_compare(const struct want *a, const struct want *b)
{
    if (a->rank != b->rank)
        return a->rank > b->rank ? -1 : 1;
    if (a->priority != b->priority)
        return a->priority > b->priority ? -1 : 1;
    return (a->number > b->number) - (a->number < b->number);
}

static int compare_runs(const struct run *a, const struct run *b)
{
    if (find_rank(a) != find_rank(b))
        return find_rank(a) > find_rank(b) ? -1 : 1;
    if (a->priority != b->priority)
        return a->priority > b->priority ? -1 : 1;
    return run_compare_numbers(a, b);
}

static int compare_queued(const struct tree_node *x, const struct tree_node *y)
{
    return compare_runs(CONTAINER_OF(x, struct run, in_queue),
                        CONTAINER_OF(y, struct run, in_queue));
}

static int compare_heads(const struct tree_node *x, const struct tree_node *y)
{
    return compare_runs(CONTAINER_OF(x, struct run, in_heads),
                        CONTAINER_OF(y, struct run, in_heads));
}

int run_compare_in_share(const struct tree_node *x, const struct tree_node *y)
{
    return compare_runs(CONTAINER_OF(x, struct run, in_share),
                        CONTAINER_OF(y, struct run, in_share));
}

int line_compare(const struct tree_node *x, const struct tree_node *y)
{
    return want_compare(&line_at(x)->want, &line_at(y)->want);
}

struct tree_node *run_next_head(const struct run *run)
{
    struct tree_node *found = NULL;
    for (struct tree_node *at = run->marathon->runs->heads.root; at != NULL;) {
        bool is_later = compare_runs(CONTAINER_OF(at, struct run, in_heads), run) > 0;
        found = is_later ? at : found;
        at = is_later ? at->left : at->right;
    }
    return found;
}

struct line *share_seek(const struct share *share, const struct want *from)
{
    struct tree_node *found = NULL;
    for (struct tree_node *at = share->lines.root; at != NULL;) {
        bool is_late_enough = want_compare(&line_at(at)->want, from) >= 0;
        found = is_late_enough ? at : found;
        at = is_late_enough ? at->left : at->right;
    }
    return line_at(found);
}

// ---- kinds and lines ----

static struct kind *get_kind(struct order *order, const char *name)
{
    struct kind *kind = map_get(&order->kinds, name);
    if (kind != NULL)
        return kind;
    kind = mem_zalloc(sizeof(*kind) + strlen(name) + 1);
    kind->serial = ++order->last_kind;
    memcpy(kind->name, name, strlen(name) + 1);
    map_add_borrowed(&order->kinds, kind->name, kind);
    return kind;
}

static struct scope *get_scope(struct order *order, const struct run *run)
{
    // No role has a space.
    AUTO_FREE char *key = mem_printf("%s%s%s", run->role, run->reservation != NULL ? " " : "",
                                     run->reservation != NULL ? run->reservation : "");
    struct scope *scope = map_get(&order->scopes, key);
    if (scope != NULL)
        return scope;
    scope = mem_zalloc(sizeof(*scope) + strlen(key) + 1);
    scope->order = order;
    scope->role = mem_strdup(run->role);
    scope->reservation = mem_strdup(run->reservation);
    memcpy(scope->key, key, strlen(key) + 1);
    map_add_borrowed(&order->scopes, scope->key, scope);
    return scope;
}

static void free_scope(struct order *order, struct scope *scope)
{
    map_remove(&order->scopes, scope->key);
    mem_free(scope->role);
    mem_free(scope->reservation);
    mem_free(scope);
}

static const char *line_key(const struct kind *kind, const struct share *share, int64_t length_ms,
                            char key[LINE_KEY_SIZE])
{
    text_format(key, LINE_KEY_SIZE, "%llu %llu %lld", (unsigned long long)kind->serial,
                (unsigned long long)share->serial, (long long)length_ms);
    return key;
}

static struct line *get_line(struct order *order, const struct run *run)
{
    char key[LINE_KEY_SIZE];
    struct kind *kind = get_kind(order, run->kind);
    struct line *line = map_get(&order->lines, line_key(kind, run->share, run_length_ms(run), key));
    if (line != NULL)
        return line;
    line = slab_take(&order->line_slab);
    *line = (struct line){.kind = kind, .share = run->share, .runs = TREE_INIT(compare_queued)};
    line->scope = get_scope(order, run);
    line->scope->line_count++;
    kind->line_count++;
    map_put(&order->lines, key, line);
    return line;
}

static void free_line(struct order *order, struct line *line)
{
    char key[LINE_KEY_SIZE];
    map_remove(&order->lines, line_key(line->kind, line->share, line->want.length_ms, key));
    if (--line->kind->line_count == 0)
        mem_free(map_remove(&order->kinds, line->kind->name));
    if (--line->scope->line_count == 0)
        free_scope(order, line->scope);
    if (line->share->blocked == line)
        line->share->blocked = NULL;
    slab_give(&order->line_slab, line);
}

// Replaces the first run of a line. Either run may be NULL.
static void change_head(struct runs *all, struct line *line, struct run *former, struct run *head)
{
    struct share *share = line->share;
    if (former != NULL) {
        tree_remove(&all->heads, &former->in_heads);
        tree_remove(&share->lines, &line->in_share);
    }
    if (head == NULL)
        return;
    line->want = run_want(head);
    line->planned_at = 0;
    share->least =
        share->lines.count > 0 ? amounts_least(share->least, line->want.size) : line->want.size;
    tree_insert(&all->heads, &head->in_heads);
    tree_insert(&share->lines, &line->in_share);
}

// ---- joining and leaving ----

static void join(struct runs *all, struct run *run)
{
    struct line *line = run->line = get_line(order_of(run->marathon), run);
    struct run *former = line->runs.count > 0 ? line_head(line) : NULL;
    tree_insert(&line->runs, &run->in_queue);
    tree_insert(&run->share->runs, &run->in_share);
    all->picky_count += run->is_picky;
    if (run_may_be_command(run)) {
        list_append(&order_of(all->marathon)->commands, &run->in_commands);
        queue_want_offers(all->marathon);
    }
    if (line_head(line) != run)
        return;
    change_head(all, line, former, run);
    // Offers that were declined may fit a new line, or a run that comes before the plan.
    if (former == NULL || order_of(all->marathon)->is_holding)
        queue_want_offers(all->marathon);
}

static void leave(struct runs *all, struct run *run)
{
    struct line *line = TAKE_PTR(run->line);
    bool was_head = line_head(line) == run;
    tree_remove(&line->runs, &run->in_queue);
    tree_remove(&line->share->runs, &run->in_share);
    all->picky_count -= run->is_picky;
    list_remove(&run->in_commands);
    line->share->ready_count -= run->counted_ready;
    run->counted_ready = 0;
    if (!was_head)
        return;
    change_head(all, line, run, line->runs.count > 0 ? line_head(line) : NULL);
    if (line->runs.count == 0)
        free_line(order_of(all->marathon), line);
    // Offers may have been declined for this run's sake.
    if (run->stuck_since != 0 || order_of(all->marathon)->is_holding)
        queue_want_offers(all->marathon);
}

// Resets the age of a run that was long out of the queue, or users could age their held runs.
static void note_absence(struct run *run, bool is_queued)
{
    const struct marathon *m = run->marathon;
    if (!is_queued && run->absent_since == 0)
        run->absent_since = m->now.mono;
    if (!is_queued)
        return;
    if (run->absent_since != 0 && m->now.mono - run->absent_since > ABSENCE_NS)
        run->rejoined_at = marathon_now_ms(m);
    run->absent_since = 0;
}

static void on_review(struct run *run, bool is_queued)
{
    struct runs *all = run->marathon->runs;
    order_of(all->marathon)->changes++;
    if (run->in_queue.is_in && !is_queued) {
        leave(all, run);
        share_note_queue(run->share, run->marathon);
    }
    share_follow(run);
    note_absence(run, is_queued);
    if (!run->in_queue.is_in && is_queued) {
        join(all, run);
        share_note_queue(run->share, run->marathon);
    }
    if (is_queued) {
        run->share->ready_count += (int64_t)run->ready_count - run->counted_ready;
        run->counted_ready = run->ready_count;
    }
}

static struct run_standing before_update(struct run *run)
{
    struct runs *all = run->marathon->runs;
    if (!run->in_queue.is_in)
        return (struct run_standing){0};
    const struct run_standing standing = {run->share};
    leave(all, run);
    return standing;
}

static void after_update(struct run *run, struct run_standing standing)
{
    if (standing.share != NULL)
        share_note_queue(standing.share, run->marathon);
}

const struct run_listener order_listener = {
    .find_account = account_of_run,
    .on_review = on_review,
    .before_update = before_update,
    .after_update = after_update,
};

// Asks for offers again, since a plan's start has moved, and with it the gap for backfill.
void order_note_new_ends(struct marathon *m)
{
    if (runs_wait(m))
        queue_want_offers(m);
}

// ---- the whole ----

static void on_wake_timer(struct timer *timer, struct instant)
{
    queue_want_offers(CONTAINER_OF(timer, struct order, wake_timer)->marathon);
}

void order_wake(struct order *order, int64_t deadline)
{
    if (!timer_is_set(&order->wake_timer) || deadline < order->wake_timer.deadline)
        timer_set(&order->marathon->timers, &order->wake_timer, deadline);
}

void order_begin(struct marathon *m)
{
    struct order *order = m->order = arena_zalloc(m->arena, sizeof(*order));
    order->marathon = m;
    m->runs->heads = TREE_INIT(compare_heads);
    order->line_slab = SLAB_INIT(struct line);
    list_init(&order->commands);
    list_init(&order->exclusive_runs);
    order->wake_timer.run = on_wake_timer;
    shares_begin(order);
    groups_begin(order);
}

void order_resume(struct marathon *m)
{
    groups_apply(m);
}

void order_free(struct marathon *m)
{
    struct order *order = order_of(m);
    timer_cancel(&m->timers, &order->wake_timer);
    forecast_free(order);
    bookings_free(order);
    groups_free(order);
    shares_free(order);
    map_free(&order->kinds);
    map_free(&order->scopes);
    map_free(&order->lines);
}

void order_note_settings(struct marathon *m)
{
    struct order *order = order_of(m);
    order->settings_version++;
    order->has_stale_dues = true;
    forecast_free(order);
    queue_want_offers(m);
}

bool runs_wait(const struct marathon *m)
{
    return m->runs->heads.count > 0;
}
