// SPDX-License-Identifier: Apache-2.0
//
// Serves the built-in files. They are gzipped at build time and have an ETag, so a browser that has
// cached one gets 304.

#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "dashboard/assets.h"
#include "net/http.h"

const char *asset_type(const char *path)
{
    static const struct {
        const char *end;
        const char *type;
    } types[] = {
        {".html", "text/html; charset=utf-8"},
        {".css", "text/css; charset=utf-8"},
        {".js", "text/javascript; charset=utf-8"},
        {".json", "application/json"},
        {".svg", "image/svg+xml"},
        {".png", "image/png"},
        {".gif", "image/gif"},
        {".jpg", "image/jpeg"},
        {".ico", "image/x-icon"},
        {".woff", "font/woff"},
        {".woff2", "font/woff2"},
        {".ttf", "font/ttf"},
        {".txt", "text/plain; charset=utf-8"},
        {".md", "text/plain; charset=utf-8"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(types); i++)
        if (text_ends_with(path, types[i].end))
            return types[i].type;
    return "application/octet-stream";
}

#define HEADERS                                                                                    \
    {"Cache-Control", "no-cache"}, {"X-Content-Type-Options", "nosniff"},                          \
        {"Referrer-Policy", "no-referrer"}
// Scripts and styles are the master's own files. The page asks other masters who leads, and agents
// for the files of sandboxes.
#define POLICY                                                                                     \
    {"Content-Security-Policy",                                                                    \
     "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; "             \
     "connect-src http: https:; base-uri 'none'; form-action 'none'; frame-ancestors "             \
     "'self'"}

// Whether If-None-Match names the tag. The header is a list of tags, possibly weak ones, or "*".
static bool is_known(const struct http_request *r, const char *tag)
{
    const char *known = http_get_header(r, "If-None-Match");
    return known != NULL && (strcmp(known, "*") == 0 || strstr(known, tag) != NULL);
}

void asset_respond(struct http_request *r, const char *path)
{
    for (size_t i = 0; i < asset_count; i++) {
        const struct asset *a = &assets[i];
        if (strcmp(a->path, path) != 0)
            continue;
        struct http_header headers[] = {
            HEADERS,
            POLICY,
            {"ETag", a->tag},
            {"Vary", "Accept-Encoding"},
            {"Content-Encoding", "gzip"},
        };
        size_t count = ARRAY_COUNT(headers);
        if (is_known(r, a->tag))
            http_respond(r, 304, NULL, NULL, 0, headers, count - 1);
        else if (a->packed_size < a->size && http_accepts_gzip(r))
            http_respond(r, 200, asset_type(path), a->packed, a->packed_size, headers, count);
        else
            http_respond(r, 200, asset_type(path), a->data, a->size, headers, count - 1);
        return;
    }
    http_respond_text(r, 404, "Not Found");
}
