// SPDX-License-Identifier: Apache-2.0
//
// Opens a shell in a task's container for the page, which cannot call agents itself:
//
//   POST /shell?task=TASK   streams the terminal's output. The header Shell-Id names the shell,
//                           which ends when this connection closes
//   POST /shell/SHELL_ID    the body is typed into it
//
// The service asks the master for the task's agent and container, and then asks that agent for a
// session (LAUNCH_NESTED_CONTAINER_SESSION). It sends no credentials to the agent, which could be
// anybody's. So an agent that requires a login refuses the shell. In a secure cluster the service
// names its client instead, and the agent checks whose task it is.

#include <string.h>

#include "base/base64.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/uuid.h"
#include "marathond/internal.h"
#include "net/http_client.h"
#include "wire/recordio.h"

#define SHELL_MAGIC UINT32_C(0x5348454c)
#define JSON "application/json"
#define RECORDS "application/recordio"
// The page's terminal only shows lines, hence TERM=dumb.
#define COMMAND                                                                                    \
    "export TERM=dumb PROMPT_DIRTRIM=1; if command -v bash >/dev/null 2>&1; then exec bash "       \
    "--noediting -i; fi; "                                                                         \
    "exec sh -i"

// Calls to the agent. Their arguments need no escapes: ids, numbers, base64, or JSON.
#define CONTAINER_ID "\"container_id\":{\"value\":\"%s\",\"parent\":%s}"
#define LAUNCH_SESSION                                                                             \
    "{\"type\":\"LAUNCH_NESTED_CONTAINER_SESSION\",\"launch_nested_container_session\":"           \
    "{" CONTAINER_ID ",\"command\":{\"shell\":true,\"value\":\"" COMMAND "\"},"                    \
    "\"container\":{\"type\":\"MESOS\",\"tty_info\":{\"window_size\":{\"rows\":%d,\"columns\":%d}" \
    "}}}}"
#define ATTACH_INPUT(body)                                                                         \
    "{\"type\":\"ATTACH_CONTAINER_INPUT\",\"attach_container_input\":{" body "}}"
#define INPUT_TARGET ATTACH_INPUT("\"type\":\"CONTAINER_ID\"," CONTAINER_ID)
#define INPUT_DATA                                                                                 \
    ATTACH_INPUT("\"type\":\"PROCESS_IO\",\"process_io\":{\"type\":\"DATA\","                      \
                 "\"data\":{\"type\":\"STDIN\",\"data\":\"%s\"}}")

enum {
    SHELL_COUNT_MAX = 50,
    BODY_SIZE_MAX = 4 * 1024 * 1024, // of a buffered response
    RECORD_SIZE_MAX = 1024 * 1024,
    QUEUE_SIZE = 256 * 1024, // above this backlog for the browser, the shell is paused
    TYPED_SIZE_MAX = 64 * 1024,
    TYPED_COUNT_MAX = 100, // input requests that the agent has not answered
};

struct shell {
    uint32_t magic;
    bool is_paused;
    struct list link;
    struct marathon_server *server;
    char id[UUID_TEXT_SIZE];
    int64_t rows, columns;
    char *client_name;            // for API_FOR_HEADER; NULL: none is sent
    struct http_client *client;   // to the master, then to the agent
    struct http_client *typist;   // sends input to the agent
    unsigned typed_count;         // its requests in flight
    struct http_request *request; // until it is answered
    struct http_stream *stream;   // from then on
    void (*next)(struct shell *s, const struct json_tree *answer);
    int status;
    struct buf body;
    char *container; // the task's ContainerID, as JSON
    struct address agent;
    struct recordio_reader records;
    struct arena *arena; // of one record
};

static void shell_free(struct shell *s)
{
    CHECK(s->magic == SHELL_MAGIC);
    list_remove(&s->link);
    http_client_free(s->client);
    http_client_free(s->typist);
    buf_free(&s->body);
    recordio_reader_free(&s->records);
    arena_free(s->arena);
    mem_free(s->container);
    s->magic = 0;
    mem_free(s->client_name);
    mem_free(s);
}

