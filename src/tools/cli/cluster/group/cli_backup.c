// SPDX-License-Identifier: Apache-2.0
//
// `mesos group backup`: saves to a file, or to a folder on a schedule.

#include "cli/cluster/group/cli_backup.h"

#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "access/access.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/timer.h"
#include "membership/membership.h"
#include "replica/backup.h"
#include "store/backend.h"

#define TIME_PATTERN "[0-9]???????T[0-9]?????.[0-9]??Z"

enum { TELL_TIMEOUT_MS = 5000 };

struct plan {
    const char *path;
    const char *whole_path; // as the master knows it
    bool is_folder;
    uint64_t keep;    // 0: all
    int64_t every_ns; // 0: once
};

// ---- a file ----

// The result matches TIME_PATTERN.
const char *cli_backup_name_now(struct cli *cli)
{
    int64_t ms = (int64_t)(cli_now() * 1000);
    time_t seconds = (time_t)(ms / 1000);
    struct tm tm = {0};
    char text[32];
    strftime(text, sizeof(text), "%Y%m%dT%H%M%S", gmtime_r(&seconds, &tm));
    return arena_printf(cli->arena, "%s.%03dZ", text, (int)(ms % 1000));
}

// Returns a hash of the framework's id, which tells the services of one cluster apart.
static uint32_t tell_service(const struct backup *backup)
{
    const struct store_item *framework = backup_find(backup, "framework");
    return framework != NULL ? (uint32_t)sqlite_sum_of(framework) : 0;
}

// A daemon that has lost its state goes on, and its backups must not displace the good ones.
const char *cli_backup_tell_loss(const struct backup *former, const struct backup *next)
{
    int64_t lost_at = cli_backup_find_loss(next);
    if (lost_at != 0 && lost_at != cli_backup_find_loss(former))
        return "is from after a loss of the state";
    if (2 * cli_backup_count_parts(next) < cli_backup_count_parts(former))
        return "holds less than half as much";
    if (tell_service(former) != 0 && tell_service(former) != tell_service(next))
        return "is of another framework";
    return NULL;
}

// Keeps a copy of the former backup. After a rename, a failed save would leave no file at its path.
static int keep_beside(struct cli *cli, const char *path, size_t size, const char *why,
                       struct error *err)
{
    const char *kept = arena_printf(cli->arena, "%s.before-%s", path, cli_backup_name_now(cli));
    AUTO_FREE char *data = NULL;
    if (file_read(path, size + 1, &data, &size, err) < 0 ||
        file_replace(kept, data, size, 0600, err) < 0)
        return cli_wrap(err, CLI_ERROR_FAILED,
                        "Cannot keep the former backup, so %s is not replaced", path);
    cli_done(cli, "file", kept, "kept", "Kept the former backup as %s, since the new one %s", kept,
             why);
    return 0;
}

// Only an empty file or an earlier backup of the same state may be replaced.
static int prepare_replacing(struct cli *cli, const char *path, const struct backup *backup,
                             struct error *err)
{
    struct backup former;
    struct error why;
    struct stat file;
    if (stat(path, &file) != 0 || !S_ISREG(file.st_mode) || file.st_size == 0)
        return 0;
    if (backup_read_file(path, cli->arena, &former, &why) != 0)
        return error_set(err, CLI_ERROR_USAGE,
                         "%s cannot be read as a backup, and is not replaced (%s). Save the backup "
                         "under another name, or delete that file",
                         path, why.text);
    if (former.kind != backup->kind)
        return error_set(err, CLI_ERROR_USAGE, "%s holds %s. Save the backup under another name",
                         path, backup_kind_text(former.kind));
    if (backup_is_foreign(&former, &backup->cluster))
        return error_set(err, CLI_ERROR_USAGE,
                         "%s is a backup of the cluster %s, and this is %s. Save the backup "
                         "under another name",
                         path, former.cluster.id, backup->cluster.id);
    const char *loss = cli_backup_tell_loss(&former, backup);
    return loss != NULL ? keep_beside(cli, path, (size_t)file.st_size, loss, err) : 0;
}

