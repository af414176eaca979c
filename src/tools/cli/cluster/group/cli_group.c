// SPDX-License-Identifier: Apache-2.0
//
// The `mesos group` commands: the members of a group of masters, or of mesos-marathon. Both have
// the same endpoints below /members.

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/cluster/group/cli_backup.h"
#include "cli/frame/cli_commands.h"
#include "cli/frame/shared/cli_parts.h"
#include "net/tls.h"
#include "remote/cli_membership.h"
#include "remote/cli_race.h"
#include "replica/zookeeper/election.h"

#define STATUS_WAIT_NS (2 * NS_PER_S)  // for a leader, before another member's view is shown
#define CHANGE_WAIT_NS (10 * NS_PER_S) // the same, before a change is given up

enum { REDIRECTS_MAX = 5, PROBE_MS = 2000 };

static bool is_service(const struct cli *cli)
{
    bool takes_service = strcmp(cli->command->name, "group recover") != 0;
    return cli_has_flag(cli, "marathon") || (takes_service && cli_has_flag(cli, "service"));
}

// Finds the leader, or else any member that answers.
static int find_member(struct cli *cli, bool of_service, int64_t wait_ns,
                       struct address *ret_member, struct error *err)
{
    const struct address *service;
    struct master_list list;
    struct cli_answer answer;
    int r;
    if (of_service) {
        r = cli_app_service(cli, &service, err);
        *ret_member = *service;
    } else if (election_is_url(cli->master)) {
        r = cli_master_get(cli, "/version", &answer, err);
        *ret_member = cli->leader;
    } else if ((r = cli_master_list(cli, &list, err)) == 0) {
        *ret_member = list.items[0];
        if (list.count > 1 && cli_race(&list, wait_ns, ret_member, err) < 0 &&
            ret_member->port == 0)
            r = cli_wrap(err, CLI_ERROR_UNREACHABLE, "Cannot reach any master");
    }
    return r;
}

// Sends a GET, or with `form` a POST, and follows redirects.
static int ask(struct cli *cli, bool of_service, const struct address *member, const char *target,
               const char *form, struct cli_answer *ret_answer, struct error *err)
{
    struct address at = *member;
    char name[ADDRESS_TEXT_SIZE];
    struct cli_request request = {
        .method = form != NULL ? "POST" : "GET",
        .address = &at,
        .target = target,
        .content_type = form != NULL ? "application/x-www-form-urlencoded" : NULL,
        .principal = cli->config.principal,
        .secret = cli->config.secret,
        .body = form,
        .body_size = form != NULL ? strlen(form) : 0,
    };
    if (of_service)
        cli_app_log_in(cli, &request);
    for (int i = 0;; i++) {
        int r = cli_http_ask(cli, &request, ret_answer, err);
        // Without a login, a leader on another machine gives its backup only to root.
        if (r == 0 && ret_answer->status == 403 && form == NULL && geteuid() == 0) {
            request.proves_root = true;
            r = cli_http_ask(cli, &request, ret_answer, err);
        }
        if (r != 0)
            return r;
        if (ret_answer->status != 307 || i == REDIRECTS_MAX || ret_answer->location == NULL ||
            address_parse_location(ret_answer->location, &at, NULL) < 0)
            return cli_http_check(ret_answer, address_text(&at, name),
                                  of_service ? CLI_SERVICE_LOGIN : CLI_MASTER_LOGIN, err);
        at.is_tls = member->is_tls;
    }
}

int cli_group_ask_view(struct cli *cli, bool of_service, const struct address *member,
                       const char *target, const char *form, struct json_tree **ret_view,
                       struct error *err)
{
    struct cli_answer answer;
    int r = ask(cli, of_service, member, target, form, &answer, err);
    if (r == 0 && json_tree_read(cli->arena, answer.body, answer.size, ret_view, err) != 0)
        return cli_wrap(err, CLI_ERROR_FAILED, "The member's answer cannot be read");
    return r;
}

