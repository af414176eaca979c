// SPDX-License-Identifier: Apache-2.0
//
// A world around the services core for its tests: a master with agents that offers, starts and ends
// tasks; a store that remembers; a clock that is moved by hand. What the core asks for is done once
// its writes are stored, as by the real shell, and a crash loses what was not.

#pragma once

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/arena.h"
#include "base/map.h"
#include "base/mem.h"
#include "marathon/agents/room.h"
#include "marathon/marathon.h"
#include "model/resources.h"
#include "wire/json_tree.h"

enum { WORLD_AGENTS_MAX = 8, WORLD_TASKS_MAX = 20000, WORLD_PROBES_MAX = 1000 };

struct world_task {
    char *id;
    char *app;      // "web.shop", by its name; a pod's container has its own
    unsigned group; // of a pod's instance; 0: none
    unsigned agent;
    Mesos__V1__TaskInfo *info;
    Mesos__V1__TaskState state;
    bool is_killed;   // the core asked for it
    int64_t grace_ns; // that came with it; 0: none
    bool is_over;
    bool is_end_known;         // the core has acknowledged it
    const char *message;       // of its last update; NULL: none
    unsigned cause;            // likewise, of base/codes.h; 0: none
    int reason;                // likewise; 0: none
    float cpu_seconds, mem_mb; // that it has used; 0: not measured
    const char *order;         // the last message to its executor; NULL: none
    const char *digest;        // of its image, which its agent reports; NULL: none
    const char *image_volumes; // likewise
    bool has_image_check;      // likewise
    bool is_sick;              // never healthy, by its executor
    const char *bad_path;      // health checks of the service fail there; "" stands for TCP
};

// A question that waits for its answer.
struct world_probe {
    char id[128];
    int status;
};

struct world_agent {
    char name[32];          // its id, and its host. "a0@h" is on the host h, and has an address
    struct resources *left; // with what is reserved, and volumes
    const char *role;       // that it was offered to last
    bool is_offered;
    bool is_away;
    bool is_gone;      // by an operator
    bool is_forgotten; // the master does not know its tasks
    bool is_inactive;  // disconnected or deactivated: it has no offers, and its tasks seem to run
    bool is_full, is_disconnected; // why it is inactive, by the master's list
    char *operation_id; // of its last operation, whose status a new subscriber gets again
    bool is_frozen;     // it confirms no operation
    bool has_gpus;
    bool is_deactivated;                 // the master's list says so; it has no offers
    const char *attributes;              // like "gpu_type:a100;rack:2"; NULL: none
    struct resources *foreign;           // what world_use has taken
    int64_t window_start, window_length; // of its maintenance, in ns; a length of 0: none
};

