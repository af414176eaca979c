// SPDX-License-Identifier: Apache-2.0
//
// The configuration file of `mesos`: ~/.mesos/config.toml, or the file that MESOS_CLI_CONFIG names.
// It has the keys of Apache Mesos' CLI and a few more. cli_config_keys lists them; any other key is
// an error.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/error.h"
#include "remote/cli_toml.h"

struct cli_config {
    const char *path; // NULL if there is no home directory
    bool exists;
    const char *master; // in the format of --master; may be NULL
    const char *principal, *secret;
    const char *agent_principal, *agent_secret;
    const char *service_principal, *service_secret;
    const char *ssl_ca_file;
    int64_t agent_timeout_s;      // connect timeout for agents
    const char *ssl, *ssl_verify; // "true", "false", or NULL
    bool is_json;                 // core.output
};

struct cli_config_key {
    const char *name;
    enum toml_type type;
    const char *help;
    bool is_secret; // shown as "***"
};
extern const struct cli_config_key cli_config_keys[];
extern const size_t cli_config_key_count;
// NULL: there is no such key.
const struct cli_config_key *cli_config_find_key(const char *name);

// The file's text; "" when there is none.
int cli_config_read_file(struct arena *arena, const char *path, const char **ret_text,
                         bool *ret_exists, struct error *err);
// A missing file gives the defaults. The -EINVAL text names the file and the line.
int cli_config_read(struct arena *arena, struct cli_config *ret_config, struct error *err);
// Like cli_config_read, but from a string.
int cli_config_read_text(struct arena *arena, const char *text, size_t size,
                         struct cli_config *config, struct error *err);
// Sets the variables of TLS that the environment lacks.
void cli_config_apply_tls(const struct cli_config *config);
// The same for a program that takes nothing else from the file. It acts only if the file names an
// authority, and no variable says whether TLS is on. So a file that was written for an earlier
// `mesos` turns no check off. False: such a file has a mistake, which was printed.
bool cli_config_lend_tls(void);
