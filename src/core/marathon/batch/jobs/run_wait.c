// SPDX-License-Identifier: Apache-2.0
//
// Decides what may start. An element is ready unless it is held, waits for a retry, or waits for
// the same element of another run. A run is queued while it has a ready element, its other
// conditions are true, its time has come, and it is below its limit.
//
// Conditions are read from the parents' current state, so they need no stored state of their own.

#include "marathon/batch/jobs/run.h"
#include "marathon/batch/jobs/run_partition.h"
#include "marathon/batch/jobs/run_upload.h"
#include "marathon/state/asker.h"

#define PAUSE_NS NS_PER_S

enum {
    DELAY_STEP_MS = 100,       // the least time between two looks at a run's retries
    BEGIN_STEP_MS = 60 * 1000, // the most between two looks at its `begin`, as clocks are set
};

// ---- conditions ----

static int compare_namesakes(const struct tree_node *x, const struct tree_node *y)
{
    return run_compare_numbers(CONTAINER_OF(x, struct run, in_namesakes),
                               CONTAINER_OF(y, struct run, in_namesakes));
}

static char *name_key(const char *user, const char *name)
{
    return mem_printf("%zu %s%s", strlen(user), user, name);
}

const struct run *run_find_earlier_namesake(const struct run *run, const char *name)
{
    AUTO_FREE char *key = name_key(run->user, name);
    const struct tree *group = map_get(&run->marathon->runs->namesakes, key);
    const struct run *found = NULL;
    for (const struct tree_node *at = group != NULL ? group->root : NULL; at != NULL;) {
        const struct run *other = CONTAINER_OF(at, struct run, in_namesakes);
        bool is_earlier = other->number < run->number;
        found = is_earlier ? other : found;
        at = is_earlier ? at->right : at->left;
    }
    return found;
}

void run_link(struct run *run)
{
    AUTO_FREE char *key = name_key(run->user, run->name);
    runs_join(&run->marathon->runs->namesakes, key, &run->in_namesakes, compare_namesakes);
    if (run->in_namesakes.next != NULL)
        run_touch(CONTAINER_OF(run->in_namesakes.next, struct run, in_namesakes));
    for (size_t i = 0; i < run->condition_count; i++) {
        struct condition *c = &run->conditions[i];
        c->parent = run_find(run->marathon, c->number);
        if (c->parent != NULL)
            list_append(c->is_each || c->index >= 0 ? &c->parent->element_followers
                                                    : &c->parent->followers,
                        &c->link);
    }
}

void run_unlink(struct run *run)
{
    AUTO_FREE char *key = name_key(run->user, run->name);
    run->marathon->runs->listener->on_review(run, false);
    if (run->in_namesakes.next != NULL)
        run_touch(CONTAINER_OF(run->in_namesakes.next, struct run, in_namesakes));
    runs_leave(&run->marathon->runs->namesakes, key, &run->in_namesakes);
    for (size_t i = 0; i < run->condition_count; i++) {
        if (run->conditions[i].parent != NULL)
            list_remove(&run->conditions[i].link);
        run->conditions[i].parent = NULL;
    }
}

// What conditions can see of a run or an element.
enum { HAS_BEGUN = 1, HAS_ENDED = 2, HAS_FAILED = 4 };

static unsigned outline_run(const struct run *run)
{
    uint32_t ended = run->indices.count - run->counts[ELEMENT_PENDING] - run_running(run);
    return (run->begun_count == run->indices.count ? HAS_BEGUN : 0U) |
           (run_has_ended(run) && !timer_is_set(&run->linger_timer) ? HAS_ENDED : 0U) |
           (ended > run->counts[ELEMENT_COMPLETED] ? HAS_FAILED : 0U);
}

static unsigned outline_element(const struct run *run, uint32_t position)
{
    const struct element *e = run_element(run, position);
    bool lingers = e->may_linger && timer_is_set(&run->linger_timer);
    return (e->flags & ELEMENT_HAS_BEGUN ? HAS_BEGUN : 0U) |
           (element_has_ended(e) && !lingers ? HAS_ENDED : 0U) |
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
    unsigned is = index >= 0 ? outline_element(c->parent, position) : outline_run(c->parent);
    if (c->on == ON_START)
        return is & HAS_BEGUN ? VERDICT_TRUE : VERDICT_OPEN;
    if (c->on == ON_SUCCESS && (is & HAS_FAILED))
        return VERDICT_NEVER;
    if (!(is & HAS_ENDED))
        return VERDICT_OPEN;
    return c->on == ON_FAILURE && !(is & HAS_FAILED) ? VERDICT_NEVER : VERDICT_TRUE;
}

