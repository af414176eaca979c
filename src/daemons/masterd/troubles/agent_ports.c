// SPDX-License-Identifier: Apache-2.0
//
// Tries whether the agents' ports are open to the leader. An agent's own link passes a firewall
// that keeps logs, shells and backups out. One survey starts a few connections, and the next survey
// looks whether they stand.

#include <sys/socket.h>
#include <unistd.h>

#include "base/mem.h"
#include "master/probes.h"
#include "masterd/troubles/shell.h"

void troubles_agent_ports_try(struct master_troubles *t, struct instant now)
{
    struct master *core = t->server->core;
    if (now.mono - t->ports_tried_at < NS_PER_S)
        return;
    t->ports_tried_at = now.mono;
    for (size_t i = 0; i < ARRAY_COUNT(t->port_tries); i++) {
        struct port_try *try = &t->port_tries[i];
        struct sockaddr_in address;
        if (try->agent_id != NULL) {
            socklen_t size = sizeof(address);
            bool is_open = getpeername(try->fd, (struct sockaddr *)&address, &size) == 0;
            master_probes_take_port(core, try->agent_id, is_open);
            close(try->fd);
            mem_free(TAKE_PTR(try->agent_id));
        }
        const char *id = master_probes_next_port(core, &address);
        if (id == NULL ||
            (try->fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)) < 0)
            continue;
        (void)connect(try->fd, (const struct sockaddr *)&address, sizeof(address));
        try->agent_id = mem_strdup(id);
    }
}

void troubles_agent_ports_free(struct master_troubles *t)
{
    for (size_t i = 0; i < ARRAY_COUNT(t->port_tries); i++) {
        if (t->port_tries[i].agent_id != NULL)
            close(t->port_tries[i].fd);
        mem_free(t->port_tries[i].agent_id);
    }
}
