// SPDX-License-Identifier: Apache-2.0

#include "cli/app/cli_ports.h"

#include <stdlib.h>
#include <string.h>

enum { SHOWN_MAX = 3 }; // instances; the table of tasks has the others

// `index` is the mapping's place in the task's `ports`. Returns 0 if the task has no such port.
static int64_t find_port(const struct json_tree *task, const struct json_tree *mapping,
                         size_t index)
{
    int64_t wanted = json_tree_integer(mapping, "publishedPort");
    JSON_TREE_FOREACH (json_tree_get(task, "published"), one)
        if (wanted != 0 && json_tree_integer(one, "publishedPort") == wanted)
            return json_tree_integer(one, "port");
    JSON_TREE_FOREACH (json_tree_get(task, "ports"), port)
        if (wanted == 0 && index-- == 0)
            return strtol(port->text, NULL, 10);
    return 0;
}

// Guesses why a node refused the port, by a cluster's defaults. The node reports no reason.
static const char *explain_refusal(long long port)
{
    if (port == 80 || port == 443)
        return "which is for the ingress; give the service a host name, by x-ingress in Compose";
    if (port == 8080)
        return "which is for mesos-marathon; choose another port, such as 8081";
    if (port < 1024 || port > 9999)
        return "which is in use, or not in the node's publishable_ports; try 1024 to 9999";
    return "which was in use or closed; to ask again, deploy without the port, and then with it";
}

// Writes "80 at m1:8081". Returns false if no instance has the port.
static bool describe(const struct json_tree *app, const struct json_tree *mapping, size_t index,
                     struct buf *out)
{
    const char *since = json_tree_text(json_tree_get(app, "versionInfo"), "lastConfigChangeAt");
    long long inner = json_tree_integer(mapping, "containerPort");
    long long wanted = json_tree_integer(mapping, "publishedPort");
    bool is_udp = strcmp(json_tree_text(mapping, "protocol"), "udp") == 0, is_elsewhere = false;
    size_t count = 0;
    buf_printf(out, "%lld%s at ", inner, is_udp ? "/udp" : "");
    JSON_TREE_FOREACH (json_tree_get(app, "tasks"), task) {
        long long port = find_port(task, mapping, index);
        if (port == 0 || strcmp(json_tree_text(task, "version"), since) < 0 || count++ >= SHOWN_MAX)
            continue;
        buf_puts(out, count > 1 ? ", " : "");
        if (json_tree_has(mapping, "hostIp"))
            buf_printf(out, "127.0.0.1:%lld on %s", port, json_tree_text(task, "host"));
        else
            buf_printf(out, "%s:%lld", json_tree_text(task, "host"), port);
        is_elsewhere |= wanted != 0 && port != wanted;
    }
    buf_puts(out, count > SHOWN_MAX ? ", ..." : "");
    if (is_elsewhere)
        buf_printf(out, " (not at %lld, %s)", wanted, explain_refusal(wanted));
    return count > 0 && inner > 0;
}

static void put_all(struct cli *cli, const struct json_tree *app, bool as_fields)
{
    size_t index = 0;
    JSON_TREE_FOREACH (json_tree_get(json_tree_get(app, "container"), "portMappings"), mapping) {
        AUTO_BUF struct buf text = BUF_INIT;
        if (!json_tree_has(mapping, "hostPort") || !describe(app, mapping, index++, &text))
            continue;
        if (as_fields)
            cli_fieldf(cli, "Mapped port", "%s", text.data);
        else
            cli_say(cli, "%s: port %s", json_tree_text(app, "id"), text.data);
    }
}

void cli_put_port_fields(struct cli *cli, const struct json_tree *app)
{
    put_all(cli, app, true);
}

void cli_put_ports(struct cli *cli, const struct json_tree *app)
{
    put_all(cli, app, false);
}