// Frees the shell.
static void fail(struct shell *s, int status, const char *text)
{
    if (s->stream != NULL)
        http_stream_close(s->stream);
    else
        http_respond_error(s->server, s->request, status, text);
    shell_free(s);
}

// ---- requests to the master ----

static void on_head(void *ctx, struct http_call *, int status)
{
    CHECK_CAST(shell, SHELL_MAGIC, ctx)->status = status;
}

static void on_data(void *ctx, struct http_call *, const void *data, size_t size)
{
    buf_append(&CHECK_CAST(shell, SHELL_MAGIC, ctx)->body, data, size);
}

static void on_end(void *ctx, struct http_call *, const struct error *err)
{
    struct shell *s = CHECK_CAST(shell, SHELL_MAGIC, ctx);
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *answer;
    if (err != NULL || s->status != 200 || s->body.overflow ||
        json_tree_read(arena, s->body.data, s->body.size, &answer, NULL) < 0)
        fail(s, 502, "The master does not tell where the task runs");
    else
        s->next(s, answer);
}

static void ask_master(struct shell *s, const char *target,
                       void (*next)(struct shell *s, const struct json_tree *answer))
{
    static const struct http_call_callbacks callbacks = {on_head, on_data, on_end};
    struct arena *arena = http_arena(s->request);
    struct http_header headers[2] = {{"Accept", JSON}};
    const char *login = sandbox_login(s->server, arena);
    struct http_call_options options = {
        .method = "GET", .target = target, .headers = headers, .header_count = 1};
    if (s->client_name != NULL)
        headers[options.header_count++] = (struct http_header){API_FOR_HEADER, s->client_name};
    else if (login != NULL)
        headers[options.header_count++] = (struct http_header){"Authorization", login};
    buf_clear(&s->body);
    s->next = next;
    http_client_send(s->client, &options, &callbacks, s);
}

// ---- output ----

static int on_record(void *ctx, const void *record, size_t size)
{
    struct shell *s = CHECK_CAST(shell, SHELL_MAGIC, ctx);
    struct json_tree *io;
    struct error err;
    int r = json_tree_read(s->arena, record, size, &io, &err);
    if (r == 0) {
        const char *text = json_tree_text(json_tree_get(io, "data"), "data");
        size_t length = strlen(text);
        char *data = arena_alloc(s->arena, length / 4 * 3 + 3);
        ssize_t count = base64_decode(text, length, data);
        if (count > 0)
            http_stream_send(s->stream, data, (size_t)count);
    }
    arena_reset(s->arena);
    return r;
}

static void on_close(void *ctx, struct http_stream *)
{
    shell_free(CHECK_CAST(shell, SHELL_MAGIC, ctx));
}

static void on_drained(void *ctx, struct http_stream *)
{
    struct shell *s = CHECK_CAST(shell, SHELL_MAGIC, ctx);
    if (s->is_paused)
        http_client_pause(s->client, false);
    s->is_paused = false;
}

static void on_session_head(void *ctx, struct http_call *, int status)
{
    struct shell *s = CHECK_CAST(shell, SHELL_MAGIC, ctx);
    s->status = status;
    if (status != 200)
        return;
    const struct http_header headers[] = {
        {"Cache-Control", "no-store"}, {"X-Content-Type-Options", "nosniff"}, {"Shell-Id", s->id}};
    http_audit(s->server, s->request, status, http_query(s->request, "task"));
    s->stream = http_respond_stream(TAKE_PTR(s->request), "application/octet-stream", headers,
                                    ARRAY_COUNT(headers), on_close, s);
    http_stream_on_drained(s->stream, on_drained);
}

static void on_session_data(void *ctx, struct http_call *, const void *data, size_t size)
{
    struct shell *s = CHECK_CAST(shell, SHELL_MAGIC, ctx);
    struct error err;
    if (s->stream == NULL) {
        buf_append(&s->body, data, size);
    } else if (recordio_feed(&s->records, data, size, on_record, s, &err) < 0) {
        fail(s, 502, err.text);
    } else if (!s->is_paused && http_stream_queued(s->stream) > QUEUE_SIZE) {
        s->is_paused = true;
        http_client_pause(s->client, true);
    }
}

