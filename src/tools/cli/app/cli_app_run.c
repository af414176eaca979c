// SPDX-License-Identifier: Apache-2.0
//
// `mesos app run`: a one-off command, as a batch job that copies an app's definition.
//
// The command is the job's program, and its output is read from the sandbox. But a job has no
// input. So with -i or -t the job only keeps the container up, and the command is a session in it.
//
// Without a command, a scheduled app gets no job: the service starts one of its runs.

#include <errno.h>
#include <math.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"
#include "base/words.h"
#include "cli/app/cli_app.h"
#include "cli/frame/cli_lines.h"
#include "cli/frame/shared/cli_run_words.h"
#include "model/app_command.h"
#include "remote/cli_log.h"
#include "remote/cli_progress.h"

// It exits once it is alone in the container, so a client that was killed leaves no job behind.
#define IDLE_SCRIPT "sleep 60; while kill -0 -1; do sleep 5; done"
#define REPLACEMENT_CHARACTER "\xef\xbf\xbd"

enum { SIGNAL_BASE = 128 };

// ---- the job's definition ----

static struct json_tree *add(struct cli *cli, struct json_tree *object, const char *key,
                             enum json_tree_type type)
{
    if (!json_tree_has(object, key))
        json_tree_set(object, key, json_tree_new(cli->arena, type, NULL));
    return json_tree_find(object, key);
}

static void set_text(struct cli *cli, struct json_tree *object, const char *key, const char *text)
{
    if (text != NULL)
        json_tree_set(object, key, json_tree_new(cli->arena, JSON_TREE_TEXT, text));
}

// Constraints that spread an app's instances mean nothing to a single task.
static void copy_constraints(struct cli *cli, const struct json_tree *app, struct json_tree *run)
{
    struct json_tree *placement = add(cli, run, "placement", JSON_TREE_OBJECT);
    JSON_TREE_FOREACH (json_tree_get(app, "constraints"), words) {
        const char *op = words->count == 3 ? words->first->next->text : NULL;
        if (op == NULL || !words_have("IS CLUSTER LIKE UNLIKE", op))
            continue;
        struct json_tree *copy = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
        set_text(cli, copy, "attribute", words->first->text);
        set_text(cli, copy, "operator", strcmp(op, "CLUSTER") == 0 ? "IS" : op);
        set_text(cli, copy, "value", words->last->text);
        json_tree_add(add(cli, placement, "constraints", JSON_TREE_ARRAY), copy);
    }
}

// Without ports and aliases, the job gets none of the app's traffic.
static void fit_container(struct cli *cli, const struct json_tree *app, const struct cli_exec *exec,
                          struct json_tree *container)
{
    json_tree_remove(container, "portMappings");
    JSON_TREE_FOREACH (json_tree_get(container, "privateNetworks"), network)
        json_tree_remove(network, "aliases");
    if (!cli_app_is_oci(app)) {
        if (json_tree_has(container, "docker"))
            set_text(cli, container, "runtime", "mesos");
        return;
    }
    struct json_tree *docker = add(cli, container, "docker", JSON_TREE_OBJECT);
    const char *image = json_tree_text(docker, "image");
    const char *digest = json_tree_text(json_tree_get(app, "versionInfo"), "imageDigest");
    if (digest[0] != '\0' && strchr(image, '@') == NULL)
        set_text(cli, docker, "image", arena_printf(cli->arena, "%s@%s", image, digest));
    // "" is the image's USER. Without a user, a job would run as its owner.
    set_text(cli, container, "user",
             exec->user != NULL ? exec->user : json_tree_text(container, "user"));
    set_text(cli, container, "workingDir", exec->directory);
    if (exec->is_interactive)
        json_tree_remove(container, "entrypoint");
    else if (cli_has_flag(cli, "entrypoint")) // it is the first of the words
        json_tree_set(container, "entrypoint", json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL));
}

