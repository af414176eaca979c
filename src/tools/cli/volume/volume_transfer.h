// SPDX-License-Identifier: Apache-2.0
//
// Streams a persistent volume from its agent to a file, or back, with progress on standard error.
// `agent` comes from cli_agent_address. `file` may be "-". `ret_bytes` gets the archive's size, and
// may be NULL.

#pragma once

#include "cli/frame/cli.h"

struct cli_volume_transfer {
    const struct address *agent;
    const char *id; // the persistence id
    const char *file;
    bool is_unused; // mesos-marathon knows no task that has the volume
    // For a live export: its moment's name, and how many exports share that. Else NULL.
    const char *moment, *moment_total;
    // An export may replace `file`, and an import the volume's content. The errors name --replace.
    bool replaces;
};

// The file gets its name only when it is whole, and has the mode 0600. A name that ends with .gz or
// .tgz gets a compressed archive.
int cli_volume_export(struct cli *cli, const struct cli_volume_transfer *transfer,
                      uint64_t *ret_bytes, struct error *err);
// Takes tar and tar.gz.
int cli_volume_import(struct cli *cli, const struct cli_volume_transfer *transfer,
                      uint64_t *ret_bytes, struct error *err);
