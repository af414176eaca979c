// SPDX-License-Identifier: Apache-2.0
//
// `mesos cluster lock`. It stores nothing itself, and resumes wherever the last attempt ended:
//
//   check -> pause the offers, and check again -> the locksmith clears `is_locking`
//         -> its records go to the secure leader -> report

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/cluster/join/cli_in_place.h"
#include "cli/cluster/join/cli_join_rows.h"
#include "cli/frame/cli_story.h"
#include "remote/cli_progress.h"

enum { WAIT_S = 90, ANSWER_MS = 10000, PAUSE_US = 300 * 1000 };
enum { CHECK_MAX_S = LOCKING_PAUSE_S - 30 }; // the lock must reach the masters within their pause

struct lock {
    struct cli *cli;
    const char *folder;
    struct roster *roster;
    struct tls_trust *trust; // with the master's key
    double wait_s;
    struct map logins; // see lock_logins_add
};

static bool has_file(const struct lock *l, const char *name)
{
    return access(arena_printf(l->cli->arena, "%s/%s", l->folder, name), F_OK) == 0;
}

static void print_lines(struct cli *cli, const char *title, const struct buf *lines)
{
    if (lines->size == 0)
        return;
    cli_print("%s\n", title);
    char *rest, *text = arena_strdup(cli->arena, lines->data);
    for (char *line = strtok_r(text, "\n", &rest); line != NULL; line = strtok_r(NULL, "\n", &rest))
        cli_print("  %s\n", cli_clean(cli->arena, line));
    cli_flush();
}

// ---- the secure daemons ----

static int ask_member(struct lock *l, const char *listed, struct cli_request request,
                      struct cli_answer *ret_answer, struct error *err)
{
    struct address address;
    if (address_parse(listed, 0, &address, err) < 0)
        return err->code = CLI_ERROR_FAILED;
    address.trust = l->trust;
    request.address = &address;
    request.timeout_ms = ANSWER_MS;
    return cli_http_ask(l->cli, &request, ret_answer, err);
}

// Only the leader answers with 200. Without `records`, it changes nothing.
static int ask_leader(struct lock *l, const struct cli_answer *records, struct json_tree **ret_json,
                      struct error *err)
{
    const Meseta__Roster__Roster *roster = roster_message(l->roster);
    const struct cli_request request = {.method = records != NULL ? "POST" : "GET",
                                        .target = LOCKING_PATH,
                                        .body = records != NULL ? records->body : NULL,
                                        .body_size = records != NULL ? records->size : 0};
    for (size_t i = 0; i < roster->n_masters; i++) {
        struct cli_answer answer;
        if (ask_member(l, roster->masters[i]->address, request, &answer, err) != 0 ||
            answer.status == 307 || answer.status == 503)
            continue;
        int r = cli_http_check(&answer, "The master", CLI_MASTER_LOGIN, err);
        return r != 0 ? r : json_tree_read(l->cli->arena, answer.body, answer.size, ret_json, err);
    }
    return error_set(err, CLI_ERROR_UNREACHABLE, "No locked master leads yet");
}

// ---- the steps ----

static int require_no_obstacle(struct lock *l, bool is_closing, struct buf *notes,
                               struct error *err)
{
    AUTO_BUF struct buf obstacles = BUF_INIT;
    int r = lock_check(l->cli, l->folder, is_closing, &obstacles, notes, &l->logins, err);
    if (r == 0)
        cli_story_note_lines("obstacles", &obstacles);
    if (r != 0 || obstacles.size == 0)
        return r;
    print_lines(l->cli, "In the way of the lock:", &obstacles);
    return error_set(err, CLI_ERROR_FAILED,
                     "The cluster is as open as before. Mend what is named above, and type the "
                     "command again");
}

