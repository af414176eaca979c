// SPDX-License-Identifier: Apache-2.0
//
// One HTTP request to a registry or its token server, repeated while the server is busy or the
// connection breaks. A download into a file continues where it broke off. Every call blocks.

#pragma once

#include <curl/curl.h>
#include <openssl/evp.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/error.h"

struct transfer_line {
    CURL *curl;       // keeps connections open between requests
    const char *name; // of the registry, for progress lines
    bool is_plain;    // redirects may lead to http
    bool is_remote;   // no request may reach this machine's localhost
    int64_t stall_timeout_s;
    bool has_no_retries; // a request is tried only once
    void (*say)(const char *format, ...) __attribute__((format(printf, 1, 2))); // progress
    struct buf headers; // of the last response; the owner of `curl` frees them
};

struct transfer_watcher {
    void (*on_size)(struct transfer_watcher *watcher, uint64_t size); // after each piece
};

// The caller sets the first group, and frees the rest with AUTO_TRANSFER.
struct transfer {
    const char *url;
    const char *accept;        // a whole header, or NULL
    const char *authorization; // likewise; it never follows a redirect to another server
    const char *form;          // the body of a POST, which follows no redirect; NULL: GET
    bool is_head;              // it asks only for the headers
    struct buf *body;          // gets the response; NULL: the empty file `fd` does
    int fd;
    uint64_t size_max;
    struct transfer_watcher *watcher; // or NULL

    uint64_t size;      // bytes of the response so far
    EVP_MD_CTX *hash;   // SHA-256 of those bytes
    bool is_resumed;    // they came from several responses
    struct buf refusal; // the start of an error's body
    int code;           // a failure on our side, such as -EFBIG or a full disk; or 0
};
void transfer_free(struct transfer *transfer);
#define AUTO_TRANSFER __attribute__((cleanup(transfer_free)))

// Returns the last HTTP status, which is 200 once the body is complete, or a negative error.
// Another call continues the same download.
long transfer_run(struct transfer_line *line, struct transfer *transfer, struct error *err);
bool transfer_is_busy(long status); // the server may do better later
// Forgets what has arrived.
void transfer_rewind(struct transfer *transfer, struct error *err);

// A header of the last response, or NULL. It is valid until the next call.
const char *transfer_header(const struct transfer_line *line, const char *name, size_t index);
// Whether the last response, after all redirects, came from the scheme, host and port of `url`.
bool transfer_came_from(const struct transfer_line *line, const char *url);
bool transfer_was_redirected(const struct transfer_line *line);
// The seconds that the last response asks to wait (Retry-After), or -1.
int64_t transfer_asked_pause_s(const struct transfer_line *line);
