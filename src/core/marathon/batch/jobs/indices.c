// SPDX-License-Identifier: Apache-2.0

#include "marathon/batch/jobs/indices.h"

#include <errno.h>
#include <stdlib.h>

#include "base/mem.h"

// Merging may add so many ranges. Without a limit, a short text could fill megabytes of the state.
enum { ADDED_RANGES_MAX = 10000 };

static bool take_number(const char **at, uint32_t *ret_number)
{
    const char *begin = *at;
    uint64_t number = 0;
    for (; **at >= '0' && **at <= '9' && number <= INT32_MAX; ++*at)
        number = number * 10 + (uint64_t)(**at - '0');
    *ret_number = (uint32_t)number;
    return *at > begin && number <= INT32_MAX;
}

static bool take_sign(const char **at, char sign)
{
    bool is_there = **at == sign;
    *at += is_there;
    return is_there;
}

static bool take_range(const char **at, struct index_range *ret_range)
{
    uint32_t first, last, step = 1;
    if (!take_number(at, &first))
        return false;
    last = first;
    if (take_sign(at, '-') &&
        (!take_number(at, &last) || (take_sign(at, ':') && !take_number(at, &step))))
        return false;
    if (last < first || step == 0)
        return false;
    *ret_range =
        (struct index_range){.first = first, .step = step, .count = (last - first) / step + 1};
    return true;
}

static int compare(const void *left, const void *right)
{
    const struct index_range *a = left, *b = right;
    return (a->first > b->first) - (a->first < b->first);
}

static uint32_t last_of(const struct index_range *range)
{
    return range->first + (range->count - 1) * range->step;
}

// Restores the order of a min-heap whose top has changed.
static void sift_down(struct index_range *heap, uint32_t count)
{
    struct index_range top = heap[0];
    uint32_t at = 0;
    for (uint32_t child; (child = 2 * at + 1) < count; at = child) {
        child += child + 1 < count && heap[child + 1].first < heap[child].first;
        if (top.first <= heap[child].first)
            break;
        heap[at] = heap[child];
    }
    heap[at] = top;
}

// The index is at least as large as all indices of the set, which has room for a further range.
static void append_index(struct indices *set, uint32_t index)
{
    bool is_first = set->range_count == 0;
    struct index_range *last = &set->ranges[is_first ? 0 : set->range_count - 1];
    uint32_t step = is_first ? 1 : index - last_of(last);
    if (step == 0)
        return;
    if (!is_first && (last->count == 1 || last->step == step)) {
        last->step = step;
        last->count++;
    } else {
        set->ranges[set->range_count++] =
            (struct index_range){.first = index, .step = 1, .count = 1, .position = set->count};
    }
    set->count++;
}

// Replaces sorted ranges that overlap by their union. A sorted array is already a heap.
static int merge_ranges(struct indices *set, struct error *err)
{
    AUTO_FREE struct index_range *heap = set->ranges;
    uint32_t left = set->range_count, range_count_max = left + ADDED_RANGES_MAX;
    *set = (struct indices){.ranges = mem_calloc(range_count_max + 1, sizeof(*heap)),
                            .is_merged = true};
    while (left > 0) {
        append_index(set, heap[0].first);
        if (set->range_count > range_count_max)
            return error_set(
                err, -EINVAL,
                "The ranges overlap in more than %d places. Use each range in a request of its own",
                ADDED_RANGES_MAX);
        heap[0].first += heap[0].step;
        if (--heap[0].count == 0)
            heap[0] = heap[--left];
        sift_down(heap, left);
    }
    return 0;
}

static int read_ranges(const char *text, struct indices *set, struct error *err)
{
    for (uint32_t i = 0; i < set->range_count; i++) {
        const char *begin = text;
        if (!take_range(&text, &set->ranges[i]) || (*text != '\0' && !take_sign(&text, ',')))
            return error_set(err, -EINVAL,
                             "Expected an index up to %d, or a range such as 1-9 or 1-9:2, at "
                             "'%.30s'",
                             INT32_MAX, begin);
    }
    qsort(set->ranges, set->range_count, sizeof(*set->ranges), compare);
    bool has_overlap = false;
    for (uint32_t i = 0; i < set->range_count; i++) {
        struct index_range *range = &set->ranges[i];
        has_overlap |= i > 0 && last_of(&range[-1]) >= range->first;
        if (range->count > INDICES_COUNT_MAX - set->count)
            return error_set(err, -EINVAL, "There are more than %d indices", INDICES_COUNT_MAX);
        range->position = set->count;
        set->count += range->count;
    }
    return has_overlap ? merge_ranges(set, err) : 0;
}

int indices_read(const char *text, struct indices *ret_indices, struct error *err)
{
    *ret_indices = (struct indices){.range_count = 1};
    for (const char *at = text; *at != '\0'; at++)
        ret_indices->range_count += *at == ',';
    ret_indices->ranges = mem_calloc(ret_indices->range_count, sizeof(*ret_indices->ranges));
    int r = read_ranges(text, ret_indices, err);
    if (r < 0)
        indices_free(ret_indices);
    return r;
}

void indices_put(const struct indices *indices, struct buf *out)
{
    for (uint32_t i = 0; i < indices->range_count; i++) {
        const struct index_range *range = &indices->ranges[i];
        buf_printf(out, "%s%u", i > 0 ? "," : "", range->first);
        if (range->count > 1)
            buf_printf(out, "-%u", last_of(range));
        if (range->count > 1 && range->step > 1)
            buf_printf(out, ":%u", range->step);
    }
}

void indices_free(struct indices *indices)
{
    mem_free(indices->ranges);
    *indices = (struct indices){0};
}

// Returns the last range that begins at or before `wanted`, or else the first.
static const struct index_range *search(const struct indices *indices, uint64_t wanted,
                                        bool is_position)
{
    uint32_t low = 0, high = indices->range_count;
    while (high - low > 1) {
        const struct index_range *middle = &indices->ranges[low + (high - low) / 2];
        bool is_before = (is_position ? middle->position : middle->first) <= wanted;
        *(is_before ? &low : &high) = (uint32_t)(middle - indices->ranges);
    }
    return &indices->ranges[low];
}

uint32_t indices_at(const struct indices *indices, uint32_t position)
{
    const struct index_range *range = search(indices, position, true);
    return range->first + (position - range->position) * range->step;
}

bool indices_find(const struct indices *indices, uint64_t index, uint32_t *ret_position)
{
    const struct index_range *range = search(indices, index, false);
    uint64_t offset = index - range->first;
    if (index < range->first || offset % range->step != 0 || offset / range->step >= range->count)
        return false;
    *ret_position = range->position + (uint32_t)(offset / range->step);
    return true;
}
