// SPDX-License-Identifier: Apache-2.0
//
// The built-in files of the dashboard and of mesos-marathon's page, with their libraries.
// embed_assets.py generates the table from web/.

#pragma once

#include <stddef.h>

struct asset {
    const char *path; // "/index.html"
    const unsigned char *data;
    size_t size;
    const unsigned char *packed; // gzipped
    size_t packed_size;
    const char *tag; // of its content, for ETag, with its quotes
};

extern const struct asset assets[];
extern const size_t asset_count;

struct http_request;
// Responds with that file, or with 404.
void asset_respond(struct http_request *r, const char *path);
const char *asset_type(const char *path); // its Content-Type
