// SPDX-License-Identifier: Apache-2.0

#include "marathon/definition/private_networks.h"

#include "marathon/definition/runtime.h"
#include "model/overlay.h"

#define NAME_RULE "must have 1 to 253 letters, digits, dots, hyphens and underscores"

static bool is_backend(const Marathon__App *app)
{
    WIRE_FOREACH (app, ingress, route)
        if (route->has_port)
            return runtime_is_oci(app->container) && definition_mode(app) == NETWORK_BRIDGE;
    return false;
}

static bool is_internal(const Marathon__Container *container)
{
    WIRE_FOREACH (container, private_networks, one)
        if (!one->internal)
            return false;
    return container->n_private_networks > 0;
}

bool private_networks_are_needed(const Marathon__App *app)
{
    return WIRE_GET(app->container, n_private_networks) > 0 || is_backend(app);
}

void private_networks_fit(struct arena *arena, Marathon__App *app)
{
    if (WIRE_GET(app->container, n_private_networks) == 0)
        return;
    if (app->container->port_mappings == NULL)
        app->container->port_mappings = (void *)shape_empty_list;
    if (app->n_networks > 0)
        return;
    WIRE_RESERVE(arena, app, networks, 1);
    WIRE_PUSH(app, networks, WIRE_NEW(arena, Marathon__Network, marathon__network));
    app->networks[0]->mode = TEXT("container/bridge");
}

static void check_network(struct problems *p, const Marathon__PrivateNetwork *network,
                          const struct place *at)
{
    if (!overlay_is_name(network->name))
        problem_add_member(p, at, "name", NAME_RULE);
    if (network->n_aliases > OVERLAY_ITEMS_MAX)
        problem_add_member(p, at, "aliases", "must be at most %d", OVERLAY_ITEMS_MAX);
    WIRE_FOREACH (network, aliases, alias)
        if (!overlay_is_name(alias))
            problem_add(p, PLACE_ITEM(at, "aliases", alias_index), NAME_RULE);
}

void private_networks_check(struct problems *p, const Marathon__App *app, const struct place *at)
{
    const Marathon__Container *container = app->container;
    if (container->is_ingress &&
        (definition_mode(app) != NETWORK_HOST || container->docker != NULL))
        problem_add_member(p, at, "isIngress", "needs the host's network, and no image");
    if (!private_networks_are_needed(app))
        return;
    if (definition_mode(app) != NETWORK_BRIDGE || definition_is_docker(app))
        problem_add_member(p, at, "privateNetworks",
                           "can be used only with the type MESOS and the mode container/bridge");
    if (container->n_private_networks > 0 && !runtime_is_oci(container))
        problem_add_member(p, at, "privateNetworks", "need \"runtime\": \"oci\" beside them");
    if (container->n_private_networks > OVERLAY_NETWORKS_MAX)
        problem_add_member(p, at, "privateNetworks", "must be at most %d", OVERLAY_NETWORKS_MAX);
    WIRE_FOREACH (container, private_networks, one)
        check_network(p, one, PLACE_ITEM(at, "privateNetworks", one_index));
}

static char *make_private_group(struct arena *arena, const Marathon__PrivateNetwork *network,
                                const char *default_alias)
{
    AUTO_BUF struct buf group = BUF_INIT;
    buf_printf(&group, OVERLAY_PRIVATE "%s:", network->name);
    WIRE_FOREACH (network, aliases, alias)
        buf_printf(&group, "%s%s", alias_index > 0 ? "," : "", alias);
    if (network->n_aliases == 0 && overlay_is_name(default_alias))
        buf_puts(&group, default_alias);
    return arena_strdup(arena, group.data);
}

static char *make_backend_group(struct arena *arena, const Marathon__App *app)
{
    AUTO_BUF struct buf ports = BUF_INIT;
    buf_putc(&ports, ',');
    WIRE_FOREACH (app, ingress, route)
        if (route->has_port && strstr(ports.data, arena_printf(arena, ",%d,", route->port)) == NULL)
            buf_printf(&ports, "%d,", route->port);
    return arena_printf(arena, OVERLAY_BACKEND "%.*s", (int)ports.size - 2, ports.data + 1);
}

void private_networks_put(struct arena *arena, const Marathon__App *app, bool has_default_alias,
                          Mesos__V1__NetworkInfo *info)
{
    if (!private_networks_are_needed(app) && !WIRE_GET(app->container, is_ingress))
        return;
    const char *slash = has_default_alias ? strrchr(app->id, '/') : NULL;
    WIRE_RESERVE(arena, info, groups, app->container->n_private_networks + 3);
    WIRE_FOREACH (app->container, private_networks, one)
        WIRE_PUSH(info, groups, make_private_group(arena, one, slash != NULL ? slash + 1 : ""));
    if (is_internal(app->container))
        WIRE_PUSH(info, groups, TEXT(OVERLAY_INTERNAL));
    if (is_backend(app))
        WIRE_PUSH(info, groups, make_backend_group(arena, app));
    if (app->container->is_ingress)
        WIRE_PUSH(info, groups, TEXT(OVERLAY_PROXY));
}
