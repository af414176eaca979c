// SPDX-License-Identifier: Apache-2.0
//
// Until a cluster is locked in place, the admin's requests go to its locksmith
// (membership/locking.h).

#include <stdlib.h>
#include <unistd.h>

#include "base/text.h"
#include "membership/locking.h"
#include "membership/membership.h"
#include "net/tls_context.h"
#include "remote/cli_access.h"
#include "remote/cli_progress.h"

enum { ANSWER_MS = 10000, START_S = 20, PAUSE_US = 200 * 1000 };

const char *in_place_find_waiting(const struct cli *cli)
{
    const char *folder = getenv(MEMBERSHIP_VARIABLE);
    folder = folder != NULL ? folder : MEMBERSHIP_OF_PACKAGE;
    return locking_is_waiting(folder) && !text_is_equal(cli->master_source, "--master") ? folder
                                                                                        : NULL;
}

static int find_locksmith(const char *folder, struct address *ret_address, struct error *err)
{
    struct roster *roster;
    if (!membership_has_key(folder, TLS_KIND_MASTER))
        return error_set(err, CLI_ERROR_DENIED,
                         "Until the cluster is locked, only root on a master can do this");
    int r = locking_read_locksmith(folder, ret_address, err);
    if (r == 0)
        r = membership_read_roster(folder, &roster, err);
    if (r != 0)
        return err->code = CLI_ERROR_FAILED;
    r = membership_read_trust(folder, roster, TLS_KIND_MASTER, &ret_address->trust, err);
    roster_free(roster);
    return r < 0 ? err->code = CLI_ERROR_FAILED : 0;
}

// Retries for a while, since the door may just be starting the locksmith.
int in_place_ask_locksmith(struct cli *cli, const char *folder, struct cli_request *request,
                           struct cli_answer *ret_answer, struct error *err)
{
    struct address locksmith;
    *ret_answer = (struct cli_answer){0};
    int r = find_locksmith(folder, &locksmith, err);
    if (r < 0)
        return r;
    request->address = &locksmith;
    request->timeout_ms = ANSWER_MS;
    for (double began = cli_now();; usleep(PAUSE_US)) {
        r = cli_http_ask(cli, request, ret_answer, err);
        if ((r == 0 && ret_answer->status != 503) || cli_now() - began > START_S)
            break;
        cli_progress(cli, "Waiting for the locksmith to start");
    }
    request->address = NULL;
    tls_trust_release(locksmith.trust);
    if (r < 0)
        return cli_wrap(err, r,
                        "Cannot reach the locksmith. See whether mesos-door runs on the first "
                        "machine, and whether its port is open");
    return cli_http_check(ret_answer, "The locksmith", CLI_MASTER_LOGIN, err);
}
