// SPDX-License-Identifier: Apache-2.0
//
// Checks an agent before it is admitted. Its description must be valid, and the tasks and executors
// of a returning agent must fit into its resources.

#include <stdlib.h>
#include <string.h>

#include "master/internal.h"

enum { RESOURCES_MAX = 5000 }; // per agent; parsing them takes quadratic time

// Parses "MAJOR.MINOR.PATCH" and ignores any suffix.
static bool parse_version(const char *text, unsigned long *ret_major)
{
    for (int i = 0; i < 3; i++) {
        char *end;
        if (*text < '0' || *text > '9')
            return false;
        unsigned long number = strtoul(text, &end, 10);
        if (i == 0)
            *ret_major = number;
        if (i < 2 && *end++ != '.')
            return false;
        text = end;
    }
    return true;
}

int master_check_description(const struct master *m, const char *principal,
                             const Meseta__Link__AgentDescription *description,
                             Mesos__V1__Resource *const *checkpointed, size_t checkpointed_count,
                             struct resources **ret_total, struct error *err)
{
    unsigned long major;
    if (!parse_version(description->version, &major))
        return error_set(err, -EINVAL, "Failed to parse version '%s'", description->version);
    if (major < 1)
        return error_set(err, -EINVAL,
                         "agent version is %s, minimum supported agent version is 1.0.0",
                         description->version);
    const Mesos__V1__AgentInfo *info = description->info;
    if (info->domain != NULL && m->options.domain == NULL)
        return error_set(err, -EINVAL,
                         "the agent is configured with a domain but the master has none");
    if (info->domain == NULL && m->options.require_agent_domain)
        return error_set(err, -EINVAL, "the agent has no domain, and this master requires one");
    if (info->n_resources > RESOURCES_MAX)
        return error_set(err, -E2BIG, "it has %zu resources, more than %d", info->n_resources,
                         RESOURCES_MAX);
    for (size_t i = 0; i < info->n_resources; i++)
        if (info->resources[i]->allocation_info != NULL)
            return error_set(err, -EINVAL, "its resources are allocated to a role");
    for (size_t i = 0; i < checkpointed_count; i++)
        if (checkpointed[i]->allocation_info != NULL)
            return error_set(err, -EINVAL, "its checkpointed resources are allocated to a role");
    int r = master_agent_read_total(description, checkpointed, checkpointed_count, ret_total, err);
    return r < 0 ? error_wrap(err, r, "its resources are not valid")
                 : master_authorize_agent(m, principal, info, err);
}

static bool has_revocable(Mesos__V1__Resource *const *messages, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (messages[i]->revocable != NULL)
            return true;
    return false;
}

static void add_revocable(struct resources *total, Mesos__V1__Resource *const *messages,
                          size_t count)
{
    AUTO_RESOURCES struct resources *some = NULL;
    if (!has_revocable(messages, count) || resources_from_proto(messages, count, &some, NULL) < 0)
        return; // invalid resources are refused later
    AUTO_RESOURCES struct resources *revocable = resources_revocable(some);
    resources_unallocate(revocable);
    resources_add(total, revocable);
}

void master_agent_add_revocable(struct master *m, const Meseta__Link__ToMaster__Reregister *message,
                                struct resources *total)
{
    for (size_t i = 0; i < message->n_frameworks; i++) {
        const Meseta__Link__FrameworkOnAgent *on_agent = message->frameworks[i];
        const struct framework *f =
            on_agent->info->id != NULL ? master_framework(m, on_agent->info->id->value) : NULL;
        for (size_t k = 0; k < on_agent->n_executors; k++)
            add_revocable(total, on_agent->executors[k]->resources,
                          on_agent->executors[k]->n_resources);
        for (size_t k = 0; k < on_agent->n_tasks; k++) {
            const Mesos__V1__Task *task = on_agent->tasks[k];
            if (!has_revocable(task->resources, task->n_resources))
                continue;
            const struct task *t = f != NULL ? map_get(&f->tasks, task->task_id->value) : NULL;
            if (master_task_state_counts(task->state) || (t != NULL && t->holds))
                add_revocable(total, task->resources, task->n_resources);
        }
    }
}

