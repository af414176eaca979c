// SPDX-License-Identifier: Apache-2.0

#include "marathon/instances/lingering.h"

#include "marathon/definition/id.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/queue.h"

void lingering_add(struct marathon *m, const char *task_id, const char *agent_id)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *instance_id, *app_id = id_of_task(arena, task_id, &instance_id);
    if (app_id == NULL)
        return;
    if (!map_has(&m->fleet->lingering, app_id))
        map_put(&m->fleet->lingering, app_id, mem_zalloc(sizeof(struct map)));
    mem_free(map_put(map_get(&m->fleet->lingering, app_id), task_id, mem_strdup(agent_id)));
}

static void free_tasks(struct map *tasks)
{
    MAP_FOREACH (tasks, task)
        mem_free(task->value);
    map_free(tasks);
    mem_free(tasks);
}

void lingering_remove(struct marathon *m, const char *task_id)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *instance_id, *app_id = id_of_task(arena, task_id, &instance_id);
    struct map *tasks = app_id != NULL ? map_get(&m->fleet->lingering, app_id) : NULL;
    if (tasks == NULL || !map_has(tasks, task_id))
        return;
    mem_free(map_remove(tasks, task_id));
    if (tasks->count == 0)
        free_tasks(map_remove(&m->fleet->lingering, app_id));
    queue_want_offers(m); // the app may have declined that agent
}

const struct map *lingering_all(const struct marathon *m)
{
    return &m->fleet->lingering;
}

void lingering_free(struct marathon *m)
{
    MAP_FOREACH (&m->fleet->lingering, app)
        free_tasks(app->value);
    map_free(&m->fleet->lingering);
}
