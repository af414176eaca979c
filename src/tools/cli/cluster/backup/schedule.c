// SPDX-License-Identifier: Apache-2.0
//
// `mesos cluster backup --scheduled`, which runs as root beside each master. It takes its settings
// from that master's flags, and the time of the last backup from the directory. So a restart
// neither skips nor repeats a backup. Each look is a process of its own, which reads the keys anew.
//
// A removal since the newest backup brings an extra one, which a restore needs if no node survives.
// Only the last of those is kept, so that many removals push out no scheduled backup.

#include <errno.h>
#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "access/access.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/timer.h"
#include "cli/cluster/backup/cli_cluster_backup.h"
#include "cli/cluster/group/cli_backup.h"

#define SPARE_SIZE_MAX (UINT64_C(1) << 30)

enum {
    LOOK_S = 60,
    RETRY_S = 5,
    QUIET_RETRIES = 24, // while the daemons start, or elect a leader
    TELL_LOOKS = 10,    // a new leader knows nothing of the schedule until it is told again
    ANSWER_MS = 10 * 1000,
};

// The state that the processes of all looks share.
struct memory {
    unsigned pause_s;
    unsigned failures;     // in a row
    unsigned silent_looks; // since the leader was told
    bool was_on;
    uint64_t saved_version; // of a roster whose removals a backup has
};

struct schedule {
    struct own_master own;
    const char *directory;             // NULL: it is off
    const char *prefix, *extra_prefix; // of its files' names
    int64_t every_ns;
    uint64_t keep;
};

// The master's key is in the prefix, so masters and clusters may share a directory.
static int read_schedule(struct cli *cli, struct schedule *s, struct error *err)
{
    const struct cli_request request = {
        .method = "GET", .address = &s->own.address, .target = "/flags", .timeout_ms = ANSWER_MS};
    AUTO_FREE char *key = NULL;
    char fingerprint[PKI_FINGERPRINT_SIZE];
    struct cli_answer answer;
    struct json_tree *json;
    int r = save_act_as_master(cli, &s->own, err);
    if (r != 0 || (r = cli_http_ask(cli, &request, &answer, err)) != 0 ||
        (r = cli_http_check(&answer, "The master", CLI_MASTER_LOGIN, err)) != 0 ||
        (r = json_tree_read(cli->arena, answer.body, answer.size, &json, err)) != 0 ||
        (r = membership_read_pem(s->own.folder, MEMBER_KIND_MASTER, MEMBERSHIP_KEY, &key, err)) !=
            0 ||
        (r = pki_fingerprint(key, fingerprint, err)) != 0)
        return r;
    const struct json_tree *flags = json_tree_get(json, "flags");
    if (json_tree_text(flags, "backup_dir")[0] == '\0')
        return 0;
    s->directory = json_tree_text(flags, "backup_dir");
    s->prefix = arena_printf(cli->arena, "scheduled-%s-%.8s-", s->own.machine.name, fingerprint);
    s->extra_prefix =
        arena_printf(cli->arena, "removal-%s-%.8s-", s->own.machine.name, fingerprint);
    r = text_parse_duration(json_tree_text(flags, "backup_interval"), &s->every_ns, err);
    return r != 0 ? r : text_parse_u64(json_tree_text(flags, "backup_keep"), &s->keep, err);
}

// Returns the seconds since the last backup, or -1 without one.
static double find_age(const struct schedule *s, uint64_t *ret_size)
{
    glob_t found;
    struct stat file;
    double age = -1;
    cli_backup_list(s->directory, s->prefix, ".tar", &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        if (stat(found.gl_pathv[i], &file) < 0)
            continue;
        double since = cli_now() - (double)file.st_mtime; // negative if the clock was set back
        if (since >= 0 && (age < 0 || since < age)) {
            age = since;
            *ret_size = (uint64_t)file.st_size;
        }
    }
    globfree(&found);
    return age;
}

// Says what the later backup has lost. A file that cannot be read counts as empty.
static const char *tell_loss_between(const char *path, const char *next_path)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_CONTENTS struct contents former = CONTENTS_INIT;
    AUTO_CONTENTS struct contents next = CONTENTS_INIT;
    if (contents_read(path, arena, &former, NULL) != 0)
        return NULL;
    if (contents_read(next_path, arena, &next, NULL) != 0)
        return "cannot be read";
    return save_tell_loss(&former, &next);
}

// Saves one backup. It leaves a twentieth of the disk free, since a master may need that disk.
static int save_round(struct cli *cli, const struct schedule *s, uint64_t last_size,
                      struct error *err)
{
    struct statvfs disk;
    glob_t found;
    int r = access(s->directory, F_OK) == 0 ? 0 : path_make_private_directory(s->directory, err);
    if (r != 0)
        return r;
    uint64_t spare = statvfs(s->directory, &disk) == 0 ? disk.f_blocks * disk.f_frsize / 20 : 0;
    const char *path =
        arena_printf(cli->arena, "%s/%s%s.tar", s->directory, s->prefix, cli_backup_name_now(cli));
    r = save_check_room(cli, s->directory,
                        last_size + (spare < SPARE_SIZE_MAX ? spare : SPARE_SIZE_MAX), err);
    if (r == 0)
        r = save_cluster(cli, &s->own, path, err);
    if (r != 0)
        return r;
    cli_backup_list(s->directory, s->prefix, ".tar", &found);
    r = cli_backup_remove_old(cli, &found, s->keep, path, tell_loss_between, err);
    globfree(&found);
    return r;
}

