// SPDX-License-Identifier: Apache-2.0
//
// Each record notes whether it was visited. The walk keeps its position in a map, and restarts that
// map if its entries have moved. In the list of completed tasks it keeps a pointer to the next
// task. That is safe, because the walk is told before an unvisited task is freed. An agent's
// executors and offers are few, and are visited in one go.

#include "masterd/views/walk.h"

#include <string.h>

#include "base/mem.h"

enum {
    CLOCK_EVERY = 8,   // records between two looks at the clock
    FETCH_RECORD = 16, // how many entries ahead to prefetch a task's record,
    FETCH_PARTS = 8,   // the data it points at,
    FETCH_STATUS = 4,  // and its newest status;
    FETCH_AGENT = 6,   // the same for agents
    FETCH_AGENT_PARTS = 4,
    FETCH_AGENT_TEXTS = 2,
};

enum stage { STAGE_AGENTS, STAGE_RECOVERED, STAGE_FRAMEWORKS, STAGE_COMPLETED, STAGE_DONE };

// A position in a map.
struct place {
    size_t position;
    size_t moves; // as of map->moves when it was taken
};

struct master_walk {
    struct master *m;
    unsigned kinds;
    char *only; // this framework; NULL: all
    master_visit_fn *visit;
    void *ctx;
    enum stage stage;
    struct place outer;   // in the map of the stage
    char *framework_id;   // of the framework being walked; NULL: none
    struct place running; // in its tasks, and its unreachable ones
    struct place unreachable;
    bool is_at_completed;   // the walk has reached its completed tasks
    struct task *completed; // the next of those; NULL: all were visited
    struct map done;        // ids of frameworks that were walked
    char *last_completed;   // id of the last completed framework that was walked
    size_t visited;
};

static bool is_over(struct master_walk *w)
{
    return ++w->visited % CLOCK_EVERY == 0 && env_piece_is_over();
}

static bool wants_framework(const struct master_walk *w, const struct framework *f)
{
    return w->only == NULL || strcmp(w->only, f->id) == 0;
}

static void show(struct master_walk *w, enum master_record kind, void *record)
{
    if ((w->kinds & 1u << kind) == 0)
        return;
    const struct framework *f = kind == RECORD_FRAMEWORK  ? record
                                : kind == RECORD_TASK     ? ((struct task *)record)->framework
                                : kind == RECORD_EXECUTOR ? ((struct executor *)record)->framework
                                : kind == RECORD_OFFER    ? ((struct offer *)record)->framework
                                                          : NULL;
    if (f == NULL || wants_framework(w, f))
        w->visit(w->ctx, kind, record);
}

// The first unvisited task from `at` on.
static struct task *next_completed_task(const struct master_walk *w, const struct framework *f,
                                        const struct list *at)
{
    for (; at != &f->completed_tasks; at = at->next) {
        struct task *t = LIST_ENTRY(at, struct task, by_place);
        if (t->seen != w->m->snapshot)
            return t;
    }
    return NULL;
}

static void leave_completed_task(struct master_walk *w)
{
    w->completed = next_completed_task(w, w->completed->framework, w->completed->by_place.next);
}

void master_walk_before_change(struct master_walk *w, enum master_record kind, void *record)
{
    if (record == w->completed)
        leave_completed_task(w);
    show(w, kind, record);
}

static void take(struct master_walk *w, enum master_record kind, void *record, uint32_t *seen)
{
    if (master_snapshot_take(w->m, seen))
        show(w, kind, record);
}

static struct map_entry *next_in(const struct map *map, struct place *place)
{
    if (place->moves != map->moves)
        *place = (struct place){.moves = map->moves};
    return map_next(map, &place->position);
}

// ---- agents ----

static void fetch_lines(const void *start, size_t count)
{
    for (size_t i = 0; i < count; i++)
        __builtin_prefetch((const char *)start + 64 * i);
}

