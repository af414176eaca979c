// SPDX-License-Identifier: Apache-2.0
//
// A daemon's interface to the system: time, randomness, timers, signals, threads and child
// processes, on one libuv loop. One turn of the loop handles every event that is ready, and then
// runs the queued hooks once before it sleeps again.

#pragma once

#include <netdb.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>
#include <uv.h>

#include "base/error.h"
#include "base/list.h"
#include "base/timer.h"

struct env;

// The caller's position ("conn.c:123"), for the log of env_watch_turns.
#define ENV_TEXT_OF(x) #x
#define ENV_LINE(line) ENV_TEXT_OF(line)
#define ENV_PLACE __FILE_NAME__ ":" ENV_LINE(__LINE__)

// Each env ignores SIGPIPE unless that has a handler.
int env_new(struct env **ret_env, struct error *err);
// All handles on the loop must be closed first. It does not wait for threads that are at work.
struct env *env_free(struct env *env);
uv_loop_t *env_loop(struct env *env); // for src/io/net and src/io/container

int env_run(struct env *env); // runs until env_stop, and returns its status
void env_stop(struct env *env, int status);

// The current time; it stays the same during one turn.
struct instant env_now(const struct env *env);
// How long this turn has lasted.
int64_t env_turn_ns(const struct env *env);
// Reads the clocks again, for use after long work.
struct instant env_refresh_now(struct env *env);
void env_random(void *ret_data, size_t size);
uint64_t env_random_u64(void);

// Timers use the monotonic clock. The caller owns each struct timer, and cancels it before freeing
// it. env_timers returns the heap that holds them.
struct timers *env_timers(struct env *env);
#define env_timer_set(env, timer, delay_ns) env_timer_set_at(env, timer, delay_ns, ENV_PLACE)
void env_timer_set_at(struct env *env, struct timer *timer, int64_t delay_ns, const char *place);
// The same for giving up on a peer: the delay counts on the listening clock (base/timer.h).
#define env_timeout_set(env, timer, delay_ns) env_timeout_set_at(env, timer, delay_ns, ENV_PLACE)
void env_timeout_set_at(struct env *env, struct timer *timer, int64_t delay_ns, const char *place);
void env_timer_cancel(struct env *env, struct timer *timer);

// env_at_turn_end runs `run` once at the end of this turn, even if it is queued twice. Hooks run in
// the order of queueing; one queued by another hook runs in the same turn.
struct env_hook {
    struct list link; // unlinked while not queued; call list_init first
    void (*run)(struct env_hook *hook, struct instant now);
    const char *place; // where it was queued
};
#define env_at_turn_end(env, hook) env_at_turn_end_at(env, hook, ENV_PLACE)
void env_at_turn_end_at(struct env *env, struct env_hook *hook, const char *place);
// The same, but ahead of all queued hooks. For data that must be durable before anything is sent.
#define env_before_turn_end(env, hook) env_before_turn_end_at(env, hook, ENV_PLACE)
void env_before_turn_end_at(struct env *env, struct env_hook *hook, const char *place);
// For long work: runs `run` once in a later turn, and keeps the loop from sleeping. All such hooks
// share a millisecond per turn, in order; at least one runs. A hook works until env_piece_is_over()
// and then queues itself again.
#define env_in_background(env, hook) env_in_background_at(env, hook, ENV_PLACE)
void env_in_background_at(struct env *env, struct env_hook *hook, const char *place);
bool env_piece_is_over(void); // may also be called outside such a hook
void env_hook_cancel(struct env_hook *hook);

// ---- input that has to wait (input.c) ----
// Whether a socket that is ready may be read at once. If not, stop watching it and call
// env_read_later.
bool env_may_read(const struct env *env);
struct env_input {
    struct list link; // unlinked while not queued; call list_init first, and list_remove to cancel
    void (*read)(struct env_input *input);
    struct instant since;
};
// Runs `read` once, in the order of queueing. Urgent input gets three quarters of the reading time.
void env_read_later(struct env *env, struct env_input *input, bool is_urgent);
// Whether input has been waiting for more than 100 ms. New work should not be started then.
bool env_is_behind(const struct env *env);

