// SPDX-License-Identifier: Apache-2.0
//
// The table of an app's fields, for definition.c; what tables of pods and jobs share with it.

#pragma once

#include "marathon/shape.h"

// How rows are written.
#define ROW(field_name, field_kind, ...) {.name = (field_name), .kind = (field_kind), ##__VA_ARGS__}
#define SWITCH(name, text) ROW(name, FIELD_BOOL, .fallback = (text))
#define WHOLE(name, text, biggest) ROW(name, FIELD_INTEGER, .fallback = (text), .most = (biggest))
#define PERIOD(name, text)                                                                         \
    ROW(name, FIELD_INTEGER, .fallback = (text), .least = 1, .most = SECONDS_MAX)
#define WORD(name, text, list) ROW(name, FIELD_TEXT, .fallback = (text), .words = (list))

enum { PORT_MAX = 65535, INSTANCES_MAX = 200000, SECONDS_MAX = 1000000000 };

extern const struct field definition_fields[];

// A list of constraints; also that of a persistent volume.
field_read_fn definition_read_constraints;
// Pods or jobs have them, too.
extern const struct field parameter_fields[];
extern const struct field fetch_fields[];
extern const struct field network_fields[];
extern const struct field linux_fields[];
extern const char *const kill_selections[];
field_read_fn read_limits, read_unreachable;
