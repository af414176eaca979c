// SPDX-License-Identifier: Apache-2.0
//
// The description of a container and of its end. The agent's core, its shell and the containerizer
// share these types.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "model/hard_limits.h"
#include "model/resources.h"
#include "model/task_state.h"
#include "proto/mesos.pb-c.h"

// Limits beyond cpus and memory: a member of struct container_limits, and its value from
// `resources`; 0 means that none was asked for. A row is also saved in a container's run file, by
// its position, so add new rows at the end.
#define CONTAINER_LIMITS(ROW)                                                                      \
    ROW(uint64_t, disk_bytes, mem_bytes(resources_sandbox_disk(resources)))                        \
    ROW(int64_t, gpus, (resources_scalar(resources, "gpus") + 999) / 1000)
#define CONTAINER_LIMIT_MEMBER(type, name, value) type name;

// A container's requests and limits. A limit of 0 means that the request is also the limit.
struct container_limits {
    int64_t cpus, cpus_max; // thousandths; INT64_MAX: no limit
    uint64_t mem_bytes;
    uint64_t mem_max_bytes; // UINT64_MAX: no limit
    bool has_revocable_cpus;
    bool is_mem_exact; // an operator sets the memory limit, so it may also fall
    CONTAINER_LIMITS(CONTAINER_LIMIT_MEMBER)
};
// `resources` may be NULL.
struct container_limits container_limits_make(const struct resources *resources,
                                              const struct hard_limits *limits);

// A persistent volume in a sandbox.
struct container_volume {
    const char *source; // the volume's directory, absolute
    const char *target; // where it appears, relative to the sandbox
    bool keeps_owner;   // already in use; otherwise it is chowned to the container's user
    bool is_read_only;
    const Mesos__V1__Resource *resource; // the volume's resource
};

// The container's image, or NULL. `info` may be NULL.
static inline const Mesos__V1__Image *container_image_of(const Mesos__V1__ContainerInfo *info)
{
    return info != NULL && info->mesos != NULL ? info->mesos->image : NULL;
}

// What the container says about Docker's rules, or NULL. `info` may be NULL.
static inline const Mesos__V1__OciInfo *container_oci_of(const Mesos__V1__ContainerInfo *info)
{
    return info != NULL && info->type == MESOS__V1__CONTAINER_INFO__TYPE__MESOS ? info->oci : NULL;
}

// Everything needed to launch a container. The caller builds it, with all its parts in its arena,
// and passes ownership on.
struct container_spec {
    struct arena *arena;
    const char *id;      // "<parent id>.<name>" for a nested container
    const char *sandbox; // absolute; is created and chowned to the user
    bool has_latest;     // point a `latest` symlink beside the sandbox at it
    const char *user;    // to run as; NULL: the agent's own, or a parent's
    uint32_t first_id;   // of that user's range of ids (id_range.h); 0: the node knows none
    const Mesos__V1__CommandInfo *command;
    const Mesos__V1__ContainerInfo *info; // settings for the isolators; or NULL
    char **environment;                   // "NAME=value", NULL-terminated; or NULL
    struct container_limits limits;
    const char *shared_gpu; // containers with the same text get the same GPU; NULL: none
    const struct container_volume *volumes; // not for nested ones
    size_t volume_count;
    // The volumes that `info` names by NAMED_VOLUME. Here `target` is the persistence id.
    const struct container_volume *named;
    size_t named_count;
    // The values that came with the launch (stored_secret.h), also for nested containers.
    const struct stored_secret *secrets;
    size_t secret_count;
    bool outlives_agent; // keeps running when the agent exits
    bool is_docker;      // run by the Docker engine; the process only supervises it
    // The process is the executor of one command task. The terminal and the limits apply to that
    // task.
    bool is_command_task;
    bool is_job;           // of the queue, of cron, or of mesos-mpirun
    bool is_pod;           // the process is the default executor, whose tasks are nested
    bool has_checks;       // that task has a check or a health check of its own
    bool has_grace_at_oom; // see task_start.h
    bool has_oom_bias;     // see TaskInfo.meseta_oom_bias
    int32_t oom_bias_mb;   // likewise
    bool has_own_output;   // see task_output.h
    bool has_lease;        // see lease.h
    // The helper may start this task before the executor (task_start.h); or NULL.
    const Mesos__V1__TaskInfo *early_task;
    // Runs no executor. It outlives the agent, and the next agent finds it without a checkpoint.
    bool is_standalone;
    // An interactive nested container. It has its parent's environment and working directory, and
    // ends with the agent.
    bool is_session;
    // The agent is of a secure cluster, so the user gets no more than she has by ssh.
    bool is_among_strangers;
    bool is_of_member; // a member commands its user, who must then not have the cluster's keys
    bool is_held;      // the launch waits for containerizer_begin()
    // Its owner has no node access (node_access.h), so no name or redirect leads a download to the
    // node's localhost.
    bool lacks_node_access;
};
struct container_spec *container_spec_new(const char *id);
struct container_spec *container_spec_free(struct container_spec *spec); // NULL is fine

// What the helper has done with a spec's `early_task`.
enum container_early {
    EARLY_NOT_BEGUN,
    EARLY_BEGUN,
    EARLY_FINISHED, // it has exited with 0, and has had no executor
};

// How a container ended.
struct container_termination {
    bool has_status;
    int status; // as waitpid gives it
    bool has_reason;
    Mesos__V1__TaskStatus__Reason reason; // such as CONTAINER_LIMITATION_MEMORY
    const char *message;                  // the usage and the limit; or NULL
    unsigned cause;                       // of base/codes.h; or 0
    struct resources *limited;            // the resources that exceeded their limit; or NULL
    bool never_began;                     // an earlier agent exited before it started the process
    struct task_use used;                 // of a nested one, with a reason, or EARLY_FINISHED
    enum container_early early;
    bool has_only_pulled; // as its OciInfo asks
    bool has_no_user;     // the user is unknown, or the agent cannot switch to it
};
