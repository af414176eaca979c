// SPDX-License-Identifier: Apache-2.0
//
// Configurations of networks, as operators write them for plugins by the Container Network
// Interface: one plugin, or a list of them ("plugins"), of versions 0.1 to 1.1. And Mesos' own form
// "mesos-cni-port-mapper", which means the plugin that it delegates to, and then the standard
// `portmap`.

#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/error.h"
#include "proto/mesos.pb-c.h"
#include "wire/json_tree.h"

enum {
    CNI_CONFIG_SIZE_MAX = 1 << 20, // bytes of a file
    CNI_PLUGINS_MAX = 32,          // of a network
};

struct cni_plugin {
    const char *type;         // its program
    const char *version;      // that it is spoken to in; NULL: the oldest
    struct json_tree *object; // its configuration
    bool is_translated;       // it stands for Mesos' port mapper
};

struct cni_network {
    const char *name;
    const char *path; // where the plugins were, in what was kept; else NULL
    struct cni_plugin plugins[CNI_PLUGINS_MAX];
    size_t count;
};

// A file's text; what is read lies in `arena`. -EBADMSG, -EINVAL: the text says what is wrong.
int cni_config_read(const char *text, size_t size, struct arena *arena,
                    struct cni_network **ret_network, struct error *err);

// Adds what a container asks for: `args` with the whole NetworkInfo, and the port mappings for
// plugins that can do with them. `ret_maps_ports` (may be NULL): there is one, or there is nothing
// to map. -EINVAL: the configuration has what only we may set.
int cni_config_complete(struct cni_network *network, const Mesos__V1__NetworkInfo *info,
                        struct arena *arena, bool *ret_maps_ports, struct error *err);

// What a plugin reads. `previous` is the result of the one before it, as JSON, or NULL.
void cni_plugin_put(const struct cni_plugin *plugin, const char *previous, struct buf *out);

// A completed one, to be kept until the container leaves the network; cni_config_read takes it.
void cni_config_put(const struct cni_network *network, const char *path, struct buf *out);

// Versions as numbers to compare: "0.4.0" is CNI_VERSION(0, 4). NULL is the oldest; 0: it is none.
#define CNI_VERSION(major, minor) ((major) * 1000 + (minor))
int cni_version_number(const char *version);
