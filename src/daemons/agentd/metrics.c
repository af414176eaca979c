// SPDX-License-Identifier: Apache-2.0
//
// The agent's metrics under Mesos' names, and the resource use of its containers for Prometheus.

#include <stdio.h>

#include "agentd/daemon.h"
#include "agentd/health/gpus.h"
#include "agentd/troubles.h"
#include "api/prometheus.h"
#include "base/check.h"
#include "base/mem.h"

#define NS_TO_S 1e-9

static void put_counts(struct api_metric_sink *sink, const struct agent *agent)
{
#define TASKS(name, counts, state)                                                                 \
    api_metric(sink, "slave/tasks_" name,                                                          \
               (double)agent->counts[MESOS__V1__TASK_STATE__TASK_##state])
#define COUNTER(member) api_metric(sink, "slave/" #member, (double)agent->metrics.member)
    TASKS("finished", metrics.tasks_ended, FINISHED);
    TASKS("failed", metrics.tasks_ended, FAILED);
    TASKS("killed", metrics.tasks_ended, KILLED);
    TASKS("lost", metrics.tasks_ended, LOST);
    TASKS("gone", metrics.tasks_ended, GONE);
    TASKS("error", metrics.tasks_ended, ERROR);
    COUNTER(executors_terminated);
    COUNTER(executors_preempted);
    COUNTER(container_launch_errors);
    COUNTER(valid_status_updates);
    COUNTER(invalid_status_updates);
    COUNTER(valid_framework_messages);
    COUNTER(invalid_framework_messages);
    COUNTER(recovery_errors);
    api_metric(sink, "gc/path_removals_succeeded", (double)agent->metrics.removals_succeeded);
    api_metric(sink, "gc/path_removals_failed", (double)agent->metrics.removals_failed);
    TASKS("staging", task_states, STAGING);
    TASKS("starting", task_states, STARTING);
    TASKS("running", task_states, RUNNING);
    TASKS("killing", task_states, KILLING);
    const size_t *executors = agent->executor_states;
    api_metric(sink, "slave/executors_registering", (double)executors[EXECUTOR_REGISTERING]);
    api_metric(sink, "slave/executors_running", (double)executors[EXECUTOR_RUNNING]);
    api_metric(sink, "slave/executors_terminating", (double)executors[EXECUTOR_TERMINATING]);
}

// slave/<name><infix>_total, _used and _percent.
static void put_use(struct api_metric_sink *sink, const char *name, const char *infix,
                    const struct resources *total, const struct resources *used)
{
    char metric[64];
    double all = (double)resources_scalar(total, name) / 1000;
    double part = (double)resources_scalar(used, name) / 1000;
    snprintf(metric, sizeof(metric), "slave/%s%s_total", name, infix);
    api_metric(sink, metric, all);
    snprintf(metric, sizeof(metric), "slave/%s%s_used", name, infix);
    api_metric(sink, metric, part);
    snprintf(metric, sizeof(metric), "slave/%s%s_percent", name, infix);
    api_metric(sink, metric, all > 0 ? part / all : 0);
}

static void put_resources(struct api_metric_sink *sink, const struct agent *agent)
{
    static const char *const names[] = {"cpus", "gpus", "mem", "disk"};
    struct resources *used AUTO_RESOURCES = agent_used_resources(agent);
    struct resources *total_kept AUTO_RESOURCES = resources_non_revocable(agent->total);
    struct resources *used_kept AUTO_RESOURCES = resources_non_revocable(used);
    struct resources *total_revocable AUTO_RESOURCES = resources_revocable(agent->total);
    struct resources *used_revocable AUTO_RESOURCES = resources_revocable(used);
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        put_use(sink, names[i], "", total_kept, used_kept);
        put_use(sink, names[i], "_revocable", total_revocable, used_revocable);
    }
}

static void put_containerizer(struct api_metric_sink *sink, struct agent_daemon *d)
{
    struct containerizer_metrics m;
    containerizer_get_metrics(d->containerizer, &m);
    api_metric(sink, "containerizer/mesos/container_destroy_errors", (double)m.destroy_errors);
    api_metric(sink, "containerizer/mesos/filesystem/containers_new_rootfs", (double)m.roots);
    api_metric(sink, "containerizer/mesos/provisioner/remove_container_errors",
               (double)m.root_errors);
    api_metric(sink, "containerizer/fetcher/task_fetches_succeeded", (double)m.fetches_succeeded);
    api_metric(sink, "containerizer/fetcher/task_fetches_failed", (double)m.fetches_failed);
    api_metric(sink, "containerizer/fetcher/cache_size_total_bytes", (double)m.cache_size_total);
    api_metric(sink, "containerizer/fetcher/cache_size_used_bytes", (double)m.cache_size_used);
    agent_images_put_metrics(d, sink);
    if (m.disk_projects_total > 0) {
        api_metric(sink, "containerizer/mesos/disk/project_ids_total",
                   (double)m.disk_projects_total);
        api_metric(sink, "containerizer/mesos/disk/project_ids_free", (double)m.disk_projects_free);
    }
    if (m.volume_gids_total > 0) {
        api_metric(sink, "volume_gid_manager/volume_gids_total", (double)m.volume_gids_total);
        api_metric(sink, "volume_gid_manager/volume_gids_free", (double)m.volume_gids_free);
    }
}

void agent_metrics_put(void *ctx, struct api_metric_sink *sink)
{
    struct agent_daemon *d = ctx;
    const struct agent *agent = d->agent;
    double now = (double)env_now(d->env).wall * NS_TO_S;
    api_put_system_metrics(d->env, sink);
    api_metric(sink, "slave/uptime_secs", now - agent->start_time);
    if (agent->recovery_time_s >= 0)
        api_metric(sink, "slave/recovery_time_secs", agent->recovery_time_s);
    api_metric(sink, "slave/registered", agent->state == AGENT_REGISTERED ? 1 : 0);
    api_metric(sink, "slave/slow_event_streams_closed", (double)d->slow_streams_closed);
    api_metric(sink, "slave/frameworks_active", (double)agent->frameworks.count);
    api_metric(sink, "slave/executor_directory_max_allowed_age_secs",
               (double)agent->gc.age_max_ns * NS_TO_S);
    api_metric(sink, "gc/path_removals_pending", (double)(agent->gc.count + agent->gc.removing));
    put_counts(sink, agent);
    put_resources(sink, agent);
    put_containerizer(sink, d);
    agent_troubles_put_metrics(d, sink);
}

// ---- containers ----

struct container_use {
    const struct agent_executor *executor;
    const Mesos__V1__ResourceStatistics *statistics;
};

// The fields of ResourceStatistics, each with its Prometheus metric family.
static const struct {
    const char *field;
    const char *family;
    enum prometheus_kind kind;
    const char *help;
} container_rows[] = {
    {"cpus_user_time_secs", "mesos_agent_container_cpus_user_seconds_total", PROMETHEUS_COUNTER,
     "Time that the container's processes spent in user mode."},
    {"cpus_system_time_secs", "mesos_agent_container_cpus_system_seconds_total", PROMETHEUS_COUNTER,
     "Time that the kernel spent for them."},
    {"cpus_limit", "mesos_agent_container_cpus_limit", PROMETHEUS_GAUGE,
     "Processors that the container may use."},
    {"cpus_nr_throttled", "mesos_agent_container_cpus_throttled_periods_total", PROMETHEUS_COUNTER,
     "Periods in which it was held up."},
    {"cpus_throttled_time_secs", "mesos_agent_container_cpus_throttled_seconds_total",
     PROMETHEUS_COUNTER, "How long it was held up."},
    {"mem_limit_bytes", "mesos_agent_container_mem_limit_bytes", PROMETHEUS_GAUGE,
     "Memory that the container may use."},
    {"mem_total_bytes", "mesos_agent_container_mem_bytes", PROMETHEUS_GAUGE,
     "Memory that it uses, with its part of the page cache."},
    {"mem_rss_bytes", "mesos_agent_container_mem_rss_bytes", PROMETHEUS_GAUGE,
     "Memory that it uses, without."},
    {"disk_limit_bytes", "mesos_agent_container_disk_limit_bytes", PROMETHEUS_GAUGE,
     "What the container may have in its sandbox (with disk/du or disk/xfs)."},
    {"disk_used_bytes", "mesos_agent_container_disk_bytes", PROMETHEUS_GAUGE, "What it has."},
    {"processes", "mesos_agent_container_processes", PROMETHEUS_GAUGE, "Its processes."},
    {"threads", "mesos_agent_container_threads", PROMETHEUS_GAUGE, "Their threads."},
    {"net_rx_bytes", "mesos_agent_container_net_received_bytes_total", PROMETHEUS_COUNTER,
     "What came in by the interfaces of a network of its own."},
    {"net_tx_bytes", "mesos_agent_container_net_sent_bytes_total", PROMETHEUS_COUNTER,
     "What went out by them."},
};

// Reads the optional numeric field with that name. False if it is not set.
static bool get_number(const Mesos__V1__ResourceStatistics *statistics, const char *name,
                       double *ret_value)
{
    const ProtobufCFieldDescriptor *field = protobuf_c_message_descriptor_get_field_by_name(
        &mesos__v1__resource_statistics__descriptor, name);
    CHECK(field != NULL);
    const char *start = (const char *)statistics;
    if (!*(const protobuf_c_boolean *)(const void *)(start + field->quantifier_offset))
        return false;
    const void *at = start + field->offset;
    if (field->type == PROTOBUF_C_TYPE_DOUBLE)
        *ret_value = *(const double *)at;
    else if (field->type == PROTOBUF_C_TYPE_UINT64)
        *ret_value = (double)*(const uint64_t *)at;
    else
        *ret_value = (double)*(const uint32_t *)at;
    return true;
}

void agent_metrics_put_prometheus(void *ctx, struct buf *out)
{
    struct agent_daemon *d = ctx;
    const struct agent *agent = d->agent;
    const struct prometheus_label labels[] = {
        {"version", MESOS_VERSION},
        {"meseta_version", MESETA_VERSION},
        {"agent_id", agent->info->id != NULL ? agent->info->id->value : ""},
        {"hostname", agent->info->hostname}};
    prometheus_put_head(out, "mesos_agent_info", PROMETHEUS_GAUGE, "Which agent this is.");
    prometheus_put_sample(out, "mesos_agent_info", labels, ARRAY_COUNT(labels), 1);
    agent_gpus_put_prometheus(d->gpus, out);
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct container_use *uses = arena_calloc(arena, agent->containers.count + 1, sizeof(*uses));
    size_t count = 0;
    MAP_FOREACH (&agent->containers, entry) {
        Mesos__V1__ResourceStatistics *statistics;
        if (containerizer_usage(d->containerizer, entry->key, arena, &statistics, NULL) == 0)
            uses[count++] = (struct container_use){entry->value, statistics};
    }
    for (size_t row = 0; row < ARRAY_COUNT(container_rows); row++) {
        bool has_head = false;
        for (size_t i = 0; i < count; i++) {
            const struct agent_executor *e = uses[i].executor;
            double value;
            if (!get_number(uses[i].statistics, container_rows[row].field, &value))
                continue;
            if (!has_head)
                prometheus_put_head(out, container_rows[row].family, container_rows[row].kind,
                                    container_rows[row].help);
            has_head = true;
            const struct prometheus_label container[] = {{"framework_id", e->framework->id},
                                                         {"executor_id", e->id},
                                                         {"container_id", e->container_id}};
            prometheus_put_sample(out, container_rows[row].family, container,
                                  ARRAY_COUNT(container), value);
        }
    }
}
