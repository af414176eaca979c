// SPDX-License-Identifier: Apache-2.0
//
// The agent's shell: runs the core on the event loop, with its HTTP APIs, its link to the master
// and its containers. This header is shared by the program and all files of this folder. Where a
// function takes `void *ctx`, it is a callback and `ctx` is the daemon.

#pragma once

#include <sys/statvfs.h>

#include "agent/agent.h"
#include "agent/state.h"
#include "agentd/flags.h"
#include "api/api.h"
#include "api/restored.h"
#include "container/containerizer.h"
#include "env/env.h"
#include "env/service.h"
#include "net/http.h"
#include "replica/follow/agent_link.h"
#include "wire/json.h"

struct agent_contents;
struct agent_defence;
struct agent_drivers;
struct agent_effects;
struct agent_images;
struct agent_leftovers;
struct agent_readiness;
struct api_v1;
struct door_feed;
struct store;

struct agent_daemon {
    uint32_t magic;
    struct env *env;
    const struct agent_flags *flags;
    uint64_t slow_streams_closed; // executors that did not read their events
    struct agent *agent;
    struct containerizer *containerizer;
    struct http_server *server;
    struct map sockets;               // path of a Unix socket -> its struct http_server
    const char *domain_socket;        // the path of one of these, or NULL
    const char *token_socket;         // likewise (model/contact.h)
    struct http_server *token_server; // on that socket
    struct map contacts;              // container id -> struct agent_contact (contacts.c)
    struct api_router *router;
    struct api_restored restored;
    struct token_key tokens; // signs executors' tokens
    struct map kept_tokens;  // of former keys, as `tokens.kept`
    struct api_common *common;
    struct agent_link *link;
    struct name_servers *name_servers;
    struct overlay *overlay; // the containerizer's; NULL until the recovery is done
    struct prober *prober;   // NULL: the node has no probes, or the agent has not registered yet
    struct published_ports *published_ports;
    struct port_guard *port_guard;
    struct door_feed *door_feed;
    struct own_login *login; // --credential
    struct arena *arena;     // owns the strings below
    const char *work_dir;    // absolute
    const char *launcher_dir;
    const char *runtime_dir;
    const char *store_dir;          // of images
    const char *own_id, *former_id; // as in struct containerizer_options
    struct {
        const char *hardware_id; // "": the machine has none
        struct env_work *write;  // NULL: none is in progress
        int64_t next_write;      // monotonic; 0: this process has not written yet
        bool has_failed;         // the last write
    } generation;                // see duplicate.c
    bool is_upgraded;            // a release without such ids used the work directory last
    bool is_address_known;
    bool has_survivors; // executors of an earlier process ran at the start
    // For choosing the address if no flag gives one (address.c).
    const char *local_ip; // the best so far
    const char *peers;    // as in env/own_address.h
    uint16_t master_port;
    struct own_address_search *address_search; // while it runs
    struct env_lookup *name_lookup;            // reverse lookup of local_ip, while it runs
    char link_ip[TRANSPORT_NAME_SIZE]; // our end of the last link; "": the machine has lost it
    const char *lost_ip;               // the last address that the agent has had to leave, or NULL
    struct timer address_timer;        // looks at both, in a secure cluster
    int64_t link_ip_seen_at;           // monotonic
    struct master_probe *master_probe; // in a secure cluster

