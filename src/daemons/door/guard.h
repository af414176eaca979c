// SPDX-License-Identifier: Apache-2.0
//
// A request at a loopback port counts as its sender's own. These checks keep out the requests that
// a program sends for somebody else, such as a browser for a page.

#pragma once

#include "net/http.h"

// Both return NULL, or why the request is refused.
const char *guard_find_page(const struct http_request *r);
const char *guard_find_errand(const struct http_request *r); // it may still bring a login
