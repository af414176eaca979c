// SPDX-License-Identifier: Apache-2.0
//
// What the service says of itself in /v2/info (cli_service.c).

#pragma once

#include "wire/json_tree.h"

bool cli_app_has_feature(const struct json_tree *info, const char *name);
