// SPDX-License-Identifier: Apache-2.0
//
// Owns the runs and their elements: lookup, counting, the end of a run, and its expiry.

#include "marathon/batch/jobs/run.h"

#include <math.h>

#include "base/codes.h"
#include "marathon/agents/quarantine.h"
#include "marathon/batch/jobs/run_mail.h"
#include "marathon/batch/jobs/run_upload.h"
#include "marathon/placement/yield.h"

#define LENGTH_MAX_S (INT64_C(100) * 365 * 24 * 3600) // longer limits would overflow sums of times
#define EXPIRY_NS (60 * NS_PER_S)                     // the interval of the search for expired runs

enum { KEPT_MIN_MS = 5 * 60 * 1000 }; // clients that poll must see the end

struct chore {
    struct run *run; // no run is freed while there are chores
    uint32_t position;
};

// ---- lookup ----

int run_compare_numbers(const struct run *a, const struct run *b)
{
    return (a->number > b->number) - (a->number < b->number);
}

static int compare_all(const struct tree_node *x, const struct tree_node *y)
{
    return run_compare_numbers(CONTAINER_OF(x, struct run, in_all),
                               CONTAINER_OF(y, struct run, in_all));
}

static int compare_active(const struct tree_node *x, const struct tree_node *y)
{
    return run_compare_numbers(CONTAINER_OF(x, struct run, in_active),
                               CONTAINER_OF(y, struct run, in_active));
}

static int compare_ended(const struct tree_node *x, const struct tree_node *y)
{
    const struct run *a = CONTAINER_OF(x, struct run, in_ended);
    const struct run *b = CONTAINER_OF(y, struct run, in_ended);
    return a->ended_at != b->ended_at ? (a->ended_at < b->ended_at ? -1 : 1)
                                      : run_compare_numbers(a, b);
}

