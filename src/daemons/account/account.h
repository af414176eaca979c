// SPDX-License-Identifier: Apache-2.0
//
// A master or mesos-marathon that root starts with MESETA_USER=NAME runs as that user. Its files
// stay root's. Root stays as its parent, and opens them for it (README.md).

#pragma once

#include <stdbool.h>

#include "api/daemon_flags.h"

struct account_needs {
    const char *program;            // its log files begin with this name
    const char *work_dir;           // NULL: none
    const char *const *state_names; // how its files in work_dir begin; static, ends with NULL
    const char *input_dir;          // a folder with further files to read; NULL: none
    const char *const *input_names; // those files; ends with NULL
    bool has_low_port;
    bool takes_founding; // with --membership, it reads the founding file and then removes it
    const struct flag_table *tables; // of its flags
    size_t table_count;
    char **argv; // the parent overwrites it
};

// Call it before any thread starts. It does nothing if no user is asked for. Otherwise it runs
// --ip_discovery_command, and returns 0 in a child that is that user. The parent ends as the child
// does. It returns only if the daemon is to start again, with REPLICA_RESTART.
int account_enter(const struct account_needs *needs, struct daemon_flags *flags, struct error *err);
// Whether a port needs a privilege.
static inline bool account_is_low_port(int64_t port)
{
    return port > 0 && port < 1024;
}
