// SPDX-License-Identifier: Apache-2.0
//
// `mesos cluster restore`:
//
//   check -> ask -> local settings -> states, under other names -> keys -> roster.json
//         -> rename the states -> start the master -> wait for the nodes -> start the service
//
// Until roster.json is there, the machine is still bare, and the command begins anew. After that,
// JOIN_RESTORE_MARK has it go on with the same backup.

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "access/access.h"
#include "auth/roster_address.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/timer.h"
#include "cli/cluster/backup/cli_cluster_backup.h"
#include "cli/cluster/group/cli_backup.h"
#include "cli/cluster/join/own_host.h"
#include "cli/frame/cli_story.h"
#include "env/env.h"
#include "membership/restored.h"
#include "model/stack_label.h"
#include "remote/cli_access.h"
#include "remote/cli_progress.h"
#include "settings/folder.h"
#include "store/ended.h"

#define STAGED "restoring-" // before the name of a file that waits for roster.json
#define USAGE_FILE "usage.db"

// A daemon keeps the backup, and copies it into its log and its snapshot.
enum { STATE_COPIES = 4, SPARE_SIZE = 16 << 20 };
enum { WAIT_S = 120, NAMES_SIZE_MAX = 400 };

struct restore {
    struct cli *cli;
    struct contents contents;
    struct map gone; // see traces_repeat
    struct join_plan plan;
    bool starts;
    int64_t wait_ns;
    const char *work_dir, *service_dir;
    const char *mark; // tells this backup from others
};

static const char *join_path(const struct restore *a, const char *directory, const char *name)
{
    return arena_printf(a->cli->arena, "%s/%s", directory, name);
}

static void add_name(struct buf *names, const char *name)
{
    if (names->size < NAMES_SIZE_MAX)
        buf_printf(names, "%s%s", names->size > 0 ? ", " : "", name);
    else if (!text_ends_with(names->data, "..."))
        buf_puts(names, ", ...");
}

// ---- what it holds ----

static void tell_fact(struct cli *cli, const char *title, const char *key, const char *text)
{
    cli_field(cli, title, cli_clean(cli->arena, text != NULL ? text : "none"));
    cli_story_note(key, text != NULL ? text : "");
}

// Returns the names of the groups and accounts, or NULL without any.
static const char *list_users(const struct restore *a)
{
    AUTO_BUF struct buf names = BUF_INIT;
    MAP_FOREACH (access_table(a->contents.access, ACCESS_GROUPS), entry)
        add_name(&names, arena_printf(a->cli->arena, ACCESS_GROUP_PREFIX "%s", entry->key));
    MAP_FOREACH (access_table(a->contents.access, ACCESS_ACCOUNTS), entry) {
        const Meseta__Roster__Roster__Account *account = entry->value;
        if (rank_from_role(account->role) != RANK_NONE)
            add_name(&names, account->name);
    }
    return names.size > 0 ? arena_strdup(a->cli->arena, names.data) : NULL;
}

// Returns OWNER/NAME of each secret that a person has set, or NULL without any.
static const char *list_secrets(const struct restore *a)
{
    AUTO_BUF struct buf names = BUF_INIT;
    MAP_FOREACH (access_table(a->contents.access, ACCESS_SECRETS), entry)
        if (strstr(entry->key, "/" STACK_UPLOAD_PREFIX) == NULL)
            add_name(&names, entry->key);
    return names.size > 0 ? arena_strdup(a->cli->arena, names.data) : NULL;
}