void runs_join(struct map *groups, const char *key, struct tree_node *node,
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

void runs_leave(struct map *groups, const char *key, struct tree_node *node)
{
    struct tree *group = map_get(groups, key);
    tree_remove(group, node);
    if (group->count == 0)
        mem_free(map_remove(groups, key));
}

struct tree_node *runs_seek(const struct runs *all, bool is_active, uint64_t number)
{
    struct tree_node *found = NULL;
    for (struct tree_node *at = is_active ? all->active.root : all->all.root; at != NULL;) {
        const struct run *run = is_active ? CONTAINER_OF(at, struct run, in_active)
                                          : CONTAINER_OF(at, struct run, in_all);
        bool is_late_enough = run->number + run->indices.count > number;
        found = is_late_enough ? at : found;
        at = is_late_enough ? at->left : at->right;
    }
    return found;
}

struct run *run_find(const struct marathon *m, uint64_t number)
{
    struct tree_node *node = runs_seek(m->runs, false, number);
    struct run *run = node != NULL ? CONTAINER_OF(node, struct run, in_all) : NULL;
    return run != NULL && run->number <= number ? run : NULL;
}

int64_t run_length_ms(const struct run *run)
{
    if (run->time_limit_s == 0)
        return 0;
    int64_t seconds = time_add(run->time_limit_s, run->overtime_s);
    return 1000 * (seconds < LENGTH_MAX_S ? seconds : LENGTH_MAX_S);
}

double run_show_megabytes(int64_t kib)
{
    return round((double)kib / 1024 * 1000) / 1000;
}

// ---- elements ----

static void drop_note(struct runs *all, struct note *note)
{
    if (note == NULL || --note->users > 0)
        return;
    map_remove(&all->notes, note->text);
    mem_free(note);
}

#define WORD_STARTS " /:'\""

static size_t measure_word(const char *text)
{
    return strcspn(text + 1, WORD_STARTS) + 1;
}

// Whether the word has a digit. Such words are indices, ids, sizes or times, and not causes.
static bool is_particular(const char *word, size_t size)
{
    return strcspn(word, "0123456789#") < size;
}

static uint64_t find_shape(const char *text)
{
    uint64_t hash = UINT64_C(0xcbf29ce484222325); // FNV-1a
    while (*text != '\0') {
        size_t size = measure_word(text);
        bool counts = !is_particular(text, size);
        for (size_t i = 0; i < size && counts; i++)
            hash = (hash ^ (uint8_t)text[i]) * UINT64_C(0x100000001b3);
        text += size;
    }
    return hash | 1;
}

void run_put_general_text(const char *text, struct buf *out)
{
    for (size_t size; *text != '\0'; text += size) {
        size = measure_word(text);
        if (!is_particular(text, size)) {
            buf_append(out, text, size);
            continue;
        }
        if (strchr(WORD_STARTS, *text) != NULL)
            buf_putc(out, *text);
        buf_putc(out, '#');
    }
}

void run_set_note(struct run *run, struct note **slot, const char *text)
{
    struct runs *all = run->marathon->runs;
    struct note *note = text != NULL ? map_get(&all->notes, text) : NULL;
    if (text != NULL && note == NULL) {
        note = mem_zalloc(sizeof(*note) + strlen(text) + 1);
        memcpy(note->text, text, strlen(text) + 1);
        note->shape = find_shape(text);
        map_add_borrowed(&all->notes, note->text, note);
    }
    if (note != NULL)
        note->users++;
    drop_note(all, *slot);
    *slot = note;
}

void element_set_code(struct element *e, unsigned code)
{
    if (e->message != NULL && code > CODE_OTHER)
        e->message->code = (uint8_t)code;
}

static void free_page(struct run *run, struct page *page)
{
    if (page == NULL || --page->users > 0)
        return;
    if (page == run->shared_page)
        run->shared_page = NULL;
    for (size_t i = 0; i < page->count; i++) {
        drop_note(run->marathon->runs, page->of[i].place);
        drop_note(run->marathon->runs, page->of[i].message);
    }
    mem_free(page);
}

// Replaces the page by one with `count` copies of `e`.
static void fill_page(struct run *run, uint32_t at, const struct element *e, size_t count)
{
    struct page *page = mem_zalloc(sizeof(*page) + count * sizeof(*e));
    page->users = 1;
    for (; page->count < count; page->count++)
        page->of[page->count] = *e;
    if (e->place != NULL)
        e->place->users += count;
    if (e->message != NULL)
        e->message->users += count;
    free_page(run, run->pages[at]);
    run->pages[at] = page;
}

const struct element *run_element(const struct run *run, uint32_t position)
{
    const struct page *page = run->pages[position / PAGE_ELEMENTS];
    return page == NULL ? &run->fresh : &page->of[page->count > 1 ? position % PAGE_ELEMENTS : 0];
}

struct element *run_change_unstored(struct run *run, uint32_t position)
{
    uint32_t at = position / PAGE_ELEMENTS, left = run->indices.count - at * PAGE_ELEMENTS;
    uint32_t count = left < PAGE_ELEMENTS ? left : PAGE_ELEMENTS;
    const struct page *page = run->pages[at];
    if (page == NULL || page->count < count || page->users > 1 || page == run->shared_page)
        fill_page(run, at, run_element(run, position), count);
    return &run->pages[at]->of[position % PAGE_ELEMENTS];
}

struct element *run_change(struct run *run, uint32_t position)
{
    run_keep_page(run, position / PAGE_ELEMENTS);
    return run_change_unstored(run, position);
}

struct element *run_change_page(struct run *run, uint32_t page)
{
    CHECK(run->pages[page] == NULL);
    fill_page(run, page, &run->fresh, 1);
    return run->pages[page]->of;
}

// Whether two elements can share a record. Elements that were launched never can.
static bool are_equal(const struct element *a, const struct element *b)
{
    if (a->launches > 0 || b->launches > 0)
        return false;
    return a->state == b->state && a->flags == b->flags && a->attempt == b->attempt &&
           a->ended_at == b->ended_at && a->message == b->message &&
           a->has_admins_hold == b->has_admins_hold && a->was_doubted == b->was_doubted;
}

void run_fold_page(struct run *run, uint32_t position)
{
    uint32_t at = position / PAGE_ELEMENTS;
    struct page *page = run->pages[at], *shared = run->shared_page;
    bool is_last = (position + 1) % PAGE_ELEMENTS == 0 || position + 1 == run->indices.count;
    if (!is_last || page == NULL || page->users > 1 || page == shared)
        return;
    for (size_t i = 0; i < page->count; i++)
        if (!are_equal(&page->of[i], page->of))
            return;
    if (shared != NULL && are_equal(page->of, shared->of)) {
        shared->users++;
        run->pages[at] = shared;
        free_page(run, page);
        return;
    }
    fill_page(run, at, page->of, 1);
    run->shared_page = run->pages[at];
}

const char *const element_state_names[ELEMENT_STATES] = {
    "PENDING",   "RUNNING", "COMPLETING",    "COMPLETED", "FAILED",
    "CANCELLED", "TIMEOUT", "OUT_OF_MEMORY", "NODE_FAIL", "PREEMPTED",
};

void run_mark_begun(struct run *run, struct element *e)
{
    run->begun_count += (e->flags & ELEMENT_HAS_BEGUN) == 0;
    e->flags |= ELEMENT_HAS_BEGUN;
}

void run_count(struct run *run, struct element *e, enum element_state state)
{
    run->counts[e->state]--;
    run->counts[state]++;
    e->state = (uint8_t)state;
    if (e->started_at != 0 &&
        (run->started_at == 0 || e->started_at < run->started_at || run->indices.count == 1))
        run->started_at = e->started_at;
    if (!element_has_ended(e))
        return;
    run_mark_begun(run, e);
    run->ended_at = e->ended_at > run->ended_at ? e->ended_at : run->ended_at;
}

static void activate(struct run *run);

void run_set_state(struct run *run, uint32_t position, enum element_state state)
{
    if (!run->in_active.is_in)
        activate(run);
    struct element *e = run_change_unstored(run, position);
    if (state == ELEMENT_PENDING && ((e->flags & ELEMENT_IS_DOUBTED) || e->has_admins_hold))
        e->flags |= ELEMENT_IS_HELD;
    bool had_ended = element_has_ended(e);
    run_count(run, e, state);
    run_mail_note_state(run, position, had_ended);
    run->kept_until = time_add(run->marathon->now.mono, KEPT_MIN_MS * NS_PER_MS);
    run_refresh(run, position);
    run_tell_followers(run, position);
}

// ---- life cycle ----

static void count_role(struct run *run, int change)
{
    struct map *roles = &run->marathon->runs->roles;
    intptr_t count = (intptr_t)map_get(roles, run->role) + change;
    if (count > 0)
        map_put(roles, run->role, (void *)count);
    else
        map_remove(roles, run->role);
    if (count == (change > 0))
        marathon_note_role(run->marathon, run->role);
}

static size_t measure_record(const struct run *run)
{
    return sizeof(*run) + strlen(run->stored) + strlen(run->shown) + strlen(run->kind) +
           run->indices.range_count * sizeof(struct index_range) +
           run->condition_count * sizeof(struct condition);
}

static void activate(struct run *run)
{
    struct runs *all = run->marathon->runs;
    if (run->in_ended.is_in) {
        run_count_backlog(run, -1);
        tree_remove(&all->ended, &run->in_ended);
    }
    tree_insert(&all->active, &run->in_active);
    run->ready = mem_calloc(run_page_count(run), sizeof(*run->ready));
    run->let_down = mem_calloc(run_page_count(run), sizeof(*run->let_down));
    run->size = measure_record(run);
    run_count_backlog(run, 1);
    all->yield_count += run->yields;
    all->scavenger_count += run->is_scavenger;
    count_role(run, 1);
    upload_note_need(run);
    run_link(run);
    if (run->yields)
        yield_begin(run->marathon);
}

static void deactivate(struct run *run)
{
    struct runs *all = run->marathon->runs;
    tree_remove(&all->active, &run->in_active);
    run_count_backlog(run, -1);
    all->yield_count -= run->yields;
    all->scavenger_count -= run->is_scavenger;
    count_role(run, -1);
    run_unlink(run);
    run_drop_app(run);
    mem_free(TAKE_PTR(run->ready));
    mem_free(TAKE_PTR(run->let_down));
    run->let_down_count = 0;
    buf_free(&run->delayed);
    timer_cancel(&run->marathon->timers, &run->pause_timer);
    timer_cancel(&run->marathon->timers, &run->delay_timer);
    timer_cancel(&run->marathon->timers, &run->start_timer);
    timer_cancel(&run->marathon->timers, &run->begin_timer);
    timer_cancel(&run->marathon->timers, &run->linger_timer);
}

static void finish(struct run *run)
{
    struct marathon *m = run->marathon;
    AUTO_FREE char *app_id = run_app_id(run);
    quarantine_forget_work(m, app_id);
    deactivate(run);
    for (uint32_t at = 0; at < run_page_count(run); at++) {
        uint32_t end = (at + 1) * PAGE_ELEMENTS;
        run_fold_page(run, (end < run->indices.count ? end : run->indices.count) - 1);
        // A shared page counts each time, because each has its key in the store.
        run->size += sizeof(struct page) + run->pages[at]->count * sizeof(struct element);
    }
    tree_insert(&m->runs->ended, &run->in_ended);
    upload_note_need(run);
    run_count_backlog(run, 1);
    if (!timer_is_set(&m->runs->expiry_timer))
        timer_set(&m->timers, &m->runs->expiry_timer, time_add(m->now.mono, EXPIRY_NS));
}

void run_add(struct run *run)
{
    run->pages = mem_calloc(run_page_count(run), sizeof(*run->pages));
    run->counts[ELEMENT_PENDING] = run->indices.count;
    tree_insert(&run->marathon->runs->all, &run->in_all);
}

void run_begin(struct run *run)
{
    run_mail_define(run);
    activate(run);
    run_touch(run);
    for (uint32_t position = 0; position < run->indices.count; position++) {
        const struct element *e = run_element(run, position);
        if (e->may_linger) {
            int64_t ended_at = e->ended_at;
            run_await_lingering(run, run->linger_ms - marathon_age_ms(run->marathon, &ended_at));
        }
        if (e->flags & ELEMENT_IS_DELAYED)
            run_delay(run, position);
        if (e->state == ELEMENT_PENDING)
            run_refresh(run, position);
        else if (!element_has_ended(e))
            run_touch_element(run, position);
        run_fold_page(run, position);
    }
    run_spread_limit(run);
}

void run_replace_record(struct run *run, const char *record, bool has_new_conditions)
{
    bool is_active = run->in_active.is_in, had_each = run->each_count > 0;
    const struct run_listener *listener = run->marathon->runs->listener;
    const struct run_standing standing = listener->before_update(run);
    run_count_backlog(run, -1);
    if (is_active)
        run_unlink(run);
    run->size -= measure_record(run);
    run_redefine(run, record);
    run_mail_define(run);
    run->size += measure_record(run);
    run_count_backlog(run, 1);
    run_keep(run);
    if (!is_active)
        return;
    run_link(run);
    run_touch(run);
    bool needs_pass = has_new_conditions && (had_each || run->each_count > 0);
    for (uint32_t at = 0; needs_pass && at < run->indices.count; at++) {
        run_refresh(run, at);
        run_fold_page(run, at);
    }
    run_review(run);
    listener->after_update(run, standing);
}

void run_free(struct run *run)
{
    struct runs *all = run->marathon->runs;
    if (run->in_active.is_in)
        deactivate(run);
    run_drop_app(run);
    if (run->in_ended.is_in) {
        run_count_backlog(run, -1);
        tree_remove(&all->ended, &run->in_ended);
    }
    if (run->in_all.is_in)
        tree_remove(&all->all, &run->in_all);
    for (uint32_t at = 0; run->pages != NULL && at < run_page_count(run); at++)
        free_page(run, run->pages[at]);
    list_remove(&run->touched);
    run_mail_free(run);
    upload_free(run);
    indices_free(&run->indices);
    MAP_FOREACH (&run->cause_times, entry)
        mem_free(entry->value);
    map_free(&run->cause_times);
    MAP_FOREACH (&run->linger_ends, entry)
        mem_free(entry->value);
    map_free(&run->linger_ends);
    MAP_FOREACH (&run->preemptions, entry)
        mem_free(entry->value);
    map_free(&run->preemptions);
    char *texts[] = {run->stored,      run->shown,     run->name,     run->user,
                     run->role,        run->owner,     run->kind,     run->account,
                     run->reservation, run->partition, run->gpu_type, run->digest};
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++)
        mem_free(texts[i]);
    mem_free(run->conditions);
    mem_free(run->pages);
    mem_free(run);
}

