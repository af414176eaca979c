// SPDX-License-Identifier: Apache-2.0
//
// Requests to the master's routes below /meseta, and `mesos whoami`.

#include "remote/cli_access.h"

#include <string.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/cluster/join/cli_in_place.h"
#include "cli/frame/shared/cli_parts.h"

static bool is_open_cluster(struct cli *cli)
{
    struct cli_answer answer;
    struct error ignored;
    return cli_master_get(cli, "/meseta/authority", &answer, &ignored) == CLI_ERROR_NOT_FOUND;
}

int cli_access_ask(struct cli *cli, const char *method, const char *target,
                   const ProtobufCMessage *body, struct json_tree **ret_json, struct error *err)
{
    AUTO_BUF struct buf text = BUF_INIT;
    if (body != NULL)
        wire_json_encode(body, &text);
    struct cli_request request = {.method = method,
                                  .target = target,
                                  .content_type = body != NULL ? "application/json" : NULL,
                                  .body = text.data,
                                  .body_size = text.size};
    return cli_access_send(cli, &request, ret_json, err);
}

int cli_access_send(struct cli *cli, struct cli_request *request, struct json_tree **ret_json,
                    struct error *err)
{
    struct cli_answer answer;
    const char *folder = in_place_find_waiting(cli);
    int r = folder != NULL ? in_place_ask_locksmith(cli, folder, request, &answer, err)
                           : cli_master_ask(cli, request, &answer, err);
    if (r != 0 && folder == NULL && (answer.status == 404 || answer.status == 405) &&
        is_open_cluster(cli))
        return error_set(err, CLI_ERROR_FAILED,
                         "This is no secure cluster: its master runs without --membership. See "
                         "`mesos help cluster init`");
    if (r == 0 && json_tree_read(cli->arena, answer.body, answer.size, ret_json, err) != 0)
        return cli_wrap(err, CLI_ERROR_FAILED, "The master's answer cannot be read");
    return r;
}

// Only root gets a path: a user's own copy, as on a laptop, says nothing about the nodes' copies.
const char *cli_access_name_program(struct cli *cli)
{
    AUTO_FREE char *folder = path_own_directory();
    if (geteuid() != 0 || folder[0] == '\0' || strcmp(folder, "/usr/bin") == 0)
        return "mesos";
    return arena_printf(cli->arena, "%s/mesos", folder);
}

const char *cli_access_query(struct cli *cli, const char *target, const char *key,
                             const char *value)
{
    AUTO_BUF struct buf text = BUF_INIT;
    buf_printf(&text, "%s%c%s=", target, strchr(target, '?') != NULL ? '&' : '?', key);
    text_percent_encode(&text, value);
    return arena_strdup(cli->arena, text.data);
}

bool cli_access_put_plainly(struct cli *cli, const struct json_tree *list, const char *id_key)
{
    if (cli->ids_only)
        JSON_TREE_FOREACH (list, item)
            cli_print("%s\n", cli_clean(cli->arena, json_tree_text(item, id_key)));
    else if (cli->output == CLI_JSON)
        cli_app_put_json(cli, list);
    return cli->ids_only || cli->output == CLI_JSON;
}

const char *cli_access_time(struct cli *cli, const struct json_tree *json, const char *key)
{
    const char *text = cli_text_time(cli->arena, json_tree_number(json, key));
    return text != NULL ? text : "-";
}

int cli_access_read_seconds(struct cli *cli, const char *flag, protobuf_c_boolean *ret_is_given,
                            int64_t *ret_seconds, struct error *err)
{
    int64_t ns;
    if (!cli_has_flag(cli, flag))
        return 0;
    int r = cli_read_duration(flag, cli_flag_value(cli, flag), &ns, err);
    if (r < 0)
        return r;
    *ret_is_given = true;
    *ret_seconds = ns / NS_PER_S;
    return 0;
}

int cli_whoami(struct cli *cli, struct error *err)
{
    struct json_tree *who;
    int r = cli_access_ask(cli, "GET", "/meseta/whoami", NULL, &who, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, who);
        return 0;
    }
    cli_field(cli, "Principal", json_tree_text(who, "principal"));
    cli_field(cli, "Role", json_tree_text(who, "role"));
    cli_field(cli, "Unix user", json_tree_text(who, "user"));
    return 0;
}
