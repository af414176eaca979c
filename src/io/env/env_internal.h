// SPDX-License-Identifier: Apache-2.0
//
// What the files of src/io/env/ share; nobody else includes it.

#pragma once

#include "env/env.h"

#define ENV_MAGIC UINT32_C(0x454e5631)

enum { ENV_SIGNAL_COUNT = 65 };

struct env_signal {
    uv_signal_t handle;
    struct env *env;
    void (*run)(void *ctx, int signal);
    void *ctx;
};

// What env_watch_turns keeps (src/io/env/busy.c). Times are monotonic.
struct env_busy {
    int64_t turn_began, step_began;
    bool has_woken;   // the sleep before this turn was taken off
    int64_t slept;    // in all turns
    int64_t computed; // processor time up to this turn
    enum env_step kind;
    char text[128];
    size_t text_size;
    // The turn's longest step so far.
    int64_t longest_ns;
    enum env_step longest_kind;
    char longest_text[128];
    int64_t told_at; // the log's last line about this
    unsigned untold_count;
    struct env_longest recent, former; // of this minute, of the one before
    int64_t window_began;
};

struct env {
    uint32_t magic;
    uv_loop_t loop;
    uv_prepare_t prepare;  // the turn's end: hooks, then the next deadline
    uv_check_t check;      // after the poll: timers that are due
    uv_timer_t alarm;      // bounds the sleep; runs nothing itself
    uv_idle_t awake;       // while there is work in the background: no sleep; runs nothing itself
    uint64_t alarm_due_ms; // what the alarm is set to, UINT64_MAX while it is not set
    struct timers timers;
    int64_t timers_end;     // no more of those that are due in this turn, from then on
    struct list hooks;      // env_hook.link, in order of asking
    struct list background; // the same, of those that share a part of each turn
    struct env_busy *busy;  // NULL: nobody asked for it
    uintptr_t heap_from;    // the part in huge pages; 0: nobody asked for them
    uintptr_t heap_end;     // when they were asked for last
    struct instant now;
    bool now_is_stale; // the clocks are read again when somebody asks
    bool is_running;   // env_run is on the stack
    bool stopped;
    int status;
    struct env_signal *signals[ENV_SIGNAL_COUNT];
    struct list reloads;       // env_reload.link
    struct list children;      // env_child.link
    struct env_pools *pools;   // NULL once env_free has begun
    uv_async_t async;          // threads have done something
    struct timer thread_retry; // set while the system gives no thread
};

int64_t env_read_clock(clockid_t clock); // ns
void env_signals_close(struct env *env); // turns the loop until all that is closed has gone
void env_busy_begin(struct env *env);    // the loop is about to run
void env_busy_end_turn(struct env *env);
void env_busy_forget_sleep(struct env *env); // a signal cut it short: libuv does not count it

void env_heap_end_turn(struct env *env);

// The threads (src/io/env/work.c). env_work_close waits for none that is at work.
void env_work_open(struct env *env);
void env_work_close(struct env *env);

// Starts a child that no loop watches; the caller reaps it and closes the pidfd (child.c).
int env_child_start(const struct env_spawn *order, pid_t *ret_pid, int *ret_pidfd,
                    struct error *err);
// Drops the watches of the children that still run (src/io/env/child.c).
void env_children_forget(struct env *env);

// What the child does between clone and exec (src/io/env/child_exec.c). The two share memory until
// the exec, so everything is prepared by the parent and nothing is allocated.
struct env_child_order {
    const struct env_spawn *spawn;
    int *fds;                // a copy of spawn->fds, which the child changes
    int error;               // errno of the step that failed, 0 when exec was reached
    const char *failed_step; // its name
};
int env_child_exec(void *order); // entry of clone()

// Runs the child up to its exec. Returns its pid, or a negative errno (src/io/env/child_clone.c).
pid_t env_child_clone(struct env_child_order *order, int *ret_pidfd);
