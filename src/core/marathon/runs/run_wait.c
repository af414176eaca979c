// SPDX-License-Identifier: Apache-2.0
//
// Decides what may start. An element is ready unless it is held, waits for a retry, or waits for
// the same element of another batch. A batch is queued while it has a ready element, its other
// conditions are true, and it is below its limit.
//
// Conditions are read from the parents' current state, so they need no stored state of their own.
// Batches that fit the same offers share a queue. A round of offers looks only at the first batch
// of each queue, so its cost does not grow with the number that wait.

#include "base/mem.h"
#include "marathon/runs/run.h"

#define PAUSE_NS NS_PER_S

enum { DELAY_STEP_MS = 100 }; // the least time between two looks at a batch's retries

// ---- sorted groups of batches ----

static int compare_queued(const struct tree_node *x, const struct tree_node *y)
{
    return batch_compare_numbers(CONTAINER_OF(x, struct batch, in_queue),
                                 CONTAINER_OF(y, struct batch, in_queue));
}

static int compare_namesakes(const struct tree_node *x, const struct tree_node *y)
{
    return batch_compare_numbers(CONTAINER_OF(x, struct batch, in_namesakes),
                                 CONTAINER_OF(y, struct batch, in_namesakes));
}

int batch_compare_heads(const struct tree_node *x, const struct tree_node *y)
{
    return batch_compare_numbers(CONTAINER_OF(x, struct batch, in_heads),
                                 CONTAINER_OF(y, struct batch, in_heads));
}

static void join(struct map *groups, const char *key, struct tree_node *node,
                 tree_compare_fn *compare)
{
    struct tree *group = map_get(groups, key);
    if (group == NULL) {
        group = mem_zalloc(sizeof(*group));
        *group = TREE_INIT(compare);
        map_put(groups, key, group);
    }
    tree_insert(group, node);
}

static void leave(struct map *groups, const char *key, struct tree_node *node)
{
    struct tree *group = map_get(groups, key);
    tree_remove(group, node);
    if (group->count == 0)
        mem_free(map_remove(groups, key));
}

static void set_queued(struct batch *b, bool is_queued)
{
    struct batches *all = b->marathon->batches;
    if (b->in_queue.is_in == is_queued)
        return;
    if (b->is_picky)
        all->picky_count = is_queued ? all->picky_count + 1 : all->picky_count - 1;
    if (is_queued)
        join(&all->queues, b->kind, &b->in_queue, compare_queued);
    if (b->in_queue.previous == NULL) { // it becomes the head, or has been
        struct tree_node *node = b->in_queue.next;
        struct batch *next = node != NULL ? CONTAINER_OF(node, struct batch, in_queue) : NULL;
        struct batch *former = is_queued ? next : b, *head = is_queued ? b : next;
        if (former != NULL)
            tree_remove(&all->heads, &former->in_heads);
        if (head != NULL)
            tree_insert(&all->heads, &head->in_heads);
        // Offers that were declined may fit a new kind, or have been claimed by this batch.
        if (former == NULL || b->stuck_since != 0)
            b->marathon->wants_revival = true;
    }
    if (!is_queued)
        leave(&all->queues, b->kind, &b->in_queue);
}

bool batches_wait(const struct marathon *m)
{
    return m->batches->heads.count > 0;
}

bool batches_need_all_offers(const struct marathon *m)
{
    return m->batches->picky_count > 0 || m->batches->has_claim;
}

// ---- conditions ----

static char *name_key(const struct batch *b)
{
    return mem_printf("%zu %s%s", strlen(b->user), b->user, b->name);
}

void batch_link(struct batch *b)
{
    AUTO_FREE char *key = name_key(b);
    join(&b->marathon->batches->namesakes, key, &b->in_namesakes, compare_namesakes);
    if (b->in_namesakes.next != NULL)
        batch_touch(CONTAINER_OF(b->in_namesakes.next, struct batch, in_namesakes));
    for (size_t i = 0; i < b->condition_count; i++) {
        struct condition *c = &b->conditions[i];
        c->parent = batch_find(b->marathon, c->number);
        if (c->parent != NULL)
            list_append(c->is_each || c->index >= 0 ? &c->parent->element_followers
                                                    : &c->parent->followers,
                        &c->link);
    }
}

