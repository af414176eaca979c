// SPDX-License-Identifier: Apache-2.0
//
// Requests to the routes of a secure cluster.

#pragma once

#include "remote/remote.h"
#include "wire/json_tree.h"

// ---- cli_access.c ----

// Asks a route below /meseta. `body` may be NULL.
int cli_access_ask(struct cli *cli, const char *method, const char *target,
                   const ProtobufCMessage *body, struct json_tree **ret_json, struct error *err);
// The same for a request with any body.
int cli_access_send(struct cli *cli, struct cli_request *request, struct json_tree **ret_json,
                    struct error *err);
// Appends "?KEY=VALUE", or "&KEY=VALUE".
const char *cli_access_query(struct cli *cli, const char *target, const char *key,
                             const char *value);
const char *cli_access_time(struct cli *cli, const struct json_tree *json, const char *key);
// How a line for `sudo` must name this program: by its path, unless a package has installed it.
const char *cli_access_name_program(struct cli *cli);

// The masters' machines, as /meseta/machines lists them. Everybody may know these.
const struct json_tree *cli_machines_of_roster(struct arena *arena);

// ---- cli_locksmith.c ----

// The member's folder, if the admin's commands must go to its locksmith. Else NULL.
const char *in_place_find_waiting(const struct cli *cli);
// Like cli_master_ask, but with the master's key of the folder.
int in_place_ask_locksmith(struct cli *cli, const char *folder, struct cli_request *request,
                           struct cli_answer *ret_answer, struct error *err);
