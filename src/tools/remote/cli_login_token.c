// SPDX-License-Identifier: Apache-2.0

#include "remote/cli_login_token.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "auth/login_token.h"
#include "auth/roster.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "membership/membership.h"
#include "model/project.h"

static bool is_applied;

static void put_token(const struct json_tree *account, const struct roster *roster, struct buf *out)
{
    const Meseta__Roster__Roster *message = roster_message(roster);
    AUTO_FREE char *masters = membership_list_masters(roster);
    AUTO_BUF struct buf authorities = BUF_INIT;
    for (size_t i = 0; i < message->n_authorities; i++)
        buf_puts(&authorities, message->authorities[i]);
    struct login_token token = {
        .name = json_tree_text(account, "name"),
        .secret = json_tree_text(account, "secret"),
        .project = project_from_owner(json_tree_text(account, "user")),
        .masters = masters,
        .authorities = authorities.data,
    };
    login_token_put(&token, out);
}

int cli_login_token_add(struct cli *cli, struct json_tree *account, struct error *err)
{
    struct cli_answer answer;
    struct roster *roster;
    int r = cli_master_get(cli, "/meseta/roster", &answer, err);
    if (r != 0)
        return r;
    if (roster_parse(answer.body, answer.size, &roster, err) < 0)
        return cli_wrap(err, CLI_ERROR_FAILED, "The master's roster cannot be read");
    AUTO_BUF struct buf token = BUF_INIT;
    put_token(account, roster, &token);
    roster_free(roster);
    json_tree_set(account, "token",
                  json_tree_new(cli->arena, JSON_TREE_TEXT, arena_strdup(cli->arena, token.data)));
    return 0;
}

int cli_login_token_apply(struct cli *cli, struct error *err)
{
    const char *text = getenv(CLI_TOKEN_VARIABLE);
    struct login_token token;
    if (text == NULL || text[0] == '\0')
        return 0;
    if (!login_token_parse(cli->arena, text, &token))
        return error_set(err, CLI_ERROR_USAGE,
                         "$" CLI_TOKEN_VARIABLE
                         " is incomplete, or no token of a service account. An "
                         "admin makes a token with `mesos logins add NAME --project=PROJECT`");
    // The TLS settings take a path. This file lasts as long as the process.
    AUTO_CLOSE int fd = memfd_create("ca.pem", MFD_CLOEXEC);
    if (fd < 0 || write(fd, token.authorities, strlen(token.authorities)) < 0)
        return error_errno(err, -errno, "Cannot keep the CA of $" CLI_TOKEN_VARIABLE);
    struct cli_config *config = &cli->config;
    config->ssl_ca_file = arena_printf(cli->arena, "/proc/self/fd/%d", TAKE_FD(fd));
    config->ssl = config->ssl_verify = "true";
    config->master = token.masters;
    config->principal = config->service_principal = token.name;
    config->secret = config->service_secret = token.secret;
    config->agent_principal = config->agent_secret = NULL;
    cli->master_source = "$" CLI_TOKEN_VARIABLE;
    setenv("LIBPROCESS_SSL_ENABLED", "true", true); // the secret is never sent in the clear
    setenv("MESOS_PROJECT", token.project, false);
    unsetenv(CLI_TOKEN_VARIABLE);
    is_applied = true;
    return 0;
}

bool cli_login_token_is_applied(void)
{
    return is_applied;
}

int cli_agent_check(const struct cli *cli, const struct cli_answer *answer, struct error *err)
{
    if (answer->status == 401 && text_is_equal(cli->master_source, "$" CLI_TOKEN_VARIABLE))
        return error_set(err, CLI_ERROR_DENIED,
                         "Nodes do not accept $" CLI_TOKEN_VARIABLE
                         ", so `exec` and file transfers need a person's account. A pipeline can "
                         "use `mesos app run` without -i and -t");
    return cli_http_check(answer, "The agent", CLI_AGENT_LOGIN, err);
}