void batch_unlink(struct batch *b)
{
    AUTO_FREE char *key = name_key(b);
    set_queued(b, false);
    if (b->in_namesakes.next != NULL)
        batch_touch(CONTAINER_OF(b->in_namesakes.next, struct batch, in_namesakes));
    leave(&b->marathon->batches->namesakes, key, &b->in_namesakes);
    for (size_t i = 0; i < b->condition_count; i++) {
        if (b->conditions[i].parent != NULL)
            list_remove(&b->conditions[i].link);
        b->conditions[i].parent = NULL;
    }
}

// What conditions can see of a batch or an element.
enum { HAS_BEGUN = 1, HAS_ENDED = 2, HAS_FAILED = 4 };

static unsigned outline_batch(const struct batch *b)
{
    uint32_t ended = b->indices.count - b->counts[ELEMENT_PENDING] - batch_running(b);
    return (b->begun_count == b->indices.count ? HAS_BEGUN : 0U) |
           (ended == b->indices.count ? HAS_ENDED : 0U) |
           (ended > b->counts[ELEMENT_COMPLETED] ? HAS_FAILED : 0U);
}

static unsigned outline_element(const struct element *e)
{
    return (e->flags & ELEMENT_HAS_BEGUN ? HAS_BEGUN : 0U) |
           (element_has_ended(e) ? HAS_ENDED : 0U) |
           (e->state > ELEMENT_COMPLETED ? HAS_FAILED : 0U);
}

// `index` is that of the parent's element, or -1 for the whole parent.
static enum verdict judge(const struct condition *c, int64_t index)
{
    uint32_t position = 0;
    if (c->parent == NULL)
        return VERDICT_TRUE; // the child was requeued after the parent had expired
    if (index >= 0 && !indices_find(&c->parent->indices, (uint64_t)index, &position))
        return VERDICT_NEVER;
    unsigned is =
        index >= 0 ? outline_element(batch_element(c->parent, position)) : outline_batch(c->parent);
    if (c->on == ON_START)
        return is & HAS_BEGUN ? VERDICT_TRUE : VERDICT_OPEN;
    if (c->on == ON_SUCCESS && (is & HAS_FAILED))
        return VERDICT_NEVER;
    if (!(is & HAS_ENDED))
        return VERDICT_OPEN;
    return c->on == ON_FAILURE && !(is & HAS_FAILED) ? VERDICT_NEVER : VERDICT_TRUE;
}

static enum verdict judge_element(const struct batch *b, uint32_t position)
{
    enum verdict all = VERDICT_TRUE;
    for (size_t i = 0; i < b->each_count && all != VERDICT_NEVER; i++) {
        enum verdict one = judge(&b->conditions[i], indices_at(&b->indices, position));
        all = one != VERDICT_TRUE ? one : all;
    }
    return all;
}

static enum verdict judge_batch(const struct batch *b)
{
    size_t found[VERDICT_NEVER + 1] = {0}, count = b->condition_count - b->each_count;
    for (size_t i = b->each_count; i < b->condition_count; i++)
        found[judge(&b->conditions[i], b->conditions[i].index)]++;
    bool needs_any = b->needs_any && count > 0;
    if (needs_any ? found[VERDICT_NEVER] == count : found[VERDICT_NEVER] > 0)
        return VERDICT_NEVER;
    if (b->is_singleton && b->in_namesakes.previous != NULL)
        return VERDICT_OPEN;
    return found[VERDICT_TRUE] >= (needs_any ? 1 : count) ? VERDICT_TRUE : VERDICT_OPEN;
}

static void give_up(struct batch *b, uint32_t position)
{
    batch_cancel(b, position, NULL);
    batch_change_unstored(b, position)->flags |= ELEMENT_IS_IMPOSSIBLE;
}

void batch_tell_followers(struct batch *b, uint32_t position)
{
    LIST_FOREACH (&b->element_followers, struct condition, link, c) {
        uint32_t index = indices_at(&b->indices, position), theirs;
        if (c->is_each && indices_find(&c->child->indices, index, &theirs))
            batch_touch_element(c->child, theirs);
        else if (c->index == index)
            batch_touch(c->child);
    }
}

// ---- readiness ----

