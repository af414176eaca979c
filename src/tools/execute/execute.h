// SPDX-License-Identifier: Apache-2.0
//
// mesos-execute: runs one task or task group from the shell, and prints its progress as Mesos does.

#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/error.h"
#include "base/flags.h"
#include "proto/mesos.pb-c.h"

// The values of the flags; execute_flag_table describes them.
struct execute_options {
    char *master;
    char *task;
    char *task_group;
    char *name;
    bool shell;
    char *command;
    char *env;
    char *resources;
    char *hadoop;
    char *hdfs;
    char *package;
    bool overwrite;
    bool checkpoint;
    char *appc_image;
    char *docker_image;
    char *framework_capabilities;
    char *containerizer;
    char *effective_capabilities;
    char *bounding_capabilities;
    char *rlimits;
    char *role;
    int64_t kill_after; // nanoseconds
    char *networks;
    char *principal;
    char *secret;
    char *volumes;
    char *content_type;
    bool tty;
    bool partition_aware;
    bool quiet;
    char *logging_level;
    int64_t logbufsecs;
    bool initialize_driver_logging;
};

extern const struct flag_table execute_flag_table;

// These check the flags and build messages in the arena. Errors are -EINVAL, or -ENOTSUP for an
// unsupported feature; the text names the flag. A single task is returned as a group of one, but
// only --task_group launches a group.
int execute_make_tasks(const struct execute_options *options, struct arena *arena,
                       Mesos__V1__TaskGroupInfo **ret_tasks, struct error *err);
int execute_make_framework(const struct execute_options *options, struct arena *arena,
                           Mesos__V1__FrameworkInfo **ret_framework, struct error *err);

// Subtracts `resources` from `left`, the rest of an offer, preferring those reserved for `role`.
// Replaces `resources` by the ones taken. Returns false if the offer lacks them.
struct resources;
bool execute_take(const char *role, struct resources *left, struct arena *arena,
                  Mesos__V1__Resource ***resources, size_t *count);

// The whole program.
int execute_main(int argc, char **argv);
