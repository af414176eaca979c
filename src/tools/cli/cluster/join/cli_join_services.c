// SPDX-License-Identifier: Apache-2.0
//
// Starts a member machine's daemons, and waits until they take part. The script
// packaging/cluster-services knows the units and the settings.

#include <errno.h>
#include <limits.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/codes.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/cluster/join/cli_join.h"
#include "cli/frame/cli_story.h"
#include "env/machine.h"
#include "remote/cli_membership.h"
#include "remote/cli_progress.h"
#include "remote/cli_race.h"

#define SCRIPT "cluster-services"

enum { VOTE_S = 90, COMPARE_S = 15, ANSWER_MS = 5000, PAUSE_US = 200 * 1000 };

// ---- the script ----

// Waits for the script. Progress is printed as plain lines, since the script shares the terminal.
static pid_t await_script(const struct cli *cli, pid_t child, const char *step, int *ret_status)
{
    enum { POLL_US = 10 * 1000, TELL_S = 10 };
    double began = cli_now(), gap = TELL_S;
    pid_t ended;
    while ((ended = waitpid(child, ret_status, WNOHANG)) == 0) {
        usleep(POLL_US);
        if (cli_now() - began < gap)
            continue;
        fprintf(stderr, "Still setting up this machine's daemons (%s, after %s)\n", step,
                cli_text_age(cli->arena, gap));
        gap *= 2;
    }
    return ended;
}

static int run_step(struct cli *cli, const char *step, const struct member_machine *machine,
                    const posix_spawn_file_actions_t *actions, struct error *err)
{
    AUTO_FREE char *folder = machine_find_folder("libexec/mesos", SCRIPT);
    const char *words[8] = {arena_printf(cli->arena, "%s/" SCRIPT, folder), step};
    if (machine != NULL) {
        words[2] = member_kind_name(machine->kind);
        words[3] = machine->address;
        words[4] = machine->address_is_given ? "given" : "found";
        words[5] = arena_printf(cli->arena, "%u", machine->port);
        words[6] = arena_printf(cli->arena, "%u", machine->service_port);
    }
    if (access(words[0], F_OK) < 0)
        return error_set(err, CLI_ERROR_FAILED,
                         "This `mesos` is not installed, so it has no services. Use a package, the "
                         "archive or `make install`. Or give `init` and `join` --no-start");
    pid_t child;
    int status;
    cli_progress_end();
    cli_flush();
    int code = posix_spawn(&child, words[0], actions, NULL, (char *const *)words, environ);
    if (code != 0)
        return error_set(err, CLI_ERROR_FAILED, "Cannot run %s, which needs /bin/bash: %s",
                         words[0], strerror(code));
    if (await_script(cli, child, step, &status) < 0 || !WIFEXITED(status))
        return error_set(err, CLI_ERROR_FAILED, "%s was interrupted", words[0]);
    return WEXITSTATUS(status) == 0 ? 0 : CLI_FAILED;
}

int join_services_run(struct cli *cli, const char *step, const struct member_machine *machine,
                      struct error *err)
{
    return run_step(cli, step, machine, NULL, err);
}

int join_services_find(struct cli *cli, const char *step, const struct member_machine *machine,
                       const char **ret_path, struct error *err)
{
    posix_spawn_file_actions_t actions;
    AUTO_CLOSE int fd = memfd_create(step, MFD_CLOEXEC);
    if (fd < 0)
        return error_set(err, CLI_ERROR_FAILED, "Cannot run " SCRIPT ": %s", strerror(errno));
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, fd, STDOUT_FILENO);
    int r = run_step(cli, step, machine, &actions, err);
    posix_spawn_file_actions_destroy(&actions);
    if (r != 0)
        return r;
    char *path = arena_zalloc(cli->arena, PATH_MAX + 1);
    if (pread(fd, path, PATH_MAX, 0) < 0) // a list may be empty
        return error_set(err, CLI_ERROR_FAILED, "Cannot read the output of " SCRIPT " %s", step);
    *ret_path = path;
    return 0;
}

bool join_has_services(const char *folder)
{
    AUTO_FREE char *path = mem_printf("%s/has-services", folder);
    return access(path, F_OK) == 0;
}

void join_tell_features(struct cli *cli, const struct member_machine *machine)
{
    AUTO_BUF struct buf noted = BUF_INIT;
    const char *lines = NULL;
    bool lacks_some = false;
    struct error ignored;
    if (join_services_find(cli, "list-features", machine, &lines, &ignored) != 0)
        return;
    for (char *rest = arena_strdup(cli->arena, lines), *text;
         (text = strsep(&rest, "\n")) != NULL;) {
        const char *name = strsep(&text, " "), *state = strsep(&text, " ");
        if (text == NULL)
            continue;
        cli_say(cli, "  %-6s  %-7s  %s", name, state, cli_clean(cli->arena, text));
        buf_printf(&noted, "%s %s %s\n", name, state, text);
        lacks_some = lacks_some || strcmp(state, "missing") == 0;
    }
    if (noted.size > 0)
        cli_story_note_lines("features", &noted);
    if (lacks_some)
        cli_say(cli, "This node runs tasks without what is missing. To have it look again: sudo "
                     "systemctl restart mesos-slave");
}

// ---- the cluster ----

