// SPDX-License-Identifier: Apache-2.0

#include "marathon/agents/moved.h"

#include <string.h>

#include "base/log.h"
#include "base/text.h"
#include "marathon/agents/nodes.h"
#include "marathon/instances/fleet.h"

static void replace_all(char **texts, size_t count, const char *former, const char *with)
{
    for (size_t at = 0; at < count; at++) {
        if (!text_is_equal(texts[at], former))
            continue;
        mem_free(texts[at]);
        texts[at] = mem_strdup(with);
    }
}

// Publishes the events of a new address. Load balancers read the tasks again after either event.
static void tell_move(struct marathon *m, const struct instance *i)
{
    if (instance_task_state(i) != MESOS__V1__TASK_STATE__TASK_RUNNING)
        return;
    event_instance_changed(m, i, "Running");
    if (i->task_count > 0)
        return;
    AUTO_BUF struct buf id = BUF_INIT;
    Mesos__V1__TaskID task = MESOS__V1__TASK_ID__INIT;
    Mesos__V1__TaskStatus status = MESOS__V1__TASK_STATUS__INIT;
    instance_put_task_id(i, &id);
    task.value = id.data;
    status.task_id = &task;
    status.state = MESOS__V1__TASK_STATE__TASK_RUNNING;
    status.message = TEXT("Its node has a new address");
    event_status(m, i, &status);
}

static void follow_node(struct marathon *m, struct instance *i, const struct node *node)
{
    const char *ip = i->agent_ip != NULL ? i->agent_ip : i->host;
    if (strcmp(i->host, node->host) == 0 && strcmp(ip, node->address) == 0)
        return;
    log_info("Instance %s is now on %s (%s), and was on %s (%s)", i->id, node->host, node->address,
             i->host, ip);
    // Update the task's own copies: its addresses, and the values that `hostname UNIQUE` counts.
    replace_all(i->addresses, i->address_count, ip, node->address);
    replace_all(i->values, i->value_count, i->host, node->host);
    mem_free(i->host);
    mem_free(i->agent_ip);
    i->host = mem_strdup(node->host);
    i->agent_ip = strcmp(node->address, node->host) != 0 ? mem_strdup(node->address) : NULL;
    instance_keep(i);
    tell_move(m, i);
}

void moved_follow_nodes(struct marathon *m)
{
    if (m->options.roster == NULL)
        return;
    MAP_FOREACH (instances_all(m), entry) {
        struct instance *i = entry->value;
        const struct node *node = i->agent_id != NULL ? nodes_find(m, i->agent_id) : NULL;
        // The list repeats what was known last of a node that is away.
        if (node != NULL && node->address != NULL && node->state != NODE_UNREACHABLE &&
            i->host != NULL)
            follow_node(m, i, node);
    }
}

void moved_look_for_nodes(struct marathon *m)
{
    if (m->options.roster != NULL)
        nodes_renew(m);
}
