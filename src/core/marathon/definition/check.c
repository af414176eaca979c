// SPDX-License-Identifier: Apache-2.0

#include "marathon/definition/check.h"

#include <string.h>

#include "base/mem.h"

enum { HEALTH_CHECKS_MAX = 100 };

// ---- shared by the forms ----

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
    WIRE_SET(check, interval_seconds, (double)interval);
    WIRE_SET(check, timeout_seconds, (double)timeout);
    WIRE_SET(check, grace_period_seconds, (double)grace);
    WIRE_SET(check, consecutive_failures, failures > 0 ? (uint32_t)failures : UINT32_MAX);
    check_target_write(target, &check->base, arena);
    return check;
}

// ---- an app's `check` ----

void task_check_verify(struct problems *p, const Marathon__App *app, const struct place *at)
{
    static const char no_port[] = "must have a 'port', or the 'portIndex' of one";
    const Marathon__Check *check = app->check;
    const struct place *place = PLACE(at, "check");
    size_t ports = definition_port_count(app);
    if (check == NULL)
        return;
    if ((check->http != NULL) + (check->tcp != NULL) + (check->exec != NULL) != 1)
        problem_add(p, place, "must have one of 'http', 'tcp' and 'exec'");
    if (check->exec != NULL &&
        (check->exec->command->shell != NULL) == (check->exec->command->n_argv > 0))
        problem_add_member(p, place, "exec", "must have one of 'shell' and 'argv' in 'command'");
    if (definition_is_docker(app))
        problem_add(p, place, "is not for containers of type DOCKER");
    if (check->http != NULL && !check->http->has_port && (size_t)check->http->port_index >= ports)
        problem_add_member(p, place, "http", no_port);
    if (check->tcp != NULL && !check->tcp->has_port && (size_t)check->tcp->port_index >= ports)
        problem_add_member(p, place, "tcp", no_port);
}

static uint32_t choose_port(const struct instance *i, bool has_port, int32_t port, int32_t index)
{
    return (uint32_t)(has_port || (size_t)index >= i->port_count
                          ? port
                          : task_inner_port(i, (size_t)index));
}

