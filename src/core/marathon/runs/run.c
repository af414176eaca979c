// SPDX-License-Identifier: Apache-2.0
//
// Owns the batches and their elements: lookup, counting, the end of a batch, and its expiry.

#include "marathon/runs/run.h"

#include "base/mem.h"

#define EXPIRY_NS (60 * NS_PER_S) // the interval of the search for expired batches

enum { KEPT_MIN_MS = 5 * 60 * 1000 }; // clients that poll must see the end

struct chore {
    struct batch *batch; // no batch is freed while there are chores
    uint32_t position;
};

// ---- lookup ----

int batch_compare_numbers(const struct batch *a, const struct batch *b)
{
    return (a->number > b->number) - (a->number < b->number);
}

static int compare_all(const struct tree_node *x, const struct tree_node *y)
{
    return batch_compare_numbers(CONTAINER_OF(x, struct batch, in_all),
                                 CONTAINER_OF(y, struct batch, in_all));
}

static int compare_active(const struct tree_node *x, const struct tree_node *y)
{
    return batch_compare_numbers(CONTAINER_OF(x, struct batch, in_active),
                                 CONTAINER_OF(y, struct batch, in_active));
}

static int compare_ended(const struct tree_node *x, const struct tree_node *y)
{
    const struct batch *a = CONTAINER_OF(x, struct batch, in_ended);
    const struct batch *b = CONTAINER_OF(y, struct batch, in_ended);
    return a->ended_at != b->ended_at ? (a->ended_at < b->ended_at ? -1 : 1)
                                      : batch_compare_numbers(a, b);
}

struct tree_node *batches_seek(const struct batches *all, bool is_active, uint64_t number)
{
    struct tree_node *found = NULL;
    for (struct tree_node *at = is_active ? all->active.root : all->all.root; at != NULL;) {
        const struct batch *b = is_active ? CONTAINER_OF(at, struct batch, in_active)
                                          : CONTAINER_OF(at, struct batch, in_all);
        bool is_late_enough = b->number + b->indices.count > number;
        found = is_late_enough ? at : found;
        at = is_late_enough ? at->left : at->right;
    }
    return found;
}

struct batch *batch_find(const struct marathon *m, uint64_t number)
{
    struct tree_node *node = batches_seek(m->batches, false, number);
    struct batch *b = node != NULL ? CONTAINER_OF(node, struct batch, in_all) : NULL;
    return b != NULL && b->number <= number ? b : NULL;
}

// ---- elements ----

static void drop_note(struct batches *all, struct note *note)
{
    if (note == NULL || --note->users > 0)
        return;
    map_remove(&all->notes, note->text);
    mem_free(note);
}

void batch_set_note(struct batch *b, struct note **slot, const char *text)
{
    struct batches *all = b->marathon->batches;
    struct note *note = text != NULL ? map_get(&all->notes, text) : NULL;
    if (text != NULL && note == NULL) {
        note = mem_zalloc(sizeof(*note) + strlen(text) + 1);
        memcpy(note->text, text, strlen(text) + 1);
        map_add_borrowed(&all->notes, note->text, note);
    }
    if (note != NULL)
        note->users++;
    drop_note(all, *slot);
    *slot = note;
}

static void free_page(struct batch *b, struct page *page)
{
    for (size_t i = 0; page != NULL && i < page->count; i++) {
        drop_note(b->marathon->batches, page->of[i].place);
        drop_note(b->marathon->batches, page->of[i].message);
    }
    mem_free(page);
}

// Replaces the page by one with `count` copies of `e`.
static void fill_page(struct batch *b, uint32_t at, const struct element *e, size_t count)
{
    struct page *page = mem_zalloc(sizeof(*page) + count * sizeof(*e));
    for (; page->count < count; page->count++)
        page->of[page->count] = *e;
    if (e->place != NULL)
        e->place->users += count;
    if (e->message != NULL)
        e->message->users += count;
    free_page(b, b->pages[at]);
    b->pages[at] = page;
}

const struct element *batch_element(const struct batch *b, uint32_t position)
{
    const struct page *page = b->pages[position / PAGE_ELEMENTS];
    return page == NULL ? &b->fresh : &page->of[page->count > 1 ? position % PAGE_ELEMENTS : 0];
}

struct element *batch_change_unstored(struct batch *b, uint32_t position)
{
    uint32_t at = position / PAGE_ELEMENTS, left = b->indices.count - at * PAGE_ELEMENTS;
    uint32_t count = left < PAGE_ELEMENTS ? left : PAGE_ELEMENTS;
    if (b->pages[at] == NULL || b->pages[at]->count < count)
        fill_page(b, at, batch_element(b, position), count);
    return &b->pages[at]->of[position % PAGE_ELEMENTS];
}

struct element *batch_change(struct batch *b, uint32_t position)
{
    batch_keep_page(b, position / PAGE_ELEMENTS);
    return batch_change_unstored(b, position);
}

