// SPDX-License-Identifier: Apache-2.0
//
// The table of an app's fields, and the parts that the tables of pods and jobs share with it.

#pragma once

#include "marathon/shape.h"

// Shorthand for rows.
#define ROW(field_name, field_kind, ...) {.name = (field_name), .kind = (field_kind), ##__VA_ARGS__}
#define SWITCH(name, text) ROW(name, FIELD_BOOL, .fallback = (text))
#define WHOLE(name, text, biggest) ROW(name, FIELD_INTEGER, .fallback = (text), .most = (biggest))
#define PERIOD(name, text)                                                                         \
    ROW(name, FIELD_INTEGER, .fallback = (text), .least = 1, .most = SECONDS_MAX)
#define WORD(name, text, list) ROW(name, FIELD_TEXT, .fallback = (text), .words = (list))

enum { PORT_MAX = 65535, INSTANCES_MAX = 200000, SECONDS_MAX = 1000000000 };

extern const struct field definition_fields[];

// Reads the constraints of an app or of a persistent volume.
field_read_fn definition_read_constraints;
// Shared with pods or jobs.
extern const struct field parameter_fields[];
extern const struct field fetch_fields[];
extern const struct field network_fields[];
extern const struct field linux_fields[];
extern const char *const kill_selections[];
field_read_fn read_limits, read_unreachable;
