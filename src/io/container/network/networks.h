// SPDX-License-Identifier: Apache-2.0
//
// The agent's side of networks. It runs one mesos-network when a container joins its networks, and
// another after the container has ended. A container with only its own host name goes this way too,
// for its files in /etc.

#pragma once

#include <stdbool.h>

#include "base/arena.h"
#include "container/containerizer.h"
#include "proto/network.pb-c.h"

struct container;

// The state shared by all containers.
struct networks {
    const struct containerizer_options *options;
    // In runtime_dir and in work_dir. Each holds one folder per container (network.h).
    char *runtime_folder, *lasting_folder;
    const char *folder; // the one for new containers, by --network_cni_root_dir_persist
    struct arena *arena;
    const Meseta__ContainerDns *dns;    // --default_container_dns; or NULL
    const struct port_aliases *aliases; // or NULL
    // Running programs. They are limited, because plugins wait for each other and have a timeout.
    size_t joining, leaving;
    struct list waiting;     // container_network.link; waiting to join
    struct overlay *overlay; // ../overlay/members.h
};
// -EINVAL: the flags are invalid.
int networks_new(const struct containerizer_options *options, struct networks **ret_networks,
                 struct error *err);
struct networks *networks_free(struct networks *networks); // NULL is fine
// Restores the networks of recovered containers, and takes all other containers out of theirs.
void networks_recover(struct containerizer *c);

// The networks of one container.
struct container_network {
    struct container *container;
    const char *hostname;
    char *folder;
    enum {
        NETWORK_WANTED,
        NETWORK_ATTACHING,
        NETWORK_ATTACHED, // also after a failed attach
        NETWORK_DETACHING,
        NETWORK_LEFT,
    } state;
    bool is_told_to_end;
    struct list link; // while it waits to join
    // The running mesos-network.
    size_t *count; // points to `joining` or `leaving`; NULL: none is running
    struct program *program;
    struct arena *arena; // owns `status`
    const Mesos__V1__ContainerStatus *status;
};
void container_network_new(struct container *container, const char *hostname);
struct container_network *container_network_free(struct container_network *network);
// Returns the container's own network, or that of its nearest ancestor with one. NULL: it is in the
// host's.
const struct container_network *container_find_network(const struct container *container);

// Steps of the isolator network/cni.
int container_join_networks(struct container *container, struct error *err);
int container_leave_networks(struct container *container, struct error *err);
// Logs mesos-network's lines by their level. The last error goes to `err`.
void networks_take_lines(const char *errors, struct error *err);
// Fails with -ENOENT if the directory of --network_cni_config_dir is missing.
int networks_find_configs(struct containerizer *c, struct error *err);
// Returns an order for mesos-network, with the fields that are the same for all containers.
Meseta__NetworkOrder networks_begin_order(const struct containerizer *c, struct arena *arena);
