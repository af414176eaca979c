// SPDX-License-Identifier: Apache-2.0
//
// The master's shell: the core driven by the event loop, HTTP, the agent link, and a
// replica. One object holds them together; a program makes it, runs the loop, and frees it.
//
//   STANDBY ──elected──> RECOVERS ──the registry was read──> LEADS
//      (redirects)                                             │ leadership or registry lost
//                                                              v
//                                                        the loop is stopped with EXIT_FAILURE

#pragma once

#include "api/api.h"
#include "env/env.h"
#include "env/service.h"
#include "master/cluster.h"
#include "master/master.h"
#include "replica/replica.h"

struct master_server;

// The master's web page (src/daemons/dashboard).
struct master_page {
    void (*open)(struct master_server *server); // adds its routes
    void (*close)(struct master_server *server);
    void (*notice)(struct master_server *server, const struct master_notice *notice);
    // Takes a report that the page has asked the agent for.
    void (*usage)(struct master_server *server, const struct agent *agent,
                  const Meseta__Link__ToMaster__Usage *usage);
};

// For taking a cluster over from masters of Apache Mesos (move.h). The texts may be NULL.
struct master_move_options {
    bool joins;             // --join_mesos
    const char *credential; // --mesos_credential
    const char *registry;   // --mesos_registry
    const char *work_dir;
    bool is_in_memory; // --registry
};

struct master_server_options {
    struct env *env;
    struct replica *replica;      // owned by the caller, outlives the server
    const char *listen_ip;        // "0.0.0.0"
    uint16_t listen_port;         // 0: any
    uint16_t advertise_port;      // 0: the one it listens on
    struct master_options master; // `port` is filled in
    struct master_move_options move;
    struct master_cluster_options identity; // its text outlives the server; `seed` is filled in
    struct cluster_note *note;              // outlives the server; may be NULL
    bool is_advertised;                     // others reach us at master.ip, which need not be ours
    bool trusts_driver_addresses;           // --trust_driver_addresses
    const char *cluster;                    // shown by /state; NULL: none
    const char *launch_ports;               // told to frameworks; outlives the server; NULL: none
    const char *log_dir;                    // also shown; its log is readable as /master/log
    const char *external_log_file;          // readable as /master/log instead; NULL: none
    size_t event_stream_count_max;          // of the operator API; 0: 1000
    size_t event_stream_size_max;           // bytes that wait on one stream of events; 0: 64 MiB
    int64_t event_stream_timeout_ns;        // see transport_watch_peer(); 0: a minute
    size_t answers_size_max;                // bytes of large answers that wait to be sent; 0: 1 GiB
    const char *usage_path;                 // the file of ended tasks; NULL: none
    uint64_t usage_size_max;
    int64_t usage_age_max_ns;
    const struct master_page *page; // NULL: none
    const char *webui_dir;          // the page's files; NULL: those built in
    const char *firewall_rules;     // JSON; NULL: none
    const char *allowed_origins;    // NULL: none
    struct api_gate_options gate;   // `env` is filled in
    const struct flag_table *flags; // for /flags
    size_t flag_table_count;
    const void *flag_values;
};

int master_server_new(const struct master_server_options *options,
                      struct master_server **ret_server, struct error *err);
struct master_server *master_server_free(struct master_server *server);
// Only agents on these hosts are offered to frameworks. NULL: all.
void master_server_set_whitelist(struct master_server *server, const char *const *hosts,
                                 size_t count);
struct master *master_server_core(struct master_server *server);
uint16_t master_server_port(const struct master_server *server);
void master_server_follow_settings(struct master_server *server);         // see settings/follow.h
enum service_state master_server_describe(void *server, struct buf *out); // for service_run
