// SPDX-License-Identifier: Apache-2.0
//
// The table of Compose's keys (keys.c), and the passes that follow it.

#pragma once

#include "compose/reader.h"

enum compose_form {
    FORM_TEXT,
    FORM_VALUE, // a text that may be written as a number or a boolean
    FORM_PATH,
    FORM_BOOL,
    FORM_INTEGER,
    FORM_NUMBER,
    FORM_BYTES,
    FORM_DURATION,
    FORM_MODE,
    FORM_OBJECT,
    FORM_ANY, // is kept as it is; for hints, refused keys and x-backup
};

enum compose_shape { SHAPE_ONE, SHAPE_LIST, SHAPE_MAP };

// Returns the long form of a key's whole value. It reports and leaves out what it cannot read.
typedef struct json_tree *compose_expand_fn(struct compose *c, struct json_tree *value);

// A key without `hint` and `refusal` is supported. The translation may still refuse its value.
struct compose_key {
    const char *name;       // NULL ends a table; "*" is any other key
    enum compose_form form; // of the value, or of each entry of a list or map
    enum compose_shape shape;
    const struct compose_key *keys; // of an object; with another form, an object is allowed too
    compose_expand_fn *expand;
    const char *words;    // the valid values, if they are few
    const char *fallback; // the default
    const char *identity; // the members that make two items of a list the same
    bool is_required;
    bool is_sequence;     // a list that a later file replaces, and whose items may repeat
    const char *hint;     // why it has no effect
    const char *refusal;  // the way out
    const char *harmless; // values that get neither; by default false and 0
};

extern const struct compose_key compose_file_key, compose_service_key;

// ---- normalize.c ----

// Returns a copy in long forms and with types, without the values that are mistakes. May be NULL.
struct json_tree *compose_normalize(struct compose *c, const struct compose_key *key,
                                    struct json_tree *value);

// ---- merge.c ----

// Moves the members of `over` into `base`.
void compose_merge(const struct compose_key *key, struct json_tree *base, struct json_tree *over);
// After the last merge: adds defaults, and removes what is unset or repeated.
void compose_complete(struct compose *c, const struct compose_key *key, struct json_tree *object);

// ---- keys.c ----

const struct compose_key *compose_key_find(const struct compose_key *parent, const char *name);
// Reports the hints and refused keys in an object.
void compose_audit(struct compose *c, const struct compose_key *key,
                   const struct json_tree *object);

// ---- short_forms.c ----

compose_expand_fn compose_expand_build, compose_expand_command, compose_expand_count,
    compose_expand_dependencies, compose_expand_devices, compose_expand_paths,
    compose_expand_extends, compose_expand_gpus, compose_expand_grants, compose_expand_hosts,
    compose_expand_list, compose_expand_pairs, compose_expand_ports, compose_expand_routes,
    compose_expand_test, compose_expand_volumes;
