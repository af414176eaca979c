// SPDX-License-Identifier: Apache-2.0
//
// Runs a short command of the engine and collects its output: `docker inspect`, `docker stop`. The
// engine may hang, so a call can have a timeout.

#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"
#include "container/docker/docker.h"
#include "env/env.h"

struct docker_call;

struct docker_answer {
    bool is_done; // it exited with status 0
    bool is_late; // it timed out
    const char *output;
    size_t size;
    struct error why; // unless is_done: the error that it printed
};

// `words` are the arguments after those of docker_put_words, NULL-terminated. A timeout of 0 means
// none. `on_answer` runs once from the loop, unless the call is cancelled; then the call is freed.
// If the program does not start, this fails and `on_answer` does not run.
int docker_call_start(struct env *env, const struct docker_place *place, const char *const *words,
                      int64_t timeout_ns,
                      void (*on_answer)(void *ctx, const struct docker_answer *answer), void *ctx,
                      struct docker_call **ret_call, struct error *err);
// Asks whether the engine has the container `name`. A failed command does not tell: its status is
// the same for a missing container and a missing engine, and its text changes between versions.
// Here the answer `is_done` whenever the engine responds.
int docker_call_find(struct env *env, const struct docker_place *place, const char *name,
                     void (*on_answer)(void *ctx, const struct docker_answer *answer), void *ctx,
                     struct docker_call **ret_call, struct error *err);
// Whether that answer shows an engine that responds and has no such container.
bool docker_answer_lacks(const struct docker_answer *answer, const char *name);
// Kills the program. Accepts NULL; returns NULL.
struct docker_call *docker_call_cancel(struct docker_call *call);
// Lets the program run on, without a callback.
struct docker_call *docker_call_let_go(struct docker_call *call);

// Whether the program is Podman, whatever its name. It blocks, but contacts no engine.
bool docker_call_is_podman(const char *docker);

// Fills in the file, arguments and environment for these `words`, in the arena. The environment is
// this process's, with the HOME of `place`.
int docker_call_prepare(const struct docker_place *place, const char *const *words,
                        struct arena *arena, struct env_spawn *spawn, struct error *err);
// Trims the text and makes one line of it, in place.
char *docker_join_lines(char *text);
