// SPDX-License-Identifier: Apache-2.0
//
// How a service is reached: by its names in private networks, at published ports, and through the
// ingress.

#include <stdlib.h>

#include "base/timer.h"
#include "compose/apps.h"

// ---- private networks ----

static void add_alias(struct compose *c, struct json_tree *aliases, const struct json_tree *at,
                      const char *name)
{
    JSON_TREE_FOREACH (aliases, one)
        if (strcmp(one->text, name) == 0)
            return;
    json_tree_add(aliases, compose_new(c, at, JSON_TREE_TEXT, name));
}

// Returns the names that the service has in all its networks.
static struct json_tree *find_names(const struct translation *t)
{
    struct compose *c = t->c;
    struct json_tree *names = compose_new(c, t->service, JSON_TREE_ARRAY, NULL);
    const char *link_start = arena_printf(c->arena, "%s:", t->service->key);
    compose_add_text(c, names, t->service->key);
    JSON_TREE_FOREACH (t->service, one)
        if (words_have("container_name hostname", one->key))
            add_alias(c, names, one, one->text);
    JSON_TREE_FOREACH (c->enabled, other)
        JSON_TREE_FOREACH (json_tree_get(other, "links"), link)
            if (text_starts_with(link->text, link_start) && names->count < ENTRIES_MAX)
                add_alias(c, names, link, link->text + strlen(link_start));
    return names;
}

static void add_private_networks(const struct translation *t)
{
    struct compose *c = t->c;
    const struct json_tree *names = find_names(t);
    JSON_TREE_FOREACH (json_tree_get(t->service, "networks"), use) {
        const struct json_tree *declared = compose_declared(c, "networks", use->key);
        if (declared->type == JSON_TREE_NULL || compose_is_exhausted(c, use))
            continue;
        struct json_tree *network = compose_add_object(c, t->container, "privateNetworks", use);
        struct json_tree *aliases = compose_copy(c, names);
        JSON_TREE_FOREACH (json_tree_get(use, "aliases"), one)
            add_alias(c, aliases, one, one->text);
        compose_set_copy(c, network, "name", compose_find(declared, "name"));
        compose_set(network, "aliases", aliases);
        compose_set_copy(c, network, "internal", compose_find(declared, "internal"));
        if (compose_find(declared, "driver_opts.encrypted") != NULL)
            REFUSE(c, json_tree_get(declared, "driver_opts"),
                   "private networks are not encrypted. Remove the option, and use TLS");
    }
}

// ---- published ports ----

static void add_port(const struct translation *t, const struct json_tree *port,
                     struct json_tree *mappings)
{
    struct compose *c = t->c;
    struct json_tree *mapping = compose_new(c, port, JSON_TREE_OBJECT, NULL);
    char *end;
    long published = strtol(json_tree_text(port, "published"), &end, 10);
    bool has_routes = json_tree_has(t->app, "ingress");
    if (has_routes && (published == 80 || published == 443)) {
        WARN(c, port, "port %ld is not published, since the ingress serves it%s", published,
             published == 443 ? ". The service gets plain HTTP, so its own redirect to HTTPS "
                                "would loop. In a Caddyfile, write http://NAME"
                              : "");
        return;
    }
    if (has_routes && published != 0)
        WARN(c, port,
             "a published port makes a replica stop before its update, so the site may go down. "
             "It opens only on that replica's node. 'x-ingress' needs no 'ports'");
    if (*end == '-')
        WARN(c, port, "only the first port of the range is tried, on each replica's node");
    else if (*end != '\0')
        MISTAKE(c, port, "'published' must be a port's number");
    compose_set_copy(c, mapping, "containerPort", compose_find(port, "target"));
    compose_set_text(c, mapping, "protocol",
                     strcmp(json_tree_text(port, "protocol"), "udp") == 0 ? "udp" : "tcp");
    if (published != 0)
        compose_set_integer(c, mapping, "publishedPort", published);
    if (words_have("127.0.0.1 ::1", json_tree_text(port, "host_ip"))) {
        compose_set_text(c, mapping, "hostIp", "127.0.0.1");
        WARN(c, port,
             "all users of the service's node reach its 127.0.0.1. `mesos app port-forward` needs "
             "no 'ports', and admits only you");
    }
    JSON_TREE_FOREACH (mappings, other)
        if (json_tree_is_equal(other, mapping))
            return; // it was given for IPv4 and for IPv6
    json_tree_add(mappings, mapping);
}

// ---- the ingress ----

// `*only` is 0 at first, and -1 once two ports differ.
static void count_port(int64_t *only, int64_t port)
{
    *only = *only == 0 || *only == port ? port : -1;
}

// Returns the port that is published as 80, or else the service's only TCP port, 80 if it names
// none, or -1 if it names several.
static int64_t find_http_port(const struct json_tree *service)
{
    int64_t only = 0;
    JSON_TREE_FOREACH (json_tree_get(service, "ports"), one)
        if (strcmp(json_tree_text(one, "published"), "80") == 0)
            return json_tree_integer(one, "target");
    JSON_TREE_FOREACH (json_tree_get(service, "expose"), one)
        if (!text_ends_with(one->text, "/udp"))
            count_port(&only, strchr(one->text, '-') != NULL ? -1 : strtol(one->text, NULL, 10));
    JSON_TREE_FOREACH (json_tree_get(service, "ports"), one)
        if (strcmp(json_tree_text(one, "protocol"), "tcp") == 0)
            count_port(&only, json_tree_integer(one, "target"));
    return only != 0 ? only : 80;
}

// Replaces the route's `timeout` by whole seconds, rounded up.
static void convert_timeout(struct compose *c, struct json_tree *route)
{
    int64_t ns;
    if (json_tree_has(route, "timeout") &&
        compose_parse_duration(json_tree_text(route, "timeout"), &ns))
        compose_set_integer(c, route, "timeoutSeconds", ns / NS_PER_S + (ns % NS_PER_S > 0));
    json_tree_remove(route, "timeout");
}

static void add_routes(const struct translation *t)
{
    int64_t port = find_http_port(t->service);
    JSON_TREE_FOREACH (json_tree_get(t->service, "x-ingress"), given) {
        struct json_tree *route = compose_copy(t->c, given);
        bool lacks_port = !json_tree_has(route, "port") && !json_tree_has(route, "redirect");
        convert_timeout(t->c, route);
        if (!json_tree_has(route, "host")) {
            WARN(t->c, route, "'x-ingress' has no effect without a host name");
        } else if (lacks_port && port < 0) {
            REFUSE(t->c, route,
                   "the service has several ports. Name its HTTP port, as in 'x-ingress: %s:8080'",
                   json_tree_text(route, "host"));
        } else {
            if (lacks_port)
                compose_set_integer(t->c, route, "port", port);
            json_tree_add(compose_member(t->c, t->app, "ingress", JSON_TREE_ARRAY), route);
        }
    }
}

void compose_add_network(const struct translation *t)
{
    struct json_tree *mappings =
        compose_member(t->c, t->container, "portMappings", JSON_TREE_ARRAY);
    compose_set_text(t->c, compose_add_object(t->c, t->app, "networks", t->app), "mode",
                     "container/bridge");
    add_private_networks(t);
    add_routes(t);
    JSON_TREE_FOREACH (json_tree_get(t->service, "ports"), port)
        add_port(t, port, mappings);
    if (json_tree_has(t->service, "links") && json_tree_has(t->service, "network_mode"))
        REFUSE(t->c, json_tree_get(t->service, "links"),
               "'links' need a private network. Remove 'network_mode'");
}
