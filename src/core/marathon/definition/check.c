// SPDX-License-Identifier: Apache-2.0

#include "marathon/definition/check.h"

#include <string.h>

enum { HEALTH_CHECKS_MAX = 100 };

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

// ---- an app's `healthChecks` ----

void app_health_put_protocols(struct buf *words)
{
    buf_puts(words, "HTTP|HTTPS|TCP");
    CHECK_KIND_FOREACH (kind)
        for (const char *const *word = kind->marathon_protocols; *word != NULL; word++)
            buf_printf(words, "|%s", *word);
}

void app_health_check_protocol(struct problems *p, void *slot, const struct place *at)
{
    AUTO_BUF struct buf words = BUF_INIT;
    app_health_put_protocols(&words);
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
