// SPDX-License-Identifier: Apache-2.0
//
// The services core: apps, groups, instances and deployments as a state machine. Its inputs are the
// master's events and users' requests. Its effects are calls to the master, writes and events. It
// makes no system call and reads no clock. src/daemons/marathond is its shell; a test or a
// simulator can drive it the same way.
//
// Invariant: a step's write is durable before any other effect of that step becomes visible. So a
// launch that reached the master is still known after a crash.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/error.h"
#include "base/timer.h"
#include "marathon/definition/times.h"
#include "proto/scheduler.pb-c.h"

struct arena;
struct job_mail;
struct marathon;
struct roster;

struct marathon_item {
    const char *key;
    const void *value; // NULL: delete the key
    size_t size;
};

// A probe of a task: an HTTP request, or just a TCP connection.
struct marathon_probe {
    const char *id; // is passed back to marathon_take_probe
    enum marathon_protocol { MARATHON_HTTP, MARATHON_HTTPS, MARATHON_TCP } protocol;
    const char *host;
    const char *agent_ip; // to try if `host` is a name that cannot be resolved; NULL: none
    uint16_t port;
    const char *path; // for HTTP
    bool is_ipv6;     // use only IPv6
    int64_t timeout_ns;
};

// A POST with a JSON body to an agent, or a GET if `body` is NULL.
struct marathon_agent_request {
    const char *id; // is passed back to marathon_take_agent_answer
    const char *agent_id, *node;
    const char *host;
    uint16_t port;
    const char *path, *body;
};

// No effect may call back into the core.
struct map;
struct marathon_effects {
    // Stores the items atomically. Is called at most once, at the end of a step. The calls, events
    // and answers since the previous step must wait for this write.
    void (*apply)(void *ctx, const struct marathon_item *items, size_t count);
    // Sends a call to the master. The shell fills in the framework's id.
    void (*call)(void *ctx, const Mesos__V1__Scheduler__Call *call);
    // Changes the roles that the framework subscribes with. May be NULL.
    void (*set_roles)(void *ctx, char **roles, size_t count);
    // Probes a task. The shell must call marathon_take_probe, even if there is no response. Probes
    // need not wait for writes.
    void (*probe)(void *ctx, const struct marathon_probe *probe);
    // Asks the master about guarantees and free resources. The shell must call marathon_take_room.
    // If this is NULL, no app makes room for other roles.
    void (*look)(void *ctx);
    // Asks the master for the framework's newest tasks, or with `is_whole` for all and for the
    // agents. The shell must call marathon_take_tasks. If this is NULL, tasks that are newer than
    // the state stay unlisted.
    void (*list_tasks)(void *ctx, bool is_whole);
    // Asks the master which agents take tasks. The shell must call marathon_take_agents. May be
    // NULL.
    void (*list_agents)(void *ctx);
    // Asks the master for all agents (agents/node_list.h). The shell must call
    // marathon_take_nodes. If this is NULL, the core knows only the agents that were offered.
    void (*list_nodes)(void *ctx);
    // Looks up Unix groups. The keys are groups, as "@NAME", and users. The shell must call
    // marathon_take_groups. If this is NULL, no group exists.
    void (*look_up_groups)(void *ctx, const struct map *names);
    // Asks an agent to seal or copy a volume. The shell must call marathon_take_agent_answer, even
    // if there is no response. It need not wait for writes. If this is NULL, no move ends.
    void (*ask_agent)(void *ctx, const struct marathon_agent_request *request);
    // Adds to the environment of a task that is being launched. May be NULL.
    void (*add_variables)(void *ctx, Mesos__V1__Environment *environment, struct arena *arena);
    // Sends mail about a run, after the step's write. NULL: the cluster sends none.
    void (*send_mail)(void *ctx, const struct job_mail *mail);
    // Has the requests repeated whose answers have this key as `awaited`. May be NULL.
    void (*wake)(void *ctx, const char *key);
    // Returns whether anybody listens to events. If not, most events are not built.
    bool (*is_heard)(void *ctx);
    // Publishes one line of JSON to /v2/events and to the subscribed URLs.
    void (*publish)(void *ctx, const char *type, const struct buf *json);
};