    struct env_hook hook;    // at the turn's end: timers, a new agent id
    struct timer core_timer; // the core's next deadline
    struct timer disk_timer;
    bool is_collecting;                // old sandboxes are being removed in batches (disk.c)
    int64_t batch_deadline;            // monotonic; the next batch waits no longer for the last
    char *attached_id;                 // agent id whose sandboxes are in /files
    uint64_t trash_mark;               // random; marks the trash names of this process
    uint64_t trash_count;              // paths moved away so far
    struct list removals;              // of sandboxes (sandbox.c)
    struct map volume_removals;        // path -> struct volume_removal (volumes.c)
    struct map volume_makings;         // path -> struct volume_making, for the current message
    struct list held;                  // messages of the master (held.c)
    struct map held_marks;             // what those messages concern
    struct timer held_timer;           // limits how long they wait
    struct program *shutdown_question; // while systemctl is asked (ending.c)
    bool is_stopping;
    bool is_leaving;          // exits without unregistering; checkpointed executors go on
    struct timer leave_timer; // until then it waits for the executors of early tasks
    struct store *store;
    struct agent_effects *effects;
    struct agent_drivers *drivers;
    const struct api_v1 *v1; // the operator API
    struct map v1_waiters;   // container id -> struct agent_v1_waiters
    struct map v1_inputs;    // container id -> its one ATTACH_CONTAINER_INPUT request
    struct agent_oversubscription *oversubscription;
    struct agent_readiness *readiness;
    struct agent_defence *defence;
    struct agent_health *health; // NULL: the operator has asked for no check
    struct agent_troubles *troubles;
    struct agent_gpus *gpus; // health/gpus.h; NULL if no GPU is watched
    bool has_run_before;     // it has checkpoints, and is not asked to start as a new agent
    bool detects_gpus;       // gpu/nvidia counts them, since --resources does not
    struct agent_unlimited unlimited;
    struct timer disk_recheck; // for the broken disks of volumes
    struct map disk_checks;    // disk -> its check, while that runs
    struct map open_disks;     // as keys: MOUNT disks whose volumes lack a closed parent
    struct agent_images *images;
    struct agent_contents *contents;   // of volumes
    struct agent_uploads *uploads;     // of jobs
    struct agent_measured *usage;      // NULL until the master asks
    struct agent_leftovers *leftovers; // while they are handed to the core
    bool has_leftovers_listed;         // and the core has them all
};

// ---- modules.c ----
#define AGENT_ESTIMATOR "org_apache_mesos_FixedResourceEstimator"
#define AGENT_CONTROLLER "org_apache_mesos_LoadQoSController"
typedef int agent_parameter_fn(void *ctx, const char *key, const char *value, struct error *err);
// Calls `take` for each parameter that --modules gives that module. The texts live as long as the
// daemon. Fails if the flag names a module that is not built in.
int agent_modules_read(struct agent_daemon *d, const char *name, agent_parameter_fn *take,
                       void *ctx, struct error *err);
// Fails if a flag names a module that is not built in. --modules may be as Mesos' /flags shows it.
int agent_modules_check(const struct agent_flags *flags, struct error *err);

// ---- oversubscribe.c ----
int agent_oversubscribe_new(struct agent_daemon *daemon, struct error *err);
void agent_oversubscribe_free(struct agent_daemon *daemon);

// ---- daemon.c ----
int agent_daemon_new(struct env *env, const struct agent_flags *flags,
                     struct agent_daemon **ret_daemon, struct error *err);
enum service_state agent_daemon_describe(void *ctx, struct buf *out); // for service_run
// Carries out --give_back or --dry_run, in place of a daemon.
int agent_daemon_hand_over(struct env *env, const struct agent_flags *flags, struct error *err);
// Call env_free next, before the loop runs again: threads may still hold results for the daemon.
struct agent_daemon *agent_daemon_free(struct agent_daemon *daemon);
// SIGUSR1: unregisters, shuts the executors down, then stops the loop. A second call destroys the
// executors at once.
void agent_daemon_shutdown(struct agent_daemon *daemon, const char *message);
// SIGTERM: stops the loop. Executors of checkpointing frameworks keep running, and the next agent
// with this --work_dir recovers them. All others are destroyed.
void agent_daemon_leave(struct agent_daemon *daemon, const char *message);
// Call this after each call into the core, so that its timers are set again at the turn's end.
void agent_daemon_touch(struct agent_daemon *daemon);

// ---- setup.c: what is known before the core is made, in the daemon's arena ----
int agent_setup_info(struct agent_daemon *daemon, uint16_t port, Mesos__V1__AgentInfo **ret_info,
                     struct error *err);
// --advertise_ip, else --ip; NULL if neither names a specific address.
const char *agent_setup_ip(const struct agent_flags *flags);
// Whether --resources names this resource, even with an amount of zero.
bool agent_setup_names_resource(const struct agent_flags *flags, const char *name);
// The base environment of executors. The core adds its own variables to it.
int agent_setup_environment(struct agent_daemon *daemon, const char *hostname,
                            char ***ret_environment, struct error *err);

// ---- domain_socket.c ----
// Opens the token socket, and the domain socket if --http_executor_domain_sockets asks for it.
int agent_sockets_open(struct agent_daemon *daemon, struct error *err);
// Serves the domain socket of an earlier agent too. Fails unless `path` is a socket of this user
// that nobody listens on; with `may_be_gone` it may also be missing.
int agent_sockets_open_former(struct agent_daemon *daemon, const char *path, bool may_be_gone,
                              struct error *err);
