// SPDX-License-Identifier: Apache-2.0
//
// When the cluster is locked, the agent executes itself anew. That is a restart like any other,
// except that the executors stay its children.

#include "agentd/locking.h"

#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "api/locking.h"
#include "base/fd.h"
#include "base/mem.h"

#define REAP_NS (250 * NS_PER_MS)

enum { NAMED_MAX = 10, CHILDREN_SIZE_MAX = 1 << 20 };

static struct {
    struct env *env;
    struct map troubles; // container id -> why
    struct buf children; // of pid_t, from before the exec
    struct timer reaper;
} own;

// ---- waiting ----

void agent_locking_note(const struct agent_executor *e, const char *why)
{
    if (locking_folder() == NULL)
        return;
    if (why != NULL)
        map_put(&own.troubles, e->container_id, (void *)(uintptr_t)why);
    else
        map_remove(&own.troubles, e->container_id);
}

// Returns the user of a task that this agent would refuse after the lock, or NULL.
static const char *find_refused_user(const struct agent_executor *e, const struct list *tasks)
{
    LIST_FOREACH (tasks, struct agent_task, link, task) {
        const char *user = agent_task_user(task->info, e->info, e->framework->info);
        if (agent_lends_own_user(e->framework->agent, user))
            return user;
    }
    return NULL;
}

static void check_users(const struct agent *agent, struct buf *out)
{
    MAP_FOREACH (&agent->containers, entry) {
        const struct agent_executor *e = entry->value;
        const char *user = find_refused_user(e, &e->launched);
        if (user == NULL)
            user = find_refused_user(e, &e->queued);
        if (user == NULL)
            continue;
        buf_printf(out,
                   "With --no-switch_user it would refuse further tasks of the user '%s', like "
                   "that of the executor '%s' of the framework %s. Restart it without that flag, "
                   "or give those tasks the agent's user\n",
                   user, e->id, e->framework->id);
        return;
    }
}

static void put_obstacles(void *ctx, struct buf *out)
{
    const struct agent_daemon *d = ctx;
    size_t count = 0;
    MAP_FOREACH (&d->agent->containers, entry) {
        const struct agent_executor *e = entry->value;
        const char *why = map_get(&own.troubles, e->container_id);
        if (!e->framework->info->checkpoint)
            why = "its framework does not set `checkpoint`";
        if (why != NULL && count++ < NAMED_MAX)
            buf_printf(out,
                       "The executor '%s' of the framework %s would be lost, since %s. Wait for "
                       "its end, or end it\n",
                       e->id, e->framework->id, why);
    }
    if (count > NAMED_MAX)
        buf_printf(out, "So would %zu more\n", count - NAMED_MAX);
    check_users(d->agent, out);
}

void agent_locking_take_login(void *link, const char *header)
{
    api_locking_note_own_login(header);
    agent_link_set_authorization(link, header);
}

static bool leave(void *ctx)
{
    struct agent_daemon *d = ctx;
    // An open master that still leads would give this agent up, and its tasks with it.
    if (d->agent->state == AGENT_REGISTERED)
        return false;
    // It is ending its tasks, and must stay down afterwards.
    if (d->is_stopping || d->agent->state == AGENT_TERMINATING || d->agent->closing.why != NULL)
        return false;
    agent_daemon_leave(d, "The cluster is being locked");
    return true;
}

// ---- afterwards ----

static void reap(struct timer *timer, struct instant)
{
    pid_t *pids = (pid_t *)(void *)own.children.data;
    size_t kept = 0;
    for (size_t i = 0; i < own.children.size / sizeof(*pids); i++)
        if (waitpid(pids[i], NULL, WNOHANG) == 0)
            pids[kept++] = pids[i];
    own.children.size = kept * sizeof(*pids);
    if (kept > 0)
        env_timer_set(own.env, timer, REAP_NS);
}

void agent_locking_find_children(void)
{
    AUTO_FREE char *path = mem_printf("/proc/self/task/%d/children", (int)getpid());
    AUTO_FREE char *text = NULL;
    size_t size;
    if (file_read(path, CHILDREN_SIZE_MAX, &text, &size, NULL) < 0)
        return;
    pid_t pid;
    for (char *at = text; (pid = (pid_t)strtol(at, &at, 10)) > 0;)
        buf_append(&own.children, &pid, sizeof(pid));
}

// ---- life ----

void agent_locking_start(struct agent_daemon *d)
{
    api_locking_add(d->router, &(struct locking_part){
                                   .put_obstacles = put_obstacles, .leave = leave, .ctx = d});
    own.env = d->env;
    own.reaper.run = reap;
    if (own.children.size > 0)
        env_timer_set(d->env, &own.reaper, 0);
}

void agent_locking_stop(void)
{
    if (own.env != NULL)
        env_timer_cancel(own.env, &own.reaper);
    map_free(&own.troubles);
    buf_free(&own.children);
}
