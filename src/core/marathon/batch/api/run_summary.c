// SPDX-License-Identifier: Apache-2.0
//
// Sums a run up: why its elements did not complete, what they have used, and where they stand.

#include <math.h>
#include <stdlib.h>

#include "marathon/batch/api/run_views.h"

enum {
    SLOT_BITS = 10,
    GROUPS_MAX = 512, // half of the slots
    GROUPS_SHOWN = 20,
    EXAMPLES_MAX = 64,
    HOST_FROM_COUNT = 3, // fewer may share a host by chance
    RANGES_MAX = 50,
    CELLS_MAX = 10000,
    TIMED_MS_MIN = 100, // the times of shorter tasks are too inexact to divide by
};

// ---- causes ----

struct group {
    struct cause_key cause;
    uint32_t count;
    uint32_t examples[EXAMPLES_MAX]; // positions of every `stride`th element
    uint32_t example_count, stride;
    struct {
        uint32_t first, last; // positions
    } ranges[RANGES_MAX];
    uint32_t range_count;
    bool has_more_ranges;
    const struct note *place; // that all have; NULL: there is no such place
};

struct groups {
    struct arena *arena;
    struct group *slots[1 << SLOT_BITS];
    struct group *all[GROUPS_MAX];
    uint32_t count;
    uint32_t other_count; // elements in no group
};

// Returns NULL if there are too many groups for a new one.
static struct group *find_group(struct groups *groups, struct cause_key cause)
{
    uint64_t key =
        cause.shape + (uint64_t)(cause.state << 16 | cause.exit_code << 8 | cause.signal);
    size_t at = (size_t)(key * UINT64_C(0x9e3779b97f4a7c15) >> (64 - SLOT_BITS));
    for (; groups->slots[at] != NULL; at = (at + 1) % ARRAY_COUNT(groups->slots))
        if (cause_is_equal(groups->slots[at]->cause, cause))
            return groups->slots[at];
    if (groups->count == GROUPS_MAX)
        return NULL;
    struct group *group = arena_zalloc(groups->arena, sizeof(*group));
    group->cause = cause;
    group->stride = 1;
    groups->slots[at] = groups->all[groups->count++] = group;
    return group;
}

// Keeps evenly spread examples, because the first failures of a job array are often all alike.
static void add_example(struct group *group, uint32_t position)
{
    if ((group->count & (group->stride - 1)) != 0)
        return;
    if (group->example_count == EXAMPLES_MAX) {
        group->example_count /= 2;
        group->stride *= 2;
        for (size_t i = 0; i < group->example_count; i++)
            group->examples[i] = group->examples[2 * i];
    }
    group->examples[group->example_count++] = position;
}

static void add_to_ranges(struct group *group, const struct indices *indices, uint32_t position)
{
    if (group->has_more_ranges)
        return;
    uint32_t *last = group->range_count > 0 ? &group->ranges[group->range_count - 1].last : NULL;
    bool is_next = last != NULL && *last + 1 == position;
    if (is_next && indices_at(indices, *last) + 1 == indices_at(indices, position)) {
        *last = position;
    } else if (group->range_count == RANGES_MAX) {
        group->has_more_ranges = true;
    } else {
        group->ranges[group->range_count].first = position;
        group->ranges[group->range_count++].last = position;
    }
}

static void add_to_group(struct groups *groups, const struct run *run, uint32_t position,
                         bool with_messages)
{
    const struct element *e = run_element(run, position);
    struct group *group = find_group(groups, cause_of(e, with_messages));
    if (group == NULL) {
        groups->other_count++;
        return;
    }
    if (group->count == 0)
        group->place = e->place;
    else if (group->place != e->place)
        group->place = NULL;
    add_example(group, position);
    add_to_ranges(group, &run->indices, position);
    group->count++;
}