Mesos__V1__CheckInfo *task_check_make(const struct instance *i, struct arena *arena)
{
    const Marathon__Check *from = i->app->definition->check;
    struct check_target target = {.scheme = "http"};
    if (WIRE_GET(from, exec) != NULL) {
        target.kind = KIND(COMMAND);
        target.command = task_command(from->exec->command, arena);
    } else if (WIRE_GET(from, http) != NULL) {
        target.kind = KIND(HTTP);
        target.port =
            choose_port(i, from->http->has_port, from->http->port, from->http->port_index);
        target.path = path_or_root(from->http->path);
    } else if (WIRE_GET(from, tcp) != NULL) {
        target.kind = KIND(TCP);
        target.port = choose_port(i, from->tcp->has_port, from->tcp->port, from->tcp->port_index);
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

void task_check_take(struct instance *i, const Mesos__V1__TaskStatus *status)
{
    CHECK_KIND_FOREACH (kind) {
        int64_t result;
        if (status->check_status == NULL || !check_status_read(status->check_status, kind, &result))
            continue;
        AUTO_FREE char *value = kind->is_boolean ? mem_strdup(result ? "true" : "false")
                                                 : mem_printf("%lld", (long long)result);
        mem_free(i->check_result);
        i->check_result =
            mem_printf("{\"%s\":{\"%s\":%s}}", kind->member, kind->marathon_result, value);
    }
}

// ---- an app's `healthChecks` ----

void app_health_check_protocol(struct problems *p, void *slot, const struct place *at)
{
    AUTO_BUF struct buf words = BUF_INIT;
    buf_puts(&words, "HTTP|HTTPS|TCP");
    CHECK_KIND_FOREACH (kind)
        for (const char *const *word = kind->marathon_protocols; *word != NULL; word++)
            buf_printf(&words, "|%s", *word);
    shape_match_word(p, words.data, slot, at);
}

const struct check_kind *app_health_kind(const Marathon__HealthCheck *check)
{
    CHECK_KIND_FOREACH (kind)
        for (const char *const *word = kind->marathon_protocols; *word != NULL; word++)
            if (strcmp(*word, check->protocol) == 0)
                return kind;
    return NULL;
}

bool app_health_is_command(const Marathon__HealthCheck *check)
{
    const struct check_kind *kind = app_health_kind(check);
    return kind != NULL && !kind->is_network;
}

void app_health_verify(struct problems *p, const Marathon__App *app, const struct place *at)
{
    size_t by_executor = 0;
    WIRE_FOREACH (app, health_checks, check)
        by_executor += app_health_kind(check) != NULL;
    if (by_executor > 1) {
        AUTO_BUF struct buf names = BUF_INIT;
        CHECK_KIND_FOREACH (kind)
            for (size_t n = 0; kind->is_network && kind->marathon_protocols[n] != NULL; n++)
                buf_printf(&names, "%s%s", names.size > 0 ? ", " : "", kind->marathon_protocols[n]);
        problem_add_member(
            p, at, "healthChecks",
            "there may be one of %s and COMMAND; of HTTP, HTTPS and TCP there may be several",
            names.data);
    }
    if (app->n_health_checks > HEALTH_CHECKS_MAX)
        problem_add_member(p, at, "healthChecks", "must not have more than %d checks",
                           HEALTH_CHECKS_MAX);
    WIRE_FOREACH (app, health_checks, check) {
        const struct place *item = PLACE_ITEM(at, "healthChecks", check_index);
        bool is_command = app_health_is_command(check);
        if (is_command != (check->command != NULL))
            problem_add_member(p, item, "command",
                               "belongs to the protocol COMMAND, which needs it");
        if (!is_command && !check->has_port &&
            (size_t)check->port_index >= definition_port_count(app))
            problem_add_member(p, item, "portIndex",
                               "Health check port indices must address an element of the ports "
                               "array or container port mappings.");
    }
}

Mesos__V1__HealthCheck *app_health_make(const struct instance *i, struct arena *arena)
{
    WIRE_FOREACH (i->app->definition, health_checks, from) {
        const struct check_kind *kind = app_health_kind(from);
        if (kind == NULL)
            continue;
        Marathon__Command command = {.shell = WIRE_GET(from->command, value)};
        struct check_target target = {
            .kind = kind,
            .command = kind->is_network ? NULL : task_command(&command, arena),
            .port = choose_port(i, from->port != 0, from->port, from->port_index),
            .scheme = strcmp(from->protocol, kind->marathon_protocols[0]) == 0 ? "http" : "https",
            .path = path_or_root(from->path),
            .has_protocol = true,
            .is_ipv6 = strcmp(from->ip_protocol, "IPv6") == 0,
        };
        return MAKE_HEALTH_CHECK(from, &target, arena);
    }
    return NULL;
}

// ---- the `healthCheck` of a pod's container ----

void pod_health_verify(struct problems *p, const Marathon__PodContainer *container,
                       const struct place *at)
{
    static const char no_endpoint[] = "is none of the container's endpoints";
    const Marathon__PodHealthCheck *check = container->health_check;
    if (check == NULL)
        return;
    if (check->http != NULL && DOC_FIND_NAMED(container, endpoints, check->http->endpoint) == NULL)
        problem_add_member(p, at, "healthCheck/http/endpoint", no_endpoint);
    if (check->tcp != NULL && DOC_FIND_NAMED(container, endpoints, check->tcp->endpoint) == NULL)
        problem_add_member(p, at, "healthCheck/tcp/endpoint", no_endpoint);
    if ((check->http != NULL) + (check->tcp != NULL) + (check->exec != NULL) != 1)
        problem_add_member(p, at, "healthCheck", "needs one of http, tcp and exec");
}

const char *pod_health_endpoint(const Marathon__PodContainer *container)
{
    const Marathon__PodHealthCheck *check = container->health_check;
    return WIRE_GET(check, http) != NULL  ? check->http->endpoint
           : WIRE_GET(check, tcp) != NULL ? check->tcp->endpoint
                                          : "";
}

Mesos__V1__HealthCheck *pod_health_make(const struct instance *i,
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
    for (size_t at = 0; at < i->app->spec.port_count; at++)
        if (strcmp(i->app->spec.ports[at].name, pod_health_endpoint(container)) == 0)
            target.port = (uint32_t)task_inner_port(i, at);
    return MAKE_HEALTH_CHECK(from, &target, arena);
}