void batch_refresh(struct batch *b, uint32_t position)
{
    const struct element *e = batch_element(b, position);
    enum verdict verdict = e->state == ELEMENT_PENDING ? judge_element(b, position) : VERDICT_OPEN;
    bool is_ready = verdict == VERDICT_TRUE && !(e->flags & (ELEMENT_IS_HELD | ELEMENT_IS_DELAYED));
    uint64_t *word = &b->ready[position / 64], bit = UINT64_C(1) << position % 64;
    if (is_ready != ((*word & bit) != 0)) {
        *word ^= bit;
        b->ready_count = is_ready ? b->ready_count + 1 : b->ready_count - 1;
    }
    if (is_ready && position / 64 < b->ready_from)
        b->ready_from = position / 64;
    batch_touch(b);
    if (verdict == VERDICT_NEVER && !b->waits_for_ever)
        give_up(b, position);
}

uint32_t batch_next_ready(struct batch *b)
{
    while (b->ready[b->ready_from] == 0)
        b->ready_from++;
    return b->ready_from * 64 + (uint32_t)__builtin_ctzll(b->ready[b->ready_from]);
}

void batch_review(struct batch *b)
{
    b->verdict = judge_batch(b);
    bool is_hopeless = b->verdict == VERDICT_NEVER && !b->waits_for_ever;
    for (uint32_t at = 0; is_hopeless && b->counts[ELEMENT_PENDING] > 0; at++)
        if (batch_element(b, at)->state == ELEMENT_PENDING)
            give_up(b, at);
    set_queued(b, b->verdict == VERDICT_TRUE && b->ready_count > 0 &&
                      batch_running(b) < b->max_running && !timer_is_set(&b->pause_timer));
    if (!b->in_queue.is_in)
        b->stuck_since = 0;
    if (b->outline == outline_batch(b))
        return;
    b->outline = outline_batch(b);
    LIST_FOREACH (&b->followers, struct condition, link, c)
        batch_touch(c->child);
}

const char *batch_reason(const struct batch *b, uint32_t position)
{
    const struct element *e = batch_element(b, position);
    enum verdict own = judge_element(b, position);
    if (e->flags & ELEMENT_IS_HELD)
        return "Held";
    if (own == VERDICT_NEVER || b->verdict == VERDICT_NEVER)
        return "DependencyNeverSatisfied";
    if (own == VERDICT_OPEN || b->verdict == VERDICT_OPEN)
        return "Dependency";
    if (e->flags & ELEMENT_IS_DELAYED)
        return "RetryDelay";
    return batch_running(b) >= b->max_running ? "MaxRunning" : "Resources";
}

// ---- time ----

static void on_pause_over(struct timer *timer, struct instant now)
{
    (void)now;
    batch_touch(CONTAINER_OF(timer, struct batch, pause_timer));
}

void batch_pause(struct batch *b)
{
    b->pause_timer.run = on_pause_over;
    timer_set(&b->marathon->timers, &b->pause_timer, b->marathon->now.mono + PAUSE_NS);
    batch_touch(b);
}

static void on_delay_over(struct timer *timer, struct instant now)
{
    struct batch *b = CONTAINER_OF(timer, struct batch, delay_timer);
    AUTO_BUF struct buf positions = b->delayed;
    b->delayed = BUF_INIT;
    b->marathon->now = now;
    for (size_t at = 0; at < positions.size; at += sizeof(uint32_t)) {
        uint32_t position;
        memcpy(&position, positions.data + at, sizeof(position));
        if (batch_element(b, position)->flags & ELEMENT_IS_DELAYED)
            batch_delay(b, position);
    }
}

void batch_delay(struct batch *b, uint32_t position)
{
    struct marathon *m = b->marathon;
    struct element *e = batch_change_unstored(b, position);
    int64_t left_ms = b->delay_ms - marathon_age_ms(m, &e->ended_at);
    if (left_ms <= 0) { // the stored flag may stay, because a restart finds the same
        e->flags &= (uint8_t)~ELEMENT_IS_DELAYED;
        batch_refresh(b, position);
        return;
    }
    int64_t due =
        time_add(m->now.mono, (left_ms > DELAY_STEP_MS ? left_ms : DELAY_STEP_MS) * NS_PER_MS);
    buf_append(&b->delayed, &position, sizeof(position));
    b->delay_timer.run = on_delay_over;
    if (!timer_is_set(&b->delay_timer) || due < b->delay_timer.deadline)
        timer_set(&m->timers, &b->delay_timer, due);
}
