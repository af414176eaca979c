// SPDX-License-Identifier: Apache-2.0
//
// Reads what a browser adds to a request by itself: its cookies, and which page has caused it.

#pragma once

#include "net/http.h"

// Returns the value behind `name`, which ends in "=", or NULL. `header` may be NULL.
const char *browser_find_cookie(struct arena *arena, const char *header, const char *name);
// Returns a refusal unless the user or a page of the same origin has caused the request.
const char *browser_find_foreign_cause(const struct http_request *r);