// ---- a folder ----

// "registry-0a1b2c3d-every3600s-keep48-". A schedule removes only files with its own prefix.
static const char *name_prefix(struct cli *cli, const struct plan *plan,
                               const struct backup *backup)
{
    AUTO_BUF struct buf name = BUF_INIT;
    buf_puts(&name, backup->kind == BACKUP_OF_SERVICE ? "marathon-" : "registry-");
    if (cluster_id_is_valid(backup->cluster.id))
        buf_printf(&name, "%.8s-", backup->cluster.id);
    if (backup->kind == BACKUP_OF_SERVICE)
        buf_printf(&name, "%08x-", tell_service(backup));
    if (plan->every_ns > 0)
        buf_printf(&name, "every%llds-", (long long)(plan->every_ns / NS_PER_S));
    if (plan->keep > 0)
        buf_printf(&name, "keep%llu-", (unsigned long long)plan->keep);
    return arena_strdup(cli->arena, name.data);
}

static const char *name_file(struct cli *cli, const struct plan *plan, const struct backup *backup)
{
    return arena_printf(cli->arena, "%s/%s%s.db", plan->path, name_prefix(cli, plan, backup),
                        cli_backup_name_now(cli));
}

// Says what the later backup has lost. A file that cannot be read counts as empty.
static const char *tell_loss_between(const char *path, const char *next_path)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct backup former, next;
    if (backup_read_file(path, arena, &former, NULL) != 0)
        return NULL;
    if (backup_read_file(next_path, arena, &next, NULL) != 0)
        return "cannot be read";
    return cli_backup_tell_loss(&former, &next);
}

void cli_backup_list(const char *folder, const char *prefix, const char *suffix, glob_t *ret_found)
{
    AUTO_BUF struct buf pattern = BUF_INIT;
    for (const char *at = folder; *at != '\0'; at++)
        buf_printf(&pattern, "%s%c", strchr("*?[\\", *at) != NULL ? "\\" : "", *at);
    buf_printf(&pattern, "/%s" TIME_PATTERN "%s", prefix, suffix);
    *ret_found = (glob_t){0};
    glob(pattern.data, 0, NULL, ret_found);
}

// The file that was just saved stays, even if the clock was set back.
int cli_backup_remove_old(struct cli *cli, const glob_t *found, uint64_t keep, const char *saved,
                          const char *(*tell_loss)(const char *path, const char *next_path),
                          struct error *err)
{
    size_t left = found->gl_pathc;
    for (size_t i = 0; i < found->gl_pathc && left > keep; i++) {
        const char *path = found->gl_pathv[i];
        if (strcmp(strrchr(path, '/'), strrchr(saved, '/')) == 0)
            continue;
        const char *loss = i + 1 < found->gl_pathc ? tell_loss(path, found->gl_pathv[i + 1]) : NULL;
        if (loss != NULL)
            cli_done(cli, "file", path, "kept", "Kept %s, since the next backup %s", path, loss);
        else if (unlink(path) != 0)
            return error_set(err, CLI_ERROR_FAILED, "Cannot remove %s: %s", path, strerror(errno));
        else
            cli_done(cli, "file", path, "removed", "Removed %s", path);
        left--;
    }
    return 0;
}

static int remove_old(struct cli *cli, const struct plan *plan, const struct backup *backup,
                      const char *saved, struct error *err)
{
    glob_t found;
    cli_backup_list(plan->path, name_prefix(cli, plan, backup), ".db", &found);
    int r = cli_backup_remove_old(cli, &found, plan->keep, saved, tell_loss_between, err);
    globfree(&found);
    return r;
}

// ---- the command ----

