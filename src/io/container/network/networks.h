// SPDX-License-Identifier: Apache-2.0
//
// The agent's side of networks: a mesos-network for each container that joins some, and another one
// when nothing of the container runs any more. Also one that has no more than a host name of its
// own goes this way, for the files in /etc that belong to it.

#pragma once

#include <stdbool.h>

#include "base/arena.h"
#include "container/containerizer.h"
#include "proto/network.pb-c.h"

struct container;

// What all containers have in common.
struct networks {
    const struct containerizer_options *options;
    char *folder;       // beneath which each has one (network.h)
    char *other_folder; // the same with the other --network_cni_root_dir_persist
    struct arena *arena;
    const Meseta__ContainerDns *dns; // --default_container_dns; or NULL
    // Only so many programs run at a time: plugins wait for each other, and have their time.
    size_t joining, leaving;
    struct list waiting; // container_network.link, to join
};
// -EINVAL: the flags make no sense.
int networks_new(const struct containerizer_options *options, struct networks **ret_networks,
                 struct error *err);
struct networks *networks_free(struct networks *networks); // NULL is fine
// Gives those that are known their networks back, and takes all others out of theirs.
void networks_recover(struct containerizer *c);

// Of one container.
struct container_network {
    struct container *container;
    const char *hostname;
    char *folder;
    enum {
        NETWORK_WANTED,
        NETWORK_ATTACHING,
        NETWORK_ATTACHED, // or as far as it came
        NETWORK_DETACHING,
        NETWORK_LEFT,
    } state;
    bool is_told_to_end;
    struct list link; // while it waits to join
    // Of the program that runs.
    size_t *count; // that it counts in; NULL: none runs
    struct program *program;
    struct arena *arena; // owns `status`
    const Mesos__V1__ContainerStatus *status;
};
void container_network_new(struct container *container, const char *hostname);
struct container_network *container_network_free(struct container_network *network);
// The one that a container is in: its own, or that of the nearest container around it. NULL: the
// host's.
const struct container_network *container_find_network(const struct container *container);

// Steps of the isolator network/cni.
int container_join_networks(struct container *container, struct error *err);
int container_leave_networks(struct container *container, struct error *err);
