// SPDX-License-Identifier: Apache-2.0
//
// Caches the head of a connection's last request. A framework sends the same head thousands of
// times a second, with only Content-Length changing. A hit skips parsing and routing, about 11,000
// instructions, and gives the same request that the parser would.

#pragma once

#include "net/http_internal.h"

struct known_head;

// Call this after `request` was parsed in one piece from `size` bytes at `data`. Returns NULL
// unless it is a keep-alive HTTP/1.1 POST with Content-Length and without Expect.
struct known_head *known_head_new(const struct http_request *request, const char *data,
                                  size_t size);
struct known_head *known_head_free(struct known_head *known); // NULL is fine; returns NULL

// Returns a complete request if `data` begins with the cached head and holds the whole body, else
// NULL. Dispose of it with known_head_give_back() or request_free().
struct http_request *known_head_take(struct known_head *known, const struct http_options *limits,
                                     const char *data, size_t size, size_t *ret_used);
// Keeps an answered request from known_head_take() for reuse.
void known_head_give_back(struct known_head *known, struct http_request *r);
