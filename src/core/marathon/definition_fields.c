// SPDX-License-Identifier: Apache-2.0

#include "marathon/definition_fields.h"

#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "marathon/check.h"
#include "marathon/constraint.h"
#include "marathon/secret.h"
#include "marathon/volume.h"

static const char *const container_types[] = {"DOCKER", "MESOS", NULL};
static const char *const protocols[] = {"tcp", "udp", "udp,tcp", "tcp,udp", NULL};
static const char *const network_modes[] = {"container", "container/bridge", "host", NULL};
static const char *const readiness_protocols[] = {"HTTP", "HTTPS", NULL};
static const char *const ip_protocols[] = {"IPv4", "IPv6", NULL};
static const char *const ipc_modes[] = {"PRIVATE", "SHARE_PARENT", NULL};
const char *const kill_selections[] = {"YOUNGEST_FIRST", "OLDEST_FIRST", NULL};
static const char *const schedulers[] = {"daemon", NULL};
static const char *const executors[] = {"", "//cmd", NULL};

// ---- fields that are neither text nor number ----

static struct json_tree *read_port_name(struct problems *p, const struct json_tree *given,
                                        const struct place *at)
{
    if (!problem_expect(p, at, given, JSON_TREE_TEXT))
        return NULL;
    if (given->text[strspn(given->text, "abcdefghijklmnopqrstuvwxyz0123456789-")] != '\0' ||
        given->text[0] == '\0') {
        problem_add(p, at, "must be made of small letters, digits and hyphens");
        return NULL;
    }
    return doc_text(p->arena, given->text);
}

struct json_tree *definition_read_constraints(struct problems *p, const struct json_tree *given,
                                              const struct place *at)
{
    if (!problem_expect(p, at, given, JSON_TREE_ARRAY))
        return NULL;
    struct json_tree *list = doc_list(p->arena);
    struct place item = {.parent = at};
    JSON_TREE_FOREACH (given, one) {
        struct constraint constraint;
        struct error err;
        if (one->type != JSON_TREE_ARRAY)
            problem_add_type(p, &item, "jsarray");
        else if (constraint_read(one, &constraint, &err) < 0)
            problem_add(p, &item, "%s", err.text);
        else
            json_tree_add(list, json_tree_copy(p->arena, one));
        item.index++;
    }
    return list;
}

// Reads the HTTP statuses that mean "ready". The default is 200.
static struct json_tree *read_statuses(struct problems *p, const struct json_tree *given,
                                       const struct place *at)
{
    struct json_tree *list = doc_list(p->arena);
    struct place item = {.parent = at};
    if (given->type != JSON_TREE_ARRAY && given->count > 0)
        problem_add_type(p, at, "jsarray");
    JSON_TREE_FOREACH (given, one) {
        int64_t status = 0;
        if (one->type != JSON_TREE_NUMBER || text_parse_i64(one->text, &status, NULL) < 0)
            problem_add_type(p, &item, "jsnumber");
        else if (status < 100 || status > 999)
            problem_add(p, &item, "is no status of HTTP");
        else
            json_tree_add(list, json_tree_new_integer(p->arena, status));
        item.index++;
    }
    if (list->count == 0)
        json_tree_add(list, json_tree_new_integer(p->arena, 200));
    return list;
}

// Reads "disabled", or the times after which an unreachable instance is replaced and forgotten.
struct json_tree *read_unreachable(struct problems *p, const struct json_tree *given,
                                   const struct place *at)
{
    static const struct field fields[] = {
        ROW("inactiveAfterSeconds", FIELD_INTEGER, .fallback = "0", .most = SECONDS_MAX),
        ROW("expungeAfterSeconds", FIELD_INTEGER, .fallback = "0", .most = SECONDS_MAX),
        {0},
    };
    if (given->type == JSON_TREE_TEXT && strcmp(given->text, "disabled") == 0)
        return doc_text(p->arena, "disabled");
    if (given->type != JSON_TREE_OBJECT) {
        problem_add(p, at, "must be \"disabled\" or an object");
        return NULL;
    }
    struct json_tree *shaped = shape_object(p, given, fields, at);
    if (json_tree_number(shaped, "inactiveAfterSeconds") >
        json_tree_number(shaped, "expungeAfterSeconds"))
        problem_add(p, at, "inactiveAfterSeconds must not be greater than expungeAfterSeconds");
    return shaped;
}