struct marathon_options {
    const char *role;            // --mesos_role
    const char *principal;       // the framework's, for reservations; NULL: none
    const char *default_network; // --default_network_name; NULL: none
    const char *env_prefix;      // --env_vars_prefix; NULL: none
    bool has_gpus;               // --enable_features=gpu_resources
    bool prefers_oci;            // --default_runtime=oci
    int32_t port_min, port_max;  // service ports: --local_port_min and --local_port_max
    int64_t launch_timeout_ns;   // from a launch to TASK_STAGING, and from there to TASK_RUNNING
    int64_t decline_ns;          // how long a declined offer stays away
    int64_t reconcile_ns;        // the interval of task reconciliation
    size_t deployments_max;      // at a time
    size_t versions_max;         // kept for each app
    const char *user;            // the framework's, for runs that name none
    int64_t history_age_ns;      // how long ended runs are kept
    uint64_t history_size;       // how many bytes of them
    bool keeps_arrival_order;    // --run_order=arrival
    bool keeps_members_to_queue; // --members_queue_only
    double headroom;             // --headroom: the largest fraction of the cluster; 0: none
    bool lets_jobs_use_queue;    // --job_access=queue
    bool requeues_sbatch_jobs;   // --job_requeue
    const char *owner_limits;    // --owner_limits, which must be valid
    uint64_t app_log_size;       // --app_log_size
    uint64_t auto_mem_limit;     // --auto_mem_limit
    bool serves_names;           // it has --dns_port
    uint64_t seed;
    int64_t trial_ns;       // the default of upgradeStrategy.minReadySeconds
    bool heeds_maintenance; // instances avoid and leave machines with a maintenance window
    int64_t draining_ns;    // from so long before that window
    // Of a secure cluster, else NULL. It is not copied. A change makes a step due.
    const struct roster *roster;
};
// Sets the flags' defaults, but no headroom, requeueing, log rotation or automatic memory limit.
void marathon_options_init(struct marathon_options *options);

// Copies the options, including their strings.
struct marathon *marathon_new(const struct marathon_options *options,
                              const struct marathon_effects *effects, void *ctx);
// Adds a time zone for jobs, from a TZif file. Copies the bytes. Call it before marathon_recover.
// Returns -EBADMSG for an invalid file.
int marathon_add_zone(struct marathon *m, const char *name, const void *bytes, size_t size,
                      struct error *err);
struct marathon *marathon_free(struct marathon *m); // NULL is fine; returns NULL
// Loads the stored state. Call it once, before any other input. Returns -EBADMSG if the state is
// damaged, or from a newer release.
int marathon_recover(struct marathon *m, const struct marathon_item *items, size_t count,
                     struct instant now, struct error *err);

// ---- the master ----
const char *marathon_framework_id(const struct marathon *m); // "": none yet
// Whether that is its framework id, or was until the master removed it.
bool marathon_had_framework(const struct marathon *m, const char *id);
// Returns whether the task is of a submitted run, with the run's Unix user and the login that has
// submitted it. Either is NULL if it is not known, as after the run was forgotten.
bool marathon_find_submitter(const struct marathon *m, const char *task_id, const char **ret_user,
                             const char **ret_login);
const char *marathon_cluster_id(const struct marathon *m); // "": none yet
// Stores the cluster that the service has subscribed in. "" changes nothing.
void marathon_join_cluster(struct marathon *m, const char *cluster_id);
void marathon_take_event(struct marathon *m, const Mesos__V1__Scheduler__Event *event,
                         struct instant now);
void marathon_disconnected(struct marathon *m, struct instant now);
// Takes a probe's result. `status` is 0 if there was no response; `body` then says why. A
// successful TCP connection counts as 200. `type` is the body's content type, or NULL.
void marathon_take_probe(struct marathon *m, const char *id, int status, const char *type,
                         const char *body, struct instant now);
