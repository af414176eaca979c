// SPDX-License-Identifier: Apache-2.0
//
// Finds the members of a JSON message that its type does not have. The decoder skips them, as Mesos
// does, and clients rely on that. But a misspelt member leaves its field unset, and that may turn a
// change into a removal.

#pragma once

#include "wire/wire.h"

// Checks a message, or a list of messages, that has been decoded without an error. Fails with
// -EINVAL if an unknown member probably stands for a field that is missing:
//
//   - it is spelt almost like that field, or is a part of its name;
//   - that field has its name, and lies one level above or below;
//   - its object has no known member at all;
//   - its type is in `strict`, a list of full names that ends with NULL, and its value would fit.
//
// Otherwise *ret_ignored is the path of the first unknown member, in `arena`, or NULL. Members that
// are null or empty lists do not count.
int members_check(const ProtobufCMessageDescriptor *descriptor, const char *const *strict,
                  struct arena *arena, const char *text, size_t size, const char **ret_ignored,
                  struct error *err);

// Whether the key of an unknown member is spelt almost like that field, or is a part of its name.
bool members_is_alike(const char *key, const char *field);