static void describe(const struct restore *a)
{
    struct cli *cli = a->cli;
    const struct contents *c = &a->contents;
    AUTO_BUF struct buf masters = BUF_INIT, nodes = BUF_INIT, usage = BUF_INIT;
    size_t settings = 0;
    MAP_FOREACH (access_table(c->access, ACCESS_MACHINES), entry) {
        const Meseta__Access__Machine *machine = entry->value;
        add_name(machine->master != NULL ? &masters : &nodes, machine->name);
    }
    for (size_t i = 0; i < c->archive.count; i++) {
        const char *name = c->archive.parts[i].name;
        settings += text_starts_with(name, PART_SETTINGS);
        if (text_starts_with(name, PART_USAGE))
            add_name(&usage, name + strlen(PART_USAGE));
    }
    int64_t taken_at = c->registry.content.taken_at;
    tell_fact(cli, "Cluster", "cluster", c->registry.cluster.id);
    tell_fact(cli, "Taken", "taken",
              taken_at > BACKUP_TIME_UNKNOWN ? cli_text_time(cli->arena, (double)taken_at / 1000)
                                             : "not known");
    tell_fact(cli, "Masters", "masters", masters.data);
    tell_fact(cli, "Other nodes", "nodes", nodes.data);
    tell_fact(cli, "Users", "users", list_users(a));
    tell_fact(cli, "Secrets", "secrets", list_secrets(a));
    tell_fact(cli, "State", "state", cli_backup_tell_parts(cli, &c->registry));
    tell_fact(cli, "Work", "work", c->has_service ? cli_backup_tell_parts(cli, &c->service) : NULL);
    tell_fact(cli, "Keys", "keys", arena_printf(cli->arena, "the CA's, and %s's", c->master));
    tell_fact(cli, "Settings", "settings", arena_printf(cli->arena, "%zu local files", settings));
    tell_fact(cli, "Usage", "usage", usage.data);
    if (!c->has_service)
        tell_fact(cli, "Warning", "warning", "it has no apps and jobs");
    else if (cli_backup_find_loss(&c->service) != 0)
        tell_fact(cli, "Warning", "warning", "it is from after a loss of the state");
    else if (c->archive.count == 0)
        tell_fact(cli, "Warning", "warning",
                  "a directory brings back no local settings and no usage history. If it is an "
                  "unpacked backup, give the tar file instead");
    tell_fact(cli, "Checked", "checked",
              c->archive.count > 0 ? "every part is as it was saved"
                                   : "the parts are sound, and of one cluster");
    cli_flush();
}

// ---- checks ----

static int read_flags(struct restore *a, struct error *err)
{
    struct cli *cli = a->cli;
    a->starts = !cli_has_flag(cli, "no-start");
    a->work_dir = cli_flag_value(cli, "work-dir");
    a->service_dir = cli_flag_value(cli, "service-work-dir");
    a->wait_ns = WAIT_S * NS_PER_S;
    if ((a->work_dir == NULL) != a->starts || (a->service_dir == NULL) != a->starts)
        return error_set(err, CLI_ERROR_USAGE,
                         "Give --no-start, --work-dir and --service-work-dir together");
    const char *wait = cli_flag_value(cli, "wait");
    return wait != NULL ? cli_read_duration("wait", wait, &a->wait_ns, err) : 0;
}

static int find_work_dirs(struct restore *a, struct error *err)
{
    const char *lines = NULL;
    if (!a->starts)
        return 0;
    int r = join_services_find(a->cli, "list-work-dirs", &a->plan.request.machine, &lines, err);
    if (r != 0)
        return r;
    char *rest = arena_strdup(a->cli->arena, lines);
    a->work_dir = strsep(&rest, "\n");
    a->service_dir = rest != NULL ? strsep(&rest, "\n") : "";
    return 0;
}

static int check_masters_are_off(const struct restore *a, struct error *err)
{
    static const char advice[] =
        ", so the cluster may still run. To replace lost masters, use `mesos cluster join`, after "
        "`mesos cluster recover` on a remaining master if there is no quorum. To go back to the "
        "backup, switch all masters off first";
    const Meseta__Roster__Roster *roster = roster_message(a->contents.roster);
    struct map tried = {0};
    int r = 0;
    for (size_t i = 0; r == 0 && i < roster->n_masters; i++)
        r = join_check_is_off(a->cli, &tried, roster->masters[i]->name,
                              roster_master_address(roster->masters[i]).text, advice, err);
    MAP_FOREACH (access_table(a->contents.access, ACCESS_MACHINES), entry) {
        const Meseta__Access__Machine *m = entry->value;
        if (r == 0)
            r = join_check_is_off(a->cli, &tried, m->name,
                                  roster_address_at(m->address, m->hosts, m->n_hosts).text, advice,
                                  err);
    }
    map_free(&tried);
    return r;
}

