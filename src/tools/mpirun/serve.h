// SPDX-License-Identifier: Apache-2.0
//
// What mesos-mpirun answers while a job begins. To the agents, at a port: each fetches the order of
// its place, and the files that are brought along. The answer with the order waits, so that no
// place does anything before all are there. To the launchers (launcher.c), at a domain socket: each
// hands over the command of a place and hears how that ended.

#pragma once

#include <stddef.h>
#include <stdint.h>

#include "env/env.h"
#include "mpirun/mpirun.h"

struct serve;

struct serve_callbacks {
    // An agent has come for the order of this place; it waits for serve_give_order.
    void (*on_place)(void *ctx, size_t place);
    // It went without it.
    void (*on_place_gone)(void *ctx, size_t place);
    // mpiexec wants this command of the shell to run at the place with that label. Returns the
    // place, which hears by serve_end_launch when it ended; -1 with `ret_why`: it cannot be.
    int (*on_launch)(void *ctx, const char *label, const char *command, const char **ret_why);
};

// `key` is what the agents' addresses have in them, and nobody else knows.
struct serve_options {
    const char *ip;
    const char *socket_path;
    size_t place_count;
    const struct mpirun_files *files;
};
int serve_new(struct env *env, const struct serve_options *options,
              const struct serve_callbacks *callbacks, void *ctx, struct serve **ret_serve,
              struct error *err);
struct serve *serve_free(struct serve *serve); // NULL is fine; returns NULL

// Where the agent of a place finds its order, and a file.
void serve_put_order_uri(const struct serve *serve, size_t place, struct buf *out);
void serve_put_file_uri(const struct serve *serve, size_t place, size_t file, struct buf *out);
// Whether it has asked for either.
bool serve_has_come(const struct serve *serve, size_t place);

void serve_give_order(struct serve *serve, size_t place, const char *script);
// Nothing happens if nobody waits for it.
void serve_end_launch(struct serve *serve, size_t place, int status);
