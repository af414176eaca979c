// SPDX-License-Identifier: Apache-2.0
//
// The agent's shell: the core on the loop, with its HTTP APIs, its link to the master and its
// containers. Its parts are agent_*.c; this header is what the program and these parts share.

#pragma once

#include <sys/statvfs.h>

#include "agent/agent.h"
#include "agent/state.h"
#include "agentd/flags.h"
#include "api/api.h"
#include "container/containerizer.h"
#include "env/env.h"
#include "net/http.h"
#include "wire/json.h"

struct agent_credential;
struct agent_drivers;
struct agent_effects;
struct agent_images;
struct agent_leftovers;
struct agent_link;
struct agent_readiness;
struct api_v1;
struct store;

struct agent_daemon {
    uint32_t magic;
    struct env *env;
    const struct agent_flags *flags;
    uint64_t slow_streams_closed; // of executors, since they did not read
    struct agent *agent;
    struct containerizer *containerizer;
    struct http_server *server;
    struct http_server *local_server; // on a domain socket, for executors; NULL: none
    const char *domain_socket;        // its path
    struct api_router *router;
    struct token_key tokens; // of executors; `data` NULL: they get none
    struct api_common *common;
    struct agent_link *link;
    struct env_reload credential_reload; // of --credential
    struct agent_credential *credential; // while it is being read
    struct arena *arena;                 // texts below
    const char *work_dir;                // absolute
    const char *launcher_dir;
    const char *runtime_dir;
    bool is_address_known;
    const char *local_ip;           // of the link to the master, where no flag says the address
    struct env_lookup *name_lookup; // while its name is asked for
    struct env_hook hook;           // at the turn's end: timers, a new agent id
    struct timer core_timer;        // the core's next deadline
    struct timer disk_timer;
    char *attached_id;          // agent id whose sandboxes are in /files
    uint64_t trash_mark;        // in the names of what this process has moved away
    uint64_t trash_count;       // paths moved away so far
    struct list removals;       // of sandboxes (sandbox.c)
    struct map volume_removals; // path -> struct volume_removal (volumes.c)
    struct map volume_makings;  // path -> struct volume_making, of one message of the master
    struct list held;           // messages of the master (held.c)
    struct timer held_timer;    // they wait no longer
    bool is_stopping;
    bool is_leaving; // stops without a word, and leaves the executors that outlive it
    struct store *store;
    struct agent_effects *effects;
    struct agent_drivers *drivers;
    const struct api_v1 *v1; // the operator API
    struct map v1_waiters;   // container id -> struct agent_v1_waiters
    struct map v1_inputs;    // container id -> the one request that speaks to it
    struct agent_oversubscription *oversubscription;
    struct agent_readiness *readiness;
    struct agent_images *images;
    struct agent_leftovers *leftovers; // while they are handed to the core
};

// ---- oversubscribe.c ----
int agent_oversubscribe_new(struct agent_daemon *daemon, struct error *err);
void agent_oversubscribe_free(struct agent_daemon *daemon);

// ---- daemon.c ----
int agent_daemon_new(struct env *env, const struct agent_flags *flags,
                     struct agent_daemon **ret_daemon, struct error *err);
// env_free is to follow, before the loop turns again: threads may hold results for us.
struct agent_daemon *agent_daemon_free(struct agent_daemon *daemon);
// SIGUSR1: unregisters, shuts the executors down, then stops the loop. A second time: no more grace
// for executors.
void agent_daemon_shutdown(struct agent_daemon *daemon, const char *message);
// SIGTERM: stops the loop. Executors of frameworks that checkpoint go on, and are found again by
// the next agent with this --work_dir; others are destroyed.
void agent_daemon_leave(struct agent_daemon *daemon, const char *message);
// To be called by whoever entered the core.
void agent_daemon_touch(struct agent_daemon *daemon);

// ---- setup.c: what is known before the core is made, in the daemon's arena ----
int agent_setup_info(struct agent_daemon *daemon, uint16_t port, Mesos__V1__AgentInfo **ret_info,
                     struct error *err);
// --ip or what takes its place; NULL while it is not known.
const char *agent_setup_ip(const struct agent_flags *flags);
// Executors' environment before the core adds to it.
int agent_setup_environment(struct agent_daemon *daemon, const char *hostname,
                            char ***ret_environment, struct error *err);

// ---- domain_socket.c ----
// Does nothing without --http_executor_domain_sockets.
int agent_domain_socket_open(struct agent_daemon *daemon, const struct http_options *options,
                             struct error *err);