void batch_mark_begun(struct batch *b, struct element *e)
{
    b->begun_count += (e->flags & ELEMENT_HAS_BEGUN) == 0;
    e->flags |= ELEMENT_HAS_BEGUN;
}

void batch_count(struct batch *b, struct element *e, enum element_state state)
{
    b->counts[e->state]--;
    b->counts[state]++;
    e->state = (uint8_t)state;
    if (e->started_at != 0 &&
        (b->started_at == 0 || e->started_at < b->started_at || b->indices.count == 1))
        b->started_at = e->started_at;
    if (!element_has_ended(e))
        return;
    batch_mark_begun(b, e);
    b->ended_at = e->ended_at > b->ended_at ? e->ended_at : b->ended_at;
}

static void activate(struct batch *b);

void batch_set_state(struct batch *b, uint32_t position, enum element_state state)
{
    if (!b->in_active.is_in)
        activate(b);
    batch_count(b, batch_change_unstored(b, position), state);
    batch_refresh(b, position);
    batch_tell_followers(b, position);
}

// ---- life cycle ----

static void count_role(struct batch *b, int change)
{
    struct map *roles = &b->marathon->batches->roles;
    intptr_t count = (intptr_t)map_get(roles, b->role) + change;
    if (count > 0)
        map_put(roles, b->role, (void *)count);
    else
        map_remove(roles, b->role);
    if (count == (change > 0))
        marathon_note_role(b->marathon, b->role);
}

static void activate(struct batch *b)
{
    struct batches *all = b->marathon->batches;
    if (b->in_ended.is_in) {
        tree_remove(&all->ended, &b->in_ended);
        all->ended_size -= b->size;
    }
    tree_insert(&all->active, &b->in_active);
    b->ready = mem_calloc(batch_page_count(b), sizeof(*b->ready));
    b->size = sizeof(*b) + strlen(b->stored) + strlen(b->shown) + strlen(b->kind) +
              b->indices.range_count * sizeof(struct index_range) +
              b->condition_count * sizeof(struct condition);
    all->active_size += b->size;
    all->active_elements += b->indices.count;
    all->yield_count += b->yields;
    count_role(b, 1);
    batch_link(b);
    if (b->yields)
        yield_begin(b->marathon);
}

static void deactivate(struct batch *b)
{
    struct batches *all = b->marathon->batches;
    tree_remove(&all->active, &b->in_active);
    all->active_size -= b->size;
    all->active_elements -= b->indices.count;
    all->yield_count -= b->yields;
    count_role(b, -1);
    batch_unlink(b);
    batch_drop_app(b);
    mem_free(TAKE_PTR(b->ready));
    buf_free(&b->delayed);
    timer_cancel(&b->marathon->timers, &b->pause_timer);
    timer_cancel(&b->marathon->timers, &b->delay_timer);
    timer_cancel(&b->marathon->timers, &b->start_timer);
}

// Whether no element of the page was ever launched, and all were cancelled together.
static bool is_uniform(const struct page *page)
{
    for (size_t i = 0; i < page->count; i++) {
        const struct element *e = &page->of[i], *first = page->of;
        if (e->launches > 0 || e->attempt != first->attempt || e->flags != first->flags ||
            e->ended_at != first->ended_at || e->message != first->message)
            return false;
    }
    return true;
}

static void finish(struct batch *b)
{
    struct marathon *m = b->marathon;
    deactivate(b);
    for (uint32_t at = 0; at < batch_page_count(b); at++) {
        if (b->pages[at]->count > 1 && is_uniform(b->pages[at]))
            fill_page(b, at, b->pages[at]->of, 1);
        b->size += sizeof(struct page) + b->pages[at]->count * sizeof(struct element);
    }
    tree_insert(&m->batches->ended, &b->in_ended);
    m->batches->ended_size += b->size;
    if (!timer_is_set(&m->batches->expiry_timer))
        timer_set(&m->timers, &m->batches->expiry_timer, time_add(m->now.mono, EXPIRY_NS));
}

void batch_add(struct batch *b)
{
    b->pages = mem_calloc(batch_page_count(b), sizeof(*b->pages));
    b->counts[ELEMENT_PENDING] = b->indices.count;
    tree_insert(&b->marathon->batches->all, &b->in_all);
}

void batch_begin(struct batch *b)
{
    activate(b);
    batch_touch(b);
    for (uint32_t position = 0; position < b->indices.count; position++) {
        const struct element *e = batch_element(b, position);
        if (e->flags & ELEMENT_IS_DELAYED)
            batch_delay(b, position);
        if (e->state == ELEMENT_PENDING)
            batch_refresh(b, position);
        else if (!element_has_ended(e))
            batch_touch_element(b, position);
    }
}