// Reads `resourceLimits`, such as {"cpus": 2, "mem": "unlimited"}.
struct json_tree *read_limits(struct problems *p, const struct json_tree *given,
                              const struct place *at)
{
    static const char *const names[] = {"cpus", "mem"};
    struct json_tree *limits = doc_object(p->arena);
    if (given->type != JSON_TREE_OBJECT)
        problem_add_type(p, at, "jsobject");
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        const struct json_tree *limit = json_tree_get(given, names[i]);
        double value = 0;
        if (limit->type == JSON_TREE_NULL)
            continue;
        if (limit->type == JSON_TREE_TEXT && strcmp(limit->text, "unlimited") == 0)
            doc_set_text(p->arena, limits, names[i], "unlimited");
        else if (limit->type == JSON_TREE_NUMBER &&
                 text_parse_double(limit->text, &value, NULL) == 0)
            json_tree_set(limits, names[i], json_tree_new_double(p->arena, value));
        else
            problem_add_member(p, at, names[i], "must be a number or \"unlimited\"");
    }
    return limits->count > 0 ? limits : NULL;
}

// ---- the tables ----

#define NEVER(name, reason) ROW(name, FIELD_NOT_YET, .why = (reason))

const struct field parameter_fields[] = {
    ROW("key", FIELD_TEXT, .is_required = true),
    ROW("value", FIELD_TEXT, .is_required = true),
    {0},
};

static const struct field docker_fields[] = {
    ROW("image", FIELD_TEXT, .is_required = true),
    SWITCH("forcePullImage", "false"),
    SWITCH("privileged", "false"),
    ROW("parameters", FIELD_OBJECTS, .fallback = "[]", .fields = parameter_fields),
    ROW("pullConfig", FIELD_OBJECT, .fields = secret_reference_fields),
    NEVER("credential", "is not supported: a login is a secret, in 'pullConfig'"),
    {0},
};

static const struct field mapping_fields[] = {
    WHOLE("containerPort", "0", PORT_MAX),      WHOLE("hostPort", NULL, PORT_MAX),
    ROW("labels", FIELD_MAP, .fallback = "{}"), ROW("name", FIELD_OTHER, .read = read_port_name),
    WORD("protocol", "tcp", protocols),         WHOLE("servicePort", "0", PORT_MAX),
    ROW("networkNames", FIELD_TEXTS),           {0},
};

static const struct field seccomp_fields[] = {
    ROW("profileName", FIELD_TEXT),
    SWITCH("unconfined", "false"),
    {0},
};

static const struct field ipc_fields[] = {
    WORD("mode", "PRIVATE", ipc_modes),
    ROW("shmSize", FIELD_INTEGER, .least = 1, .most = INT32_MAX),
    {0},
};

const struct field linux_fields[] = {
    ROW("ipcInfo", FIELD_OBJECT, .fields = ipc_fields),
    ROW("seccomp", FIELD_OBJECT, .fields = seccomp_fields),
    {0},
};

static const struct field container_fields[] = {
    WORD("type", "MESOS", container_types),
    ROW("docker", FIELD_OBJECT, .fields = docker_fields),
    ROW("volumes", FIELD_OTHER, .fallback = "[]", .read = volumes_read),
    ROW("portMappings", FIELD_OBJECTS, .fields = mapping_fields),
    ROW("linuxInfo", FIELD_OBJECT, .fields = linux_fields),
    {0},
};

static const struct field definition_port_fields[] = {
    ROW("labels", FIELD_MAP, .fallback = "{}"),
    ROW("name", FIELD_OTHER, .read = read_port_name),
    WHOLE("port", "0", PORT_MAX),
    WORD("protocol", "tcp", protocols),
    {0},
};

const struct field fetch_fields[] = {
    ROW("uri", FIELD_TEXT, .is_required = true),
    SWITCH("extract", "true"),
    SWITCH("executable", "false"),
    SWITCH("cache", "false"),
    ROW("destPath", FIELD_TEXT),
    {0},
};

const struct field network_fields[] = {
    ROW("labels", FIELD_MAP),
    WORD("mode", "container", network_modes),
    ROW("name", FIELD_TEXT),
    {0},
};

static const struct field command_fields[] = {
    ROW("value", FIELD_TEXT, .is_required = true),
    {0},
};

static const struct field check_fields[] = {
    ROW("command", FIELD_OBJECT, .fields = command_fields),
    WHOLE("delaySeconds", "15", SECONDS_MAX),
    WHOLE("gracePeriodSeconds", "300", SECONDS_MAX),
    SWITCH("ignoreHttp1xx", "false"),
    PERIOD("intervalSeconds", "60"),
    WORD("ipProtocol", "IPv4", ip_protocols),
    WHOLE("maxConsecutiveFailures", "3", SECONDS_MAX),
    ROW("path", FIELD_TEXT),
    WHOLE("port", NULL, PORT_MAX),
    WHOLE("portIndex", NULL, PORT_MAX),
    ROW("protocol", FIELD_OTHER, .fallback = "HTTP", .read = app_health_read_protocol),
    PERIOD("timeoutSeconds", "20"),
    {0},
};

