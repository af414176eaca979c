// SPDX-License-Identifier: Apache-2.0
//
// Compares answers with the OpenAPI description. The world does so for every request of every test.

#pragma once

#include "marathon/marathon.h"
#include "wire/json_tree.h"

// Returns what the description lacks or contradicts, or NULL. The text lasts until the next call.
// `body` is the answer's JSON. It may have no member that the description does not name.
const char *described_find_fault(const struct marathon_request *request,
                                 const struct marathon_answer *answer,
                                 const struct json_tree *body);
