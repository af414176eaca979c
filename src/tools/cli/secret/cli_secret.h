// SPDX-License-Identifier: Apache-2.0
//
// Stored secrets (model/stored_secret.h) on the command line.

#pragma once

#include "cli/frame/cli.h"
#include "remote/secret_ask.h"
#include "wire/json_tree.h"

// ---- secret_input.c ----

// Appends the file at `path` as it is; "-" is standard input. Without a `path`, it prompts at a
// terminal, or else reads standard input and drops the line break of a single line.
int cli_secret_read(const char *path, const char *prompt, struct buf *value, struct error *err);

// ---- secret_users.c ----

// Returns [{"kind", "id", "must_restart"}]. The kind is "app", "pod" or "job".
int cli_secret_find_users(struct cli *cli, const char *owner, const char *name,
                          struct json_tree **ret_users, struct error *err);
