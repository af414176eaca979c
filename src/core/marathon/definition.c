// SPDX-License-Identifier: Apache-2.0
//
// Reads an app's definition in five steps: replace old forms, fill in the fields of the former
// definition, make ports and networks agree, check each field by the table, and check the rules
// that span several fields.

#include "marathon/definition.h"

#include <string.h>

#include "marathon/check.h"
#include "marathon/definition_fields.h"
#include "marathon/id.h"
#include "marathon/rollout.h"
#include "marathon/secret.h"
#include "marathon/volume.h"

static bool is_filled(const struct json_tree *object, const char *key)
{
    return json_tree_get(object, key)->count > 0;
}

bool definition_is_pod(const struct json_tree *definition)
{
    return json_tree_get(definition, "containers")->count > 0;
}

bool definition_is_single(const struct json_tree *app)
{
    return doc_is(json_tree_get(app, "labels"), "MARATHON_SINGLE_INSTANCE_APP", "true");
}

enum network_mode definition_mode(const struct json_tree *app)
{
    const struct json_tree *first = json_tree_get(app, "networks")->first;
    const char *mode = first != NULL ? json_tree_text(first, "mode") : "host";
    return strcmp(mode, "host") == 0               ? NETWORK_HOST
           : strcmp(mode, "container/bridge") == 0 ? NETWORK_BRIDGE
                                                   : NETWORK_CONTAINER;
}

struct json_tree *definition_ports(struct json_tree *app, const char **ret_member)
{
    bool is_host = definition_mode(app) == NETWORK_HOST;
    struct json_tree *from = is_host ? app : json_tree_find(app, "container");
    *ret_member = is_host ? "port" : "servicePort";
    return from == NULL ? NULL : json_tree_find(from, is_host ? "portDefinitions" : "portMappings");
}

// ---- changes of a former definition ----

// Each given field replaces the former one entirely. Former fields that conflict are dropped.
static struct json_tree *merge(struct problems *p, const struct json_tree *former,
                               const struct json_tree *given)
{
    struct json_tree *merged = json_tree_copy(p->arena, former);
    if (is_filled(given, "args") && !json_tree_has(given, "cmd"))
        json_tree_remove(merged, "cmd");
    if (json_tree_has(given, "cmd") && !is_filled(given, "args"))
        json_tree_remove(merged, "args");
    if (json_tree_has(given, "cpus") || json_tree_has(given, "mem"))
        json_tree_remove(merged, "resourceLimits"); // they are set together with the resources
    JSON_TREE_FOREACH (given, one)
        if (one->type != JSON_TREE_NULL)
            json_tree_set(merged, one->key, json_tree_copy(p->arena, one));
    // The first persistent volume brings other defaults.
    if (volumes_have(merged, "persistent") && !volumes_have(former, "persistent")) {
        if (!json_tree_has(given, "upgradeStrategy"))
            json_tree_remove(merged, "upgradeStrategy");
        if (!json_tree_has(given, "unreachableStrategy"))
            json_tree_remove(merged, "unreachableStrategy");
    }
    bool is_host = definition_mode(merged) == NETWORK_HOST;
    if (!is_host && !is_filled(given, "portDefinitions")) {
        json_tree_remove(merged, "portDefinitions");
        json_tree_remove(merged, "requirePorts");
    }
    // `ports` replaces the former port definitions.
    if (is_filled(given, "ports") && !json_tree_has(given, "portDefinitions"))
        json_tree_remove(merged, "portDefinitions");
    return merged;
}

// ---- ports ----

static void default_port(struct problems *p, struct json_tree *in, const char *list,
                         const char *member)
{
    struct json_tree *ports = doc_list(p->arena);
    struct json_tree *port = doc_add_object(p->arena, ports);
    json_tree_set(port, member, json_tree_new_integer(p->arena, 0));
    doc_set_text(p->arena, port, "name", "default");
    json_tree_set(in, list, ports);
}

