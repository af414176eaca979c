// SPDX-License-Identifier: Apache-2.0
//
// Translates between the messages of an agent of Apache Mesos and those of the agent link
// (proto/link.proto). src/daemons/masterd/move/old_agents.c keeps the state.

#pragma once

#include "base/arena.h"
#include "base/uuid.h"
#include "libprocess/message.h"
#include "proto/link.pb-c.h"

// What an agent has said.
struct libprocess_report {
    Meseta__Link__ToMaster *message; // NULL: an UpdateSlaveMessage without revocable resources
    const char *agent_id;            // NULL if the message names none
    // Of a registration:
    const Mesos__V1__AgentInfo *info;
    uint8_t version[UUID_SIZE]; // of its resources; each start of the agent draws a new one
    const char *refusal;        // why this agent cannot be served, or NULL
    // Of an UpdateSlaveMessage:
    bool is_update;
    bool has_providers; // resource providers with resources
    Mesos__V1__Operation **operations;
    size_t operation_count;
};

// Reads the message `name` of the agent at `pid`. All of the report lives in the arena.
// -ENOENT: no agent sends such a message.
int libprocess_read_report(const char *name, const char *pid, struct arena *arena, const void *data,
                           size_t size, struct libprocess_report *ret_report, struct error *err);

// Gives an AgentInfo of Apache Mesos the form in which our agents send theirs. Invalid resources
// stay as they are.
void libprocess_upgrade_agent_info(Mesos__V1__AgentInfo *info, struct arena *arena);

// What the messages to an agent need beyond those of the link.
struct libprocess_agent {
    struct libprocess_route route;
    const char *id; // NULL until it is admitted
    uint8_t version[UUID_SIZE];
    int64_t ping_timeout_total_ns;
};

// Appends the request for a message; nothing for REFUSED.
void libprocess_put_order(const struct libprocess_agent *agent,
                          const Meseta__Link__ToAgent *message, struct buf *out);
// Appends a ping. Without `is_connected`, it makes a registered agent register again.
void libprocess_put_ping(const struct libprocess_route *route, bool is_connected, struct buf *out);
