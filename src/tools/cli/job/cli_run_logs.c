// SPDX-License-Identifier: Apache-2.0
//
// `mesos job logs` for submitted runs. Their output is in sandboxes, or in files that they name.
// Such a file is read on this machine. Without a shared file system, cli_run_remote.c gets it.

#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "cli/frame/cli_lines.h"
#include "cli/frame/shared/cli_app_view.h"
#include "cli/frame/shared/cli_parts.h"
#include "cli/job/cli_runs.h"
#include "membership/membership_client.h"
#include "model/trouble.h"
#include "remote/cli_membership.h"
#include "remote/cli_progress.h"

enum {
    TROUBLES_SHOWN = 10,
    PADDING_MAX = 20,                                          // as at the service
    HINT_SIZE_MAX = sizeof(((struct error *)NULL)->text) - 80, // leaves room for the fixed words
    SBATCH_PADDING_MAX = 10,
    SBATCH_LAUNCH_FAILURE = 53, // A job that could not start reports this signal.
};

// ---- files that a run names ----

// A job of sbatch opens its files by itself, and names them in labels. Returns NULL if it has none.
static const char *label_of(const struct json_tree *run, const char *name)
{
    return json_tree_get(json_tree_get(run, "labels"), name)->text;
}

static bool is_of_sbatch(const struct json_tree *run)
{
    return label_of(run, "slurm.stdout") != NULL;
}

bool cli_run_is_interactive(const struct json_tree *run)
{
    return label_of(run, "slurm.tasks") != NULL && !is_of_sbatch(run);
}

static const char *pattern_of(const struct json_tree *run, bool is_stderr)
{
    if (is_of_sbatch(run))
        return label_of(run, is_stderr ? "slurm.stderr" : "slurm.stdout");
    const char *key = is_stderr && json_tree_has(run, "stderr") ? "stderr" : "stdout";
    return json_tree_get(run, key)->text;
}

bool cli_run_shares_output(const struct json_tree *run, bool is_stderr)
{
    const char *at = pattern_of(run, is_stderr);
    while (at != NULL && (at = strchr(at, '%')) != NULL) {
        at += 1 + strspn(at + 1, "0123456789");
        if (*at == 'a' || *at == 'j' || *at == 'J')
            return false;
        at += *at != '\0';
    }
    return pattern_of(run, is_stderr) != NULL && json_tree_integer(run, "count") > 1;
}

// Appends what a letter of a pattern stands for, in the task of that rank.
static void put_letter(const struct json_tree *run, const struct json_tree *element, int rank,
                       char letter, int width, struct buf *out)
{
    const struct json_tree *host = json_tree_get(element, "hosts")->first;
    for (int i = 0; letter == 'N' && i < rank && host != NULL; i++)
        host = host->next;
    if (letter == 'x' || letter == 'u')
        buf_puts(out, json_tree_text(run, letter == 'x' ? "name" : "user"));
    else if (letter == 'N')
        buf_puts(out, host != NULL && host->text != NULL ? host->text : "%N");
    else if (letter == 'A')
        buf_printf(out, "%0*lld", width, (long long)json_tree_integer(run, "number"));
    else if (letter == 'j' || letter == 'a')
        buf_printf(out, "%0*lld", width,
                   (long long)json_tree_integer(element, letter == 'j' ? "number" : "index"));
    else if (letter == 't')
        buf_printf(out, "%0*d", width, rank);
    else
        buf_putc(out, letter);
}

// Appends what a letter stands for in a pattern of sbatch. Returns false if it has no meaning.
static bool put_sbatch_letter(const struct json_tree *run, const struct json_tree *element,
                              char letter, int width, struct buf *out)
{
    const char *first_name = label_of(run, "slurm.first-name");
    if (letter == 'x' && first_name != NULL)
        buf_puts(out, first_name);
    else if (letter == 'a' && !json_tree_has(run, "array"))
        buf_puts(out, "4294967294");
    else if (letter == 's')
        buf_puts(out, "batch");
    else if (letter == 'J' || letter == 'n')
        put_letter(run, element, 0, letter == 'J' ? 'j' : 't', width, out);
    else if (letter != '\0' && strchr("%AaNjtux", letter) != NULL)
        put_letter(run, element, 0, letter, width, out);
    else
        return false;
    return true;
}