static enum verdict judge_element(const struct run *run, uint32_t position)
{
    enum verdict all = VERDICT_TRUE;
    for (size_t i = 0; i < run->each_count && all != VERDICT_NEVER; i++) {
        enum verdict one = judge(&run->conditions[i], indices_at(&run->indices, position));
        all = one != VERDICT_TRUE ? one : all;
    }
    return all;
}

static enum verdict judge_run(const struct run *run)
{
    size_t found[VERDICT_NEVER + 1] = {0}, count = run->condition_count - run->each_count;
    for (size_t i = run->each_count; i < run->condition_count; i++)
        found[judge(&run->conditions[i], run->conditions[i].index)]++;
    bool needs_any = run->needs_any && count > 0;
    if (needs_any ? found[VERDICT_NEVER] == count : found[VERDICT_NEVER] > 0)
        return VERDICT_NEVER;
    if (run->is_singleton && run->in_namesakes.previous != NULL)
        return VERDICT_OPEN;
    return found[VERDICT_TRUE] >= (needs_any ? 1 : count) ? VERDICT_TRUE : VERDICT_OPEN;
}

static void give_up(struct run *run, uint32_t position)
{
    run_cancel(run, position, NULL);
    run_change_unstored(run, position)->flags |= ELEMENT_IS_IMPOSSIBLE;
}

void run_tell_followers(struct run *run, uint32_t position)
{
    LIST_FOREACH (&run->element_followers, struct condition, link, c) {
        uint32_t index = indices_at(&run->indices, position), theirs;
        if (c->is_each && indices_find(&c->child->indices, index, &theirs))
            run_touch_element(c->child, theirs);
        else if (c->index == index)
            run_touch(c->child);
    }
}

// ---- readiness ----

// Sets the element's bit in `let_down`. A dependency on a failure that has not come does not count.
static void note_let_down(struct run *run, uint32_t position, enum verdict verdict)
{
    uint64_t *word = &run->let_down[position / 64], bit = UINT64_C(1) << position % 64;
    bool is = false;
    for (size_t i = 0; verdict == VERDICT_NEVER && !is && i < run->each_count; i++)
        is = run->conditions[i].on != ON_FAILURE &&
             judge(&run->conditions[i], indices_at(&run->indices, position)) == VERDICT_NEVER;
    if (is == ((*word & bit) != 0))
        return;
    *word ^= bit;
    run->let_down_count = is ? run->let_down_count + 1 : run->let_down_count - 1;
}

void run_refresh(struct run *run, uint32_t position)
{
    const struct element *e = run_element(run, position);
    enum verdict verdict =
        e->state == ELEMENT_PENDING ? judge_element(run, position) : VERDICT_OPEN;
    bool is_ready = verdict == VERDICT_TRUE && !(e->flags & (ELEMENT_IS_HELD | ELEMENT_IS_DELAYED));
    if (is_ready && run->upload != NULL)
        is_ready = upload_find_absent_node(run, position) == NULL;
    uint64_t *word = &run->ready[position / 64], bit = UINT64_C(1) << position % 64;
    if (is_ready != ((*word & bit) != 0)) {
        *word ^= bit;
        run->ready_count = is_ready ? run->ready_count + 1 : run->ready_count - 1;
    }
    if (is_ready && position / 64 < run->ready_from)
        run->ready_from = position / 64;
    note_let_down(run, position, verdict);
    run_touch(run);
    if (verdict == VERDICT_NEVER && !run->waits_for_ever)
        give_up(run, position);
}

uint32_t run_next_ready(struct run *run)
{
    while (run->ready[run->ready_from] == 0)
        run->ready_from++;
    return run->ready_from * 64 + (uint32_t)__builtin_ctzll(run->ready[run->ready_from]);
}

uint32_t run_ready_after(const struct run *run, uint32_t position)
{
    uint32_t at = position / 64;
    uint64_t word = run->ready[at] & ~(UINT64_MAX >> (63 - position % 64));
    while (word == 0 && ++at < run_page_count(run))
        word = run->ready[at];
    return word != 0 ? at * 64 + (uint32_t)__builtin_ctzll(word) : UINT32_MAX;
}