static void on_session_end(void *ctx, struct http_call *, const struct error *err)
{
    struct shell *s = CHECK_CAST(shell, SHELL_MAGIC, ctx);
    if (s->stream != NULL || err != NULL) {
        fail(s, 502, err != NULL ? err->text : "");
        return;
    }
    AUTO_FREE char *text =
        s->status == 401
            ? mem_strdup("The agent asks for a login, which this service has none for: use 'mesos "
                         "task exec'")
            : mem_printf("The agent refuses a shell (%d): %.*s", s->status,
                         (int)(s->body.size < 1000 ? s->body.size : 1000),
                         s->body.size > 0 ? s->body.data : "");
    bool is_forbidden = s->status == 401 || (s->status == 403 && s->client_name != NULL);
    fail(s, is_forbidden ? 403 : 502, text);
}

// ---- finding the task's agent ----

static void take_agent(struct shell *s, const struct json_tree *answer)
{
    static const struct http_call_callbacks callbacks = {on_session_head, on_session_data,
                                                         on_session_end};
    const struct http_header headers[] = {{"Content-Type", JSON},
                                          {"Accept", RECORDS},
                                          {"Message-Accept", JSON},
                                          {API_FOR_HEADER, s->client_name}};
    const struct json_tree *agent = json_tree_get(answer, "slaves")->first;
    const char *at = agent != NULL ? strchr(json_tree_text(agent, "pid"), '@') : NULL;
    AUTO_BUF struct buf call = BUF_INIT;
    struct error err;
    if (at == NULL || address_parse(at + 1, ADDRESS_PORT_AGENT, &s->agent, &err) < 0) {
        fail(s, 502, "The agent of this task is away");
        return;
    }
    buf_printf(&call, LAUNCH_SESSION, s->id, s->container, (int)s->rows, (int)s->columns);
    struct http_call_options options = {
        .method = "POST",
        .target = "/api/v1",
        .headers = headers,
        .header_count = ARRAY_COUNT(headers) - (s->client_name == NULL),
        .body = call.data,
        .body_size = call.size,
    };
    buf_clear(&s->body);
    http_client_free(s->client);
    s->client = http_client_new(s->server->env, s->agent.host, s->agent.port);
    http_client_expect_agent(s->client, NULL);
    http_client_send(s->client, &options, &callbacks, s);
}

static void take_task(struct shell *s, const struct json_tree *answer)
{
    const struct json_tree *task = json_tree_get(answer, "tasks")->first, *container = NULL;
    AUTO_BUF struct buf target = BUF_INIT;
    if (task != NULL) {
        JSON_TREE_FOREACH (json_tree_get(task, "statuses"), one) {
            const struct json_tree *id =
                json_tree_get(json_tree_get(one, "container_status"), "container_id");
            container = id->type == JSON_TREE_OBJECT ? id : container;
        }
    }
    if (container == NULL) {
        fail(s, 404, "This task does not run");
        return;
    }
    s->container = doc_print(container);
    buf_puts(&target, "/slaves?slave_id=");
    text_percent_encode(&target, json_tree_text(task, "slave_id"));
    ask_master(s, target.data, take_agent);
}

static void on_abort(void *ctx, struct http_request *)
{
    shell_free(CHECK_CAST(shell, SHELL_MAGIC, ctx));
}

static int64_t read_size(const struct http_request *r, const char *name, int64_t fallback)
{
    const char *text = http_query(r, name);
    int64_t size;
    bool is_good = text != NULL && text_parse_i64(text, &size, NULL) == 0 && size > 0;
    return is_good && size < 1000 ? size : fallback;
}