// NULL if the member gives no view within a short time.
static const struct json_tree *probe_view(struct cli *cli, const struct address *member)
{
    struct cli_answer answer;
    struct json_tree *view;
    struct cli_request request = {.method = "GET",
                                  .address = member,
                                  .target = "/members",
                                  .principal = cli->config.principal,
                                  .secret = cli->config.secret,
                                  .timeout_ms = PROBE_MS};
    if (is_service(cli))
        cli_app_log_in(cli, &request);
    if (cli_http_ask(cli, &request, &answer, NULL) != 0 || answer.status != 200)
        return NULL;
    return json_tree_read(cli->arena, answer.body, answer.size, &view, NULL) == 0 ? view : NULL;
}

// ---- showing ----

static void put_members(struct cli *cli, const struct json_tree *view)
{
    static const struct cli_column columns[] = {{"MEMBER", CLI_COLUMN_TEXT},
                                                {"ROLE", CLI_COLUMN_TEXT},
                                                {"STATE", CLI_COLUMN_STATE},
                                                {"INDEX", CLI_COLUMN_NUMBER},
                                                {"PROBLEM", CLI_COLUMN_TEXT}};
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    JSON_TREE_FOREACH (json_tree_get(view, "members"), one) {
        cli_table_add(table, json_tree_text(one, "name"));
        cli_table_add(table, json_tree_text(one, "role"));
        cli_table_add(table, json_tree_is_true(one, "reachable") ? "reachable" : "unreachable");
        cli_table_addf(table, "%lld", (long long)json_tree_integer(one, "match_index"));
        cli_table_add(table, json_tree_text(one, "problem"));
    }
    cli_table_print(table);
}

// Says how many more members may fail.
static void put_margin(const struct json_tree *view)
{
    int voters = 0, answering = 0, sound = 0;
    JSON_TREE_FOREACH (json_tree_get(view, "members"), one) {
        bool votes = strcmp(json_tree_text(one, "role"), "joining") != 0;
        voters += votes;
        bool answers = votes && json_tree_is_true(one, "reachable");
        answering += answers;
        sound += answers && json_tree_text(one, "problem")[0] == '\0';
    }
    int margin = sound - (voters / 2 + 1);
    cli_print("\n%d of %d voters answer", answering, voters);
    if (sound < answering)
        cli_print(", but only %d without a problem", sound);
    if (margin > 0)
        cli_print(". The group survives the loss of %d.\n", margin);
    else if (margin == 0)
        cli_print(". The group stops if one of them fails.\n");
    else
        cli_print(". That is no quorum, so the group may store no change.\n");
}

static void put_view(struct cli *cli, const struct json_tree *view)
{
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, view);
        return;
    }
    put_members(cli, view);
    if (json_tree_is_true(view, "has_quorum"))
        put_margin(view);
}

// Only the member itself knows that. One that does not answer is passed over.
static void warn_of_unused_files(struct cli *cli, const struct json_tree *view,
                                 const struct address *asked)
{
    JSON_TREE_FOREACH (json_tree_get(view, "members"), one) {
        const char *name = json_tree_text(one, "name");
        const struct json_tree *own = view;
        struct address at;
        if (!json_tree_is_true(one, "reachable") || address_parse(name, asked->port, &at, NULL) < 0)
            continue;
        at.is_tls = asked->is_tls;
        if (strcmp(name, json_tree_text(view, "name")) != 0)
            own = probe_view(cli, &at);
        if (own == NULL || !json_tree_has(own, "unused_file"))
            continue;
        cli_flush();
        fprintf(
            stderr,
            "mesos: %s has set its %s aside unused, and has the group's state. If that file was "
            "a backup, nothing was restored: stop all members, restore on each, and only then "
            "start them\n",
            cli_clean(cli->arena, name), cli_clean(cli->arena, json_tree_text(own, "unused_file")));
    }
}

