// SPDX-License-Identifier: Apache-2.0
//
// Requests to the master's routes below /meseta.

#include "remote/cli_access.h"

#include <string.h>
#include <unistd.h>

#include "auth/roster_address.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "membership/membership.h"
#include "membership/membership_client.h"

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

const char *cli_access_time(struct cli *cli, const struct json_tree *json, const char *key)
{
    const char *text = cli_text_time(cli->arena, json_tree_number(json, key));
    return text != NULL ? text : "-";
}

static struct json_tree *new_text(struct arena *arena, const char *text)
{
    return json_tree_new(arena, JSON_TREE_TEXT, arena_strdup(arena, text));
}

const struct json_tree *cli_machines_of_roster(struct arena *arena)
{
    struct json_tree *all = json_tree_new(arena, JSON_TREE_ARRAY, NULL);
    AUTO_FREE char *folder = membership_is_used() ? membership_find(environ) : NULL;
    struct roster *roster = NULL;
    if (folder == NULL || membership_read_roster(folder, &roster, NULL) < 0 || roster == NULL)
        return all;
    for (size_t i = 0; i < roster_message(roster)->n_masters; i++) {
        const Meseta__Roster__Roster__Master *master = roster_message(roster)->masters[i];
        struct json_tree *one = json_tree_new(arena, JSON_TREE_OBJECT, NULL);
        struct json_tree *hosts = json_tree_new(arena, JSON_TREE_ARRAY, NULL);
        json_tree_add(hosts, new_text(arena, roster_master_host(master).text));
        for (size_t k = 0; k < master->n_hosts; k++)
            json_tree_add(hosts, new_text(arena, master->hosts[k]));
        json_tree_set(one, "name", new_text(arena, master->name));
        json_tree_set(one, "hosts", hosts);
        json_tree_add(all, one);
    }
    roster_free(roster);
    return all;
}
