// SPDX-License-Identifier: Apache-2.0
//
// `mesos cluster leave`. It deletes no key and no state, but moves them aside. The folder goes
// last, so an interrupted command can be typed again.

#include <dirent.h>
#include <errno.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/cluster/join/cli_in_place.h"
#include "cli/cluster/join/cli_join_rows.h"
#include "cli/frame/cli_story.h"
#include "cli/frame/shared/cli_admin.h"

#define LEFT ".left-" // between the name of a folder that was set aside, and the time

// What the cluster needs, so that it forgets this machine.
enum duty {
    DUTY_NONE,     // it has forgotten, or it ends with this machine
    DUTY_REMOVE,   // this command asks for the removal
    DUTY_OF_ADMIN, // this machine cannot ask
    DUTY_UNKNOWN,  // the cluster refuses its key, but a restore may have left its name listed
    DUTY_KEEP,     // another node has the same name and key, and must stay in the cluster
};

struct leaving {
    const char *folder;
    bool is_member;
    bool has_services; // false: the operator runs the daemons herself
    bool is_last_master;
    struct member_machine machine;
    enum duty duty;
};

// Reads the membership. Errors are ignored, since damage must not keep a node from leaving.
static void read_folder(struct leaving *l)
{
    struct roster *roster = NULL;
    l->is_member = membership_read_roster(l->folder, &roster, NULL) != -ENOENT;
    l->duty = l->is_member ? DUTY_OF_ADMIN : DUTY_NONE;
    l->machine = (struct member_machine){.name = "NAME", .kind = MEMBER_KIND_AGENT};
    (void)membership_read_machine(l->folder, &l->machine, NULL);
    if (membership_has_removal(l->folder)) {
        l->duty = DUTY_NONE;
    } else if (roster != NULL && l->machine.kind == MEMBER_KIND_MASTER) {
        l->duty = DUTY_REMOVE;
        l->is_last_master = roster_message(roster)->n_masters == 1;
    }
    roster_free(roster);
}

// Handles a failed removal. With --force, it only leaves the removal to an admin.
static int bear(struct cli *cli, struct leaving *l, const char *outcome, struct error *err)
{
    if (!cli_has_flag(cli, "force"))
        return cli_wrap(err, err->code,
                        "The cluster cannot remove this master. %s. Mend this, or give --force",
                        outcome);
    l->duty = DUTY_OF_ADMIN;
    return 0;
}

// Refuses if the quorum would be lost. The leader would too, but only after the tasks have ended.
static int check_majority(struct cli *cli, const struct member_machine *m, struct error *err)
{
    struct cli_request request = {.method = "GET", .target = "/members"};
    const char *self = arena_printf(cli->arena, "%s:%u", m->address, m->port);
    struct cli_answer answer;
    struct json_tree *view;
    if (cli_master_ask(cli, &request, &answer, err) != 0 ||
        json_tree_read(cli->arena, answer.body, answer.size, &view, err) != 0)
        return 0; // masters with ZooKeeper have no group
    size_t voters = 0, answering = 0;
    bool is_listed = false;
    JSON_TREE_FOREACH (json_tree_get(view, "members"), one) {
        if (text_is_equal_nocase(json_tree_text(one, "name"), self)) {
            is_listed = true;
        } else if (!text_is_equal(json_tree_text(one, "role"), "joining")) {
            voters++;
            answering += json_tree_is_true(one, "reachable");
        }
    }
    if (!is_listed || answering > voters / 2)
        return 0;
    return error_set(err, CLI_ERROR_FAILED,
                     "without it, %zu of %zu voters would answer, which is no quorum. Start the "
                     "other masters, or remove the lost ones with `mesos node remove`",
                     answering, voters);
}

// Asks the leader how many masters there are, since the roster is old if the door is down.
static int ask_cluster(struct cli *cli, struct leaving *l, struct error *err)
{
    struct json_tree *json = NULL;
    int r = join_act_as_machine(cli, l->folder, err);
    if (r == 0)
        r = cli_access_ask(cli, "GET", "/meseta/machines", NULL, &json, err);
    if (r == 0) {
        size_t masters = 0;
        JSON_TREE_FOREACH (json_tree_get(json, "machines"), machine)
            masters += json_tree_has(machine, "address");
        l->is_last_master = masters == 1;
    }
    bool was_removed = r == CLI_ERROR_DENIED && cli->status == 401;
    if (l->is_last_master || was_removed) {
        l->duty = was_removed ? DUTY_UNKNOWN : DUTY_NONE;
        return 0;
    }
    if (r == 0)
        r = check_majority(cli, &l->machine, err);
    return r == 0 ? 0 : bear(cli, l, "Nothing was changed", err);
}

