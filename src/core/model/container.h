// SPDX-License-Identifier: Apache-2.0
//
// What the agent's core, its shell and the containerizer say to each other of a container: what it
// is to be, and how it ended.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "model/hard_limits.h"
#include "model/resources.h"
#include "proto/mesos.pb-c.h"

// Limits beyond cpus and memory: a member of struct container_limits, and its value from
// `resources`; 0 means that none was asked for. A row is also saved in a container's run file, by
// its position, so add new rows at the end.
#define CONTAINER_LIMITS(ROW)                                                                      \
    ROW(uint64_t, disk_bytes, mem_bytes(resources_sandbox_disk(resources)))                        \
    ROW(int64_t, gpus, resources_scalar(resources, "gpus") / 1000)
#define CONTAINER_LIMIT_MEMBER(type, name, value) type name;

// What was asked for, and what is the most: 0 where what was asked for is the limit as well.
struct container_limits {
    int64_t cpus, cpus_max; // thousandths; INT64_MAX: no limit
    uint64_t mem_bytes;
    uint64_t mem_max_bytes; // UINT64_MAX: no limit
    bool has_revocable_cpus;
    CONTAINER_LIMITS(CONTAINER_LIMIT_MEMBER)
};
// `resources` may be NULL.
struct container_limits container_limits_make(const struct resources *resources,
                                              const struct hard_limits *limits);

// A persistent volume in a sandbox.
struct container_volume {
    const char *source; // the volume's directory, absolute
    const char *target; // where it appears, relative to the sandbox
    bool keeps_owner;   // others use it now; else it becomes the container's user's
    bool is_read_only;
    const Mesos__V1__Resource *resource; // what it was made of
};

// The image that is asked for, or NULL. `info` may be NULL.
static inline const Mesos__V1__Image *container_image_of(const Mesos__V1__ContainerInfo *info)
{
    return info != NULL && info->mesos != NULL ? info->mesos->image : NULL;
}

// The description of a container. Whoever asks for one makes it, with all it points to in its
// arena, and hands it on for good.
struct container_spec {
    struct arena *arena;
    const char *id;      // of a nested one its parent's, a dot, and a name
    const char *sandbox; // absolute; made, and given to the user
    bool has_latest;     // a link `latest` beside the sandbox is to lead to it
    const char *user;    // to run as; NULL: the agent's own, or a parent's
    const Mesos__V1__CommandInfo *command;
    const Mesos__V1__ContainerInfo *info; // what it asks isolators for; or NULL
    char **environment;                   // "NAME=value", NULL-terminated; or NULL
    struct container_limits limits;
    const struct container_volume *volumes; // not for nested ones
    size_t volume_count;
    bool outlives_agent; // goes on when the agent's process ends
    bool is_docker;      // of the Docker engine: its process is what watches over it there
    // Its process is the executor of a single task, which has the terminal and the limits.
    bool is_command_task;
    // Is nobody's executor: outlives the agent, and a later one finds it by itself.
    bool is_standalone;
    // A nested one that somebody talks to: has the parent's environment and working directory, and
    // never outlives the agent.
    bool is_session;
    bool is_held; // nothing is done for it before containerizer_begin
};
struct container_spec *container_spec_new(const char *id);
struct container_spec *container_spec_free(struct container_spec *spec); // NULL is fine

// How a container ended.
struct container_termination {
    bool has_status;
    int status; // as waitpid gives it
    bool has_reason;
    Mesos__V1__TaskStatus__Reason reason; // CONTAINER_LIMITATION_MEMORY, CONTAINER_LAUNCH_FAILED,
    const char *message;                  // with what was used, and the limit; or NULL
    struct resources *limited;            // what went beyond its limit, or NULL
    bool never_began; // an earlier agent ended before it had started the first process
    bool has_no_user; // its user is unknown, or this agent may not become that one
};
