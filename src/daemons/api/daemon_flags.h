// SPDX-License-Identifier: Apache-2.0
//
// The flags that master and agent share: address, host name, authentication and logging.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/error.h"
#include "base/flags.h"
#include "base/mem.h"
#include "net/tls.h"
#include "proto/mesos.pb-c.h"
#include "wire/wire.h"

// The first member of each daemon's struct of flags, which its tables describe too.
struct daemon_flags {
    struct tls_settings tls; // first: its rows are tls_flag_rows
    char *membership;        // a folder; NULL: none
    char *ip;
    int64_t port; // each daemon has its own row, for its own default
    char *advertise_ip;
    int64_t advertise_port; // 0: the port itself
    char *hostname;
    bool hostname_lookup;
    char *domain; // JSON; NULL: none
    int64_t zk_session_timeout;
    char *allowed_origins;
    char *trusted_networks;
    char *firewall_rules;
    char *credentials; // a path; each daemon has its own row for this and `acls`
    char *acls;        // JSON, or a path
    char *audit_log;   // a path; NULL: none
    bool audit;        // without a path, the daemon's start fills one in
    bool audit_looks;
    bool audit_rotates; // the start has filled `audit_log` in
    bool authenticate_http_readwrite;
    bool authenticate_http_readonly;
    char *ip_discovery_command;
    bool quiet;
    int64_t logbufsecs;
    char *logging_level;
    char *log_format;
    char *log_dir;
    char *external_log_file;
};

// A daemon's flag tables: the shared one, its own, Mesos' flags that it lacks, and TLS.
enum {
    DAEMON_TABLE_SHARED,
    DAEMON_TABLE_OWN,
    DAEMON_TABLE_MISSING,
    DAEMON_TABLE_TLS,
    DAEMON_TABLE_COUNT
};
extern const struct flag daemon_flag_rows[22];
#define DAEMON_FLAG_TABLES(own, missing)                                                           \
    {                                                                                              \
        {daemon_flag_rows, ARRAY_COUNT(daemon_flag_rows)},                                         \
        {own, ARRAY_COUNT(own)},                                                                   \
        {missing, ARRAY_COUNT(missing)},                                                           \
        {tls_flag_rows, TLS_FLAG_COUNT},                                                           \
    }

// Calls flags_parse, and makes the checks that both daemons share. LIBPROCESS_IP, _PORT,
// _ADVERTISE_IP, _ADVERTISE_PORT and _SSL_... stand in for flags that are not given. `size` is that
// of the daemon's struct, which begins with `flags`. After an error there is nothing to free.
int daemon_flags_parse(const struct flag_table tables[DAEMON_TABLE_COUNT],
                       struct daemon_flags *flags, size_t size, int argc, char *const argv[],
                       char *const environment[], bool **ret_given, struct error *err);
// Whether a flag was given; `given` is what daemon_flags_parse returned.
bool daemon_flags_is_given(const struct flag_table tables[DAEMON_TABLE_COUNT], const bool *given,
                           const char *name);

#define DAEMON_TRUSTED_NETWORKS_HELP                                                               \
    "Not in Mesos. Public addresses whose clients need no login to change things or read files, "  \
    "as in 192.0.2.0/24,2001:db8::7. Private addresses, and the nodes that the daemon knows, "     \
    "need no entry. A secure cluster ignores it."

// ---- --membership ----

#define DAEMON_MEMBERSHIP_HELP                                                                     \
    "Not in Mesos. The directory that `mesos cluster init` or `join` has made. The daemon then "   \
    "speaks "                                                                                      \
    "TLS with its files, and serves only those whom the cluster knows."
// Checks that no flag or variable contradicts --membership, and turns TLS on. Call it in place of
// tls_settings_read.
int daemon_flags_read_member_tls(struct daemon_flags *flags, const bool *tls_given,
                                 char *const environment[], struct error *err);
// The value of --master while the roster is not read yet.
#define DAEMON_MASTERS_OF_ROSTER "roster"
// Gives a member's --master that default, through the variable PREFIX + "MASTER". The result is in
// the arena.
char *const *daemon_flags_add_masters(struct arena *arena, const char *prefix, int argc,
                                      char *const argv[], char *const environment[]);
// After membership_start: replaces the default by the roster's masters.
void daemon_flags_take_masters(char **master);

// --domain as a message in the arena; NULL: none.
int daemon_flags_domain(const struct daemon_flags *flags, struct arena *arena,
                        Mesos__V1__DomainInfo **ret_domain, struct error *err);
// Warns that everybody on the cluster's networks may do everything. Silent for the loopback.
void api_warn_open(const char *ip, uint16_t port);