// With --no-start, the package's script has not checked for an existing state. Check here.
static int check_work_dirs(const struct restore *a, struct error *err)
{
    const char *paths[] = {
        join_path(a, a->work_dir, PART_REGISTRY), join_path(a, a->work_dir, "group.db"),
        join_path(a, a->work_dir, USAGE_FILE), join_path(a, a->service_dir, PART_SERVICE),
        join_path(a, a->service_dir, "marathon-group.db")};
    for (size_t i = 0; i < ARRAY_COUNT(paths); i++)
        if (access(paths[i], F_OK) == 0)
            return error_set(err, CLI_ERROR_FAILED,
                             "This machine has the state of a cluster in %s. Move it away. Nothing "
                             "was changed",
                             paths[i]);
    return 0;
}

static uint64_t measure(const struct backup *backup)
{
    uint64_t size = 0;
    for (size_t i = 0; i < backup->content.count; i++)
        size += strlen(backup->content.items[i].key) + backup->content.items[i].size;
    return STATE_COPIES * size;
}

// The directories are usually on one disk, so each must have room for both states.
static int check_room(const struct restore *a, struct error *err)
{
    const struct contents *c = &a->contents;
    uint64_t states = SPARE_SIZE + measure(&c->registry) + measure(&c->service), usage = 0;
    for (size_t i = 0; i < c->archive.count; i++)
        if (text_starts_with(c->archive.parts[i].name, PART_USAGE))
            usage += 3 * c->archive.parts[i].size; // the copy, the merged rows, and their log
    int r = save_check_room(a->cli, a->work_dir, states + usage, err);
    if (r == 0)
        r = save_check_room(a->cli, a->service_dir, states, err);
    if (r == 0)
        r = save_check_room(a->cli, a->plan.folder, SPARE_SIZE, err);
    return r != 0 ? cli_wrap(err, CLI_ERROR_FAILED, "Nothing was changed") : 0;
}

// Checks the directories. It runs before and after the local settings, which may name others.
static int check_places(void *ctx, struct error *err)
{
    struct restore *a = ctx;
    int r = find_work_dirs(a, err);
    if (r == 0)
        r = check_work_dirs(a, err);
    return r != 0 ? r : check_room(a, err);
}

static int check_machine(struct restore *a, struct error *err)
{
    int r = join_plan_first_master(a->cli, &a->plan, err);
    if (r == 0)
        r = check_places(a, err);
    return r != 0 ? r : check_masters_are_off(a, err);
}

// ---- writing ----

static int stage_usage_part(const struct restore *a, const struct archive_part *part,
                            struct error *err)
{
    const char *all = join_path(a, a->work_dir, STAGED USAGE_FILE);
    const char *path = join_path(a, a->work_dir, STAGED "part.db");
    (void)unlink(path);
    AUTO_CLOSE int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    int r = fd >= 0 ? archive_copy(&a->contents.archive, part, fd) : -errno;
    if (r == 0 && fsync(fd) < 0)
        r = -errno;
    if (r == 0 && access(all, F_OK) != 0)
        r = rename(path, all) == 0 ? 0 : -errno;
    else if (r == 0 && ended_merge(all, path, err) < 0)
        fprintf(stderr, "Warning: %s is left out: %s\n", part->name, err->text);
    (void)unlink(path);
    return r < 0 ? error_errno(err, r, "Cannot write %s", path) : 0;
}

static int stage_states(const struct restore *a, const struct successor *s, struct error *err)
{
    static const char *const leftovers[] = {STAGED USAGE_FILE, STAGED USAGE_FILE "-wal",
                                            STAGED USAGE_FILE "-shm"};
    const struct contents *c = &a->contents;
    const char *service = join_path(a, a->service_dir, STAGED PART_SERVICE);
    for (size_t i = 0; i < ARRAY_COUNT(leftovers); i++)
        (void)unlink(join_path(a, a->work_dir, leftovers[i]));
    (void)unlink(service);
    int r = path_make_directories(a->work_dir, 0755, err);
    if (r == 0)
        r = path_make_directories(a->service_dir, 0755, err);
    if (r == 0)
        r = cli_restore_write(&s->registry, a->work_dir,
                              join_path(a, a->work_dir, STAGED PART_REGISTRY), err);
    if (r == 0 && c->has_service)
        r = cli_restore_write(&c->service, a->service_dir, service, err);
    for (size_t i = 0; r == 0 && i < c->archive.count; i++)
        if (text_starts_with(c->archive.parts[i].name, PART_USAGE))
            r = stage_usage_part(a, &c->archive.parts[i], err);
    return r;
}

