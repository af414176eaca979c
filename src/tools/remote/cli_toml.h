// SPDX-License-Identifier: Apache-2.0
//
// The subset of TOML that the configuration needs: tables, strings, integers, booleans, lists of
// strings and comments. Anything else (inline tables, dates, floats, multi-line strings) is an
// error that names its line. A value can be replaced without changing the rest of the text.

#pragma once

#include <stddef.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/error.h"

enum toml_type { TOML_TEXT, TOML_NUMBER, TOML_BOOL, TOML_LIST };

struct toml_entry {
    const char *key; // including the table: "master.zookeeper.path"
    enum toml_type type;
    const char *text; // the string's value, or the number or boolean as written
    const char **items;
    size_t item_count; // of a list
    unsigned line;
    size_t line_at;             // offset of its line
    size_t value_at, value_end; // offsets
};

struct toml_table {
    const char *name; // "" for the keys before the first header
    size_t end;       // offset after its last entry's line, or its header's
};

struct toml {
    struct toml_entry *entries;
    size_t count;
    struct toml_table *tables;
    size_t table_count;
};

enum { TOML_SIZE_MAX = 64 * 1024 };

// The result is in the arena and doesn't point into `text`. -EINVAL: "line 3: ...".
int toml_parse(struct arena *arena, const char *text, size_t size, struct toml *ret_toml,
               struct error *err);
const struct toml_entry *toml_get(const struct toml *toml, const char *key); // NULL: absent

// Appends `text` with the key set to `value`, which is in TOML syntax. NULL removes the key.
void toml_put_changed(const struct toml *toml, const char *text, size_t size, const char *key,
                      const char *value, struct buf *out);
void toml_put_string(const char *text, struct buf *out); // with its quotes