// Prefetches in three steps: the record, the data it points at, and the data that points at.
static void fetch_agents_ahead(const struct map *agents, size_t at)
{
    if (at + FETCH_AGENT >= agents->used)
        return;
    const struct agent *a = agents->entries[at + FETCH_AGENT].value;
    if (a != NULL)
        fetch_lines(a, sizeof(*a) / 64);
    a = agents->entries[at + FETCH_AGENT_PARTS].value;
    if (a != NULL) {
        fetch_lines(a->info, 4);
        fetch_lines(a->total, 3);
        fetch_lines(a->used, 2);
        fetch_lines(a->offered, 1);
        fetch_lines(a->pid, 1);
    }
    a = agents->entries[at + FETCH_AGENT_TEXTS].value;
    if (a != NULL) {
        fetch_lines(a->info->id, 1);
        fetch_lines(a->info->hostname, 1);
        fetch_lines(a->capabilities, 1);
    }
}

static bool walk_agents(struct master_walk *w)
{
    struct map_entry *entry;
    while ((entry = next_in(&w->m->agents, &w->outer)) != NULL) {
        fetch_agents_ahead(&w->m->agents, w->outer.position);
        struct agent *a = entry->value;
        take(w, RECORD_AGENT, a, &a->seen);
        LIST_FOREACH (&a->executors, struct executor, by_agent, e)
            take(w, RECORD_EXECUTOR, e, &e->seen);
        LIST_FOREACH (&a->offers, struct offer, by_agent, o)
            take(w, RECORD_OFFER, o, &o->seen);
        if (is_over(w))
            return false;
    }
    return true;
}

static bool walk_recovered(struct master_walk *w)
{
    struct map_entry *entry;
    while ((entry = next_in(&w->m->recovered, &w->outer)) != NULL) {
        struct recovered_agent *r = entry->value;
        take(w, RECORD_RECOVERED_AGENT, r, &r->seen);
        if (is_over(w))
            return false;
    }
    return true;
}

// ---- tasks ----

// Prefetches, since tasks are scattered in memory and each has several allocations.
static void fetch_ahead(const struct map *tasks, size_t at)
{
    if (at + FETCH_RECORD >= tasks->used)
        return;
    const char *record = tasks->entries[at + FETCH_RECORD].value;
    if (record != NULL)
        fetch_lines(record, 4);
    const struct task *t = tasks->entries[at + FETCH_PARTS].value;
    if (t != NULL) {
        fetch_lines(t->resources, 2);
        __builtin_prefetch(t->statuses);
    }
    t = tasks->entries[at + FETCH_STATUS].value;
    if (t != NULL && t->status_count > 0)
        __builtin_prefetch(t->statuses[t->status_count - 1]);
}

static bool walk_task_map(struct master_walk *w, const struct map *tasks, struct place *place)
{
    struct map_entry *entry;
    while ((entry = next_in(tasks, place)) != NULL) {
        struct task *t = entry->value;
        fetch_ahead(tasks, place->position);
        take(w, RECORD_TASK, t, &t->seen);
        if (is_over(w))
            return false;
    }
    return true;
}

static bool walk_tasks(struct master_walk *w, struct framework *f)
{
    if ((w->kinds & 1u << RECORD_TASK) == 0 || !wants_framework(w, f))
        return true;
    if (!walk_task_map(w, &f->tasks, &w->running) ||
        !walk_task_map(w, &f->unreachable, &w->unreachable))
        return false;
    if (!w->is_at_completed) {
        w->is_at_completed = true;
        w->completed = next_completed_task(w, f, f->completed_tasks.next);
    }
    while (w->completed != NULL) {
        struct task *t = w->completed;
        leave_completed_task(w);
        take(w, RECORD_TASK, t, &t->seen);
        if (is_over(w))
            return false;
    }
    return true;
}

// ---- frameworks ----

static void begin_framework(struct master_walk *w, struct framework *f)
{
    take(w, RECORD_FRAMEWORK, f, &f->seen);
    w->framework_id = mem_strdup(f->id);
    w->running = w->unreachable = (struct place){0};
    w->is_at_completed = false;
}

