// SPDX-License-Identifier: Apache-2.0
//
// Agents of Apache Mesos: their connections (old_agents.c), and calling them back (recall.c).

#pragma once

#include "libprocess/address.h"
#include "masterd/internal.h"

struct master_old_agents {
    struct map by_address; // "slave(1)@ip:port" -> struct old_agent
    struct map refused;    // the same -> struct master_refusal, until it is admitted
    struct map recalls;    // agent id -> struct recall, as in the registry
};

struct master_refusal {
    char *hostname;
    char *reason;
    uint64_t count;
    int64_t last_ns; // monotonic
};

// old_agents.c
void master_old_agents_free(struct master_server *server);
// For struct master_ops, if the channel `is_mesos`.
void master_old_agent_send(struct master_channel *channel, const Meseta__Link__ToAgent *message);
void master_old_agent_close(struct master_channel *channel);

// recall.c
// Takes the addresses from a registry that the core has just loaded, and calls those agents back.
void master_recall_load(struct master_server *server, const struct master_item *items,
                        size_t count);
// Stores that the agent is one of Apache Mesos, and stops calling it back.
void master_recall_note(struct master_server *server, const char *id,
                        const struct libprocess_address *address);
// The agent is removed, or is one of Meseta. An unknown id is fine.
void master_recall_forget(struct master_server *server, const char *id);
// Asks a noted agent to register again, a few times.
void master_recall_begin(struct master_server *server, const char *id);
// Asks once whoever listens there. `host` is an IP address or a host name.
void master_recall_send(struct master_server *server, const char *name, const char *host,
                        uint16_t port);
void master_recall_free(struct master_server *server);