// Checks again while offers are paused. No task can start, so the result holds until the lock.
static int check_in_pause(struct lock *l, struct error *err)
{
    AUTO_BUF struct buf notes = BUF_INIT;
    struct error ignored;
    double began = cli_now();
    int r = require_no_obstacle(l, true, &notes, err);
    if (r == 0 && cli_now() - began > CHECK_MAX_S)
        r = error_set(err, CLI_ERROR_FAILED,
                      "The check took more than %d seconds, so new tasks may have started. The "
                      "cluster is as open as before. Type the command again",
                      CHECK_MAX_S);
    if (r != 0) // if this fails, the pause ends by itself
        (void)lock_set_closing(l->cli, l->folder, false, &ignored);
    return r;
}

// Returns 1 if it was only to check.
static int turn_key(struct lock *l, struct error *err)
{
    static const char body[] = "{\"is_locking\":false}";
    struct cli *cli = l->cli;
    AUTO_BUF struct buf notes = BUF_INIT;
    int r = require_no_obstacle(l, false, &notes, err);
    if (r != 0)
        return r;
    print_lines(cli,
                "These frameworks will keep their tasks, but be shut out until they come back with "
                "their ids,\n"
                "by TLS or through mesos-door. One without a principal must run as an admin then.\n"
                "Name its user, or its next tasks may run as root (docs/mesos/securing.md):",
                &notes);
    cli_story_note_lines("frameworks", &notes);
    lock_logins_tell(cli, &l->logins);
    if (cli_has_flag(cli, "check")) {
        cli_story_note("done", "checked");
        cli_say(cli, "The cluster is still open, and ready for `mesos cluster lock`.");
        return 1;
    }
    size_t people = roster_message(l->roster)->n_accounts;
    r = cli_confirm(cli, err,
                    "%sRestart all daemons now, and lock the cluster? That cannot be undone.",
                    people == 0 ? "Nobody has an account yet (`mesos user add`). " : "");
    if (r == 0)
        r = check_in_pause(l, err);
    struct cli_request request = {
        .target = "/meseta/settings", .body = body, .body_size = strlen(body)};
    struct cli_answer answer;
    if (r != 0)
        return r;
    r = in_place_ask_locksmith(cli, l->folder, &request, &answer, err);
    if (r != 0 && answer.status == 409)
        return cli_wrap(err, r, "The lock was refused. Type the command again");
    return r != 0 ? cli_wrap(err, r, "The lock may have begun. Type the command again") : 0;
}

static int hand_over(struct lock *l, struct error *err)
{
    struct cli_request request = {.method = "GET", .target = LOCKING_PATH};
    struct cli_answer records;
    struct json_tree *json;
    int r = in_place_ask_locksmith(l->cli, l->folder, &request, &records, err);
    if (r != 0)
        return r;
    for (double began = cli_now();; usleep(PAUSE_US)) {
        r = ask_leader(l, &records, &json, err);
        if (r != CLI_ERROR_UNREACHABLE || cli_now() - began > l->wait_s)
            break;
        cli_progress(l->cli, "Waiting for a locked master to lead");
    }
    if (r == CLI_ERROR_UNREACHABLE)
        return 0; // the report names the masters
    const char *done = arena_printf(l->cli->arena, "%s/" LOCKING_DONE, l->folder);
    if (r == 0 && mkdir(done, 0755) < 0 && errno != EEXIST)
        return error_errno(err, -errno, "Cannot make %s", done);
    return r;
}

// ---- the report ----

struct report {
    struct buf open, frameworks;
    bool may_improve;
};

// Only a daemon with --membership in force has a key that the roster lists.
static void look_at(struct lock *l, enum lock_place place, const char *listed,
                    struct report *report)
{
    struct cli_answer answer;
    struct error why;
    const struct cli_request request = {.method = "GET", .target = LOCKING_PATH "?logins=true"};
    const char *what = place == LOCK_AT_MASTER ? "master" : "service";
    if (listed == NULL)
        return;
    if (ask_member(l, listed, request, &answer, &why) == 0) {
        lock_logins_take(l->cli, &l->logins, &answer, place, listed);
        if (answer.status != 200)
            buf_printf(&report->open,
                       "The %s %s does not list its logins (status %d). See its log\n", what,
                       listed, answer.status);
        report->may_improve = report->may_improve || answer.status != 200;
        return;
    }
    buf_printf(&report->open,
               "The %s %s is open, or down. Its mesos-door must run, and it needs --membership\n",
               what, listed);
    report->may_improve = true;
}