// Subtracts `some` from `left`. Tasks are not summed first, since a sum would hide that two claim
// the same port. Shared volumes are not subtracted.
static int take(struct resources *left, struct resources *some, struct error *err)
{
    resources_unallocate(some);
    if (!resources_covers(left, some))
        return error_set(err, -EINVAL, "more than the agent has left");
    if (!resources_has_shared(some)) {
        resources_subtract(left, some);
        return 0;
    }
    AUTO_RESOURCES struct resources *divided = resources_non_shared(some);
    resources_subtract(left, divided);
    return 0;
}

// The first pass counts known tasks and executors as the master recorded them. The second counts
// the others as the agent reports them.
enum pass { PASS_BOOKED, PASS_NEW };

static int take_used(struct resources *left, Mesos__V1__Resource *const *messages, size_t count,
                     bool counts, struct error *err)
{
    AUTO_RESOURCES struct resources *some = NULL;
    int r = resources_from_proto(messages, count, &some, err);
    return r == 0 && counts ? take(left, some, err) : r;
}

static int take_booked(struct resources *left, const struct resources *booked, struct error *err)
{
    AUTO_RESOURCES struct resources *some = resources_copy(booked);
    return take(left, some, err);
}

static int check_framework(struct master *m, const Mesos__V1__FrameworkInfo *info,
                           struct error *err)
{
    if (info->id == NULL || validate_id(info->id->value, NULL) < 0)
        return error_set(err, -EINVAL, "it names a framework without a valid id");
    const char **roles;
    size_t count = framework_roles(info, m->scratch, &roles);
    for (size_t i = 0; i < count; i++) {
        int r = validate_role(roles[i], err);
        if (r < 0)
            return error_wrap(err, r, "role '%s' of framework %s", roles[i], info->id->value);
    }
    return 0;
}

static int take_executor(const struct agent *known, const struct framework *f,
                         const Meseta__Link__FrameworkOnAgent *on_agent, size_t index,
                         enum pass pass, struct resources *left, struct error *err)
{
    const Mesos__V1__ExecutorInfo *executor = on_agent->executors[index];
    const char *id = executor->executor_id->value;
    const struct executor *booked =
        known != NULL && f != NULL
            ? master_agent_find_instance(known, f, id, master_named_instance(on_agent, index))
            : NULL;
    int r = 0;
    if (pass == PASS_NEW)
        r = take_used(left, executor->resources, executor->n_resources, booked == NULL, err);
    else if (booked != NULL)
        r = take_booked(left, booked->resources, err);
    return r < 0 ? error_wrap(err, r, "executor '%s'", id) : 0;
}

static int take_task(const struct agent *known, const struct framework *f,
                     const Mesos__V1__Task *task, enum pass pass, struct resources *left,
                     struct error *err)
{
    // A task that is recorded, on this agent or another, will not be added.
    const struct task *booked = f != NULL ? map_get(&f->tasks, task->task_id->value) : NULL;
    int r = 0;
    if (pass == PASS_NEW)
        r = take_used(left, task->resources, task->n_resources,
                      booked == NULL && master_task_state_counts(task->state), err);
    else if (booked != NULL && booked->agent == known && booked->holds)
        r = take_booked(left, booked->resources, err);
    return r < 0 ? error_wrap(err, r, "task '%s'", task->task_id->value) : 0;
}

