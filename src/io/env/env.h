// SPDX-License-Identifier: Apache-2.0
//
// What a daemon may ask of the world: time, randomness, timers, signals, child processes, and the
// turn. One thread, one libuv loop. A turn takes all that is ready, lets the daemon step, then
// flushes: hooks that were asked for run once, at the turn's end, before the loop sleeps again.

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

// Where something was asked for ("conn.c:123"), for env_watch_turns.
#define ENV_TEXT_OF(x) #x
#define ENV_LINE(line) ENV_TEXT_OF(line)
#define ENV_PLACE __FILE_NAME__ ":" ENV_LINE(__LINE__)

// Also seeds map_seed, and ignores SIGPIPE where that has no handler.
int env_new(struct env **ret_env, struct error *err);
// Everything on it must be closed by then. Work that threads still do is left to them.
struct env *env_free(struct env *env);
uv_loop_t *env_loop(struct env *env); // for src/io/net and src/io/container

int env_run(struct env *env); // until env_stop; the status given there
void env_stop(struct env *env, int status);

// The turn's moment; the same for all that happens in one turn.
struct instant env_now(const struct env *env);
// How long it has lasted.
int64_t env_turn_ns(const struct env *env);
// Reads the clocks anew (after long work).
struct instant env_refresh_now(struct env *env);
void env_random(void *ret_data, size_t size);
uint64_t env_random_u64(void);

// Timers: deadlines on the monotonic clock. The caller's struct, on whatever lifetime; cancel
// before it goes. env_timers() is the heap they live in.
struct timers *env_timers(struct env *env);
#define env_timer_set(env, timer, delay_ns) env_timer_set_at(env, timer, delay_ns, ENV_PLACE)
void env_timer_set_at(struct env *env, struct timer *timer, int64_t delay_ns, const char *place);
void env_timer_cancel(struct env *env, struct timer *timer);

// Runs `run` once at the end of this turn (asking twice in one turn is once). In order of asking;
// one asked for while hooks run is run in the same flush.
struct env_hook {
    struct list link; // unlinked while not asked for; list_init it first
    void (*run)(struct env_hook *hook, struct instant now);
    const char *place; // where it was asked for
};
#define env_at_turn_end(env, hook) env_at_turn_end_at(env, hook, ENV_PLACE)
void env_at_turn_end_at(struct env *env, struct env_hook *hook, const char *place);
// The same, before all that were asked for so far: what must be durable before it is sent.
#define env_before_turn_end(env, hook) env_before_turn_end_at(env, hook, ENV_PLACE)
void env_before_turn_end_at(struct env *env, struct env_hook *hook, const char *place);
// For long work: runs `run` once in a later turn, while the loop does not sleep. All that were
// asked for so share a millisecond of each turn, in the order of asking; one is always run. It
// works until env_piece_is_over() and asks again for what is left.
#define env_in_background(env, hook) env_in_background_at(env, hook, ENV_PLACE)
void env_in_background_at(struct env *env, struct env_hook *hook, const char *place);
bool env_piece_is_over(void); // also outside of such work
void env_hook_cancel(struct env_hook *hook);

