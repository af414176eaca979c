// SPDX-License-Identifier: Apache-2.0
//
// Ids of apps and groups, such as "/shop/web". Each prefix that ends before a slash is a group.

#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/arena.h"
#include "base/error.h"

enum { ID_SIZE_MAX = 190 }; // bytes; a task id contains it, and is limited to 255

// Makes `text` an absolute id. A relative one starts at the group `base` ("/" or "/shop"). Resolves
// "." and "..", and drops double slashes. Returns -EINVAL for an invalid segment.
int id_resolve(struct arena *arena, const char *base, const char *text, const char **ret_id,
               struct error *err);
// Returns the id's group: "/shop" for "/shop/web", and "/" for "/".
const char *id_parent(struct arena *arena, const char *id);
const char *id_top(struct arena *arena, const char *id); // "/shop" for "/shop/web", and for itself
// Whether the id is the group itself, or lies in it at any depth.
bool id_is_in(const char *id, const char *group);
// Joins the segments with `sign`: "/shop/web" becomes "shop_web".
char *id_join(struct arena *arena, const char *id, char sign);
// Joins the segments in reverse order, with dots: "/shop/web" becomes "web.shop".
char *id_reverse(struct arena *arena, const char *id);
// Returns the app's id for a task's or an instance's id: "/shop/web" for
// "shop_web.instance-UUID._app.1". Returns NULL if the id has another form.
const char *id_of_task(struct arena *arena, const char *task_id, const char **ret_instance_id);
// The same for a reservation's label. Marathon's may be "shop_web.UUID" or
// "shop_web.marathon-UUID".
const char *id_of_label(struct arena *arena, const char *label);