// This follows slurm_expand(), by which the job's first node has named the file.
static const char *path_of_script(struct arena *arena, const struct json_tree *run,
                                  const struct json_tree *element, const char *pattern)
{
    const char *directory = label_of(run, "slurm.chdir");
    bool is_literal = strchr(pattern, '\\') != NULL;
    AUTO_BUF struct buf path = BUF_INIT;
    for (const char *at = pattern; *at != '\0'; at++) {
        const char *letter = at + 1;
        int width = 0;
        for (; *at == '%' && *letter >= '0' && *letter <= '9'; letter++)
            width = MIN(width * 10 + (*letter - '0'), SBATCH_PADDING_MAX);
        if (*at == '%' && !is_literal && put_sbatch_letter(run, element, *letter, width, &path))
            at = letter;
        else if (*at != '\\')
            buf_putc(&path, *at);
    }
    if (path.size == 0 || path.data[0] == '/' || directory == NULL)
        return arena_strdup(arena, path.data);
    return arena_printf(arena, "%s/%s", directory, path.data);
}

static const char *path_of_rank(struct cli *cli, const struct json_tree *run,
                                const struct json_tree *element, int rank, bool is_stderr)
{
    const char *pattern = pattern_of(run, is_stderr), *folder = json_tree_text(run, "workDir");
    AUTO_BUF struct buf path = BUF_INIT;
    if (pattern == NULL)
        return NULL;
    if (is_of_sbatch(run)) { // If the script could not start, the sandbox has the reason.
        bool has_failed = json_tree_is_true(element, "notStarted") ||
                          json_tree_integer(element, "signal") == SBATCH_LAUNCH_FAILURE;
        return has_failed ? NULL : path_of_script(cli->arena, run, element, pattern);
    }
    for (const char *at = pattern; *at != '\0'; at++) {
        int width = 0;
        if (*at != '%') {
            buf_putc(&path, *at);
            continue;
        }
        for (at++; *at >= '0' && *at <= '9'; at++)
            width = width < PADDING_MAX ? width * 10 + (*at - '0') : width;
        if (*at == '\0')
            break;
        put_letter(run, element, rank, *at, width < PADDING_MAX ? width : PADDING_MAX, &path);
    }
    if (path.size == 0 || path.data[0] == '/' || folder[0] == '\0')
        return arena_strdup(cli->arena, path.data);
    return arena_printf(cli->arena, "%s/%s", folder, path.data);
}

const char *cli_run_output_path(struct cli *cli, const struct json_tree *run,
                                const struct json_tree *element, bool is_stderr)
{
    return path_of_rank(cli, run, element, 0, is_stderr);
}

static const char *host_of_rank(const struct json_tree *element, int rank)
{
    const struct json_tree *host = cli_run_node_names(element)->first;
    for (int i = 0; i < rank && host != NULL; i++)
        host = host->next;
    return host != NULL ? host->text : NULL;
}

// Suggests `fetch`, or if that is NULL, a job that reads the file on its node. No daemon reads
// users' files outside sandboxes.
static int point_to_node(const char *host, const char *path, const char *fetch, const char *why,
                         struct error *err)
{
    AUTO_BUF struct buf command = BUF_INIT;
    if (host == NULL || path[0] != '/')
        return error_set(err, CLI_ERROR_FAILED, "it is in the file %s, %s", path, why);
    if (fetch != NULL)
        buf_puts(&command, fetch);
    else
        trouble_put_command_of(&command, "srun --nodelist={0} cat {1}",
                               &(struct trouble){.subject = host, .values = {path}});
    // A command that was cut could name another file.
    if (command.size == 0 || command.size + strlen(host) + strlen(why) > HINT_SIZE_MAX)
        return error_set(err, CLI_ERROR_FAILED, "it is on %s in the file %s, %s", host, path, why);
    return error_set(err, CLI_ERROR_FAILED, "it is in a file on %s, %s. Its user gets it with: %s",
                     host, why, command.data);
}

