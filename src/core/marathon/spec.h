// SPDX-License-Identifier: Apache-2.0
//
// What decisions need of an app's definition, read out of it once.

#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "marathon/constraint.h"
#include "marathon/definition.h"

struct spec_port {
    int32_t host_port; // 0: any; -1: none is needed
    int32_t container_port;
    int32_t service_port;
    const char *name; // NULL: none
    const char *protocol;
    const struct json_tree *labels;
    const struct json_tree *networks; // names of those that it belongs to; none: to all
};

// A persistent one.
struct spec_volume {
    const char *path; // in the sandbox
    enum spec_disk { DISK_ROOT, DISK_PATH, DISK_MOUNT } disk;
    double size, most; // MB; `most` 0: no limit
    size_t constraint_count;
    struct constraint *constraints; // of the disk's path
};

struct spec {
    const char *role;
    bool is_pod;                  // its instances have several containers (pod.h)
    double cpus, mem, disk, gpus; // mem and disk in MB
    uint32_t instances;
    bool is_daemon; // one on every agent; `instances` follows
    int64_t backoff_ns, backoff_max_ns;
    double backoff_factor;
    double minimum_health, maximum_over;   // shares of `instances` during an upgrade
    int64_t inactive_ns, expunge_ns;       // of unreachable instances
    bool keeps_unreachable;                // for ever
    bool kills_oldest;                     // first
    bool ends_first;                       // the old instance, then the new one starts
    bool requires_ports;                   // those of the definition
    const struct json_tree *readiness;     // the check that new instances have to pass; NULL: none
    size_t readiness_port;                 // in `ports`
    bool takes_unreserved, takes_reserved; // resources
    enum network_mode mode;
    size_t constraint_count;
    struct constraint *constraints;
    size_t port_count;
    struct spec_port *ports;
    size_t volume_count;
    struct spec_volume *volumes;
    double volume_disk; // MB: those of them that lie on the agent's own disk
};

// Its parts are in the arena, or point into the definition, which is a normal one.
void spec_read(struct arena *arena, struct json_tree *definition, struct spec *ret_spec);
// Those of a list, as an app has it, that are persistent.
void spec_read_volumes(struct arena *arena, const struct json_tree *list, struct spec *spec);
void spec_free(struct spec *spec); // what the arena does not free