// ---- work on threads ----
// Nothing that may block runs on the loop: disks, name services and long computations go to
// threads. Each kind of work has its own pool, so one that hangs or floods does not hold up others.
enum env_pool {
    ENV_POOL_NAMES,      // resolving host names
    ENV_POOL_USERS,      // looking up users and groups
    ENV_POOL_PLACES,     // checking host paths that tasks name
    ENV_POOL_FILES,      // reading files for users
    ENV_POOL_LISTINGS,   // listing directories, which looks up the files' owners
    ENV_POOL_DISKS,      // checking how full disks are
    ENV_POOL_SANDBOXES,  // making, moving and writing to sandboxes, one at a time
    ENV_POOL_REMOVALS,   // removing directory trees
    ENV_POOL_VOLUMES,    // making and removing persistent volumes
    ENV_POOL_PACKING,    // gzip and gunzip; env_free waits for this pool
    ENV_POOL_HANDSHAKES, // TLS handshakes; env_free waits for this pool
    ENV_POOL_SECRETS,    // hashing passwords
    ENV_POOL_USAGE,      // reading the usage of all processes from /proc
    ENV_POOL_PORTS,      // finding the ports that containers listen on
    ENV_POOL_STRAYS,     // finding the processes of a container by their environments
    ENV_POOL_ANSWERS,    // processing long responses from other servers, and reports
    ENV_POOL_ENDED,      // writing the file of ended tasks
    ENV_POOL_JOURNAL,    // keeping the rows that wait for that file
    ENV_POOL_COUNT,
};
// Embed this in the struct for one piece of work. `run` executes on a thread and touches only that
// struct. Then `done` runs on the loop; or, if the work was forgotten, `drop` runs on any thread.
// Both must free the memory.
struct env_work {
    void (*run)(struct env_work *work);
    void (*done)(struct env_work *work);
    void (*drop)(struct env_work *work);
    // Private to work.c.
    const char *place; // where it was started
    struct list link;
    struct env *env;
    enum env_pool pool;
    enum { ENV_WORK_WAITING, ENV_WORK_RUNNING, ENV_WORK_RUN } state;
    bool is_forgotten;
};
#define env_work_start(env, pool, work) env_work_start_at(env, pool, work, ENV_PLACE)
void env_work_start_at(struct env *env, enum env_pool pool, struct env_work *work,
                       const char *place);
// Cancels the work, so `done` will not run. Work that has begun finishes in the background. Accepts
// NULL.
void env_work_forget(struct env_work *work);
// Starts the work and blocks for up to `patience_ns`; for use before the loop runs. True: it has
// run, and the caller owns it again; neither `done` nor `drop` runs. False: it has been forgotten.
bool env_work_wait(struct env *env, enum env_pool pool, struct env_work *work, int64_t patience_ns);
// The same after the loop has stopped, for started work whose `done` has not run.
bool env_work_await(struct env *env, struct env_work *work, int64_t patience_ns);

// ---- host names (names.c) ----
struct env_lookup;
// The callback frees `found` with freeaddrinfo. On an error it is NULL; the text omits the host.
typedef void env_addresses_fn(void *ctx, struct addrinfo *found, const struct error *err);
struct env_lookup *env_find_addresses(struct env *env, const char *host, uint16_t port,
                                      env_addresses_fn *on_found, void *ctx);
// `name` is NULL if the address has no name, or if the lookup took more than five seconds.
typedef void env_name_fn(void *ctx, const char *name);
struct env_lookup *env_find_name(struct env *env, const char *ip, env_name_fn *on_found, void *ctx);
// Cancels a lookup whose callback has not run yet. Accepts NULL.
void env_lookup_forget(struct env_lookup *lookup);
// Both block for up to five seconds; for use before the loop runs. False: not found.
bool env_wait_for_name(struct env *env, const char *ip, char ret_name[NI_MAXHOST]);
bool env_wait_for_ip(struct env *env, const char *host, char ret_ip[INET_ADDRSTRLEN]);

// A signal handler on the loop; one per signal. It runs only within env_run. After env_free the
// signal is ignored.
void env_on_signal(struct env *env, int signal, void (*run)(void *ctx, int signal), void *ctx);
// The same for a signal that ends the program. If it is still running 15 s later, it exits at once.
void env_on_end_signal(struct env *env, int signal, void (*run)(void *ctx, int signal), void *ctx);
// Whether such a signal has come, even if it was too late for the loop.
bool env_is_ending(void);