// Takes the result of `ask_agent`. `status` is 0 if there was no response; `body` then says why.
void marathon_take_agent_answer(struct marathon *m, const char *id, int status, const char *body,
                                struct instant now);
// Marks the roles in which the service's own apps wait for resources.
struct room;
void marathon_ask_too(const struct marathon *m, struct room *room);
// Takes the result of `look`, or NULL if that failed. Modifies `room`, but the caller still owns
// it. Returns how many instances were told to make room.
size_t marathon_take_room(struct marathon *m, struct room *room, struct instant now);
// Takes the lists of the master's /tasks and /slaves. `tasks` is NULL if the question has failed,
// and `agents` unless it was for the whole list.
struct json_tree;
void marathon_take_tasks(struct marathon *m, const struct json_tree *tasks,
                         const struct json_tree *agents, struct instant now);
// Takes the result of `list_agents`, or NULL if that failed. Only the room's agents are read.
void marathon_take_agents(struct marathon *m, const struct room *room, struct instant now);
// Takes the result of `list_nodes`, or NULL if that failed. The core frees the list.
struct node_list;
void marathon_take_nodes(struct marathon *m, struct node_list *list, struct instant now);
// Takes the result of `look_up_groups`. It has a member for each name: null if that was not found,
// true for a user, and {USER: whether the group's entry lists her} for a group.
struct json_tree;
void marathon_take_groups(struct marathon *m, const struct json_tree *found, struct instant now);
// After the master has refused a call: the next step sends REVIVE or SUPPRESS, whichever is right.
void marathon_repeat_demand(struct marathon *m);
void marathon_repeat_reconciliation(struct marathon *m, struct instant now);
// Call when the master has removed the framework and its tasks. The next subscription gets a new
// id.
void marathon_forget_framework(struct marathon *m, struct instant now);
// Takes over a framework whose state was lost; the next subscription has its id. Its tasks keep
// running until their apps are defined again. Call it after the current framework was removed.
void marathon_take_over(struct marathon *m, const char *framework_id, struct instant now);
// Stops or allows launches, while the shell looks for such a framework.
void marathon_hold_launches(struct marathon *m, bool is_held);

// Returns the roles that the framework needs, sorted, in the arena.
size_t marathon_roles(const struct marathon *m, struct arena *arena, char ***ret_roles);
// Returns whether it needs the capability GPU_RESOURCES. `set_roles` follows a change.
bool marathon_takes_gpus(const struct marathon *m);

// ---- DNS: names/names.h answers the queries ----
// Turns the names on. `domain` is in lower case. Returns -EINVAL if it and the framework's name
// make no name that has room for those of tasks.
int marathon_begin_names(struct marathon *m, const char *domain, const char *framework,
                         uint32_t ttl, struct error *err);

// ---- subscribers to events ----
// The map's keys are the URLs. A value is the name of the subscription's maker, or "". Both stay
// valid until a subscription changes.
const struct map *marathon_subscribers(const struct marathon *m);
// `maker` is a user's name, or NULL. Subscribing again replaces the maker, if there is one. Returns
// -EINVAL if the URL is too long, and -ENOSPC if there are too many.
int marathon_subscribe(struct marathon *m, const char *url, const char *maker, struct instant now,
                       struct error *err);
void marathon_unsubscribe(struct marathon *m, const char *url, struct instant now);

// ---- time ----
int64_t marathon_next(const struct marathon *m); // when marathon_step is due (monotonic)
void marathon_step(struct marathon *m, struct instant now);

// ---- users ----
// Who asks. docs/admin/users.md says what each may do.
enum marathon_rights {
    MARATHON_ADMIN,     // or a writer, or anybody at a service without logins
    MARATHON_NO_WRITER, // a login of a file; the shell lets only its reads and its runs through
    MARATHON_MEMBER,
    MARATHON_VIEWER,
};

// The running job that sends a request (model/job_access.h).
struct marathon_job {
    uint64_t number;  // of its element; 0: no job sends the request
    bool is_confined; // it may only read and requeue itself
    bool is_of_admin;
};

