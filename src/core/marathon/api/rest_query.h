// SPDX-License-Identifier: Apache-2.0
//
// The check of a request that changes something, before its handler runs. Its path must have
// a route.

#pragma once

#include "marathon/api/schema.h"
#include "marathon/state/rest.h"

// Returns false after it has answered 400, for what may narrow a change but would be ignored.
bool rest_check_request(struct rest_call *c);
// Returns the parameters that the handler of this change obeys, between spaces. Those that any
// change may have, such as `force`, are not among them.
const char *rest_find_parameters(const struct rest_call *c);
// Returns the parameter's line in ChangeQuery, which must exist.
const struct schema_field *rest_describe_parameter(struct arena *arena, const char *name);
