// SPDX-License-Identifier: Apache-2.0
//
// Worlds whose agents resolve the tags of images.

#pragma once

#include "model/id_range.h"
#include "stories.h"

#define WITH_IMAGE "'container':{'runtime':'oci','docker':{'image':'app'}}"

static inline void open_world_with_images(struct world *w, void **state)
{
    open_world(w, 2, state);
    for (size_t i = 0; i < w->agent_count; i++)
        w->agents[i].attributes = OCI_ATTRIBUTE ":true";
    w->holds_tasks = true;
    world_crash(w);
}

static inline const char *digest_of_push(struct world *w, int push)
{
    return FORMAT(w, "sha256:%064d", push);
}

static inline const char *image_of_task(const struct world_task *task)
{
    const Mesos__V1__ContainerInfo *container = task->info->container;
    return container != NULL ? container->mesos->image->docker->name : "";
}

// Lets the task start. The registry has that push under the tag.
static inline void pull_and_start(struct world *w, struct world_task *task, int push)
{
    const char *pinned = strchr(image_of_task(task), '@');
    task->digest = pinned != NULL ? pinned + 1 : digest_of_push(w, push);
    world_send_state(w, task, task->state = TASK(RUNNING));
}

// A task with the command "bad" fails as soon as it runs.
static inline void run_with_push(struct world *w, int seconds, int push)
{
    for (int turn = 0; turn < 10 * seconds; turn++) {
        world_turn(w, 1);
        for (struct world_task *t = w->tasks; t < w->tasks + w->task_count; t++) {
            if (t->is_over || t->state == TASK(RUNNING))
                continue;
            pull_and_start(w, t, push);
            if (text_is_equal(t->info->command->value, "bad"))
                world_end_task(w, t, TASK(FAILED));
        }
    }
}
