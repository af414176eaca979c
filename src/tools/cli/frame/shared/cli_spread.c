// SPDX-License-Identifier: Apache-2.0
//
// Waits until the masters and services have the leader's roster. Each gets it through its node's
// door, and so may lag. A daemon that does not answer reads the roster when it starts.

#include <stdio.h>
#include <unistd.h>

#include "base/codes.h"
#include "cli/frame/shared/cli_admin.h"
#include "remote/cli_progress.h"

enum { PATIENCE_S = 5, CONNECT_MS = 1000, ANSWER_MS = 3000, PAUSE_US = 100 * 1000 };

// NULL: it does not answer.
static const struct json_tree *ask_view(struct cli *cli, const struct address *daemon)
{
    const struct cli_request request = {.method = "GET",
                                        .address = daemon,
                                        .target = "/members",
                                        .principal = cli->config.principal,
                                        .secret = cli->config.secret,
                                        .connect_ms = CONNECT_MS,
                                        .timeout_ms = ANSWER_MS};
    struct cli_answer answer;
    struct json_tree *json;
    struct error ignored;
    if (cli_http_ask(cli, &request, &answer, &ignored) != 0 || answer.status != 200)
        return NULL;
    return json_tree_read(cli->arena, answer.body, answer.size, &json, NULL) == 0 ? json : NULL;
}

static bool lags(struct cli *cli, const struct address *daemon, int64_t version)
{
    const struct json_tree *json = ask_view(cli, daemon);
    return json != NULL && json_tree_has(json, "roster_version") &&
           json_tree_integer(json, "roster_version") < version;
}

// `key` is that of the daemon's address in the roster's entry `master`.
static void await_daemon(struct cli *cli, const struct json_tree *master, const char *key,
                         int64_t version, double deadline)
{
    struct address daemon;
    if (!json_tree_has(master, key) ||
        address_parse(json_tree_text(master, key), 0, &daemon, NULL) < 0)
        return;
    while (lags(cli, &daemon, version)) {
        if (cli_now() < deadline) {
            cli_progress(cli, "Waiting for %s to hear of the change", json_tree_text(master, key));
            usleep(PAUSE_US);
            continue;
        }
        cli_flush();
        fprintf(stderr,
                "mesos: %s has not heard of this change, and goes by the former rights: see "
                "whether mesos-door runs on %s\n",
                cli_clean(cli->arena, json_tree_text(master, key)),
                cli_clean(cli->arena, json_tree_text(master, "name")));
        return;
    }
}

void cli_access_await_roster(struct cli *cli)
{
    struct json_tree *roster;
    struct error ignored; // an admin may have just removed herself
    if (in_place_find_waiting(cli) != NULL)
        return; // no daemon goes by the roster yet
    if (cli_access_ask(cli, "GET", "/meseta/roster", NULL, &roster, &ignored) != 0)
        return;
    int64_t version = json_tree_integer(roster, "version");
    double deadline = cli_now() + PATIENCE_S;
    JSON_TREE_FOREACH (json_tree_get(roster, "masters"), master) {
        await_daemon(cli, master, "address", version, deadline);
        await_daemon(cli, master, "service", version, deadline);
    }
}

void cli_access_warn_of_services(struct cli *cli)
{
    struct json_tree *roster;
    struct error ignored; // this machine may be the removed one
    if (in_place_find_waiting(cli) != NULL ||
        cli_access_ask(cli, "GET", "/meseta/roster", NULL, &roster, &ignored) != 0)
        return;
    double deadline = cli_now() + PATIENCE_S;
    JSON_TREE_FOREACH (json_tree_get(roster, "masters"), master) {
        struct address service;
        if (address_parse(json_tree_text(master, "service"), 0, &service, NULL) < 0)
            continue;
        await_daemon(cli, master, "service", json_tree_integer(roster, "version"), deadline);
        const struct json_tree *view = ask_view(cli, &service);
        const char *obstacle = view != NULL ? json_tree_text(view, "obstacle") : "";
        enum code code = code_of_name(view != NULL ? json_tree_text(view, "obstacle_code") : NULL);
        if (code == CODE_VOTERS_REMOVED) {
            fprintf(stderr, "mesos: mesos-marathon at %s has no leader, since %s\n",
                    cli_clean(cli->arena, json_tree_text(master, "service")),
                    cli_clean(cli->arena, obstacle));
            return;
        }
    }
}
