// SPDX-License-Identifier: Apache-2.0

#include "masterd/owners.h"

#include <string.h>

#include "base/mem.h"
#include "masterd/views/sight.h"
#include "masterd/views/v0.h"

static void add(struct owners *o, const struct framework *f, const char *executor_id,
                const char *user, bool is_seen)
{
    AUTO_FREE char *key = mem_printf("%s/%s", f->id, executor_id);
    struct owner *owner = map_get(&o->executors, key);
    if (owner == NULL) {
        owner = arena_zalloc(o->arena, sizeof(*owner));
        map_put(&o->executors, key, owner);
    }
    owner->is_hidden |= !is_seen;
    for (size_t i = 0; i < owner->user_count; i++)
        if (strcmp(owner->users[i], user) == 0)
            return;
    const char **users = arena_calloc(o->arena, owner->user_count + 1, sizeof(*users));
    for (size_t i = 0; i < owner->user_count; i++)
        users[i] = owner->users[i];
    users[owner->user_count++] = arena_strdup(o->arena, user);
    owner->users = users;
}

// A command task's executor has the task's id.
static void add_task(struct owners *o, const struct task *t)
{
    if (strcmp(t->agent_id, o->agent_id) != 0)
        return;
    AUTO_FREE char *user = master_task_user(t);
    add(o, t->framework, t->executor_id != NULL ? t->executor_id : t->id, user,
        master_sees(o->who, RECORD_TASK, t));
}

static void add_executor(struct owners *o, const struct executor *e)
{
    const Mesos__V1__CommandInfo *command = master_v0_executor(o->arena, e)->command;
    add(o, e->framework, e->id,
        command != NULL && command->user != NULL ? command->user : e->framework->info->user,
        master_sees(o->who, RECORD_EXECUTOR, e));
}

static void add_framework(struct owners *o, const struct framework *f)
{
    const struct agent *a = map_get(&o->master->agents, o->agent_id);
    LIST_FOREACH (&f->completed_tasks, const struct task, by_place, t)
        add_task(o, t);
    LIST_FOREACH (&f->unreachable_order, const struct task, by_place, t)
        add_task(o, t);
    if (a == NULL)
        return;
    LIST_FOREACH (&a->tasks, const struct task, by_agent, t)
        if (t->framework == f)
            add_task(o, t);
    LIST_FOREACH (&a->executors, const struct executor, by_agent, e)
        if (e->framework == f)
            add_executor(o, e);
}

const struct owner *owners_find(struct owners *o, const char *framework_id, const char *executor_id)
{
    if (!map_has(&o->frameworks, framework_id)) {
        map_put(&o->frameworks, framework_id, NULL);
        const struct framework *f = master_any_framework(o->master, framework_id);
        if (f != NULL)
            add_framework(o, f);
    }
    AUTO_FREE char *key = mem_printf("%s/%s", framework_id, executor_id);
    return map_get(&o->executors, key);
}

void owners_free(struct owners *o)
{
    map_free(&o->frameworks);
    map_free(&o->executors);
}
