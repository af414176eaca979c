// SPDX-License-Identifier: Apache-2.0
//
// Each route of http.c has operations in its row, or is named in LEFT_OUT.
// tests/system/openapi/test_openapi.py fails at any other.

#include "marathond/description.h"

#include <errno.h>

#include "marathon/api/openapi.h"
#include "marathon/api/schema.h"
#include "marathond/internal.h"
#include "net/transport.h"

#define SCHEMAS_PATH "/v1/schemas"
#define LEFT_OUT                                                                                   \
    "These routes are for mesos-marathon's own page, members and packages, and are not "           \
    "described: / /assets /ui /page /page/sign-out /agent /shell /dns-query /package /members "    \
    "/members/add /members/remove /members/replace /members/recover /members/link "                \
    "/members/backup /troubles/own /page/secrets"

int description_write(const char *name, struct buf *out, struct error *err)
{
    static const struct openapi_parts parts = {
        .version = MESETA_VERSION, .more = http_routes, .left_out = LEFT_OUT};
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
