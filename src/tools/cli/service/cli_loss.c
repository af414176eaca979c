// SPDX-License-Identifier: Apache-2.0
//
// `mesos group accept-loss`: ends the troubles of a lost state of mesos-marathon.

#include "cli/cli_commands.h"
#include "cli/cli_parts.h"

int cli_group_accept_loss(struct cli *cli, struct error *err)
{
    int r = cli_app_ask(cli, "DELETE", "/v2/loss", NULL, NULL, err);
    if (r == 0)
        cli_done(cli, "kind", "state_lost", "accepted",
                 "The loss is accepted. No work was started or ended. Give a member's definitions "
                 "her `user`: an admin's may run as the service's user again");
    return r;
}