void batch_free(struct batch *b)
{
    struct batches *all = b->marathon->batches;
    if (b->in_active.is_in)
        deactivate(b);
    batch_drop_app(b);
    if (b->in_ended.is_in) {
        tree_remove(&all->ended, &b->in_ended);
        all->ended_size -= b->size;
    }
    if (b->in_all.is_in)
        tree_remove(&all->all, &b->in_all);
    for (uint32_t at = 0; b->pages != NULL && at < batch_page_count(b); at++)
        free_page(b, b->pages[at]);
    list_remove(&b->touched);
    indices_free(&b->indices);
    char *texts[] = {b->stored, b->shown, b->name, b->user, b->role, b->owner, b->kind};
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++)
        mem_free(texts[i]);
    mem_free(b->conditions);
    mem_free(b->pages);
    mem_free(b);
}

static void on_expiry(struct timer *timer, struct instant now)
{
    struct batches *all = CONTAINER_OF(timer, struct batches, expiry_timer);
    struct marathon *m = all->marathon;
    m->now = now;
    batches_settle(m);
    for (struct tree_node *node = all->ended.first, *next; node != NULL; node = next) {
        struct batch *b = CONTAINER_OF(node, struct batch, in_ended);
        int64_t age_ms = marathon_now_ms(m) - b->ended_at;
        next = node->next;
        if (age_ms < KEPT_MIN_MS || (age_ms < m->options.history_age_ns / NS_PER_MS &&
                                     all->ended_size <= m->options.history_size))
            break;
        if (!list_is_empty(&b->followers) || !list_is_empty(&b->element_followers))
            continue;
        batch_keep(b);
        for (uint32_t at = 0; at < batch_page_count(b); at++)
            batch_keep_page(b, at);
        batch_free(b);
    }
    if (all->ended.count > 0)
        timer_set(&m->timers, timer, time_add(now.mono, EXPIRY_NS));
}

void batches_begin(struct marathon *m)
{
    struct batches *all = m->batches = arena_calloc(m->arena, 1, sizeof(*all));
    all->marathon = m;
    all->all = TREE_INIT(compare_all);
    all->active = TREE_INIT(compare_active);
    all->ended = TREE_INIT(compare_ended);
    all->heads = TREE_INIT(batch_compare_heads);
    all->expiry_timer.run = on_expiry;
    list_init(&all->touched);
}

void batches_resume(struct marathon *m)
{
    m->batches->kept_page = 0;
    TREE_FOREACH (&m->batches->all, node)
        batch_begin(CONTAINER_OF(node, struct batch, in_all));
    batches_settle(m);
}

void batches_free(struct marathon *m)
{
    struct batches *all = m->batches;
    while (all->all.last != NULL) // a batch goes before its parents
        batch_free(CONTAINER_OF(all->all.last, struct batch, in_all));
    timer_cancel(&m->timers, &all->expiry_timer);
    timer_cancel(&m->timers, &all->keep_timer);
    struct map *maps[] = {&all->queues, &all->namesakes, &all->roles, &all->notes, &all->yielding};
    for (size_t i = 0; i < ARRAY_COUNT(maps); i++)
        map_free(maps[i]);
    buf_free(&all->chores);
}

// ---- settling ----

void batch_touch(struct batch *b)
{
    if (list_is_empty(&b->touched))
        list_append(&b->marathon->batches->touched, &b->touched);
}

void batch_touch_element(struct batch *b, uint32_t position)
{
    struct chore chore = {b, position};
    buf_append(&b->marathon->batches->chores, &chore, sizeof(chore));
}

bool batches_have_work(const struct marathon *m)
{
    return m->batches->chores.size > 0 || !list_is_empty(&m->batches->touched);
}

static void do_chores(struct batches *all)
{
    AUTO_BUF struct buf chores = all->chores;
    all->chores = BUF_INIT;
    for (size_t at = 0; at < chores.size; at += sizeof(struct chore)) {
        struct chore chore;
        memcpy(&chore, chores.data + at, sizeof(chore));
        const struct element *e = batch_element(chore.batch, chore.position);
        if (e->state == ELEMENT_PENDING)
            batch_refresh(chore.batch, chore.position);
        else if (!element_has_ended(e))
            batch_examine(chore.batch, chore.position);
    }
}

void batches_settle(struct marathon *m)
{
    struct batches *all = m->batches;
    while (batches_have_work(m)) {
        if (all->chores.size > 0) {
            do_chores(all);
            continue;
        }
        struct batch *b = LIST_ENTRY(all->touched.next, struct batch, touched);
        list_remove(&b->touched);
        if (!b->in_active.is_in)
            continue;
        batch_review(b);
        if (b->counts[ELEMENT_PENDING] + batch_running(b) == 0)
            finish(b);
        else if (batch_running(b) == 0 && !b->in_heads.is_in)
            batch_drop_app(b);
    }
}