static void on_expiry(struct timer *timer, struct instant now)
{
    struct runs *all = CONTAINER_OF(timer, struct runs, expiry_timer);
    struct marathon *m = all->marathon;
    m->now = now;
    runs_settle(m);
    for (struct tree_node *node = all->ended.first, *next; node != NULL; node = next) {
        struct run *run = CONTAINER_OF(node, struct run, in_ended);
        int64_t age_ms = marathon_now_ms(m) - run->ended_at;
        next = node->next;
        bool is_old = age_ms >= m->options.history_age_ns / NS_PER_MS;
        if (age_ms < KEPT_MIN_MS || (!is_old && !runs_exceed_history(m)))
            break;
        if (now.mono < run->kept_until)
            continue; // the news of its end came late
        if (!is_old && !run_exceeds_history(run))
            continue;
        if (!list_is_empty(&run->followers) || !list_is_empty(&run->element_followers))
            continue;
        run_keep(run);
        for (uint32_t at = 0; at < run_page_count(run); at++)
            run_keep_page(run, at);
        upload_expire(run);
        run_free(run);
    }
    if (all->ended.count > 0)
        timer_set(&m->timers, timer, time_add(now.mono, EXPIRY_NS));
}

void runs_begin(struct marathon *m, const struct run_listener *listener)
{
    struct runs *all = m->runs = arena_calloc(m->arena, 1, sizeof(*all));
    all->marathon = m;
    all->listener = listener;
    all->all = TREE_INIT(compare_all);
    all->active = TREE_INIT(compare_active);
    all->ended = TREE_INIT(compare_ended);
    all->expiry_timer.run = on_expiry;
    list_init(&all->touched);
}

