// SPDX-License-Identifier: Apache-2.0
//
// An agent's attributes: parses --attributes, and prints values as the v0 endpoints show them.

#pragma once

#include <stddef.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/error.h"
#include "proto/mesos.pb-c.h"

// Parses "rack:2;u:unit1;level:10;ports:[1-2];set:{a,b}"; base/settings.h has the rules
// for lines and comments. The messages are in the arena. Returns -EINVAL with a text that names the
// bad pair.
int attributes_parse(const char *text, struct arena *arena, Mesos__V1__Attribute ***ret_attributes,
                     size_t *ret_count, struct error *err);

// Appends the value: "[1-2, 5-5]", "{a, b}", a text, or a number such as "0.5".
void attribute_put_text(const Mesos__V1__Attribute *attribute, struct buf *out);