static bool is_barred(const struct run *run)
{
    return account_is_barred(run->marathon, run->owner, run->user) ||
           run_find_partition_bar(run) != NULL;
}

static void on_begin_timer(struct timer *timer, struct instant now)
{
    struct run *run = CONTAINER_OF(timer, struct run, begin_timer);
    run->marathon->now = now;
    run_touch(run);
}

// Sets the timer, which runs exactly while the run waits for its `begin`.
static void await_begin(struct run *run)
{
    struct marathon *m = run->marathon;
    int64_t left_ms = run->begin_at - marathon_now_ms(m);
    if (left_ms <= 0) {
        timer_cancel(&m->timers, &run->begin_timer);
        return;
    }
    left_ms = left_ms < BEGIN_STEP_MS ? left_ms : BEGIN_STEP_MS;
    run->begin_timer.run = on_begin_timer;
    timer_set(&m->timers, &run->begin_timer, time_add(m->now.mono, left_ms * NS_PER_MS));
}

void run_review(struct run *run)
{
    await_begin(run);
    run->verdict = judge_run(run);
    bool is_hopeless = run->verdict == VERDICT_NEVER && !run->waits_for_ever;
    for (uint32_t at = 0; is_hopeless && run->counts[ELEMENT_PENDING] > 0; at++) {
        if (run_element(run, at)->state == ELEMENT_PENDING)
            give_up(run, at);
        run_fold_page(run, at);
    }
    bool is_ready = run->verdict == VERDICT_TRUE && run_count_startable(run) > 0 &&
                    !timer_is_set(&run->pause_timer) && !timer_is_set(&run->begin_timer);
    run->marathon->runs->listener->on_review(run,
                                             is_ready && !run->is_unconfirmed && !is_barred(run));
    if (!run->in_queue.is_in)
        run->stuck_since = 0;
    if (run->outline == outline_run(run))
        return;
    run->outline = outline_run(run);
    LIST_FOREACH (&run->followers, struct condition, link, c)
        run_touch(c->child);
}

void runs_review_owners(struct marathon *m)
{
    TREE_FOREACH (&m->runs->active, node) {
        struct run *run = CONTAINER_OF(node, struct run, in_active);
        run_review_node_access(run);
        if (run->ready_count > 0 && run->in_queue.is_in == is_barred(run))
            run_touch(run);
    }
}

const char *run_reason(const struct run *run, uint32_t position)
{
    const struct element *e = run_element(run, position);
    enum verdict own = judge_element(run, position);
    if (e->flags & ELEMENT_IS_HELD)
        return "Held";
    if (run_find_partition_bar(run) != NULL)
        return run_find_partition_bar(run)->reason;
    if (is_barred(run))
        return "InvalidAccount";
    if (own == VERDICT_NEVER || run->verdict == VERDICT_NEVER)
        return "DependencyNeverSatisfied";
    if (own == VERDICT_OPEN || run->verdict == VERDICT_OPEN)
        return "Dependency";
    if (timer_is_set(&run->begin_timer))
        return "BeginTime";
    if (e->flags & ELEMENT_IS_DELAYED)
        return "RetryDelay";
    if (upload_find_absent_node(run, position) != NULL)
        return "FilesNodeDown";
    if (run_running(run) >= run->max_running)
        return "MaxRunning";
    return run->in_queue.is_in ? NULL : "Resources";
}

// Whether all parents of per-element dependencies have ended. Until then, more may become ready.
static bool have_each_parents_ended(const struct run *run)
{
    for (size_t i = 0; i < run->each_count; i++) {
        const struct run *parent = run->conditions[i].parent;
        if (parent != NULL && !(outline_run(parent) & HAS_ENDED))
            return false;
    }
    return true;
}

bool run_is_let_down(const struct run *run)
{
    if (!run->waits_for_ever)
        return false;
    if (run->let_down_count > 0 && run->ready_count == 0 && have_each_parents_ended(run))
        return true;
    for (size_t i = run->each_count; run->verdict == VERDICT_NEVER && i < run->condition_count;
         i++) {
        const struct condition *c = &run->conditions[i];
        if (c->on != ON_FAILURE && judge(c, c->index) == VERDICT_NEVER)
            return true;
    }
    return false;
}

