// SPDX-License-Identifier: Apache-2.0

#include "agent/shortage.h"

#include <errno.h>

#include "agent/internal.h"
#include "base/log.h"
#include "base/mem.h"
#include "model/operation.h"
#include "model/trouble_machine.h"
#include "wire/wire.h"

#define REVIEW_NS NS_PER_S

struct agent_shortage {
    struct agent *agent;
    struct resources *present;  // by the flags and the machine
    struct resources *reported; // as in the agent's info
    char *obstacle;             // NULL: only reservations hold the missing part
    struct timer review;
};

// ---- what is held ----

static void add_held(struct resources *sum, Mesos__V1__Resource *const *messages, size_t count)
{
    struct resources *some AUTO_RESOURCES = NULL;
    if (resources_from_proto(messages, count, &some, NULL) < 0)
        return;
    struct resources *firm AUTO_RESOURCES = resources_non_revocable(some);
    resources_unallocate(firm);
    resources_add(sum, firm);
}

// Returns what tasks and executors hold outside of reservations and volumes. The master may count
// an ended task until its last update is acknowledged, and an ended executor while it is listed.
static struct resources *sum_tasks(const struct agent *agent)
{
    struct resources *held = resources_new();
    MAP_FOREACH (&agent->frameworks, entry) {
        const struct agent_framework *framework = entry->value;
        MAP_FOREACH (&framework->executors, inner) {
            const struct agent_executor *executor = inner->value;
            if (!executor->is_generated)
                add_held(held, executor->info->resources, executor->info->n_resources);
        }
        MAP_FOREACH (&framework->tasks, inner) {
            const struct agent_task *task = inner->value;
            add_held(held, task->info->resources, task->info->n_resources);
        }
    }
    struct resources *made AUTO_RESOURCES = resources_checkpointed(held);
    resources_subtract(held, made);
    return held;
}

// Returns `present`, raised to what `needed` has.
static struct resources *raise_to(const struct resources *present, const struct resources *needed)
{
    struct resources *raised = resources_copy(needed);
    resources_subtract_available(raised, present);
    resources_add(raised, present);
    return raised;
}

// Returns the obstacle, or NULL if the tasks fit beside the reservations. *ret_needed is what the
// agent must report for both.
static char *find_needs(const struct agent *agent, const struct resources *present,
                        const struct resources *made, struct resources **ret_needed)
{
    struct resources *held AUTO_RESOURCES = resources_without_checkpoints(made);
    struct resources *for_reservations AUTO_RESOURCES = raise_to(present, held);
    struct resources *tasks AUTO_RESOURCES = sum_tasks(agent);
    resources_add(held, tasks);
    *ret_needed = raise_to(present, held);
    resources_subtract_available(held, for_reservations);
    if (resources_is_empty(held))
        return NULL;
    struct arena *arena AUTO_ARENA = arena_new(0, 0);
    return mem_printf(OBSTACLE_OF_CONTAINERS "running tasks hold %.100s more than the node has "
                                             "now. This ends when enough of them have ended",
                      resources_text(held, arena));
}

// ---- what is reported ----

static void put_into_info(struct agent *agent, const struct resources *resources)
{
    wire_unpin(&agent->info->base);
    agent->info->n_resources = resources_to_proto(resources, agent->info_arena, RESOURCES_NEW_FORM,
                                                  false, &agent->info->resources);
    if (agent->info->id != NULL)
        agent_checkpoint_self(agent);
}

// Takes ownership of `needed`. Returns false, and changes nothing, if `made` does not fit into it.
static bool report_less(struct agent_shortage *s, struct resources *needed,
                        const struct resources *made)
{
    struct arena *arena AUTO_ARENA = arena_new(0, 0);
    struct resources *total;
    const char *why;
    if (resources_apply_checkpointed(needed, made, arena, &total, &why) < 0) {
        resources_free(needed);
        return false;
    }
    log_info("The agent now reports the resources %s", resources_text(needed, arena));
    resources_free(s->reported);
    s->reported = needed;
    resources_free(s->agent->total);
    s->agent->total = total;
    put_into_info(s->agent, needed);
    return true;
}

