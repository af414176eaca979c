// SPDX-License-Identifier: Apache-2.0
//
// What the files of the master's shell share.

#pragma once

#include "api/members.h"
#include "api/relay.h"
#include "api/timing.h"
#include "api/v1_common.h"
#include "base/list.h"
#include "base/map.h"
#include "base/uuid.h"
#include "master/records.h"
#include "masterd/server.h"

#define MASTER_SERVER_MAGIC 0x6d737276u

// Delivers events to a framework: through the HTTP response to its SUBSCRIBE (scheduler.c), or as
// libprocess messages (drivers.c). Both embed this struct, zeroed apart from `ways`.
struct master_listener {
    struct master_subscriber base;
    const struct master_listener_ways *ways;
};
struct master_listener_ways { // see struct master_ops
    void (*send)(struct master_listener *listener, const Mesos__V1__Scheduler__Event *event);
    size_t (*count_waiting)(const struct master_listener *listener);
    void (*close)(struct master_listener *listener);
};

struct master_drivers;

struct master_server {
    uint32_t magic;
    struct env *env;
    struct replica *replica;
    struct store *store; // the replica's
    struct master *core;
    struct api_router *router;
    struct api_common *common;
    struct http_server *http;
    struct leader_board *board; // leader.c
    struct api_v1 v1;           // the operator API
    struct env_hook turn;       // steps the core and flushes the store at a turn's end
    struct timer timer;         // the core's next deadline
    struct list streams;        // scheduler_stream.link
    struct master_drivers *drivers;
    struct master_old_agents *old_agents;
    struct master_move *move;
    struct list watchers; // of the operator API: watcher.link, the oldest first
    size_t watcher_count, watcher_count_max;
    struct master_ended *ended;     // records ended tasks; or NULL
    size_t usage_report_count;      // being made
    struct master_answers *answers; // being made or sent
    size_t answers_size_max;
    struct api_members *members;
    struct master_access *access;
    struct master_troubles *troubles;
    struct guarded_ports *guarded_ports; // NULL until an agent reports any
    const char *launch_ports;            // NULL: none
    size_t event_stream_size_max;
    int64_t event_stream_timeout_ns;
    uint64_t slow_streams_closed;        // for exceeding that size
    uint64_t answers_cut;                // connections closed for not reading an answer
    struct list links;                   // agent_link.link
    struct list held_frames;             // held_frame.in_server, the oldest first
    struct arena *frame_arena;           // of the frame that is being handled
    struct list writes;                  // pending_write.link
    struct list durable;                 // durable writes that the core has not handled yet
    struct env_hook go_on;               // set while that list is not empty
    const Mesos__V1__MasterInfo *leader; // NULL: none is known
    bool leads;                          // elected; `leader` is ourselves
    bool recovered;                      // the registry was read
    bool failed; // leadership or registry is lost: the program ends with this turn
    struct instant started;
    struct instant elected; // with leads
    struct master_cluster_options identity;
    struct master_identity *keeper;
    struct cluster_claim claim; // once `recovered`
    bool has_noted_cluster;     // in the work_dir
    char *work_dir;             // NULL: none
    char *cluster;
    char *log_dir;
    char *external_log_file;
    char *webui_dir;
    const struct master_page *page;
    struct master_dashboard *dashboard; // state of the page
    struct timing rounds;               // of the allocator
    struct timing round_waits;          // from the turn's start to a round's start
    struct timing writes_took;          // until a batch of the registry was durable
    int64_t unheld;                     // when offers were last allowed; on the listening clock
    int64_t round_began;                // monotonic, ns
    int64_t load_began;
    double load_took_ms;       // negative: the registry is not loaded
    struct map registry_sizes; // key -> bytes of key and value, as uintptr_t
    uint64_t registry_size;
    size_t write_count;   // entries in `writes` and `durable`
    struct relays relays; // requests forwarded to agents
    bool knows_agents;    // agents must log in
};

// Schedules a step of the core at the end of this turn. Call it after every input to the core.
void master_server_touch(struct master_server *server);

// Writes to the registry, as master_ops.apply does. `ctx` is the server.
void master_server_apply(void *ctx, const struct master_item *items, size_t count, uint64_t token);

