// SPDX-License-Identifier: Apache-2.0
//
// Finds the job to enter. The agent decides who may open a session. The check of the owner here
// protects the caller: an admin's editor or browser must not run what a member's job sends it.

#include <pwd.h>
#include <string.h>
#include <unistd.h>

#include "base/ascii.h"
#include "cli/frame/shared/cli_app_view.h"
#include "cli/job/cli_runs.h"
#include "cli/job/ssh/cli_ssh.h"
#include "membership/membership_client.h"
#include "model/upload.h"
#include "remote/cli_access.h"
#include "remote/cli_progress.h"

#define START_PATIENCE_S 30.0 // for the container of a job that counts as running

enum { PAUSE_US = 300000 };
enum { JOB_IS_PENDING = 1, JOB_IS_STARTING };

static int find_caller(struct cli *cli, const char **ret_user, struct error *err)
{
    if (!membership_is_used()) {
        const struct passwd *account = getpwuid(getuid());
        *ret_user = account != NULL ? arena_strdup(cli->arena, account->pw_name) : "";
        return 0;
    }
    struct json_tree *who;
    int r = cli_access_ask(cli, "GET", "/meseta/whoami", NULL, &who, err);
    if (r == 0)
        *ret_user = json_tree_text(who, "user");
    return r;
}

static int check_user(struct cli *cli, const struct ssh_job *job, struct error *err)
{
    const char *user = job->user, *caller = "";
    int r = find_caller(cli, &caller, err);
    if (r != 0)
        return r;
    if (strcmp(user, "root") == 0)
        return error_set(err, CLI_ERROR_DENIED,
                         "Job %s runs as root, and sshd is never started as root. Submit it as "
                         "another user, or use `mesos task exec`",
                         job->id);
    if (user[0] == '-' || !ascii_is_word(user, ASCII_ALNUM "._-@", SIZE_MAX))
        return error_set(err, CLI_ERROR_FAILED,
                         "For ssh, the name of a job's user may have only letters, digits and "
                         "._-@. Use `mesos task exec`");
    if (strcmp(user, caller) != 0)
        return error_set(err, CLI_ERROR_DENIED,
                         "Job %s belongs to %s, and only its own user can enter it", job->id, user);
    return 0;
}

// Whether the container has a working directory. A session then starts there by itself.
static bool has_container_directory(struct cli *cli, const char *id)
{
    struct json_tree *run;
    struct error ignored;
    if (cli_run_get(cli, id, "embed=definition", &run, &ignored) != 0)
        return false;
    const struct json_tree *work = json_tree_get(json_tree_get(run, "definition"), "run");
    return json_tree_has(json_tree_get(work, "container"), "workingDir");
}

static const char *find_directory(struct cli *cli, const char *id, const struct json_tree *run,
                                  const struct json_tree *element)
{
    if (json_tree_has(run, "workDir"))
        return json_tree_text(run, "workDir");
    if (json_tree_has(element, "copies") && !has_container_directory(cli, id))
        return UPLOAD_DIRECTORY;
    return json_tree_text(json_tree_get(run, "labels"), "slurm.chdir");
}

// With JOB_IS_PENDING and JOB_IS_STARTING, `err` is set too.
static int locate(struct cli *cli, const struct json_tree *run, struct ssh_job *job,
                  struct error *err)
{
    const struct json_tree *elements = json_tree_get(run, "elements");
    if (elements->count != 1)
        return error_set(err, CLI_ERROR_USAGE,
                         "Job %s is a job array. Name one of its tasks, as in %s_INDEX", job->id,
                         job->id);
    const char *state = json_tree_text(elements->first, "state");
    if (strcmp(state, "PENDING") == 0 || strcmp(state, "COMPLETING") == 0) {
        error_set(err, CLI_ERROR_FAILED,
                  "Job %s is not running: it is %s. --wait waits for its start", job->id,
                  cli_run_state(cli, elements->first));
        return JOB_IS_PENDING;
    }
    if (strcmp(state, "RUNNING") != 0)
        return error_set(err, CLI_ERROR_FAILED, "Job %s is not running: it has ended (%s)", job->id,
                         cli_run_state(cli, elements->first));
    job->directory = find_directory(cli, job->id, run, elements->first);
    const struct app_task task = {.id = json_tree_text(elements->first, "taskId")};
    struct app_places places = {0};
    struct app_place place;
    int r = cli_app_find_place(cli, &places, &task, true, &place, err);
    if (r == 0 && !place.agent->sandbox.has_address)
        r = error_set(err, CLI_ERROR_UNREACHABLE, "The master knows no address of the job's node");
    if (r == 0) {
        job->agent = place.agent->sandbox.agent;
        job->container = place.container;
    }
    cli_app_places_free(&places);
    if (r != CLI_ERROR_NOT_FOUND)
        return r;
    error_set(err, CLI_ERROR_FAILED, "Job %s is still starting. --wait waits for that", job->id);
    return JOB_IS_STARTING;
}

static int look(struct cli *cli, struct ssh_job *job, struct error *err)
{
    struct json_tree *run;
    int r = cli_run_get(cli, job->id, "embed=elements&limit=2", &run, err);
    if (r != 0)
        return r;
    job->user = json_tree_text(run, "user");
    job->mem_mb = json_tree_number(run, "mem");
    r = check_user(cli, job, err);
    return r != 0 ? r : locate(cli, run, job, err);
}

int ssh_find_job(struct cli *cli, struct ssh_job *ret_job, struct error *err)
{
    int r = cli_run_take_id(cli, 0, err);
    if (r != 0)
        return r;
    struct ssh_job job = {.id = cli->words[0]};
    double deadline = cli_now() + START_PATIENCE_S;
    while ((r = look(cli, &job, err)) > 0) {
        bool is_early = cli_now() < deadline;
        if (!cli_has_flag(cli, "wait") && (r == JOB_IS_PENDING || !is_early))
            return CLI_ERROR_FAILED;
        cli_progress(cli, "Waiting for the start of job %s", job.id);
        usleep(is_early ? PAUSE_US : 10 * PAUSE_US);
    }
    cli_progress_end();
    if (r == 0)
        *ret_job = job;
    return r;
}

// If the agent refuses, checks whether the job has ended, since the refusal alone would mislead.
int ssh_run_session(struct cli *cli, const struct ssh_job *job, const struct cli_exec *exec,
                    struct error *err)
{
    int r = cli_task_exec_in(cli, &job->agent, job->container, exec, err);
    if (r != CLI_ERROR_DENIED && r != CLI_ERROR_NOT_FOUND)
        return r;
    usleep(PAUSE_US); // until the service has heard of the end
    struct ssh_job now = *job;
    struct error why;
    if (look(cli, &now, &why) != 0)
        return error_set(err, CLI_ERROR_FAILED, "%s", why.text);
    if (strcmp(now.container->value, job->container->value) != 0)
        return error_set(err, CLI_ERROR_FAILED, "Job %s has restarted. Connect again", job->id);
    return r;
}