static void note_absentees(const struct json_tree *json, struct report *report)
{
    if (!json_tree_is_true(json, "has_authority"))
        buf_puts(&report->open, "The registry has no CA. If the lock had ended, restore a backup "
                                "from after it. Otherwise run `mesos cluster lock` on the first "
                                "machine. If that is lost for good, see docs/mesos/securing.md\n");
    JSON_TREE_FOREACH (json_tree_get(json, "awaited_agents"), agent) {
        buf_printf(&report->open,
                   "The agent %s (%s) has not come back, and may be open. It must have joined with "
                   "--in-place, and its mesos-door must run. Its log says if it is refused\n",
                   agent->text, agent->key);
        report->may_improve = true;
    }
    if (json_tree_has(json, "seconds_left"))
        buf_printf(&report->open,
                   "In %lld seconds the tasks of these agents count as unreachable, and may be "
                   "replaced\n",
                   (long long)json_tree_integer(json, "seconds_left"));
    JSON_TREE_FOREACH (json_tree_get(json, "unreachable_agents"), agent)
        buf_printf(&report->open,
                   "The agent %s (%s) is unreachable, and may be open. Let it join with "
                   "--in-place, or switch it off and run `mesos agent gone`\n",
                   agent->text, agent->key);
    JSON_TREE_FOREACH (json_tree_get(json, "services"), service) {
        buf_printf(
            &report->open,
            "mesos-marathon of the framework %s (%s) has not come back, and may be open. See its "
            "log. If it is off for good, `mesos framework teardown` ends its tasks\n",
            service->text, service->key);
        report->may_improve = true;
    }
    JSON_TREE_FOREACH (json_tree_get(json, "frameworks"), framework)
        buf_printf(&report->frameworks, "%s (%s)\n", framework->text, framework->key);
}

static int look_around(struct lock *l, struct report *report, struct error *err)
{
    const Meseta__Roster__Roster *roster = roster_message(l->roster);
    struct json_tree *json;
    buf_clear(&report->open);
    buf_clear(&report->frameworks);
    report->may_improve = false;
    // What the agents have said before the lock stays, since nothing asks them again.
    lock_logins_forget(&l->logins, LOCK_AT_MASTER);
    lock_logins_forget(&l->logins, LOCK_AT_SERVICE);
    lock_logins_forget(&l->logins, LOCK_USED_BY_FRAMEWORK);
    for (size_t i = 0; i < roster->n_masters; i++) {
        look_at(l, LOCK_AT_MASTER, roster->masters[i]->address, report);
        look_at(l, LOCK_AT_SERVICE, roster->masters[i]->service, report);
    }
    int r = ask_leader(l, NULL, &json, err);
    if (r == 0) {
        note_absentees(json, report);
        JSON_TREE_FOREACH (json_tree_get(json, "principals"), one)
            lock_logins_add(l->cli, &l->logins, one->text, LOCK_USED_BY_FRAMEWORK, one->key);
    }
    if (r != CLI_ERROR_UNREACHABLE)
        return r;
    buf_puts(&report->open, "No locked master leads, so all agents may be open\n");
    report->may_improve = true;
    return 0;
}

