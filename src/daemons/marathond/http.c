// SPDX-License-Identifier: Apache-2.0
//
// The HTTP routes of mesos-marathon. Requests about apps, pods and jobs go to the core
// (src/core/marathon/api/routes.c). This file handles the others.

#include <stdlib.h>
#include <string.h>

#include "api/prometheus.h"
#include "base/check.h"
#include "base/codes.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "dashboard/assets.h"
#include "marathon/api/routes.h"
#include "marathond/description.h"
#include "marathond/internal.h"
#include "marathond/metrics.h"
#include "marathond/secret_names.h"
#include "marathond/troubles.h"
#include "model/job_access.h"
#include "model/job_mail.h"
#include "net/launch_ports.h"
#include "net/transport.h"
#include "proto/marathon_job_answers.shape.h"
#include "proto/marathon_requests.shape.h"

#define JSON_TYPE "application/json"
#define TEXT_TYPE "text/plain; charset=utf-8"
#define ABDICATE_NS (500 * NS_PER_MS) // time for the response to be sent

// ---- answers ----

// Returns the value for Access-Control-Allow-Origin, or NULL if the request's origin may not read.
static const char *allowed_origin(const struct marathon_server *server, struct http_request *r)
{
    const char *allowed = server->flags->access_control_allow_origin;
    const char *origin = http_get_header(r, "Origin");
    if (allowed == NULL || origin == NULL || strcmp(allowed, "*") == 0)
        return allowed != NULL && origin != NULL ? "*" : NULL;
    char *list = arena_strdup(http_arena(r), allowed);
    for (char *rest = NULL, *one = strtok_r(list, LIST_SEPARATORS, &rest); one != NULL;
         one = strtok_r(NULL, LIST_SEPARATORS, &rest))
        if (strcmp(one, origin) == 0)
            return origin;
    return NULL;
}

static size_t put_origin(const struct marathon_server *server, struct http_request *r,
                         struct http_header *headers)
{
    const char *origin = allowed_origin(server, r);
    const char *asked = http_get_header(r, "Access-Control-Request-Headers");
    size_t count = 0;
    if (server->flags->access_control_allow_origin != NULL)
        headers[count++] = (struct http_header){"Vary", "Origin"};
    if (origin == NULL)
        return count;
    headers[count++] = (struct http_header){"Access-Control-Allow-Origin", origin};
    headers[count++] = (struct http_header){"Access-Control-Allow-Methods", "GET, HEAD, OPTIONS"};
    headers[count++] = (struct http_header){"Access-Control-Max-Age", "86400"};
    if (asked != NULL)
        headers[count++] = (struct http_header){"Access-Control-Allow-Headers", asked};
    return count;
}

size_t http_put_headers(struct marathon_server *server, struct http_request *r,
                        struct http_header headers[HTTP_OWN_HEADERS_MAX])
{
    char address[HOST_SIZE + 8];
    size_t count = 0;
    headers[count++] = (struct http_header){"Cache-Control", "no-cache, no-store, must-revalidate"};
    headers[count++] = (struct http_header){"Pragma", "no-cache"};
    headers[count++] = (struct http_header){"Expires", "0"};
    headers[count++] = (struct http_header){"X-Frame-Options", "DENY"};
    headers[count++] = (struct http_header){"X-XSS-Protection", "1; mode=block"};
    count += put_origin(server, r, headers + count);
    if (server_leader(server, address, sizeof(address)))
        headers[count++] = (struct http_header){
            "X-Marathon-Leader",
            arena_printf(http_arena(r), "%s://%s", server_scheme_for(server, r), address)};
    return count;
}

void http_audit(struct marathon_server *server, struct http_request *r, int status,
                const char *object)
{
    api_audit_response(r, status, object,
                       ranks_is_of_job(server, r) ? http_get_header(r, JOB_HEADER) : NULL);
}

static void respond(struct marathon_server *server, struct http_request *r, int status,
                    const char *type, struct buf *body)
{
    struct http_header headers[HTTP_OWN_HEADERS_MAX];
    size_t count = http_put_headers(server, r, headers);
    http_audit(server, r, status, NULL);
    http_respond_buf(r, status, body->size > 0 ? type : NULL, body, headers, count);
}