// A run may name any path. So a file counts only if the run's user owns it, and it is not older
// than the element. A pending element has neither a start nor hosts.
static int open_output(const struct json_tree *run, const struct json_tree *element, int rank,
                       const char *path, const char *fetch, struct error *err)
{
    const char *host = host_of_rank(element, rank);
    const struct passwd *user = getpwnam(json_tree_text(run, "user"));
    double since_ms = json_tree_has(element, "started") ? json_tree_number(element, "started")
                                                        : json_tree_number(run, "submitted");
    struct stat file;
    if (!json_tree_has(element, "hosts") && strstr(path, "%N") != NULL)
        return error_set(err, CLI_ERROR_FAILED,
                         "look for the file %s, with its host in place of %%N", path);
    if (stat(path, &file) < 0)
        return point_to_node(host, path, fetch, "which this machine lacks", err);
    AUTO_CLOSE int fd = S_ISREG(file.st_mode) ? open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC) : -1;
    if (fd < 0 || fstat(fd, &file) < 0 || !S_ISREG(file.st_mode))
        return error_set(err, CLI_ERROR_FAILED, "it is in %s, which is no file that you can read",
                         path);
    if (user == NULL || user->pw_uid != file.st_uid)
        return point_to_node(host, path, fetch, "and the one here is not the job's user's", err);
    if ((double)file.st_mtime + CLI_CLOCKS_APART_S < since_ms / 1000)
        return point_to_node(host, path, fetch, "and the one here is older than the job", err);
    return TAKE_FD(fd);
}

int cli_run_open_output(const struct json_tree *run, const struct json_tree *element,
                        const char *path, const char *fetch, struct error *err)
{
    return open_output(run, element, 0, path, fetch, err);
}

// Prints a file that this machine lacks. `err` says so, and stays if no other way works. A whole
// array is not fetched by jobs, since each of its tasks would take one.
static int print_from_node(struct cli *cli, const struct json_tree *run,
                           const struct json_tree *element, int rank, struct cli_lines *lines,
                           struct error *err)
{
    const char *node = host_of_rank(element, rank);
    bool has_container = rank == 0 && strcmp(json_tree_text(element, "state"), "RUNNING") == 0;
    bool is_own = strcmp(json_tree_text(run, "user"), cli_membership_user(cli)) == 0;
    int r = has_container ? cli_run_print_from_container(cli, element, lines) : CLI_ERROR_FAILED;
    if (r >= 0)
        return r;
    if (!has_container && is_own && node != NULL && json_tree_get(run, "elements")->count == 1)
        r = cli_run_print_by_job(cli, run, element, node, lines, err);
    return r == 0 ? 0 : cli_wrap(err, CLI_ERROR_FAILED, "The output cannot be read");
}

static int print_file(struct cli *cli, const struct json_tree *run, const struct json_tree *element,
                      int rank, const char *path, struct error *err)
{
    AUTO_CLOSE int fd = open_output(run, element, rank, path, NULL, err);
    struct cli_lines lines = {.task_id = json_tree_text(element, "taskId"), .file = path};
    int64_t index = json_tree_integer(element, "index");
    char piece[16 * 1024];
    ssize_t size;
    if (!cli_run_shares_output(run, cli_has_flag(cli, "stderr")))
        lines.index = &index;
    if (fd < 0)
        return print_from_node(cli, run, element, rank, &lines, err);
    while ((size = read(fd, piece, sizeof(piece))) > 0)
        cli_lines_print(cli, &lines, piece, (size_t)size);
    int r = size < 0 ? error_set(err, CLI_ERROR_FAILED, "Cannot read %s: %s", path, strerror(errno))
                     : 0;
    cli_lines_print_end(&lines);
    return r;
}

// Prints the files of all ranks. `seen` has the paths that were printed already.
static int print_files(struct cli *cli, const struct json_tree *run,
                       const struct json_tree *element, struct map *seen, struct error *err)
{
    int r = 0;
    size_t ranks = json_tree_get(element, "hosts")->count;
    for (size_t rank = 0; r == 0 && (rank == 0 || rank < ranks); rank++) {
        const char *path = path_of_rank(cli, run, element, (int)rank, cli_has_flag(cli, "stderr"));
        if (map_has(seen, path))
            continue;
        map_put(seen, path, NULL);
        r = print_file(cli, run, element, (int)rank, path, err);
    }
    return r;
}

// ---- sandboxes ----

const char *cli_run_framework(const struct json_tree *json, const char *present)
{
    return json_tree_has(json, "frameworkId") ? json_tree_text(json, "frameworkId") : present;
}

static Mesos__V1__Task *make_task(struct cli *cli, const char *framework,
                                  const struct json_tree *element)
{
    return cli_run_make_task(cli, cli_run_framework(element, framework),
                             json_tree_text(element, "taskId"), json_tree_text(element, "agentId"));
}

struct followed {
    const char *id, *framework;
};