// ---- reloading files ----
// SIGHUP asks a daemon to reload its files (programs/daemon_main.c). Code that reads a file at
// start registers here. `run` executes on the loop, so it must leave the reading to a thread
// (ENV_POOL_FILES). If the new file is invalid, keep the old content and log it.
struct env_reload {
    struct list link;
    void (*run)(struct env_reload *reload);
};
void env_on_reload(struct env *env, struct env_reload *reload);
void env_reload_forget(struct env_reload *reload); // harmless for a zeroed, unregistered one
void env_reload_all(struct env *env);              // in the order of registering

// ---- measuring turns (busy.c) ----
// Measures turns, and logs those above 100 ms with their longest step. Call it before env_run.
void env_watch_turns(struct env *env);
enum env_step {
    ENV_STEP_OTHER,
    ENV_STEP_REQUEST, // "POST /path"
    ENV_STEP_MESSAGE, // on the link between master and agent
    ENV_STEP_TIMER,
    ENV_STEP_HOOK,
    ENV_STEP_RESULT, // from a thread, a child or ZooKeeper
    ENV_STEP_COUNT,
};
// Names the step that begins now; it lasts until the next call or the turn's end. `name` is copied,
// and may be cut.
void env_step(struct env *env, enum env_step kind, const char *name);
// Appends a detail to the step's name, such as the call type of a request.
void env_step_detail(struct env *env, const char *detail);
// The longest turn and steps of the last minute or two. env_get_longest returns false without
// env_watch_turns.
struct env_longest {
    int64_t turn_ns;
    int64_t steps_ns[ENV_STEP_COUNT];
};
bool env_get_longest(const struct env *env, struct env_longest *ret_longest);

// Tunes malloc for a program that may need hundreds of MiB (heap.c).
void env_expect_large_heap(struct env *env);
// Says that very many small blocks were freed. Soon after the last such call, a daemon (one that
// called env_watch_turns) gives its free memory back to the kernel.
void env_note_heap_peak(struct env *env);

// Logs to standard error, and with `directory` also to <directory>/<program>.INFO and the like.
// Lines have glog's format: "I1123 11:58:31.123456 <thread id> file.c:123] text".
int env_log_open(const char *program, const char *directory, bool quiet, const char *level,
                 struct error *err);
// "text" (also NULL), or "json" for one object per line. Works before or after env_log_open.
int env_log_set_format(const char *format, struct error *err);
// Reopens the log files by name, after logrotate has moved them.
void env_log_reopen(void);
void env_log_close(void);
// For a daemon, before its one env_log_open: threads write the log, so that logging never blocks.
// Up to 1 MiB of lines wait for each destination; a line tells how many more were dropped.
void env_log_use_threads(void);
// Waits until the threads have written all lines, unless they hang. False: standard error hangs.
bool env_log_flush(void);
// Calls env_log_flush when the program aborts or crashes (signals.c).
void env_log_flush_at_crash(void);
// For programs without a log: warnings and errors go to standard error, as plain lines.
void env_log_print_warnings(void);

// Runs the shell command and replaces *ip (from mem_alloc) with the address that it prints. Does
// nothing for NULL. It blocks, so call it before the loop runs.
int env_discover_ip(const char *command, char **ip, struct error *err);

// ---- child processes ----
// No code of the daemon runs between fork and exec (posix_spawn or vfork semantics). Descriptors
// other than those in `fds` are closed in the child.
struct env_spawn {
    const char *file;         // absolute path
    char *const *arguments;   // argv, NULL-terminated
    char *const *environment; // NULL-terminated; NULL: inherit
    const char *directory;    // working directory, or NULL
    const int *fds;           // fds[i] becomes descriptor i of the child; -1: /dev/null
    size_t fd_count;
    bool new_session;    // setsid
    bool takes_terminal; // descriptor 0 becomes the new session's controlling terminal
    int end_signal;      // sent to the child when this program ends; 0: none
    int cgroup_fd;       // the version 2 cgroup directory to start in; 0: the parent's cgroup
};
// Whether the kernel takes `cgroup_fd` (Linux 5.7).
bool env_can_spawn_into_cgroup(void);
struct env_child;
// `on_exit` gets waitpid's status; it never runs inside env_spawn. The handle is freed after it.
int env_spawn(struct env *env, const struct env_spawn *order,
              void (*on_exit)(void *ctx, pid_t pid, int status), void *ctx, pid_t *ret_pid,
              struct env_child **ret_child, struct error *err);
// Cancels the on_exit callback. The process is still reaped.
void env_child_detach(struct env_child *child);
