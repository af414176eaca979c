// SPDX-License-Identifier: Apache-2.0
//
// Keeps members out of the directory that holds a role's persistent volumes, by a POSIX ACL. The
// mode of root's volumes cannot do that, since their containers may go on as any user. A mount does
// not pass through that directory, so it is not affected. It may block.

#pragma once

#include <stddef.h>

#include "base/error.h"

// Denies access to exactly these users, apart from root and those that the node does not know. An
// ACL that grants something is an operator's, and stays as it is.
int volume_access_deny(const char *directory, const char *const *users, size_t count,
                       struct error *err);