static int confirm(struct cli *cli, const struct leaving *l, struct error *err)
{
    return cli_confirm(
        cli, err, "%s%s%s%s",
        l->duty == DUTY_KEEP
            ? "This node was refused as a copy. The other node stays in the cluster. "
            : "",
        l->is_last_master ? "This is the last master, so its cluster ends. " : "",
        l->duty == DUTY_REMOVE ? "The CA must change, which ends all people's connections and "
                                 "`mesos task exec` commands. "
                               : "",
        l->has_services ? "End this machine's tasks, stop its daemons, and set their state and "
                          "volumes aside?"
                        : "Set this machine's keys aside?");
}

int join_set_folder_aside(struct cli *cli, const char *folder, struct error *err)
{
    time_t now = time(NULL);
    struct tm tm = {0};
    char stamp[32];
    strftime(stamp, sizeof(stamp), "%Y%m%dT%H%M%SZ", gmtime_r(&now, &tm));
    int size = (int)strlen(folder);
    while (size > 1 && folder[size - 1] == '/')
        size--;
    const char *aside = arena_printf(cli->arena, "%.*s" LEFT "%s", size, folder, stamp);
    if (rename(folder, aside) < 0)
        return error_set(err, CLI_ERROR_FAILED, "Cannot move %s to %s: %s. Empty it yourself",
                         folder, aside, strerror(errno));
    (void)chmod(aside, 0700);
    cli_story_note("formerKeys", aside);
    cli_say(cli, "The former keys are in %s.", aside);
    return 0;
}

const char **join_list_former_folders(struct cli *cli)
{
    const char *folder = join_folder_find(cli);
    const char *parent = dirname(arena_strdup(cli->arena, folder));
    const char *prefix =
        arena_printf(cli->arena, "%s" LEFT, basename(arena_strdup(cli->arena, folder)));
    struct dirent **entries = NULL;
    int total = scandir(parent, &entries, NULL, alphasort);
    const char **all = arena_calloc(cli->arena, total > 0 ? (size_t)total + 2 : 2, sizeof(*all));
    size_t count = 0;
    for (int i = 0; i < total; i++) {
        if (text_starts_with(entries[i]->d_name, prefix))
            all[count++] = arena_printf(cli->arena, "%s/%s", parent, entries[i]->d_name);
        free(entries[i]);
    }
    free(entries);
    all[count] = folder;
    return all;
}

static int leave(struct cli *cli, struct leaving *l, struct error *err)
{
    int r = l->has_services ? join_services_run(cli, "end-tasks", NULL, err) : 0;
    // The master still runs, since the removal may need its vote.
    if (r == 0 && l->duty == DUTY_REMOVE && cli_machine_remove(cli, l->machine.name, err) != 0)
        r = bear(cli, l,
                 l->has_services ? "Its tasks have ended, and its agent is stopped"
                                 : "Nothing was changed",
                 err);
    if (r == 0 && l->has_services)
        r = join_services_run(cli, "leave", NULL, err);
    return r == 0 && l->is_member ? join_set_folder_aside(cli, l->folder, err) : r;
}

static void tell(const struct cli *cli, const struct leaving *l)
{
    cli_say(cli, "This machine has left its cluster.");
    if (!l->has_services)
        cli_say(cli, "Stop its daemons, and give them new work directories before it joins again.");
    if (l->duty == DUTY_OF_ADMIN)
        cli_say(cli, "The cluster accepts its keys until an admin runs: mesos node remove %s",
                l->machine.name);
    if (l->duty == DUTY_UNKNOWN)
        cli_say(cli, "If `mesos machine list` still shows %s, an admin must remove it.",
                l->machine.name);
}

int cli_cluster_leave(struct cli *cli, struct error *err)
{
    struct leaving l = {.folder = join_folder_find(cli)};
    AUTO_CLOSE int lock_fd = -1;
    if (locking_is_waiting(l.folder))
        return error_set(err, CLI_ERROR_FAILED,
                         "This machine waits for `mesos cluster lock`. First take that back with "
                         "`mesos cluster lock --undo`, which ends no task");
    read_folder(&l);
    bool is_of_package = strcmp(l.folder, MEMBERSHIP_OF_PACKAGE) == 0;
    if (!l.is_member && !is_of_package)
        return error_set(err, CLI_ERROR_FAILED, "%s is no member's directory", l.folder);
    l.has_services = is_of_package && (!l.is_member || join_has_services(l.folder));
    int r = l.has_services ? join_services_run(cli, "check-leave", NULL, err)
                           : membership_lock(l.folder, &lock_fd, err);
    if (r == 0 && l.has_services && join_services_run(cli, "is-duplicate", NULL, err) == 0) {
        l.duty = DUTY_KEEP;
        l.is_last_master = false;
    }
    if (r == 0 && l.duty == DUTY_REMOVE)
        r = ask_cluster(cli, &l, err);
    if (r == 0)
        r = confirm(cli, &l, err);
    if (r == 0)
        r = leave(cli, &l, err);
    if (r == 0)
        tell(cli, &l);
    return r;
}