struct marathon_request {
    const char *method; // "GET"
    const char *path;   // decoded, from "/v2" on
    const char *query;  // not decoded, without the question mark; NULL: none
    const void *body;
    size_t size;
    const char *if_match; // that header; NULL: none
    const char *client;   // its address, for events
    const char *login;    // its user; NULL: none
    enum marathon_rights rights;
    const char *user; // a member's Unix account
    struct marathon_job job;
    bool wants_text;     // the client prefers plain text, which /v2/tasks can give
    bool is_from_python; // by its User-Agent
    bool confirms_runs;  // a run that it submits waits for marathon_confirm_run
    int64_t waited_ns;   // since it got its first provisional answer; 0: it is new
    // The keys are "OWNER/NAME" of the stored secrets that its first answer asked for; else NULL.
    const struct map *secrets;
};

struct marathon_answer {
    int status;
    struct buf body;     // JSON, or nothing
    bool is_text;        // the body is plain text
    char deployment[40]; // for the header Marathon-Deployment-Id; "": none
    char *location;      // the path for the header Location, from mem_alloc; NULL: none
    struct buf changed;  // the ids of the changed apps or tasks, for the audit log
    char *warning;       // the value for the header Warning, from mem_alloc; NULL: none
    const char *allow;   // for the header Allow; NULL: none
    unsigned code;       // of a refusal, from base/codes.h; 0: none
    char *warning_codes; // the value for CODE_WARNINGS_HEADER, from mem_alloc; NULL: none
    bool is_provisional; // nothing was changed, and the same request may fare better in a moment
    uint64_t run;        // the number to give to marathon_confirm_run; 0: none
    // If set, nothing was changed: repeat the request with the `secrets` of this owner, or of all
    // owners for "". It is from mem_alloc.
    char *secrets_owner;
    // If set, nothing was changed, and the client would rather wait: repeat the request after the
    // effect `wake` with this key, or after `wait_ns`. It is from mem_alloc.
    char *awaited;
    int64_t wait_ns;
};
// Handles a request for /v2/apps, /v2/pods, /v2/groups, /v2/tasks, /v2/queue, /v2/deployments or
// the APIs of jobs. Send the answer only after the step's write is durable. The caller frees it.
void marathon_request(struct marathon *m, const struct marathon_request *request,
                      struct marathon_answer *answer, struct instant now);
// Admits a request that `node` sends for a job, with `header` as its JOB_HEADER. Reads the method
// and the path, and sets who asks, with texts in the arena. Returns -EACCES with the reason.
int marathon_admit_job(const struct marathon *m, const char *node, const char *header,
                       struct marathon_request *request, struct arena *arena, struct instant now,
                       struct error *err);
// Returns whether a request should first wait for marathon_take_nodes, and asks for that if need
// be. Only its method and path are read.
bool marathon_awaits_nodes(struct marathon *m, const struct marathon_request *request,
                           struct instant now);
// Lets a submitted run start, or cancels it because its client has got an error after all.
void marathon_confirm_run(struct marathon *m, uint64_t number, bool is_accepted,
                          struct instant now);
// Lists the apps and pods that have a label with that prefix, and where their tasks listen.
void marathon_show_endpoints(const struct marathon *m, const char *prefix,
                             struct marathon_answer *answer);
// Appends what members and viewers get of an event.
void marathon_outline_event(const char *json, size_t size, struct buf *out);
// Iterates over the decoded values of one parameter of a raw query. Start with *at = 0. The values
// are in the arena.
const char *marathon_query_next(struct arena *arena, const char *query, const char *name,
                                size_t *at);
void marathon_answer_free(struct marathon_answer *answer);
// Sets an error response: {"message": "..."}.
void marathon_answer_error(struct marathon_answer *answer, int status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

// ---- numbers, for metrics ----
struct marathon_counts {
    size_t apps, groups, instances, running, waiting, deployments;
    uint64_t launched, ended; // since the start
};
struct marathon_counts marathon_count(const struct marathon *m);