// Waits until the element has a sandbox with its output, or has ended.
static int look_for_sandbox(struct cli *cli, void *ctx, bool *ret_is_over, struct error *err)
{
    const struct followed *f = ctx;
    AUTO_BUF struct buf piece = BUF_INIT;
    struct cli_sandbox sandbox;
    struct json_tree *run;
    uint64_t next, size;
    int r = cli_run_get(cli, f->id, "embed=elements&limit=1", &run, err);
    const struct json_tree *element = r == 0 ? json_tree_get(run, "elements")->first : NULL;
    *ret_is_over = element != NULL && json_tree_has(element, "ended");
    if (element != NULL && strcmp(json_tree_text(element, "state"), "PENDING") == 0)
        cli_progress(cli, "pending: %s", cli_run_why(cli, run, element));
    if (element == NULL || *ret_is_over || !json_tree_has(element, "hosts"))
        return r;
    r = cli_sandbox_open(cli, make_task(cli, f->framework, element), &sandbox, err);
    if (r == 0)
        r = cli_sandbox_read(&sandbox, "stdout", 0, &piece, &next, &size, err);
    *ret_is_over = r == 0;
    return r == CLI_ERROR_NOT_FOUND ? 0 : r;
}

// ---- the command ----

// Returns NULL unless the output that is asked for goes to a file that the run names.
static const char *find_path(struct cli *cli, const struct json_tree *run,
                             const struct json_tree *element)
{
    if (cli_has_flag(cli, "file"))
        return NULL;
    return cli_run_output_path(cli, run, element, cli_has_flag(cli, "stderr"));
}

static int check_output(struct cli *cli, const struct json_tree *run, struct error *err)
{
    const struct json_tree *elements = json_tree_get(run, "elements");
    if (elements->count == 0)
        return error_set(err, CLI_ERROR_NOT_FOUND, "No array task is in that state. It has %s",
                         cli_run_counts(cli, run));
    const char *path = find_path(cli, run, elements->first);
    if (path != NULL && path[0] != '/')
        return error_set(err, CLI_ERROR_FAILED,
                         "The job writes that to a file in its sandbox. Give --file=%s", path);
    const char *host = host_of_rank(elements->first, 0);
    if (path != NULL && (cli_has_flag(cli, "follow") || cli_has_flag(cli, "lines")))
        return error_set(err, CLI_ERROR_FAILED,
                         "The job writes that to the file %s%s%s. Use `tail` on it", path,
                         host != NULL ? " on " : "", host != NULL ? host : "");
    if (path != NULL && cli_has_flag(cli, "state") &&
        cli_run_shares_output(run, cli_has_flag(cli, "stderr")))
        return error_set(err, CLI_ERROR_FAILED,
                         "Several array tasks may write to %s, so --state cannot select their "
                         "output. Leave --state out",
                         path);
    if (cli_has_flag(cli, "follow") && elements->count > 1)
        return error_set(err, CLI_ERROR_USAGE, "--follow takes one array task, such as %s",
                         cli_run_id(cli, run, elements->first));
    return 0;
}

// With --state, each element gets a heading. Without it, scripts read the outputs as one.
static int print_element(struct cli *cli, const struct json_tree *run,
                         const struct json_tree *element, const char *framework, struct map *seen,
                         struct error *err)
{
    const char *path = find_path(cli, run, element), *why = cli_run_why(cli, run, element);
    if (cli_has_flag(cli, "state") && cli->output != CLI_JSON)
        cli_print("==> %s: %s%s%s <==\n", cli_run_id(cli, run, element),
                  cli_run_state(cli, element), why[0] != '\0' ? ", " : "", why);
    if (path != NULL)
        return print_files(cli, run, element, seen, err);
    if (is_of_sbatch(run) && json_tree_integer(element, "signal") == SBATCH_LAUNCH_FAILURE &&
        !cli_has_flag(cli, "stderr") && !cli_has_flag(cli, "file"))
        fprintf(stderr,
                "The script has not started, and `mesos job logs --stderr %s` says why. If the "
                "node lacks your directory, upload it with `mesos job submit --copy=DIR`.\n",
                cli_run_id(cli, run, element));
    int64_t index = json_tree_integer(element, "index");
    return cli_task_logs_of(cli, make_task(cli, framework, element), &index, err);
}

// Whether output goes to a file of its own. A pipe's reader may write over the progress bar.
static bool has_file_of_its_own(void)
{
    struct stat out, errors;
    if (fstat(STDOUT_FILENO, &out) < 0 || fstat(STDERR_FILENO, &errors) < 0)
        return false;
    return S_ISREG(out.st_mode) && (out.st_dev != errors.st_dev || out.st_ino != errors.st_ino);
}

