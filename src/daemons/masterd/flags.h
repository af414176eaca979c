// SPDX-License-Identifier: Apache-2.0
//
// The flags of mesos-master, which include all of Mesos'. A flag that has no effect yet is accepted
// only with its default value.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "api/daemon_flags.h"
#include "api/gate.h"
#include "replica/replica.h"

enum { MASTER_FLAGS_MISSING_MAX = 64 };

struct master_flags {
    struct daemon_flags daemon;
    char *work_dir;
    char *registry;
    uint64_t quorum;              // 0: not given
    struct replica_options place; // the flags of the registry's place; places.c fills in the rest
    char *cluster;
    char *cluster_id;
    char *launch_ports;
    char *roles;
    char *weights;
    bool root_submissions;
    uint64_t usage_max_size; // 0: no ended task is recorded
    int64_t usage_max_age;
    char *alert; // a program's path or a webhook's URL; NULL: no alerts are sent
    int64_t alert_delay;
    char *backup_dir; // `mesos cluster backup --scheduled` reads these three
    int64_t backup_interval;
    size_t backup_keep;
    int64_t allocation_interval; // 0: at once
    char *min_allocatable_resources;
    char *fair_sharing_excluded_resource_names;
    bool filter_gpu_resources;
    char *role_sorter;
    char *framework_sorter;
    bool demand_aware_shares;
    bool offer_packing;
    double allocator_agent_recovery_factor;
    int64_t allocator_recovery_timeout;
    char *whitelist; // the file's path; NULL: none
    bool require_agent_domain;
    uint64_t offer_constraints_re2_max_mem;
    int64_t offer_constraints_re2_max_program_size;
    int64_t offer_timeout; // 0: never
    int64_t agent_ping_timeout;
    uint64_t max_agent_ping_timeouts;
    int64_t agent_silence_timeout;
    int64_t agent_reregister_timeout;
    int64_t min_agent_reregister_timeout; // lower limit of the previous one; not in Mesos
    char *recovery_agent_removal_limit;   // "50%"
    char *agent_removal_rate_limit;       // "1/10mins", or NULL
    bool registry_strict;
    bool log_auto_initialize;
    int64_t registry_gc_interval;
    int64_t registry_max_agent_age;
    uint64_t registry_max_agent_count;
    char *rate_limits; // JSON; NULL: none
    const char *oci_ids;
    uint64_t max_frameworks;
    uint64_t max_completed_frameworks;
    uint64_t max_completed_tasks_per_framework;
    uint64_t max_unreachable_tasks_per_framework;
    bool publish_per_framework_metrics;
    uint64_t max_operator_event_stream_subscribers;
    uint64_t max_event_stream_size;
    int64_t event_stream_timeout;
    uint64_t max_answers_size;
    bool trust_driver_addresses;
    bool join_mesos;
    char *mesos_credential;
    char *mesos_registry;
    bool authenticate_frameworks;
    bool authenticate_http_frameworks;
    bool authenticate_agents;
    char *webui_dir;
    // Flags of Mesos that have no effect yet. Whatever the type, a value fits into 8 bytes.
    uint64_t missing[MASTER_FLAGS_MISSING_MAX];
};

// FLAGS_DONE, FLAGS_HELP, FLAGS_VERSION or a negative code. LIBPROCESS_* of the environment stand
// in for ip, port, advertise_ip and advertise_port.
int master_flags_parse(struct master_flags *flags, int argc, char *const argv[],
                       char *const environment[], struct error *err);
void master_flags_free(struct master_flags *flags);
// Parses recovery_agent_removal_limit as a fraction of 1.
int master_flags_removal_limit(const struct master_flags *flags, double *ret_part,
                               struct error *err);
// Parses agent_removal_rate_limit as the time between two removals; 0 means no limit.
int master_flags_removal_interval(const struct master_flags *flags, int64_t *ret_ns,
                                  struct error *err);
// The flags about logins, ACLs and the audit log.
struct api_gate_options master_flags_gate(const struct master_flags *flags);
size_t master_flags_tables(const struct flag_table **ret_tables);