// ---- time ----

static void on_pause_over(struct timer *timer, struct instant)
{
    run_touch(CONTAINER_OF(timer, struct run, pause_timer));
}

void run_pause(struct run *run)
{
    run->pause_timer.run = on_pause_over;
    timer_set(&run->marathon->timers, &run->pause_timer, run->marathon->now.mono + PAUSE_NS);
    run_touch(run);
}

static void on_delay_over(struct timer *timer, struct instant now)
{
    struct run *run = CONTAINER_OF(timer, struct run, delay_timer);
    AUTO_BUF struct buf positions = run->delayed;
    run->delayed = BUF_INIT;
    run->marathon->now = now;
    for (size_t at = 0; at < positions.size; at += sizeof(uint32_t)) {
        uint32_t position;
        memcpy(&position, positions.data + at, sizeof(position));
        if (run_element(run, position)->flags & ELEMENT_IS_DELAYED)
            run_delay(run, position);
    }
}

static void on_linger_over(struct timer *timer, struct instant now)
{
    struct run *run = CONTAINER_OF(timer, struct run, linger_timer);
    run->marathon->now = now;
    for (uint32_t at = 0; at < run->indices.count; at++)
        if (run_element(run, at)->may_linger)
            run_tell_followers(run, at);
    run_touch(run);
}

void run_await_lingering(struct run *run, int64_t left_ms)
{
    struct marathon *m = run->marathon;
    int64_t due = time_add(m->now.mono, time_from_ns((double)left_ms * NS_PER_MS));
    run->linger_timer.run = on_linger_over;
    if (left_ms > 0 && (!timer_is_set(&run->linger_timer) || due > run->linger_timer.deadline))
        timer_set(&m->timers, &run->linger_timer, due);
}

void run_note_lingering(struct run *run, uint32_t position)
{
    run_await_lingering(run, run->linger_ms);
    char key[16];
    text_format(key, sizeof(key), "%u", position);
    int64_t *until = mem_zalloc(sizeof(*until));
    *until = time_add(run->marathon->now.mono, time_from_ns((double)run->linger_ms * NS_PER_MS));
    mem_free(map_put(&run->linger_ends, key, until));
}

// Forgets a time that has passed.
static int64_t find_linger_left_ms(struct run *run, uint32_t position)
{
    char key[16];
    text_format(key, sizeof(key), "%u", position);
    const int64_t *until = map_get(&run->linger_ends, key);
    int64_t left_ms = until != NULL ? (*until - run->marathon->now.mono) / NS_PER_MS : 0;
    if (left_ms <= 0)
        mem_free(map_remove(&run->linger_ends, key));
    return left_ms;
}

static int64_t find_delay_left_ms(struct run *run, uint32_t position, struct element *e)
{
    struct marathon *m = run->marathon;
    int64_t age_ms = marathon_age_ms(m, &e->ended_at);
    if (!e->may_linger)
        return run->delay_ms - age_ms;
    // A requeue has cleared the failures, and waits only for the former task.
    bool is_longer = e->failures > 0 && run->delay_ms > run->linger_ms;
    int64_t left_ms = (is_longer ? run->delay_ms : run->linger_ms) - age_ms;
    // The element's end may be that of another rank, and earlier.
    int64_t last_ms = find_linger_left_ms(run, position);
    return left_ms > last_ms ? left_ms : last_ms;
}

void run_delay(struct run *run, uint32_t position)
{
    struct marathon *m = run->marathon;
    struct element *e = run_change_unstored(run, position);
    int64_t left_ms = find_delay_left_ms(run, position, e);
    if (left_ms <= 0) { // the stored flag may stay, because a restart finds the same
        e->flags &= (uint8_t)~ELEMENT_IS_DELAYED;
        run_refresh(run, position);
        return;
    }
    int64_t due =
        time_add(m->now.mono, (left_ms > DELAY_STEP_MS ? left_ms : DELAY_STEP_MS) * NS_PER_MS);
    buf_append(&run->delayed, &position, sizeof(position));
    run->delay_timer.run = on_delay_over;
    if (!timer_is_set(&run->delay_timer) || due < run->delay_timer.deadline)
        timer_set(&m->timers, &run->delay_timer, due);
}
