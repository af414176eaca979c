// SPDX-License-Identifier: Apache-2.0
//
// /labels: the labels that operators give nodes (master/labels.h). A node's name must be exact.
//
//   GET                  {"nodes": {"gpu1": {"labels": [{"key": "rack", "value": "r7"}]}}}
//   POST ?node=NAME      {"labels": [...]} sets labels; a label without a value is removed
//   DELETE ?node=NAME    drops all labels of the node

#include "master/labels.h"

#include <string.h>

#include "api/understood.h"
#include "base/text.h"
#include "masterd/access/shell.h"
#include "masterd/v1.h"
#include "model/node_name.h"
#include "model/trouble.h"
#include "wire/wire.h"

static void list_labels(const struct master *m, struct http_request *r)
{
    const char *node = http_query(r, "node");
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &out);
    json_object_open(&w);
    json_key(&w, "nodes");
    json_object_open(&w);
    MAP_FOREACH (&m->labels, entry) {
        if (node != NULL && strcmp(node, entry->key) != 0)
            continue;
        json_key(&w, entry->key);
        wire_json_put(&w, &((const struct node_labels *)entry->value)->labels->base);
    }
    json_object_close(&w);
    json_object_close(&w);
    api_respond_json(r, &out);
}

// Whether the name is a node's. The node may be off, in maintenance, or still without an agent.
static bool is_node(const struct master_server *server, const char *name)
{
    const struct master *m = server->core;
    bool is_known = map_has(&m->labels, name);
    if (server->access != NULL && server->access->core != NULL)
        is_known = is_known || map_has(access_table(server->access->core, ACCESS_MACHINES), name);
    MAP_FOREACH (&m->agents, entry)
        is_known = is_known || strcmp(master_node_name(entry->value), name) == 0;
    MAP_FOREACH (&m->recovered, entry) {
        const struct recovered_agent *awaited = entry->value;
        is_known = is_known || strcmp(node_name_of_agent(awaited->info), name) == 0;
    }
    MAP_FOREACH (&m->unreachable, entry)
        is_known = is_known || text_is_equal(master_unreachable_name(m, entry->value), name);
    MAP_FOREACH (&m->maintenance->machines, entry) {
        const struct machine *machine = entry->value;
        is_known = is_known || (machine->is_down && text_is_equal(machine->id->hostname, name));
    }
    return is_known;
}

static void change_labels(struct master_server *server, struct http_request *r, const char *node)
{
    size_t size;
    const char *body = http_body(r, &size);
    ProtobufCMessage *changes;
    struct error err;
    if (wire_json_decode(&mesos__v1__labels__descriptor, http_arena(r), body, size, &changes,
                         &err) < 0) {
        http_respond_text(r, 400, "%s", err.text);
        return;
    }
    if (!api_check_members(r, changes->descriptor, body, size))
        return;
    if (!is_node(server, node)) {
        http_respond_text(r, 404, "There is no node '%.255s'", node);
        return;
    }
    int status = master_label_node(server->core, node, (const Mesos__V1__Labels *)changes, r,
                                   env_now(server->env), &err);
    master_v1_finish(server, r, status, &err);
}

static void labels_endpoint(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    const char *node = http_query(r, "node");
    struct error err;
    // Whoever may drain a node decides what runs there already.
    if (!master_require_recovery(server, r) || !api_require_method(r, "GET,POST,DELETE") ||
        !api_pass(r, api_is_get(r) ? ACTION_LOOK : ACTION_DRAIN_AGENT) ||
        !api_require_understood(r, "node"))
        return;
    if (api_is_get(r))
        list_labels(server->core, r);
    else if (node == NULL)
        http_respond_text(r, 400, "Parameter 'node' is missing");
    else if (strcmp(http_method(r), "POST") == 0)
        change_labels(server, r, node);
    else
        master_v1_finish(server, r,
                         master_unlabel_node(server->core, node, r, env_now(server->env), &err),
                         &err);
}

const struct api_route master_labels_routes[] = {
    {"/labels", ACTION_BY_CALL, NULL, labels_endpoint,
     "The labels of nodes; POST with ?node= changes them, and DELETE drops them."},
    {0},
};