void http_respond_error(struct marathon_server *server, struct http_request *r, int status,
                        const char *message)
{
    struct marathon_answer answer = {0};
    marathon_answer_error(&answer, status, "%s", message);
    respond(server, r, status, JSON_TYPE, &answer.body);
    marathon_answer_free(&answer);
}

static void free_answer(struct held_answer *held)
{
    marathon_answer_free(&held->answer);
    mem_free(held);
}

void http_send_answer(struct marathon_server *server, struct held_answer *held)
{
    struct marathon_answer *answer = &held->answer;
    struct http_header headers[HTTP_OWN_HEADERS_MAX];
    size_t count = http_put_headers(server, held->request, headers);
    if (answer->deployment[0] != '\0')
        headers[count++] = (struct http_header){"Marathon-Deployment-Id", answer->deployment};
    if (answer->location != NULL)
        headers[count++] = (struct http_header){"Location", answer->location};
    if (answer->warning != NULL)
        headers[count++] = (struct http_header){"Warning", answer->warning};
    if (answer->warning_codes != NULL)
        headers[count++] = (struct http_header){CODE_WARNINGS_HEADER, answer->warning_codes};
    if (answer->code != CODE_NONE && answer->status >= 400)
        headers[count++] = (struct http_header){CODE_HEADER, code_name(answer->code)};
    if (answer->allow != NULL)
        headers[count++] = (struct http_header){"Allow", answer->allow};
    CHECK(count <= HTTP_OWN_HEADERS_MAX);
    if (answer->run != 0)
        marathon_confirm_run(server->core, answer->run, true, env_now(server->env));
    const char *type = answer->is_text ? TEXT_TYPE : JSON_TYPE;
    bool has_type = answer->body.size > 0 || (answer->is_text && answer->status == 200);
    http_audit(server, held->request, answer->status,
               answer->location != NULL ? answer->location : answer->changed.data);
    http_respond_buf(held->request, answer->status, has_type ? type : NULL, &answer->body, headers,
                     count);
    free_answer(held);
}

void http_drop_answer(struct held_answer *held)
{
    api_audit_response(held->request, 503, NULL, NULL);
    http_respond_text(held->request, 503,
                      "This service is ending; whether the change was kept is "
                      "not known\n");
    free_answer(held);
}

void http_put_off_answer(struct marathon_server *server, struct held_answer *held)
{
    const char *text = "mesos-marathon cannot write its state, and its log says why. This change "
                       "is made when it can, unless it is started anew before";
    if (held->repeated_run != 0) // it may have been confirmed, or be cancelled yet
        text = arena_printf(
            http_arena(held->request),
            "mesos-marathon cannot write its state, and its log says why. This request came "
            "before, and made job %llu. Look at that job before you start another",
            (unsigned long long)held->repeated_run);
    http_respond_error(server, held->request, 503, text);
    free_answer(held);
}

void http_refuse_run(struct marathon_server *server, struct held_answer *held, uint64_t run)
{
    const char *text = arena_printf(
        http_arena(held->request),
        "mesos-marathon cannot write its state, and its log says why. The job is refused. Only if "
        "mesos-marathon restarts before it has stored that too, it may have been kept, as job %llu",
        (unsigned long long)run);
    http_respond_error(server, held->request, 503, text);
    free_answer(held);
}

// ---- requests for the core ----

const char *http_own_path(const struct http_request *r)
{
    const char *path = http_path(r);
    return text_starts_with(path, "/marathon/") ? path + strlen("/marathon") : path;
}

bool http_is_ready(struct marathon_server *server, struct http_request *r)
{
    if (!server->leads)
        forward_request(server, r);
    else if (!server->recovered || server->failed)
        http_respond_error(server, r, 503, "mesos-marathon is starting: its state is being read");
    else if (server->is_displaced)
        http_respond_error(server, r, 503,
                           "Another service has subscribed with this one's framework id. Use that "
                           "one, or stop it and restart this one");
    return server->leads && server->recovered && !server->failed && !server->is_displaced;
}

void http_refuse_more(struct marathon_server *server, struct http_request *r)
{
    http_server_close_unread(server->http);
    http_server_close_unread(server->https);
    http_respond_error(server, r, 503,
                       "Too many answers wait to be read (--max_answers_size): ask again");
}

