// SPDX-License-Identifier: Apache-2.0

#include "agentd/core_ops.h"

#include "agentd/floor/defence.h"
#include "agentd/health/gpus.h"
#include "base/mem.h"
#include "container/lease.h"
#include "wire/wire.h"

static void run_send(struct agent_daemon *d, struct agent_effect *effect, bool is_wanted)
{
    if (is_wanted)
        agent_link_send_bytes(d->link, effect->number, &effect->bytes);
}

static void send_to_master(void *ctx, const Meseta__Link__ToMaster *message)
{
    struct agent_daemon *d = daemon_cast(ctx);
    uint64_t connection = agent_link_connection(d->link);
    agent_gpus_precede(d->gpus, message);
    Meseta__Link__ToMaster timed = *message;
    if (message->type == MESETA__LINK__TO_MASTER__TYPE__PONG || message->register_ != NULL ||
        message->reregister != NULL) {
        timed.lease_from_ns = lease_read_clock(d->containerizer);
        timed.has_lease_from_ns = timed.lease_from_ns != 0;
        message = &timed;
    }
    // A pong only says that the agent is alive, so it does not wait for a slow disk.
    if (message->type == MESETA__LINK__TO_MASTER__TYPE__PONG && !agent_effects_hang(d)) {
        agent_link_send(d->link, message);
    } else if (connection != 0) {
        struct agent_effect *effect = agent_effects_add(d, run_send, NULL);
        effect->number = connection;
        wire_encode(&message->base, &effect->bytes);
    }
}

static void run_begin(struct agent_daemon *d, struct agent_effect *effect, bool is_wanted)
{
    if (is_wanted)
        containerizer_begin(d->containerizer, effect->bytes.data);
}

static int container_launch(void *ctx, struct container_spec *spec, struct error *err)
{
    struct agent_daemon *d = daemon_cast(ctx);
    spec->is_held = spec->has_latest = true;
    AUTO_FREE char *id = mem_strdup(spec->id);
    agent_sandbox_keep(d, spec->sandbox);
    int r = agent_defence_check_launch(d->defence, id, err);
    if (r == 0)
        r = agent_contacts_add(d, spec, err);
    if (r == 0)
        r = containerizer_launch(d->containerizer, spec, err);
    else
        container_spec_free(spec);
    if (r < 0) {
        agent_contacts_forget(d, id);
        agent_readiness_doubt(d);
        return r;
    }
    buf_puts(&agent_effects_add(d, run_begin, NULL)->bytes, spec->id);
    return 0;
}

static int container_update(void *ctx, const char *container_id,
                            const struct container_limits *limits, struct error *err)
{
    return containerizer_update(daemon_cast(ctx)->containerizer, container_id, limits, err);
}

static void run_destroy(struct agent_daemon *d, struct agent_effect *effect, bool is_wanted)
{
    if (is_wanted)
        containerizer_destroy(d->containerizer, effect->bytes.data);
}

static void container_destroy(void *ctx, const char *container_id)
{
    buf_puts(&agent_effects_add(daemon_cast(ctx), run_destroy, NULL)->bytes, container_id);
}

static bool withhold_task(void *ctx, const char *container_id)
{
    return containerizer_withhold_task(daemon_cast(ctx)->containerizer, container_id);
}

static bool has_begun_task(void *ctx, const char *container_id)
{
    return containerizer_has_begun_task(daemon_cast(ctx)->containerizer, container_id);
}

static int volumes_update(void *ctx, const char *container_id,
                          const struct container_volume *volumes, size_t count, struct error *err)
{
    return containerizer_update_volumes(daemon_cast(ctx)->containerizer, container_id, volumes,
                                        count, err);
}

static bool find_networks(void *ctx, const char *container_id,
                          Mesos__V1__NetworkInfo *const **ret_networks, size_t *ret_count)
{
    return containerizer_find_networks(daemon_cast(ctx)->containerizer, container_id, ret_networks,
                                       ret_count);
}

static bool has_mapping(void *ctx, const char *container_id, uint32_t port)
{
    return agent_has_mapping(daemon_cast(ctx)->agent, container_id, port);
}

static void claim_ports(void *ctx, const Mesos__V1__Value__Ranges *ports)
{
    containerizer_end_mappings(daemon_cast(ctx)->containerizer, ports, has_mapping, ctx);
}

static bool is_over_limit(void *ctx, const char *container_id)
{
    return containerizer_is_over_limit(daemon_cast(ctx)->containerizer, container_id);
}

static bool has_oom_kills(void *ctx, const char *container_id)
{
    return containerizer_has_oom_kills(daemon_cast(ctx)->containerizer, container_id);
}

static bool is_paused(void *ctx, const char *container_id)
{
    return lease_is_paused(daemon_cast(ctx)->containerizer, container_id);
}

static int64_t resume(void *ctx, const char *container_id)
{
    return lease_resume(daemon_cast(ctx)->containerizer, container_id);
}

static struct task_use find_use(void *ctx, const char *container_id)
{
    return containerizer_find_use(daemon_cast(ctx)->containerizer, container_id);
}

static void note_end(void *ctx, const char *container_id, bool has_failed, struct task_use *use)
{
    struct agent_daemon *d = daemon_cast(ctx);
    if (use->cgroup_mem_mb == 0)
        use->cgroup_mem_mb = containerizer_peak_mem_mb(d->containerizer, container_id);
    agent_gpus_note_end(d->gpus, container_id, has_failed, use);
}

static void reconnect(void *ctx)
{
    agent_link_reconnect(daemon_cast(ctx)->link);
}

static void on_shut_down(void *ctx)
{
    struct agent_daemon *d = daemon_cast(ctx);
    d->is_stopping = true;
    agent_daemon_touch(d);
}

static void on_decided(void *ctx, const struct acls_decision *decision)
{
    api_audit_decision(daemon_cast(ctx)->router, decision);
}

const struct agent_ops agent_core_ops = {
    .checkpoint = agent_effects_keep,
    .is_writing = agent_effects_is_writing,
    .count_effects = agent_effects_count,
    .send_to_master = send_to_master,
    .send_event = executor_api_send,
    .close_stream = executor_api_close,
    .container_launch = container_launch,
    .container_update = container_update,
    .container_destroy = container_destroy,
    .withhold_task = withhold_task,
    .has_begun_task = has_begun_task,
    .remove_path = agent_sandbox_remove,
    .volume_make = agent_volumes_make,
    .volume_prepare = agent_volumes_prepare,
    .volume_remove = agent_volumes_remove,
    .volume_claim = agent_contents_claim,
    .volumes_update = volumes_update,
    .find_networks = find_networks,
    .claim_ports = claim_ports,
    .find_use = find_use,
    .note_end = note_end,
    .is_over_limit = is_over_limit,
    .has_oom_kills = has_oom_kills,
    .is_paused = is_paused,
    .resume = resume,
    .reconnect = reconnect,
    .on_shut_down = on_shut_down,
    .decided = on_decided,
};