static int write_private(const struct restore *a, const char *name, const char *text,
                         struct error *err)
{
    return file_replace(join_path(a, a->plan.folder, name), text, strlen(text), 0600, err);
}

static int seed_settings(const struct restore *a, struct error *err)
{
    static const Meseta__Settings__Stored none = MESETA__SETTINGS__STORED__INIT;
    const Meseta__Settings__Stored *stored = access_settings(a->contents.access);
    int r = 0;
    for (enum settings_daemon daemon = 0; r == 0 && daemon < SETTINGS_DAEMON_COUNT; daemon++) {
        Meseta__Settings__Values *values =
            settings_values(a->cli->arena, stored != NULL ? stored : &none, daemon,
                            a->plan.request.machine.name, false);
        values->has_revision = false; // a failure on this machine must take no setting back
        r = settings_folder_begin(a->plan.folder, daemon, values, err);
    }
    return r;
}

static int write_folder(const struct restore *a, const struct successor *s, const char *nodes,
                        struct error *err)
{
    const struct join_request *request = &a->plan.request;
    struct join_folder folder;
    int r = join_folder_lock(&folder, a->plan.folder, err);
    if (r == 0)
        r = join_folder_check(a->plan.folder, NULL, err); // another command may just have ended
    for (enum member_kind kind = 0; r == 0 && kind < MEMBER_KIND_PERSON; kind++) {
        folder.keys[kind] = mem_strdup(request->keys[kind]);
        r = membership_write_pem(folder.path, kind, MEMBERSHIP_KEY, folder.keys[kind], err);
    }
    if (r == 0 && (r = write_private(a, JOIN_RESTORE_MARK, a->mark, err)) == 0 &&
        (r = path_make_private_directory(join_path(a, folder.path, RESTORED_FOLDER), err)) == 0 &&
        (r = write_private(a, RESTORED_KEY, a->contents.key, err)) == 0 &&
        (r = write_private(a, RESTORED_CERTIFICATE, a->contents.certificate, err)) == 0 &&
        (r = write_private(a, RESTORED_NODES, nodes, err)) == 0 && (r = seed_settings(a, err)) == 0)
        r = join_folder_fill(&folder, &request->machine, s->certificates, NULL, s->roster, err);
    join_folder_close(&folder, false);
    return r;
}

static int make_keys(struct restore *a, struct error *err)
{
    int r = 0;
    for (enum member_kind kind = 0; r == 0 && kind < MEMBER_KIND_PERSON; kind++) {
        AUTO_FREE char *key = NULL;
        r = pki_make_key(&key, err);
        a->plan.request.keys[kind] = arena_strdup(a->cli->arena, key);
    }
    return r;
}

static int become_master(struct restore *a, struct error *err)
{
    struct cli *cli = a->cli;
    const struct member_machine *m = &a->plan.request.machine;
    AUTO_BUF struct buf nodes = BUF_INIT;
    int64_t now = (int64_t)cli_now();
    struct successor s;
    int r = check_machine(a, err);
    if (r != 0 || (r = make_keys(a, err)) != 0)
        return r;
    successor_list_nodes(cli->arena, &a->contents, now, &nodes);
    if (successor_make(cli->arena, &a->contents, &a->gone, &a->plan.request, now, &s, err) != 0)
        return cli_wrap(err, CLI_ERROR_FAILED, "Nothing was changed");
    cli_say(cli,
            "The masters of the backup are removed, with their tasks and volumes. The other "
            "nodes come here. Changes since the backup are forgotten, except for known removals.");
    r = cli_confirm(cli, err, "Bring the cluster back, with %s at %s as its only master?", m->name,
                    m->address);
    if (r != 0)
        return r;
    r = a->starts && !cli_has_flag(cli, "no-local-settings")
            ? local_settings_restore(cli, &a->contents.archive, m, check_places, a, err)
            : check_places(a, err);
    if (r != 0)
        return r;
    if (stage_states(a, &s, err) != 0 || write_folder(a, &s, nodes.data, err) != 0)
        return cli_wrap(err, CLI_ERROR_FAILED, "Fix this, and type the command again");
    return 0;
}