// Failures come before cancels, and the larger group first.
static int compare_groups(const void *left, const void *right)
{
    const struct group *a = *(struct group *const *)left, *b = *(struct group *const *)right;
    bool is_a_cancelled = a->cause.state == ELEMENT_CANCELLED;
    if (is_a_cancelled != (b->cause.state == ELEMENT_CANCELLED))
        return is_a_cancelled ? 1 : -1;
    if (a->count != b->count)
        return a->count > b->count ? -1 : 1;
    return (a->examples[0] > b->examples[0]) - (a->examples[0] < b->examples[0]);
}

static void show_indices(const struct run *run, const struct group *group, struct json_writer *w)
{
    AUTO_BUF struct buf text = BUF_INIT;
    for (uint32_t i = 0; i < group->range_count; i++) {
        buf_printf(&text, "%s%u", i > 0 ? "," : "",
                   indices_at(&run->indices, group->ranges[i].first));
        if (group->ranges[i].last > group->ranges[i].first)
            buf_printf(&text, "-%u", indices_at(&run->indices, group->ranges[i].last));
    }
    JSON_KEY_STRING(w, "indices", text.data);
    if (group->has_more_ranges)
        JSON_KEY_BOOL(w, "hasMoreIndices", true);
}

static void show_group(const struct run *run, const struct group *group, bool has_many_places,
                       struct json_writer *w)
{
    json_object_open(w);
    JSON_KEY_STRING(w, "state", element_state_names[group->cause.state]);
    JSON_KEY_U64(w, "count", group->count);
    show_indices(run, group, w);
    const char *hosts = group->place != NULL ? strchr(group->place->text, ' ') : NULL;
    if (hosts != NULL && has_many_places && group->count >= HOST_FROM_COUNT) {
        size_t size = strcspn(++hosts, "\t");
        JSON_KEY(w, "host");
        json_string_n(w, hosts, size);
        if (hosts[size] != '\0')
            JSON_KEY_STRING(w, "nodeName", hosts + size + 1);
    }
    DOC_OPEN_ARRAY(w, "examples");
    for (uint32_t i = 0; i < group->example_count; i++)
        show_element(run, group->examples[i], w);
    json_array_close(w);
    json_object_close(w);
}

static void show_groups(const struct run *run, struct groups *groups, bool has_many_places,
                        struct json_writer *w)
{
    qsort(groups->all, groups->count, sizeof(struct group *), compare_groups);
    DOC_OPEN_ARRAY(w, "causes");
    for (uint32_t i = 0; i < groups->count; i++)
        if (i < GROUPS_SHOWN)
            show_group(run, groups->all[i], has_many_places, w);
        else
            groups->other_count += groups->all[i]->count;
    json_array_close(w);
    JSON_KEY_U64(w, "withOtherCauses", groups->other_count);
}

// ---- use ----

struct use {
    uint32_t measured_count;
    double mem_kib, cpu_ms, wall_ms; // sums over the measured elements
    float max_mem_kib;
    uint32_t max_mem_position;
    uint32_t timed_count;
    int64_t max_ms;
    uint32_t max_ms_position;
};

static void add_use(struct use *use, const struct element *e, uint32_t position)
{
    if (e->started_at == 0 || element_has_not_started(e))
        return;
    int64_t ms = e->ended_at > e->started_at ? e->ended_at - e->started_at : 0;
    if (use->timed_count++ == 0 || ms > use->max_ms) {
        use->max_ms = ms;
        use->max_ms_position = position;
    }
    if (!(e->max_mem_kib > 0))
        return;
    use->measured_count++;
    use->mem_kib += e->max_mem_kib;
    use->cpu_ms += e->cpu_ms;
    use->wall_ms += (double)ms;
    if (e->max_mem_kib > use->max_mem_kib) {
        use->max_mem_kib = e->max_mem_kib;
        use->max_mem_position = position;
    }
}