static int run_status(struct cli *cli, struct error *err)
{
    struct address member;
    struct json_tree *view, *better;
    int r = find_member(cli, is_service(cli), STATUS_WAIT_NS, &member, err);
    if (r == 0)
        r = cli_group_ask_view(cli, is_service(cli), &member, "/members", NULL, &view, err);
    if (r != 0)
        return r;
    // The leader hears from everybody.
    const char *leader = json_tree_text(view, "leader");
    struct address at;
    if (strcmp(leader, json_tree_text(view, "name")) != 0 &&
        address_parse(leader, member.port, &at, NULL) == 0) {
        at.is_tls = member.is_tls;
        if (cli_group_ask_view(cli, is_service(cli), &at, "/members", NULL, &better, NULL) == 0)
            view = better;
    }
    put_view(cli, view);
    warn_of_unused_files(cli, view, &member);
    const char *conflict = json_tree_text(view, "conflict");
    if (json_tree_is_true(view, "has_quorum") && conflict[0] != '\0')
        return error_set(err, CLI_ERROR_FAILED, "Two states compete. %s",
                         cli_clean(cli->arena, conflict));
    if (json_tree_is_true(view, "has_quorum"))
        return 0;
    const char *why = json_tree_text(view, "obstacle");
    return error_set(err, CLI_ERROR_UNREACHABLE, "No member serves, as %s sees it: %s",
                     cli_clean(cli->arena, json_tree_text(view, "name")),
                     why[0] != '\0' ? cli_clean(cli->arena, why) : "it waits for a quorum");
}

// ---- changing ----

// Refuses a newcomer that already runs as the other kind of program. One that starts later is
// refused by the members. The question carries no login.
static int check_kind(struct cli *cli, const char *name, const struct address *member,
                      struct error *err)
{
    struct address newcomer;
    struct cli_answer answer;
    const struct cli_request request = {.method = "GET",
                                        .address = &newcomer,
                                        .target = is_service(cli) ? LEADER_PATH : "/ping",
                                        .timeout_ms = PROBE_MS};
    if (address_parse(name, member->port, &newcomer, NULL) < 0)
        return 0;
    newcomer.is_tls = member->is_tls;
    if (cli_http_ask(cli, &request, &answer, NULL) != 0 || answer.status != 200)
        return 0;
    if (is_service(cli) && text_starts_with(answer.body, "{\"self\":"))
        return error_set(err, CLI_ERROR_FAILED,
                         "%s is a master, and cannot join the group of mesos-marathon. For the "
                         "masters' group, give neither --marathon nor --service",
                         name);
    if (!is_service(cli) && strstr(answer.body, "pong") != NULL)
        return error_set(err, CLI_ERROR_FAILED,
                         "%s is mesos-marathon, and cannot join the masters' group. Add --marathon",
                         name);
    return 0;
}

// The command's first word is the field `member`, and its second the field `with`.
static int run_change(struct cli *cli, struct error *err)
{
    AUTO_BUF struct buf form = BUF_INIT;
    struct address member;
    struct json_tree *view;
    for (size_t i = 0; i < cli->word_count; i++) {
        buf_puts(&form, i == 0 ? "member=" : "&with=");
        text_percent_encode(&form, cli->words[i]);
    }
    const char *target = arena_printf(cli->arena, "/members/%s", cli_command_word(cli->command));
    int r = find_member(cli, is_service(cli), CHANGE_WAIT_NS, &member, err);
    if (r == 0 && strcmp(cli_command_word(cli->command), "remove") != 0)
        r = check_kind(cli, cli->words[cli->word_count - 1], &member, err);
    if (r == 0)
        r = cli_group_ask_view(cli, is_service(cli), &member, target, form.data, &view, err);
    if (r != 0)
        return r;
    put_view(cli, view);
    JSON_TREE_FOREACH (json_tree_get(view, "members"), one)
        if (cli->output == CLI_TABLE && strcmp(json_tree_text(one, "role"), "joining") == 0)
            cli_print("%s gets its vote once it runs and has caught up.\n",
                      cli_clean(cli->arena, json_tree_text(one, "name")));
    return 0;
}