static bool wants_text(const struct http_request *r)
{
    const char *accept = http_get_header(r, "Accept");
    return accept != NULL && strstr(accept, "text/plain") != NULL &&
           strstr(accept, "json") == NULL && strstr(accept, "*/*") == NULL;
}

// A preview changes nothing, and its answer may be far larger than its request.
static bool is_preview(struct http_request *r, const char *query)
{
    static const char *const names[] = {"plan", "dryRun"};
    for (size_t i = 0; query != NULL && i < ARRAY_COUNT(names); i++) {
        size_t at = 0;
        const char *value = marathon_query_next(http_arena(r), query + 1, names[i], &at);
        if (value != NULL && text_is_equal_nocase(value, "true"))
            return true;
    }
    return false;
}

// Clients that do not read their responses must not use up all memory.
static bool has_too_many_answers(const struct marathon_server *server)
{
    return transport_queued_by_all() + server->held_size > server->flags->max_answers_size;
}

// The first request has acted, so no answer here may say that nothing was changed.
static void answer_repeat(struct marathon_server *server, struct held_answer *held)
{
    held->is_counted = true;
    if (!server_can_write(server)) {
        http_put_off_answer(server, held);
    } else if (has_too_many_answers(server)) {
        http_refuse_more(server, held->request);
        free_answer(held);
    } else {
        server_answer_later(server, held);
    }
}

void http_serve(void *ctx, struct http_request *r)
{
    struct marathon_server *server = ctx;
    if (!server->leads || !server->recovered || !node_query_hold(server, r))
        http_serve_now(server, r);
}

void http_serve_now(struct marathon_server *server, struct http_request *r)
{
    http_ask_core(server, r, 0, NULL);
}

void http_ask_core(struct marathon_server *server, struct http_request *r, int64_t waited_ns,
                   const struct map *secrets)
{
    const char *query = strchr(http_raw_target(r), '?');
    char peer[TRANSPORT_NAME_SIZE];
    bool is_looking = api_is_get(r) || strcmp(http_method(r), "HEAD") == 0;
    if (strcmp(http_method(r), "OPTIONS") == 0 && allowed_origin(server, r) != NULL) {
        AUTO_BUF struct buf nothing = BUF_INIT;
        respond(server, r, 200, JSON_TYPE, &nothing);
        return;
    }
    if (!http_is_ready(server, r) || !ranks_check_job(server, r)) // the request may have waited
        return;
    if ((is_looking || is_preview(r, query)) && has_too_many_answers(server)) {
        http_refuse_more(server, r);
        return;
    }
    http_peer(r, peer);
    if (strrchr(peer, ':') != NULL)
        *strrchr(peer, ':') = '\0';
    const char *agent = http_get_header(r, "User-Agent");
    struct marathon_request request = {
        .method = http_method(r),
        .path = http_own_path(r),
        .query = query != NULL ? query + 1 : NULL,
        .if_match = http_get_header(r, "If-Match"),
        .client = peer,
        .wants_text = wants_text(r),
        .is_from_python = agent != NULL && text_starts_with(agent, "python-requests/"),
        .confirms_runs = true,
        .waited_ns = waited_ns,
        .secrets = secrets,
    };
    ranks_describe(server, r, &request);
    request.body = http_body(r, &request.size);
    struct held_answer *held = mem_zalloc(sizeof(*held));
    held->request = r;
    held->is_counted = is_preview(r, query);
    if (is_preview(r, query))
        api_tell_call(r, "PREVIEW");
    const char *name = is_looking || is_preview(r, query) ? NULL : repeats_name(r);
    if (name != NULL && repeats_find(server, request.login, name, held)) {
        answer_repeat(server, held);
        return;
    }
    if (!is_looking && !server_can_write(server)) {
        http_respond_error(
            server, r, 503,
            "mesos-marathon cannot write its state, and its log says why. Nothing was changed");
        free_answer(held);
        return;
    }
    marathon_request(server->core, &request, &held->answer, env_now(server->env));
    if (request.job.number != 0 && held->answer.status == 403)
        ranks_note_refused_job(r, held->answer.body.data);
    if (held->answer.secrets_owner != NULL) {
        secret_names_ask(server, r, held->answer.secrets_owner);
        free_answer(held);
        return;
    }
    if (name != NULL)
        repeats_keep(server, request.login, name, &held->answer);
    if (again_later(server, r, &held->answer, waited_ns))
        free_answer(held);
    else if (is_looking)
        server_answer_read(server, held);
    else
        server_answer_later(server, held);
}

