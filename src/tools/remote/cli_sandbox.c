// SPDX-License-Identifier: Apache-2.0
//
// Reads files of a task's sandbox from its agent. If the agent is unreachable, the master forwards
// the requests. An agent returns raw bytes (READ_FILE). Through the master they arrive as JSON
// text, so each piece must end at a character boundary. If `direct` holds a refusal, mesos-marathon
// takes the place of the master.

#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "membership/membership_client.h"
#include "model/results.h"
#include "remote/cli_service.h"
#include "remote/remote.h"
#include "wire/json.h"

enum { PIECE_SIZE = 64 * 1024, CHARACTER_MAX = 4 };

// A submitter may have a login at mesos-marathon only, which shows the sandboxes of her jobs.
static bool may_ask_service(const struct cli_sandbox *sandbox, int r)
{
    struct cli_request request = {0};
    if (r != CLI_ERROR_DENIED || membership_is_used() ||
        !text_starts_with(sandbox->task->task_id->value, "Run."))
        return false;
    cli_app_log_in(sandbox->cli, &request);
    return request.principal != NULL;
}

static int ask_service(struct cli *cli, struct cli_request *request, struct cli_answer *ret_answer,
                       struct error *err)
{
    int r = cli_app_service(cli, &request->address, err);
    if (r != 0)
        return r;
    cli_app_log_in(cli, request);
    r = cli_http_ask(cli, request, ret_answer, err);
    return r != 0 ? r : cli_http_check(ret_answer, "The service", CLI_SERVICE_LOGIN, err);
}

int cli_sandbox_open(struct cli *cli, const Mesos__V1__Task *task, struct cli_sandbox *ret_sandbox,
                     struct error *err)
{
    const Mesos__V1__ContainerID *container = cli_task_container(task);
    const char *executor = task->executor_id != NULL && task->executor_id->value[0] != '\0'
                               ? task->executor_id->value
                               : task->task_id->value;
    Mesos__V1__Master__Response__GetAgents__Agent *agent;
    *ret_sandbox = (struct cli_sandbox){.cli = cli, .task = task};
    int r = cli_agent_of(cli, task->agent_id->value, &agent, err);
    if (r != 0 && !may_ask_service(ret_sandbox, r))
        return r;
    ret_sandbox->direct.code = r;
    ret_sandbox->has_address = r == 0 && cli_agent_address(agent, &ret_sandbox->agent, NULL) == 0;
    ret_sandbox->is_by_master = !ret_sandbox->has_address;
    // A nested container's sandbox is a subdirectory of its parent's.
    const char *inner = "";
    for (; container != NULL && container->parent != NULL; container = container->parent)
        inner = arena_printf(cli->arena, "/containers/%s%s", container->value, inner);
    ret_sandbox->path = arena_printf(cli->arena, "/frameworks/%s/executors/%s/runs/latest%s",
                                     task->framework_id->value, executor, inner);
    return 0;
}

static const char *path_of(const struct cli_sandbox *sandbox, const char *file)
{
    return file[0] != '\0' ? arena_printf(sandbox->cli->arena, "%s/%s", sandbox->path, file)
                           : sandbox->path;
}

// The agents of a secure cluster refuse service accounts, since an agent could reuse the secret.
static bool is_service_account(const struct cli_config *config)
{
    return config->principal != NULL && config->agent_principal == NULL &&
           (config->ssl_ca_file != NULL || membership_is_used());
}

// Switches to the master if `r` says that the agent is unreachable, or to mesos-marathon if the
// agent refuses. Returns true if it did.
static bool goes_by_master(struct cli_sandbox *sandbox, int r, const struct error *direct)
{
    if (!sandbox->is_by_master && r == CLI_ERROR_DENIED &&
        is_service_account(&sandbox->cli->config)) {
        sandbox->is_by_master = true;
        return true;
    }
    if (sandbox->is_by_master || (r != CLI_ERROR_UNREACHABLE && !may_ask_service(sandbox, r)))
        return false;
    sandbox->is_by_master = true;
    sandbox->direct = *direct;
    return true;
}

