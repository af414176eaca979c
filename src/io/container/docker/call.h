// SPDX-License-Identifier: Apache-2.0
//
// A short call of the engine's program, whose output is wanted: `docker inspect`, `docker stop`.
// The engine may hang, so each has its patience.

#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"
#include "container/docker/docker.h"
#include "env/env.h"

struct docker_call;

struct docker_answer {
    bool is_done; // with status 0
    bool is_late; // the engine did not answer, and was not waited for any longer
    const char *output;
    size_t size;
    struct error why; // where it is not done: what the program complained of
};

// `words` are what follows after those of docker_put_words, NULL-terminated. No patience: 0. The
// answer comes from the loop, once, unless the call is cancelled before; then the call is gone.
// Negative: the program does not start, and no answer comes.
int docker_call_start(struct env *env, const struct docker_place *place, const char *const *words,
                      int64_t timeout_ns,
                      void (*on_answer)(void *ctx, const struct docker_answer *answer), void *ctx,
                      struct docker_call **ret_call, struct error *err);
// Ends the program. NULL is fine; returns NULL.
struct docker_call *docker_call_cancel(struct docker_call *call);
// The program goes on, and nobody hears of it.
struct docker_call *docker_call_let_go(struct docker_call *call);

// Fills in the file, arguments and environment for these `words`, in the arena. The environment is
// this process's, with the HOME of `place`.
int docker_call_prepare(const struct docker_place *place, const char *const *words,
                        struct arena *arena, struct env_spawn *spawn, struct error *err);
// Trims the text and makes one line of it, in place.
char *docker_join_lines(char *text);
