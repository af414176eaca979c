// SPDX-License-Identifier: Apache-2.0
//
// Applies the ACLs to containers, tasks and sandboxes. The rules go by the user that an executor
// runs as, also for containers nested in the executor's.

#include <string.h>

#include "agentd/v1/v1.h"
#include "api/file_volumes.h"
#include "base/text.h"

static const char *user_of(const struct agent_executor *e)
{
    if (e->user != NULL) // the framework's may have changed since
        return e->user;
    const Mesos__V1__CommandInfo *command = e->info->command;
    return command != NULL && command->user != NULL ? command->user : e->framework->info->user;
}

static const struct agent_executor *executor_of(const struct agent_daemon *d,
                                                const Mesos__V1__ContainerID *id)
{
    while (id->parent != NULL)
        id = id->parent;
    return map_get(&d->agent->containers, id->value);
}

const char *agent_v1_user(const struct agent_daemon *d, const Mesos__V1__ContainerID *id)
{
    const struct agent_executor *e = executor_of(d, id);
    return e != NULL ? user_of(e) : NULL;
}

// An executor may do anything with the containers nested in its own, and nothing else. Returns
// whether the caller is an executor. If so, *ret_passes says whether the request may go on; a
// refused one has been answered.
static bool is_executor(struct api_v1_request *q, const Mesos__V1__ContainerID *id,
                        enum action action, bool *ret_passes)
{
    const struct token_claims *claims = api_principal(q->http)->executor;
    if (claims == NULL)
        return false;
    bool is_nested = id->parent != NULL;
    while (id->parent != NULL)
        id = id->parent;
    *ret_passes = is_nested && strcmp(id->value, claims->container_id) == 0;
    if (*ret_passes) {
        api_let(q->http, action, id->value);
    } else {
        api_audit(q->http, id->value, "it is not within the executor's own container");
        api_forbid(q->http, action);
    }
    return true;
}

bool agent_v1_pass(struct api_v1_request *q, const Mesos__V1__ContainerID *id, enum action nested,
                   enum action standalone)
{
    bool passes;
    if (is_executor(q, id, nested, &passes))
        return passes;
    if (!agent_admits_caller(q->ctx, q->http, executor_of(q->ctx, id)))
        return false;
    const char *user = agent_v1_user(q->ctx, id);
    // Some actions are the same for nested and standalone containers. These need a user, which may
    // be NULL.
    return id->parent != NULL || user != NULL || nested == standalone
               ? api_pass_on(q->http, nested, &user, 1)
               : api_pass(q->http, standalone);
}

// Whether the container runs as another user than its executor.
static bool is_of_other(const struct agent_daemon *d, struct http_request *r,
                        const Mesos__V1__ContainerID *id)
{
    return id != NULL && containerizer_has_other_user(d->containerizer,
                                                      agent_container_id_text(id, http_arena(r)));
}

bool agent_v1_hides_streams(const struct agent_daemon *d, struct http_request *r,
                            const Mesos__V1__ContainerID *id)
{
    const struct acls *acls = d->agent->options.acls;
    const struct principal *who = api_principal(r);
    if (!acls_has_roster(acls) || !is_of_other(d, r, id))
        return false;
    if (who->executor != NULL)
        return !text_is_equal(agent_v1_user(d, id), "root");
    return acls_find_standing(acls, who->name).rank == RANK_MEMBER;
}

// What the caller may not ask for in a nested container, or NULL. In a secure cluster, a member
// gets no more than she has by ssh, and neither does an executor that is not root's.
static const char *find_privilege(const struct api_v1_request *q, const Mesos__V1__ContainerID *id,
                                  const Mesos__V1__CommandInfo *command,
                                  const Mesos__V1__ContainerInfo *container)
{
    const struct agent_daemon *d = q->ctx;
    const struct acls *acls = d->agent->options.acls;
    const struct principal *who = api_principal(q->http);
    const struct agent_executor *e = executor_of(d, id);
    if (e == NULL || !acls_has_roster(acls))
        return NULL;
    bool is_in_other = is_of_other(d, q->http, id->parent);
    if (who->executor != NULL)
        return agent_executor_find_privilege(e, user_of(e), is_in_other, command, container);
    struct standing standing = acls_find_standing(acls, who->name);
    if (standing.rank != RANK_MEMBER)
        return NULL;
    const char *owner = standing_acts_for(standing, user_of(e)) ? user_of(e) : standing.user;
    return agent_member_find_privilege(e, owner, is_in_other, command, container);
}

bool agent_v1_pass_launch(struct api_v1_request *q, const Mesos__V1__ContainerID *id,
                          const Mesos__V1__CommandInfo *command,
                          const Mesos__V1__ContainerInfo *container, bool is_session)
{
    if (!agent_admits_caller(q->ctx, q->http, executor_of(q->ctx, id)))
        return false;
    const char *privilege = find_privilege(q, id, command, container);
    if (privilege != NULL) {
        const char *why =
            arena_printf(http_arena(q->http), "Only an admin may ask for %s", privilege);
        api_audit(q->http, id->value, why);
        http_respond_text(q->http, 403, "%s", why);
        return false;
    }
    if (id->parent == NULL)
        return api_pass(q->http, ACTION_LAUNCH_STANDALONE_CONTAINER);
    enum action as_user =
        is_session ? ACTION_LAUNCH_NESTED_CONTAINER_SESSION : ACTION_LAUNCH_NESTED_CONTAINER;
    enum action under_parent = is_session ? ACTION_LAUNCH_NESTED_CONTAINER_SESSION_UNDER_PARENT
                                          : ACTION_LAUNCH_NESTED_CONTAINER_UNDER_PARENT;
    bool passes;
    if (is_executor(q, id, as_user, &passes))
        return passes;
    const char *user = agent_v1_user(q->ctx, id);
    return (command == NULL || api_pass_on(q->http, as_user, (const char *[]){command->user}, 1)) &&
           api_pass_on(q->http, under_parent, &user, 1);
}

