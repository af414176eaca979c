// SPDX-License-Identifier: Apache-2.0
//
// GET /dashboard/task: one task, in the operator API's format. The response has lists, since a
// framework may have used the same task id more than once.

#include <string.h>

#include "dashboard/internal.h"
#include "masterd/views/sight.h"
#include "proto/master.pb-c.h"

// Adds the task to a list that has room for it, if it exists and the client may see it.
static void append(struct http_request *r, const struct task *t, Mesos__V1__Task **list,
                   size_t *count)
{
    if (t != NULL && master_sees(api_principal(r), RECORD_TASK, t))
        list[(*count)++] = master_task_seen(api_principal(r), http_arena(r), t);
}

void dashboard_task(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    if (!dashboard_begin(server, r))
        return;
    const char *framework_id = http_query(r, "framework"), *id = http_query(r, "id");
    if (framework_id == NULL || id == NULL) {
        http_respond_text(r, 400, "Expecting 'framework' and 'id' in query");
        return;
    }
    Mesos__V1__Master__Response__GetTasks found = MESOS__V1__MASTER__RESPONSE__GET_TASKS__INIT;
    Mesos__V1__Task *active, *unreachable;
    struct framework *f = master_any_framework(server->core, framework_id);
    if (f != NULL) {
        found.tasks = &active;
        found.unreachable_tasks = &unreachable;
        found.completed_tasks =
            arena_calloc(http_arena(r), f->completed_count + 1, sizeof(*found.completed_tasks));
        append(r, map_get(&f->tasks, id), found.tasks, &found.n_tasks);
        append(r, map_get(&f->unreachable, id), found.unreachable_tasks,
               &found.n_unreachable_tasks);
        LIST_FOREACH (&f->completed_tasks, struct task, by_place, t)
            if (strcmp(t->id, id) == 0)
                append(r, t, found.completed_tasks, &found.n_completed_tasks);
    }
    if (found.n_tasks + found.n_unreachable_tasks + found.n_completed_tasks == 0) {
        http_respond_text(r, 404,
                          "Framework %s has no task %s here. Tasks that ended are kept for "
                          "a while only.",
                          framework_id, id);
        return;
    }
    api_respond_json_message(r, &found.base);
}
