// SPDX-License-Identifier: Apache-2.0
//
// Runs one CNI plugin and waits for it. It blocks, so it is for mesos-network, not for a daemon.

#pragma once

#include <stdint.h>

#include "container/network/cni_config.h"

struct cni_call {
    const char *command; // "ADD", "DEL"
    const char *container_id;
    const char *ns;        // the network namespace's file; NULL: it is gone
    const char *interface; // its name inside the container
    const char *path;      // colon-separated plugin directories
    int64_t patience_ms;   // timeout; then the plugin and its children are killed
};

// Searches a colon-separated list of directories. Returns NULL, or a path that the caller frees.
char *cni_find_program(const char *path, const char *name);

// `previous` is the previous plugin's result, or NULL. The plugin's output is appended to `answer`.
// Fails if the plugin fails, times out or prints too much.
int cni_run(const struct cni_call *call, const struct cni_plugin *plugin, const char *previous,
            struct buf *answer, struct error *err);