static int save(struct cli *cli, const struct plan *plan, struct error *err)
{
    AUTO_BUF struct buf bytes = BUF_INIT;
    struct backup backup;
    int r = cli_group_fetch_backup(cli, cli_group_is_service(cli), &bytes, err);
    if (r != 0)
        return r;
    if (backup_read(bytes.data, bytes.size, cli->arena, &backup, err) != 0 ||
        backup_check_kind(backup.kind,
                          cli_group_is_service(cli) ? BACKUP_OF_SERVICE : BACKUP_OF_REGISTRY,
                          err) != 0)
        return cli_wrap(err, CLI_ERROR_FAILED, "The answer is not saved");
    const char *path = plan->is_folder ? name_file(cli, plan, &backup) : plan->path;
    r = prepare_replacing(cli, path, &backup, err);
    if (r != 0)
        return r;
    if (file_replace(path, bytes.data, bytes.size, 0600, err) < 0)
        return cli_wrap(err, CLI_ERROR_FAILED, "Cannot save the backup");
    cli_done(cli, "file", path, "saved", "Saved %s to %s", cli_text_bytes(cli->arena, bytes.size),
             path);
    if (cli_backup_find_loss(&backup) != 0)
        fputs("Warning: this backup is from after a loss of the state. See `mesos status`\n",
              stderr);
    if (cli->output != CLI_JSON && backup_find(&backup, ACCESS_KEY_PREFIX "cluster") != NULL)
        cli_say(cli, "A restore also needs a copy of one master's " MEMBERSHIP_OF_PACKAGE
                     ". Keep both secret: they hold the cluster's keys. `mesos cluster backup` "
                     "saves everything to one file.");
    return plan->keep > 0 ? remove_old(cli, plan, &backup, path, err) : 0;
}

static void put_field(struct buf *form, const char *name, const char *value)
{
    buf_printf(form, "&%s=", name);
    text_percent_encode(form, value);
}

int cli_backup_report(struct cli *cli, const struct cli_backup_report *report)
{
    AUTO_BUF struct buf form = BUF_INIT;
    buf_printf(&form, "kind=%s", report->kind);
    if (report->folder != NULL) {
        put_field(&form, "host", report->host);
        put_field(&form, "folder", report->folder);
    }
    if (report->every_ns > 0)
        buf_printf(&form, "&every=%lldsecs", (long long)(report->every_ns / NS_PER_S));
    if (report->age_s > 0)
        buf_printf(&form, "&age=%lldsecs", (long long)report->age_s);
    if (report->keep > 0)
        buf_printf(&form, "&keep=%llu", (unsigned long long)report->keep);
    if (report->failure != NULL)
        put_field(&form, "failure", report->failure);
    struct cli_request request = {.target = "/troubles/backup",
                                  .content_type = "application/x-www-form-urlencoded",
                                  .body = form.data,
                                  .body_size = form.size,
                                  .timeout_ms = TELL_TIMEOUT_MS};
    struct cli_answer answer;
    struct error why;
    int r = cli_master_ask(cli, &request, &answer, &why);
    if (r == CLI_ERROR_DENIED && report->folder != NULL)
        fprintf(stderr, "mesos: `mesos status` will not show how this schedule goes: %s\n",
                why.text);
    return r;
}

// Nobody reads the output of a schedule, so the master lists its failures as troubles. A backup by
// hand makes it forget the schedules. Whether the master takes the news changes nothing here.
static void tell_master(struct cli *cli, const struct plan *plan, const char *failure)
{
    bool is_schedule = plan->every_ns > 0 || plan->keep > 0;
    char host[256] = "";
    if ((!is_schedule && failure != NULL) || !cli_knows_master(cli))
        return;
    (void)gethostname(host, sizeof(host) - 1);
    const struct cli_backup_report report = {
        .kind = cli_group_is_service(cli) ? "service" : "registry",
        .host = host,
        .folder = is_schedule ? plan->whole_path : NULL,
        .every_ns = plan->every_ns,
        .keep = plan->keep,
        .failure = failure,
    };
    (void)cli_backup_report(cli, &report);
}

static int save_and_tell(struct cli *cli, const struct plan *plan, struct error *err)
{
    int r = save(cli, plan, err);
    if (r != CLI_ERROR_UNREACHABLE || cli_group_is_service(cli))
        tell_master(cli, plan, r != 0 ? err->text : NULL);
    return r;
}