// A removed framework's resources are only validated. That matters if it subscribes again before
// the agent is admitted.
static int check_amounts(const Meseta__Link__FrameworkOnAgent *on_agent, struct error *err)
{
    AUTO_RESOURCES struct resources *nothing = resources_new();
    int r = 0;
    for (size_t i = 0; r == 0 && i < on_agent->n_executors; i++)
        r = take_used(nothing, on_agent->executors[i]->resources,
                      on_agent->executors[i]->n_resources, false, err);
    for (size_t i = 0; r == 0 && i < on_agent->n_tasks; i++)
        r = take_used(nothing, on_agent->tasks[i]->resources, on_agent->tasks[i]->n_resources,
                      false, err);
    return r;
}

// Runs one pass over the reported tasks and executors. `known` is the agent's record or NULL.
static int take_named(struct master *m, const struct agent *known,
                      const Meseta__Link__ToMaster__Reregister *message, enum pass pass,
                      struct resources *left, struct error *err)
{
    for (size_t i = 0; i < message->n_frameworks; i++) {
        const Meseta__Link__FrameworkOnAgent *on_agent = message->frameworks[i];
        const char *id = on_agent->info->id->value;
        bool is_removed = master_framework_is_removed(m, id);
        const struct framework *f = master_framework(m, id);
        int r = is_removed ? check_amounts(on_agent, err) : 0;
        for (size_t k = 0; r == 0 && !is_removed && k < on_agent->n_executors; k++)
            r = take_executor(known, f, on_agent, k, pass, left, err);
        for (size_t k = 0; r == 0 && !is_removed && k < on_agent->n_tasks; k++)
            r = take_task(known, f, on_agent->tasks[k], pass, left, err);
        if (r < 0)
            return r;
    }
    return 0;
}

// Subtracts the resources of recorded tasks that the agent does not report. They count until the
// agent has answered for them, except resources from operations that it never received. Executors
// that it does not report have ended.
static void take_unnamed(struct master *m, const struct agent *known,
                         const Meseta__Link__ToMaster__Reregister *message, struct resources *left)
{
    AUTO_RESOURCES struct resources *unnamed = resources_copy(known->used);
    for (size_t i = 0; i < message->n_frameworks; i++) {
        const Meseta__Link__FrameworkOnAgent *on_agent = message->frameworks[i];
        const struct framework *f = master_framework(m, on_agent->info->id->value);
        for (size_t k = 0; f != NULL && k < on_agent->n_tasks; k++) {
            const struct task *t = map_get(&f->tasks, on_agent->tasks[k]->task_id->value);
            if (t != NULL && t->agent == known && t->holds)
                resources_subtract_available(unnamed, t->resources);
        }
    }
    LIST_FOREACH (&known->executors, const struct executor, by_agent, e)
        resources_subtract_available(unnamed, e->resources);
    resources_unallocate(unnamed);
    resources_subtract_available(left, unnamed);
}

int master_check_tasks(struct master *m, Meseta__Link__ToMaster__Reregister *message,
                       const struct resources *total, struct error *err)
{
    const Mesos__V1__AgentInfo *info = message->agent->info;
    const struct agent *known = master_agent(m, info->id->value);
    AUTO_RESOURCES struct resources *left = resources_copy(total);
    int r = 0;
    for (size_t i = 0; r == 0 && i < message->n_frameworks; i++) {
        const Meseta__Link__FrameworkOnAgent *on_agent = message->frameworks[i];
        r = check_framework(m, on_agent->info, err);
        // Prefetch: each task is looked up several times, and the first lookup is a cache miss.
        const struct framework *f = r == 0 ? master_framework(m, on_agent->info->id->value) : NULL;
        for (size_t k = 0; f != NULL && k < on_agent->n_tasks; k++)
            map_fetch_ahead(&f->tasks, on_agent->tasks[k]->task_id->value);
    }
    if (r == 0 && known != NULL)
        r = take_named(m, known, message, PASS_BOOKED, left, err);
    if (r == 0 && known != NULL)
        take_unnamed(m, known, message, left);
    return r == 0 ? take_named(m, known, message, PASS_NEW, left, err) : r;
}
