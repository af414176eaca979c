// SPDX-License-Identifier: Apache-2.0
//
// Reads an app's definition in six steps: replace old forms, read the message, fill in the fields
// of the former definition, make ports and networks agree, set the defaults, and check the rules
// that span several fields.

#include "marathon/definition/definition.h"

#include <string.h>

#include "marathon/definition/check.h"
#include "marathon/definition/id.h"
#include "marathon/definition/oci_options.h"
#include "marathon/definition/pod.h"
#include "marathon/definition/private_networks.h"
#include "marathon/definition/runtime.h"
#include "marathon/definition/volume.h"
#include "model/project.h"
#include "model/stack_label.h"

bool definition_is_pod(const Marathon__App *definition)
{
    return definition->n_containers > 0;
}

char *definition_find_text(Marathon__TextEntry *const *entries, size_t count, const char *key)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(entries[i]->key, key) == 0)
            return entries[i]->value;
    return NULL;
}

bool definition_is_single(const Marathon__App *app)
{
    return text_is_equal(
        definition_find_text(app->labels, app->n_labels, "MARATHON_SINGLE_INSTANCE_APP"), "true");
}

bool definition_is_of_stack(const Marathon__App *app)
{
    return definition_find_text(app->labels, app->n_labels, STACK_LABEL) != NULL;
}

bool definition_is_docker(const Marathon__App *app)
{
    return text_is_equal(WIRE_GET(app->container, type), "DOCKER");
}

enum network_mode definition_mode(const Marathon__App *app)
{
    const char *mode = app->n_networks > 0 ? app->networks[0]->mode : "host";
    return strcmp(mode, "host") == 0               ? NETWORK_HOST
           : strcmp(mode, "container/bridge") == 0 ? NETWORK_BRIDGE
                                                   : NETWORK_CONTAINER;
}

size_t definition_port_count(const Marathon__App *app)
{
    return definition_mode(app) == NETWORK_HOST ? app->n_port_definitions
                                                : WIRE_GET(app->container, n_port_mappings);
}

int32_t *definition_service_port(const Marathon__App *app, size_t index)
{
    return definition_mode(app) == NETWORK_HOST
               ? &app->port_definitions[index]->port
               : &app->container->port_mappings[index]->service_port;
}

const char *definition_port_name(const Marathon__App *app, size_t index)
{
    return definition_mode(app) == NETWORK_HOST ? app->port_definitions[index]->name
                                                : app->container->port_mappings[index]->name;
}

Marathon__App *definition_copy(struct arena *arena, const Marathon__App *definition)
{
    return WIRE_COPY(arena, Marathon__App, definition);
}

// ---- changes of a former definition ----

// Each given field replaces the former one entirely. Former fields that conflict are dropped.
static void merge(struct arena *arena, Marathon__App *app, const Marathon__App *from)
{
    Marathon__App *former = definition_copy(arena, from);
    if (app->n_args > 0)
        former->cmd = NULL;
    if (app->cmd != NULL)
        WIRE_CLEAR(former, args);
    if (app->has_cpus || app->has_mem)
        former->resource_limits = NULL; // they are set together with the resources
    if (volumes_bind_to_node(app) && !volumes_bind_to_node(former)) {
        former->upgrade_strategy = NULL; // the first persistent volume brings other defaults
        former->unreachable_strategy = NULL;
    }
    bool is_host = definition_mode(app->networks != NULL ? app : former) == NETWORK_HOST;
    if (!is_host || app->n_ports > 0)
        WIRE_CLEAR(former, port_definitions);
    shape_inherit(&shape_app, app, former);
}

// ---- ports ----

