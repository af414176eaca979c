// SPDX-License-Identifier: Apache-2.0
//
// Checks what members and executors of a secure cluster ask for in a nested container. An
// executor's user can read its token. So an executor gets only the rights that the user has by ssh,
// and what the master has allowed for its tasks.

#include <string.h>

#include "agent/internal.h"
#include "auth/acls.h"
#include "auth/privileges.h"
#include "base/text.h"
#include "model/node_access.h"
#include "wire/wire.h"

// Whether `asked` is `given`, but for variables such as MESOS_CONTAINER_IP at its end.
static bool extends_command(const Mesos__V1__CommandInfo *asked,
                            const Mesos__V1__CommandInfo *given, struct arena *arena)
{
    if (given == NULL)
        return false;
    Mesos__V1__CommandInfo *head = WIRE_COPY(arena, Mesos__V1__CommandInfo, asked);
    size_t count = given->environment != NULL ? given->environment->n_variables : 0;
    if (head->environment != NULL && head->environment->n_variables > count) {
        Mesos__V1__Environment added = MESOS__V1__ENVIRONMENT__INIT;
        added.variables = head->environment->variables + count;
        added.n_variables = head->environment->n_variables - count;
        for (size_t i = 0; i < added.n_variables; i++)
            if (!text_starts_with(added.variables[i]->name, "MESOS_"))
                return false;
        Mesos__V1__CommandInfo tail = MESOS__V1__COMMAND_INFO__INIT;
        tail.environment = &added;
        if (privileges_find_in_command(&tail, NULL) != NULL)
            return false;
        head->environment->n_variables = count;
        if (given->environment == NULL)
            head->environment = NULL;
    }
    return wire_is_equal(&head->base, &given->base);
}

// Whether `asked` is `given`, but for harmless volumes at its end.
static bool extends_container(const Mesos__V1__ContainerInfo *asked,
                              const Mesos__V1__ContainerInfo *given, struct arena *arena)
{
    Mesos__V1__ContainerInfo plain = MESOS__V1__CONTAINER_INFO__INIT;
    plain.type = MESOS__V1__CONTAINER_INFO__TYPE__MESOS;
    if (asked == NULL)
        return true;
    if (given == NULL)
        given = &plain;
    if (asked->n_volumes < given->n_volumes)
        return false;
    Mesos__V1__ContainerInfo *head = WIRE_COPY(arena, Mesos__V1__ContainerInfo, asked);
    head->n_volumes = given->n_volumes;
    Mesos__V1__ContainerInfo tail = plain;
    tail.n_volumes = asked->n_volumes - given->n_volumes;
    tail.volumes = tail.n_volumes > 0 ? asked->volumes + given->n_volumes : NULL;
    return privileges_find_in_container(&tail) == NULL && wire_is_equal(&head->base, &given->base);
}

static bool has_command(const Mesos__V1__TaskInfo *task, const Mesos__V1__CommandInfo *command,
                        struct arena *arena)
{
    if (extends_command(command, task->command, arena))
        return true;
    if (task->health_check != NULL && extends_command(command, task->health_check->command, arena))
        return true;
    return task->check != NULL && task->check->command != NULL &&
           extends_command(command, task->check->command->command, arena);
}

// A nested container inherits its parent's user by default, and a session its variables and mounts.
static const char *find_in_command(const Mesos__V1__CommandInfo *command, const char *user,
                                   bool is_in_other)
{
    return is_in_other ? "a container inside one of another user"
                       : privileges_find_in_command(command, user);
}

// Refuses an image too: such a container could mount paths, and would share the executor's network.
static const char *find_node_access(const Mesos__V1__CommandInfo *command,
                                    const Mesos__V1__ContainerInfo *container)
{
    if (container != NULL && container->mesos != NULL && container->mesos->image != NULL)
        return "a nested container with an image, for an owner without a Unix account";
    return node_access_in_command(command);
}

static const char *find_privilege(const struct agent_executor *executor, const char *user,
                                  bool is_in_other, const Mesos__V1__CommandInfo *command,
                                  const Mesos__V1__ContainerInfo *container)
{
    if (agent_executor_is_docker(executor))
        return "a session in a container of the type DOCKER, whose engine runs as root";
    const struct roster *roster = acls_roster(executor->framework->agent->options.acls);
    const char *found = find_in_command(command, user, is_in_other);
    if (found == NULL && !roster_allows_node_access(roster, user))
        found = find_node_access(command, container);
    return found != NULL ? found : privileges_find_in_container(container);
}

const char *agent_member_find_privilege(const struct agent_executor *executor, const char *user,
                                        bool is_in_other, const Mesos__V1__CommandInfo *command,
                                        const Mesos__V1__ContainerInfo *container)
{
    if (agent_lends_own_user(executor->framework->agent, user))
        return "a container on an agent with --no-switch_user";
    return find_privilege(executor, user, is_in_other, command, container);
}

const char *agent_executor_find_privilege(const struct agent_executor *executor, const char *user,
                                          bool is_in_other, const Mesos__V1__CommandInfo *command,
                                          const Mesos__V1__ContainerInfo *container)
{
    if (strcmp(user, "root") == 0)
        return NULL;
    const char *found = find_privilege(executor, user, is_in_other, command, container);
    if (found == NULL || agent_executor_is_docker(executor))
        return found;
    bool is_own_command = find_privilege(executor, user, is_in_other, command, NULL) == NULL;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    LIST_FOREACH (&executor->launched, struct agent_task, link, task) {
        if (!is_own_command && (command == NULL || !has_command(task->info, command, arena)))
            continue;
        if (extends_container(container, task->info->container, arena))
            return NULL;
    }
    return found;
}
