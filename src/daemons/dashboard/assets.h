// SPDX-License-Identifier: Apache-2.0
//
// The files of the dashboard and of the page of services, as web/ held them when this was built,
// and their libraries (embed_assets.py makes the table).

#pragma once

#include <stddef.h>

struct asset {
    const char *path; // "/index.html"
    const unsigned char *data;
    size_t size;
    const unsigned char *packed; // the same by gzip
    size_t packed_size;
    const char *tag; // of its content, for ETag, with its quotes
};

extern const struct asset assets[];
extern const size_t asset_count;

struct http_request;
// Answers with that file, or 404.
void asset_respond(struct http_request *r, const char *path);
const char *asset_type(const char *path); // its Content-Type