static int set_resources(struct cli *cli, const struct json_tree *app, struct json_tree *run,
                         struct error *err)
{
    const char *cpus_text = cli_flag_value(cli, "cpus"), *mem_text = cli_flag_value(cli, "mem");
    double cpus = fmax(json_tree_number(app, "cpus"), APP_COMMAND_CPUS_MIN);
    double mem = fmax(json_tree_number(app, "mem"), APP_COMMAND_MEM_MB_MIN);
    if (cpus_text != NULL && text_parse_double(cpus_text, &cpus, NULL) < 0)
        return error_set(err, CLI_ERROR_USAGE, "--cpus: '%s' is no number", cpus_text);
    if (mem_text != NULL && !cli_parse_size(mem_text, &mem) &&
        text_parse_double(mem_text, &mem, NULL) < 0)
        return error_set(err, CLI_ERROR_USAGE, "--mem: '%s' is no size like 512 or 2GB", mem_text);
    json_tree_set(run, "cpus", json_tree_new_double(cli->arena, cpus));
    json_tree_set(run, "mem", json_tree_new_double(cli->arena, mem));
    return 0;
}

static int submit(struct cli *cli, const struct json_tree *app, const struct cli_exec *exec,
                  struct json_tree **ret_job, struct error *err)
{
    struct json_tree *body = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    struct json_tree *run = add(cli, body, "run", JSON_TREE_OBJECT);
    set_text(cli, body, "name", json_tree_text(app, "id"));
    json_tree_set(body, "requeue", json_tree_new_bool(cli->arena, false));
    JSON_TREE_FOREACH (app, field)
        if (words_have("user env secrets networks container disk gpus", field->key))
            json_tree_set(run, field->key, json_tree_copy(cli->arena, field));
        else if (strcmp(field->key, "fetch") == 0)
            json_tree_set(run, "artifacts", json_tree_copy(cli->arena, field));
    copy_constraints(cli, app, run);
    if (json_tree_has(run, "container"))
        fit_container(cli, app, exec, json_tree_find(run, "container"));
    JSON_TREE_FOREACH (exec->variables, variable)
        set_text(cli, add(cli, run, "env", JSON_TREE_OBJECT), variable->key, variable->text);
    if (exec->is_interactive) {
        set_text(cli, run, "cmd", IDLE_SCRIPT);
        json_tree_set(run, "taskKillGracePeriodSeconds", json_tree_new_integer(cli->arena, 0));
    } else {
        for (char **word = exec->words; *word != NULL; word++)
            json_tree_add(add(cli, run, "args", JSON_TREE_ARRAY),
                          json_tree_new(cli->arena, JSON_TREE_TEXT, *word));
    }
    int r = set_resources(cli, app, run, err);
    return r != 0 ? r
                  : cli_app_ask(cli, "POST", "/v1/runs", cli_json_text(cli, body), ret_job, err);
}

// ---- following the job ----

struct one_off {
    const char *id;           // of the job, or of the scheduled app
    const char *earlier_task; // of that app's last run before this one; NULL for a job
    const struct cli_exec *exec;
    struct app_places places;
    struct cli_log logs[2]; // stdout, stderr
    struct cli_lines lines[2];
    bool has_ended;
    bool is_binary; // the rest of stdout is downloaded at the end
};

static volatile sig_atomic_t interruption; // the signal's number

static void on_signal(int number)
{
    interruption = number;
}

struct download {
    struct cli_log *log;
    uint64_t received;
};

static int on_download(void *ctx, const void *data, size_t size)
{
    struct download *download = ctx;
    download->received += size;
    if (download->received > download->log->at) {
        size_t unprinted = (size_t)(download->received - download->log->at);
        cli_write((const char *)data + size - unprinted, unprinted);
        download->log->at = download->received;
    }
    return interruption != 0 ? -EINTR : 0;
}

