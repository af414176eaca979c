// SPDX-License-Identifier: Apache-2.0
//
// Follows a container of type DOCKER until it has its image. mesos-docker-executor looks for the
// image and pulls it, each with a timeout, and writes the run file when it is done. Meanwhile its
// pull file says what it pulls, or why it has failed.

#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "container/docker/engine_internal.h"
#include "container/isolators/isolator.h"

#define LOOK_INTERVAL_NS (250 * NS_PER_MS)

enum { PULL_FILE_SIZE_MAX = 4096 };

char *docker_pull_path(const struct docker_engine *engine, const char *container_id)
{
    return mem_printf("%s/.%s", engine->runs_dir, container_id);
}

// Returns the text of the pull file if it starts with that letter, or else NULL.
static char *read_pull(const struct container *container, char letter)
{
    AUTO_FREE char *path = docker_pull_path(container->owner->docker, container->id);
    AUTO_FREE char *text = NULL;
    size_t size;
    return file_read(path, PULL_FILE_SIZE_MAX, &text, &size, NULL) == 0 && size > 1 &&
                   text[0] == letter
               ? mem_strdup(text + 1)
               : NULL;
}

static void on_look_due(struct timer *timer, struct instant)
{
    struct container *container = CONTAINER_OF(timer, struct container, pull_timer);
    pid_t pid;
    bool is_over = docker_read_pid(container->owner->docker, container->id, &pid);
    AUTO_FREE char *name = is_over ? NULL : read_pull(container, DOCKER_PULL_RUNS);
    container_show_pull(container, name);
    if (!is_over)
        env_timer_set(container->owner->env, timer, LOOK_INTERVAL_NS);
    else if (!container->spec->is_command_task)
        container_report_pull(container, false);
}

static int recover(struct container *container, struct error *)
{
    container->pull_timer.run = on_look_due;
    env_timer_set(container->owner->env, &container->pull_timer, LOOK_INTERVAL_NS);
    return 0;
}

// The executor of a command task registers first, and pulls afterwards.
static int enter(struct container *container, struct buf *, struct error *err)
{
    if (!container->spec->is_command_task)
        container_report_pull(container, true);
    return recover(container, err);
}

static int release(struct container *container, struct error *)
{
    AUTO_FREE char *path = docker_pull_path(container->owner->docker, container->id);
    AUTO_FREE char *why = read_pull(container, DOCKER_PULL_FAILED);
    if (why != NULL && container->state == CONTAINER_DESTROYING)
        container_fail(container, "%s", why);
    (void)unlink(path);
    return 0;
}

const struct isolator isolator_docker_pull = {
    .name = "docker",
    .enter = enter,
    .recover = recover,
    .release = release,
};
