// SPDX-License-Identifier: Apache-2.0

#include "master/launch_secrets.h"

#include <string.h>

#include "model/container.h"
#include "model/stored_secret.h"

enum {
    LAUNCH_SECRETS_MAX = 256,
    LAUNCH_MIB_MAX = 4,
    VARIABLE_KIB_MAX = 127, // Linux takes 128 KiB for the name and the value.
};

struct gathering {
    struct master *master;
    const char *owner; // It is the user of the task or executor in hand.
    struct launch_secrets found;
    size_t size;
    const char *why; // It is NULL until the launch is refused.
};

// Returns NULL if the owner has no such secret.
static const ProtobufCBinaryData *add(struct gathering *g, const char *name)
{
    struct master *m = g->master;
    const ProtobufCBinaryData *value =
        m->ops->find_secret != NULL ? m->ops->find_secret(m->ctx, g->owner, name) : NULL;
    if (value == NULL || g->why != NULL)
        return value;
    g->size += value->len; // Each use is a copy in the node's memory.
    if (g->found.count == LAUNCH_SECRETS_MAX || g->size > LAUNCH_MIB_MAX << 20) {
        g->why = arena_printf(m->scratch, "A task may use %d secrets, with %d MiB in all",
                              LAUNCH_SECRETS_MAX, LAUNCH_MIB_MAX);
        return value;
    }
    if (g->found.all == NULL)
        g->found.all = arena_calloc(m->scratch, LAUNCH_SECRETS_MAX, sizeof(*g->found.all));
    Meseta__Link__Secret *secret = WIRE_NEW(m->scratch, Meseta__Link__Secret, meseta__link__secret);
    secret->owner = arena_strdup(m->scratch, g->owner);
    secret->name = arena_strdup(m->scratch, name);
    secret->value = *value;
    g->found.all[g->found.count++] = secret;
    return value;
}

static bool fits_variable(const ProtobufCBinaryData *value)
{
    return value->len == 0 ||
           (value->len <= VARIABLE_KIB_MAX << 10 && memchr(value->data, '\0', value->len) == NULL);
}

static void add_reference(struct gathering *g, const Mesos__V1__Secret *secret, bool is_variable)
{
    struct arena *arena = g->master->scratch;
    const char *name = stored_secret_name(secret);
    if (name == NULL || g->why != NULL)
        return;
    const ProtobufCBinaryData *value = add(g, name);
    if (value == NULL)
        g->why = arena_printf(arena, "The secret '%s' is not set. Run: %s", name,
                              stored_secret_command(arena, g->owner, name));
    else if (is_variable && !fits_variable(value))
        g->why = arena_printf(arena,
                              "The secret '%s' has a null byte or more than %d KiB, so it cannot "
                              "be a variable. Mount it as a file",
                              name, VARIABLE_KIB_MAX);
}

static void add_login(struct gathering *g, const Mesos__V1__Image *image)
{
    if (image == NULL || image->docker == NULL)
        return;
    if (image->docker->config != NULL)
        add_reference(g, image->docker->config, false);
    else
        add(g, stored_login_name(g->master->scratch, image->docker->name));
}

static void add_all(struct gathering *g, const Mesos__V1__CommandInfo *command,
                    const Mesos__V1__ContainerInfo *container)
{
    const Mesos__V1__Environment *environment = command != NULL ? command->environment : NULL;
    if (command != NULL && command->user != NULL)
        g->owner = command->user;
    for (size_t i = 0; environment != NULL && i < environment->n_variables; i++)
        add_reference(g, environment->variables[i]->secret, true);
    add_login(g, container_image_of(container));
    for (size_t i = 0; container != NULL && i < container->n_volumes; i++) {
        const Mesos__V1__Volume *volume = container->volumes[i];
        add_login(g, volume->image);
        if (volume->source != NULL)
            add_reference(g, volume->source->secret, false);
    }
}

const char *master_find_secrets(struct accepting *c, Mesos__V1__TaskInfo *const *tasks,
                                size_t task_count, const Mesos__V1__ExecutorInfo *executor,
                                struct launch_secrets *ret_secrets)
{
    struct gathering g = {.master = c->framework->master, .owner = c->framework->info->user};
    if (executor != NULL)
        add_all(&g, executor->command, executor->container);
    const char *executors_user = g.owner;
    for (size_t i = 0; i < task_count; i++) {
        g.owner = executors_user;
        add_all(&g, tasks[i]->command, tasks[i]->container);
    }
    if (g.why != NULL)
        return g.why;
    // More would overflow the link's queue, and disconnect the agent.
    if (c->secrets_size + g.size > 256 << 20)
        return "The tasks of one ACCEPT may use 256 MiB of secrets: launch fewer at a time";
    c->secrets_size += g.size;
    *ret_secrets = g.found;
    return NULL;
}
