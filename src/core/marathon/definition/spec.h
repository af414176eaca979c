// SPDX-License-Identifier: Apache-2.0
//
// The parts of an app's definition that scheduling needs, parsed once.

#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "marathon/definition/constraint.h"
#include "marathon/definition/definition.h"

struct spec_port {
    int32_t host_port; // 0: any; -1: none is needed
    int32_t container_port;
    int32_t service_port;
    int32_t alias;    // its `publishedPort`; 0: none
    bool is_local;    // its `hostIp` is 127.0.0.1
    const char *name; // NULL: none
    const char *protocol;
    size_t n_labels, n_network_names;
    Marathon__TextEntry **labels;
    char **network_names; // none: it belongs to all networks
};

// A persistent volume.
struct spec_volume {
    const char *path; // in the sandbox
    enum spec_disk { DISK_ROOT, DISK_PATH, DISK_MOUNT } disk;
    double size, most; // MB; `most` 0: no limit
    size_t constraint_count;
    struct constraint *constraints; // on the disk's path
};

// A named volume that a task mounts.
struct spec_mount {
    const char *name;
    int64_t size; // MB, if it has to be created
    size_t n_beside;
    char **beside; // it is created on the node of these volumes
};

struct spec {
    const char *role;
    const char *user;             // as definition_user
    const char *partition;        // of a submitted run, which sets it; otherwise NULL
    bool is_pod;                  // its instances have several containers (pod.h)
    double cpus, mem, disk, gpus; // mem and disk in MB
    uint32_t instances;
    bool is_daemon; // one instance per agent; `instances` follows the count
    int64_t backoff_ns, backoff_max_ns;
    double backoff_factor;
    double minimum_health, maximum_over; // fractions of `instances`, in an upgrade
    int64_t inactive_ns, expunge_ns;     // of unreachable instances
    bool keeps_unreachable;              // never replaces them
    bool kills_oldest;                   // instead of the youngest
    bool ends_first;                     // the old instance ends before the new one starts
    int64_t sticky_ns;   // how long a successor waits for its predecessor's agent; 0: not sticky
    bool requires_ports; // the host ports must be those in the definition
    bool publishes;      // it has fixed host ports, and they are published (published_port.h)
    const Marathon__ReadinessCheck
        *readiness;                        // the check that new instances have to pass; NULL: none
    size_t readiness_port;                 // index into `ports`
    bool takes_unreserved, takes_reserved; // resources
    unsigned parts;                        // of its agent that it needs: a set of enum agent_part
    enum network_mode mode;
    size_t constraint_count;
    struct constraint *constraints;
    size_t port_count;
    struct spec_port *ports;
    size_t volume_count;
    struct spec_volume *volumes;
    double volume_disk; // MB of volumes on the agent's root disk
    size_t mount_count;
    struct spec_mount *mounts; // each name once
};

// `definition` is normalized. The spec's parts are in the arena, or point into the definition.
void spec_read(struct arena *arena, const Marathon__App *definition, struct spec *ret_spec);
void spec_free(struct spec *spec); // frees what is not in the arena
