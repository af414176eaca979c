// SPDX-License-Identifier: Apache-2.0
//
// The flags of mesos-marathon, with Marathon's names and defaults. Durations are plain
// milliseconds, as in Marathon. Each flag can also be set in the environment, as MARATHON_NAME.

#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "api/daemon_flags.h"
#include "replica/replica.h"

enum { MARATHON_FLAGS_MISSING_MAX = 24 };

// In a flag's list. A file of settings may have one item on each line.
#define LIST_SEPARATORS ", \t\r\n"

struct marathon_flags {
    struct daemon_flags daemon; // only its TLS and log settings are used
    char *master;
    char *work_dir; // NULL: state is in ZooKeeper
    char *zk;       // NULL: no ZooKeeper
    char *peers;    // NULL: no group
    char *group_credential;
    bool leave_group;
    int64_t election_timeout; // ns
    char *http_address;
    int64_t http_port;
    bool disable_http;
    char *https_address; // NULL: http_address
    int64_t https_port;
    char *ssl_keystore_path; // NULL: no HTTPS beside HTTP
    char *ssl_keystore_password;
    char *http_tls; // "optional", "required" or NULL
    bool has_peers_of_roster;
    bool serves_tls;        // at http_port, by --ssl_cert_file
    char *http_credentials; // "user:password"; NULL: no login is required
    char *http_users;       // a file of logins, instead of that
    char *http_writers;     // names; NULL: all users may change something
    uint64_t app_log_size;  // 0: no rotation
    uint64_t auto_mem_limit;
    int64_t dns_port;  // 0: off
    char *dns_address; // NULL: http_address
    char *dns_domain;
    int64_t dns_ttl; // seconds
    char *hostname;
    char *framework_name;
    char *cluster_id; // NULL: that of the state
    char *launch_ports;
    char *mail_program;        // NULL: jobs send no mail
    char *take_over_framework; // NULL: only one whose state was kept in the same place
    char *from_marathon;       // NULL: there is none to take over
    char *mesos_role;
    char *mesos_user; // NULL: the user that has started the service
    char *principal;
    char *secret;
    char *secret_file;
    int64_t failover_timeout; // seconds
    bool checkpoint;
    bool disable_checkpoint;
    char *webui_url;
    char *mesos_leader_ui_url;
    int64_t local_port_min, local_port_max;
    char *default_network_name;
    char *env_vars_prefix;
    int64_t draining_seconds;
    bool maintenance_mode, disable_maintenance_mode;
    int64_t min_ready_time;      // ns
    int64_t task_launch_timeout; // ms, like the durations below
    int64_t reconciliation_interval;
    int64_t decline_offer_duration;
    int64_t http_event_request_timeout;
    int64_t http_event_patience;
    int64_t max_running_deployments;
    int64_t zk_max_versions;
    int64_t zk_session_timeout;
    int64_t zk_timeout;
    uint64_t max_answers_size;
    char *describe; // the document to print, in place of serving; NULL: none
    char *http_submitters;
    bool members_queue_only;
    const char *job_access;
    bool job_requeue;
    char *owner_limits;
    double headroom;
    char *default_runtime;
    char *run_order;
    int64_t run_history_age;
    uint64_t run_history_size;
    char *access_control_allow_origin; // NULL: none
    char *allowed_origins;
    char *http_endpoints; // NULL: none
    char *enable_features;
    bool has_gpus, has_killing_state; // from enable_features
    uint64_t missing[MARATHON_FLAGS_MISSING_MAX];
};

// Like flags_parse, but also accepts `--name value`. After an error `flags` owns nothing.
int marathon_flags_parse(struct marathon_flags *flags, int argc, char *const argv[],
                         char *const environment[], struct error *err);
// Copies the words, with "--name value" as "--name=value". The caller frees them and the list.
char **marathon_flags_join(int argc, char *const argv[], int *ret_argc);
size_t marathon_flags_tables(const struct flag_table **ret_tables);
// Once the log is open: makes --mesos_leader_ui_url a web address, or drops it. Warns of either.
void marathon_flags_settle_ui_url(struct marathon_flags *flags);
// After membership_start: fills in --master and --peers, unless they were given.
void marathon_flags_take_roster(struct marathon_flags *flags);
// What the flags say about the place of the state.
struct replica_options marathon_flags_place(const struct marathon_flags *flags);
