// SPDX-License-Identifier: Apache-2.0

#include "marathon/check.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "marathon/definition_fields.h"
#include "marathon/pod.h"

enum { HEALTH_CHECKS_MAX = 100, TIME_FIELDS_MAX = 5 };

// ---- shared by the forms ----

// The fields of an object that has one member for each kind of check.
struct form {
    const struct field *with_url, *with_port, *with_command; // of those members
    struct field times[TIME_FIELDS_MAX + 1];
    bool is_sorted; // by name; otherwise network checks come first, then the command, the times
};

static int compare_fields(const void *a, const void *b)
{
    return strcmp(((const struct field *)a)->name, ((const struct field *)b)->name);
}

static struct json_tree *read_form(struct problems *p, const struct form *form,
                                   const struct json_tree *given, const struct place *at)
{
    struct field fields[CHECK_KINDS_MAX + TIME_FIELDS_MAX] = {0};
    size_t count = 0;
    CHECK_KIND_FOREACH (kind)
        if (kind->is_network)
            fields[count++] =
                (struct field)ROW(kind->marathon_member, FIELD_OBJECT,
                                  .fields = kind->has_url ? form->with_url : form->with_port);
    fields[count++] = (struct field)ROW("exec", FIELD_OBJECT, .fields = form->with_command);
    for (const struct field *f = form->times; f->name != NULL; f++)
        fields[count++] = *f;
    if (form->is_sorted)
        qsort(fields, count, sizeof(*fields), compare_fields);
    return shape_value(p, &(struct field){.kind = FIELD_OBJECT, .fields = fields}, given, at);
}

// Reports `problem` with the list of members, unless the check has exactly one of them.
static void verify_one_member(struct problems *p, const struct json_tree *check,
                              const char *problem, const char *quote, const struct place *at)
{
    AUTO_BUF struct buf names = BUF_INIT;
    size_t count = 0;
    CHECK_KIND_FOREACH (kind) {
        count += json_tree_has(check, kind->marathon_member);
        if (kind->is_network)
            buf_printf(&names, "%s%s%s%s", names.size > 0 ? ", " : "", quote, kind->marathon_member,
                       quote);
    }
    if (count != 1)
        problem_add(p, at, "%s %s and %sexec%s", problem, names.data, quote, quote);
}

static const char *path_of(const struct json_tree *from)
{
    const char *path = json_tree_text(from, "path");
    return path[0] != '\0' ? path : "/";
}

// Fills in all but the port. Returns the member for the check's kind; NULL if there is no check.
static const struct json_tree *read_target(const struct json_tree *check, struct arena *arena,
                                           struct check_target *ret_target)
{
    CHECK_KIND_FOREACH (kind) {
        const struct json_tree *member = json_tree_get(check, kind->marathon_member);
        if (member->type == JSON_TREE_NULL)
            continue;
        *ret_target = (struct check_target){
            .kind = kind,
            .command =
                kind->is_network ? NULL : task_command(json_tree_get(member, "command"), arena),
            .scheme = doc_is(member, "scheme", "HTTPS") ? "https" : "http",
            .path = path_of(member),
        };
        return member;
    }
    return NULL;
}

static Mesos__V1__HealthCheck *make_health_check(const struct json_tree *from,
                                                 const struct check_target *target,
                                                 struct arena *arena)
{
    Mesos__V1__HealthCheck *check =
        WIRE_NEW(arena, Mesos__V1__HealthCheck, mesos__v1__health_check);
    int64_t failures = json_tree_integer(from, "maxConsecutiveFailures"); // 0: no limit
    check->has_delay_seconds = check->has_interval_seconds = check->has_timeout_seconds = true;
    check->has_grace_period_seconds = check->has_consecutive_failures = true;
    check->delay_seconds = json_tree_number(from, "delaySeconds");
    check->interval_seconds = json_tree_number(from, "intervalSeconds");
    check->timeout_seconds = json_tree_number(from, "timeoutSeconds");
    check->grace_period_seconds = json_tree_number(from, "gracePeriodSeconds");
    check->consecutive_failures = failures > 0 ? (uint32_t)failures : UINT32_MAX;
    check_target_write(target, &check->base, arena);
    return check;
}

// ---- an app's `check` ----

struct json_tree *task_check_read(struct problems *p, const struct json_tree *given,
                                  const struct place *at)
{
    static const char *const schemes[] = {"HTTP", NULL};
    static const struct field with_url[] = {
        ROW("path", FIELD_TEXT),
        WHOLE("port", NULL, PORT_MAX),
        WHOLE("portIndex", NULL, PORT_MAX),
        WORD("scheme", "HTTP", schemes),
        {0},
    };
    static const struct field with_port[] = {
        WHOLE("port", NULL, PORT_MAX),
        WHOLE("portIndex", NULL, PORT_MAX),
        {0},
    };
    static const struct field command[] = {ROW("argv", FIELD_TEXTS), ROW("shell", FIELD_TEXT), {0}};
    static const struct field with_command[] = {
        ROW("command", FIELD_OBJECT, .is_required = true, .fields = command),
        {0},
    };
    static const struct form form = {
        .with_url = with_url,
        .with_port = with_port,
        .with_command = with_command,
        .times = {WHOLE("delaySeconds", "15", SECONDS_MAX), PERIOD("intervalSeconds", "60"),
                  PERIOD("timeoutSeconds", "20")},
        .is_sorted = true,
    };
    return read_form(p, &form, given, at);
}

