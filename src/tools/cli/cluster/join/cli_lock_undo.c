// SPDX-License-Identifier: Apache-2.0
//
// `mesos cluster lock --undo`. A node that went back from a locked cluster would be open, and cut
// off. Its own roster may be old, so the command also asks the locksmith and the masters.

#include <unistd.h>

#include "base/fd.h"
#include "base/text.h"
#include "cli/cluster/join/cli_in_place.h"

enum { ANSWER_MS = 5000 };

struct undo {
    struct cli *cli;
    const char *folder;
    bool is_first, has_services;
    bool is_sure; // the locksmith has said that the cluster is open
};

// ---- whether the cluster is open ----

static int refuse_locked(struct error *err)
{
    return error_set(err, CLI_ERROR_FAILED,
                     "The cluster is locked, and cannot be opened again. This machine's mesos-door "
                     "must run. `mesos cluster lock` on a master names what is left to do. If the "
                     "first master was lost during the lock, see docs/mesos/securing.md");
}

static int refuse_closing(struct error *err)
{
    return error_set(err, CLI_ERROR_FAILED,
                     "A lock has begun. If it was interrupted, run `mesos cluster lock --check` on "
                     "the first machine, while its mesos-door runs. Then try again. If that "
                     "machine is lost for good, see docs/mesos/securing.md");
}

// Only the locksmith and locked masters have a key that the roster lists. NULL: no such answer.
static const struct json_tree *ask(struct cli *cli, struct address address, struct tls_trust *trust)
{
    const struct cli_request request = {.method = "GET",
                                        .address = &address,
                                        .target = "/meseta/authority",
                                        .timeout_ms = ANSWER_MS};
    struct cli_answer answer;
    struct json_tree *json;
    struct error why;
    address.trust = trust;
    if (cli_http_ask(cli, &request, &answer, &why) != 0 || answer.status != 200)
        return NULL;
    return json_tree_read(cli->arena, answer.body, answer.size, &json, NULL) == 0 ? json : NULL;
}

static int ask_around(struct undo *u, const Meseta__Roster__Roster *roster, struct tls_trust *trust,
                      struct error *err)
{
    struct address address;
    const struct json_tree *json = NULL;
    if (locking_read_locksmith(u->folder, &address, NULL) == 0)
        json = ask(u->cli, address, trust);
    u->is_sure = json != NULL;
    if (json != NULL && !json_tree_is_true(json, "is_locking"))
        return refuse_locked(err);
    if (json != NULL)
        return json_tree_is_true(json, "is_closing") ? refuse_closing(err) : 0;
    // The locksmith may have stored the lock, and this folder has its only copy.
    if (u->is_first && roster->is_closing)
        return refuse_closing(err);
    for (size_t i = 0; i < roster->n_masters; i++)
        if (address_parse(roster->masters[i]->address, 0, &address, NULL) == 0 &&
            ask(u->cli, address, trust) != NULL)
            return refuse_locked(err);
    return 0;
}

static int require_open(struct undo *u, struct error *err)
{
    struct roster *roster;
    struct tls_trust *trust = NULL;
    if (membership_read_roster(u->folder, &roster, err) < 0)
        return err->code = CLI_ERROR_FAILED;
    int r = roster_message(roster)->is_locking ? 0 : refuse_locked(err);
    if (r == 0 && membership_read_trust(u->folder, roster, NULL, &trust, err) < 0)
        r = err->code = CLI_ERROR_FAILED;
    if (r == 0)
        r = ask_around(u, roster_message(roster), trust, err);
    tls_trust_release(trust);
    roster_free(roster);
    return r;
}

// ---- going back ----

// Stops the door, and checks again. Without its door, this node fails any later check of `lock`.
static int hold_folder(struct undo *u, int *ret_lock_fd, struct error *err)
{
    int r = u->has_services ? join_services_run(u->cli, "stop-door", NULL, err) : 0;
    if (r != 0)
        return r;
    if (membership_lock(u->folder, ret_lock_fd, err) < 0)
        return cli_wrap(err, CLI_ERROR_FAILED, "Stop this machine's mesos-door first");
    r = require_open(u, err);
    if (r != 0 && u->has_services) {
        struct error ignored;
        fd_close_at(ret_lock_fd);
        (void)join_services_run(u->cli, "start-door", NULL, &ignored);
    }
    return r;
}

int lock_undo(struct cli *cli, const char *folder, struct error *err)
{
    struct member_machine m;
    AUTO_CLOSE int lock_fd = -1;
    struct undo u = {
        .cli = cli,
        .folder = folder,
        .is_first = access(arena_printf(cli->arena, "%s/" LOCKING_STATE, folder), F_OK) == 0,
        .has_services = text_is_equal(folder, MEMBERSHIP_OF_PACKAGE) && join_has_services(folder),
    };
    if (membership_read_machine(folder, &m, err) < 0)
        return err->code = CLI_ERROR_FAILED;
    int r = require_open(&u, err);
    if (r != 0)
        return r;
    const char *warning = u.is_sure ? ""
                                    : "The locksmith does not answer. If the cluster is locked by "
                                      "now, this machine stays cut off. ";
    r = cli_confirm(cli, err, "%sSet this machine's keys aside? Its tasks go on.",
                    u.is_first ? "All machines would have to join anew. " : warning);
    if (r == 0)
        r = hold_folder(&u, &lock_fd, err);
    if (r == 0 && u.has_services)
        r = join_services_run(cli, "undo-in-place", NULL, err);
    if (r == 0)
        r = join_set_folder_aside(cli, folder, err);
    if (r != 0)
        return r;
    if (u.is_first)
        cli_say(cli, "Run `mesos cluster lock --undo` on the other machines too.");
    else
        cli_say(cli, "Before it joins again, run `mesos machine remove %s` on a master.", m.name);
    if (u.has_services)
        return join_services_run(cli, "restart-open", NULL, err);
    cli_say(cli, "Take --membership out of the daemons' flags. Restart the master and "
                 "mesos-marathon now, since they would end when they lose the lead.");
    return 0;
}
