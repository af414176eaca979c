// SPDX-License-Identifier: Apache-2.0
//
// Containers with an image. Its layers become the root. Its entry point, environment and working
// directory apply unless the command overrides them. The sandbox appears at --sandbox_directory.
//
// A command task's executor is not part of the image. It is executed from the host's file inside
// the image's root, and completes the task's command itself (src/core/model/image_runtime.h).

#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"
#include "container/isolators/isolator.h"
#include "container/order_write.h"
#include "env/machine.h"
#include "model/contact.h"
#include "model/find.h"
#include "model/image_runtime.h"
#include "model/volume_path.h"
#include "net/tls.h"
#include "wire/wire.h"

// Files of the host that the container needs are mounted here.
#define AGENT_DIRECTORY "/mnt/mesos/agent"

static int check(struct container *container, struct error *err)
{
    const struct container_image root = {.wanted = container_wants_image(container)};
    if (root.wanted == NULL)
        return 0;
    container->has_root = true;
    return container_add_image(container, &root, err);
}

// ---- the environment ----

// The image's variables override the agent's, and the command's own override both. But an image may
// not name the files that show_authorities mounts.
static void complete_environment(struct container *container, const char *sandbox)
{
    struct container_spec *spec = container->spec;
    const Meseta__ImageRuntime *runtime = container->image->runtime;
    char **of_image = arena_calloc(spec->arena, runtime->n_env + 1, sizeof(*of_image));
    for (size_t i = 0, count = 0; i < runtime->n_env; i++)
        if (strchr(runtime->env[i], '=') != NULL &&
            command_find_variable(spec->command, runtime->env[i]) == NULL &&
            !text_starts_with(runtime->env[i], TLS_EXECUTOR_PREFIX "SSL_CA_"))
            of_image[count++] = arena_strdup(spec->arena, runtime->env[i]);
    spec->environment = variables_merge(spec->arena, spec->environment, of_image);
    if (variables_get(spec->environment, "PATH") == NULL)
        container_set_variable(container, "PATH=" ORDER_PATH_DEFAULT);
    container_set_variable(container, "MESOS_SANDBOX=%s", sandbox);
    if (spec->is_command_task) {
        AUTO_BUF struct buf text = BUF_INIT;
        Meseta__ImageRuntime bare = *runtime;
        bare.n_labels = 0; // labels may be long, and the executor does not read them
        wire_json_encode(&bare.base, &text);
        container_set_variable(container, IMAGE_RUNTIME_VARIABLE "=%s", text.data);
    }
}

// ---- the way to the agent ----

// Mounts the CA certificates for the executor's TLS into the image, and points the variables there.
static void show_authorities(struct container *container, struct buf *order)
{
    static const struct {
        const char *variable, *target;
    } places[] = {{TLS_EXECUTOR_PREFIX "SSL_CA_FILE", AGENT_DIRECTORY "/ca.pem"},
                  {TLS_EXECUTOR_PREFIX "SSL_CA_DIR", AGENT_DIRECTORY "/ca"}};
    const char *paths[] = {variables_get(container->spec->environment, places[0].variable),
                           variables_get(container->spec->environment, places[1].variable)};
    // If neither is set, use the machine's authorities: the image may have none.
    bool is_named =
        (paths[0] != NULL && paths[0][0] != '\0') || (paths[1] != NULL && paths[1][0] != '\0');
    if (!is_named)
        paths[0] = machine_find_authorities();
    for (size_t i = 0; i < ARRAY_COUNT(places); i++) {
        if (paths[i] == NULL || paths[i][0] == '\0')
            continue;
        order_put_mount(order, "", paths[i], container->spec->sandbox, places[i].target,
                        ORDER_MOUNT_READ_ONLY);
        container_set_variable(container, "%s=%s", places[i].variable, places[i].target);
    }
}

// Mounts the folder that the agent has made for the executor (model/contact.h).
static void show_contact(const struct container *container, struct buf *order)
{
    const struct container_spec *spec = container->spec;
    if (container->parent != NULL || spec->is_standalone ||
        !text_is_equal(variables_get(spec->environment, CONTACT_VARIABLE), CONTACT_FOLDER_INSIDE))
        return;
    AUTO_FREE char *folder =
        mem_printf("%s/" CONTACT_FOLDERS "/%s", container->owner->options.runtime_dir, spec->id);
    order_put_mount(order, "", folder, spec->sandbox, CONTACT_FOLDER_INSIDE, ORDER_MOUNT_READ_ONLY);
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
    AUTO_FREE char *place = images_place(owner->images, container->id);
    container_put_image(container, image, order);
    if (!container->is_oci) // the base belongs to the host's root
        order_put_text(order, ORDER_ROOT_BASE, images_base(owner->images));
    order_put_text(order, ORDER_MOUNT_SANDBOX, spec->sandbox);
    order_put_text(order, ORDER_ROOT_SANDBOX,
                   volume_path_clean(spec->arena, arena_printf(spec->arena, "/%s", sandbox)));
    order_put_text(order, ORDER_ROOT, place);
    if (container->is_oci)
        return 0; // oci/isolator.c has the rest
    const char *directory = image->runtime->workingdir;
    container->directory = directory != NULL && directory[0] == '/' ? directory : sandbox;
    complete_environment(container, sandbox);
    if (text_is_equal(variables_get(spec->environment, TLS_EXECUTOR_PREFIX "SSL_ENABLED"), "true"))
        show_authorities(container, order);
    show_contact(container, order);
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