static void on_review_due(struct timer *timer, struct instant now)
{
    struct agent_shortage *s = CONTAINER_OF(timer, struct agent_shortage, review);
    struct agent *agent = s->agent;
    struct resources *made AUTO_RESOURCES = resources_checkpointed(agent->total);
    struct resources *needed AUTO_RESOURCES = NULL;
    char *obstacle = find_needs(agent, s->present, made, &needed);
    bool is_news = (obstacle == NULL) != (s->obstacle == NULL);
    mem_free(s->obstacle);
    s->obstacle = obstacle;
    timer_set(&agent->timers, timer, now.mono + REVIEW_NS);
    if (obstacle != NULL || resources_is_equal(needed, s->reported) ||
        !report_less(s, TAKE_PTR(needed), made)) {
        if (is_news)
            agent_send_obstacle(agent);
        return;
    }
    if (resources_is_equal(s->reported, s->present))
        agent_shortage_free(agent);
    // The master takes a second registration on the same link for a retry.
    if (agent->state == AGENT_REGISTERED || (agent->state == AGENT_CONNECTED && agent->was_asked))
        agent->ops.reconnect(agent->ctx);
}

// ---- at the start ----

// Fails if the PATH or MOUNT disk of a volume is missing. Volumes on the root disk are not checked.
static int check_disks(const struct resources *present, const struct resources *made,
                       struct error *err)
{
    struct arena *arena AUTO_ARENA = arena_new(0, 0);
    Mesos__V1__Resource **disks, **volumes;
    size_t disk_count = resources_to_proto(present, arena, RESOURCES_NEW_FORM, false, &disks);
    size_t count = resources_to_proto(made, arena, RESOURCES_NEW_FORM, false, &volumes);
    for (size_t i = 0; i < count; i++) {
        const Mesos__V1__Resource__DiskInfo *volume = volumes[i]->disk;
        if (volume == NULL || volume->persistence == NULL || volume->source == NULL)
            continue;
        struct resources *one AUTO_RESOURCES = NULL;
        if (resources_from_proto(&volumes[i], 1, &one, NULL) < 0)
            continue;
        struct resources *disk AUTO_RESOURCES = resources_without_checkpoints(one);
        bool is_there = resources_contains(present, disk);
        // A PATH disk may have become smaller. A MOUNT disk counts as one piece.
        for (size_t k = 0; k < disk_count && volume->source->path != NULL; k++)
            is_there |= disks[k]->disk != NULL && disks[k]->disk->source != NULL &&
                        wire_is_equal(&disks[k]->disk->source->base, &volume->source->base);
        if (!is_there)
            return error_set(err, -ENODEV,
                             "--resources lacks %.120s, which holds the volume '%.80s'",
                             resources_text(disk, arena), volume->persistence->id);
    }
    return 0;
}

int agent_shortage_cover(struct agent *agent, const struct agent_recovery *recovery,
                         struct instant now, struct error *err)
{
    struct resources *stored_tasks AUTO_RESOURCES = resources_new();
    struct resources *made AUTO_RESOURCES = resources_new();
    agent_sum_records(recovery, stored_tasks, made);
    int r = check_disks(agent->total, made, err);
    if (r < 0)
        return r;
    struct resources *needed AUTO_RESOURCES = NULL;
    AUTO_FREE char *obstacle = find_needs(agent, agent->total, made, &needed);
    if (resources_is_equal(needed, agent->total))
        return 0;
    struct arena *arena AUTO_ARENA = arena_new(0, 0);
    log_warning("The agent has %s. It reports %s while its tasks and reservations hold that",
                resources_text(agent->total, arena), resources_text(needed, arena));
    struct agent_shortage *s = agent->shortage = mem_zalloc(sizeof(*s));
    s->agent = agent;
    s->present = agent->total;
    s->reported = resources_copy(needed);
    s->obstacle = TAKE_PTR(obstacle);
    s->review.run = on_review_due;
    agent->total = TAKE_PTR(needed);
    put_into_info(agent, s->reported);
    timer_set(&agent->timers, &s->review, now.mono + REVIEW_NS);
    return 0;
}

const char *agent_shortage_obstacle(const struct agent *agent)
{
    return agent->shortage != NULL ? agent->shortage->obstacle : NULL;
}

const struct resources *agent_shortage_present(const struct agent *agent)
{
    return agent->shortage != NULL ? agent->shortage->present : agent->total;
}

void agent_shortage_free(struct agent *agent)
{
    struct agent_shortage *s = TAKE_PTR(agent->shortage);
    if (s == NULL)
        return;
    timer_cancel(&agent->timers, &s->review);
    resources_free(s->present);
    resources_free(s->reported);
    mem_free(s->obstacle);
    mem_free(s);
}
