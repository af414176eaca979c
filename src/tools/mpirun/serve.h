// SPDX-License-Identifier: Apache-2.0
//
// mesos-mpirun's two HTTP servers. Over TCP, each agent fetches the copied files and its script.
// The script is held back until all agents have asked. Over a Unix socket, each
// launcher (launcher.c) submits a place's command and waits for its exit status.

#pragma once

#include <stddef.h>
#include <stdint.h>

#include "env/env.h"
#include "mpirun/mpirun.h"

struct serve;

struct serve_callbacks {
    // The agent of this place asked for its script, and waits for serve_give_script.
    void (*on_place)(void *ctx, size_t place);
    // That agent disconnected before it got the script.
    void (*on_place_gone)(void *ctx, size_t place);
    // mpiexec wants to run a shell command on the place with this label. Returns the place's index,
    // or -1 with `ret_why`. The launcher then waits for serve_end_launch.
    int (*on_launch)(void *ctx, const char *label, const char *command, const char **ret_why);
};

// The agents' URLs contain a random key, so that nobody else can fetch from them.
struct serve_options {
    bool has_tls; // with a key that the URLs pin
    const char *ip;
    struct launch_ports ports; // for the agents
    const char *socket_path;
    size_t place_count;
    const struct mpirun_files *files;
};
int serve_new(struct env *env, const struct serve_options *options,
              const struct serve_callbacks *callbacks, void *ctx, struct serve **ret_serve,
              struct error *err);
struct serve *serve_free(struct serve *serve); // NULL is fine; returns NULL

// These write the URL of a place's script, and of one of its files.
void serve_put_script_uri(const struct serve *serve, size_t place, struct buf *out);
void serve_put_file_uri(const struct serve *serve, size_t place, size_t file, struct buf *out);
uint16_t serve_port(const struct serve *serve); // to which the agents connect
// Returns true once the place's agent has requested either.
bool serve_has_come(const struct serve *serve, size_t place);

void serve_give_script(struct serve *serve, size_t place, const char *script);
// Sends the exit status to the place's launcher, if one is waiting.
void serve_end_launch(struct serve *serve, size_t place, int status);
