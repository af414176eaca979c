// SPDX-License-Identifier: Apache-2.0

#include "agentd/overlay.h"

#include "agentd/core_ops.h"
#include "base/mem.h"
#include "model/image_report.h"
#include "model/overlay.h"
#include "wire/shape.h"

// A task with a health check, its own or its image's, must have passed the last check.
static bool is_ready(const struct agent_task *task)
{
    if (task->state != MESOS__V1__TASK_STATE__TASK_RUNNING || task->status_count == 0)
        return false;
    const Mesos__V1__TaskStatus *status = task->statuses[task->status_count - 1]->message;
    if (status->has_healthy)
        return status->healthy;
    return task->info->health_check == NULL &&
           image_report_label(status, IMAGE_CHECK_LABEL) == NULL;
}

static struct agent_task *find_task(const struct agent_daemon *d, const char *container_id)
{
    const struct agent_executor *executor = map_get(&d->agent->containers, container_id);
    if (executor == NULL || !executor->is_generated)
        return NULL;
    struct agent_task *task = map_get(&executor->framework->tasks, executor->id);
    return task != NULL && task->executor == executor ? task : NULL;
}

static bool describe(void *ctx, const char *container_id, Meseta__Overlay__Endpoint *endpoint)
{
    const struct agent_task *task = find_task(daemon_cast(ctx), container_id);
    if (task == NULL)
        return false;
    const struct agent_executor *executor = task->executor;
    char *user = WIRE_GET(task->info->command, user);
    endpoint->framework_id = executor->framework->info->id->value;
    endpoint->task_id = task->info->task_id->value;
    endpoint->owner = user != NULL ? user : executor->framework->info->user;
    endpoint->state = task->is_leaving ? OVERLAY_STATE(LEAVING)
                      : is_ready(task) ? OVERLAY_STATE(READY)
                                       : OVERLAY_STATE(UNREADY);
    return true;
}

static void announce(void *ctx, Meseta__Overlay__Announcement *announcement)
{
    Meseta__Link__ToMaster message = MESETA__LINK__TO_MASTER__INIT;
    message.type = MESETA__LINK__TO_MASTER__TYPE__OVERLAY;
    message.overlay = announcement;
    agent_link_send(daemon_cast(ctx)->link, &message);
}

static void release(void *ctx, const char *container_id)
{
    struct agent_daemon *d = daemon_cast(ctx);
    struct agent_task *task = find_task(d, container_id);
    if (task != NULL)
        agent_release_task(task, env_now(d->env));
    agent_daemon_touch(d);
}

const struct overlay_ops agent_overlay_ops = {
    .describe = describe, .announce = announce, .release = release};

static void send_probe(void *ctx, Meseta__Overlay__Probe *probe)
{
    Meseta__Link__ToMaster message = MESETA__LINK__TO_MASTER__INIT;
    message.type = MESETA__LINK__TO_MASTER__TYPE__PROBE;
    message.probe = probe;
    agent_link_send(daemon_cast(ctx)->link, &message);
}

void agent_probe_network(struct agent_daemon *d,
                         const Meseta__Link__ToAgent__Registered *registered)
{
    const Mesos__V1__Address *address = registered->master_info->address;
    const char *endpoint = strchr(d->agent->pid, '@');
    if (endpoint == NULL)
        return;
    if (d->prober == NULL)
        d->prober =
            prober_new(d->containerizer, endpoint + 1, d->domain_socket == NULL, send_probe, d);
    AUTO_FREE char *master =
        WIRE_GET(address, ip) != NULL ? mem_printf("%s:%d", address->ip, address->port) : NULL;
    prober_connect(d->prober, endpoint + 1, master, registered->takes_probes);
}
