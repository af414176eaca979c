// SPDX-License-Identifier: Apache-2.0
//
// `mesos cluster start --alone`. A group is founded only when all its members run, and the keys of
// lost masters are gone. So this master founds a group of one, and then removes the others.

#include <unistd.h>

#include "base/text.h"
#include "cli/access/cli_access.h"
#include "cli/join/cli_join.h"

enum { ANSWER_MS = 5000, ROSTER_S = 60, PAUSE_US = 200 * 1000 };

static bool answers(struct cli *cli, const char *master)
{
    struct address address;
    struct cli_answer answer;
    struct error ignored;
    const struct cli_request request = {
        .method = "GET", .address = &address, .target = "/members", .timeout_ms = ANSWER_MS};
    return address_parse(master, ADDRESS_PORT_MASTER, &address, &ignored) == 0 &&
           cli_http_ask(cli, &request, &answer, &ignored) == 0;
}

// Beside another master, the cluster could get two leaders.
static int check_others_are_off(struct cli *cli, const struct member_machine *m, struct error *err)
{
    struct roster *roster;
    int r = membership_read_roster(MEMBERSHIP_OF_PACKAGE, &roster, err);
    if (r != 0)
        return r;
    for (size_t i = 0; r == 0 && i < roster_message(roster)->n_masters; i++) {
        const Meseta__Roster__Roster__Master *other = roster_message(roster)->masters[i];
        if (!text_is_equal(other->name, m->name) && answers(cli, other->address))
            r = error_set(err, CLI_ERROR_FAILED,
                          "The master %s still answers. Leave --alone out, or stop that master. "
                          "Nothing was changed",
                          other->name);
    }
    roster_free(roster);
    return r;
}

static int remove_others(struct cli *cli, const struct member_machine *m, struct error *err)
{
    struct json_tree *json;
    int r = cli_access_ask(cli, "GET", "/meseta/machines", NULL, &json, err);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (json_tree_get(json, "machines"), machine) {
        const char *name = json_tree_text(machine, "name");
        if (r == 0 && json_tree_has(machine, "address") && !text_is_equal(name, m->name))
            r = cli_machine_remove(cli, name, err);
    }
    return r;
}

static bool is_alone_in_folder(void)
{
    struct roster *roster = NULL;
    bool is_alone = membership_read_roster(MEMBERSHIP_OF_PACKAGE, &roster, NULL) == 0 &&
                    roster_message(roster)->n_masters == 1;
    roster_free(roster);
    return is_alone;
}

// The service takes its first list from the folder.
static int await_roster(struct error *err)
{
    for (double began = cli_now(); !is_alone_in_folder(); usleep(PAUSE_US))
        if (cli_now() - began > ROSTER_S)
            return error_set(err, CLI_ERROR_FAILED,
                             "The door has not written the new roster. See `systemctl status "
                             "mesos-door`, and then run `mesos cluster start`");
    return 0;
}

int join_go_on_alone(struct cli *cli, const struct member_machine *m, struct error *err)
{
    size_t voters;
    if (m->kind != MEMBER_KIND_MASTER)
        return error_set(err, CLI_ERROR_USAGE, "--alone is for a master, and this is an agent");
    int r = join_act_as_machine(cli, MEMBERSHIP_OF_PACKAGE, err);
    if (r == 0)
        r = check_others_are_off(cli, m, err);
    if (r == 0)
        r = join_services_run(cli, "check-alone", m, err);
    if (r == 0)
        r = cli_confirm(cli, err, "Remove all other masters from the cluster, and go on with %s?",
                        m->name);
    if (r == 0)
        r = join_services_run(cli, "start-alone", m, err);
    if (r == 0 && (r = join_await_vote(cli, "mesos-master", m->address, m->port, &voters, err)) < 0)
        return cli_wrap(err, r,
                        "If this master has its former group.db, use `mesos group recover`");
    if (r == 0)
        r = remove_others(cli, m, err);
    return r != 0 ? r : await_roster(err);
}
