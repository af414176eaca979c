// SPDX-License-Identifier: Apache-2.0

#pragma once

#include <string.h>

#include "base/map.h"
#include "cli/status/roll_call.h"

typedef Mesos__V1__Master__Response__GetAgents__Agent agent_record;

enum weight { WEIGHT_NOTE, WEIGHT_UNKNOWN, WEIGHT_NO };

struct inquiry {
    const struct roll_call *roll;
    struct cli *cli;
    struct map hosts;      // the machines' names and addresses
    struct map stopping;   // id -> agent_record, of the machines' agents
    struct map serving;    // likewise, of the agents that are connected and in service
    agent_record **agents; // all; ends with NULL
    const Mesos__V1__MasterInfo *leader; // NULL: not known
    const char *service_id;              // the framework whose tasks the service has told; or NULL
    struct map told;                     // agent id -> its json_tree in the service's answer
    struct map apps;                     // id -> struct app_stake
    bool has_other_work;                 // than apps, or may have: a drain would end it
    struct json_tree *findings;
    enum weight worst;
};

static inline const struct json_tree *troubles_of(const struct daemon *daemon)
{
    static const struct json_tree none = {.type = JSON_TREE_ARRAY};
    return daemon->troubles != NULL ? json_tree_get(daemon->troubles, "troubles") : &none;
}

static inline bool trouble_has(const struct json_tree *trouble, const char *key, const char *value)
{
    return strcmp(json_tree_text(trouble, key), value) == 0;
}

// ---- may_stop.c ----
// Adds a finding. `command` may be NULL.
__attribute__((format(printf, 5, 6))) void inquiry_find(struct inquiry *q, enum weight weight,
                                                        const char *kind, const char *command,
                                                        const char *format, ...);
// Adds a finding of work that would be lost, with the advice to let the agent become empty.
// `more` follows that advice.
void inquiry_find_loss(struct inquiry *q, const char *kind, const char *agent_id, const char *loss,
                       const char *more);
// Returns `mesos node VERB ID`, ready to paste.
const char *inquiry_command(const struct inquiry *q, const char *verb, const char *agent_id);

// ---- inquiry_machines.c ----
int inquiry_add_machine(struct inquiry *q, const char *word, struct error *err);
// Fills `stopping` and `serving`, once all machines are added.
void inquiry_sort_agents(struct inquiry *q);
void inquiry_drop_silent_agents(struct inquiry *q); // from `serving`
bool inquiry_is_stopping(const struct inquiry *q, const char *host);
bool inquiry_stops_daemon(const struct inquiry *q, const struct daemon *daemon);
// Returns NULL if that is no "host:port".
const char *inquiry_host_of(const struct inquiry *q, const char *name);
// Returns the hosts of ZooKeeper's servers, and then NULL. Without ZooKeeper there are none.
const char **inquiry_zookeepers(const struct inquiry *q);
bool agent_is_out(const agent_record *agent); // deactivated or drained

// ---- inquiry_quorums.c ----
void inquiry_check_quorums(struct inquiry *q);

// ---- inquiry_service.c ----
void inquiry_ask_service(struct inquiry *q);
void inquiry_check_jobs(struct inquiry *q);
// Call it last: a drain is printed only if it would end nothing.
void inquiry_check_apps(struct inquiry *q);

// ---- inquiry_tasks.c ----
// Call it after inquiry_ask_service().
int inquiry_check_tasks(struct inquiry *q, struct error *err);