static int run_recover(struct cli *cli, struct error *err)
{
    struct address member;
    struct json_tree *view;
    int r = is_service(cli) ? cli_app_parse_service(cli->words[0], &member, err)
                            : address_parse_master(cli->words[0], &member, err);
    if (r != 0 || cli_membership_start(&member, 1, err) < 0 ||
        tls_start_client(environ, member.is_tls, err) < 0)
        return cli_wrap(err, CLI_ERROR_USAGE, "MEMBER");
    r = cli_confirm(cli, err,
                    "Found a new group from %s alone? Changes that it lacks are lost, and the "
                    "other members need `mesos group reset%s`.",
                    cli->words[0], is_service(cli) ? " --marathon" : "");
    if (r == 0)
        r = cli_group_ask_view(cli, is_service(cli), &member, "/members/recover", "", &view, err);
    if (r == 0)
        put_view(cli, view);
    return r;
}

bool cli_group_is_service(const struct cli *cli)
{
    return is_service(cli);
}

bool cli_group_serves(struct cli *cli, const char **ret_cluster)
{
    struct address member;
    struct error ignored;
    if (find_member(cli, is_service(cli), STATUS_WAIT_NS, &member, &ignored) != 0)
        return false;
    const struct json_tree *view = probe_view(cli, &member);
    if (view == NULL || !json_tree_is_true(view, "has_quorum"))
        return false;
    *ret_cluster = json_tree_text(view, "cluster");
    return true;
}

int cli_group_fetch_backup(struct cli *cli, bool of_service, struct buf *ret_bytes,
                           struct error *err)
{
    struct address member;
    struct cli_answer answer;
    int r = find_member(cli, of_service, CHANGE_WAIT_NS, &member, err);
    if (r == 0)
        r = ask(cli, of_service, &member, of_service ? "/members/backup" : "/registry/backup", NULL,
                &answer, err);
    if (r == 0)
        buf_append(ret_bytes, answer.body, answer.size);
    return r;
}

// ---- the commands ----

#define MARATHON                                                                                   \
    {0, "marathon", NULL, "Use the group of mesos-marathon, not that of the masters.", NULL, 0}
#define SERVICE                                                                                    \
    {'s', "service", "HOST[:PORT]", "The same, at this member's address.", NULL, CLI_TEXT}