static void show_use(const struct run *run, const struct use *use, struct json_writer *w)
{
    DOC_OPEN_OBJECT(w, "use");
    if (use->timed_count > 0) {
        JSON_KEY_DOUBLE(w, "maxSeconds", (double)use->max_ms / 1000);
        JSON_KEY_U64(w, "maxSecondsIndex", indices_at(&run->indices, use->max_ms_position));
    }
    JSON_KEY_U64(w, "measured", use->measured_count);
    if (use->measured_count > 0) {
        JSON_KEY_DOUBLE(w, "maxMem", run_show_megabytes((int64_t)use->max_mem_kib));
        JSON_KEY_U64(w, "maxMemIndex", indices_at(&run->indices, use->max_mem_position));
        JSON_KEY_DOUBLE(w, "meanMem",
                        run_show_megabytes((int64_t)(use->mem_kib / use->measured_count)));
        JSON_KEY_DOUBLE(w, "cpuSeconds", use->cpu_ms / 1000);
    }
    if (use->measured_count > 0 && use->wall_ms / use->measured_count >= TIMED_MS_MIN)
        JSON_KEY_DOUBLE(w, "meanCpus", round(use->cpu_ms / use->wall_ms / run->nodes * 100) / 100);
    json_object_close(w);
}

void show_summary(const struct span *span, bool with_messages, struct json_writer *w)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct run *run = span->run;
    struct groups *groups = arena_zalloc(arena, sizeof(*groups));
    struct use use = {0};
    const struct note *place = NULL;
    bool has_many_places = false;
    groups->arena = arena;
    for (uint32_t at = span->begin; at < span->end; at++) {
        const struct element *e = run_element(run, at);
        if (!element_has_ended(e))
            continue;
        if (e->place != NULL) {
            has_many_places = has_many_places || (place != NULL && place != e->place);
            place = e->place;
        }
        add_use(&use, e, at);
        if (e->state != ELEMENT_COMPLETED)
            add_to_group(groups, run, at, with_messages);
    }
    DOC_OPEN_OBJECT(w, "summary");
    show_groups(run, groups, has_many_places, w);
    show_use(run, &use, w);
    const char *obstacle = run->counts[ELEMENT_PENDING] > 0 ? queue_find_warning(run, arena) : NULL;
    DOC_KEY_OPTIONAL(w, "obstacle", obstacle);
    if (!with_messages)
        JSON_KEY_BOOL(w, "outline", true);
    json_object_close(w);
}

// ---- the picture ----

// Returns the indices per cell: 1, 2, 5, 10, 20 and so on, so that cells begin at round indices.
static uint32_t find_step(uint32_t count)
{
    static const uint32_t factors[] = {1, 2, 5};
    for (uint32_t power = 1;; power *= 10)
        for (size_t i = 0; i < ARRAY_COUNT(factors); i++)
            if (count <= (uint64_t)power * factors[i] * CELLS_MAX)
                return power * factors[i];
}

void show_picture(const struct span *span, struct json_writer *w)
{
    // A cell shows what matters most among its elements. Later letters win.
    static const char letters[] = "CXPRF";
    static const uint8_t ranks[ELEMENT_STATES] = {
        [ELEMENT_COMPLETED] = 0, [ELEMENT_CANCELLED] = 1,     [ELEMENT_PENDING] = 2,
        [ELEMENT_RUNNING] = 3,   [ELEMENT_COMPLETING] = 3,    [ELEMENT_FAILED] = 4,
        [ELEMENT_TIMEOUT] = 4,   [ELEMENT_OUT_OF_MEMORY] = 4, [ELEMENT_NODE_FAIL] = 4,
        [ELEMENT_PREEMPTED] = 4};
    AUTO_BUF struct buf cells = BUF_INIT;
    uint32_t step = find_step(span->end - span->begin);
    for (uint32_t first = span->begin; first < span->end; first += step) {
        uint8_t rank = 0;
        for (uint32_t at = first; at < first + step && at < span->end; at++) {
            uint8_t own = ranks[run_element(span->run, at)->state];
            rank = own > rank ? own : rank;
        }
        buf_putc(&cells, letters[rank]);
    }
    DOC_OPEN_OBJECT(w, "picture");
    JSON_KEY_U64(w, "step", step);
    JSON_KEY_STRING(w, "cells", cells.data);
    json_object_close(w);
}
