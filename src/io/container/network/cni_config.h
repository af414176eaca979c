// SPDX-License-Identifier: Apache-2.0
//
// Parses CNI network configurations of versions 0.1 to 1.1: one plugin, or a list ("plugins").
// Mesos' "mesos-cni-port-mapper" is translated into its delegate plus the standard `portmap`.

#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/error.h"
#include "proto/mesos.pb-c.h"
#include "wire/json_tree.h"

enum {
    CNI_CONFIG_SIZE_MAX = 1 << 20, // bytes per file
    CNI_PLUGINS_MAX = 32,          // per network
};

struct cni_plugin {
    const char *type;         // the name of its program
    const char *version;      // the CNI version to call it with; NULL: the oldest
    struct json_tree *object; // its configuration
    bool is_translated;       // it replaces Mesos' port mapper
};

struct cni_network {
    const char *name;
    const char *path; // the plugin directories of a saved configuration; else NULL
    struct cni_plugin plugins[CNI_PLUGINS_MAX];
    size_t count;
};

// Parses a file's text into `arena`. Fails with -EBADMSG, -EINVAL or -E2BIG.
int cni_config_read(const char *text, size_t size, struct arena *arena,
                    struct cni_network **ret_network, struct error *err);

// Adds a container's request: the NetworkInfo in `args`, and the port mappings for plugins that
// support them. *ret_maps_ports (may be NULL) is false if there are mappings but no such plugin.
// -EINVAL: the configuration sets a key that is reserved for the agent.
int cni_config_complete(struct cni_network *network, const Mesos__V1__NetworkInfo *info,
                        struct arena *arena, bool *ret_maps_ports, struct error *err);

// Writes a plugin's input. `previous` is the previous plugin's result as JSON, or NULL.
void cni_plugin_put(const struct cni_plugin *plugin, const char *previous, struct buf *out);

// Writes a completed configuration, to be saved until the container leaves the network.
// cni_config_read can read it back.
void cni_config_put(const struct cni_network *network, const char *path, struct buf *out);

// Versions as comparable numbers: "0.4.0" is CNI_VERSION(0, 4). NULL is the oldest; 0 is invalid.
#define CNI_VERSION(major, minor) ((major) * 1000 + (minor))
int cni_version_number(const char *version);
