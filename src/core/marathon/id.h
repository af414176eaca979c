// SPDX-License-Identifier: Apache-2.0
//
// Ids of apps and groups: "/shop/web". A group is whatever stands before a slash.

#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/arena.h"
#include "base/error.h"

enum { ID_SIZE_MAX = 190 }; // bytes; task ids are made of it, and may have 255

// The id that `text` means, where relative ones count from the group `base` ("/" or "/shop"): "."
// and ".." are resolved, doubled slashes dropped. -EINVAL: a segment is not as it must be.
int id_resolve(struct arena *arena, const char *base, const char *text, const char **ret_id,
               struct error *err);
// The group of an id, in the arena: "/shop" of "/shop/web"; "/" of "/" too.
const char *id_parent(struct arena *arena, const char *id);
// Whether the id is the group itself, or lies in it at any depth.
bool id_is_in(const char *id, const char *group);
// With another sign between the segments, and without the first slash: "shop_web".
char *id_join(struct arena *arena, const char *id, char sign);
// The segments from the last to the first, with dots: "web.shop".
char *id_reverse(struct arena *arena, const char *id);