// Continues with the current framework. If it is gone, all its tasks were visited before they went.
static bool go_on_with_framework(struct master_walk *w)
{
    if (w->framework_id == NULL)
        return true;
    struct framework *f = master_any_framework(w->m, w->framework_id);
    if (f != NULL && !walk_tasks(w, f))
        return false;
    map_put(&w->done, w->framework_id, w);
    mem_free(TAKE_PTR(w->framework_id));
    return true;
}

static bool walk_frameworks(struct master_walk *w)
{
    if (!go_on_with_framework(w))
        return false;
    struct map_entry *entry;
    while ((entry = next_in(&w->m->frameworks, &w->outer)) != NULL) {
        if (map_has(&w->done, entry->key))
            continue;
        begin_framework(w, entry->value);
        if (!go_on_with_framework(w) || is_over(w))
            return false;
    }
    return true;
}

// The next completed framework. They are dropped oldest first, so if the last one walked is gone,
// all before it are gone too.
static struct framework *next_completed(struct master_walk *w)
{
    const struct framework *last =
        w->last_completed != NULL ? map_get(&w->m->completed_ids, w->last_completed) : NULL;
    const struct list *at = last != NULL ? last->in_completed.next : w->m->completed.next;
    for (; at != &w->m->completed; at = at->next) {
        struct framework *f = LIST_ENTRY(at, struct framework, in_completed);
        if (!map_has(&w->done, f->id))
            return f;
    }
    return NULL;
}

static bool walk_completed(struct master_walk *w)
{
    if (!go_on_with_framework(w))
        return false;
    struct framework *f;
    while ((f = next_completed(w)) != NULL) {
        begin_framework(w, f);
        mem_free(w->last_completed);
        w->last_completed = mem_strdup(f->id);
        if (!go_on_with_framework(w) || is_over(w))
            return false;
    }
    return true;
}

// ---- life ----

struct master_walk *master_walk_new(struct master *m, unsigned kinds, const char *framework_id,
                                    master_visit_fn *on_record, void *ctx)
{
    struct master_walk *w = mem_zalloc(sizeof(*w));
    w->m = m;
    w->kinds = kinds;
    w->only = mem_strdup(framework_id);
    w->visit = on_record;
    w->ctx = ctx;
    master_snapshot_begin(m);
    return w;
}

static bool walk_stage(struct master_walk *w)
{
    enum {
        OF_AGENTS = 1u << RECORD_AGENT | 1u << RECORD_EXECUTOR | 1u << RECORD_OFFER,
        OF_FRAMEWORKS = 1u << RECORD_FRAMEWORK | 1u << RECORD_TASK,
    };
    switch (w->stage) {
    case STAGE_AGENTS:
        return (w->kinds & OF_AGENTS) == 0 || walk_agents(w);
    case STAGE_RECOVERED:
        return (w->kinds & 1u << RECORD_RECOVERED_AGENT) == 0 || walk_recovered(w);
    case STAGE_FRAMEWORKS:
        return (w->kinds & OF_FRAMEWORKS) == 0 || walk_frameworks(w);
    case STAGE_COMPLETED:
        return (w->kinds & OF_FRAMEWORKS) == 0 || walk_completed(w);
    case STAGE_DONE:
        break;
    }
    return true;
}

bool master_walk_step(struct master_walk *w)
{
    while (w->stage != STAGE_DONE) {
        if (!walk_stage(w))
            return false;
        w->stage++;
        w->outer = (struct place){0};
    }
    return true;
}

struct master_walk *master_walk_free(struct master_walk *w)
{
    if (w == NULL)
        return NULL;
    master_snapshot_end(w->m);
    map_free(&w->done);
    mem_free(w->only);
    mem_free(w->framework_id);
    mem_free(w->last_completed);
    mem_free(w);
    return NULL;
}