static void fit_host_ports(struct problems *p, Marathon__App *app, const struct place *at)
{
    if (app->container != NULL)
        WIRE_CLEAR(app->container, port_mappings); // as Marathon does
    if (app->n_port_definitions > 0) {
        bool is_same = app->n_port_definitions == app->n_ports;
        WIRE_FOREACH (app, ports, port)
            is_same = is_same && app->port_definitions[port_index]->port == port;
        if (!is_same && app->n_ports > 0)
            problem_add_member(p, at, "ports", "differs from 'portDefinitions': give one of them");
        return;
    }
    bool is_default = app->ports == NULL && app->port_definitions == NULL;
    WIRE_RESERVE(p->arena, app, port_definitions, app->n_ports + 1);
    for (size_t i = 0; i < app->n_ports + is_default; i++) {
        Marathon__PortDefinition *one =
            WIRE_NEW(p->arena, Marathon__PortDefinition, marathon__port_definition);
        one->port = app->ports != NULL ? app->ports[i] : 0;
        one->name = is_default ? TEXT("default") : NULL;
        WIRE_PUSH(app, port_definitions, one);
    }
}

// Exports of Marathon up to 1.4 repeat the service ports in `ports` and `portDefinitions`. Only
// their number counts.
static void fit_mappings(struct arena *arena, Marathon__App *app)
{
    size_t count = app->n_port_definitions > 0 ? app->n_port_definitions : app->n_ports;
    WIRE_CLEAR(app, port_definitions);
    app->require_ports = false;
    if (app->container == NULL)
        app->container = WIRE_NEW(arena, Marathon__Container, marathon__container);
    Marathon__Container *container = app->container;
    bool is_default = container->port_mappings == NULL;
    WIRE_RESERVE(arena, container, port_mappings, count + 1);
    while (container->n_port_mappings < count || container->n_port_mappings < is_default)
        WIRE_PUSH(container, port_mappings,
                  WIRE_NEW(arena, Marathon__PortMapping, marathon__port_mapping));
    if (is_default)
        container->port_mappings[0]->name = TEXT("default");
    WIRE_FOREACH (container, port_mappings, mapping)
        mapping->has_host_port = mapping->has_host_port || definition_mode(app) == NETWORK_BRIDGE;
}

// ---- defaults that depend on other fields ----

void definition_fit_networks(struct arena *arena, const struct definition_rules *rules,
                             Marathon__App *app)
{
    if (app->n_networks == 0) {
        WIRE_RESERVE(arena, app, networks, 1);
        WIRE_PUSH(app, networks, WIRE_NEW(arena, Marathon__Network, marathon__network));
        app->networks[0]->mode = TEXT("host");
    }
    WIRE_FOREACH (app, networks, one)
        if (strcmp(one->mode, "container") == 0 && doc_filled(one->name) == NULL &&
            rules->default_network != NULL)
            one->name = TEXT(rules->default_network);
}

static void fit_checks(struct arena *arena, Marathon__App *app)
{
    WIRE_FOREACH (app, health_checks, check)
        if (!check->has_port && !app_health_is_command(check))
            check->has_port_index = true;
    WIRE_FOREACH (app, readiness_checks, check) {
        WIRE_RESERVE(arena, check, http_status_codes_for_ready, 1);
        if (check->n_http_status_codes_for_ready == 0)
            WIRE_PUSH(check, http_status_codes_for_ready, 200);
    }
}

static void fit(struct problems *p, const struct definition_rules *rules, Marathon__App *app,
                const struct place *at)
{
    runtime_fit(p->arena, app->container);
    if (!runtime_is_oci(app->container))
        oci_options_drop(p, app);
    private_networks_fit(p->arena, app);
    definition_fit_networks(p->arena, rules, app);
    if (definition_mode(app) == NETWORK_HOST)
        fit_host_ports(p, app, at);
    else
        fit_mappings(p->arena, app);
    WIRE_CLEAR(app, ports);
    fit_checks(p->arena, app);
    if (app->upgrade_strategy == NULL) {
        app->upgrade_strategy = WIRE_NEW(p->arena, Marathon__Upgrade, marathon__upgrade);
        if (definition_is_single(app)) {
            WIRE_SET(app->upgrade_strategy, maximum_over_capacity, 0);
            WIRE_SET(app->upgrade_strategy, minimum_health_capacity, 0);
        }
    }
    if (app->run_once != NULL && !app->has_instances)
        WIRE_SET(app, instances, 0);
    volumes_fit(p->arena, app);
}

