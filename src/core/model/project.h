// SPDX-License-Identifier: Apache-2.0
//
// Work, volumes and secrets belong to an *owner*: the string in their field `user`. An owner is a
// Unix account, or a project. No Unix account has a colon in its name.

#pragma once

#include <stdbool.h>

#include "base/arena.h"
#include "base/error.h"

#define PROJECT_PREFIX "project:" // and the project's name

int project_check_name(const char *name, struct error *err); // returns -EINVAL
char *project_to_owner(struct arena *arena, const char *name);
// Returns the project's name, or NULL for a Unix account. `owner` may be NULL.
const char *project_from_owner(const char *owner);
bool owner_is_project(const char *owner);

// Returns the owner's *namespace*, a DNS label of up to 32 bytes: the project's or user's name, or
// a form of it with a hash. New app ids below "/NAMESPACE/", and new volume names that begin with
// "NAMESPACE.", are reserved for that owner.
char *owner_namespace(struct arena *arena, const char *owner);