static int download_rest(struct cli_log *log, struct error *err)
{
    struct cli_sandbox sandbox = *log->sandbox;
    struct cli_answer answer;
    sandbox.timeout_ms = 0;
    return cli_sandbox_get(&sandbox, "download", log->file, "", on_download,
                           &(struct download){.log = log}, &answer, err);
}

// Through the master, pieces arrive as text. Only a download keeps bytes that are not UTF-8.
static bool may_be_altered(const struct cli_log *log, const struct buf *piece)
{
    return log->sandbox->is_by_master && piece->size > 0 &&
           memmem(piece->data, piece->size, REPLACEMENT_CHARACTER, strlen(REPLACEMENT_CHARACTER)) !=
               NULL;
}

static int print_new_output(struct cli *cli, struct one_off *job, size_t index, struct error *err)
{
    struct cli_log *log = &job->logs[index];
    bool is_exact = !log->hides_notes && cli->output != CLI_JSON;
    if (is_exact && job->is_binary)
        return 0;
    for (uint64_t end = UINT64_MAX; log->at < end && interruption == 0; end = MIN(end, log->size)) {
        AUTO_BUF struct buf piece = BUF_INIT;
        uint64_t before = log->at;
        int r = cli_log_read(log, &piece, err);
        if (r != 0 || log->at == before)
            return r;
        if (is_exact && may_be_altered(log, &piece)) {
            job->is_binary = true;
            log->at = before;
            return 0;
        }
        if (!log->hides_notes || cli->output == CLI_JSON)
            cli_lines_print(cli, &job->lines[index], piece.data, piece.size);
        else if (piece.size > 0)
            fwrite(piece.data, 1, piece.size, stderr);
        cli_flush();
    }
    return 0;
}

// Prints the task's new output, or runs the session to its end.
static int visit_task(struct cli *cli, struct one_off *job, const struct json_tree *element,
                      bool *ret_is_over, struct error *err)
{
    const struct app_task task = {
        .id = json_tree_text(element, "taskId"),
        .agent_id = json_tree_text(element, job->earlier_task != NULL ? "slaveId" : "agentId")};
    bool has_session = job->exec->is_interactive && !job->has_ended;
    struct app_place place;
    int r = cli_app_find_place(cli, &job->places, &task, has_session, &place, err);
    if (r != 0 || (has_session && !place.is_running))
        return r;
    struct cli_sandbox *sandbox = &place.agent->sandbox;
    if (has_session && !sandbox->has_address)
        return error_set(err, CLI_ERROR_UNREACHABLE, "The master knows no address of the node");
    *ret_is_over = has_session;
    if (has_session)
        return cli_task_exec_in(cli, &sandbox->agent, place.container, job->exec, err);
    sandbox->path = place.path;
    for (size_t i = 0; r == 0 && i < ARRAY_COUNT(job->logs); i++) {
        job->logs[i].sandbox = sandbox;
        r = print_new_output(cli, job, i, err);
    }
    return r == 0 && job->is_binary && job->has_ended ? download_rest(&job->logs[0], err) : r;
}