// Ends a leader beside which masters of Apache Mesos contend, unless it has agents of Meseta. `ctx`
// is the server.
void master_server_yield_to_mesos(void *ctx);

// Returns true on the leader. Otherwise redirects to the leader, or responds 503 if there is none.
bool master_require_leader(struct master_server *server, struct http_request *r);
// The same, and 503 until the registry was read.
bool master_require_recovery(struct master_server *server, struct http_request *r);

// The running or completed framework with this id, or NULL.
static inline struct framework *master_any_framework(const struct master *m, const char *id)
{
    struct framework *f = map_get(&m->frameworks, id);
    return f != NULL ? f : map_get(&m->completed_ids, id);
}

// Tears a framework down for an operator, and responds.
void master_teardown_for(struct master_server *server, struct http_request *r, const char *id);

// scheduler.c
void master_scheduler_free_all(struct master_server *server);
// Checks a call before the core gets it: validates it, compares the client's principal with the
// framework's, and passes the gate for SUBSCRIBE and UPDATE_FRAMEWORK. Responds when it returns
// false.
bool master_scheduler_check(struct master_server *server, struct http_request *r,
                            Mesos__V1__Scheduler__Call *call);
// Passes the call to master_call. Calls that end something are written to the audit log.
int master_scheduler_call(struct master_server *server, struct http_request *r,
                          Mesos__V1__Scheduler__Call *call, const char *stream_id,
                          struct error *err);
void master_make_stream_id(char ret_id[UUID_TEXT_SIZE]);

// drivers.c
void master_drivers_new(struct master_server *server, const struct master_server_options *options);
void master_drivers_free(struct master_server *server);
void master_drivers_put_metrics(const struct master_server *server, struct api_metric_sink *sink);
// "scheduler-1@ip:port"; NULL: the framework speaks HTTP, or is not connected.
const char *master_driver_address(const struct framework *f);
// driver_login.c: for struct api_gate_options
const char *master_driver_principal(void *ctx, const struct http_request *r);

// registry.c
void master_registry_add_members(struct master_server *server); // the routes of a group

// link.c
void master_link_free_all(struct master_server *server);
void master_link_release(void *ctx); // sends the frames that have waited for rows of ended tasks
void master_link_send(void *ctx, struct master_channel *channel,
                      const Meseta__Link__ToAgent *message);
// Sends it to each connected agent of Meseta. They share one copy.
void master_link_send_to_all(struct master_server *server, const void *message, size_t size);
void master_link_close(void *ctx, struct master_channel *channel);

// The endpoints of each file; ctx is the server.
extern const struct api_route master_allocator_routes[], master_driver_login_routes[],
    master_driver_routes[], master_link_routes[], master_maintenance_routes[],
    master_labels_routes[], master_operations_routes[], master_proxy_routes[],
    master_quota_routes[], master_registry_routes[], master_roles_routes[],
    master_scheduler_routes[], master_state_routes[], master_move_routes[],
    master_old_agent_routes[], master_summary_routes[], master_targets_routes[],
    master_tasks_routes[];

// roles.c, metrics.c, v1.c
// Adds the metrics of a role's quota: guarantees, limits and use.
struct role_node;
void master_role_put_metrics(const struct role_node *role, struct api_metric_sink *sink);
// For struct api_common_options; ctx is the server.
void master_metrics_answer(void *ctx, struct http_request *r, enum metrics_form form);
void master_v1_add_routes(struct master_server *server);
// v1_events.c
void master_v1_notice(void *ctx, const struct master_notice *notice);
void master_v1_free_watchers(struct master_server *server);
// Responds to a call that waited for the registry. `waiter` is its http_request.
void master_v1_answer(void *ctx, void *waiter, int status, const char *text);

// ---- telling clients who leads (leader.c) ----
extern const struct api_route master_leader_routes[];
void master_leader_new(struct master_server *server);
void master_leader_free(struct master_server *server);
// Answers the clients that wait, if the leader or the masters have changed.
void master_leader_update(struct master_server *server);
// Names the cluster and the other masters in the response to an agent or scheduler that connects.
void master_leader_add_header(struct master_server *server, struct http_request *r);
// Responds 503 and returns false if the request names another cluster.
bool master_require_own_cluster(struct master_server *server, struct http_request *r);