// The path of the socket that the request came by, or NULL.
const char *agent_sockets_find(const struct agent_daemon *daemon, const struct http_request *r);
bool agent_sockets_need_token(void *ctx, const struct http_request *r); // of api_gate_options
void agent_sockets_close(struct agent_daemon *daemon);

// ---- contacts.c ----
// Adds the token and the way to the agent to the spec of an executor's container.
int agent_contacts_add(struct agent_daemon *daemon, struct container_spec *spec, struct error *err);
// Writes the contact file of a recovered executor.
int agent_contacts_renew(struct agent_daemon *daemon, const struct agent_executor *executor,
                         struct error *err);
// Until the executor's container ends, its `token` of a former key counts, and its former domain
// `socket` stays. Either may be NULL.
void agent_contacts_keep(struct agent_daemon *daemon, const struct agent_executor *executor,
                         const char *token, const char *socket);
// Write and read the executor's note, which is a list of variables for survivors.c.
int agent_contacts_write_note(struct agent_daemon *daemon, const char *container_id,
                              const struct buf *note, struct error *err);
char **agent_contacts_read_note(const struct agent_daemon *daemon, const char *container_id,
                                struct arena *arena);
// Call when a framework's info may have changed. `id` may be NULL.
void agent_contacts_follow(struct agent_daemon *daemon, const Mesos__V1__FrameworkID *id);
void agent_contacts_forget(struct agent_daemon *daemon, const char *container_id); // it has ended
void agent_contacts_sweep(struct agent_daemon *daemon); // removes the files of unknown containers
void agent_contacts_free(struct agent_daemon *daemon);

// ---- ending.c ----
// Ends the tasks, tells the master, and stops the loop. The agent keeps its id.
void agent_daemon_close(struct agent_daemon *daemon, const char *why);
// For SIGTERM: the same if the machine is shutting down, or else agent_daemon_leave.
void agent_daemon_terminate(struct agent_daemon *daemon);

// ---- only_executors.c ----
// Whether it was started only to end its tasks. It then needs their records, and so leaves the file
// meta/new_agent for the next start.
bool agent_is_last(const struct agent_daemon *daemon);
// False: the request was refused.
bool agent_admits_route(void *ctx, struct http_request *r);
bool agent_admits_call(struct http_request *r, const char *name);
// `executor`: that of the container which the call is about, or NULL.
bool agent_admits_caller(const struct agent_daemon *daemon, struct http_request *r,
                         const struct agent_executor *executor);
bool agent_admits_launch(const struct agent_daemon *daemon, struct http_request *r);

// ---- address.c ----
void agent_address_start(struct agent_daemon *daemon); // after the recovery, before the loop runs
// Tells the core of the link, once the agent's address and host name are known. `link_ip` is our
// end of the link.
void agent_address_link_opened(struct agent_daemon *daemon, const char *link_ip,
                               uint16_t master_port);
void agent_address_forget(struct agent_daemon *daemon); // the link has closed

// ---- survivors.c ----
// Notes how the executor has subscribed. `token` is the valid token that it showed, or NULL.
void agent_survivors_note(struct agent_daemon *daemon, struct http_request *r,
                          const struct agent_executor *executor, const char *token);
void agent_survivors_note_ip(const struct agent_daemon *daemon); // call when it becomes known
// The address that was noted last, or NULL. The caller frees it.
char *agent_survivors_read_ip(const struct agent_daemon *daemon);
// Call once the core has recovered, before anything is stored or ended. Makes sure that each
// running executor can reach this agent; -EBUSY: the agent's settings would lock one out.
int agent_survivors_admit(struct agent_daemon *daemon, struct error *err);

// ---- measured.c ----
void agent_measured_report(struct agent_daemon *daemon);
void agent_measured_free(struct agent_daemon *daemon);

// ---- images.c ----
void agent_images_new(struct agent_daemon *daemon);
void agent_images_start(struct agent_daemon *daemon);
void agent_images_look_soon(struct agent_daemon *daemon); // for --image_gc_config
void agent_images_free(struct agent_daemon *daemon);
void agent_images_add_routes(struct agent_daemon *daemon);
void agent_images_report(void *ctx, const char *container_id, const struct image_report *report);
void agent_images_pulling(void *ctx, const char *container_id, bool is_pulling);
void agent_images_pulled(void *ctx, int64_t took_ns);
void agent_images_put_metrics(struct agent_daemon *daemon, struct api_metric_sink *sink);

