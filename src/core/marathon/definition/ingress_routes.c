// SPDX-License-Identifier: Apache-2.0

#include "marathon/definition/ingress_routes.h"

#include "marathon/definition/runtime.h"

#define DIGITS "0123456789"
#define SMALL_LETTERS "abcdefghijklmnopqrstuvwxyz"
#define NAME_LETTERS SMALL_LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZ" DIGITS "._-"

enum { ROUTES_MAX = 100, HOST_SIZE_MAX = 253, LABEL_SIZE_MAX = 63, TEXT_SIZE_MAX = 200 };

bool ingress_is_host_name(const char *name)
{
    if (strlen(name) > HOST_SIZE_MAX)
        return false;
    for (const char *label = name;;) {
        size_t size = strspn(label, SMALL_LETTERS DIGITS "-");
        if (size == 0 || size > LABEL_SIZE_MAX || label[0] == '-' || label[size - 1] == '-')
            return false;
        if (label[size] != '.')
            return label[size] == '\0' && strspn(label, DIGITS) < size;
        label += size + 1;
    }
}

const char *ingress_wildcard_domain(const char *host)
{
    return text_starts_with(host, "*.") ? host + 2 : NULL;
}

bool ingress_is_route_host(const char *host)
{
    if (!text_starts_with(host, "*."))
        return ingress_is_host_name(host);
    const char *domain = host + strlen("*.");
    return ingress_is_host_name(domain) && strchr(domain, '.') != NULL &&
           strlen(host) <= HOST_SIZE_MAX;
}

int ingress_route_port_index(const Marathon__App *app, const Marathon__IngressRoute *route)
{
    if (route->redirect != NULL)
        return -1;
    if (!route->has_port)
        return route->port_index;
    WIRE_FOREACH (app->container, port_mappings, one)
        if (one->container_port == route->port && strcmp(one->protocol, "udp") != 0)
            return (int)one_index;
    return -1;
}

const Marathon__IngressRoute *ingress_route_find(const Marathon__App *app, const char *host,
                                                 const char *path)
{
    WIRE_FOREACH (app, ingress, route)
        if (text_is_equal(route->host, host) && text_is_equal(route->path, path))
            return route;
    return NULL;
}

static bool consists_of(const char *text, const char *letters)
{
    size_t size = strspn(text, letters);
    return size > 0 && size <= TEXT_SIZE_MAX && text[size] == '\0';
}

static char *drop_last(struct arena *arena, const char *text, char letter)
{
    size_t size = strlen(text);
    while (size > 1 && text[size - 1] == letter)
        size--;
    return arena_strndup(arena, text, size);
}

static void check_port(struct problems *p, const Marathon__App *app,
                       const Marathon__IngressRoute *route, const struct place *at)
{
    bool is_private = runtime_is_oci(app->container) && definition_mode(app) == NETWORK_BRIDGE;
    if (!route->has_port) {
        if ((size_t)route->port_index >= definition_port_count(app))
            problem_add(p, at, "needs a 'port', or the 'portIndex' of one of the app's ports");
    } else if (route->has_port_index) {
        problem_add(p, at, "must not have both 'port' and 'portIndex'");
    } else if (definition_mode(app) == NETWORK_HOST) {
        problem_add_member(p, at, "port",
                           "is not for the host's network: leave it out, and listen on $PORT0");
    } else if (!is_private && ingress_route_port_index(app, route) < 0) {
        problem_add_member(p, at, "port", "must be a 'containerPort' of the 'portMappings'");
    }
}

// A redirect leads to one of the app's own routes, which does not redirect. So none is a loop.
static void check_redirect(struct problems *p, const Marathon__App *app,
                           const Marathon__IngressRoute *route, const struct place *at)
{
    const Marathon__IngressRoute *target = ingress_route_find(app, route->redirect, route->path);
    if (target == NULL || target->redirect != NULL || !ingress_is_host_name(target->host))
        problem_add_member(p, at, "redirect",
                           "must be the 'host' of another route of this app with the same path, "
                           "which is no wildcard or redirect");
    if (route->has_port || route->has_port_index || route->has_timeout_seconds || route->sticky)
        problem_add(p, at, "redirects, so it takes no port, timeout or 'sticky'");
}

void ingress_routes_check(struct problems *p, Marathon__App *app, const struct place *at)
{
    if (app->n_ingress > ROUTES_MAX) {
        problem_add_member(p, at, "ingress", "must not have more than %d routes", ROUTES_MAX);
        return;
    }
    WIRE_FOREACH (app, ingress, route) {
        route->host = text_lower(drop_last(p->arena, route->host, '.'));
        route->path = drop_last(p->arena, route->path, '/');
        if (route->redirect != NULL)
            route->redirect = text_lower(drop_last(p->arena, route->redirect, '.'));
    }
    WIRE_FOREACH (app, ingress, route) {
        const struct place *item = PLACE_ITEM(at, "ingress", route_index);
        if (!ingress_is_route_host(route->host))
            problem_add_member(p, item, "host",
                               "must be a DNS name in ASCII, such as shop.example.com or "
                               "*.example.com, without a scheme or port");
        if (route->path[0] != '/' || !consists_of(route->path, NAME_LETTERS "/~%:@=+"))
            problem_add_member(p, item, "path", "must be a path such as /api, of at most %d bytes",
                               TEXT_SIZE_MAX);
        if (ingress_route_find(app, route->host, route->path) != route)
            problem_add(p, item, "has the host and path of an earlier route");
        if (route->certificate != NULL && !consists_of(route->certificate, NAME_LETTERS))
            problem_add_member(p, item, "certificate",
                               "must be the name of a secret: mesos secret set NAME < FILE");
        if (route->certificate != NULL && !route->tls)
            problem_add_member(p, item, "certificate", "needs 'tls'");
        if (route->redirect != NULL)
            check_redirect(p, app, route, item);
        else
            check_port(p, app, route, item);
    }
}
