// SPDX-License-Identifier: Apache-2.0

#include "masterd/views/scheduled_nodes.h"

#include "base/mem.h"
#include "master/labels.h"
#include "masterd/access/secure.h"
#include "wire/wire.h"

// Returns the node's name for a machine without an agent.
static const char *find_name(const struct master_server *server, const Mesos__V1__MachineID *id)
{
    const char *name = master_access_name_machine(server, id);
    if (name != NULL)
        return name;
    return id->hostname != NULL && id->hostname[0] != '\0' ? id->hostname : id->ip;
}

static void put_node(struct json_writer *w, const struct master *m, const struct machine *machine,
                     const char *name)
{
    const struct node_labels *stored = map_get(&m->labels, name);
    json_object_open(w);
    json_key_string(w, "name", name);
    if (machine->id->hostname != NULL)
        json_key_string(w, "hostname", machine->id->hostname);
    if (machine->id->ip != NULL)
        json_key_string(w, "ip", machine->id->ip);
    json_key(w, "labels");
    json_object_open(w);
    for (size_t i = 0; stored != NULL && i < stored->labels->n_labels; i++) {
        const Mesos__V1__Label *label = stored->labels->labels[i];
        if (label->value != NULL)
            json_key_string(w, label->key, label->value);
    }
    json_object_close(w);
    json_key(w, "unavailability");
    wire_json_put(w, &machine->unavailability->base);
    json_object_close(w);
}

static void put_nodes(struct json_writer *w, const struct master_server *server, bool is_only_down)
{
    const struct master *m = server->core;
    const struct map *machines = &m->maintenance->machines;
    AUTO_FREE const char **names = mem_calloc(machines->count, sizeof(*names));
    if (!is_only_down) {
        MAP_FOREACH (&m->agents, entry) {
            const struct machine *machine = master_agent_machine(entry->value);
            if (machine != NULL)
                names[machine->number] = master_node_name(entry->value);
        }
    }
    MAP_FOREACH (machines, entry) {
        const struct machine *machine = entry->value;
        const char *name = names[machine->number];
        if (machine->is_down || !is_only_down)
            put_node(w, m, machine, name != NULL ? name : find_name(server, machine->id));
    }
}

void master_put_scheduled_nodes(struct json_writer *w, const struct master_server *server,
                                const struct principal *who, bool is_only_down)
{
    json_array_open(w);
    if (server->core->maintenance->machines.count > 0 &&
        principal_sees(who, ACTION_GET_MAINTENANCE_STATUS, NULL))
        put_nodes(w, server, is_only_down);
    json_array_close(w);
}
