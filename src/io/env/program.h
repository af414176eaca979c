// SPDX-License-Identifier: Apache-2.0
//
// Runs a helper program and collects what it prints: program_start on the loop, or program_run
// where the caller may block. The program gets a session of its own, so a timeout or a cancel kills
// its children too. Nothing waits for processes that it leaves in the background.

#pragma once

#include "env/env.h"

// Stand-ins for descriptors in program_order.fds.
enum { PROGRAM_INPUT = -2, PROGRAM_OUTPUT = -3, PROGRAM_ERRORS = -4 };
#define PROGRAM_FDS(...)                                                                           \
    .fds = (const int[]){__VA_ARGS__}, .fd_count = sizeof((const int[]){__VA_ARGS__}) / sizeof(int)

struct program_order {
    const char *file;             // absolute, for program_start; NULL: arguments[0]
    const char *const *arguments; // argv, NULL-terminated
    char *const *environment;     // NULL-terminated; NULL: inherit
    const void *input;            // the content of PROGRAM_INPUT; NULL: /dev/null
    size_t input_size;
    // As in struct env_spawn; set both with PROGRAM_FDS. The default is input, output, errors.
    const int *fds;
    size_t fd_count;
    int64_t timeout_ns; // 0: none
    // With a limit, the program prints into pipes and is killed when its output exceeds the limit.
    // With 0, it prints into memory files, so it can outlive this process; 16 MiB of each are read.
    size_t output_size_max;
};

struct program_result {
    enum { PROGRAM_SUCCEEDED, PROGRAM_FAILED, PROGRAM_TIMED_OUT, PROGRAM_OVERFLOWED } end;
    int status;            // from waitpid; SIGKILL after a timeout or an overflow
    char *output, *errors; // NUL-terminated, never NULL; the receiver may change them
    size_t output_size;
};
void program_result_free(struct program_result *result); // also wipes the output
#define AUTO_PROGRAM_RESULT __attribute__((cleanup(program_result_free)))

// ---- on the loop ----
struct program;
// Runs once, from the loop. The handle is already freed; the result is freed afterwards.
typedef void program_end_fn(void *ctx, struct program_result *result);
// If this fails, `on_end` does not run.
int program_start(struct env *env, const struct program_order *order, program_end_fn *on_end,
                  void *ctx, struct program **ret_program, struct error *err);
// Both free the handle, so `on_end` does not run. They accept NULL and return NULL.
struct program *program_cancel(struct program *program); // kills the program
struct program *program_detach(struct program *program); // lets it go on
pid_t program_pid(const struct program *program);
// The text of PROGRAM_ERRORS so far. It is valid until the next call or turn.
const char *program_errors(struct program *program);

// ---- without a loop ----
// Blocks until the program has ended. The program is killed if this process ends first.
int program_run(const struct program_order *order, struct program_result *ret_result,
                struct error *err);
// For a signal handler: kills the program that program_run is waiting for, if any.
void program_kill_running(void);

// Returns a memory file that holds `data`, positioned at its start and closed on exec. Secrets are
// passed this way, because other users can read a command line.
int program_open_memory(const void *data, size_t size, int *ret_fd, struct error *err);