// ---- small endpoints ----

void http_send_backup(void *ctx, struct http_request *r)
{
    struct marathon_server *server = ctx;
    if (!api_members_require_leader(server->members, r) || !http_is_ready(server, r))
        return;
    if (transport_queued_by_all() > server->flags->max_answers_size)
        http_refuse_more(server, r);
    else
        api_members_send_backup(server->members, r);
}

static void ping(void *ctx, struct http_request *r)
{
    const char *accept = http_get_header(r, "Accept");
    bool is_json = accept != NULL && strstr(accept, "json") != NULL &&
                   strstr(accept, "*") == NULL && strstr(accept, "text") == NULL;
    AUTO_BUF struct buf body = BUF_INIT;
    buf_puts(&body, is_json ? "\"pong\"" : "pong");
    respond(ctx, r, 200, is_json ? JSON_TYPE : TEXT_TYPE, &body);
}

static void put_text(struct json_writer *w, const char *key, const char *value)
{
    json_key(w, key);
    if (value != NULL)
        json_string(w, value);
    else
        json_null(w);
}

static void put_config(const struct marathon_server *server, struct json_writer *w)
{
    const struct marathon_flags *flags = server->flags;
    AUTO_FREE char *master = mem_strdup(flags->master);
    flags_hide_password(master);
    json_object_open(w);
    put_text(w, "master", master);
    JSON_KEY_I64(w, "failover_timeout", flags->failover_timeout);
    put_text(w, "framework_name", flags->framework_name);
    JSON_KEY_BOOL(w, "ha", flags->zk != NULL || flags->peers != NULL);
    JSON_KEY_BOOL(w, "checkpoint", flags->checkpoint && !flags->disable_checkpoint);
    JSON_KEY_I64(w, "local_port_min", flags->local_port_min);
    JSON_KEY_I64(w, "local_port_max", flags->local_port_max);
    put_text(w, "executor", "//cmd");
    put_text(w, "hostname", server->hostname);
    put_text(w, "webui_url", flags->webui_url);
    put_text(w, "mesos_role", flags->mesos_role);
    put_text(w, "mesos_user", server->user);
    JSON_KEY_I64(w, "task_launch_timeout", flags->task_launch_timeout);
    JSON_KEY_I64(w, "reconciliation_interval", flags->reconciliation_interval);
    JSON_KEY_I64(w, "decline_offer_duration", flags->decline_offer_duration);
    put_text(w, "default_network_name", flags->default_network_name);
    put_text(w, "env_vars_prefix", flags->env_vars_prefix);
    // For any of these, a member of its own would break the Python client.
    json_key(w, "features");
    json_array_open(w);
    json_string(w, "package_contact"); // `mesos package` then fixes no addresses
    if (flags->daemon.membership != NULL)
        json_string(w, "secure_cluster");
    if (flags->mail_program != NULL)
        json_string(w, MAIL_FEATURE);
    AUTO_FREE char *ports = mem_printf(LAUNCH_PORTS_FEATURE "%s", flags->launch_ports);
    json_string(w, ports);
    json_array_close(w);
    json_object_close(w);
}

static void put_port(struct json_writer *w, const char *key, const struct http_server *server)
{
    json_key(w, key);
    if (server != NULL)
        json_i64(w, http_server_port(server));
    else
        json_null(w);
}

