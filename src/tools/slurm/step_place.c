// SPDX-License-Identifier: Apache-2.0
//
// Decides how many tasks of a step run on each node of its job, and which GPUs they get.

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "slurm/step.h"

int64_t slurm_tasks_of_node(int64_t tasks, size_t node_count, size_t node)
{
    return tasks / (int64_t)node_count + ((int64_t)node < tasks % (int64_t)node_count);
}

static int64_t at_most(int64_t count, int64_t limit)
{
    return count < limit ? count : limit;
}

// How many of the tasks a node has room for.
static int64_t room_of(const struct slurm_wish *wish, const struct slurm_room *free)
{
    int64_t gpus = __builtin_popcountll(free->gpus);
    int64_t tasks = wish->cpus > 0 ? free->cpus / wish->cpus : wish->tasks;
    if (wish->per_node > 0)
        tasks = at_most(tasks, wish->per_node);
    if (wish->gpus_per_task > 0)
        tasks = at_most(tasks, gpus / wish->gpus_per_task);
    if (wish->tasks_per_gpu > 0)
        tasks = at_most(tasks, gpus * at_most(wish->tasks_per_gpu, SLURM_TASKS_MAX));
    return gpus >= wish->gpus ? tasks : 0;
}

bool slurm_place(const struct slurm_wish *wish, const struct slurm_room *free, size_t node_count,
                 int64_t *ret_tasks)
{
    if (strlen(wish->uses) != node_count || wish->tasks < 1 || wish->tasks > SLURM_TASKS_MAX)
        return false;
    AUTO_FREE int64_t *room = mem_calloc(node_count, sizeof(*room));
    int64_t chosen = 0, wanted = wish->nodes > 0 ? wish->nodes : wish->tasks;
    for (size_t i = 0; i < node_count; i++) {
        bool is_required = wish->uses[i] == 'r';
        if (is_required || wish->uses[i] == 'a')
            room[i] = room_of(wish, &free[i]);
        if (is_required && room[i] < 1)
            return false;
        ret_tasks[i] = is_required;
        chosen += is_required;
    }
    // Each chosen node gets one task. Those with the most room come first.
    for (; chosen < wanted; chosen++) {
        size_t best = node_count;
        for (size_t i = 0; i < node_count; i++)
            if (ret_tasks[i] == 0 && room[i] > (best < node_count ? room[best] : 0))
                best = i;
        if (best == node_count)
            break;
        ret_tasks[best] = 1;
    }
    if (wish->nodes > 0 && chosen != wish->nodes)
        return false;
    int64_t left = wish->tasks - chosen;
    for (int64_t before = 0; left > 0 && left != before;) {
        before = left;
        for (size_t i = 0; i < node_count && left > 0; i++) {
            if (ret_tasks[i] > 0 && ret_tasks[i] < room[i]) {
                ret_tasks[i]++;
                left--;
            }
        }
    }
    return left == 0;
}

// ---- GPUs ----

// Returns those of `gpus` whose places among them are in `places`.
static uint64_t pick(uint64_t gpus, uint64_t places)
{
    uint64_t picked = 0;
    for (; gpus != 0; gpus &= gpus - 1, places >>= 1)
        picked |= (places & 1) != 0 ? gpus & -gpus : 0;
    return picked;
}

uint64_t slurm_place_gpus(const struct slurm_wish *wish, int64_t tasks, uint64_t free)
{
    if (tasks == 0)
        return 0;
    int64_t count = tasks * at_most(wish->gpus_per_task, SLURM_GPUS_MAX);
    if (wish->tasks_per_gpu > 0)
        count = (tasks - 1) / wish->tasks_per_gpu + 1;
    count = count > wish->gpus ? count : wish->gpus;
    if (count <= 0)
        return 0;
    return count < SLURM_GPUS_MAX ? pick(free, (UINT64_C(1) << count) - 1) : free;
}

// "0,1*2" with `is_map`, else "0x3,c*2".
static bool parse_sets(struct arena *arena, const char *text, bool is_map,
                       struct slurm_binding *binding)
{
    enum { SETS_MAX = 4096 };
    uint64_t *sets = arena_calloc(arena, SETS_MAX, sizeof(*sets));
    struct words list = words_split(arena, text, ',');
    binding->sets = sets;
    WORDS_FOREACH (&list, one) {
        char *end;
        uint64_t value = strtoull(one, &end, is_map && !text_starts_with(one, "0x") ? 10 : 16);
        int64_t times = 1;
        if (!isxdigit((unsigned char)one[0]) || end == one || (is_map && value >= SLURM_GPUS_MAX))
            return false;
        if (*end != '\0' && (*end != '*' || !slurm_parse_number(end + 1, &times)))
            return false;
        if (times > SETS_MAX - (int64_t)binding->set_count)
            return false;
        for (; times > 0; times--)
            sets[binding->set_count++] = is_map ? UINT64_C(1) << value : value;
    }
    return binding->set_count > 0;
}

bool slurm_parse_binding(struct arena *arena, const char *text, struct slurm_binding *ret_binding)
{
    struct slurm_binding *b = ret_binding;
    *b = (struct slurm_binding){0};
    text += text_starts_with(text, "verbose,") ? strlen("verbose,") : 0;
    const char *colon = strchr(text, ':');
    if (colon == NULL)
        return strcmp(text, "none") == 0;
    if (text_starts_with(text, "per_task:"))
        return slurm_parse_number(colon + 1, &b->per_task) && b->per_task > 0;
    if (text_starts_with(text, "single:"))
        return slurm_parse_number(colon + 1, &b->tasks_per_gpu) && b->tasks_per_gpu > 0;
    bool is_map = text_starts_with(text, "map_gpu:");
    return (is_map || text_starts_with(text, "mask_gpu:")) &&
           parse_sets(arena, colon + 1, is_map, b);
}

uint64_t slurm_bind(const struct slurm_binding *binding, uint64_t gpus, size_t local)
{
    size_t count = (size_t)__builtin_popcountll(gpus);
    if (count == 0)
        return 0;
    if (binding->set_count > 0)
        return pick(gpus, binding->sets[local % binding->set_count]);
    if (binding->tasks_per_gpu > 0)
        return pick(gpus, UINT64_C(1) << (local / (size_t)binding->tasks_per_gpu % count));
    size_t each = (size_t)at_most(binding->per_task, (int64_t)count);
    uint64_t places = 0;
    for (size_t i = 0; i < each; i++)
        places |= UINT64_C(1) << ((local * each + i) % count);
    return each > 0 ? pick(gpus, places) : gpus;
}
