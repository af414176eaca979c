// SPDX-License-Identifier: Apache-2.0
//
// Finds the stack that a word names (cli/app/stack/README.md).

#pragma once

#include "cli/frame/shared/cli_parts.h"

struct cli_stack {
    const char *id;         // of its group, such as /ann/shop; NULL: no stack is meant
    const char *name;       // shop
    const char *owner;      // NULL: the service's own user
    struct json_tree *apps; // as the service shows them
};

bool cli_stack_has_app(const struct json_tree *app); // whether the app is a service of any stack
const struct json_tree *cli_stack_find_app(const struct json_tree *apps, const char *id); // or NULL
// If the command's first word names a stack's service, replaces the word by the app's id. If it
// names a whole stack, returns that in `ret_stack`, or fails if that is NULL.
int cli_stack_resolve(struct cli *cli, struct cli_stack *ret_stack, struct error *err);
// Reads `apps` anew, with their tasks. The list is empty if the group does not exist.
int cli_stack_read_apps(struct cli *cli, struct cli_stack *stack, struct error *err);