// An app without ports has an empty list of them, because an absent list means the default port.
static void complete(struct arena *arena, Marathon__App *app)
{
    shape_complete(arena, &shape_app, app);
    if (definition_port_count(app) > 0)
        return;
    if (definition_mode(app) == NETWORK_HOST)
        app->port_definitions = (void *)shape_empty_list;
    else if (app->container != NULL)
        app->container->port_mappings = (void *)shape_empty_list;
}

// ---- the stored form ----

char *definition_store(struct arena *arena, const Marathon__App *definition)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &text);
    if (definition_is_pod(definition))
        pod_store(&w, definition);
    else
        shape_put(&w, &shape_app, definition, SHAPE_STORED);
    return arena_strdup(arena, text.data);
}

// A field that the record lacks gets its default. So the same request is no change.
Marathon__App *definition_load(struct arena *arena, const struct json_tree *stored)
{
    Marathon__App *app = shape_load(arena, &shape_app, stored);
    if (app != NULL && definition_is_pod(app))
        return pod_complete(arena, app);
    if (app == NULL)
        return NULL;
    complete(arena, app);
    return app;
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
        problem_add_missing(p, PLACE(at, "id"));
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

bool definition_normalize(struct problems *p, const struct definition_rules *rules,
                          Marathon__App *app, const struct place *at)
{
    fit(p, rules, app, at);
    if (p->details != NULL)
        return false;
    complete(p->arena, app);
    definition_check(p, rules, app, at);
    return p->details == NULL;
}

Marathon__App *definition_read(struct problems *p, const struct definition_rules *rules,
                               struct json_tree *given, const struct definition_order *order,
                               const struct place *at)
{
    if (!problem_expect(p, at, given, JSON_TREE_OBJECT))
        return NULL;
    const char *id = definition_id(p, given, order, at);
    old_forms_replace(p, given, at);
    Marathon__App *app = shape_read(p, &shape_app, doc_with_text(p->arena, given, "id", id), at);
    if (p->details != NULL)
        return NULL; // further checks would repeat these problems
    // Only a given one is checked, so that a stored app can always be scaled.
    const Marathon__LinuxInfo *info = WIRE_GET(app->container, linux_info);
    // A definition that a service has shown had its runtime chosen there. A package's author has
    // tested it by Mesos' rules, unless it names others.
    bool is_package = definition_find_text(app->labels, app->n_labels, "MESOS_PACKAGE") != NULL;
    bool prefers_oci = rules->prefers_oci && !is_package && !json_tree_has(given, "version");
    prefers_oci |= owner_is_project(app->user);
    runtime_choose(app->container, WIRE_GET(order->stored, container), prefers_oci);
    runtime_choose_network(p->arena, app, order, prefers_oci);
    if (order->former != NULL)
        merge(p->arena, app, order->former);
    definition_normalize(p, rules, app, at);
    runtime_check_owner(p, app, at);
    definition_check_linux(p, info, PLACE(at, "container"));
    return p->details == NULL ? app : NULL;
}

char *definition_show_members(struct arena *arena, const Marathon__App *definition)
{
    AUTO_ARENA struct arena *scratch = arena_new(0, 0);
    const char *text = definition_is_pod(definition)
                           ? doc_print_message(scratch, &shape_pod, pod_show(scratch, definition))
                           : doc_print_message(scratch, &shape_app, definition);
    return arena_strndup(arena, text + 1, strlen(text) - 2); // without the braces
}

bool definition_enforces_role(const struct definition_rules *rules, const char *id)
{
    return rules->enforcing->count > 0 &&
           map_get_n(rules->enforcing, id, 1 + strcspn(id + 1, "/")) != NULL;
}