static void fit_host_ports(struct problems *p, struct json_tree *app, const struct place *at)
{
    const struct json_tree *ports = json_tree_get(app, "ports");
    const struct json_tree *definitions = json_tree_get(app, "portDefinitions");
    if (json_tree_has(json_tree_get(app, "container"), "portMappings"))
        json_tree_remove(json_tree_find(app, "container"), "portMappings"); // as Marathon does
    if (ports->type == JSON_TREE_NULL) {
        if (definitions->type == JSON_TREE_NULL)
            default_port(p, app, "portDefinitions", "port");
        return;
    }
    struct place place = {.parent = at, .name = "ports"}, item = {.parent = &place};
    if (!problem_expect(p, &place, ports, JSON_TREE_ARRAY))
        return;
    for (const struct json_tree *one = ports->first; one != NULL; one = one->next, item.index++)
        if (!problem_expect(p, &item, one, JSON_TREE_NUMBER))
            return;
    if (definitions->count > 0) {
        const struct json_tree *other = definitions->first;
        bool is_same = definitions->count == ports->count;
        for (const struct json_tree *one = ports->first; is_same && one != NULL;
             one = one->next, other = other->next)
            is_same = strcmp(one->text, json_tree_text(other, "port")) == 0;
        if (!is_same && ports->count > 0)
            problem_add_member(p, at, "ports", "differs from 'portDefinitions': give one of them");
        return;
    }
    struct json_tree *made = doc_list(p->arena);
    JSON_TREE_FOREACH (ports, one)
        json_tree_set(doc_add_object(p->arena, made), "port", json_tree_copy(p->arena, one));
    json_tree_set(app, "portDefinitions", made);
}

// Exports of Marathon up to 1.4 repeat the service ports in `ports` and `portDefinitions`. Only
// their number counts.
static void fit_mappings(struct problems *p, struct json_tree *app, enum network_mode mode)
{
    const struct json_tree *ports =
        json_tree_get(app, is_filled(app, "portDefinitions") ? "portDefinitions" : "ports");
    json_tree_remove(app, "portDefinitions");
    json_tree_remove(app, "requirePorts");
    struct json_tree *container = doc_default(app, "container", doc_object(p->arena));
    if (container->type != JSON_TREE_OBJECT)
        return; // the table of fields reports it
    if (!json_tree_has(container, "portMappings"))
        default_port(p, container, "portMappings", "containerPort");
    struct json_tree *mappings = json_tree_find(container, "portMappings");
    if (mappings->type != JSON_TREE_ARRAY)
        return;
    while (ports->type == JSON_TREE_ARRAY && mappings->count < ports->count)
        doc_add_object(p->arena, mappings);
    JSON_TREE_FOREACH (mappings, mapping)
        if (mode == NETWORK_BRIDGE && mapping->type == JSON_TREE_OBJECT &&
            !json_tree_has(mapping, "hostPort"))
            json_tree_set(mapping, "hostPort", json_tree_new_integer(p->arena, 0));
}

static void fit_checks(struct problems *p, struct json_tree *app)
{
    struct json_tree *checks = json_tree_find(app, "healthChecks");
    if (checks == NULL)
        return;
    JSON_TREE_FOREACH (checks, check)
        if (check->type == JSON_TREE_OBJECT && !json_tree_has(check, "port") &&
            !json_tree_has(check, "portIndex") && !app_health_is_command(check))
            json_tree_set(check, "portIndex", json_tree_new_integer(p->arena, 0));
}

