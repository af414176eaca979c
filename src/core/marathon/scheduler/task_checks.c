// SPDX-License-Identifier: Apache-2.0
//
// Builds the checks that a task's executor runs. definition/check.h has their three forms.

#include "marathon/definition/check.h"
#include "marathon/instances/fleet.h"
#include "marathon/scheduler/task.h"

#define KIND(NAME) check_kind_find(MESOS__V1__CHECK_INFO__TYPE__##NAME)

static const char *path_or_root(const char *path)
{
    return doc_filled(path) != NULL ? path : "/";
}

// `from` is the health check of an app or of a pod's container. Its failures are 0 for no limit.
#define MAKE_HEALTH_CHECK(from, target, arena)                                                     \
    make_health_check((from)->delay_seconds, (from)->interval_seconds, (from)->timeout_seconds,    \
                      (from)->grace_period_seconds, (from)->max_consecutive_failures, (target),    \
                      (arena))
static Mesos__V1__HealthCheck *make_health_check(int64_t delay, int64_t interval, int64_t timeout,
                                                 int64_t grace, int64_t failures,
                                                 const struct check_target *target,
                                                 struct arena *arena)
{
    Mesos__V1__HealthCheck *check =
        WIRE_NEW(arena, Mesos__V1__HealthCheck, mesos__v1__health_check);
    WIRE_SET(check, delay_seconds, (double)delay);
    WIRE_SET(check, meseta_start_delay_seconds, (double)health_start_delay_seconds(delay));
    WIRE_SET(check, interval_seconds, (double)interval);
    WIRE_SET(check, timeout_seconds, (double)timeout);
    WIRE_SET(check, grace_period_seconds, (double)grace);
    WIRE_SET(check, consecutive_failures, failures > 0 ? (uint32_t)failures : UINT32_MAX);
    check_target_write(target, &check->base, arena);
    return check;
}

// ---- an app's `check` ----

static uint32_t choose_port(const struct launch *l, bool has_port, int32_t port, int32_t index)
{
    return (uint32_t)(has_port || (size_t)index >= l->instance->port_count
                          ? port
                          : task_inner_port(l, (size_t)index));
}

Mesos__V1__CheckInfo *task_check_make(const struct launch *l, struct arena *arena)
{
    const Marathon__Check *from = l->version->definition->check;
    struct check_target target = {.scheme = "http"};
    if (WIRE_GET(from, exec) != NULL) {
        target.kind = KIND(COMMAND);
        target.command = task_command(from->exec->command, arena);
    } else if (WIRE_GET(from, http) != NULL) {
        target.kind = KIND(HTTP);
        target.port =
            choose_port(l, from->http->has_port, from->http->port, from->http->port_index);
        target.path = path_or_root(from->http->path);
    } else if (WIRE_GET(from, tcp) != NULL) {
        target.kind = KIND(TCP);
        target.port = choose_port(l, from->tcp->has_port, from->tcp->port, from->tcp->port_index);
    } else {
        return NULL;
    }
    Mesos__V1__CheckInfo *check = WIRE_NEW(arena, Mesos__V1__CheckInfo, mesos__v1__check_info);
    WIRE_SET(check, delay_seconds, (double)from->delay_seconds);
    WIRE_SET(check, interval_seconds, (double)from->interval_seconds);
    WIRE_SET(check, timeout_seconds, (double)from->timeout_seconds);
    check_target_write(&target, &check->base, arena);
    return check;
}

// The `check` of a package's app may tell whether its node holds data (catalogue/README.md).
static void note_data(struct instance *i, int64_t exit_code)
{
    enum { EXIT_KEEPS_DATA = 12 };
    const Marathon__App *d = i->app->current.definition;
    if (exit_code != (i->keeps_data ? 0 : EXIT_KEEPS_DATA) ||
        definition_find_text(d->labels, d->n_labels, "MESOS_PACKAGE_CHECKS_DATA") == NULL)
        return;
    i->keeps_data = !i->keeps_data;
    instance_keep(i);
}

void task_check_take(struct instance *i, const Mesos__V1__TaskStatus *status)
{
    CHECK_KIND_FOREACH (kind) {
        int64_t result;
        if (status->check_status == NULL || !check_status_read(status->check_status, kind, &result))
            continue;
        AUTO_FREE char *value = kind->is_boolean ? mem_strdup(result ? "true" : "false")
                                                 : mem_printf("%lld", (long long)result);
        note_data(i, result);
        mem_free(i->check_result);
        i->check_result =
            mem_printf("{\"%s\":{\"%s\":%s}}", kind->member, kind->marathon_result, value);
    }
}

// ---- health checks ----

static Marathon__Command read_health_command(const Marathon__HealthCommand *from,
                                             struct arena *arena)
{
    if (from == NULL || !from->has_shell || from->shell)
        return (Marathon__Command){.shell = WIRE_GET(from, value)};
    Marathon__Command command = MARATHON__COMMAND__INIT;
    WIRE_RESERVE(arena, &command, argv, from->n_arguments + 1);
    WIRE_PUSH(&command, argv, from->value);
    WIRE_FOREACH (from, arguments, word)
        WIRE_PUSH(&command, argv, word);
    return command;
}

Mesos__V1__HealthCheck *app_health_make(const struct launch *l, struct arena *arena)
{
    WIRE_FOREACH (l->version->definition, health_checks, from) {
        const struct check_kind *kind = app_health_kind(from);
        if (kind == NULL)
            continue;
        Marathon__Command command = read_health_command(from->command, arena);
        struct check_target target = {
            .kind = kind,
            .command = kind->is_network ? NULL : task_command(&command, arena),
            .port = choose_port(l, from->port != 0, from->port, from->port_index),
            .scheme = strcmp(from->protocol, kind->marathon_protocols[0]) == 0 ? "http" : "https",
            .path = path_or_root(from->path),
            .has_protocol = true,
            .is_ipv6 = strcmp(from->ip_protocol, "IPv6") == 0,
        };
        return MAKE_HEALTH_CHECK(from, &target, arena);
    }
    return NULL;
}

Mesos__V1__HealthCheck *pod_health_make(const struct launch *l,
                                        const Marathon__PodContainer *container,
                                        struct arena *arena)
{
    const Marathon__PodHealthCheck *from = container->health_check;
    if (from == NULL)
        return NULL;
    struct check_target target = {
        .kind = from->exec != NULL   ? KIND(COMMAND)
                : from->http != NULL ? KIND(HTTP)
                                     : KIND(TCP),
        .command = from->exec != NULL ? task_command(from->exec->command, arena) : NULL,
        .scheme = text_is_equal(WIRE_GET(from->http, scheme), "HTTPS") ? "https" : "http",
        .path = path_or_root(WIRE_GET(from->http, path)),
    };
    for (size_t at = 0; at < l->version->spec.port_count; at++)
        if (strcmp(l->version->spec.ports[at].name, pod_health_endpoint(container)) == 0)
            target.port = (uint32_t)task_inner_port(l, at);
    return MAKE_HEALTH_CHECK(from, &target, arena);
}
