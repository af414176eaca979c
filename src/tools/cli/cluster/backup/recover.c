// SPDX-License-Identifier: Apache-2.0
//
// `mesos cluster recover`: `mesos group recover` for this machine's master, and then its service.

#include <unistd.h>

#include "base/mem.h"
#include "cli/cluster/backup/cli_cluster_backup.h"
#include "cli/cluster/group/cli_backup.h"
#include "remote/cli_progress.h"

// A member that has just started, or has just lost its quorum, first looks for the others.
enum { PATIENCE_S = 45, PAUSE_US = 500 * 1000 };

struct group_here {
    const char *program;
    bool of_service;
    struct address member;
    bool has_quorum;
};

static int look(struct cli *cli, struct group_here *g, struct error *err)
{
    struct json_tree *view;
    int r = cli_group_ask_view(cli, g->of_service, &g->member, "/members", NULL, &view, err);
    if (r != 0)
        return cli_wrap(err, r, "Start %s on this machine first", g->program);
    g->has_quorum = json_tree_is_true(view, "has_quorum");
    return 0;
}

static int recover(struct cli *cli, struct group_here *g, struct error *err)
{
    struct json_tree *view;
    (void)look(cli, g, &(struct error){0}); // the question may have been open for long
    for (double began = cli_now(); !g->has_quorum; usleep(PAUSE_US)) {
        int r =
            cli_group_ask_view(cli, g->of_service, &g->member, "/members/recover", "", &view, err);
        if (r == 0) {
            cli_say(cli, "%s has founded a new group, and leads it alone.", g->program);
            return 0;
        }
        if (cli_now() - began > PATIENCE_S)
            return cli_wrap(err, r, "%s is not recovered", g->program);
        cli_progress(cli, "Waiting for %s", g->program);
        (void)look(cli, g, &(struct error){0});
    }
    cli_say(cli, "The group of %s has a quorum, and stays as it is.", g->program);
    return 0;
}

int cli_cluster_recover(struct cli *cli, struct error *err)
{
    struct own_master own;
    int r = save_act_as_master(cli, &own, err);
    if (r != 0)
        return r;
    struct group_here masters = {"mesos-master", false, own.address, false};
    struct group_here services = {"mesos-marathon", true, own.address, false};
    services.member.port = own.machine.service_port;
    if ((r = look(cli, &masters, err)) != 0 || (r = look(cli, &services, err)) != 0)
        return r;
    if (masters.has_quorum && services.has_quorum)
        return error_set(err, CLI_ERROR_FAILED,
                         "Both groups have a quorum, so nothing needs a recovery. `mesos node "
                         "remove` removes a lost master");
    r = cli_confirm(cli, err,
                    "Go on from %s alone? Changes that it lacks are lost, and the lost masters "
                    "must stay off.",
                    own.machine.name);
    if (r == 0)
        r = recover(cli, &masters, err);
    if (r == 0)
        r = recover(cli, &services, err);
    if (r == 0)
        cli_say(cli, "Remove each lost master with `mesos node remove NAME`. A master that remains "
                     "needs `mesos group reset`, without and with --marathon.");
    return r;
}