// ---- work that may wait ----
// Disks, name services and long computations are for threads: nothing that may wait runs on the
// loop. Each kind of work has a few threads of its own, so that one which hangs, or of which much
// is asked, holds up no other.
enum env_pool {
    ENV_POOL_NAMES,      // of hosts
    ENV_POOL_USERS,      // and groups
    ENV_POOL_PLACES,     // of the machine that tasks name
    ENV_POOL_FILES,      // that users ask for
    ENV_POOL_LISTINGS,   // of directories, for which name services are asked who owns the files
    ENV_POOL_DISKS,      // how full they are
    ENV_POOL_SANDBOXES,  // making, moving and writing to them, one behind the other
    ENV_POOL_REMOVALS,   // of whole directories
    ENV_POOL_VOLUMES,    // making room for new ones
    ENV_POOL_PACKING,    // gzip, both ways: env_free waits for it
    ENV_POOL_HANDSHAKES, // of TLS: likewise
    ENV_POOL_SECRETS,    // hashing passwords
    ENV_POOL_AUDIT,      // the audit log
    ENV_POOL_PORTS,      // that containers listen on
    ENV_POOL_ANSWERS,    // of others, that are long
    ENV_POOL_COUNT,
};
// Part of what the caller allocates for one piece of work. `run`, on a thread, touches nothing but
// that. Then either `done` runs, on the loop, or `drop`, on any thread, where nobody waits any
// more; both free the memory.
struct env_work {
    void (*run)(struct env_work *work);
    void (*done)(struct env_work *work);
    void (*drop)(struct env_work *work);
    // work.c's own.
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
// `done` will not run. What did not begin never does; what has begun is not waited for. NULL is
// fine.
void env_work_forget(struct env_work *work);
// Before the loop runs: starts the work and waits for it, but no longer than `patience_ns`. True:
// it has run and is the caller's again; neither `done` nor `drop` will run. False: as forgotten.
bool env_work_wait(struct env *env, enum env_pool pool, struct env_work *work, int64_t patience_ns);
// After the loop: the same for work that was started, and whose `done` did not run.
bool env_work_await(struct env *env, struct env_work *work, int64_t patience_ns);

// ---- names of hosts (names.c) ----
struct env_lookup;
// `found` belongs to the callback (freeaddrinfo); NULL with `err`, whose text fits behind the host.
typedef void env_addresses_fn(void *ctx, struct addrinfo *found, const struct error *err);
struct env_lookup *env_find_addresses(struct env *env, const char *host, uint16_t port,
                                      env_addresses_fn *on_found, void *ctx);
// NULL: the address has no name, or nobody told it within five seconds.
typedef void env_name_fn(void *ctx, const char *name);
struct env_lookup *env_find_name(struct env *env, const char *ip, env_name_fn *on_found, void *ctx);
// The callback will not run. Not after it ran; NULL is fine.
void env_lookup_forget(struct env_lookup *lookup);
// Both before the loop runs, in five seconds at most. False: not found.
bool env_wait_for_name(struct env *env, const char *ip, char ret_name[NI_MAXHOST]);
bool env_wait_for_ip(struct env *env, const char *host, char ret_ip[INET_ADDRSTRLEN]);

// A signal handler on the loop; one per signal. It runs only within env_run. After env_free the
// signal is ignored.
void env_on_signal(struct env *env, int signal, void (*run)(void *ctx, int signal), void *ctx);
// The same for one that is to end the program: if it still runs 15 s later, it ends on the spot.
void env_on_end_signal(struct env *env, int signal, void (*run)(void *ctx, int signal), void *ctx);

// ---- files that are read anew ----
// An operator asks for that by SIGHUP (programs/daemon_main.c). Whoever has read a file at the
// start hooks in here. `run` is on the loop, so that it only starts a thread (ENV_POOL_FILES) that
// reads. A file that does not serve leaves what was read before, and the log says so.
struct env_reload {
    struct list link;
    void (*run)(struct env_reload *reload);
};
void env_on_reload(struct env *env, struct env_reload *reload);
void env_reload_forget(struct env_reload *reload); // also one that never was hooked in, and zero
void env_reload_all(struct env *env);              // in the order of hooking in

// ---- a loop that tells on itself (busy.c) ----
// From now on turns are measured, and the log tells of those above 100 ms, and what took longest in
// them. Before env_run.
void env_watch_turns(struct env *env);
enum env_step {
    ENV_STEP_OTHER,
    ENV_STEP_REQUEST, // "POST /path"
    ENV_STEP_MESSAGE, // of the link between master and agent
    ENV_STEP_TIMER,
    ENV_STEP_HOOK,
    ENV_STEP_RESULT, // of threads, children, ZooKeeper
    ENV_STEP_COUNT,
};
// What the loop does from now on, until this is called again or the turn ends. `name` is copied, as
// far as there is room.
void env_step(struct env *env, enum env_step kind, const char *name);
// More about it, as soon as that is known: which call a request is.
void env_step_detail(struct env *env, const char *detail);
// The longest of the last minute or two. False: they are not measured.
struct env_longest {
    int64_t turn_ns;
    int64_t steps_ns[ENV_STEP_COUNT];
};
bool env_get_longest(const struct env *env, struct env_longest *ret_longest);

// For a program that may need hundreds of MiB (heap.c).
void env_expect_large_heap(struct env *env);

// Log sink to standard error (and, with `directory`, to <directory>/<program>.INFO and friends), in
// glog's line form: "I1123 11:58:31.123456 <thread id> file.c:123] text".
int env_log_open(const char *program, const char *directory, bool quiet, const char *level,
                 struct error *err);
// "text" (also NULL), or "json": one object a line. Before or after env_log_open.
int env_log_set_format(const char *format, struct error *err);
// Opens the files anew by their names: somebody has moved them away.
void env_log_reopen(void);
void env_log_close(void);
// For programs without a log: warnings and errors go to standard error, as plain lines.
void env_log_print_warnings(void);

// The address that `command` (of the shell; NULL: nothing happens) prints takes the place of `*ip`,
// which is from mem_alloc. It is waited for: before the loop runs.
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
    bool takes_terminal; // after it: descriptor 0 becomes the session's controlling terminal
    int end_signal;      // that the child gets when this program ends; 0: none
    int cgroup_fd;       // directory of the version 2 cgroup that it begins in, or 0: the parent's
};
// Whether the kernel takes `cgroup_fd` (Linux 5.7).
bool env_can_spawn_into_cgroup(void);
struct env_child;
// `on_exit` gets waitpid's status; it never runs inside env_spawn. The handle is freed after it.
int env_spawn(struct env *env, const struct env_spawn *order,
              void (*on_exit)(void *ctx, pid_t pid, int status), void *ctx, pid_t *ret_pid,
              struct env_child **ret_child, struct error *err);
// Forgets the child: on_exit will not be called (the process is reaped all the same, if nobody else
// did).
void env_child_detach(struct env_child *child);