// ---- images.c ----
void agent_images_new(struct agent_daemon *daemon);
void agent_images_start(struct agent_daemon *daemon);
void agent_images_free(struct agent_daemon *daemon);
void agent_images_add_routes(struct agent_daemon *daemon);
void agent_images_pulled(void *ctx, int64_t took_ns);
void agent_images_put_metrics(struct agent_daemon *daemon, struct api_metric_sink *sink);

// ---- disk.c ----
struct agent_disk {
    int error; // errno, or 0
    struct statvfs fs;
};
// Looks at the disk that `path` is on; `tell` comes from the loop, or never if the disk hangs.
void agent_disk_look(struct agent_daemon *daemon, enum env_pool pool, const char *path,
                     void (*tell)(struct agent_daemon *daemon, const struct agent_disk *disk));

// ---- sandbox.c ----
// Before a new one is made: what was asked to be removed of the folders around it stays.
void agent_sandbox_keep(struct agent_daemon *daemon, const char *sandbox);
int agent_sandbox_remove(void *ctx, const char *path); // as the core asks
// The same after containerizer_remove. `tell` comes from the loop when it is out of the way, or was
// not there; `err` is NULL, or why it stays.
typedef void agent_sandbox_moved_fn(void *ctx, bool was_there, const struct error *err);
void agent_sandbox_remove_container(struct agent_daemon *daemon, const char *sandbox,
                                    const char *container_id, agent_sandbox_moved_fn *tell,
                                    void *ctx);
// A path for what is to be discarded; the caller frees it. Its folder may be missing. The second
// `place`, 1, is for what lies on another file system. Then, when something is there:
char *agent_sandbox_name_trash(struct agent_daemon *daemon, size_t place);
void agent_sandbox_discard(struct agent_daemon *daemon, const char *trash);
// What an agent that ended before could not remove any more.
void agent_sandbox_sweep(struct agent_daemon *daemon);
void agent_sandbox_attach(struct agent_daemon *daemon, const char *agent_id);
// Rows of /files/debug: api_common_options.put_files.
void agent_sandbox_put_all(void *ctx, struct json_writer *w);

// ---- tokens.c ----
// The key, if there is to be one.
int agent_tokens_begin(struct agent_daemon *daemon, struct error *err);
// Adds the token to the environment of an executor's container.
void agent_tokens_add(const struct agent_daemon *daemon, struct container_spec *spec);

// ---- credential.c ----
int agent_credential_begin(struct agent_daemon *daemon, struct error *err);
void agent_credential_end(struct agent_daemon *daemon);

// ---- authorize.c ----
// Of struct api_common_options.
const char *agent_sandbox_user(void *ctx, struct arena *arena, const char *path);
// What somebody may see, by the ACLs: of frameworks, executors and tasks those of some users.
bool agent_sees_framework(const struct principal *who, const struct agent_framework *framework);
bool agent_sees_executor(const struct principal *who, const struct agent_executor *executor);
bool agent_sees_task(const struct principal *who, const struct agent_task *task);
// NULL: it is nobody's executor.
bool agent_sees_container(const struct principal *who, const struct agent_executor *executor);

// ---- volumes.c ----
// As the core asks for it. The last one is to be called when the core has heard, or will not.
bool agent_volumes_prepare(void *ctx, const char *path, bool is_mount);
int agent_volumes_make(void *ctx, const char *path, bool is_mount, struct error *err);
void agent_volumes_forget(struct agent_daemon *daemon);
// As the core asks for it.
int agent_volumes_remove(void *ctx, const char *path, bool is_mount, struct error *err);
void agent_volumes_drop(struct agent_daemon *daemon);

// ---- held.c ----
// A message of the master. What the core is not ready for waits, with all that comes after it.
void agent_held_receive(struct agent_daemon *daemon, const Meseta__Link__ToAgent *message);
// To be called when the core may have become ready.
void agent_held_go_on(struct agent_daemon *daemon);
void agent_held_drop(struct agent_daemon *daemon); // the connection is gone

// ---- predecessor.c ----
// -EBUSY: tasks of an Apache Mesos agent still run in this agent's directories. Changes nothing.
int agent_predecessor_check(const struct agent_daemon *daemon, struct error *err);

// ---- recovery.c ----
// Before the loop runs, when core and containerizer are there and nothing else has entered them.
int agent_recovery_run(struct agent_daemon *daemon, struct error *err);
void agent_recovery_free(struct agent_daemon *daemon);
const char *agent_recovery_boot_id(struct agent_daemon *daemon); // "" when unknown

// ---- effects.c ----
// One thing that others see. `run` is called once: when all that was kept before it and in its turn
// is durable, or, with `is_wanted` false, when the agent ends before that. It calls neither the
// core nor agent_effects_add.
struct agent_effect;
typedef void agent_effect_fn(struct agent_daemon *daemon, struct agent_effect *effect,
                             bool is_wanted);
