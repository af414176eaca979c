// SPDX-License-Identifier: Apache-2.0
//
// The service's question for the master's list of tasks, as src/daemons/marathond/task_list.c asks
// it. The answer takes its time, so it may be outdated when it comes. Under faults some get lost.

#include <string.h>

#include "sim/process.h"
#include "sim/restores.h"

static const struct json_tree *parse(struct sim *sim, const struct buf *text)
{
    struct json_tree *json = NULL;
    if (text->size > 0)
        CHECK(json_tree_read(sim->scratch, arena_strdup(sim->scratch, text->data), text->size,
                             &json, NULL) == 0);
    return json;
}

// The service takes such an end from the list, and does not wait for the update.
static void note_finished(struct services *s, const struct json_tree *tasks)
{
    JSON_TREE_FOREACH (tasks, task) {
        Mesos__V1__TaskStatus status = MESOS__V1__TASK_STATUS__INIT;
        Mesos__V1__TaskID id = MESOS__V1__TASK_ID__INIT;
        id.value = arena_strdup(s->sim->scratch, json_tree_text(task, "id"));
        status.task_id = &id;
        status.state = MESOS__V1__TASK_STATE__TASK_FINISHED;
        if (!s->sim->config.is_pool && work_has_task(id.value) &&
            strcmp(json_tree_text(task, "state"), "TASK_FINISHED") == 0)
            work_books_update(s, &status);
    }
}

static void on_answer(struct timer *timer, struct instant now)
{
    (void)now;
    struct service_host *host = CONTAINER_OF(timer, struct service_host, list_timer);
    struct sim *sim = host->all->sim;
    const struct json_tree *tasks = parse(sim, &host->listed_tasks);
    TRACE(sim, "service %zu gets %s list of tasks", host->index, tasks != NULL ? "the" : "no");
    if (sim->config.has_restores)
        restore_books_list(host->all->restores, tasks, host->listed_agents.size > 0);
    else if (tasks != NULL)
        note_finished(host->all, tasks);
    marathon_take_tasks(host->core, tasks, parse(sim, &host->listed_agents),
                        service_now(host->all));
    service_host_touch(host);
}

void service_tasks_ask(void *ctx, bool is_whole)
{
    struct service_host *host = ctx;
    struct services *s = host->all;
    const struct master_host *master = &s->sim->masters[host->stream_master];
    bool is_lost = !s->sim->calm && prng_below(&s->restore_prng, 8) == 0;
    buf_free(&host->listed_tasks);
    buf_free(&host->listed_agents);
    if (!is_lost && host->is_subscribed && master->core != NULL && master->recovered) {
        master_put_tasks(master, marathon_framework_id(host->core), &host->listed_tasks);
        if (is_whole)
            master_put_agents(master, &host->listed_agents);
    }
    int64_t most_ns = is_lost ? 10 * NS_PER_S : NS_PER_S >> prng_below(&s->restore_prng, 10);
    host->list_timer.run = on_answer;
    env_timer_set(host->env, &host->list_timer,
                  (int64_t)prng_below(&s->restore_prng, (uint64_t)most_ns));
}

void service_tasks_end(struct service_host *host)
{
    env_timer_cancel(host->env, &host->list_timer);
    buf_free(&host->listed_tasks);
    buf_free(&host->listed_agents);
}