static void fit(struct problems *p, const struct definition_rules *rules, struct json_tree *app,
                const struct place *at)
{
    struct json_tree *container = json_tree_find(app, "container");
    if (container != NULL && container->type == JSON_TREE_OBJECT &&
        !json_tree_has(container, "type") && json_tree_has(container, "docker"))
        doc_set_text(p->arena, container, "type", "DOCKER");
    if (!is_filled(app, "networks")) {
        struct json_tree *networks = doc_list(p->arena);
        doc_set_text(p->arena, doc_add_object(p->arena, networks), "mode", "host");
        json_tree_set(app, "networks", networks);
    }
    JSON_TREE_FOREACH (json_tree_find(app, "networks"), network)
        if (network->type == JSON_TREE_OBJECT && rules->default_network != NULL &&
            (doc_is(network, "mode", "") || doc_is(network, "mode", "container")))
            doc_default(network, "name", doc_text(p->arena, rules->default_network));
    enum network_mode mode = definition_mode(app);
    if (mode == NETWORK_HOST)
        fit_host_ports(p, app, at);
    else
        fit_mappings(p, app, mode);
    fit_checks(p, app);
    if (definition_is_single(app) && !json_tree_has(app, "upgradeStrategy")) {
        struct json_tree *strategy = doc_object(p->arena);
        json_tree_set(strategy, "maximumOverCapacity", json_tree_new_double(p->arena, 0));
        json_tree_set(strategy, "minimumHealthCapacity", json_tree_new_double(p->arena, 0));
        json_tree_set(app, "upgradeStrategy", strategy);
    }
    if (volumes_have(app, "persistent") || volumes_have(app, "external"))
        volumes_set_defaults(p, app, "upgradeStrategy", volumes_have(app, "persistent"));
}

// ---- rules that span several fields ----

static void check_command(struct problems *p, const struct json_tree *app, const struct place *at)
{
    const struct json_tree *container = json_tree_get(app, "container");
    bool has_image = json_tree_text(json_tree_get(container, "docker"), "image")[0] != '\0';
    bool has_cmd = json_tree_text(app, "cmd")[0] != '\0';
    if (has_cmd && is_filled(app, "args"))
        problem_add(p, at, "AppDefinition must not contain both 'cmd' and 'args'");
    if (!has_cmd && !is_filled(app, "args") && !has_image)
        problem_add(p, at,
                    "AppDefinition must either contain one of 'cmd' or 'args', and/or a "
                    "'container' with an image");
    if (doc_is(container, "type", "DOCKER") && !has_image)
        problem_add_member(p, at, "container", "a container of type DOCKER needs 'docker'");
}

static void check_gpus(struct problems *p, const struct definition_rules *rules,
                       const struct json_tree *app, const struct place *at)
{
    const char *type = json_tree_text(json_tree_get(app, "container"), "type");
    if (json_tree_number(app, "gpus") == 0)
        return;
    if (!rules->has_gpus)
        problem_add_member(p, at, "gpus", "needs --enable_features=gpu_resources");
    if (strcmp(type, "DOCKER") == 0)
        problem_add_member(p, at, "gpus", "are not for containers of type DOCKER");
}

void definition_check_linux(struct problems *p, const struct json_tree *holder,
                            const struct place *at)
{
    const struct json_tree *info = json_tree_get(holder, "linuxInfo");
    const struct json_tree *seccomp = json_tree_get(info, "seccomp");
    const struct json_tree *ipc = json_tree_get(info, "ipcInfo");
    struct place place = {.parent = at, .name = "linuxInfo"};
    if (json_tree_is_true(seccomp, "unconfined") &&
        json_tree_text(seccomp, "profileName")[0] != '\0')
        problem_add_member(p, &place, "seccomp", "cannot be 'unconfined' and have a 'profileName'");
    if (doc_is(ipc, "mode", "SHARE_PARENT") && json_tree_has(ipc, "shmSize"))
        problem_add_member(p, &place, "ipcInfo", "can have a 'shmSize' only in the mode PRIVATE");
}

static void check_container(struct problems *p, const struct json_tree *app, const struct place *at)
{
    const struct json_tree *container = json_tree_get(app, "container");
    const struct json_tree *docker = json_tree_get(container, "docker");
    const struct json_tree *login = json_tree_get(docker, "pullConfig");
    struct place place = {.parent = at, .name = "container"};
    struct place in_docker = {.parent = &place, .name = "docker"};
    struct place config = {.parent = &in_docker, .name = "pullConfig"};
    bool is_docker = doc_is(container, "type", "DOCKER");
    if (!is_docker && (json_tree_is_true(docker, "privileged") || is_filled(docker, "parameters")))
        problem_add_member(p, &place, "docker",
                           "'privileged' and 'parameters' are for containers of type DOCKER");
    if (is_docker && json_tree_has(docker, "pullConfig"))
        problem_add(
            p, &config,
            "is for containers of type MESOS; Docker logs in by the agent's --docker_config");
    secret_check(p, app, login, &config);
    if (is_docker && json_tree_has(container, "linuxInfo"))
        problem_add_member(p, &place, "linuxInfo",
                           "is for containers of type MESOS; Docker takes 'parameters'");
}

