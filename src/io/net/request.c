// SPDX-License-Identifier: Apache-2.0
//
// Accessors of a request, for handlers.

#include <string.h>
#include <strings.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "net/http_internal.h"

enum { ARENA_CHUNK_SIZE = 2048 };

const char *http_method(const struct http_request *r)
{
    return r->head.data;
}

const char *http_path(const struct http_request *r)
{
    return r->path;
}

const char *http_raw_target(const struct http_request *r)
{
    return r->head.data + r->target_at;
}

void http_tell_step(const struct http_request *r, const char *detail)
{
    env_step_detail(r->env, detail);
}

struct arena *http_arena(struct http_request *r)
{
    if (r->arena == NULL)
        r->arena = arena_new(ARENA_CHUNK_SIZE, 0);
    return r->arena;
}

const char *http_get_header(const struct http_request *r, const char *name)
{
    size_t name_size = strlen(name);
    const char *at = r->head.data + r->headers_at, *found = NULL;
    for (uint32_t i = 0; i < r->header_count; i++) {
        size_t size = strlen(at);
        const char *value = at + size + 1;
        if (size == name_size && strncasecmp(at, name, size) == 0)
            found = value;
        at = value + strlen(value) + 1;
    }
    return found;
}

const char *http_get_common_header(struct http_request *r, enum http_common_header header)
{
    static const char *const names[HTTP_COMMON_COUNT] = {
        [HTTP_CONTENT_TYPE] = "Content-Type",
        [HTTP_MESOS_STREAM_ID] = "Mesos-Stream-Id",
    };
    uint32_t *at = &r->common_at[header];
    if (*at == 0) {
        const char *value = http_get_header(r, names[header]);
        *at = value != NULL ? (uint32_t)(value - r->head.data) : 1;
    }
    return *at > 1 ? r->head.data + *at : NULL;
}

struct http_memo *http_memo(struct http_request *r)
{
    return &r->memo;
}

void http_guard(struct http_request *r, bool is_guarded)
{
    r->is_guarded = is_guarded;
}

const void *http_body(const struct http_request *r, size_t *ret_size)
{
    if (ret_size != NULL)
        *ret_size = r->body.size;
    return r->body.data != NULL ? r->body.data : "";
}

// Finds `name` in "a=1&b=2" and returns its decoded value from the request's arena; "" when it has
// none; NULL when it is absent or badly escaped.
static const char *find_field(struct http_request *r, const char *fields, size_t size,
                              const char *name)
{
    const char *end = fields + size;
    while (fields < end) {
        const char *stop = memchr(fields, '&', (size_t)(end - fields));
        if (stop == NULL)
            stop = end;
        const char *equals = memchr(fields, '=', (size_t)(stop - fields));
        const char *key_end = equals != NULL ? equals : stop;
        char *key AUTO_FREE = NULL;
        if (text_percent_decode(fields, (size_t)(key_end - fields), true, &key) == 0 &&
            strcmp(key, name) == 0) {
            const char *value = equals != NULL ? equals + 1 : stop;
            char *text AUTO_FREE = NULL;
            if (text_percent_decode(value, (size_t)(stop - value), true, &text) < 0)
                return NULL;
            return arena_strdup(http_arena(r), text);
        }
        fields = stop + 1;
    }
    return NULL;
}

const char *http_query(const struct http_request *r, const char *name)
{
    if (r->query == NULL)
        return NULL;
    // The cast is safe: the arena only holds decoded values, and the request doesn't change.
    return find_field((struct http_request *)(uintptr_t)r, r->query, strcspn(r->query, "#"), name);
}

const char *http_form(struct http_request *r, const char *name)
{
    size_t size;
    const char *body = http_body(r, &size);
    // A form posted from a file may have a byte order mark and a trailing newline.
    if (size >= 3 && memcmp(body, "\xef\xbb\xbf", 3) == 0) {
        body += 3;
        size -= 3;
    }
    while (size > 0 && (body[size - 1] == '\n' || body[size - 1] == '\r'))
        size--;
    return find_field(r, body, size, name);
}

void http_add_answer_header(struct http_request *r, const char *name, const char *value)
{
    for (size_t i = 0; i < r->answer_header_count; i++) {
        struct http_header *header = &r->answer_headers[i];
        // The client decides how many warnings there are, so they share one header.
        if (strcmp(name, "Warning") == 0 && strcmp(header->name, name) == 0) {
            header->value = arena_printf(http_arena(r), "%s, %s", header->value, value);
            return;
        }
        if (strcmp(header->name, name) == 0 && strcmp(header->value, value) == 0)
            return; // a request that has waited is routed again
    }
    CHECK(r->answer_header_count < HTTP_ANSWER_HEADERS_MAX);
    r->answer_headers[r->answer_header_count++] = (struct http_header){name, value};
}

void http_peer(const struct http_request *r, char ret_name[TRANSPORT_NAME_SIZE])
{
    ret_name[0] = '\0';
    if (r->conn != NULL)
        transport_peer(conn_transport(r->conn), ret_name);
}

void http_local_ip(const struct http_request *r, char ret_ip[TRANSPORT_NAME_SIZE])
{
    ret_ip[0] = '\0';
    if (r->conn != NULL)
        transport_local_ip(conn_transport(r->conn), ret_ip);
}

void http_keep_open(struct http_request *r)
{
    if (r->conn != NULL)
        conn_keep_open(r->conn);
}

void http_hang_up(struct http_request *r)
{
    CHECK(r->on_abort != NULL);
    conn_break_later(r->conn);
}

void http_on_part(struct http_request *r,
                  void (*on_part)(void *ctx, const void *data, size_t size, bool is_last),
                  void *ctx)
{
    CHECK(r->in_parts);
    r->on_part = on_part;
    r->on_part_ctx = ctx;
}

bool http_is_in_parts(const struct http_request *r)
{
    return r->in_parts;
}

void http_pause_parts(struct http_request *r, bool is_paused)
{
    r->parts_paused = is_paused;
    if (!is_paused && r->conn != NULL)
        conn_resume_parts(r->conn);
}

void http_on_abort(struct http_request *r, void (*on_abort)(void *ctx, struct http_request *r),
                   void *ctx)
{
    r->on_abort = on_abort;
    r->on_abort_ctx = ctx;
}

void http_close_after(struct http_request *r)
{
    r->keep_alive = r->keeps_alive_whole = false;
}