struct agent_effect {
    struct list link;
    uint64_t write; // the last one that it waits for
    agent_effect_fn *run;
    // For `run`; `bytes` go with it.
    void *target;
    uint64_t number;
    struct buf bytes;
};
void agent_effects_new(struct agent_daemon *daemon);
void agent_effects_free(struct agent_daemon *daemon); // after all that an effect may name
struct agent_effect *agent_effects_add(struct agent_daemon *daemon, agent_effect_fn *run,
                                       void *target);
// The core's `checkpoint`.
void agent_effects_keep(void *ctx, const char *key, const ProtobufCMessage *message);
// Something that was kept is not durable yet.
bool agent_effects_is_writing(void *ctx);
bool agent_effects_are_done(const struct agent_daemon *daemon);
// The disk does not answer any more. Tells so in the log, once.
bool agent_effects_hang(struct agent_daemon *daemon);

// ---- readiness.c ----
void agent_readiness_new(struct agent_daemon *daemon);
void agent_readiness_start(struct agent_daemon *daemon); // when it has its core
void agent_readiness_free(struct agent_daemon *daemon);
// A launch failed: finds out whether every launch would.
void agent_readiness_doubt(struct agent_daemon *daemon);
// True: the container was started to find that out, and is nobody else's.
bool agent_readiness_launched(struct agent_daemon *daemon, const char *container_id);
bool agent_readiness_terminated(struct agent_daemon *daemon, const char *container_id,
                                const struct container_termination *termination);

// ---- leftovers.c ----
// Before the loop runs, when the core has recovered.
void agent_leftovers_schedule(struct agent_daemon *daemon);
void agent_leftovers_free(struct agent_daemon *daemon);

// ---- link.c ----
struct agent_link_callbacks {
    void (*on_open)(void *ctx, const char *local_ip, const char *master, uint16_t master_port);
    void (*on_message)(void *ctx, const Meseta__Link__ToAgent *message);
    void (*on_close)(void *ctx);
};
// `master` is "host:port", or where masters are to be looked for, as election.h takes it. It
// connects, follows to the leader, and connects again whenever it must.
int agent_link_new(struct env *env, const char *master, int64_t zk_session_timeout_ns,
                   const struct agent_link_callbacks *callbacks, void *ctx,
                   struct agent_link **ret_link, struct error *err);
struct agent_link *agent_link_free(struct agent_link *link);
// How the agent logs in at the master with its next connection: the header `Authorization`.
void agent_link_set_authorization(struct agent_link *link, const char *value);
void agent_link_send(struct agent_link *link, const Meseta__Link__ToMaster *message);
// The same for an encoded message, in the connection of that number; dropped when it has gone.
void agent_link_send_bytes(struct agent_link *link, uint64_t connection, const struct buf *message);
uint64_t agent_link_connection(const struct agent_link *link); // the open one; 0: there is none
// Drops the connection and starts anew with what --master says. on_close is called on a later turn.
void agent_link_reconnect(struct agent_link *link);
// A connection that breaks from now on is not made anew.
void agent_link_stop(struct agent_link *link);

// ---- executor.c ----
void executor_api_add_routes(struct agent_daemon *daemon);
// Both as effects.
void executor_api_send(void *ctx, void *stream, const Mesos__V1__Executor__Event *event);
void executor_api_close(void *ctx, void *stream);

// ---- drivers.c ----
void agent_drivers_new(struct agent_daemon *daemon);
void agent_drivers_free(struct agent_daemon *daemon); // after the server, before the core
void agent_drivers_add_routes(struct agent_daemon *daemon);
const char *agent_driver_principal(void *ctx, const struct http_request *r); // of api_gate_options
void agent_drivers_forget(struct agent_daemon *daemon, const char *container_id); // it has ended
// Of the checkpoints, before agent_recover: false when it is one of the core's. Then, when the core
// has recovered, those that still run are asked to register again.
bool agent_drivers_recover(struct agent_daemon *daemon, const struct agent_record *record);
void agent_drivers_reconnect(struct agent_daemon *daemon);

// ---- state.c, containers.c ----
void agent_state_add_routes(struct agent_daemon *daemon);
void agent_containers_add_routes(struct agent_daemon *daemon);
// What is told of a container: its id, and its addresses.
Mesos__V1__ContainerStatus *agent_container_status(const struct agent_daemon *daemon,
                                                   const char *container_id, pid_t pid,
                                                   struct arena *arena);

// ---- v1.c ----
void agent_v1_add_routes(struct agent_daemon *daemon);

// ---- metrics.c ----
void agent_metrics_put(void *ctx, struct api_metric_sink *sink);
void agent_metrics_put_prometheus(void *ctx, struct buf *out);