const struct cli_command cli_group_commands[] = {
    {.name = "group status",
     .summary = "Show the members, who leads, and how many may fail.",
     .help =
         "INDEX is the last entry of the log on a member's disk. If no member leads, the command "
         "shows one member's view, says what is in the way, and exits with status 3. If two "
         "leaders or two histories compete, it exits with status 1.",
     .flags = {MARATHON, SERVICE},
     .examples = {{"group status", "the masters"}, {"group status --marathon", "mesos-marathon"}},
     .has_output = true,
     .run = run_status},
    {.name = "group add",
     .summary = "Add a member.",
     .help = "MEMBER is HOST[:PORT]. Start it before or after this command, with a list "
             "that has itself and the other members. A member that has run before needs `mesos "
             "group reset`. It gets its vote once it has caught up.",
     .words = {ONE("MEMBER", CLI_TEXT)},
     .flags = {MARATHON, SERVICE},
     .examples = {{"group add m4", "a fourth master"}},
     .has_output = true,
     .run = run_change},
    {.name = "group remove",
     .summary = "Remove a member.",
     .help = "A leader hands over first. The command is refused if the members that answer would "
             "not be a quorum afterwards. Stop the member's process when it is done.",
     .words = {ONE("MEMBER", CLI_TEXT)},
     .flags = {MARATHON, SERVICE},
     .examples = {{"group remove m4", "back to three"}},
     .has_output = true,
     .run = run_change},
    {.name = "group replace",
     .summary = "Put a new member in the place of another.",
     .help = "Start NEW as for `group add`. A machine that returns under its old name needs no "
             "command, even if it has lost its disk.",
     .words = {ONE("OLD", CLI_TEXT), ONE("NEW", CLI_TEXT)},
     .flags = {MARATHON, SERVICE},
     .examples = {{"group replace m3 m4", "m3 is lost, and m4 is a new machine"}},
     .has_output = true,
     .run = run_change},
    {.name = "group recover",
     .summary = "Recover from one member, when the quorum is lost for good.",
     .help = "MEMBER founds a new group from its own disk, and leads it alone. Changes that had "
             "not reached it are lost. The other members join after `mesos group reset`. The "
             "command is refused while a quorum answers.",
     .words = {ONE("MEMBER", CLI_TEXT)},
     .flags = {MARATHON, YES},
     .examples = {{"group recover m1", "m2 and m3 are lost, with their disks"}},
     .has_output = true,
     .run = run_recover},
    {.name = "group backup",
     .summary = "Back up the cluster state, or the state of mesos-marathon, to a file.",
     .help = "This also works for a master or service that runs alone. If FILE is a directory, the "
             "backup gets a name with its kind, cluster and time. A backup of another kind or "
             "cluster is never overwritten.",
     .words = {ONE("FILE", CLI_FILE)},
     .flags = {MARATHON,
               SERVICE,
               {0, "every", "DURATION", "Keep running, and save to the directory at this interval.",
                NULL, CLI_TEXT},
               {0, "keep", "N",
                "Keep only the newest N that these flags have saved there. Default: "
                "keep all.",
                NULL, CLI_TEXT}},
     .examples = {{"group backup registry.db", "the masters' registry"},
                  {"group backup --marathon marathon.db", "all apps, pods and jobs"},
                  {"group backup --every=1hrs --keep=48 .", "the last two days"}},
     .has_output = true,
     .run = cli_group_backup},
    {.name = "group restore",
     .summary = "Check a backup, and put it in place of a stopped daemon's state.",
     .help = "Run it on the daemon's machine. It refuses a file that is cut or damaged, or of the "
             "other kind or another cluster. The files that it replaces are kept in a directory in "
             "--work-dir. In a group, stop all members, restore the same file on each, and only "
             "then start them. The command refuses if it finds that the group still serves.",
     .words = {ONE("FILE", CLI_FILE)},
     .flags = {{0, "marathon", NULL, "Restore the state of mesos-marathon, not the cluster state.",
                NULL, 0},
               {'s', "service", "HOST[:PORT]",
                "The same, and look at this other member whether the group still serves.", NULL,
                CLI_TEXT},
               {0, "work-dir", "DIR", "The daemon's --work_dir.", NULL, CLI_FILE},
               {0, "check", NULL, "Say what the file holds, and change nothing.", NULL, 0},
               {0, "other-cluster", NULL, "Take the backup even if it is of another cluster.", NULL,
                0},
               {0, "membership", "DIR", "The member's directory, if it was made with --no-start.",
                NULL, CLI_FILE},
               {0, "forget-masters", NULL,
                "In a secure cluster: take the backup even if it lacks some of the masters.", NULL,
                0},
               YES},
     .examples = {{"group restore --check registry.db",
                   "whose it is, how old, and whether it is whole"},
                  {"group restore --work-dir=/var/lib/mesos registry.db", "the masters' registry"}},
     .has_output = true,
     .needs_no_master = true,
     .run = cli_group_restore},
    {.name = "group reset",
     .summary = "Set a stopped member's state aside, so that it gets a new copy.",
     .help = "Run it on the member's machine, if its state is corrupted or conflicts with the "
             "group's. The files are kept in a directory in --work-dir. The agent's files and "
             "volumes stay. The command refuses unless the other members have a quorum.",
     .flags = {MARATHON,
               SERVICE,
               {0, "force", NULL, "Go on without that quorum. The daemon may then start empty.",
                NULL, 0},
               {0, "work-dir", "DIR", "The daemon's --work_dir, if it is not that of the packages.",
                NULL, CLI_FILE},
               YES},
     .examples = {{"group reset", "this machine's mesos-master"}},
     .has_output = true,
     .needs_no_master = true,
     .run = cli_group_reset},
    {.name = "group accept-loss",
     .summary = "Acknowledge a loss of state, once your work is restored.",
     .help =
         "mesos-marathon cannot know what is missing after it has lost its state. This command "
         "clears the problems state_lost and undefined_app_down. It starts, ends and deletes "
         "nothing. Restore your apps and jobs first, as docs/troubleshooting/lost-state.md shows.",
     .flags = {AT_SERVICE,
               {0, "registry", NULL, "Clear the masters' problem registry_lost instead.", NULL, 0}},
     .examples = {{"group accept-loss", "the apps and jobs are defined again"}},
     .has_output = true,
     .run = cli_group_accept_loss},
    {0},
};
