// SPDX-License-Identifier: Apache-2.0
//
// A master or mesos-marathon that root starts with MESETA_USER=NAME runs as that user. Its files
// stay root's. A small process of root, the clerk, opens them for it (README.md).

#pragma once

#include <stdbool.h>

#include "api/daemon_flags.h"

struct account_needs {
    const char *program;            // its log files begin with this name
    const char *work_dir;           // NULL: none
    const char *const *state_names; // how its files in work_dir begin; ends with NULL
    const char *input_dir;          // a folder with further files to read; NULL: none
    const char *const *input_names; // those files; ends with NULL
    bool has_low_port;
    bool takes_founding; // with --membership, it reads the founding file and then removes it
};

// Call it first in main(). A daemon that has executed itself anew needs the clerk for its flags.
// `prefix` begins the variables of its flags, such as "MESOS_".
void account_begin(int argc, char *argv[], const char *prefix, const struct flag_table *tables,
                   size_t table_count);
// Gives up root, before any thread starts. Returns 0 if no user is asked for. Otherwise it runs
// --ip_discovery_command first, and returns 1.
int account_enter(const struct account_needs *needs, struct daemon_flags *flags, struct error *err);
// Whether a port needs a privilege.
static inline bool account_is_low_port(int64_t port)
{
    return port > 0 && port < 1024;
}
