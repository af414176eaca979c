// SPDX-License-Identifier: Apache-2.0
//
// Decides how many tasks of a step run on each node of its job.

#include <string.h>

#include "base/mem.h"
#include "slurm/step.h"

int64_t slurm_tasks_of_node(int64_t tasks, size_t node_count, size_t node)
{
    return tasks / (int64_t)node_count + ((int64_t)node < tasks % (int64_t)node_count);
}

bool slurm_place(const struct slurm_wish *wish, const int64_t *free_cpus, size_t node_count,
                 int64_t *ret_tasks)
{
    if (strlen(wish->uses) != node_count || wish->tasks < 1 || wish->tasks > SLURM_TASKS_MAX)
        return false;
    AUTO_FREE int64_t *room = mem_calloc(node_count, sizeof(*room));
    int64_t chosen = 0, wanted = wish->nodes > 0 ? wish->nodes : wish->tasks;
    for (size_t i = 0; i < node_count; i++) {
        bool is_required = wish->uses[i] == 'r';
        if (is_required || wish->uses[i] == 'a')
            room[i] = wish->cpus > 0 ? free_cpus[i] / wish->cpus : wish->tasks;
        if (wish->per_node > 0 && room[i] > wish->per_node)
            room[i] = wish->per_node;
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