static int tell_report(struct lock *l, bool has_asked_agents, struct error *err)
{
    struct cli *cli = l->cli;
    struct report report = {0};
    int r;
    for (double began = cli_now();; usleep(PAUSE_US)) {
        r = look_around(l, &report, err);
        if (r != 0 || !report.may_improve || cli_now() - began >= l->wait_s)
            break;
        cli_progress(cli, "Waiting for the daemons to come back locked");
    }
    bool has_logins = r == 0 && lock_logins_tell(cli, &l->logins);
    if (r == 0) {
        print_lines(cli,
                    "These frameworks have not come back. Their tasks go on:", &report.frameworks);
        print_lines(cli, "Not locked yet:", &report.open);
        cli_story_note_lines("frameworks", &report.frameworks);
        cli_story_note_lines("open", &report.open);
    }
    if (r == 0 && report.open.size > 0)
        r = error_set(err, CLI_ERROR_FAILED,
                      "The cluster is only partly locked, or a daemon is down. Mend what is named "
                      "above, and type the command again");
    if (r == 0)
        cli_say(cli, "The cluster is locked: each master, service and agent takes only TLS, and "
                     "needs a login.");
    if (r == 0 && has_logins)
        cli_say(cli, "But it is not safe from anybody who knows one of the logins above.");
    if (r == 0 && !has_asked_agents)
        cli_say(cli, "This command has not asked the agents. A login in an agent's "
                     "--http_credentials still counts there.");
    if (r == 0 && cli->config.principal != NULL)
        cli_say(cli,
                "Your other commands still log in as '%s', which is no admin. Take that login "
                "out of %s.",
                cli->config.principal, cli->config.path);
    buf_free(&report.open);
    buf_free(&report.frameworks);
    return r;
}

// ---- the command ----

static int read_wait(const struct cli *cli, double *ret_s, struct error *err)
{
    const char *text = cli_flag_value(cli, "wait");
    int64_t ns = cli_has_flag(cli, "check") ? 0 : WAIT_S * NS_PER_S;
    int r = text != NULL ? cli_read_duration("wait", text, &ns, err) : 0;
    *ret_s = (double)ns / (double)NS_PER_S;
    return r;
}

static int refuse_here(const struct lock *l, struct error *err)
{
    struct address first;
    if (locking_read_locksmith(l->folder, &first, err) < 0)
        return err->code = CLI_ERROR_FAILED;
    return error_set(err, CLI_ERROR_USAGE, "Run this as root on the first machine, %s", first.host);
}

static int run(struct lock *l, struct error *err)
{
    bool has_locksmith = has_file(l, LOCKING_STATE) && !has_file(l, LOCKING_DONE);
    if (!membership_has_key(l->folder, TLS_KIND_MASTER))
        return refuse_here(l, err);
    if (!has_locksmith && locking_is_waiting(l->folder))
        return refuse_here(l, err);
    int r = has_locksmith ? lock_fetch_roster(l->cli, l->folder, &l->roster, err)
                          : membership_read_roster(l->folder, &l->roster, err);
    if (r == 0)
        r = membership_read_trust(l->folder, l->roster, TLS_KIND_MASTER, &l->trust, err);
    bool is_open = r == 0 && roster_message(l->roster)->is_locking;
    if (is_open)
        r = turn_key(l, err);
    if (r == 0 && has_locksmith && !cli_has_flag(l->cli, "check"))
        r = hand_over(l, err);
    if (r == 0)
        r = tell_report(l, is_open, err);
    return r > 0 ? 0 : r;
}

int cli_cluster_lock(struct cli *cli, struct error *err)
{
    struct lock l = {.cli = cli, .folder = join_folder_find(cli)};
    if (cli_has_flag(cli, "undo") && cli_has_flag(cli, "check"))
        return error_set(err, CLI_ERROR_USAGE, "Give either --check or --undo");
    if (!locking_is_in_place(l.folder) || !has_file(&l, MEMBERSHIP_ROSTER))
        return error_set(err, CLI_ERROR_FAILED,
                         "This machine has not joined in place. Locking a running cluster begins "
                         "with `mesos cluster init --in-place`");
    if (cli_has_flag(cli, "undo")) {
        cli_story_note("done", "undone");
        return lock_undo(cli, l.folder, err);
    }
    int r = read_wait(cli, &l.wait_s, err);
    if (r == 0)
        r = run(&l, err);
    tls_trust_release(l.trust);
    roster_free(l.roster);
    map_free(&l.logins);
    return r;
}
