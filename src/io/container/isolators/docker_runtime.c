// SPDX-License-Identifier: Apache-2.0
//
// Containers with images: the image's layers are their root, its entry point, environment and
// working directory hold where the command says nothing else. The sandbox appears at
// --sandbox_directory.
//
// A command task's executor is not in the image: it is executed from the agent's own file, within
// the image's root, and completes the task's command itself (src/core/model/image_runtime.h).

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "container/isolators/isolator.h"
#include "container/order_write.h"
#include "model/image_runtime.h"
#include "net/tls.h"
#include "wire/wire.h"

// Where a container with an image finds what it needs of the agent's own file system.
#define AGENT_DIRECTORY "/mnt/mesos/agent"

// Where distributions have the certificates that they trust.
static const char *const system_authorities[] = {
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/ssl/cert.pem",
};

static int check(struct container *container, struct error *err)
{
    const struct container_image root = {.wanted = container_wants_image(container)};
    if (root.wanted == NULL)
        return 0;
    container->has_root = true;
    return container_add_image(container, &root, err);
}

// ---- the environment ----

static size_t name_size(const char *variable)
{
    return strcspn(variable, "=") + 1;
}

static bool is_given(const Mesos__V1__CommandInfo *command, const char *variable)
{
    size_t count = command->environment != NULL ? command->environment->n_variables : 0;
    for (size_t i = 0; i < count; i++) {
        const char *name = command->environment->variables[i]->name;
        if (strlen(name) + 1 == name_size(variable) && strncmp(name, variable, strlen(name)) == 0)
            return true;
    }
    return false;
}

static void put(char **all, size_t *count, char *variable)
{
    for (size_t i = 0; i < *count; i++) {
        if (strncmp(all[i], variable, name_size(variable)) == 0) {
            all[i] = variable;
            return;
        }
    }
    all[(*count)++] = variable;
}

// The agent's, over it the image's, and over that what the command names itself.
static void complete_environment(struct container *container, const char *sandbox)
{
    struct container_spec *spec = container->spec;
    const Meseta__ImageRuntime *runtime = container->image->runtime;
    size_t own = 0, count = 0;
    while (spec->environment != NULL && spec->environment[own] != NULL)
        own++;
    char **all = arena_calloc(spec->arena, own + runtime->n_env + 6, sizeof(*all));
    put(all, &count, arena_strdup(spec->arena, "PATH=" ORDER_PATH_DEFAULT));
    for (size_t i = 0; i < own; i++)
        put(all, &count, spec->environment[i]);
    for (size_t i = 0; i < runtime->n_env; i++)
        if (strchr(runtime->env[i], '=') != NULL && !is_given(spec->command, runtime->env[i]))
            put(all, &count, arena_strdup(spec->arena, runtime->env[i]));
    put(all, &count, arena_printf(spec->arena, "MESOS_SANDBOX=%s", sandbox));
    if (spec->is_command_task) {
        AUTO_BUF struct buf text = BUF_INIT;
        Meseta__ImageRuntime bare = *runtime;
        bare.n_labels = 0; // may be long, and nobody reads them there
        wire_json_encode(&bare.base, &text);
        put(all, &count, arena_printf(spec->arena, IMAGE_RUNTIME_VARIABLE "=%s", text.data));
    }
    spec->environment = all;
}

// ---- the agent's certificates ----

static char **find_variable(char **environment, const char *name)
{
    for (; environment != NULL && *environment != NULL; environment++)
        if (strncmp(*environment, name, strlen(name)) == 0)
            return environment;
    return NULL;
}

static void show(struct container *container, struct buf *order, const char *source,
                 const char *target)
{
    order_put_text(order, ORDER_MOUNT_BASE, "");
    order_put_text(order, ORDER_MOUNT_SOURCE, source);
    order_put_text(order, ORDER_MOUNT_SANDBOX, container->spec->sandbox);
    order_put_text(order, ORDER_MOUNT_TARGET, target);
    order_put_number(order, ORDER_MOUNT, 1);
}

// Whom an executor is to trust lies on the agent's file system: it appears in the image, and the
// variable says where.
static void show_authorities(struct container *container, struct buf *order)
{
    static const struct {
        const char *variable, *target;
    } places[] = {{TLS_EXECUTOR_PREFIX "SSL_CA_FILE=", AGENT_DIRECTORY "/ca.pem"},
                  {TLS_EXECUTOR_PREFIX "SSL_CA_DIR=", AGENT_DIRECTORY "/ca"}};
    struct arena *arena = container->spec->arena;
    bool is_named = false;
    for (size_t i = 0; i < ARRAY_COUNT(places); i++) {
        char **found = find_variable(container->spec->environment, places[i].variable);
        const char *path = found != NULL ? *found + strlen(places[i].variable) : "";
        if (path[0] == '\0')
            continue;
        show(container, order, path, places[i].target);
        *found = arena_printf(arena, "%s%s", places[i].variable, places[i].target);
        is_named = true;
    }
    // Without either it would be those that the image trusts, which may have none.
    for (size_t i = 0; !is_named && i < ARRAY_COUNT(system_authorities); i++) {
        if (access(system_authorities[i], R_OK) < 0)
            continue;
        show(container, order, system_authorities[i], places[0].target);
        size_t count = 0;
        while (container->spec->environment[count] != NULL)
            count++;
        // complete_environment has left room.
        container->spec->environment[count] =
            arena_printf(arena, "%s%s", places[0].variable, places[0].target);
        return;
    }
}

// ---- the root ----

static int enter(struct container *container, struct buf *order, struct error *err)
{
    const struct image *image = container->image;
    const struct containerizer *owner = container->owner;
    struct container_spec *spec = container->spec;
    if (image == NULL)
        return 0;
    const char *sandbox = owner->options.sandbox_directory;
    const char *directory = image->runtime->workingdir;
    container->directory = directory != NULL && directory[0] == '/' ? directory : sandbox;
    complete_environment(container, sandbox);
    AUTO_FREE char *place = images_place(owner->images, container->id);
    container_put_image(container, image, order);
    order_put_text(order, ORDER_ROOT_BASE, images_base(owner->images));
    order_put_text(order, ORDER_MOUNT_SANDBOX, spec->sandbox);
    order_put_text(order, ORDER_ROOT_SANDBOX, sandbox);
    order_put_text(order, ORDER_ROOT, place);
    if (find_variable(spec->environment, TLS_EXECUTOR_PREFIX "SSL_ENABLED=true") != NULL)
        show_authorities(container, order);
    if (spec->is_command_task) {
        order_put_number(order, ORDER_FILE_OUTSIDE, 1);
        return 0;
    }
    return image_runtime_complete(image->runtime, spec->command, spec->arena, &spec->command, err);
}

const struct isolator isolator_docker_runtime = {
    .name = "docker/runtime",
    .is_given = true,
    .check = check,
    .enter = enter,
};
