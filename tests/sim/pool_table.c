// SPDX-License-Identifier: Apache-2.0
//
// Checks after each step of the service that its node table equals a table that is rebuilt from
// its instances and holds.

#include <string.h>

#include "marathon/agents/nodes.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/owner.h"
#include "marathon/placement/holds.h"
#include "sim/services.h"

static size_t count_links(const struct list *list)
{
    size_t count = 0;
    for (const struct list *at = list->next; at != list; at = at->next)
        count++;
    return count;
}

static bool holds_resources(const struct instance *i)
{
    return i->state != INSTANCE_SCHEDULED && i->state < INSTANCE_UNREACHABLE && i->agent_id != NULL;
}

static void check_entry(struct sim *sim, const struct marathon *m, const struct node_entry *entry)
{
    struct amounts of[TENANT_KINDS] = {0}, lent = {0};
    size_t task_count = 0, app_count = 0, exclusive_count = 0, part_count = 0;
    MAP_FOREACH (instances_all(m), at) {
        const struct instance *i = at->value;
        if (!holds_resources(i) || strcmp(i->agent_id, entry->id) != 0)
            continue;
        of[i->tenant] = amounts_sum(of[i->tenant], i->held);
        if (instance_is_scavenger(i))
            lent = amounts_sum(lent, i->held);
        task_count++;
        app_count += i->app->owner->has_replicas;
        exclusive_count += i->app->is_exclusive;
    }
    LIST_FOREACH (holds_all(m), struct room_hold, in_all, hold)
        for (size_t at = 0; at < hold->part_count; at++)
            part_count += hold->parts[at].entry == entry;
    REQUIRE(sim,
            memcmp(of, entry->of, sizeof(of)) == 0 &&
                memcmp(&lent, &entry->lent, sizeof(lent)) == 0,
            "the node table has wrong sums for %s", entry->id);
    REQUIRE(sim,
            task_count == count_links(&entry->tasks) && app_count == entry->app_count &&
                exclusive_count == entry->exclusive_count &&
                part_count == count_links(&entry->holds),
            "the node table has wrong counts for %s", entry->id);
}

void pool_check_table(struct sim *sim, const struct marathon *m)
{
    MAP_FOREACH (instances_all(m), at) {
        const struct instance *i = at->value;
        REQUIRE(sim, i->entry == (holds_resources(i) ? node_table_find(m, i->agent_id) : NULL),
                "instance %s is in the wrong entry of the node table", i->id);
    }
    MAP_FOREACH (nodes_all(m), at) {
        const struct node *node = at->value;
        REQUIRE(sim, node->entry == node_table_find(m, node->id) && node->entry->node == node,
                "node %s has the wrong entry of the node table", node->id);
        check_entry(sim, m, node->entry);
    }
}