static const struct field readiness_fields[] = {
    ROW("httpStatusCodesForReady", FIELD_OTHER, .fallback = "[]", .read = read_statuses),
    PERIOD("intervalSeconds", "30"),
    ROW("name", FIELD_TEXT, .fallback = "readinessCheck"),
    ROW("path", FIELD_TEXT, .fallback = "/"),
    ROW("portName", FIELD_OTHER, .fallback = "http-api", .read = read_port_name),
    SWITCH("preserveLastResponse", "false"),
    WORD("protocol", "HTTP", readiness_protocols),
    PERIOD("timeoutSeconds", "10"),
    {0},
};

static const struct field step_fields[] = {
    WHOLE("instances", NULL, INSTANCES_MAX),
    ROW("share", FIELD_NUMBER, .most = 1),
    WHOLE("waitSeconds", NULL, SECONDS_MAX),
    {0},
};

static const struct field upgrade_fields[] = {
    ROW("maximumOverCapacity", FIELD_NUMBER, .fallback = "1.0", .most = 1),
    ROW("minimumHealthCapacity", FIELD_NUMBER, .fallback = "1.0", .most = 1),
    ROW("steps", FIELD_OBJECTS, .fields = step_fields),
    ROW("timeoutSeconds", FIELD_INTEGER, .least = 1, .most = SECONDS_MAX),
    {0},
};

static const struct field autoscale_fields[] = {
    ROW("app", FIELD_TEXT),
    WHOLE("portIndex", "0", PORT_MAX),
    ROW("path", FIELD_TEXT, .fallback = "/"),
    ROW("values", FIELD_TEXTS),
    ROW("waiting", FIELD_TEXTS),
    ROW("perInstance", FIELD_NUMBER, .fallback = "1.0", .least = 1e-6, .most = 1e15),
    WHOLE("minInstances", "1", INSTANCES_MAX),
    ROW("maxInstances", FIELD_INTEGER, .is_required = true, .most = INSTANCES_MAX),
    PERIOD("intervalSeconds", "15"),
    WHOLE("idleSeconds", "300", SECONDS_MAX),
    WHOLE("yieldSeconds", "30", SECONDS_MAX),
    {0},
};

// The API shows the fields in this order.
const struct field definition_fields[] = {
    ROW("id", FIELD_TEXT, .is_required = true),
    ROW("acceptedResourceRoles", FIELD_TEXTS),
    ROW("args", FIELD_TEXTS),
    ROW("autoscale", FIELD_OBJECT, .fields = autoscale_fields),
    ROW("backoffFactor", FIELD_NUMBER, .fallback = "1.15", .least = 1, .most = 1000),
    WHOLE("backoffSeconds", "1", SECONDS_MAX),
    ROW("check", FIELD_OTHER, .read = task_check_read),
    ROW("cmd", FIELD_TEXT),
    ROW("constraints", FIELD_OTHER, .read = definition_read_constraints),
    ROW("container", FIELD_OBJECT, .fields = container_fields),
    ROW("cpus", FIELD_NUMBER, .fallback = "1.0", .least = 0.001, .most = 1e6),
    ROW("dependencies", FIELD_TEXTS),
    ROW("disk", FIELD_NUMBER, .fallback = "0.0", .most = 1e12),
    ROW("env", FIELD_MAP, .fields = secret_reference_fields),
    WORD("executor", "", executors),
    NEVER("executorResources", "are for executors of an app's own, which are not supported"),
    ROW("fetch", FIELD_OBJECTS, .fields = fetch_fields),
    ROW("healthChecks", FIELD_OBJECTS, .fields = check_fields),
    WHOLE("instances", "1", INSTANCES_MAX),
    ROW("labels", FIELD_MAP, .fallback = "{}"),
    WHOLE("maxLaunchDelaySeconds", "300", SECONDS_MAX),
    ROW("mem", FIELD_NUMBER, .fallback = "128.0", .most = 1e12),
    WHOLE("gpus", "0", 1000),
    ROW("networks", FIELD_OBJECTS, .fields = network_fields),
    ROW("portDefinitions", FIELD_OBJECTS, .fields = definition_port_fields),
    ROW("readinessChecks", FIELD_OBJECTS, .fields = readiness_fields),
    SWITCH("requirePorts", "false"),
    ROW("resourceLimits", FIELD_OTHER, .read = read_limits),
    WORD("scheduler", NULL, schedulers),
    ROW("secrets", FIELD_NAMED, .fields = secret_fields),
    WHOLE("taskKillGracePeriodSeconds", NULL, SECONDS_MAX),
    SWITCH("tty", NULL),
    ROW("upgradeStrategy", FIELD_OBJECT, .fallback = "{}", .fields = upgrade_fields),
    ROW("user", FIELD_TEXT),
    WORD("killSelection", "YOUNGEST_FIRST", kill_selections),
    ROW("unreachableStrategy", FIELD_OTHER, .fallback = "{}", .read = read_unreachable),
    ROW("role", FIELD_TEXT),
    {0},
};