void runs_resume(struct marathon *m)
{
    m->runs->kept_page = 0;
    TREE_FOREACH (&m->runs->all, node)
        run_begin(CONTAINER_OF(node, struct run, in_all));
    runs_settle(m);
}

void runs_free(struct marathon *m)
{
    struct runs *all = m->runs;
    while (all->active.last != NULL) // a run leaves the lists of its parents before they go
        deactivate(CONTAINER_OF(all->active.last, struct run, in_active));
    while (all->all.last != NULL)
        run_free(CONTAINER_OF(all->all.last, struct run, in_all));
    uploads_free(m);
    timer_cancel(&m->timers, &all->expiry_timer);
    timer_cancel(&m->timers, &all->keep_timer);
    struct map *maps[] = {&all->namesakes, &all->roles,    &all->notes,
                          &all->yielding,  &all->backlogs, &all->twins};
    for (size_t i = 0; i < ARRAY_COUNT(maps); i++)
        map_free(maps[i]);
    buf_free(&all->chores);
}

// ---- settling ----

void run_touch(struct run *run)
{
    if (list_is_empty(&run->touched))
        list_append(&run->marathon->runs->touched, &run->touched);
}

void run_touch_element(struct run *run, uint32_t position)
{
    struct chore chore = {run, position};
    buf_append(&run->marathon->runs->chores, &chore, sizeof(chore));
}

