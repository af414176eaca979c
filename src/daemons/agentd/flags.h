// SPDX-License-Identifier: Apache-2.0
//
// The flags of mesos-agent.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "agent/agent.h"
#include "api/daemon_flags.h"
#include "container/containerizer.h"

enum { AGENT_FLAGS_MISSING_MAX = 128 };

// The table in flags.c explains each flag. A text without a default is NULL unless it is given.
struct agent_flags {
    struct daemon_flags daemon;
    // Flags are parsed straight into these two. daemon.c copies them and adds what is no flag.
    struct containerizer_options container;
    struct agent_options core;
    char *master, *credential;
    char *resources, *default_role, *attributes;
    char *publishable_ports;
    char *recover, *reconfiguration_policy;
    bool strict;
    bool give_back, dry_run, serve_only_executors;
    bool browse_volumes;
    int64_t disk_watch_interval;
    char *required_mounts, *health_script;
    int64_t health_interval, health_timeout;
    int64_t gpu_check_interval, gpu_check_timeout, gpu_idle_time;
    int64_t http_heartbeat_interval;
    uint64_t max_event_stream_size;
    char *containerizers, *docker_mesos_image;
    char *image_providers, *image_gc_config;
    char *executor_environment_variables;
    bool authenticate_http_executors, http_executor_domain_sockets;
    char *jwt_secret_key, *domain_socket_location;
    char *modules, *resource_estimator, *qos_controller;
    int64_t qos_correction_interval_min, oversubscribed_resources_interval;
    // Values of the flags that are not implemented. Every type of flag fits into 8 bytes.
    uint64_t missing[AGENT_FLAGS_MISSING_MAX];
};

// The flag tables, for /flags and --help.
size_t agent_flags_tables(const struct flag_table **ret_tables);

// Calls flags_parse, then checks the values. A flag that is not implemented may only have its
// default. Returns 0, FLAGS_HELP, FLAGS_VERSION or a negative code.
int agent_flags_parse(struct agent_flags *flags, int argc, char *const argv[],
                      char *const environment[], struct error *err);
void agent_flags_free(struct agent_flags *flags);
// Whether --image_gc_config can be used (images.c).
int agent_images_check_config(const char *text, struct error *err);
// "mesos-agent", or "mesos-slave" if it was started under that name. Log files are named after it,
// as in Mesos.
const char *agent_program_name(void);
