// SPDX-License-Identifier: Apache-2.0
//
// A batch job gets an empty /dev/shm on each of its nodes. Its steps, ranks
// and sessions there are in its mount namespace, so they share it. The kernel frees it with the
// job's last process, so nothing has to be deleted.

#include <unistd.h>

#include "base/log.h"
#include "base/text.h"
#include "container/features/features.h"
#include "container/isolators/isolator.h"
#include "container/order_write.h"
#include "model/task_wishes.h"

#define SHM "/dev/shm"

// Whether a new /dev/shm would hide something that the container needs.
static bool uses_nodes_shm(const struct container *container)
{
    const struct containerizer_options *options = &container->owner->options;
    for (size_t i = 0; i < container->mount_count; i++)
        if (text_starts_with(container->mounts[i].target, SHM))
            return true;
    return text_starts_with(container->spec->sandbox, SHM) ||
           text_starts_with(options->runtime_dir, SHM) ||
           text_starts_with(options->launcher_dir, SHM);
}

// Whether the container gets a private /dev/shm. An image has its own already.
static bool is_wanted(const struct container *container)
{
    const struct container_spec *spec = container->spec;
    if (!container->owner->gives_job_shm || !spec->is_command_task || spec->is_docker ||
        container_wants_image(container) != NULL)
        return false;
    if (spec->info != NULL && spec->info->linux_info != NULL &&
        spec->info->linux_info->has_ipc_mode)
        return false;
    return variables_get(spec->environment, "MESOS_JOB_ID") != NULL &&
           !text_is_equal(variables_get(spec->environment, TASK_SHM_VARIABLE), "0") &&
           !uses_nodes_shm(container);
}

// An agent that cannot mount runs jobs all the same.
static int start(struct containerizer *c, struct error *err)
{
    struct error why = {.text = "It has no " SHM};
    (void)err;
    c->gives_job_shm = access(SHM, F_OK) == 0 && features_try_mounts(c, &why) == 0;
    if (!c->gives_job_shm)
        log_info("Jobs get no " SHM " of their own on this node: %s", why.text);
    return 0;
}

static int arrange(struct container *container, struct error *err)
{
    (void)err;
    container->has_mounts |= is_wanted(container);
    return 0;
}

static int enter(struct container *container, struct buf *order, struct error *err)
{
    (void)err;
    if (is_wanted(container))
        order_put_number(order, ORDER_SHM_SIZE, ORDER_SHM_LIKE_NODES);
    return 0;
}

const struct isolator isolator_job_shm = {
    .name = "filesystem/shm",
    .is_given = true,
    .start = start,
    .arrange = arrange,
    .enter = enter,
};