bool runs_have_work(const struct marathon *m)
{
    return m->runs->chores.size > 0 || !list_is_empty(&m->runs->touched);
}

static void do_chores(struct runs *all)
{
    AUTO_BUF struct buf chores = all->chores;
    all->chores = BUF_INIT;
    for (size_t at = 0; at < chores.size; at += sizeof(struct chore)) {
        struct chore chore;
        memcpy(&chore, chores.data + at, sizeof(chore));
        const struct element *e = run_element(chore.run, chore.position);
        if (e->state == ELEMENT_PENDING)
            run_refresh(chore.run, chore.position);
        else if (!element_has_ended(e))
            run_examine(chore.run, chore.position);
        run_fold_page(chore.run, chore.position);
    }
}

void runs_settle(struct marathon *m)
{
    struct runs *all = m->runs;
    while (runs_have_work(m)) {
        if (all->chores.size > 0) {
            do_chores(all);
            continue;
        }
        struct run *run = LIST_ENTRY(all->touched.next, struct run, touched);
        list_remove(&run->touched);
        if (!run->in_active.is_in)
            continue;
        run_review(run);
        run_mail_note_review(run);
        if (run_has_ended(run) && !timer_is_set(&run->linger_timer))
            finish(run);
        else if (run_running(run) == 0 && !run->in_heads.is_in)
            run_drop_app(run);
    }
}
