// SPDX-License-Identifier: Apache-2.0
//
// Private to src/io/env/.

#pragma once

#include "env/env.h"

#define ENV_MAGIC UINT32_C(0x454e5631)

#define ENV_READING_NS (20 * NS_PER_MS) // a turn reads no more sockets after this long

enum { ENV_SIGNAL_COUNT = 65 };

struct env_signal {
    uv_signal_t handle;
    struct env *env;
    void (*run)(void *ctx, int signal);
    void *ctx;
};

// The state of env_watch_turns (busy.c). Times are monotonic.
struct env_busy {
    int64_t turn_began, step_began;
    bool has_woken;   // the sleep before this turn has been subtracted
    int64_t slept;    // total idle time so far
    int64_t computed; // CPU time before this turn
    enum env_step kind;
    char text[128];
    size_t text_size;
    // The turn's longest step so far.
    int64_t longest_ns;
    enum env_step longest_kind;
    char longest_text[128];
    int64_t told_at; // when a long turn was last logged
    unsigned untold_count;
    struct instant lag_checked;        // when the listening clock was last compared with real time
    struct env_longest recent, former; // this minute, and the one before
    int64_t window_began;
};

struct env {
    uint32_t magic;
    uv_loop_t loop;
    uv_prepare_t prepare;  // the turn's end: hooks, then the next deadline
    uv_check_t check;      // after the poll: timers that are due
    uv_timer_t alarm;      // bounds the sleep; runs nothing itself
    uv_idle_t awake;       // prevents sleeping during background work; runs nothing itself
    uint64_t alarm_due_ms; // what the alarm is set to, UINT64_MAX while it is not set
    struct timers timers;
    int64_t timers_end;     // no more timers run in this turn after this time
    struct list hooks;      // env_hook.link, in the order of queueing
    struct list background; // the same, for background work
    struct list urgent;     // env_input.link, oldest first
    struct list waiting;    // the same, for input that is not urgent
    bool reads_late;        // input was waiting when this turn began
    int64_t wake_due;       // when the current sleep should end at the latest; monotonic
    int64_t woke;           // the start of this turn, on the listening clock
    struct env_busy *busy;  // NULL: turns are not measured
    uintptr_t heap_from;    // start of the huge-page part of the heap; 0: not enabled
    uintptr_t heap_end;     // the heap's end at the last madvise
    struct timer heap_peak; // set until a peak is over
    struct instant now;
    bool now_is_stale; // env_now must read the clocks again
    bool is_running;   // env_run is on the stack
    bool stopped;
    int status;
    struct env_signal *signals[ENV_SIGNAL_COUNT];
    struct list reloads;       // env_reload.link
    struct list children;      // env_child.link
    struct env_pools *pools;   // NULL once env_free has begun
    uv_async_t async;          // signalled when a thread has finished work
    struct timer thread_retry; // set while creating a thread fails
};

void env_signals_close(struct env *env); // runs the loop until all closed handles are freed
void env_busy_begin(struct env *env);    // the loop is about to run
void env_busy_end_turn(struct env *env);
void env_busy_forget_sleep(struct env *env); // after a signal, which libuv does not time

void env_heap_end_turn(struct env *env);

// input.c. env_advance_clock sets now.mono and now.behind.
void env_advance_clock(struct env *env, int64_t mono);
bool env_has_input_waiting(const struct env *env);
void env_read_waiting(struct env *env);

// The threads (work.c). env_work_close does not wait for a thread that may hang.
void env_work_open(struct env *env);
void env_work_close(struct env *env);

// Starts a child that no loop watches; the caller reaps it and closes the pidfd (child.c).
int env_child_start(const struct env_spawn *order, pid_t *ret_pid, int *ret_pidfd,
                    struct error *err);
// Drops the watches of the children that still run (src/io/env/child.c).
void env_children_forget(struct env *env);

// The child's instructions between clone and exec (child_exec.c). It shares the parent's memory
// until the exec, so the parent prepares everything and the child allocates nothing.
struct env_child_order {
    const struct env_spawn *spawn;
    int *fds;                // a copy of spawn->fds, which the child changes
    int error;               // errno of the step that failed, 0 when exec was reached
    const char *failed_step; // its name
};
int env_child_exec(void *order); // entry of clone()

// Runs the child up to its exec. Returns its pid, or a negative errno (src/io/env/child_clone.c).
pid_t env_child_clone(struct env_child_order *order, int *ret_pidfd);