int cli_sandbox_ask(struct cli_sandbox *sandbox, const char *target,
                    int (*on_data)(void *ctx, const void *data, size_t size), void *ctx,
                    struct cli_answer *ret_answer, struct error *err)
{
    struct cli *cli = sandbox->cli;
    struct cli_request request = {
        .method = "GET",
        .address = &sandbox->agent,
        .target = target,
        .principal = cli->config.agent_principal,
        .secret = cli->config.agent_secret,
        .connect_ms = cli->config.agent_timeout_s * 1000,
        .timeout_ms = sandbox->timeout_ms,
        .on_data = on_data,
        .ctx = ctx,
    };
    struct error direct = {0};
    int r = 0;
    *ret_answer = (struct cli_answer){0};
    if (!sandbox->is_by_master) {
        r = cli_http_ask(cli, &request, ret_answer, &direct);
        bool is_final = ret_answer->has_begun;
        if (r == 0) {
            if ((r = cli_http_check(ret_answer, "The agent", CLI_AGENT_LOGIN, &direct)) == 0)
                return 0;
            is_final = r != CLI_ERROR_DENIED;
        }
        if (is_final || !goes_by_master(sandbox, r, &direct))
            return error_set(err, r, "%s", direct.text);
    }
    AUTO_BUF struct buf through = BUF_INIT;
    buf_puts(&through, "/agent/");
    text_percent_encode(&through, sandbox->task->agent_id->value);
    buf_puts(&through, target);
    request.target = through.data;
    request.connect_ms = 0;
    if (sandbox->direct.code == CLI_ERROR_DENIED)
        return ask_service(cli, &request, ret_answer, err);
    r = cli_master_ask(cli, &request, ret_answer, err);
    bool is_away = r == CLI_ERROR_UNREACHABLE || (r < 0 && ret_answer->status == 502);
    if (is_away && sandbox->direct.code != 0) {
        cli_wrap(err, r, "Neither the agent answers (%s), nor the master for it",
                 sandbox->direct.text);
    }
    return is_away ? CLI_ERROR_UNREACHABLE : r;
}

int cli_sandbox_get(struct cli_sandbox *sandbox, const char *endpoint, const char *file,
                    const char *more, int (*on_data)(void *ctx, const void *data, size_t size),
                    void *ctx, struct cli_answer *ret_answer, struct error *err)
{
    AUTO_BUF struct buf target = BUF_INIT;
    buf_printf(&target, "/files/%s?path=", endpoint);
    text_percent_encode(&target, path_of(sandbox, file));
    buf_puts(&target, more);
    return cli_sandbox_ask(sandbox, target.data, on_data, ctx, ret_answer, err);
}

void cli_sandbox_explain_unstarted(const char *why, int code, struct error *err)
{
    error_set(err, code, "The task was never started, so it has no output. %s", why);
}

bool cli_sandbox_explain_absence(struct cli_sandbox *sandbox, struct error *err)
{
    struct cli_answer answer;
    struct error ignored;
    static const char *const notes[] = {RESULTS_DELETED_FILE, RESULTS_TRIMMED_FILE};
    for (size_t i = 0; i < ARRAY_COUNT(notes); i++) {
        if (cli_sandbox_get(sandbox, "browse", notes[i], "", NULL, NULL, &answer, &ignored) == 0) {
            error_set(err, CLI_ERROR_NOT_FOUND, RESULTS_DELETED_TEXT);
            return true;
        }
    }
    if (cli_sandbox_get(sandbox, "browse", "", "", NULL, NULL, &answer, &ignored) !=
        CLI_ERROR_NOT_FOUND)
        return false;
    for (size_t i = 0; i < sandbox->task->n_statuses; i++) {
        const Mesos__V1__TaskStatus *one = sandbox->task->statuses[i];
        if (one->reason == MESOS__V1__TASK_STATUS__REASON__REASON_CONTAINER_LAUNCH_FAILED &&
            one->message != NULL) {
            cli_sandbox_explain_unstarted(one->message, CLI_ERROR_NOT_FOUND, err);
            return false;
        }
    }
    error_set(err, CLI_ERROR_NOT_FOUND,
              "The agent has no sandbox of this task. It removes that of an ended task after "
              "--gc_delay, and sooner when its disk fills");
    return true;
}

// ---- reading a piece ----

static int read_direct(struct cli_sandbox *sandbox, const char *file, uint64_t offset,
                       struct buf *out, uint64_t *ret_size, struct error *err)
{
    Mesos__V1__Agent__Call__ReadFile body = MESOS__V1__AGENT__CALL__READ_FILE__INIT;
    Mesos__V1__Agent__Response *response;
    body.path = (char *)(uintptr_t)path_of(sandbox, file);
    body.offset = offset;
    body.has_length = true;
    body.length = PIECE_SIZE;
    int r = cli_agent_call_within(sandbox->cli, &sandbox->agent,
                                  AGENT_CALL(READ_FILE, .read_file = &body), sandbox->timeout_ms,
                                  &response, err);
    if (r != 0)
        return r;
    if (response->read_file == NULL)
        return error_set(err, CLI_ERROR_FAILED, "The agent's answer holds no data");
    buf_append(out, response->read_file->data.data, response->read_file->data.len);
    *ret_size = response->read_file->size;
    return 0;
}