static void open_shell(struct marathon_server *server, struct http_request *r)
{
    const char *task = http_query(r, "task");
    struct address master;
    size_t count = 0;
    LIST_FOREACH (&server->shells, struct shell, link, one)
        count += one->magic == SHELL_MAGIC;
    if (task == NULL) {
        http_respond_error(server, r, 422, "Say which task: /shell?task=ID");
        return;
    }
    if (server->scheduler == NULL || !scheduler_master(server->scheduler, &master) ||
        count >= SHELL_COUNT_MAX) {
        http_respond_error(server, r, 503,
                           count >= SHELL_COUNT_MAX ? "Too many shells are open"
                                                    : "This service is not connected to a master");
        return;
    }
    struct shell *s = mem_zalloc(sizeof(*s));
    struct uuid uuid;
    env_random(uuid.bytes, sizeof(uuid.bytes));
    uuid_text(&uuid, s->id);
    s->magic = SHELL_MAGIC;
    s->server = server;
    s->request = r;
    s->client_name = mem_strdup(api_speak_for(r));
    s->rows = read_size(r, "rows", 24);
    s->columns = read_size(r, "columns", 80);
    s->arena = arena_new(0, 0);
    buf_init(&s->body, BODY_SIZE_MAX);
    recordio_reader_init(&s->records, RECORD_SIZE_MAX);
    list_append(&server->shells, &s->link);
    http_on_abort(r, on_abort, s);
    s->client = http_client_new(server->env, master.host, master.port);
    ask_master(s, sandbox_task_target(server, r), take_task);
}

// ---- input ----

static void on_typed_head(void *ctx, struct http_call *, int status)
{
    struct shell *s = CHECK_CAST(shell, SHELL_MAGIC, ctx);
    static const char text[] = "\r\n[the agent did not take that]\r\n";
    if (status != 200)
        http_stream_send(s->stream, text, sizeof(text) - 1);
}

static void on_typed_data(void *, struct http_call *, const void *data, size_t size)
{
    (void)data;
    (void)size;
}

static void on_typed_end(void *ctx, struct http_call *, const struct error *err)
{
    (void)err; // an error ends the session, too
    CHECK_CAST(shell, SHELL_MAGIC, ctx)->typed_count--;
}

static void type(struct shell *s, struct http_request *r)
{
    static const struct http_call_callbacks callbacks = {on_typed_head, on_typed_data,
                                                         on_typed_end};
    static const struct http_header headers[] = {
        {"Content-Type", RECORDS}, {"Message-Content-Type", JSON}, {"Accept", JSON}};
    AUTO_BUF struct buf records = BUF_INIT;
    size_t size;
    const void *data = http_body(r, &size);
    if (size > TYPED_SIZE_MAX || s->typed_count >= TYPED_COUNT_MAX) {
        http_respond_error(s->server, r, 413, "That is too much at a time");
        return;
    }
    if (size > 0) {
        AUTO_BUF struct buf base64 = BUF_INIT;
        base64_encode(data, size, &base64);
        AUTO_FREE char *target = mem_printf(INPUT_TARGET, s->id, s->container);
        AUTO_FREE char *input = mem_printf(INPUT_DATA, base64.data);
        recordio_put(&records, target, strlen(target));
        recordio_put(&records, input, strlen(input));
        struct http_call_options options = {
            .method = "POST",
            .target = "/api/v1",
            .headers = headers,
            .header_count = ARRAY_COUNT(headers),
            .body = records.data,
            .body_size = records.size,
        };
        if (s->typist == NULL) {
            s->typist = http_client_new(s->server->env, s->agent.host, s->agent.port);
            http_client_expect_agent(s->typist, NULL);
        }
        s->typed_count++;
        http_client_send(s->typist, &options, &callbacks, s);
    }
    http_respond_status(r, 204);
}

void shell_serve(void *ctx, struct http_request *r)
{
    struct marathon_server *server = ctx;
    const char *id = strstr(http_path(r), "/shell/");
    if (!server->leads || !server->recovered) {
        http_respond_error(server, r, 503, "Ask the leading mesos-marathon");
        return;
    }
    if (id == NULL) {
        open_shell(server, r);
        return;
    }
    LIST_FOREACH (&server->shells, struct shell, link, s) {
        bool is_own = s->client_name == NULL || text_is_equal(s->client_name, api_speak_for(r));
        if (s->stream != NULL && is_own && strcmp(s->id, id + strlen("/shell/")) == 0) {
            type(s, r);
            return;
        }
    }
    http_respond_error(server, r, 404, "This shell has ended");
}