// ---- who may see what ----

bool agent_sees_framework(const struct principal *who, const struct agent_framework *f)
{
    return principal_sees(who, ACTION_VIEW_FRAMEWORK, f->info->user);
}

bool agent_sees_executor(const struct principal *who, const struct agent_executor *e)
{
    return agent_sees_framework(who, e->framework) &&
           principal_sees(who, ACTION_VIEW_EXECUTOR, user_of(e));
}

static const char *user_of_task(const struct agent_task *t)
{
    const Mesos__V1__CommandInfo *command = t->info->command;
    return command != NULL && command->user != NULL ? command->user : user_of(t->executor);
}

bool agent_sees_task(const struct principal *who, const struct agent_task *t)
{
    return agent_sees_framework(who, t->executor->framework) &&
           principal_sees(who, ACTION_VIEW_TASK, user_of_task(t));
}

bool agent_sees_secrets(const struct principal *who, const struct agent_task *t)
{
    return principal_sees(who, ACTION_VIEW_SECRETS, user_of_task(t));
}

const char *agent_executor_name_seen(const struct principal *who, const struct agent_executor *e)
{
    bool is_seen = principal_sees(who, ACTION_VIEW_SECRETS, user_of(e));
    return is_seen && e->info->name != NULL ? e->info->name : "";
}

bool agent_sees_container(const struct principal *who, const struct agent_executor *e)
{
    return e != NULL ? principal_sees(who, ACTION_VIEW_CONTAINER, user_of(e))
                     : principal_sees(who, ACTION_VIEW_STANDALONE_CONTAINER, NULL);
}

// ---- sandboxes ----

static const struct agent_framework *find_framework(const struct agent *agent, const char *id)
{
    const struct agent_framework *f = map_get(&agent->frameworks, id);
    LIST_FOREACH ((struct list *)(uintptr_t)&agent->completed_frameworks,
                  const struct agent_framework, link, ended)
        if (f == NULL && strcmp(ended->id, id) == 0)
            f = ended;
    return f;
}

uint32_t agent_project_uid(void *ctx, const char *owner)
{
    const struct agent_daemon *d = ctx;
    return agent_find_first_id(d->agent, owner);
}

const char *agent_sandbox_user(void *ctx, struct arena *arena, const char *path)
{
    const struct agent_daemon *d = ctx;
    const char *framework_id, *executor_id;
    const struct agent_framework *f = api_files_owner(arena, path, &framework_id, &executor_id)
                                          ? find_framework(d->agent, framework_id)
                                          : NULL;
    if (f == NULL)
        return NULL;
    const struct agent_executor *e = map_get(&f->executors, executor_id);
    LIST_FOREACH ((struct list *)(uintptr_t)&f->completed_executors, const struct agent_executor,
                  link, ended)
        if (e == NULL && strcmp(ended->id, executor_id) == 0)
            e = ended;
    if (e != NULL)
        return user_of(e);
    // One framework runs the tasks of many people there, so the sandbox's owner has to tell.
    return acls_has_roster(d->agent->options.acls) ? NULL : f->info->user;
}

const struct api_volumes *agent_sandbox_volumes(void *ctx, struct arena *arena, const char *path)
{
    const struct agent_daemon *d = ctx;
    const char *framework_id, *executor_id;
    if (!api_files_owner(arena, path, &framework_id, &executor_id))
        return NULL;
    const struct agent_framework *f = map_get(&d->agent->frameworks, framework_id);
    const struct agent_executor *e = f != NULL ? map_get(&f->executors, executor_id) : NULL;
    if (e == NULL)
        return NULL;
    struct container_volume *items;
    size_t count = agent_executor_volumes(e, arena, &items);
    // A thread reads the list, and the executor may end meanwhile.
    for (size_t i = 0; i < count; i++)
        items[i] = (struct container_volume){.source = arena_strdup(arena, items[i].source),
                                             .target = arena_strdup(arena, items[i].target)};
    const struct api_volumes volumes = {
        .container_id = arena_strdup(arena, e->container_id),
        .items = items,
        .count = count,
        .user = arena_strdup(arena, user_of(e)),
        .is_shown = d->flags->browse_volumes || acls_has_roster(d->agent->options.acls),
        .allows_exec = !d->flags->serve_only_executors,
        .allows_member_exec =
            count > 0 && agent_member_find_privilege(e, user_of(e), false, NULL, NULL) == NULL,
    };
    return count > 0 ? arena_dup(arena, &volumes, sizeof(volumes)) : NULL;
}