void task_check_verify(struct problems *p, struct json_tree *app, const struct place *at)
{
    const struct json_tree *check = json_tree_get(app, "check");
    const struct json_tree *command = json_tree_get(json_tree_get(check, "exec"), "command");
    struct place place = {.parent = at, .name = "check"};
    const char *member;
    const struct json_tree *ports = definition_ports(app, &member);
    if (check->type == JSON_TREE_NULL)
        return;
    verify_one_member(p, check, "must have one of", "'", &place);
    if (json_tree_has(check, "exec") &&
        json_tree_has(command, "shell") == json_tree_has(command, "argv"))
        problem_add_member(p, &place, "exec", "must have one of 'shell' and 'argv' in 'command'");
    if (doc_is(json_tree_get(app, "container"), "type", "DOCKER"))
        problem_add(p, &place, "is not for containers of type DOCKER");
    CHECK_KIND_FOREACH (kind) {
        const struct json_tree *one = json_tree_get(check, kind->marathon_member);
        if (kind->is_network && one->type != JSON_TREE_NULL && !json_tree_has(one, "port") &&
            json_tree_integer(one, "portIndex") >= (int64_t)(ports != NULL ? ports->count : 0))
            problem_add_member(p, &place, kind->marathon_member,
                               "must have a 'port', or the 'portIndex' of one");
    }
}