static void info(void *ctx, struct http_request *r)
{
    struct marathon_server *server = ctx;
    const struct marathon_flags *flags = server->flags;
    AUTO_BUF struct buf body = BUF_INIT;
    AUTO_FREE char *zk = mem_strdup(flags->zk);
    struct json_writer w;
    char leader[HOST_SIZE + 8];
    if (!server->leads) {
        forward_request(server, r);
        return;
    }
    if (zk != NULL)
        flags_hide_password(zk);
    const char *id = marathon_framework_id(server->core);
    doc_begin(&w, &body);
    put_text(&w, "name", "marathon");
    put_text(&w, "version", MARATHON_VERSION);
    put_text(&w, "buildref", "meseta-" MESETA_VERSION);
    JSON_KEY_BOOL(&w, "elected", server->leads);
    put_text(&w, "leader", server_leader(server, leader, sizeof(leader)) ? leader : NULL);
    put_text(&w, "frameworkId", id[0] != '\0' ? id : NULL);
    JSON_KEY(&w, "marathon_config");
    put_config(server, &w);
    DOC_OPEN_OBJECT(&w, "zookeeper_config");
    put_text(&w, "zk", zk);
    JSON_KEY_I64(&w, "zk_timeout", flags->zk_timeout);
    JSON_KEY_I64(&w, "zk_session_timeout", flags->zk_session_timeout);
    JSON_KEY_I64(&w, "zk_max_versions", flags->zk_max_versions);
    json_object_close(&w);
    DOC_OPEN_OBJECT(&w, "http_config");
    put_port(&w, "http_port", server->http);
    put_port(&w, "https_port", server->https);
    json_object_close(&w);
    json_object_close(&w);
    respond(server, r, 200, JSON_TYPE, &body);
}

static void on_abdicate(struct timer *timer, struct instant now)
{
    (void)now;
    struct marathon_server *server = CONTAINER_OF(timer, struct marathon_server, abdicate);
    log_info("Leadership was given up, as asked for; ending");
    server_resign(server);
}

static void leader(void *ctx, struct http_request *r)
{
    struct marathon_server *server = ctx;
    char address[HOST_SIZE + 8];
    AUTO_BUF struct buf body = BUF_INIT;
    struct json_writer w;
    bool is_delete = strcmp(http_method(r), "DELETE") == 0;
    if (!api_is_get(r) && !is_delete) {
        http_respond_error(server, r, 405, "Method Not Allowed");
        return;
    }
    // Clients that wait for a group's election send their request as soon as a member names itself.
    bool is_starting =
        server->leads && !server->recovered && replica_member(server->replica) != NULL;
    if ((is_starting && !is_delete) || !server_leader(server, address, sizeof(address))) {
        http_respond_error(server, r, 404, "There is no leader");
        return;
    }
    const char *query = strchr(http_raw_target(r), '?');
    if (is_delete && query != NULL && query[1] != '\0') { // Marathon has ?backup= and ?restore=
        http_respond_error(server, r, 400,
                           "This request takes no parameters. For a backup, use `mesos group "
                           "backup --marathon`. Nothing was changed");
        return;
    }
    if (is_delete && !server->leads) {
        forward_request(server, r);
        return;
    }
    doc_begin(&w, &body);
    if (is_delete) {
        JSON_KEY_STRING(&w, "message", "Leadership abdicated");
        server->abdicate.run = on_abdicate;
        env_timer_set(server->env, &server->abdicate, ABDICATE_NS);
    } else {
        JSON_KEY_STRING(&w, "leader", address);
    }
    json_object_close(&w);
    respond(server, r, 200, JSON_TYPE, &body);
}

static void plugins(void *ctx, struct http_request *r)
{
    AUTO_BUF struct buf body = BUF_INIT;
    buf_puts(&body, "{\"plugins\":[]}");
    respond(ctx, r, 200, JSON_TYPE, &body);
}

// Serves the page (web/services.html).
static void front(void *ctx, struct http_request *r)
{
    (void)ctx;
    asset_respond(r, "/services.html");
}

static void asset(void *ctx, struct http_request *r)
{
    (void)ctx;
    asset_respond(r, http_own_path(r));
}

// Redirects from /ui, where Marathon had its page.
static void old_front(void *ctx, struct http_request *r)
{
    static const struct http_header header = {"Location", "/"};
    (void)ctx;
    http_respond(r, 302, NULL, NULL, 0, &header, 1);
}

// ---- the log ----

// Marathon's names of log levels. All levels below "info" count as "debug".
static const char *const level_names[] = {[LOG_LEVEL_DEBUG] = "debug",
                                          [LOG_LEVEL_INFO] = "info",
                                          [LOG_LEVEL_WARNING] = "warn",
                                          [LOG_LEVEL_ERROR] = "error"};

static void on_logging_over(struct timer *timer, struct instant now)
{
    (void)now;
    struct marathon_server *server = CONTAINER_OF(timer, struct marathon_server, logging);
    log_set_level(server->log_level);
}