// Parses {"data": "...", "offset": 0}. json_tree won't do, because the data may hold NUL bytes.
static int take_text(struct arena *arena, const struct cli_answer *answer, struct buf *data,
                     uint64_t *ret_offset, struct error *err)
{
    struct json_reader *reader = json_reader_new(arena, answer->body, answer->size);
    enum json_token token = json_next(reader);
    buf_clear(data);
    while (token != JSON_ERROR && (token = json_next(reader)) == JSON_KEY) {
        bool is_data = strcmp(json_text(reader, NULL), "data") == 0;
        size_t size = 0;
        token = json_next(reader);
        if (token == JSON_STRING && is_data) {
            const char *text = json_text(reader, &size);
            buf_append(data, text, size);
        } else if (token == JSON_NUMBER && !is_data) {
            text_parse_u64(json_text(reader, NULL), ret_offset, NULL);
        }
    }
    return token == JSON_OBJECT_CLOSE
               ? 0
               : error_set(err, CLI_ERROR_FAILED, "The answer cannot be read");
}

// Offset -1 asks for the size.
static int read_text(struct cli_sandbox *sandbox, const char *file, int64_t offset, uint64_t length,
                     struct buf *data, uint64_t *ret_offset, struct error *err)
{
    char more[64];
    struct cli_answer answer;
    snprintf(more, sizeof(more), "&offset=%lld&length=%llu", (long long)offset,
             (unsigned long long)length);
    int r = cli_sandbox_get(sandbox, "read", file, offset < 0 ? "&offset=-1" : more, NULL, NULL,
                            &answer, err);
    return r == 0 ? take_text(sandbox->cli->arena, &answer, data, ret_offset, err) : r;
}

static int read_by_master(struct cli_sandbox *sandbox, const char *file, uint64_t offset,
                          struct buf *out, uint64_t *ret_used, uint64_t *ret_size,
                          struct error *err)
{
    AUTO_BUF struct buf data = BUF_INIT;
    uint64_t size = 0, at = 0;
    int r = read_text(sandbox, file, -1, 0, &data, &size, err);
    if (r != 0)
        return r;
    uint64_t left = size > offset ? size - offset : 0;
    uint64_t length = left < PIECE_SIZE ? left : PIECE_SIZE;
    for (unsigned less = 0; length > 0 && less < CHARACTER_MAX; less++) {
        // A character that was cut in two arrives as U+FFFD. Then ask again for one byte less.
        bool is_cut = data.size >= 3 && memcmp(data.data + data.size - 3, "\xef\xbf\xbd", 3) == 0;
        if (less > 0 && (length <= 1 || !is_cut))
            break;
        length -= less > 0;
        r = read_text(sandbox, file, (int64_t)offset, length, &data, &at, err);
        if (r != 0)
            return r;
    }
    if (length > 0)
        buf_append(out, data.data, data.size);
    *ret_used = length;
    *ret_size = size;
    return 0;
}

int cli_sandbox_read(struct cli_sandbox *sandbox, const char *file, uint64_t offset,
                     struct buf *out, uint64_t *ret_next, uint64_t *ret_size, struct error *err)
{
    size_t before = out->size;
    if (!sandbox->is_by_master) {
        struct error direct = {0};
        int r = read_direct(sandbox, file, offset, out, ret_size, &direct);
        if (!goes_by_master(sandbox, r, &direct)) {
            *ret_next = offset + (out->size - before);
            return r < 0 ? error_set(err, r, "%s", direct.text) : 0;
        }
    }
    uint64_t used = 0;
    int r = read_by_master(sandbox, file, offset, out, &used, ret_size, err);
    *ret_next = offset + used;
    if (r < 0)
        sandbox->is_by_master = !sandbox->has_address; // the agent may be back next time
    return r;
}

Mesos__V1__Task *cli_run_make_task(struct cli *cli, const char *framework, const char *id,
                                   const char *agent)
{
    struct arena *arena = cli->arena;
    Mesos__V1__Task *task = WIRE_NEW(arena, Mesos__V1__Task, mesos__v1__task);
    task->task_id = WIRE_NEW(arena, Mesos__V1__TaskID, mesos__v1__task_id);
    task->task_id->value = arena_strdup(arena, id);
    task->agent_id = WIRE_NEW(arena, Mesos__V1__AgentID, mesos__v1__agent_id);
    task->agent_id->value = arena_strdup(arena, agent);
    task->framework_id = WIRE_NEW(arena, Mesos__V1__FrameworkID, mesos__v1__framework_id);
    task->framework_id->value = arena_strdup(arena, framework);
    return task;
}
