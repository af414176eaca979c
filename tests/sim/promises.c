// SPDX-License-Identifier: Apache-2.0
//
// See promises.h.

#include "sim/promises.h"

#include "base/mem.h"
#include "base/text.h"
#include "master/records.h"
#include "model/task_state.h"
#include "sim/process.h"
#include "sim/sim.h"

static const char *key_of(struct sim *sim, const char *framework_id, const char *task_id)
{
    return arena_printf(sim->scratch, "%s/%s", framework_id, task_id);
}

// A deposed master neither knows nor makes what is durable.
static bool owns_registry(const struct master_host *host)
{
    return (!host->sim->config.has_zoo && !host->sim->config.has_group) ||
           host->sim->registry.owner == host->env->number;
}

const char *promises_of_call(struct master_host *host, const Mesos__V1__Scheduler__Call *call)
{
    const struct framework *f = map_get(&host->core->frameworks, call->framework_id->value);
    if (f != NULL && call->type == MESOS__V1__SCHEDULER__CALL__TYPE__TEARDOWN)
        return key_of(host->sim, f->id, "");
    if (f == NULL || call->type != MESOS__V1__SCHEDULER__CALL__TYPE__KILL)
        return NULL;
    const char *id = call->kill->task_id->value;
    const struct task *t = map_get(&f->tasks, id);
    if (t != NULL && call->kill->agent_id != NULL &&
        !text_is_equal(call->kill->agent_id->value, t->agent_id))
        return NULL; // the master refuses it
    bool is_live = t != NULL ? !task_state_is_terminal(t->state) : map_has(&f->unreachable, id);
    return is_live ? key_of(host->sim, f->id, id) : NULL;
}

void promises_give(struct master_host *host, const char *key)
{
    map_put(&host->promised, key, host);
}

void promises_framework_subscribed(struct master_host *host, const char *framework_id)
{
    const char *key = key_of(host->sim, framework_id, "");
    map_remove(&host->promised, key);
    if (owns_registry(host))
        map_remove(&host->sim->promises.durable, key);
}

void promises_agent_reports(struct master_host *host,
                            const Meseta__Link__ToMaster__Reregister *report)
{
    const struct master *m = host->core;
    const char *id = report->agent->info->id->value;
    if (!map_has(&m->agents, id) && !map_has(&m->recovered, id) && !map_has(&m->unreachable, id))
        map_put(&host->sim->promises.forgotten, id, host);
}

void promises_task_launched(struct master_host *host, const char *framework_id, const char *id,
                            const char *agent_id)
{
    const char *key = arena_printf(host->sim->scratch, "%s/%s", framework_id, id);
    mem_free(map_put(&host->sim->promises.launched, key, mem_strdup(agent_id)));
    map_remove(&host->promised, key);
    map_remove(&host->sim->promises.durable, key);
}

static bool is_promised(const struct master_host *host, const char *key)
{
    return map_has(&host->promised, key) || map_has(&host->sim->promises.durable, key);
}

void promises_agent_admitted(struct master_host *host,
                             const Meseta__Link__ToMaster__Reregister *report)
{
    struct sim *sim = host->sim;
    if (!owns_registry(host) || map_has(&sim->promises.forgotten, report->agent->info->id->value))
        return;
    for (size_t i = 0; i < report->n_frameworks; i++) {
        const Meseta__Link__FrameworkOnAgent *f = report->frameworks[i];
        const char *teardown = key_of(sim, f->info->id->value, "");
        for (size_t k = 0; k < f->n_tasks; k++) {
            const char *kill = key_of(sim, f->info->id->value, f->tasks[k]->task_id->value);
            const char *key = is_promised(host, teardown) ? teardown : kill;
            if (task_state_is_terminal(f->tasks[k]->state) || !is_promised(host, key))
                continue;
            const char *launched_on = map_get(&sim->promises.launched, key);
            if (launched_on != NULL && !text_is_equal(launched_on, report->agent->info->id->value))
                continue;
            map_put(&host->owed, key, host);
            mark(sim, key == teardown ? MARK_TEARDOWN_OWED : MARK_KILL_OWED);
        }
    }
}

void promises_to_agent(struct master_host *host, const Meseta__Link__ToAgent *message)
{
    if (message->kill_task != NULL)
        map_remove(&host->owed, key_of(host->sim, message->kill_task->framework_id->value,
                                       message->kill_task->task_id->value));
    if (message->shutdown_framework == NULL)
        return;
    const char *prefix = key_of(host->sim, message->shutdown_framework->framework_id->value, "");
    MAP_FOREACH (&host->owed, entry)
        if (text_starts_with(entry->key, prefix))
            map_remove(&host->owed, entry->key);
}

void promises_check(struct master_host *host)
{
    MAP_FOREACH (&host->owed, entry)
        sim_fail(host->sim, "%s was ordered to end; its agent is back with it, and is not told",
                 entry->key);
    const struct orders *orders = &host->core->orders;
    if (host->promised.count == 0 || !owns_registry(host) || orders->write_count > 0 ||
        !list_is_empty(&orders->unwritten))
        return;
    MAP_FOREACH (&host->promised, entry)
        map_put(&host->sim->promises.durable, entry->key, host);
    map_clear(&host->promised);
}

void promises_forget_master(struct master_host *host)
{
    map_free(&host->promised);
    map_free(&host->owed);
}

void promises_free(struct sim *sim)
{
    map_free(&sim->promises.durable);
    map_free(&sim->promises.forgotten);
    MAP_FOREACH (&sim->promises.launched, entry)
        mem_free(entry->value);
    map_free(&sim->promises.launched);
}
