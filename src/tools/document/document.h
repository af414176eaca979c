// SPDX-License-Identifier: Apache-2.0
//
// A file of definitions, in JSON or YAML, as a JSON tree that knows its lines.

#pragma once

#include "wire/json_tree.h"

// Limits of YAML. The last two count what aliases repeat.
enum {
    DOCUMENT_YAML_SIZE_MAX = 4 * 1024 * 1024,
    DOCUMENT_YAML_VALUES_MAX = 500000,
    DOCUMENT_YAML_TEXT_MAX = 16 * 1024 * 1024,
};

enum document_kind {
    DOCUMENT_APPS, // an app, a pod, a list of apps, or a group
    DOCUMENT_JOB,  // in the format of Metronome or Chronos
};

struct document {
    struct json_tree *root; // without the API's wrapper {"app": ...} or {"apps": [...]}
    const char *json;       // `root` as text
    bool is_yaml;
};

// The ending of `name` tells the format. Without a known one, the text's first character does.
// Errors name the line. All results are in the arena.
int document_read(struct arena *arena, const char *name, const char *text, enum document_kind kind,
                  struct document *ret_document, struct error *err);

// Returns the line of a path like "/apps(2)/env/A", or else of the innermost value on that path
// that exists. Returns 0 if that is the root.
unsigned document_find_line(const struct document *document, const char *path);
// The same for a path within the definition `id`, or within any if that is NULL. Returns 0 unless
// exactly one definition of that name has the whole path.
unsigned document_find_field(const struct document *document, const char *id, const char *path);