// At the end, returns the command's exit status.
static int look_at_job(struct cli *cli, void *ctx, bool *ret_is_over, struct error *err)
{
    struct one_off *job = ctx;
    struct json_tree *run;
    *ret_is_over = interruption != 0;
    if (*ret_is_over)
        return SIGNAL_BASE + interruption;
    int r = cli_run_get(cli, job->id, "embed=elements&limit=1", &run, err);
    if (r != 0)
        return r;
    const struct json_tree *element = json_tree_get(run, "elements")->first;
    if (element == NULL)
        return error_set(err, CLI_ERROR_FAILED, "Job %s has no task", job->id);
    const char *state = json_tree_text(element, "state"), *why = cli_run_why(cli, run, element);
    job->has_ended = json_tree_has(element, "ended");
    if (!job->has_ended && !words_have("RUNNING COMPLETING", state)) {
        cli_progress(cli, "Job %s is %s: %s", job->id, cli_run_state(cli, element), why);
        return 0;
    }
    cli_progress_end();
    if (json_tree_has(element, "taskId"))
        r = visit_task(cli, job, element, ret_is_over, err);
    if (*ret_is_over)
        return r;
    if (!job->has_ended) // An agent refuses a member a sandbox that does not exist yet.
        return r == CLI_ERROR_NOT_FOUND || r == CLI_ERROR_DENIED ? 0 : r;
    bool has_exited = !job->exec->is_interactive && !json_tree_is_true(element, "notStarted") &&
                      words_have("COMPLETED FAILED", state) && json_tree_has(element, "exitCode");
    *ret_is_over = r == 0 || !has_exited;
    int number = (int)json_tree_integer(element, "signal");
    int status = number != 0 ? SIGNAL_BASE + number : (int)json_tree_integer(element, "exitCode");
    if (has_exited)
        return r != 0 ? r : status;
    return error_set(err, CLI_ERROR_FAILED, "Job %s: %s%s%s", job->id, cli_run_state(cli, element),
                     why[0] != '\0' ? ": " : "", why);
}

// The same for the run of a scheduled app.
static int look_at_run(struct cli *cli, void *ctx, bool *ret_is_over, struct error *err)
{
    struct one_off *job = ctx;
    struct app_view view;
    int r = cli_app_view(cli, job->id, &view, err);
    if (r != 0)
        return r;
    const struct json_tree *runs = json_tree_get(view.shown, "scheduleState");
    const struct json_tree *last = json_tree_get(runs, "lastRun");
    job->has_ended = strcmp(json_tree_text(last, "taskId"), job->earlier_task) != 0;
    const struct json_tree *run = job->has_ended ? last : json_tree_get(runs, "activeRun");
    if (run->count == 0 && !json_tree_has(runs, "whyLate"))
        return error_set(err, CLI_ERROR_FAILED, "%s was changed before it could run", job->id);
    if (run->count == 0) {
        cli_progress(cli, "%s waits, since %s", job->id, json_tree_text(runs, "whyLate"));
        return 0;
    }
    cli_progress_end();
    r = visit_task(cli, job, run, ret_is_over, err);
    if (!job->has_ended)
        return r == CLI_ERROR_NOT_FOUND || r == CLI_ERROR_DENIED ? 0 : r;
    bool has_exited = json_tree_integer(run, "exitCode") != 0 ||
                      strcmp(json_tree_text(run, "state"), "succeeded") == 0;
    *ret_is_over = r == 0 || !has_exited;
    if (has_exited)
        return r != 0 ? r : (int)json_tree_integer(run, "exitCode");
    return error_set(err, CLI_ERROR_FAILED, "The run has %s. See `mesos app info %s`",
                     json_tree_text(run, "state"), job->id);
}

// A lost connection does not cancel a command without a session, which may be a migration.
static int follow(struct cli *cli, const char *id, const char *earlier_task,
                  const struct cli_exec *exec, struct error *err)
{
    struct one_off job = {.id = id,
                          .earlier_task = earlier_task,
                          .exec = exec,
                          .logs = {{.file = "stdout"}, {.file = "stderr", .hides_notes = true}},
                          .lines = {{.file = "stdout"}, {.file = "stderr"}}};
    struct error ignored;
    int r = cli_app_look_on(cli, earlier_task != NULL ? look_at_run : look_at_job, &job, err);
    cli_progress_end();
    for (size_t i = 0; i < ARRAY_COUNT(job.logs); i++) {
        AUTO_BUF struct buf rest = BUF_INIT;
        cli_log_end(&job.logs[i], &rest);
        if (rest.size > 0)
            fwrite(rest.data, 1, rest.size, stderr); // only that file's text is held back
        cli_lines_print_end(&job.lines[i]);
    }
    cli_app_places_free(&job.places);
    const char *cancel = arena_printf(cli->arena, "/v1/runs/%s/actions/cancel", id);
    if (!job.has_ended && earlier_task == NULL && (exec->is_interactive || interruption != 0))
        job.has_ended = cli_app_ask(cli, "POST", cancel, "{}", NULL, &ignored) == 0;
    if (!job.has_ended)
        fprintf(stderr, "mesos: the job may still run: see `mesos %s info %s`\n",
                earlier_task != NULL ? "app" : "job", id);
    return interruption != 0 ? SIGNAL_BASE + interruption : r;
}