int join_act_as_machine(struct cli *cli, const char *folder, struct error *err)
{
    struct master_list masters;
    setenv(MEMBERSHIP_VARIABLE, folder, 1);
    setenv("no_proxy", "*", 1); // the daemons use none either
    cli->config.principal = cli->config.secret = NULL;
    if (!cli_membership_choose_master(cli))
        return error_set(err, CLI_ERROR_FAILED, "The roster in %s cannot be read", folder);
    return cli_master_list(cli, &masters, err);
}

// Names the flags and password files in which a standby differs from its leader. `view` is the
// standby's /members.
static void warn_of_differences(struct cli *cli, const struct json_tree *view)
{
    const char *own = json_tree_text(view, "name");
    struct address leader;
    const struct cli_request request = {
        .method = "GET",
        .address = &leader,
        .target = arena_printf(cli->arena, "/troubles/own?standby=%s", own),
        .timeout_ms = ANSWER_MS};
    struct cli_answer answer = {.status = 503};
    struct error why;
    if (text_is_equal(json_tree_text(view, "leader"), own) ||
        address_parse(json_tree_text(view, "leader"), 0, &leader, &why) < 0)
        return;
    for (double began = cli_now(); answer.status == 503 && cli_now() - began < COMPARE_S;
         usleep(PAUSE_US))
        if (cli_http_ask(cli, &request, &answer, &why) != 0)
            return;
    if (answer.status == 200 && text_starts_with(answer.body, "--"))
        fprintf(stderr,
                "mesos: %s differs from its leader in %s. Copy those flags, and their files, from "
                "a present master\n",
                own, cli_clean(cli->arena, text_trim(arena_strdup(cli->arena, answer.body))));
}

// Returns the number of the group's voters, or 0 with the reason if this member is none yet.
static size_t count_voters(struct cli *cli, const struct address *member,
                           struct json_tree **ret_view, struct error *why)
{
    const struct cli_request request = {
        .method = "GET", .address = member, .target = "/members", .timeout_ms = ANSWER_MS};
    struct cli_answer answer;
    struct json_tree *view;
    if (cli_http_ask(cli, &request, &answer, why) != 0 ||
        cli_http_check(&answer, "It", CLI_MASTER_LOGIN, why) != 0 ||
        json_tree_read(cli->arena, answer.body, answer.size, &view, why) != 0)
        return 0;
    *ret_view = view;
    size_t count = 0;
    bool votes = false;
    JSON_TREE_FOREACH (json_tree_get(view, "members"), one) {
        if (text_is_equal(json_tree_text(one, "role"), "joining"))
            continue;
        count++;
        votes = votes || text_is_equal(json_tree_text(one, "name"), json_tree_text(view, "name"));
    }
    const char *obstacle = json_tree_text(view, "obstacle");
    error_set(why, CLI_ERROR_FAILED, "%s", obstacle[0] != '\0' ? obstacle : "it has not caught up");
    why->cause = code_of_name(json_tree_text(view, "obstacle_code"));
    return votes && json_tree_is_true(view, "has_quorum") ? count : 0;
}

// Services that had --peers before a lock in place do not follow the roster.
static bool must_be_added(const char *program, const struct error *why)
{
    return text_is_equal(program, "mesos-marathon") && why->cause == CODE_NOT_ADDED;
}

int join_await_vote(struct cli *cli, const char *program, const char *host, uint16_t port,
                    size_t *ret_voters, struct error *err)
{
    struct address member;
    struct json_tree *view = NULL;
    struct error why;
    if (address_parse(arena_printf(cli->arena, "%s:%u", host, port), port, &member, err) < 0)
        return CLI_ERROR_USAGE;
    for (double began = cli_now(); (*ret_voters = count_voters(cli, &member, &view, &why)) == 0;) {
        if (membership_has_removal(MEMBERSHIP_OF_PACKAGE))
            return error_set(err, CLI_ERROR_FAILED, MEMBERSHIP_REMOVED_TEXT);
        if (cli_now() - began > VOTE_S && must_be_added(program, &why))
            return error_set(err, CLI_ERROR_UNREACHABLE,
                             "This machine has joined, but the other services have not added its "
                             "mesos-marathon. If they run with --peers, run `mesos group add "
                             "--marathon %s:%u` on another master, and then `mesos cluster start` "
                             "here. Otherwise their mesos-door must run",
                             host, port);
        if (cli_now() - began > VOTE_S)
            return error_set(err, CLI_ERROR_UNREACHABLE,
                             "%s has no vote in its group: %s. The other masters must reach %s:%u, "
                             "and their mesos-door must run. If that address is wrong, run `mesos "
                             "cluster readdress --address=HOST`",
                             program, why.text, host, port);
        cli_progress(cli, "Waiting for %s to get its vote", program);
        usleep(PAUSE_US);
    }
    cli_progress_end();
    warn_of_differences(cli, view);
    return 0;
}

int join_services_start(struct cli *cli, const struct member_machine *m, size_t *ret_voters,
                        struct error *err)
{
    size_t services = 0;
    *ret_voters = 0;
    int r = join_services_run(cli, "start", m, err);
    if (r != 0 || m->kind != MEMBER_KIND_MASTER)
        return r;
    r = join_act_as_machine(cli, MEMBERSHIP_OF_PACKAGE, err);
    if (r == 0 && join_services_run(cli, "runs-master", m, err) == 0)
        r = join_await_vote(cli, "mesos-master", m->address, m->port, ret_voters, err);
    if (r != 0 || join_services_run(cli, "runs-marathon", m, err) != 0)
        return r;
    r = join_await_vote(cli, "mesos-marathon", m->address, m->service_port, &services, err);
    if (services < *ret_voters)
        *ret_voters = services;
    return r;
}
