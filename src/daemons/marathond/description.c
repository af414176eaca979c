// SPDX-License-Identifier: Apache-2.0
//
// Each route of http.c has operations here or in the core, or is left out on purpose.
// tests/system/test_openapi.py fails at any other.

#include "marathond/description.h"

#include <errno.h>

#include "marathon/openapi.h"
#include "marathon/schema.h"
#include "marathond/internal.h"
#include "net/transport.h"
#include "proto/marathon_job_answers.shape.h"
#include "proto/marathon_requests.shape.h"

#define SCHEMAS_PATH "/v1/schemas"
#define LEFT_OUT                                                                                   \
    "These routes are for the service's own page, members and packages, and are not described: "   \
    "/ /assets /ui /page /page/sign-out /agent /shell /dns-query /package /members /members/add "  \
    "/members/remove /members/replace /members/recover /members/link /members/backup "             \
    "/troubles/own"

static const struct operation operations[] = {
    {.name = "events"},
    {"followEvents", "GET", "/v2/events",
     "Sends events until the client leaves. It needs the header `Accept: text/event-stream`.",
     .answers = {{200, .type = "text/event-stream"}, {.status = 307}}, .errors = "405",
     .query = &shape_events_query},

    {.name = "service"},
    {"ping", "GET", "/ping", "Answers pong.", .answers = {{200, .type = "text/plain"}}},
    {"getInfo", "GET", "/v2/info", "Shows the leading service and its settings.",
     .answers = {{200, .shape = &shape_info}}},
    {"listTroubles", "GET", "/v1/troubles", "Tells what is wrong, as this service sees it.",
     .answers = {{200, .shape = &shape_troubles}}, .query = &shape_troubles_query},
    {"getLeader", "GET", "/v2/leader", "Names the leading service.",
     .answers = {{200, .shape = &shape_leader}}},
    {"abdicate", "DELETE", "/v2/leader", "Ends the leading service.",
     .answers = {{200, .shape = &shape_notice}}},
    {"listPlugins", "GET", "/v2/plugins", "Lists no plugins, for Marathon's clients.",
     .answers = {{200, .shape = &shape_plugins}}},
    {"getFlags", "GET", "/config", "Shows the value of each flag.",
     .answers = {{200, .shape = &shape_settings}}},
    {"getHelp", "GET", "/help", "Lists the routes.", .answers = {{200, .type = "text/plain"}}},
    {"getMetrics", "GET", "/metrics", "Shows the metrics.",
     .answers = {{200, .shape = &shape_metrics}}},
    {"getPrometheusMetrics", "GET", "/metrics/prometheus", "Shows the metrics for Prometheus.",
     .answers = {{200, .type = "text/plain"}}},
    {"getLogLevel", "GET", "/logging", "Shows the least level that is logged, as ROOT.",
     .answers = {{200, .shape = &shape_settings}}},
    {"setLogLevel", "POST", "/logging", "Sets the least level that is logged.",
     .answers = {{200, .shape = &shape_settings}}, .errors = "422", .body = &shape_log_level,
     .example = "{\"level\":\"debug\",\"durationSeconds\":60}"},
    {"resolveName", "GET", "/mesos_dns/v1/hosts/{name}",
     "Lists the addresses of a DNS name. It needs --dns_port.",
     .answers = {{200, .shape = &shape_host_addresses}}},
    {"getDescription", "GET", "/v1/openapi.json", "Sends this description.",
     .answers = {{200, .shape = &shape_any_object}}},
    {"listSchemas", "GET", SCHEMAS_PATH, "Lists the paths of the JSON schemas.",
     .answers = {{200, .shape = &shape_texts}}},
    {"getSchema", "GET", SCHEMAS_PATH "/{schema}.json",
     "Sends the JSON schema of a definition, for editors.",
     .answers = {{200, .shape = &shape_any_object}}},
    {0},
};

int description_write(const char *name, struct buf *out, struct error *err)
{
    static const struct openapi_parts parts = {
        .version = MESETA_VERSION, .more = operations, .left_out = LEFT_OUT};
    if (strcmp(name, "openapi") == 0) {
        openapi_write(&parts, out);
        return 0;
    }
    if (schema_write(name, out))
        return 0;
    AUTO_BUF struct buf names = BUF_INIT;
    for (size_t n = 0; schema_name(n) != NULL; n++)
        buf_printf(&names, ", %s", schema_name(n));
    return error_set(err, -ENOENT, "There is no schema '%.100s'. These exist: openapi%s", name,
                     names.data);
}

static void send_json(struct marathon_server *server, struct http_request *r, struct buf *body)
{
    struct http_header headers[HTTP_OWN_HEADERS_MAX];
    size_t count = http_put_headers(server, r, headers);
    http_respond_buf(r, 200, "application/json", body, headers, count);
}

static void send_document(struct marathon_server *server, struct http_request *r, const char *name)
{
    AUTO_BUF struct buf body = BUF_INIT;
    struct error err;
    if (transport_queued_by_all() > server->flags->max_answers_size)
        http_refuse_more(server, r);
    else if (description_write(name, &body, &err) < 0)
        http_respond_error(server, r, 404, err.text);
    else
        send_json(server, r, &body);
}

void description_serve_api(void *ctx, struct http_request *r)
{
    send_document(ctx, r, "openapi");
}

static void list_schemas(struct marathon_server *server, struct http_request *r)
{
    AUTO_BUF struct buf body = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &body);
    json_array_open(&w);
    for (size_t n = 0; schema_name(n) != NULL; n++)
        json_string(&w, arena_printf(http_arena(r), SCHEMAS_PATH "/%s.json", schema_name(n)));
    json_array_close(&w);
    send_json(server, r, &body);
}

void description_serve_schema(void *ctx, struct http_request *r)
{
    const char *rest = http_own_path(r) + strlen(SCHEMAS_PATH);
    char *name = arena_strdup(http_arena(r), rest + (rest[0] == '/'));
    if (name[0] == '\0') {
        list_schemas(ctx, r);
        return;
    }
    if (text_ends_with(name, ".json"))
        name[strlen(name) - strlen(".json")] = '\0';
    send_document(ctx, r, name);
}