static int prepend_entrypoint(struct cli *cli, const struct app_view *view, struct cli_exec *exec,
                              struct error *err)
{
    const char *program = cli_flag_value(cli, "entrypoint");
    if (program != NULL && !cli_app_is_oci(view->definition))
        return error_set(err, CLI_ERROR_USAGE, "--entrypoint needs an app with the runtime oci");
    if (program == NULL)
        return 0;
    size_t count = 0;
    while (exec->words[count] != NULL)
        count++;
    char **words = arena_calloc(cli->arena, count + 2, sizeof(*words));
    words[0] = arena_strdup(cli->arena, program);
    memcpy(words + 1, exec->words, count * sizeof(*words));
    exec->words = words;
    return 0;
}

static int run_scheduled(struct cli *cli, const struct app_view *view, struct error *err)
{
    static const char *const flags[] = {"interactive", "tty",  "env", "user",
                                        "workdir",     "cpus", "mem", "entrypoint"};
    if (!json_tree_has(view->definition, "schedule"))
        return error_set(err, CLI_ERROR_USAGE,
                         "`mesos app run` wants COMMAND, since %s has no schedule", view->id);
    for (size_t i = 0; i < ARRAY_COUNT(flags); i++)
        if (cli_has_flag(cli, flags[i]))
            return error_set(err, CLI_ERROR_USAGE,
                             "--%s needs a COMMAND, since %s runs as it is defined", flags[i],
                             view->id);
    const struct json_tree *last =
        json_tree_get(json_tree_get(view->shown, "scheduleState"), "lastRun");
    int r =
        cli_app_ask(cli, "POST", cli_app_path(cli, "/v2/schedules", view->id, ""), NULL, NULL, err);
    return r != 0
               ? r
               : follow(cli, view->id, json_tree_text(last, "taskId"), &(struct cli_exec){0}, err);
}

int cli_app_run(struct cli *cli, struct error *err)
{
    struct cli_exec exec;
    struct app_view view;
    struct json_tree *job = NULL;
    int r = cli_app_read_command(cli, cli_has_flag(cli, "entrypoint"), &exec, &view, err);
    if (r != 0 || (r = prepend_entrypoint(cli, &view, &exec, err)) != 0)
        return r;
    if (cli->word_count == 1)
        return run_scheduled(cli, &view, err);
    bool has_input = exec.is_interactive;
    exec.is_interactive = cli_has_flag(cli, "interactive") || exec.is_terminal;
    if (view.is_pod || (exec.is_interactive && !cli_app_is_oci(view.definition)))
        return error_set(err, CLI_ERROR_USAGE, "%s is %s. Use `mesos app exec`", view.id,
                         view.is_pod ? "a pod" : "without the runtime oci, which -i and -t need");
    if (!exec.is_interactive && (has_input || isatty(STDIN_FILENO)))
        fputs("mesos: the command gets no input; give -i for a pipe, or -it for a prompt\n",
              stderr);
    const struct sigaction action = {.sa_handler = on_signal,
                                     .sa_flags = (int)(SA_RESETHAND | SA_RESTART)};
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    r = submit(cli, view.definition, &exec, &job, err);
    if (r != 0)
        return r;
    if (json_tree_has(job, "warning"))
        fprintf(stderr, "Warning: %s\n", cli_run_text(cli, job, "warning"));
    return follow(cli, cli_run_text(cli, job, "number"), NULL, &exec, err);
}