// Explains the missing output. It never says that the task has not run: a restore may hide that.
static int refuse_without_output(struct cli *cli, const struct json_tree *run,
                                 const struct json_tree *element, struct error *err)
{
    const char *why = cli_run_why(cli, run, element), *hint = "";
    if (cli_run_is_doubted(element))
        hint = pattern_of(run, false) != NULL
                   ? ". Look for the file that the job names for its output"
                   : ". An agent may still have its sandbox, whose name has `Run.` and the job's "
                     "number";
    return error_set(err, CLI_ERROR_NOT_FOUND, "No output of it is known: %s%s%s%s",
                     cli_run_state(cli, element), why[0] != '\0' ? ", " : "", why, hint);
}

// Whether a 403 is genuine. An agent also refuses a member her own sandbox once that is removed.
static bool is_closed(struct cli *cli, const struct json_tree *run)
{
    return !membership_is_used() || cli_run_is_anothers(cli, cli_run_text(cli, run, "number"));
}

// One element's missing file does not hide the output of the others.
static int print_logs(struct cli *cli, const struct json_tree *run, const char *framework,
                      struct map *seen, struct error *err)
{
    const struct json_tree *elements = json_tree_get(run, "elements");
    bool shows_progress = elements->count > 1 && has_file_of_its_own();
    size_t printed = 0, failures = 0;
    JSON_TREE_FOREACH (elements, element) {
        if (!json_tree_has(element, "taskId"))
            continue;
        struct arena *arena = TAKE_PTR(cli->arena);
        cli->arena = arena_new(0, 0);
        if (shows_progress)
            cli_progress_bar(cli, printed, elements->count, "Reading the output of %s",
                             cli_run_id(cli, run, element));
        int r = print_element(cli, run, element, framework, seen, err);
        bool is_final = r > 0 || r == CLI_ERROR_USAGE || elements->count == 1 ||
                        (r == CLI_ERROR_DENIED && is_closed(cli, run));
        bool is_early = r == CLI_ERROR_NOT_FOUND && !json_tree_has(element, "ended");
        if (r != 0 && !is_final && !is_early && ++failures <= TROUBLES_SHOWN) {
            cli_flush(); // its heading comes first
            fprintf(stderr, "%s: %s\n", cli_run_id(cli, run, element),
                    cli_clean(cli->arena, err->text));
        }
        arena_free(cli->arena);
        cli->arena = arena;
        if (r != 0 && is_final)
            return r;
        printed++;
    }
    if (failures > 0)
        return error_set(err, CLI_ERROR_FAILED, "The output of %zu array tasks is missing",
                         failures);
    if (printed > 0)
        return 0;
    return refuse_without_output(cli, run, elements->first, err);
}

int cli_run_logs(struct cli *cli, struct error *err)
{
    struct json_tree *run, *info;
    struct followed f = {.id = cli->word_count > 1
                                   ? arena_printf(cli->arena, "%s_%s", cli->words[0], cli->words[1])
                                   : cli->words[0]};
    if (!cli_is_run_id(f.id))
        return error_set(err, CLI_ERROR_USAGE, "'%s' is no index", cli->words[1]);
    if (cli_has_flag(cli, "follow") && cli_has_flag(cli, "state"))
        return error_set(err, CLI_ERROR_USAGE, "--follow takes one array task, and no --state");
    int r = cli_run_get_elements(cli, f.id, &run, err);
    if (r == 0)
        r = check_output(cli, run, err);
    if (r == 0)
        r = cli_app_ask(cli, "GET", "/v2/info", NULL, &info, err);
    if (r != 0)
        return r;
    f.framework = json_tree_text(info, "frameworkId");
    if (cli_has_flag(cli, "follow") && (r = cli_app_look_on(cli, look_for_sandbox, &f, err)) == 0)
        r = cli_run_get_elements(cli, f.id, &run, err);
    cli_progress_end();
    struct map seen = MAP_INIT;
    if (r == 0)
        r = print_logs(cli, run, f.framework, &seen, err);
    map_free(&seen);
    if (r == CLI_ERROR_DENIED && membership_is_used() && cli_run_is_anothers(cli, f.id))
        return error_set(err, r, "Job %s is another user's, so you may not read its output",
                         cli_run_text(cli, run, "number"));
    return r;
}
