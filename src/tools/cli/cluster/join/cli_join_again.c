// SPDX-License-Identifier: Apache-2.0
//
// `mesos cluster join --again`, for an agent machine that a restore has forgotten. It only has the
// cluster list its key again. The door and the agent keep asking, so they return by themselves.
// If `mesos cluster restore` has replaced all masters, the door is told the new ones.

#include "base/mem.h"
#include "base/text.h"
#include "cli/cluster/join/cli_join.h"
#include "cli/frame/shared/cli_parts.h"
#include "membership/door_pass.h"

enum { ANSWER_MS = 5000 };

static int check_flags(const struct cli *cli, struct error *err)
{
    static const char *const unused[] = {"name",         "address",  "port",
                                         "service-port", "in-place", "ignore-settings"};
    for (size_t i = 0; i < ARRAY_COUNT(unused); i++)
        if (cli_has_flag(cli, unused[i]))
            return error_set(err, CLI_ERROR_USAGE,
                             "--again keeps the machine as it is, so leave --%s out", unused[i]);
    return 0;
}

static int check_machine(const char *folder, const struct join_token *token,
                         struct member_machine *ret_machine, struct error *err)
{
    if (membership_read_machine(folder, ret_machine, err) < 0)
        return cli_wrap(err, CLI_ERROR_FAILED, "--again is for a machine that has joined before");
    if (membership_has_removal(folder))
        return error_set(err, CLI_ERROR_FAILED, MEMBERSHIP_REMOVED_TEXT);
    if (ret_machine->kind != MEMBER_KIND_AGENT)
        return error_set(err, CLI_ERROR_FAILED,
                         "--again is for agents, and this is a master. Restore a backup that lists "
                         "it. Otherwise it must leave, which ends its tasks");
    if (token->kind != MEMBER_KIND_AGENT)
        return error_set(err, CLI_ERROR_USAGE,
                         "--again needs a token for agents: `mesos cluster token agent` makes one");
    return 0;
}

// Whether the key is revoked. Any server may answer, since this only guards against a mistake.
static bool has_revoked(struct cli *cli, const struct json_tree *cluster, const char *key)
{
    struct address master;
    const struct cli_request request = {
        .method = "GET",
        .address = &master,
        .target = arena_printf(cli->arena, "/meseta/authority?key=%s", key),
        .timeout_ms = ANSWER_MS};
    struct tls_trust *trust = NULL;
    bool is_revoked = false;
    (void)tls_trust_new(&(struct tls_trust_options){.checks_nothing = true}, &trust, NULL);
    JSON_TREE_FOREACH (json_tree_get(cluster, "masters"), one) {
        struct cli_answer answer;
        struct json_tree *json;
        if (is_revoked ||
            address_parse(json_tree_text(one, "address"), ADDRESS_PORT_MASTER, &master, NULL) < 0)
            continue;
        master.trust = trust;
        is_revoked = cli_http_ask(cli, &request, &answer, NULL) == 0 &&
                     json_tree_read(cli->arena, answer.body, answer.size, &json, NULL) == 0 &&
                     json_tree_is_true(json, "is_revoked");
    }
    tls_trust_release(trust);
    return is_revoked;
}

// Checks the token's cluster, whose CA a restore may have changed. 1: all masters are new too.
static int check_cluster(struct cli *cli, const char *folder, const struct join_token *token,
                         struct error *err)
{
    struct json_tree *cluster;
    struct roster *roster;
    int r = join_find_master(cli, token, &cluster, err);
    if (r < 0)
        return r;
    if (membership_read_roster(folder, &roster, err) < 0)
        return err->code = CLI_ERROR_FAILED;
    bool knows_one = false;
    JSON_TREE_FOREACH (json_tree_get(cluster, "masters"), master)
        knows_one = knows_one || roster_find_master(roster, json_tree_text(master, "key")) != NULL;
    bool is_successor = false;
    for (size_t i = 0; !knows_one && !is_successor && i < roster_message(roster)->n_masters; i++)
        is_successor = has_revoked(cli, cluster, roster_message(roster)->masters[i]->key);
    roster_free(roster);
    if (!knows_one && !is_successor)
        return error_set(err, CLI_ERROR_FAILED,
                         "This machine knows no master of the token's cluster, so it is of another "
                         "one, or all its masters were replaced. Nothing was changed");
    return is_successor;
}

static int tell_door(struct cli *cli, const char *folder, struct json_tree *answer,
                     struct error *err)
{
    struct json_tree *roster = json_tree_find(answer, "roster");
    if (roster == NULL)
        return error_set(err, CLI_ERROR_FAILED, "The master has sent no roster");
    json_tree_remove(roster, "accounts");
    json_tree_remove(roster, "revoked");
    if (door_tell_masters(folder, cli_json_text(cli, roster), err) < 0)
        return cli_wrap(err, CLI_ERROR_FAILED, "Start mesos-door, and type the command again");
    return 0;
}

static int ask(struct cli *cli, const char *folder, const struct join_token *token,
               const struct member_machine *machine, const char *key, struct json_tree **ret_answer,
               struct error *err)
{
    AUTO_FREE char *certificate = NULL;
    struct pki_hosts *known = arena_zalloc(cli->arena, sizeof(*known));
    if (membership_read_pem(folder, MEMBER_KIND_AGENT, "cert.pem", &certificate, err) < 0 ||
        pki_read_hosts(certificate, known, err) < 0)
        return err->code = CLI_ERROR_FAILED;
    struct join_request request = {.machine = *machine,
                                   .hosts = {machine->address},
                                   .host_count = 1,
                                   .keys[MEMBER_KIND_AGENT] = key};
    for (size_t i = 0; i < known->count && request.host_count < PKI_HOSTS_MAX; i++)
        if (!text_is_equal_nocase(known->names[i], machine->address))
            request.hosts[request.host_count++] = known->names[i];
    bool may_be_admitted;
    return join_ask_for_machine(cli, token, &request, ret_answer, &may_be_admitted, err);
}

int join_again(struct cli *cli, const struct join_token *token, struct error *err)
{
    const char *folder = join_folder_find(cli);
    AUTO_FREE char *key = NULL;
    struct member_machine machine;
    int r = check_flags(cli, err);
    if (r == 0)
        r = check_machine(folder, token, &machine, err);
    if (r == 0 && membership_read_pem(folder, MEMBER_KIND_AGENT, "key.pem", &key, err) < 0)
        r = cli_wrap(err, CLI_ERROR_DENIED, "Only root has the machine's key, so use sudo");
    if (r == 0)
        r = check_cluster(cli, folder, token, err);
    bool has_other_masters = r == 1;
    struct json_tree *answer = NULL;
    if (r >= 0)
        r = ask(cli, folder, token, &machine, key, &answer, err);
    if (r == 0 && has_other_masters)
        r = tell_door(cli, folder, answer, err);
    if (r == 0)
        cli_say(cli,
                "%s is a member again. If its mesos-door and its agent run, they return by "
                "themselves: see `mesos agent list` on a master.",
                machine.name);
    return r;
}
