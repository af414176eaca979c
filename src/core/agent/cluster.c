// SPDX-License-Identifier: Apache-2.0
//
// Which cluster the agent belongs to. It joins that of the first master that admits it, and follows
// no master of another one. Two changes of its flags free it, at a start:
//
// - --cluster_id names another cluster, and the present one has acknowledged the end of every task.
// - --master has changed, and the agent never had work. A package starts each new machine as a
//   cluster of its own.
//
// The checkpoint changes only when the next master admits the agent. So a wrong flag can be undone.

#include <string.h>

#include "agent/internal.h"
#include "base/log.h"
#include "base/text.h"
#include "model/operation.h"
#include "proto/checkpoint.pb-c.h"

const char *agent_cluster_id(const struct agent *agent)
{
    return agent->cluster.id;
}

// Returns --master, without the password of a ZooKeeper URL.
static const char *find_masters(const struct agent *agent)
{
    const char *at = strrchr(agent->options.masters, '@');
    return at != NULL ? at + 1 : agent->options.masters;
}

void agent_cluster_load(struct agent *agent, const ProtobufCMessage *resources)
{
    const Meseta__Checkpoint__Resources *record = (const void *)resources;
    if (!cluster_id_is_valid(record->cluster_id))
        return;
    memcpy(agent->cluster.stored, record->cluster_id, CLUSTER_ID_SIZE);
    agent->cluster.joined_by = arena_strdup(agent->arena, record->joined_by);
}

static const char *choose(const struct agent *agent)
{
    const struct agent_cluster *c = &agent->cluster;
    const char *given = agent->options.cluster_id;
    if (given == NULL && c->joined_by != NULL && strcmp(c->joined_by, find_masters(agent)) != 0) {
        log_info("This agent is free to leave the cluster %s: it had no work there, and --master "
                 "has changed",
                 c->stored);
        return "";
    }
    if (given == NULL)
        return c->stored;
    if (c->stored[0] == '\0' || strcmp(c->stored, given) == 0)
        return given;
    if (agent->frameworks.count > 0) {
        log_error("This agent stays in the cluster %s despite --cluster_id, because that cluster "
                  "counts on tasks here. Give --master that cluster's masters, run 'mesos agent "
                  "drain %s', and then move the agent. If that cluster is no more, touch "
                  "%s/meta/new_agent and restart the agent, which ends the tasks",
                  c->stored, agent->info->id->value, agent->options.work_dir);
        return c->stored;
    }
    log_warning("This agent moves from the cluster %s to %s, as --cluster_id asks", c->stored,
                given);
    return given;
}

void agent_cluster_choose(struct agent *agent)
{
    text_format(agent->cluster.id, CLUSTER_ID_SIZE, "%s", choose(agent));
}

bool agent_meet_master(struct agent *agent, const struct cluster_claim *claim)
{
    if (cluster_is_foreign(agent->cluster.id, claim))
        return false;
    agent->cluster.met = *claim;
    return true;
}

static bool has_never_worked(const struct agent *agent)
{
    if (agent->cluster.stored[0] != '\0')
        return agent->cluster.joined_by != NULL;
    // Without a record, only the present tells.
    struct resources *made AUTO_RESOURCES = resources_checkpointed(agent->total);
    return agent->frameworks.count == 0 && resources_is_empty(made);
}

void agent_cluster_join(struct agent *agent)
{
    struct agent_cluster *c = &agent->cluster;
    if (!cluster_id_is_valid(c->met.id))
        return;
    cluster_join(c->id, &c->met);
    const char *joined_by = has_never_worked(agent) ? find_masters(agent) : NULL;
    if (strcmp(c->stored, c->id) != 0)
        log_info("This agent belongs to the cluster %s", c->id);
    else if (joined_by == NULL || strcmp(joined_by, c->joined_by) == 0)
        return;
    memcpy(c->stored, c->id, CLUSTER_ID_SIZE);
    c->joined_by = joined_by;
    agent_checkpoint_resources(agent);
}

void agent_cluster_note_work(struct agent *agent)
{
    if (agent->cluster.joined_by == NULL)
        return;
    agent->cluster.joined_by = NULL;
    agent_checkpoint_resources(agent);
}
