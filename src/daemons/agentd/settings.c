// SPDX-License-Identifier: Apache-2.0
//
// The agent's part in following the cluster's settings (settings/follow.h). Its link to the leader
// carries them.

#include "agentd/daemon.h"
#include "agentd/health/health.h"
#include "agentd/hold.h"
#include "base/text.h"
#include "container/parts.h"
#include "container/restart.h"
#include "settings/follow.h"

// A busy agent may always have a task that starts. After this time it takes no further tasks.
#define PATIENCE_NS (10 * NS_PER_S)

static int64_t first_delay; // monotonic: when starting tasks first delayed a restart; 0: never

static void leave(void *ctx)
{
    agent_daemon_leave(ctx, "The cluster has new settings");
}

static void wait_for_starts(struct agent_daemon *d, struct buf *out)
{
    int64_t now = env_now(d->env).mono;
    if (first_delay == 0)
        first_delay = now;
    if (now - first_delay >= PATIENCE_NS)
        agent_readiness_hold(d);
    buf_puts(out, "A restart would kill tasks that are starting, so it waits until they run");
}

static void put_obstacle(void *ctx, bool is_forced, struct buf *out)
{
    struct agent_daemon *d = ctx;
    struct restart_losses losses = containerizer_count_losses(d->containerizer);
    size_t count = 0;
    MAP_FOREACH (&d->agent->containers, entry) {
        const struct agent_executor *executor = entry->value;
        count += !executor->framework->info->checkpoint;
        // The containerizer gets an executor only after its checkpoint is written.
        losses.starting += executor->state == EXECUTOR_REGISTERING && executor->pid == 0;
    }
    // An agent that is ending must stay down afterwards.
    if (d->is_stopping || d->is_leaving || d->agent->state == AGENT_TERMINATING ||
        d->agent->closing.why != NULL)
        buf_puts(out, "It is shutting down");
    else if (count > 0 && !is_forced)
        buf_puts(out, "A restart would kill tasks whose framework does not set `checkpoint`, so "
                      "it waits for their end");
    else if (losses.sessions > 0 && !is_forced)
        buf_puts(out, "A restart would end a session in a task, such as `mesos task exec`, so it "
                      "waits for its end");
    else if (losses.starting > 0)
        wait_for_starts(d, out);
}

static bool is_checking(void *ctx)
{
    const struct agent_health *health = ((const struct agent_daemon *)ctx)->health;
    return agent_health_obstacle(health) != NULL && agent_health_failure(health) == NULL;
}

// Names the checks. They are part of a fault's name, so a blocked node confirms no other checks.
static void put_checks(const struct agent_flags *flags, struct buf *out)
{
    const char *const checks[] = {flags->required_mounts, flags->health_script};
    const char *joint = "";
    for (size_t i = 0; i < ARRAY_COUNT(checks); i++) {
        if (checks[i] == NULL || checks[i][0] == '\0')
            continue;
        buf_puts(out, joint);
        text_put_visible(out, checks[i]);
        joint = " and ";
    }
}

// Lists the agent's faults: isolators that did not start, and a failing health check. Either makes
// it refuse tasks, but only the health check may be what the operator wants.
static void put_faults(void *ctx, bool is_meant, struct settings_faults *out)
{
    const struct agent_daemon *d = ctx;
    AUTO_BUF struct buf text = BUF_INIT;
    if (!is_meant && agent_health_obstacle(d->health) != NULL) {
        AUTO_BUF struct buf part = BUF_INIT;
        buf_puts(&part, "check ");
        put_checks(d->flags, &part);
        buf_puts(&text, "The check of ");
        put_checks(d->flags, &text);
        buf_puts(&text, " would block it, which only --force allows: ");
        text_put_visible(&text, is_checking(ctx) ? "The check has not finished in two minutes"
                                                 : agent_health_failure(d->health));
        settings_add_fault(out, part.data, text.data);
    }
    MAP_FOREACH (parts_broken(d->containerizer), entry) {
        buf_clear(&text);
        buf_printf(&text, "%s: ", entry->key);
        text_put_visible(&text, ((const struct broken_part *)entry->value)->why.text);
        settings_add_fault(out, entry->key, text.data);
    }
}

static void send_report(void *ctx, const char *report)
{
    agent_link_send_settings(((struct agent_daemon *)ctx)->link, report);
}

void agent_settings_follow(struct agent_daemon *d)
{
    const struct settings_part part = {.describe = agent_daemon_describe,
                                       .leave = leave,
                                       .put_obstacle = put_obstacle,
                                       .put_faults = put_faults,
                                       .is_checking = is_checking,
                                       .send = send_report,
                                       .ctx = d};
    if (!agent_is_last(d))
        settings_follow_start(d->env, &part);
}