Mesos__V1__CheckInfo *task_check_make(const struct instance *i, struct arena *arena)
{
    const struct json_tree *from = json_tree_get(i->app->definition, "check");
    struct check_target target;
    const struct json_tree *member = read_target(from, arena, &target);
    if (member == NULL)
        return NULL;
    size_t index = (size_t)json_tree_integer(member, "portIndex");
    target.port = json_tree_has(member, "port") || index >= i->port_count
                      ? (uint32_t)json_tree_integer(member, "port")
                      : (uint32_t)task_inner_port(i, index);
    Mesos__V1__CheckInfo *check = WIRE_NEW(arena, Mesos__V1__CheckInfo, mesos__v1__check_info);
    check->has_delay_seconds = check->has_interval_seconds = check->has_timeout_seconds = true;
    check->delay_seconds = json_tree_number(from, "delaySeconds");
    check->interval_seconds = json_tree_number(from, "intervalSeconds");
    check->timeout_seconds = json_tree_number(from, "timeoutSeconds");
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

struct json_tree *app_health_read_protocol(struct problems *p, const struct json_tree *given,
                                           const struct place *at)
{
    const char *words[3 + 2 * CHECK_KINDS_MAX] = {"HTTP", "HTTPS", "TCP"};
    size_t count = 3;
    CHECK_KIND_FOREACH (kind)
        for (const char *const *word = kind->marathon_protocols; *word != NULL; word++)
            words[count++] = *word;
    return shape_value(p, &(struct field){.kind = FIELD_TEXT, .words = words}, given, at);
}

const struct check_kind *app_health_kind(const struct json_tree *check)
{
    const char *protocol = json_tree_text(check, "protocol");
    CHECK_KIND_FOREACH (kind)
        for (const char *const *word = kind->marathon_protocols; *word != NULL; word++)
            if (strcmp(*word, protocol) == 0)
                return kind;
    return NULL;
}

bool app_health_is_command(const struct json_tree *check)
{
    const struct check_kind *kind = app_health_kind(check);
    return kind != NULL && !kind->is_network;
}

void app_health_verify(struct problems *p, const struct json_tree *app, size_t port_count,
                       const struct place *at)
{
    struct place checks = {.parent = at, .name = "healthChecks"}, item = {.parent = &checks};
    const struct json_tree *list = json_tree_get(app, "healthChecks");
    size_t by_executor = 0;
    JSON_TREE_FOREACH (list, check)
        by_executor += app_health_kind(check) != NULL;
    if (by_executor > 1) {
        AUTO_BUF struct buf names = BUF_INIT;
        CHECK_KIND_FOREACH (kind)
            for (size_t n = 0; kind->is_network && kind->marathon_protocols[n] != NULL; n++)
                buf_printf(&names, "%s%s", names.size > 0 ? ", " : "", kind->marathon_protocols[n]);
        problem_add(
            p, &checks,
            "there may be one of %s and COMMAND; of HTTP, HTTPS and TCP there may be several",
            names.data);
    }
    if (list->count > HEALTH_CHECKS_MAX)
        problem_add(p, &checks, "must not have more than %d checks", HEALTH_CHECKS_MAX);
    JSON_TREE_FOREACH (list, check) {
        bool is_command = app_health_is_command(check);
        if (is_command != json_tree_has(check, "command"))
            problem_add_member(p, &item, "command",
                               "belongs to the protocol COMMAND, which needs it");
        if (!is_command && !json_tree_has(check, "port") &&
            json_tree_number(check, "portIndex") >= (double)port_count)
            problem_add_member(p, &item, "portIndex",
                               "Health check port indices must address an element of the ports "
                               "array or container port mappings.");
        item.index++;
    }
}

Mesos__V1__HealthCheck *app_health_make(const struct instance *i, struct arena *arena)
{
    const struct json_tree *from = json_tree_get(i->app->definition, "healthChecks")->first;
    const struct check_kind *kind = NULL;
    while (from != NULL && (kind = app_health_kind(from)) == NULL)
        from = from->next;
    if (from == NULL)
        return NULL;
    bool is_plain = doc_is(from, "protocol", kind->marathon_protocols[0]);
    size_t index = (size_t)json_tree_integer(from, "portIndex");
    struct check_target target = {
        .kind = kind,
        .port = (uint32_t)json_tree_integer(from, "port"),
        .scheme = is_plain ? "http" : "https",
        .path = path_of(from),
        .has_protocol = true,
        .is_ipv6 = doc_is(from, "ipProtocol", "IPv6"),
    };
    if (target.port == 0 && index < i->app->spec.port_count)
        target.port = (uint32_t)task_inner_port(i, index);
    if (!kind->is_network) {
        Mesos__V1__CommandInfo *command =
            WIRE_NEW(arena, Mesos__V1__CommandInfo, mesos__v1__command_info);
        command->has_shell = command->shell = true;
        command->value = TEXT(json_tree_text(json_tree_get(from, "command"), "value"));
        target.command = command;
    }
    return make_health_check(from, &target, arena);
}

// ---- the `healthCheck` of a pod's container ----

struct json_tree *pod_health_read(struct problems *p, const struct json_tree *given,
                                  const struct place *at)
{
    static const char *const schemes[] = {"HTTP", "HTTPS", NULL};
    static const struct field with_url[] = {
        ROW("endpoint", FIELD_TEXT, .is_required = true),
        ROW("path", FIELD_TEXT),
        WORD("scheme", "HTTP", schemes),
        {0},
    };
    static const struct field with_port[] = {ROW("endpoint", FIELD_TEXT, .is_required = true), {0}};
    static const struct field with_command[] = {
        ROW("command", FIELD_OTHER, .is_required = true, .read = pod_read_command),
        {0},
    };
    static const struct form form = {
        .with_url = with_url,
        .with_port = with_port,
        .with_command = with_command,
        .times = {WHOLE("gracePeriodSeconds", "300", SECONDS_MAX), PERIOD("intervalSeconds", "60"),
                  WHOLE("maxConsecutiveFailures", "3", SECONDS_MAX), PERIOD("timeoutSeconds", "20"),
                  WHOLE("delaySeconds", "15", SECONDS_MAX)},
    };
    return read_form(p, &form, given, at);
}

void pod_health_verify(struct problems *p, const struct json_tree *container,
                       const struct place *at)
{
    const struct json_tree *check = json_tree_get(container, "healthCheck");
    const struct json_tree *endpoints = json_tree_get(container, "endpoints");
    struct place place = {.parent = at, .name = "healthCheck"};
    if (check->type == JSON_TREE_NULL)
        return;
    JSON_TREE_FOREACH (check, one) {
        struct place member = {.parent = &place, .name = one->key};
        if (json_tree_has(one, "endpoint") &&
            doc_find_named(endpoints, json_tree_text(one, "endpoint"))->type == JSON_TREE_NULL)
            problem_add_member(p, &member, "endpoint", "is none of the container's endpoints");
    }
    verify_one_member(p, check, "needs one of", "", &place);
}

const char *pod_health_endpoint(const struct json_tree *container)
{
    JSON_TREE_FOREACH (json_tree_get(container, "healthCheck"), one)
        if (json_tree_has(one, "endpoint"))
            return json_tree_text(one, "endpoint");
    return "";
}

Mesos__V1__HealthCheck *pod_health_make(const struct instance *i, const struct json_tree *container,
                                        struct arena *arena)
{
    const struct json_tree *from = json_tree_get(container, "healthCheck");
    struct check_target target;
    const struct json_tree *member = read_target(from, arena, &target);
    if (member == NULL)
        return NULL;
    for (size_t at = 0; at < i->app->spec.port_count; at++)
        if (strcmp(i->app->spec.ports[at].name, json_tree_text(member, "endpoint")) == 0)
            target.port = (uint32_t)task_inner_port(i, at);
    return make_health_check(from, &target, arena);
}
