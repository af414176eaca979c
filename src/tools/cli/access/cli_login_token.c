// SPDX-License-Identifier: Apache-2.0

#include "cli/access/cli_login_token.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "auth/roster.h"
#include "base/base64.h"
#include "base/fd.h"
#include "base/mem.h"
#include "model/project.h"
#include "net/membership.h"
#include "wire/json.h"

static void put_content(const struct json_tree *account, const struct roster *roster,
                        struct buf *out)
{
    const Meseta__Roster__Roster *message = roster_message(roster);
    AUTO_FREE char *masters = membership_list_masters(roster);
    AUTO_BUF struct buf authorities = BUF_INIT;
    struct json_writer w;
    for (size_t i = 0; i < message->n_authorities; i++)
        buf_puts(&authorities, message->authorities[i]);
    json_begin(&w, out);
    json_object_open(&w);
    json_key_string(&w, "name", json_tree_text(account, "name"));
    json_key_string(&w, "secret", json_tree_text(account, "secret"));
    json_key_string(&w, "project", project_from_owner(json_tree_text(account, "user")));
    json_key_string(&w, "masters", masters);
    json_key_string(&w, "authorities", authorities.data);
    json_object_close(&w);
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
    AUTO_BUF struct buf content = BUF_INIT;
    AUTO_BUF struct buf token = BUF_INIT;
    put_content(account, roster, &content);
    roster_free(roster);
    base64_encode(content.data, content.size, &token);
    json_tree_set(account, "token",
                  json_tree_new(cli->arena, JSON_TREE_TEXT, arena_strdup(cli->arena, token.data)));
    return 0;
}

// Returns NULL for a damaged token.
static const struct json_tree *decode(struct arena *arena, const char *token)
{
    static const char *const keys[] = {"name", "secret", "project", "masters", "authorities"};
    char *text = arena_zalloc(arena, strlen(token) + 4);
    ssize_t size = base64_decode(token, strlen(token), text);
    struct json_tree *content;
    if (size < 0 || json_tree_read(arena, text, (size_t)size, &content, NULL) < 0)
        return NULL;
    for (size_t i = 0; i < ARRAY_COUNT(keys); i++)
        if (json_tree_text(content, keys[i])[0] == '\0')
            return NULL;
    return content;
}

int cli_login_token_apply(struct cli *cli, struct error *err)
{
    const char *token = getenv(CLI_TOKEN_VARIABLE);
    if (token == NULL || token[0] == '\0')
        return 0;
    const struct json_tree *content = decode(cli->arena, token);
    if (content == NULL)
        return error_set(err, CLI_ERROR_USAGE,
                         "$" CLI_TOKEN_VARIABLE
                         " is incomplete, or no token of a service account. An "
                         "admin makes a token with `mesos logins add NAME --project=PROJECT`");
    // The TLS settings take a path. This file lasts as long as the process.
    const char *authorities = json_tree_text(content, "authorities");
    AUTO_CLOSE int fd = memfd_create("ca.pem", MFD_CLOEXEC);
    if (fd < 0 || write(fd, authorities, strlen(authorities)) < 0)
        return error_errno(err, -errno, "Cannot keep the CA of $" CLI_TOKEN_VARIABLE);
    struct cli_config *config = &cli->config;
    config->ssl_ca_file = arena_printf(cli->arena, "/proc/self/fd/%d", TAKE_FD(fd));
    config->ssl = config->ssl_verify = "true";
    config->master = json_tree_text(content, "masters");
    config->principal = config->service_principal = json_tree_text(content, "name");
    config->secret = config->service_secret = json_tree_text(content, "secret");
    config->agent_principal = config->agent_secret = NULL;
    cli->master_source = "$" CLI_TOKEN_VARIABLE;
    setenv("LIBPROCESS_SSL_ENABLED", "true", true); // the secret is never sent in the clear
    setenv("MESOS_PROJECT", json_tree_text(content, "project"), false);
    unsetenv(CLI_TOKEN_VARIABLE);
    return 0;
}
