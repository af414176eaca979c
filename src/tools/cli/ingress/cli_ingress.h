// SPDX-License-Identifier: Apache-2.0
//
// What other commands need to know of the ingress.

#pragma once

#include "cli/frame/shared/cli_parts.h"

enum { CLI_INGRESS_PATIENCE_S = 200, CLI_INGRESS_PAUSE_US = 500000 }; // lego gets 180 seconds

extern const struct cli_command cli_ingress_commands[];

// Finds the dashboard's entry of /v2/ingress. `*ret_host` is NULL if it has no host name.
int cli_ingress_find_dashboard(struct cli *cli, const struct json_tree **ret_host,
                               struct error *err);
// Prints the field Address for each route of the app.
void cli_ingress_put_fields(struct cli *cli, const struct json_tree *app);
// Waits until the routes of a deployed app, group or list of apps are served, and prints their
// addresses. It fails if a route stays unserved, but only warns if there is no ingress.
int cli_ingress_await(struct cli *cli, const struct json_tree *file, struct error *err);
