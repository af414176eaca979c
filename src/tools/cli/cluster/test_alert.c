// SPDX-License-Identifier: Apache-2.0
//
// `mesos cluster test-alert`: has the leading master send a test message, and waits for the result.

#include "cli/cluster/cli_cluster.h"

int cli_cluster_test_alert(struct cli *cli, struct error *err)
{
    struct cli_request request = {.method = "POST", .target = "/troubles/alert"};
    struct cli_answer answer;
    int r = cli_master_ask(cli, &request, &answer, err);
    if (r == 0)
        cli_done(cli, "alert", "test", "delivered", "The test message was delivered");
    return r;
}