// ---- disk.c ----
struct agent_disk {
    int error; // errno, or 0
    struct statvfs fs;
};
// Runs statvfs on a thread, then calls `tell` on the loop. If the disk hangs, `tell` is never
// called.
void agent_disk_look(struct agent_daemon *daemon, enum env_pool pool, const char *path,
                     void (*tell)(struct agent_daemon *daemon, const struct agent_disk *disk));
// The used part of the disk's bytes or of its inodes, whichever is greater: from 0 to 1.
double agent_disk_used(const struct statvfs *fs);
// Tells the core how full the work directory's disk is. Returns whether it is removing sandboxes.
bool agent_disk_collect(struct agent_daemon *daemon, const struct statvfs *fs);
// Runs `disk_timer`, which does the same at intervals.
void agent_disk_watch(struct timer *timer, struct instant now);

// ---- privacy.c ----
void agent_privacy_start(struct agent_daemon *daemon); // once the core has recovered

// ---- disks.c ----
// Call once the core has recovered, before the loop runs. Tells the core all broken parts.
void agent_disks_check(struct agent_daemon *daemon);
void agent_tell_broken_parts(struct agent_daemon *daemon); // the master hears only of a change
void agent_disks_doubt(struct agent_daemon *daemon); // after a failure that a lost disk may cause
// Both count the content of destroyed volumes too.
bool agent_disks_have_volumes(const struct agent_daemon *daemon, const char *disk);
bool agent_disks_know_volume(void *ctx, const char *path);

// ---- identity.c ----
// Reads or makes the agent's own id. -ENODEV: the work directory is the wrong one, and was not
// written to.
int agent_identity_find(struct agent_daemon *daemon, struct error *err);
// Notes the id in the runtime directory. Call once the containers there are taken over.
void agent_identity_note(const struct agent_daemon *daemon);

// ---- sandbox.c ----
// Call before a sandbox is created: cancels pending removals of its parent directories.
void agent_sandbox_keep(struct agent_daemon *daemon, const char *sandbox);
int agent_sandbox_remove(void *ctx, const char *path); // agent_ops.remove_path
// Removes a container's sandbox after containerizer_remove. `tell` is called on the loop once the
// sandbox was moved away or found missing. `err` is NULL, or says why it is still there.
typedef void agent_sandbox_moved_fn(void *ctx, bool was_there, const struct error *err);
void agent_sandbox_remove_container(struct agent_daemon *daemon, const char *sandbox,
                                    const char *container_id, agent_sandbox_moved_fn *tell,
                                    void *ctx);
// Returns a new path in the trash; the caller frees it. The trash directory may not exist yet.
// `place` 1 is a second trash, for sandboxes on another file system. agent_sandbox_discard deletes
// it.
char *agent_sandbox_name_trash(struct agent_daemon *daemon, size_t place);
void agent_sandbox_discard(struct agent_daemon *daemon, const char *trash);
// Deletes the trash that earlier agent processes left.
void agent_sandbox_sweep(struct agent_daemon *daemon);
void agent_sandbox_attach(struct agent_daemon *daemon, const char *agent_id);
// Rows of /files/debug: api_common_options.put_files.
void agent_sandbox_put_all(void *ctx, const struct principal *who, struct json_writer *w);

// ---- tokens.c ----
// Reads or creates the signing key.
int agent_tokens_begin(struct agent_daemon *daemon, struct error *err);
const char *agent_tokens_make(const struct agent_daemon *daemon,
                              const struct agent_executor *executor, struct arena *arena);
// Whether the token is valid, and names that executor.
bool agent_tokens_is_of(const struct agent_daemon *daemon, const char *token,
                        const struct agent_executor *executor);

// ---- executors/caller.c ----
// Whether the request has no token of that executor, and seems to come from somebody else.
bool agent_is_stranger(const struct agent_daemon *daemon, struct http_request *r,
                       const struct agent_executor *executor);

// ---- authorize.c ----
// api_common_options.sandbox_user: the user who owns the sandbox at `path`, or NULL.
const char *agent_sandbox_user(void *ctx, struct arena *arena, const char *path);
uint32_t agent_project_uid(void *ctx, const char *owner);
const struct api_volumes *agent_sandbox_volumes(void *ctx, struct arena *arena, const char *path);
// Whether the ACLs let `who` see the object. They decide by the user that it runs as.
bool agent_sees_framework(const struct principal *who, const struct agent_framework *framework);
bool agent_sees_executor(const struct principal *who, const struct agent_executor *executor);
bool agent_sees_task(const struct principal *who, const struct agent_task *task);
// Whether it may also see the task's command, container and messages.
bool agent_sees_secrets(const struct principal *who, const struct agent_task *task);
// The executor's name, or "" if that would show a command to `who`.
const char *agent_executor_name_seen(const struct principal *who,
                                     const struct agent_executor *executor);
