// SPDX-License-Identifier: Apache-2.0
//
// What the admin's commands of a secure cluster share.

#pragma once

#include "cli/frame/shared/cli_parts.h"
#include "proto/access.pb-c.h"
#include "remote/cli_access.h"

// ---- cli_admin.c ----

// With -o json or -q, prints the list or each item's `id_key`, and returns true.
bool cli_access_put_plainly(struct cli *cli, const struct json_tree *list, const char *id_key);
// Reads a flag such as --ttl, if it is given.
int cli_access_read_seconds(struct cli *cli, const char *flag, protobuf_c_boolean *ret_is_given,
                            int64_t *ret_seconds, struct error *err);
#define TOKEN_TTL {0, "ttl", "DURATION", "Let the token last this long. Default: 24hrs.", NULL, 0}
// Prints the new token. `use` is the command that takes it.
int cli_make_token(struct cli *cli, Meseta__Access__NewToken *wish, const char *use,
                   struct error *err);
// Removes a machine without a question, and says what has come of it.
int cli_machine_remove(struct cli *cli, const char *name, struct error *err);
// The same for a master that the registry does not list. It is silent if the key was revoked
// before.
int cli_machine_remove_by_key(struct cli *cli, const char *name, const char *key,
                              struct error *err);

// ---- cli_spread.c ----

// After a change of the roster, waits some seconds until the masters and services know it. Warns of
// each that does not.
void cli_access_await_roster(struct cli *cli);
// After a master's removal: warns if the services that are left have no quorum.
void cli_access_warn_of_services(struct cli *cli);
