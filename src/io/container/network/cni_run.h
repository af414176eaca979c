// SPDX-License-Identifier: Apache-2.0
//
// Runs plugins, one at a time, and waits for them: for mesos-network, not for a daemon.

#pragma once

#include <stdint.h>

#include "container/network/cni_config.h"

struct cni_call {
    const char *command; // "ADD", "DEL"
    const char *container_id;
    const char *ns;        // the file of the network's namespace; NULL: it is gone
    const char *interface; // within
    const char *path;      // folders with plugins, colons between them
    int64_t patience_ms;   // then the plugin is killed, with all that it started
};

// `previous` is the result of the plugin before this one, or NULL. What it prints goes to
// `answer`. It fails when the plugin does, does not end, or prints too much; the text says which.
int cni_run(const struct cni_call *call, const struct cni_plugin *plugin, const char *previous,
            struct buf *answer, struct error *err);