// Returns false after it has sent an error response.
static bool set_logging(struct marathon_server *server, struct http_request *r)
{
    size_t size;
    const char *body = http_body(r, &size);
    struct json_tree *given;
    struct error err;
    if (json_tree_read(http_arena(r), body, size, &given, &err) != 0) {
        http_respond_error(server, r, 400, err.text);
        return false;
    }
    const char *name = json_tree_text(given, "level");
    int64_t seconds = json_tree_integer(given, "durationSeconds");
    size_t level = 0;
    while (level < ARRAY_COUNT(level_names) && !text_is_equal_nocase(level_names[level], name))
        level++;
    if (level == ARRAY_COUNT(level_names) || seconds < 0) {
        http_respond_error(server, r, 422,
                           "'level' must be debug, info, warn or error, and 'durationSeconds' not "
                           "negative");
        return false;
    }
    if (!timer_is_set(&server->logging))
        server->log_level = log_get_level(); // to restore it later
    env_timer_cancel(server->env, &server->logging);
    server->logging.run = on_logging_over;
    if (seconds > 0)
        env_timer_set(server->env, &server->logging, time_from_s(seconds));
    log_set_level((enum log_level)level);
    return true;
}

static void logging(void *ctx, struct http_request *r)
{
    struct marathon_server *server = ctx;
    AUTO_BUF struct buf body = BUF_INIT;
    struct json_writer w;
    if (!api_is_get(r) && strcmp(http_method(r), "POST") != 0) {
        http_respond_error(server, r, 405, "Method Not Allowed");
        return;
    }
    if (!api_is_get(r) && !set_logging(server, r))
        return;
    doc_begin(&w, &body);
    JSON_KEY_STRING(&w, "ROOT", level_names[log_get_level()]);
    json_object_close(&w);
    respond(server, r, 200, JSON_TYPE, &body);
}

// ---- metrics ----

static void metrics(void *ctx, struct http_request *r)
{
    AUTO_BUF struct buf body = BUF_INIT;
    service_metrics_put_json(ctx, &body);
    respond(ctx, r, 200, JSON_TYPE, &body);
}

static void prometheus(void *ctx, struct http_request *r)
{
    AUTO_BUF struct buf body = BUF_INIT;
    service_metrics_put_prometheus(ctx, &body);
    respond(ctx, r, 200, PROMETHEUS_MEDIA_TYPE, &body);
}

// ---- flags and help ----

static void config(void *ctx, struct http_request *r)
{
    struct marathon_server *server = ctx;
    const struct flag_table *tables;
    size_t count = marathon_flags_tables(&tables);
    AUTO_BUF struct buf body = BUF_INIT, value = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &body);
    for (size_t t = 0; t < count; t++) {
        for (size_t i = 0; i < tables[t].count; i++) {
            buf_clear(&value);
            if (!flag_put_value(&tables[t].rows[i], server->flags, &value))
                continue;
            json_key(&w, tables[t].rows[i].name);
            json_string_n(&w, value.size > 0 ? value.data : "", value.size);
        }
    }
    json_object_close(&w);
    respond(server, r, 200, JSON_TYPE, &body);
}

static void help(void *ctx, struct http_request *r)
{
    const struct marathon_server *server = ctx;
    AUTO_BUF struct buf body = BUF_INIT;
    for (const struct api_route *route = server->routes; route->path != NULL; route++)
        buf_printf(&body, "%-24s %s\n", route->path, route->help);
    for (const struct api_route *route = api_members_routes; route->path != NULL; route++)
        buf_printf(&body, "%-24s Not in Marathon. %s\n", route->path, route->help);
    respond(ctx, r, 200, TEXT_TYPE, &body);
}

// ---- the routes ----

