// SPDX-License-Identifier: Apache-2.0

#include "masterd/views/sight.h"

#include "api/v0_json.h"
#include "base/mem.h"
#include "masterd/views/v0.h"
#include "wire/raw.h"
#include "wire/wire.h"

char *master_task_user(const struct task *t)
{
    enum { USER = 14 }; // of mesos.v1.Task
    const uint8_t *at = t->details, *end = at != NULL ? at + t->details_size : NULL;
    struct wire_field field;
    while (t->details_size > 0 && at < end && wire_take_field(&at, end, &field) == NULL)
        if (field.id == USER && field.data != NULL)
            return mem_strndup((const char *)field.data, field.size);
    return mem_strdup(t->framework->info->user);
}

static bool sees_framework(const struct principal *who, const struct framework *f)
{
    return principal_sees(who, ACTION_VIEW_FRAMEWORK, f->info->user);
}

static bool sees_task(const struct principal *who, const struct task *t)
{
    AUTO_FREE char *user = master_task_user(t);
    return sees_framework(who, t->framework) && principal_sees(who, ACTION_VIEW_TASK, user);
}

static bool sees_executor(const struct principal *who, const struct executor *e)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const Mesos__V1__ExecutorInfo *info = master_v0_executor(arena, e);
    const char *user = info->command != NULL ? info->command->user : NULL;
    return sees_framework(who, e->framework) &&
           principal_sees(who, ACTION_VIEW_EXECUTOR,
                          user != NULL ? user : e->framework->info->user);
}

bool master_sees(const struct principal *who, enum master_record kind, const void *record)
{
    if (who->acls == NULL)
        return true;
    switch (kind) {
    case RECORD_AGENT:
    case RECORD_RECOVERED_AGENT:
        return true;
    case RECORD_FRAMEWORK:
        return sees_framework(who, record);
    case RECORD_TASK:
        return sees_task(who, record);
    case RECORD_EXECUTOR:
        return sees_executor(who, record);
    case RECORD_OFFER:
        return sees_framework(who, ((const struct offer *)record)->framework);
    }
    return false;
}

bool master_sees_secrets(const struct principal *who, const struct task *t)
{
    if (!acls_has_roster(who->acls) && !who->is_stranger)
        return true;
    AUTO_FREE char *user = master_task_user(t);
    return principal_sees(who, ACTION_VIEW_SECRETS, user);
}

Mesos__V1__Task *master_task_seen(const struct principal *who, struct arena *arena,
                                  const struct task *t)
{
    Mesos__V1__Task *task = master_v0_task(arena, t);
    return master_sees_secrets(who, t) ? task : api_task_without_secrets(task, arena);
}

void master_put_task_seen(const struct principal *who, struct json_writer *w,
                          struct v0_texts *texts, struct arena *arena, const struct task *t)
{
    if (master_sees_secrets(who, t)) {
        master_v0_put_task(w, texts, arena, t);
        return;
    }
    arena_reset(arena);
    const struct v0_task shown = v0_task_of(master_task_seen(who, arena, t), arena);
    v0_put_task(w, &shown);
}

bool master_sees_framework_id(const struct master *m, const struct principal *who, const char *id)
{
    if (who->acls == NULL)
        return true;
    const struct framework *f = map_get(&m->frameworks, id);
    return f != NULL && sees_framework(who, f);
}

// ---- agents ----

static bool sees_role(const void *who, const char *role)
{
    return principal_sees(who, ACTION_VIEW_ROLE, role);
}

static Mesos__V1__AgentInfo *make_info(struct arena *arena, const struct principal *who,
                                       const Mesos__V1__AgentInfo *from)
{
    Mesos__V1__AgentInfo *info = arena_dup(arena, from, sizeof(*from));
    wire_unpin(&info->base);
    info->n_resources = 0;
    info->resources = arena_calloc(arena, from->n_resources, sizeof(*info->resources));
    for (size_t i = 0; i < from->n_resources; i++)
        if (principal_sees_resource(who, from->resources[i]))
            info->resources[info->n_resources++] = from->resources[i];
    return info;
}

const struct agent *master_agent_sight(struct agent_sight *sight, const struct principal *who,
                                       const struct agent *a)
{
    sight->arena = NULL;
    if (who->acls == NULL || acls_allow_all(who->acls, who->name, ACTION_VIEW_ROLE))
        return a;
    sight->arena = arena_new(0, 0);
    sight->copy = *a;
    sight->copy.info = make_info(sight->arena, who, a->info);
    sight->copy.total = resources_seen(a->total, sees_role, who);
    sight->copy.used = resources_seen(a->used, sees_role, who);
    sight->copy.offered = resources_seen(a->offered, sees_role, who);
    list_init(&sight->copy.tasks);
    list_init(&sight->copy.executors);
    list_init(&sight->copy.offers);
    list_init(&sight->copy.operations);
    return &sight->copy;
}

void master_agent_sight_end(struct agent_sight *sight)
{
    if (sight->arena == NULL)
        return;
    resources_free((struct resources *)(uintptr_t)sight->copy.total);
    resources_free(sight->copy.used);
    resources_free(sight->copy.offered);
    sight->arena = arena_free(sight->arena);
}
