// SPDX-License-Identifier: Apache-2.0
//
// The store has one key for each object. Each kind of key has a row, beside the code that writes
// and reads it. store.c lists all rows.
//
// A reader ignores members that it does not know. Missing members have a default.

#pragma once

#include "marathon/state/state.h"

// A key and its value, as they are loaded.
struct stored_record {
    const char *id; // "" for a kind without ids
    const void *bytes;
    size_t size;
    const struct json_tree *json; // the parsed bytes; NULL for a kind with `is_text`
};

enum stored_id {
    STORED_ALONE,   // "framework"
    STORED_BY_NAME, // "job/backup" has the id "backup"
    STORED_BY_PATH, // "app/shop/web" has the id "/shop/web"
};

enum { STORED_ORPHAN = 1 }; // from `read`: the object that it belongs to is not stored

struct stored_kind {
    const char *prefix; // of its keys, without a slash
    enum stored_id id;
    bool is_text; // its values are not parsed as JSON
    // Returns the value, which the caller frees. NULL deletes the key.
    char *(*write)(const struct marathon *m, const char *id);
    int (*read)(struct marathon *m, const struct stored_record *record, struct error *err);
};

// Marks an object to be written at the end of the step. If it is gone by then, its key is deleted.
void marathon_keep(struct marathon *m, const struct stored_kind *kind, const char *id);
bool stored_has_key(const struct stored_kind *kind, const char *key);
const char *stored_id_of(const struct stored_kind *kind, const char *key); // points into `key`
char *stored_write_nothing(const struct marathon *m, const char *id);      // a `write` that deletes
