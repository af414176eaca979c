// SPDX-License-Identifier: Apache-2.0
//
// The flags of mesos-agent.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "api/daemon_flags.h"

enum { AGENT_FLAGS_MISSING_MAX = 128 };

struct agent_flags {
    struct daemon_flags daemon;
    char *master;
    char *work_dir;
    char *runtime_dir;  // NULL: /var/run/mesos for root, else beneath work_dir
    char *launcher_dir; // NULL: where the program itself lies, or ../libexec/mesos from there
    char *launcher;
    char *isolation;
    char *cgroups_hierarchy;
    char *cgroups_root;
    bool cgroups_enable_cfs;
    bool revocable_cpu_low_priority;
    bool cgroups_limit_swap;
    int64_t cgroups_destroy_timeout;
    bool switch_user;
    char *resources;
    char *default_role;
    char *attributes;
    int64_t gc_delay;
    double gc_disk_headroom;
    int64_t disk_watch_interval;
    int64_t registration_backoff_factor;
    int64_t executor_registration_timeout;
    int64_t executor_reregistration_timeout;
    int64_t executor_shutdown_grace_period;
    int64_t http_heartbeat_interval;
    char *executor_environment_variables;
    int64_t recovery_timeout;
    char *recover;
    bool strict;
    char *reconfiguration_policy;
    uint64_t max_completed_executors_per_framework;
    uint64_t max_event_stream_size;
    char *fetcher_cache_dir;
    uint64_t fetcher_cache_size;
    int64_t fetcher_stall_timeout;
    char *frameworks_home;
    char *secret_resolver; // a program's path; NULL: none
    char *image_providers; // NULL: none
    char *docker_registry;
    char *docker_config; // NULL: none
    char *docker_store_dir;
    bool docker_ignore_runtime;
    char *image_provisioner_backend; // NULL: what works
    char *image_gc_config;           // JSON; NULL: images stay
    char *sandbox_directory;
    char *containerizers; // "docker" is among them, or not
    char *docker;
    char *docker_socket;
    int64_t docker_remove_delay;
    int64_t docker_stop_timeout;
    bool docker_kill_orphans;
    char *docker_mesos_image;      // NULL; else it does not start
    char *network_cni_config_dir;  // NULL: containers have no networks of their own
    char *network_cni_plugins_dir; // several have colons between them
    int64_t network_cni_timeout;
    bool network_cni_root_dir_persist;
    bool network_cni_metrics;
    char *default_container_dns; // JSON; NULL: none
    int64_t container_ports_watch_interval;
    bool enforce_container_ports;
    bool check_agent_port_range_only;
    char *container_ports_isolated_range; // NULL: all
    bool authenticate_http_executors;
    bool http_executor_domain_sockets;
    char *domain_socket_location; // a path, or systemd:NAME; NULL: in runtime_dir
    char *jwt_secret_key;         // a path; NULL: none
    int64_t container_disk_watch_interval;
    char *xfs_project_range;
    bool xfs_kill_containers;
    uint64_t xfs_quota_headroom;
    char *seccomp_config_dir; // NULL: none; so is the next
    char *seccomp_profile_name;
    char *volume_gid_range; // NULL: none
    char *perf_events;      // NULL: none
    int64_t perf_interval;
    int64_t perf_duration;
    char *docker_volume_checkpoint_dir;
    bool docker_volume_chown;
    char *nvidia_gpu_devices;              // NULL: all
    char *host_path_volume_force_creation; // NULL: none
    char *default_container_info;          // JSON; NULL: none
    char *cgroups_net_cls_primary_handle;  // these are NULL where they are not given
    char *cgroups_net_cls_secondary_handles;
    char *allowed_devices; // JSON, as the next two
    char *effective_capabilities;
    char *bounding_capabilities;
    uint64_t default_container_shm_size; // 0: as the kernel has it
    bool disallow_sharing_agent_ipc_namespace;
    bool disallow_sharing_agent_pid_namespace;
    bool enforce_container_disk_quota;
    char *credential;         // a path; NULL: none
    char *modules;            // JSON
    char *resource_estimator; // NULL: none
    char *qos_controller;     // likewise
    int64_t qos_correction_interval_min;
    int64_t oversubscribed_resources_interval;
    // Flags of Mesos that have no effect yet. Whatever the type, a value fits into 8 bytes.
    uint64_t missing[AGENT_FLAGS_MISSING_MAX];
};

// Its tables, for /flags and --help.
size_t agent_flags_tables(const struct flag_table **ret_tables);

// flags_parse, then what goes beyond a single value. A flag of Mesos that has no effect yet may be
// given only with its default value. Returns FLAGS_HELP, FLAGS_VERSION or a negative code likewise.
int agent_flags_parse(struct agent_flags *flags, int argc, char *const argv[],
                      char *const environment[], struct error *err);
void agent_flags_free(struct agent_flags *flags);
// Whether --image_gc_config can be used (images.c).
int agent_images_check_config(const char *text, struct error *err);
bool agent_flags_names_containerizer(const struct agent_flags *flags, const char *name);
// "mesos-agent", or "mesos-slave" if it was started so: its logs bear that name, as Mesos' do.
const char *agent_program_name(void);
