// SPDX-License-Identifier: Apache-2.0

#include "marathon/runs/indices.h"

#include <errno.h>
#include <stdlib.h>

#include "base/mem.h"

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
    for (uint32_t i = 0; i < set->range_count; i++) {
        struct index_range *range = &set->ranges[i];
        if (i > 0 && range[-1].first + (range[-1].count - 1) * range[-1].step >= range->first)
            return error_set(err, -EINVAL, "Two ranges overlap at %u", range->first);
        if (range->count > INDICES_COUNT_MAX - set->count)
            return error_set(err, -EINVAL, "There are more than %d indices", INDICES_COUNT_MAX);
        range->position = set->count;
        set->count += range->count;
    }
    return 0;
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
