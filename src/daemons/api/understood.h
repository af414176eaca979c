// SPDX-License-Identifier: Apache-2.0
//
// For operators' requests that change something. A parameter that the handler would ignore, or more
// path behind its route, may have been meant to narrow the request or to ask for a preview. Each
// function responds with 400 and returns false for such a request.

#pragma once

#include "api/api.h"

// ---- for requests that kill or delete something, or that change access ----

bool api_require_exact_path(struct http_request *r);
// `names` are the parameters that the handler obeys, with single spaces between them.
bool api_require_known_query(struct http_request *r, const char *names);
// The same, and the path must end with the route's.
bool api_require_understood(struct http_request *r, const char *names);
// The same for a request whose body is a form with these fields. The query may repeat them.
bool api_require_understood_form(struct http_request *r, const char *names);

// ---- for other changes ----

// These functions refuse only what seems mistyped (wire/parameters.h). Any other unknown part gets
// a Warning header.
bool api_require_no_typo(struct http_request *r, const char *names);
bool api_require_no_typo_in_form(struct http_request *r, const char *names);