// Makes a path absolute without asking the disk, so a directory keeps its name while it is away.
static const char *make_whole(struct cli *cli, const char *path)
{
    char here[PATH_MAX];
    bool is_relative = path[0] != '/' && getcwd(here, sizeof(here)) != NULL;
    char *parts = arena_printf(cli->arena, "%s/%s", is_relative ? here : "", path);
    const char *whole = "";
    for (char *rest = NULL, *part = strtok_r(parts, "/", &rest); part != NULL;
         part = strtok_r(NULL, "/", &rest))
        if (strcmp(part, ".") != 0)
            whole = arena_printf(cli->arena, "%s/%s", whole, part);
    return whole[0] != '\0' ? whole : "/";
}

static int read_plan(struct cli *cli, struct plan *plan, struct error *err)
{
    const char *keep = cli_flag_value(cli, "keep"), *every = cli_flag_value(cli, "every");
    struct stat file;
    plan->path = cli->words[0];
    plan->whole_path = make_whole(cli, plan->path);
    plan->is_folder = stat(plan->path, &file) == 0 && S_ISDIR(file.st_mode);
    if (keep != NULL && (text_parse_u64(keep, &plan->keep, NULL) < 0 || plan->keep == 0))
        return error_set(err, CLI_ERROR_USAGE, "--keep must be a number greater than 0");
    int r = every != NULL ? cli_read_duration("every", every, &plan->every_ns, err) : 0;
    if (r != 0)
        return r;
    if (every != NULL && plan->every_ns < NS_PER_S)
        return error_set(err, CLI_ERROR_USAGE, "--every must be at least 1secs");
    if ((keep != NULL || every != NULL) && !plan->is_folder) {
        error_set(
            err, CLI_ERROR_USAGE,
            "--every and --keep need a directory, and %s is none. Make it: install -d -m 700 %s",
            plan->path, plan->path);
        if (!isatty(STDERR_FILENO)) // under cron, the folder has gone
            tell_master(cli, plan, err->text);
        return CLI_ERROR_USAGE;
    }
    if (text_ends_with(plan->path, "/") && !plan->is_folder)
        return error_set(err, CLI_ERROR_USAGE,
                         "There is no directory %s. Make it: install -d -m 700 %s", plan->path,
                         plan->path);
    // SQLite has that file beside a database that is open, or was not closed.
    if (access(arena_printf(cli->arena, "%s-wal", plan->path), F_OK) == 0)
        return error_set(err, CLI_ERROR_USAGE,
                         "%s is a database in use. Save the backup under another name", plan->path);
    return 0;
}

// Each round is a process of its own. So it looks for the leader again, and leaves no memory
// behind. Returns its exit status.
static int save_in_child(struct cli *cli, const struct plan *plan, struct error *err)
{
    int status = 0;
    pid_t child = fork();
    if (child == 0) {
        int r = save_and_tell(cli, plan, err);
        cli_flush();
        if (r != 0)
            fprintf(stderr, "mesos: %s\n", err->text);
        _exit(r != 0 ? (int)cli_exit_status(r) : CLI_DONE);
    }
    if (child < 0 || waitpid(child, &status, 0) < 0)
        return error_errno(err, -errno, "Cannot start a process for the backup");
    return WIFEXITED(status) ? WEXITSTATUS(status) : CLI_FAILED;
}

int cli_group_backup(struct cli *cli, struct error *err)
{
    struct plan plan = {0};
    int r = read_plan(cli, &plan, err);
    if (r != 0)
        return r;
    if (plan.every_ns == 0)
        return save_and_tell(cli, &plan, err);
    // A mistake shows in the first round. A later failure may pass, and the schedule goes on.
    r = save_in_child(cli, &plan, err);
    for (bool goes_on = r == 0; goes_on; goes_on = r >= 0) {
        struct timespec pause = {.tv_sec = plan.every_ns / NS_PER_S,
                                 .tv_nsec = plan.every_ns % NS_PER_S};
        nanosleep(&pause, NULL);
        r = save_in_child(cli, &plan, err);
    }
    return r;
}