// `executor` is NULL for a standalone container.
bool agent_sees_container(const struct principal *who, const struct agent_executor *executor);

// ---- volumes.c ----
// The core's volume_prepare and volume_make. agent_volumes_forget drops their results: call it when
// the core has handled the message, or never will.
bool agent_volumes_prepare(void *ctx, const char *path, bool is_mount);
int agent_volumes_make(void *ctx, const char *path, bool is_mount, struct error *err);
void agent_volumes_forget(struct agent_daemon *daemon);
// The core's volume_remove.
int agent_volumes_remove(void *ctx, const char *path, bool is_mount, struct error *err);
void agent_volumes_drop(struct agent_daemon *daemon);

// ---- volumes/: the content and state of persistent volumes ----
void agent_contents_new(struct agent_daemon *daemon);
void agent_contents_free(struct agent_daemon *daemon); // after the server
void agent_contents_add_routes(struct agent_daemon *daemon);
bool agent_contents_is_import(const struct http_request *r); // its body comes in parts
// Call when the volumes may have changed: writes their records.
void agent_contents_record(struct agent_daemon *daemon);
// The core's volume_claim.
int agent_contents_claim(void *ctx, const char *path, struct error *err);
void agent_contents_forget(struct agent_daemon *daemon, const char *path); // it was destroyed

// ---- held.c ----
// Passes a message of the master to the core. If the core is not ready for it, the message is
// queued, and so are later ones that depend on it.
void agent_held_receive(struct agent_daemon *daemon, const Meseta__Link__ToAgent *message);
// Call when the core may have become ready.
void agent_held_go_on(struct agent_daemon *daemon);
void agent_held_drop(struct agent_daemon *daemon); // the connection is gone

// ---- predecessor.c ----
// -EBUSY: tasks of an Apache Mesos agent still run in this agent's directories. Changes nothing.
int agent_predecessor_check(const struct agent_daemon *daemon, struct error *err);

// ---- takeover.c, give_back.c (handover.h) ----
// Call before anything is changed. -EBUSY: what Apache Mesos has left here cannot be taken over.
int agent_takeover_check(struct agent_daemon *daemon, struct error *err);
// Takes it over, if there is something. Call with the port and the runtime directory held.
int agent_takeover_run(struct agent_daemon *daemon, struct error *err);
// The address for an agent without --ip, in the daemon's arena: that of the Mesos agent that it has
// taken over, or else `local_ip`. The master takes an agent with another address for a copy.
const char *agent_takeover_find_ip(struct agent_daemon *daemon, const char *local_ip);
// These two print a report. The daemon needs only its flags and paths.
int agent_takeover_report(struct agent_daemon *daemon, struct error *err);
int agent_give_back(struct agent_daemon *daemon, struct error *err);

// ---- recovery.c ----
// Call before the loop runs, as the first use of the new core and containerizer.
int agent_recovery_run(struct agent_daemon *daemon, struct error *err);
// Call it after the loop has ended. It tells the next agent that no checkpoint is missing.
void agent_recovery_note_stop(struct agent_daemon *daemon);
void agent_recovery_free(struct agent_daemon *daemon);
const char *agent_recovery_boot_id(struct agent_daemon *daemon); // "" when unknown

// ---- effects.c ----
// An action that others can see, such as a message. `run` is called once, when all checkpoints up
// to the end of its turn are durable. If the agent exits first, `is_wanted` is false. `run` must
// not call the core or agent_effects_add.
struct agent_effect;
typedef void agent_effect_fn(struct agent_daemon *daemon, struct agent_effect *effect,
                             bool is_wanted);
struct agent_effect {
    struct list link;
    uint64_t write; // number of the last write that it waits for
    agent_effect_fn *run;
    // Arguments for `run`. `bytes` is freed with the effect.
    void *target;
    uint64_t number;
    struct buf bytes;
};
void agent_effects_new(struct agent_daemon *daemon);
void agent_effects_free(struct agent_daemon *daemon); // after everything that effects refer to
struct agent_effect *agent_effects_add(struct agent_daemon *daemon, agent_effect_fn *run,
                                       void *target);