// Returns 1 if an interrupted restore of this backup has made the machine a member.
static int find_interrupted(struct restore *a, struct error *err)
{
    AUTO_FREE char *mark = NULL;
    const char *folder = a->plan.folder = join_folder_find(a->cli);
    if (access(join_path(a, folder, MEMBERSHIP_ROSTER), F_OK) != 0 ||
        file_read(join_path(a, folder, JOIN_RESTORE_MARK), PKI_TEXT_SIZE_MAX, &mark, NULL, NULL) <
            0)
        return 0;
    if (strcmp(mark, a->mark) != 0)
        return error_set(err, CLI_ERROR_FAILED,
                         "The restore of another backup was interrupted here. Finish it with that "
                         "file. Nothing was changed");
    int r = membership_read_machine(folder, &a->plan.request.machine, err);
    if (r == 0)
        r = find_work_dirs(a, err);
    if (r != 0)
        return r < 0 ? r : error_set(err, CLI_ERROR_FAILED, "Fix this, and type the command again");
    cli_say(a->cli, "Going on with the interrupted restore.");
    return 1;
}

static int unstage(const struct restore *a, const char *directory, const char *name,
                   struct error *err)
{
    const char *staged = arena_printf(a->cli->arena, "%s/" STAGED "%s", directory, name);
    AUTO_CLOSE int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct stat owner;
    if (fd >= 0 && access(staged, F_OK) != 0)
        return 0;
    if (fd < 0 || fstat(fd, &owner) < 0 ||
        (geteuid() == 0 && lchown(staged, owner.st_uid, owner.st_gid) < 0) ||
        rename(staged, join_path(a, directory, name)) < 0 || fsync(fd) < 0)
        return error_set(err, CLI_ERROR_FAILED, "Cannot rename %s: %s", staged, strerror(errno));
    return 0;
}

// ---- starting ----

// Returns the names of the agents that have yet to return, or NULL.
static const char *list_awaited(struct cli *cli)
{
    AUTO_BUF struct buf names = BUF_INIT;
    Mesos__V1__Master__Response__GetAgents__Agent **agents;
    size_t count = 0, awaited = 0;
    struct error why;
    if (cli_master_known_agents(cli, &agents, &count, &awaited, &why) != 0)
        return "(the master does not list them)";
    for (size_t i = count; i < count + awaited; i++)
        add_name(&names, agents[i]->agent_info->hostname);
    return names.size > 0 ? cli_clean(cli->arena, arena_strdup(cli->arena, names.data)) : NULL;
}

// Waits for the nodes before the service starts, which would replace the tasks of a late node.
static const char *await_nodes(const struct restore *a)
{
    const char *awaited;
    double end = cli_now() + (double)a->wait_ns / (double)NS_PER_S;
    while ((awaited = list_awaited(a->cli)) != NULL && cli_now() < end) {
        cli_progress(a->cli, "Waiting for the nodes %s", awaited);
        sleep(1);
    }
    cli_progress_end();
    return awaited;
}

static int start(const struct restore *a, struct error *err)
{
    struct cli *cli = a->cli;
    const struct member_machine *m = &a->plan.request.machine;
    size_t voters;
    int r = join_services_run(cli, "start-master", m, err);
    if (r != 0 || (r = join_act_as_machine(cli, a->plan.folder, err)) != 0 ||
        (r = join_await_vote(cli, "mesos-master", m->address, m->port, &voters, err)) != 0)
        return r;
    const char *awaited = await_nodes(a);
    r = join_services_start(cli, m, &voters, err);
    if (r != 0)
        return r;
    cli_say(cli, "%s, at %s, is the master of the restored cluster.", m->name, m->address);
    join_tell_features(cli, m);
    cli_story_note("awaited", awaited != NULL ? awaited : "");
    if (awaited == NULL)
        cli_say(cli, "No node of the backup is awaited any more.");
    else
        cli_say(cli,
                "These nodes have not returned yet: %s. They are told again and again, and "
                "`journalctl -u mesos-door` names those that refuse. On a node with a new address, "
                "run `mesos cluster join --again TOKEN`.",
                awaited);
    cli_say(cli, "On each node that has joined since the backup, run `mesos cluster join --again "
                 "TOKEN` within 15 minutes, or its jobs fail.");
    return 0;
}

