// SPDX-License-Identifier: Apache-2.0
//
// Makes and uses $MESOS_TOKEN (auth/login_token.h).

#pragma once

#include "remote/remote.h"
#include "wire/json_tree.h"

#define CLI_TOKEN_VARIABLE "MESOS_TOKEN"

// Adds "token" to the master's response for a new service account of a project.
int cli_login_token_add(struct cli *cli, struct json_tree *account, struct error *err);
// If the variable is set, its content replaces the masters, logins and CA in `cli->config`, and its
// project becomes the default. The variable is then unset, so that no job inherits it.
int cli_login_token_apply(struct cli *cli, struct error *err);
bool cli_login_token_is_applied(void);
// As cli_http_check, for an agent's response. No agent gets the token, since it could reuse it.
int cli_agent_check(const struct cli *cli, const struct cli_answer *answer, struct error *err);