static void check_limits(struct problems *p, const struct json_tree *app, const struct place *at)
{
    struct place place = {.parent = at, .name = "resourceLimits"};
    JSON_TREE_FOREACH (json_tree_get(app, "resourceLimits"), limit)
        if (limit->type == JSON_TREE_NUMBER &&
            json_tree_number(json_tree_get(app, "resourceLimits"), limit->key) <
                json_tree_number(app, limit->key))
            problem_add_member(p, &place, limit->key, "must not be less than '%s' itself, %s",
                               limit->key, json_tree_text(app, limit->key));
}

void definition_check_port(struct problems *p, const struct json_tree *networks,
                           const struct json_tree *mapping, const struct place *at)
{
    const struct json_tree *names = json_tree_get(mapping, "networkNames");
    struct place list = {.parent = at, .name = "networkNames"}, item = {.parent = &list};
    JSON_TREE_FOREACH (names, name) {
        if (doc_find_named(networks, name->text)->type == JSON_TREE_NULL)
            problem_add(p, &item, "'networks' does not have '%s'", name->text);
        item.index++;
    }
    if (json_tree_has(mapping, "hostPort") &&
        (names->count > 1 || (names->count == 0 && networks->count > 1)))
        problem_add(p, &list, "must have one name where there is a hostPort and several networks");
}

void definition_check_networks(struct problems *p, const struct json_tree *networks,
                               const struct place *at)
{
    enum { NETWORK_COUNT_MAX = 100 };
    struct place place = {.parent = at, .name = "networks"}, item = {.parent = &place};
    if (networks->count > NETWORK_COUNT_MAX) {
        problem_add(p, &place, "must not have more than %d networks", NETWORK_COUNT_MAX);
        return;
    }
    JSON_TREE_FOREACH (networks, network) {
        const char *name = json_tree_text(network, "name");
        bool is_container = doc_is(network, "mode", "container");
        if (!is_container && networks->count > 1)
            problem_add_member(p, &item, "mode", "must be container when there are several");
        if (is_container && !json_tree_has(network, "name"))
            problem_add_member(p, &item, "name",
                               "a container network needs a name, or --default_network_name");
        if (!is_container && json_tree_has(network, "name"))
            problem_add_member(p, &item, "name", "is for networks of mode container only");
        for (const struct json_tree *other = networks->first; other != network; other = other->next)
            if (json_tree_has(network, "name") && doc_is(other, "name", name))
                problem_add_member(p, &item, "name", "'%s' is there twice", name);
        item.index++;
    }
}

static void check_networks(struct problems *p, const struct json_tree *app, const struct place *at)
{
    const struct json_tree *networks = json_tree_get(app, "networks");
    const struct json_tree *container = json_tree_get(app, "container");
    struct place in = {.parent = at, .name = "container"};
    struct place mappings = {.parent = &in, .name = "portMappings"}, port = {.parent = &mappings};
    definition_check_networks(p, networks, at);
    if (networks->count > 1 && doc_is(container, "type", "DOCKER"))
        problem_add_member(p, at, "networks", "a container of type DOCKER can have one only");
    JSON_TREE_FOREACH (json_tree_get(container, "portMappings"), mapping) {
        definition_check_port(p, networks, mapping, &port);
        port.index++;
    }
}

static void check_port_list(struct problems *p, const struct json_tree *ports, bool is_host,
                            const struct place *at)
{
    struct place item = {.parent = at};
    for (const struct json_tree *one = ports->first; one != NULL; one = one->next, item.index++) {
        const char *name = json_tree_text(one, "name");
        double number = json_tree_number(one, "port");
        for (const struct json_tree *other = ports->first; other != one; other = other->next) {
            if (name[0] != '\0' && doc_is(other, "name", name))
                problem_add(p, &item, "Port names must be unique.");
            if (is_host && number != 0 && json_tree_number(other, "port") == number)
                problem_add(p, &item, "Ports must be unique.");
        }
    }
}