const struct route http_routes[] = {
    {"/", "The page.", FOR_READERS, .serve = front, .methods = "GET,HEAD"},
    {"/assets", "Parts of the page.", FOR_READERS, .serve = asset, .methods = "GET,HEAD"},
    // The service asks in the client's name here and at /shell, so master and agent check whose
    // task it is.
    {"/agent",
     "Not in Marathon. Sandboxes of this service's tasks, for the page: /agent/AGENT/files/browse, "
     "/read and /download, through the master; /agent?task=ID tells a task's agent.",
     FOR_READERS, .serve = sandbox_look, .methods = "GET,HEAD"},
    {"/shell",
     "Not in Marathon. A shell in a task's container, for the page: /shell?task=ID answers with "
     "what it shows, and what is POSTed to /shell/SHELL_ID is typed into it.",
     FOR_OWNERS, .serve = shell_serve, .methods = "POST"},
    {"/page",
     "Not in Marathon. For the page: /page/status, /page/master, /page/usage, /page/largest, "
     "/page/cluster, /page/troubles.",
     FOR_READERS, .serve = page_serve, .methods = "GET"},
    {"/page/secrets", "Not in Marathon. For the page: lists secrets' names, and removes a secret.",
     FOR_OWNERS, .serve = page_serve, .methods = "GET,DELETE"},
    {"/page/sign-out", "Not in Marathon. Lets a browser forget its login.", FOR_ANYBODY,
     .serve = page_sign_out, .methods = "GET"},
    {"/dns-query",
     "Not in Marathon. For standby services, with the key from the election: a DNS query.",
     FOR_ANYBODY, .serve = name_server_serve, .methods = "POST"},
    {"/troubles/own",
     "Not in Marathon. For the leading mesos-marathon: the problems of a standby's machine.",
     FOR_ANYBODY, .serve = service_troubles_serve_own, .methods = "GET"},
    {"/package",
     "Not in Marathon. For a package's tasks, with their token: /package/v2/tasks and "
     "/package/v2/apps/ID/tasks, of their own group. A load balancer's also opens "
     "/package/v2/endpoints and /package/v2/events, and the ingress' /package/v2/ingress.",
     FOR_ANYBODY, .serve = packages_serve, .methods = "GET,POST"},
    {"/mesos_dns/v1/hosts",
     "Not in Marathon. With --dns_port: the addresses of /mesos_dns/v1/hosts/NAME, as DC/OS has "
     "them.",
     FOR_READERS, .serve = name_server_show_hosts, .methods = "GET", .section = "service",
     OPERATIONS({"resolveName", "GET", "/mesos_dns/v1/hosts/{name}",
                 "Lists the addresses of a DNS name. It needs --dns_port.",
                 ANSWER(host_addresses)})},
    {"/members/backup", "Not in Marathon. The state as a file, to be kept as a backup.", FOR_ADMINS,
     .serve = http_send_backup, .methods = "GET"},
    {"/ui", "Leads to the page.", FOR_READERS, .serve = old_front, .methods = "GET,HEAD"},
    {"/config", "The value of each flag.", FOR_ADMINS, .serve = config, .methods = "GET,HEAD",
     .section = "service",
     OPERATIONS({"getFlags", "GET", "/config", "Shows the value of each flag.", ANSWER(settings)})},
    {"/help", "This list.", FOR_READERS, .serve = help, .methods = "GET,HEAD", .section = "service",
     OPERATIONS({"getHelp", "GET", "/help", "Lists the routes.", PLAIN_TEXT})},
    {"/v1/openapi.json", "Not in Marathon. The OpenAPI description of this service.", FOR_READERS,
     .serve = description_serve_api, .methods = "GET,HEAD", .section = "service",
     OPERATIONS({"getDescription", "GET", "/v1/openapi.json", "Sends this description.",
                 ANSWER(any_object)})},
    {"/v1/schemas",
     "Not in Marathon. JSON schemas of definitions, for editors: /v1/schemas/app.json.",
     FOR_READERS, .serve = description_serve_schema, .methods = "GET,HEAD", .section = "service",
     OPERATIONS({"listSchemas", "GET", "/v1/schemas", "Lists the paths of the JSON schemas.",
                 ANSWER(texts)},
                {"getSchema", "GET", "/v1/schemas/{schema}.json",
                 "Sends the JSON schema of a definition, for editors.", ANSWER(any_object)})},
    {"/ping", "pong.", FOR_VIEWERS, .serve = ping, .section = "service",
     OPERATIONS({"ping", "GET", "/ping", "Answers pong.", PLAIN_TEXT})},
    {"/metrics", "Metrics as JSON.", FOR_READERS, .serve = metrics, .methods = "GET,HEAD",
     .section = "service",
     OPERATIONS({"getMetrics", "GET", "/metrics", "Shows the metrics.", ANSWER(metrics)})},
    {"/metrics/prometheus", "The same as text.", FOR_READERS, .serve = prometheus,
     .methods = "GET,HEAD", .section = "service",
     OPERATIONS({"getPrometheusMetrics", "GET", "/metrics/prometheus",
                 "Shows the metrics for Prometheus.", PLAIN_TEXT})},
    {"/logging", "The least that is logged; POST sets it.", FOR_ADMINS, .serve = logging,
     .section = "service",
     OPERATIONS({"getLogLevel", "GET", "/logging", "Shows the least level that is logged, as ROOT.",
                 ANSWER(settings)},
                {"setLogLevel", "POST", "/logging", "Sets the least level that is logged.",
                 ANSWER(settings), .errors = "422",
                 BODY(log_level, "{\"level\":\"debug\",\"durationSeconds\":60}")})},
    // events.c sends outlines of other users' work.
    {"/v2/events", "Server-sent events.", FOR_READERS, .serve = events_subscribe,
     .follows = "/v2/drains", .section = "events",
     OPERATIONS(
         {"followEvents", "GET", "/v2/events",
          "Sends events until the client leaves. It needs the header `Accept: text/event-stream`.",
          .answers = {{200, .type = "text/event-stream"}, {.status = 307}}, .errors = "405",
          QUERY(events_query)})},
    {"/v2/info", "This service and its settings.", FOR_READERS, .serve = info,
     .methods = "GET,HEAD", .section = "service",
     OPERATIONS({"getInfo", "GET", "/v2/info", "Shows the leading mesos-marathon and its settings.",
                 ANSWER(info)})},
    {"/v2/leader", "Who leads; DELETE ends that.", FOR_READERS, .serve = leader,
     .section = "service",
     OPERATIONS(
         {"getLeader", "GET", "/v2/leader", "Names the leading mesos-marathon.", ANSWER(leader)},
         {"abdicate", "DELETE", "/v2/leader", "Ends the leading mesos-marathon.", ANSWER(notice)})},
    {"/v2/plugins", "There are none.", FOR_READERS, .serve = plugins, .methods = "GET,HEAD",
     .section = "service",
     OPERATIONS({"listPlugins", "GET", "/v2/plugins", "Lists no plugins, for Marathon's clients.",
                 ANSWER(plugins)})},
    // A member gets only a part.
    {"/v1/troubles", "Not in Metronome. What is wrong, as this service sees it.", FOR_READERS,
     .serve = service_troubles_serve, .methods = "GET,HEAD", .follows = "/v1/runs",
     .section = "service",
     OPERATIONS({"listTroubles", "GET", "/v1/troubles",
                 "Tells what is wrong, as this service sees it.", ANSWER(troubles),
                 QUERY(troubles_query)})},
    {"/leader", "Who leads.", FOR_READERS, .serve = leader, .methods = "GET,HEAD",
     .follows = "/scheduler", .same_as = "/v2/leader"},
    {"/v2/eventSubscriptions", "URLs that events are POSTed to.", FOR_ADMINS,
     .serve = callbacks_serve},
    {"/members", .access = FOR_READERS}, // api/members.c serves it
    {0},
};

static size_t count_routes(const struct route *routes)
{
    size_t count = 0;
    while (routes[count].path != NULL)
        count++;
    return count;
}

static void add_route(struct api_route **next, const struct route *route)
{
    bool is_open = route->serve != NULL && route->access == FOR_ANYBODY;
    if (route->help != NULL)
        *(*next)++ = (struct api_route){.path = route->path,
                                        .action = is_open ? ACTION_ANYBODY : ACTION_ANY_PRINCIPAL,
                                        .methods = route->methods,
                                        .handler = route->serve != NULL ? route->serve : http_serve,
                                        .help = route->help};
}

void http_add_routes(struct marathon_server *server)
{
    size_t count = count_routes(http_routes) + count_routes(marathon_routes);
    struct api_route *next = server->routes = mem_zalloc((count + 1) * sizeof(*next));
    const struct route *core = marathon_routes;
    for (const struct route *own = http_routes; own->path != NULL; own++) {
        while (own->follows != NULL && core <= routes_find(own->follows))
            add_route(&next, core++);
        add_route(&next, own);
    }
    while (core->path != NULL)
        add_route(&next, core++);
    api_router_add(server->router, server->routes, server);
}
