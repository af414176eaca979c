// SPDX-License-Identifier: Apache-2.0
//
// GET /metrics/targets: the agents, in the format of Prometheus' HTTP service discovery. An agent
// that is away stays listed, so that Prometheus reports it as down.

#include <string.h>

#include "api/rope.h"
#include "base/mem.h"
#include "master/labels.h"
#include "masterd/access/shell.h"
#include "masterd/views/answers.h"
#include "model/node_name.h"

enum { UNREACHABLE_MAX = 1000 }; // they are written in one piece, so only the latest are listed

struct targets {
    const struct master_server *server;
    struct rope out;
};

static void *begin_targets(struct master_server *server, const char *parameter)
{
    (void)parameter;
    struct targets *t = mem_zalloc(sizeof(*t));
    t->server = server;
    return t;
}

// `place` is the agent's pid, or HOST:PORT. In a secure cluster the host is the address with which
// the node has joined, since its certificate has that address. A removed node is left out.
static void put_target(struct targets *t, const char *node, bool has_joined, const char *place)
{
    const char *at = strchr(place, '@'), *port = strrchr(place, ':');
    const struct access *access = t->server->access->core;
    const Meseta__Access__Machine *machine =
        has_joined ? map_get(access_table(access, ACCESS_MACHINES), node) : NULL;
    if (port == NULL || (has_joined && machine == NULL))
        return;
    const char *host = machine != NULL ? machine->hosts[0] : NULL;
    AUTO_FREE char *target =
        host != NULL ? mem_printf(strchr(host, ':') != NULL ? "[%s]%s" : "%s%s", host, port)
                     : mem_strdup(at != NULL ? at + 1 : place);
    struct json_writer w = rope_put_begin(&t->out);
    json_object_open(&w);
    json_key(&w, "targets");
    json_array_open(&w);
    json_string(&w, target);
    json_array_close(&w);
    json_key(&w, "labels");
    json_object_open(&w);
    json_key_string(&w, "mesos_daemon", "agent");
    json_key_string(&w, "node", node);
    json_object_close(&w);
    json_object_close(&w);
    rope_put_end(&t->out);
}

static void put_agent(struct targets *t, const Mesos__V1__AgentInfo *info, const char *place)
{
    bool has_joined = node_name_find(info->attributes, info->n_attributes) != NULL;
    put_target(t, node_name_of_agent(info), has_joined, place);
}

static void visit_targets(void *made, enum master_record kind, void *record)
{
    if (kind == RECORD_AGENT) {
        const struct agent *a = record;
        put_agent(made, a->info, a->pid);
        return;
    }
    const Mesos__V1__AgentInfo *info = ((const struct recovered_agent *)record)->info;
    AUTO_FREE char *place = mem_printf("%s:%d", info->hostname, (int)info->port);
    put_agent(made, info, place);
}

static struct http_blob *finish_targets(void *made)
{
    struct targets *t = made;
    const struct master *m = t->server->core;
    size_t left = m->unreachable.count;
    MAP_FOREACH (&m->unreachable, entry) {
        const struct unreachable_agent *u = entry->value;
        if (left-- <= UNREACHABLE_MAX && u->address != NULL)
            put_target(t, master_unreachable_name(m, u), map_has(&m->agent_owners, u->id),
                       u->address);
    }
    rope_wrap(&t->out, "[", "]");
    return rope_take(&t->out);
}

static void free_targets(void *made)
{
    rope_free(&((struct targets *)made)->out);
    mem_free(made);
}

static const struct answer_kind targets_kind = {
    .records = 1u << RECORD_AGENT | 1u << RECORD_RECOVERED_AGENT,
    .begin = begin_targets,
    .visit = visit_targets,
    .finish = finish_targets,
    .free = free_targets,
};

// Prometheus keeps its targets after an error, and would drop them after an empty list.
static void list_targets(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    if (master_require_recovery(server, r))
        master_answers_respond(server, r, &targets_kind, "");
}

const struct api_route master_targets_routes[] = {
    {"/metrics/targets", ACTION_LOOK, "GET", list_targets,
     "The agents, for Prometheus' http_sd_configs."},
    {0},
};