// The core's `checkpoint`.
void agent_effects_keep(void *ctx, const char *key, const ProtobufCMessage *message);
// Whether some checkpoint is not durable yet.
bool agent_effects_is_writing(void *ctx);
struct agent_effect_count agent_effects_count(void *ctx);
bool agent_effects_are_done(const struct agent_daemon *daemon);
// Whether no effect waits, and the next agent can do without the unwritten checkpoints.
bool agent_effects_may_be_lost(const struct agent_daemon *daemon);
// Whether a write is a minute overdue. Logs that once.
bool agent_effects_hang(struct agent_daemon *daemon);

// ---- readiness.c ----
void agent_readiness_new(struct agent_daemon *daemon);
// Whether the disk has too little room for an agent to take tasks again.
bool agent_readiness_lacks_room(const struct statvfs *fs);
void agent_readiness_start(struct agent_daemon *daemon); // once the core exists
void agent_readiness_free(struct agent_daemon *daemon);
// Call after a failed launch: starts a probe container, to see whether every launch would fail.
void agent_readiness_doubt(struct agent_daemon *daemon);
// Both return true if the container is that probe. The caller must then not report it.
bool agent_readiness_launched(struct agent_daemon *daemon, const char *container_id);
bool agent_readiness_terminated(struct agent_daemon *daemon, const char *container_id,
                                const struct container_termination *termination);

// ---- leftovers.c ----
// Call before the loop runs, once the core has recovered.
void agent_leftovers_schedule(struct agent_daemon *daemon);
void agent_leftovers_free(struct agent_daemon *daemon);

// ---- settings.c ----

void agent_settings_follow(struct agent_daemon *daemon); // settings_follow_stop ends it

// ---- door_feed.c ----
// Passes the link's roster and leader on to the node's door. Returns NULL in an open cluster.
struct door_feed *door_feed_new(struct env *env, const struct agent_link *link);
void door_feed_update(struct door_feed *feed); // NULL is fine
void door_feed_free(struct door_feed *feed);   // NULL is fine

// ---- executor.c ----
void executor_api_add_routes(struct agent_daemon *daemon);
// The core's send_event and close_stream. Both are queued as effects.
void executor_api_send(void *ctx, void *stream, const Mesos__V1__Executor__Event *event);
void executor_api_close(void *ctx, void *stream);

// ---- drivers.c ----
void agent_drivers_new(struct agent_daemon *daemon);
void agent_drivers_free(struct agent_daemon *daemon); // after the server, before the core
void agent_drivers_add_routes(struct agent_daemon *daemon);
const char *agent_driver_principal(void *ctx, const struct http_request *r); // of api_gate_options
bool agent_drivers_may_be_foreign(void *ctx, const struct http_request *r);  // likewise
// Whether it is a driver that Apache Mesos started. Mesos asks no driver for a token.
bool agent_drivers_is_foreign(const struct agent_daemon *daemon, const char *container_id);
bool agent_drivers_has(const struct agent_daemon *daemon, const char *container_id); // a kept one
void agent_drivers_forget(struct agent_daemon *daemon, const char *container_id);    // it has ended
// Call for each checkpoint record before agent_recover; false means that the record is the core's.
// After the recovery, agent_drivers_reconnect asks the drivers that still run to register again.
bool agent_drivers_recover(struct agent_daemon *daemon, const struct agent_record *record);
void agent_drivers_reconnect(struct agent_daemon *daemon);

// ---- state.c, containers.c ----
void agent_state_add_routes(struct agent_daemon *daemon);
void agent_containers_add_routes(struct agent_daemon *daemon);
// Measures the containers' usage, and then calls `answer`, unless the client has left. There,
// containerizer_usage is quick.
void agent_containers_measure(void *ctx, struct http_request *r, http_handler_fn *answer,
                              void *answer_ctx);
// A container's status: its id, pid and addresses.
Mesos__V1__ContainerStatus *agent_container_status(const struct agent_daemon *daemon,
                                                   const char *container_id, pid_t pid,
                                                   struct arena *arena);

// ---- v1.c ----
void agent_v1_add_routes(struct agent_daemon *daemon);

// ---- metrics.c ----
void agent_metrics_put(void *ctx, struct api_metric_sink *sink);
void agent_metrics_put_prometheus(void *ctx, struct buf *out);

// ---- duplicate.c ----
#define AGENT_IDLE_MARK "idle" // a file in meta/
void agent_duplicate_load(struct agent_daemon *daemon);
void agent_duplicate_stop(struct agent_daemon *daemon);
void agent_duplicate_hear(struct agent_daemon *daemon, const Meseta__Link__ToAgent *message);
