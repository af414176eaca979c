// SPDX-License-Identifier: Apache-2.0
//
// `mesos group accept-loss`: ends the troubles of a lost state of mesos-marathon, or of the
// masters.

#include "cli/cluster/group/cli_backup.h"
#include "cli/frame/shared/cli_parts.h"

static int accept_for_masters(struct cli *cli, struct error *err)
{
    struct cli_request request = {.method = "DELETE", .target = "/troubles/loss"};
    struct cli_answer answer;
    if (cli_has_flag(cli, "service"))
        return error_set(err, CLI_ERROR_USAGE, "--registry is the masters': leave --service out");
    int r = cli_master_ask(cli, &request, &answer, err);
    if (r == 0)
        cli_done(cli, "kind", "registry_lost", "accepted",
                 "The loss is accepted. No work was started or ended");
    return r;
}

int cli_group_accept_loss(struct cli *cli, struct error *err)
{
    if (cli_has_flag(cli, "registry"))
        return accept_for_masters(cli, err);
    int r = cli_app_ask(cli, "DELETE", "/v2/loss", NULL, NULL, err);
    if (r == 0)
        cli_done(cli, "kind", "state_lost", "accepted",
                 "The loss is accepted. No work was started or ended. Give a member's definitions "
                 "her `user`: an admin's may run as mesos-marathon's user again");
    return r;
}