struct world {
    struct marathon *core;
    struct marathon_options options;
    struct instant now;
    double status_time_s; // the timestamp of status updates; 0: they have none
    bool lacks_leases;    // as with a single master
    struct arena *arena;
    struct map stored;      // key -> text
    struct map unstored;    // likewise, of the last step; "" stands for a key that goes
    struct buf calls[1024]; // packed, until the writes are stored
    size_t call_count;
    struct world_agent agents[WORLD_AGENTS_MAX];
    size_t agent_count;
    const char *resources; // that each of them has
    struct world_task *tasks;
    size_t task_count;
    size_t refused_ids; // launches with the id of a task that still runs
    char **roles;       // that the core is subscribed with; offers are for one after another
    size_t role_count, next_role;
    struct map refused; // "a0/role": declined, and nothing came to it since
    bool loses_calls;   // what the core asks for does not arrive
    bool tells_health;  // answers to a reconciliation say that the task is healthy
    // As a real master: an end is told until it is acknowledged, and answers have their reason.
    bool is_exact;
    bool is_answering; // a reconciliation
    const char *login; // of requests; NULL: none
    bool is_writer;    // that user is one of --http_writers
    unsigned group_count;
    bool wants_offers;
    bool is_connected;
    bool has_racks;         // each agent has its name as the attribute "rack"
    bool holds_tasks;       // launched ones do not start
    int probe_status;       // what tasks answer to readiness checks, and when they are measured
    const char *probe_body; // likewise
    struct world_probe probes[WORLD_PROBES_MAX];
    size_t probe_count;
    size_t probes_asked; // health checks
    bool ends_slowly;    // tasks end only when a grace period comes with the kill
    bool ignores_kills;  // tasks end only when the test ends them
    bool is_asked;       // what is promised to roles
    bool is_cut_off;     // no health check of the service gets an answer
    bool lists_agents;   // the core can ask for the active agents, after its next start
    bool owes_agents;    // it has asked
    bool owes_nodes;     // the core has asked for all agents; a turn answers
    bool hides_nodes;    // the master refuses that
    bool has_old_master; // it counts the service's own tasks there, and lists no lost agent
    bool shares_gpus;    // the master offers agents with GPUs to every framework
    bool takes_gpus;     // the core has told it of the capability GPU_RESOURCES
    size_t node_lists;   // how often the core has asked
    size_t role_claims;  // what the master answers
    struct room_role claims[4];
    size_t events;
    char last_event[64];
    void (*on_event)(struct world *w, const struct json_tree *event); // may be NULL
    void (*on_mail)(void *w, const struct job_mail *mail); // `send_mail` of the next core
    void (*on_list)(void *w, bool is_whole); // `list_tasks` of the next core; may be NULL
    void (*on_ask_agent)(void *w, const struct marathon_agent_request *request); // likewise
    struct marathon_answer answer; // of the last request
    struct json_tree *json;        // its body
};

// Agents have 4 cpus, 4096 MB and 100 ports each; "a0", "a1" ...
void world_open(struct world *w, size_t agents);
// The same with such agents, for a service of that role.
void world_open_as(struct world *w, size_t agents, const char *role, const char *resources);
void world_close(struct world *w);
// So many turns, 100 ms apart: the core steps, the master answers, tasks start and end.
void world_turn(struct world *w, unsigned count);
void world_store(struct world *w);                // the core steps, and that is all
void world_pass(struct world *w, double seconds); // likewise
// The core goes, with what it had not stored, and comes back.
void world_crash(struct world *w);
void world_connect(struct world *w); // after marathon_disconnected
// The master removes the framework, and the service subscribes anew. Tasks of agents that are away
// run on.
void world_tear_down(struct world *w);

// Returns the status; w->json is the body.
int world_ask(struct world *w, const char *method, const char *path, const char *body);
const struct json_tree *world_get(struct world *w, const char *path); // must be 200

// Whether nothing is reserved on any agent, but for tasks that run.
bool world_is_free(const struct world *w);

// Somebody else has so much of an agent, or gives it back.
void world_use(struct world *w, unsigned agent, const char *resources, bool is_given_back);

// Tasks that run, or have been launched, of the app "/shop/web" (NULL: of all).
size_t world_count(const struct world *w, const char *app);
struct world_task *world_task(struct world *w, const char *app, size_t index); // of those
const char *world_variable(const struct world_task *task, const char *name);   // NULL: it has none
void world_end_task(struct world *w, struct world_task *task, Mesos__V1__TaskState state);
// Only sends the update. The task keeps its resources.
void world_send_state(struct world *w, const struct world_task *task, Mesos__V1__TaskState state);
void world_lose_agent(struct world *w, unsigned agent);   // TASK_UNREACHABLE
void world_return_agent(struct world *w, unsigned agent); // its tasks run on
// It was made to forget its id: its tasks are over, and what is reserved on it stays.
void world_rename_agent(struct world *w, unsigned agent);
void world_set_health(struct world *w, struct world_task *task, bool is_healthy);
// Gives the agent a maintenance window that begins in so many seconds. A length of 0 cancels it.
void world_set_window(struct world *w, unsigned agent, int64_t in_s, int64_t length_s);
// An agent that was not there before.
void world_add_agent(struct world *w);
// The same with other resources than the world's, and with attributes, which may be NULL.
void world_add_agent_as(struct world *w, const char *resources, const char *attributes);