// Whether the last backup with this prefix has all removals that the roster shows.
static bool has_removals(const struct schedule *s, const char *prefix, const struct roster *roster)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_CONTENTS struct contents c = CONTENTS_INIT;
    glob_t found;
    cli_backup_list(s->directory, prefix, ".tar", &found);
    bool is_read = found.gl_pathc > 0 &&
                   contents_read(found.gl_pathv[found.gl_pathc - 1], arena, &c, NULL) == 0;
    globfree(&found);
    const Meseta__Roster__Roster *now = roster_message(roster);
    return is_read && (access_cluster(c.access)->version >= now->version ||
                       access_repeat_removals(c.access, now, 0, NULL, NULL) == 0);
}

static int save_removals(struct cli *cli, const struct schedule *s, uint64_t last_size,
                         struct memory *memory, struct error *err)
{
    struct schedule extra = *s;
    struct roster *roster;
    extra.prefix = s->extra_prefix;
    extra.keep = 1;
    int r = membership_read_roster(s->own.folder, &roster, err);
    if (r != 0)
        return r;
    uint64_t version = roster_message(roster)->version;
    if (version != memory->saved_version && !has_removals(s, s->prefix, roster) &&
        !has_removals(s, s->extra_prefix, roster))
        r = save_round(cli, &extra, last_size, err);
    if (r == 0)
        memory->saved_version = version;
    roster_free(roster);
    return r;
}

static void tell_leader(struct cli *cli, const struct schedule *s, double age, const char *failure,
                        struct memory *memory)
{
    const struct cli_backup_report report = {.kind = "cluster",
                                             .host = s->own.machine.name,
                                             .folder = s->directory != NULL ? s->directory : "",
                                             .every_ns = s->every_ns,
                                             .age_s = (int64_t)age,
                                             .failure = failure};
    bool is_told = cli_backup_report(cli, &report) == 0;
    memory->silent_looks = is_told ? 0 : TELL_LOOKS;
    memory->was_on = s->directory != NULL || !is_told;
}

// Whether the error may be temporary, as after an election or a change of the CA.
static bool may_pass(const struct error *err)
{
    return err->code == CLI_ERROR_UNREACHABLE || err->code == CLI_ERROR_DENIED ||
           err->code == CLI_ERROR_NOT_FOUND;
}

static void note_failure(struct memory *memory, const struct error *err)
{
    if (++memory->failures == QUIET_RETRIES || (memory->failures == 1 && !may_pass(err)))
        fprintf(stderr, "mesos: No backup is saved: %s\n", err->text);
    memory->pause_s = memory->failures < QUIET_RETRIES ? RETRY_S : LOOK_S;
}

static void look(struct cli *cli, struct memory *memory)
{
    struct schedule s = {0};
    struct error err;
    uint64_t size = 0;
    if (read_schedule(cli, &s, &err) != 0) {
        note_failure(memory, &err);
        return;
    }
    if (s.directory == NULL) {
        memory->failures = 0;
        if (memory->was_on)
            tell_leader(cli, &s, 0, NULL, memory);
        return;
    }
    double age = find_age(&s, &size), every_s = (double)s.every_ns / (double)NS_PER_S;
    bool is_due = age < 0 || age >= every_s;
    if ((is_due ? save_round(cli, &s, size, &err) : save_removals(cli, &s, size, memory, &err)) !=
        0) {
        note_failure(memory, &err);
        if (!may_pass(&err) || memory->failures >= QUIET_RETRIES)
            tell_leader(cli, &s, 0, err.text, memory);
        return;
    }
    age = is_due ? 0 : age;
    if (is_due || memory->failures > 0 || ++memory->silent_looks >= TELL_LOOKS)
        tell_leader(cli, &s, age, NULL, memory);
    memory->failures = 0;
    if (every_s - age < LOOK_S)
        memory->pause_s = (unsigned)(every_s - age) + 1;
}

static int64_t stamp_file(const char *path)
{
    struct stat file;
    return stat(path, &file) == 0 ? file.st_mtim.tv_sec * NS_PER_S + file.st_mtim.tv_nsec : 0;
}

int schedule_run(struct cli *cli, struct error *err)
{
    const char *folder = join_folder_find(cli);
    const char *settings = arena_printf(cli->arena, "%s/settings/master.json", folder);
    const char *roster = arena_printf(cli->arena, "%s/" MEMBERSHIP_ROSTER, folder);
    struct own_master own;
    if (!membership_has_key(folder, TLS_KIND_MASTER))
        return save_act_as_master(cli, &own, err); // it says what is wrong
    struct memory *memory =
        mmap(NULL, sizeof(*memory), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (memory == MAP_FAILED)
        return error_errno(err, -errno, "Cannot start the schedule");
    for (memory->silent_looks = TELL_LOOKS;;) {
        int64_t stamp = stamp_file(settings) ^ stamp_file(roster);
        memory->pause_s = LOOK_S;
        pid_t child = fork();
        if (child == 0) {
            look(cli, memory);
            cli_flush();
            _exit(CLI_DONE);
        }
        if (child < 0 || waitpid(child, NULL, 0) < 0)
            return error_errno(err, -errno, "Cannot start a process for the backup");
        for (unsigned i = 0;
             i < memory->pause_s && (stamp_file(settings) ^ stamp_file(roster)) == stamp; i++)
            sleep(1);
    }
}