static void check_ports(struct problems *p, struct json_tree *app, const struct place *at)
{
    enum { PORT_COUNT_MAX = 1000 };
    const char *member;
    struct json_tree *ports = definition_ports(app, &member);
    bool is_host = definition_mode(app) == NETWORK_HOST;
    size_t count = ports != NULL ? ports->count : 0;
    struct place container = {.parent = at, .name = "container"};
    struct place place = {.parent = is_host ? at : &container,
                          .name = is_host ? "portDefinitions" : "portMappings"};
    if (count > PORT_COUNT_MAX)
        problem_add(p, &place, "must not have more than %d ports", PORT_COUNT_MAX);
    else if (ports != NULL)
        check_port_list(p, ports, is_host, &place);
    app_health_verify(p, app, count, at);
}

static void check_readiness(struct problems *p, struct json_tree *app, const struct place *at)
{
    const char *member;
    const struct json_tree *ports = definition_ports(app, &member);
    const struct json_tree *list = json_tree_get(app, "readinessChecks");
    struct place checks = {.parent = at, .name = "readinessChecks"}, item = {.parent = &checks};
    if (list->count > 1)
        problem_add(p, &checks, "there may be one only");
    JSON_TREE_FOREACH (list, check) {
        const char *name = json_tree_text(check, "portName");
        if (ports == NULL || doc_find_named(ports, name)->type == JSON_TREE_NULL)
            problem_add_member(p, &item, "portName", "no port is called '%s'", name);
        if (json_tree_number(check, "timeoutSeconds") >= json_tree_number(check, "intervalSeconds"))
            problem_add_member(p, &item, "timeoutSeconds", "must be less than intervalSeconds");
        item.index++;
    }
}

// An app may have the service's role, or the name of its top-level group.
void definition_check_role(struct problems *p, const struct definition_rules *rules,
                           struct json_tree *app, const struct place *at)
{
    const char *id = json_tree_text(app, "id"), *role = json_tree_text(app, "role");
    size_t size = strcspn(id + 1, "/");
    const char *group = id[size + 1] == '/' ? arena_strndup(p->arena, id + 1, size) : rules->role;
    bool is_enforced = group != rules->role && rules->enforcing != NULL &&
                       map_has(rules->enforcing, arena_printf(p->arena, "/%s", group));
    if (role[0] == '\0')
        doc_set_text(p->arena, app, "role", is_enforced ? group : rules->role);
    else if (is_enforced && strcmp(role, group) != 0)
        problem_add_member(p, at, "role", "must be '%s': the top group has enforceRole", group);
    else if (strcmp(role, rules->role) != 0 && strcmp(role, group) != 0)
        problem_add_member(p, at, "role", "must be '%s', as --mesos_role says%s%s%s", rules->role,
                           group != rules->role ? ", or '" : "", group != rules->role ? group : "",
                           group != rules->role ? "', as its top group is called" : "");
}

void definition_check_accepted(struct problems *p, const struct json_tree *accepted,
                               const char *role, const struct place *at)
{
    struct place list = {.parent = at, .name = "acceptedResourceRoles"}, item = {.parent = &list};
    JSON_TREE_FOREACH (accepted, one) {
        if (strcmp(one->text, "*") != 0 && strcmp(one->text, role) != 0)
            problem_add(p, &item, "must be '*' or the role, '%s'", role);
        item.index++;
    }
}

static void check_dependencies(struct problems *p, struct json_tree *app, const char *base,
                               const struct place *at)
{
    struct place list = {.parent = at, .name = "dependencies"}, item = {.parent = &list};
    JSON_TREE_FOREACH (json_tree_get(app, "dependencies"), one) {
        struct error err;
        if (id_resolve(p->arena, base, one->text, &one->text, &err) < 0)
            problem_add(p, &item, "%s", err.text);
        item.index++;
    }
}