static void tell_hold(const struct restore *a)
{
    if (list_users(a) == NULL)
        return;
    cli_say(a->cli, "The users above cannot log in or start work yet. Remove the users, nodes and "
                    "secrets that have gone since the backup, and run: sudo mesos user confirm");
    cli_say(a->cli, "Laptops must log in again.");
}

static int tell_next_steps(const struct restore *a, struct error *err)
{
    struct cli *cli = a->cli;
    const struct member_machine *m = &a->plan.request.machine;
    cli_story_note("name", m->name);
    cli_story_note("address", m->address);
    if (!a->starts)
        cli_say(cli,
                "%s, at %s, is the master of the restored cluster. Start mesos-door, mesos-master "
                "and mesos-agent with --membership=%s and your former flags. Start mesos-marathon "
                "once `mesos node list` shows no node as awaited.",
                m->name, m->address, a->plan.folder);
    tell_hold(a);
    if (access_signer(a->contents.access)->is_of_site) {
        cli_say(cli,
                "The lost masters know the key of your CA. Nobody can join until you run: mesos "
                "cluster authority replace --certificate=FILE --key=FILE");
        return 0;
    }
    return a->starts ? join_tell_tokens(cli, err) : 0;
}

static int restore(struct restore *a, struct error *err)
{
    struct cli *cli = a->cli;
    const struct contents *c = &a->contents;
    int r = read_flags(a, err);
    if (r != 0)
        return r;
    if (strcmp(cli->words[0], "-") == 0)
        return error_set(err, CLI_ERROR_USAGE,
                         "A restore reads its backup more than once. Save the backup to a file, "
                         "and name the file");
    if ((r = contents_read(cli->words[0], cli->arena, &a->contents, err)) != 0)
        return cli_wrap(err, r == -EACCES ? CLI_ERROR_DENIED : CLI_ERROR_FAILED, "%s is refused",
                        cli->words[0]);
    a->mark = arena_printf(cli->arena, "%s %lld\n", c->registry.cluster.id,
                           (long long)c->registry.content.taken_at);
    if (!cli_has_flag(cli, "check") && (r = find_interrupted(a, err)) < 0)
        return r;
    const bool is_staged = r > 0; // so further traces would come too late
    if (!is_staged)
        traces_repeat(cli, cli->words[0], &a->contents, &a->gone);
    describe(a);
    if (cli_has_flag(cli, "check")) {
        cli_story_note("done", "checked");
        return 0;
    }
    (void)umask(022);
    if (!is_staged && (r = become_master(a, err)) != 0)
        return r;
    if ((r = unstage(a, a->work_dir, PART_REGISTRY, err)) == 0 &&
        (r = unstage(a, a->work_dir, USAGE_FILE, err)) == 0 &&
        (r = unstage(a, a->service_dir, PART_SERVICE, err)) == 0 && a->starts)
        r = start(a, err);
    if (r < 0)
        fprintf(stderr, "mesos: %s\n", cli_clean(cli->arena, err->text));
    if (r != 0)
        return error_set(err, CLI_ERROR_FAILED,
                         "The restore has not finished. Fix what is named above, and type the "
                         "command again");
    (void)unlink(join_path(a, a->plan.folder, JOIN_RESTORE_MARK));
    return tell_next_steps(a, err);
}

int cli_cluster_restore(struct cli *cli, struct error *err)
{
    struct restore a = {.cli = cli, .contents = CONTENTS_INIT};
    // The first loop seeds the maps, so it must not come after the backup's maps are filled.
    struct env *env;
    int r = env_new(&env, err);
    if (r < 0)
        return r;
    env_free(env);
    r = restore(&a, err);
    contents_free(&a.contents);
    map_free(&a.gone);
    return r;
}