static void check_single(struct problems *p, const struct json_tree *app, const struct place *at)
{
    const struct json_tree *strategy = json_tree_get(app, "upgradeStrategy");
    if (!definition_is_single(app))
        return;
    if (json_tree_number(app, "instances") > 1)
        problem_add_member(p, at, "instances", "must be at most 1 for a single instance app");
    if (json_tree_number(strategy, "maximumOverCapacity") != 0 ||
        json_tree_number(strategy, "minimumHealthCapacity") != 0)
        problem_add_member(p, at, "upgradeStrategy",
                           "must have both values 0 for a single "
                           "instance app");
}

void definition_check_number(struct problems *p, const struct json_tree *app,
                             const struct place *at)
{
    if (json_tree_number(app, "instances") > INSTANCES_MAX)
        problem_add_member(p, at, "instances", "must be at most %d", INSTANCES_MAX);
    if (json_tree_has(app, "containers")) // a pod
        return;
    check_single(p, app, at);
    volumes_check(p, app, at);
}

// ---- reading ----

const char *definition_id(struct problems *p, const struct json_tree *given,
                          const struct definition_order *order, const struct place *at)
{
    const struct json_tree *text = json_tree_get(given, "id");
    struct error err;
    if (order->id != NULL)
        return order->id;
    if (text->type == JSON_TREE_NULL) {
        p->is_of_type = true;
        problem_add_member(p, at, "id", "error.path.missing");
        return NULL;
    }
    struct place place = {.parent = at, .name = "id"};
    const char *own = NULL;
    if (text->type != JSON_TREE_TEXT)
        problem_add_type(p, &place, "jsstring");
    else if (id_resolve(p->arena, order->base, text->text, &own, &err) < 0)
        problem_add(p, &place, "%s", err.text);
    else if (strcmp(own, "/") == 0)
        problem_add(p, &place, "must not be empty");
    if (own == NULL)
        return NULL;
    const char *last = strrchr(own, '/') + 1;
    if (strcmp(last, "restart") == 0 || strcmp(last, "tasks") == 0 || strcmp(last, "versions") == 0)
        problem_add(p, &place, "must not end with '%s', which is a part of the API's paths", last);
    return own;
}

struct json_tree *definition_read(struct problems *p, const struct definition_rules *rules,
                                  struct json_tree *given, const struct definition_order *order,
                                  const struct place *at)
{
    if (!problem_expect(p, at, given, JSON_TREE_OBJECT))
        return NULL;
    const char *id = definition_id(p, given, order, at);
    old_forms_replace(p, given, at);
    struct json_tree *whole = order->former != NULL ? merge(p, order->former, given) : given;
    if (id != NULL)
        doc_set_text(p->arena, whole, "id", id);
    struct place networks = {.parent = at, .name = "networks"};
    if (json_tree_has(whole, "networks") &&
        !problem_expect(p, &networks, json_tree_get(whole, "networks"), JSON_TREE_ARRAY))
        return NULL;
    fit(p, rules, whole, at);
    struct json_tree *app = shape_object(p, whole, definition_fields, at);
    if (p->details != NULL)
        return NULL; // further checks would repeat these problems
    if (definition_mode(app) == NETWORK_HOST && !json_tree_has(app, "portDefinitions"))
        json_tree_set(app, "portDefinitions", doc_list(p->arena));
    check_command(p, app, at);
    check_gpus(p, rules, app, at);
    check_container(p, app, at);
    if (json_tree_has(given, "container")) // a stored app can still be scaled
        definition_check_linux(p, json_tree_get(app, "container"),
                               &(struct place){.parent = at, .name = "container"});
    secret_check_environment(p, app, json_tree_get(app, "env"),
                             &(struct place){.parent = at, .name = "env"});
    check_limits(p, app, at);
    check_networks(p, app, at);
    check_ports(p, app, at);
    check_readiness(p, app, at);
    task_check_verify(p, app, at);
    definition_check_role(p, rules, app, at);
    definition_check_accepted(p, json_tree_get(app, "acceptedResourceRoles"),
                              json_tree_text(app, "role"), at);
    volumes_check(p, app, at);
    check_dependencies(p, app, id_parent(p->arena, json_tree_text(app, "id")), at);
    check_single(p, app, at);
    rollout_check(p, app, at);
    return p->details == NULL ? app : NULL;
}
