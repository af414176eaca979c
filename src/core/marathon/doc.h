// SPDX-License-Identifier: Apache-2.0
//
// Shorthand for the JSON documents that the service reads, builds, stores and shows.

#pragma once

#include <string.h>

#include "wire/json_tree.h"

// ---- writing: each writes a key, which is a literal, and its value ----
#define DOC_OPEN_OBJECT(w, key) (JSON_KEY(w, key), json_object_open(w))
#define DOC_OPEN_ARRAY(w, key) (JSON_KEY(w, key), json_array_open(w))
#define DOC_KEY_TREE(w, key, tree) (JSON_KEY(w, key), json_tree_put((w), (tree)))
#define DOC_KEY_RAW(w, key, json) (JSON_KEY(w, key), json_raw((w), (json), strlen(json)))
#define DOC_KEY_TIME(w, key, ms) (JSON_KEY(w, key), doc_put_time((w), (ms)))
// Writes nothing if `text` is NULL.
#define DOC_KEY_OPTIONAL(w, key, text) ((text) != NULL ? JSON_KEY_STRING(w, key, text) : (void)0)

void doc_begin(struct json_writer *w, struct buf *out); // and opens the outermost object
void doc_put_time(struct json_writer *w, int64_t ms);   // as marathon_time formats it
// Writes a key and an array of strings. A NULL item becomes null.
void doc_put_texts(struct json_writer *w, const char *key, char *const *texts, size_t count);
char *doc_print(const struct json_tree *tree); // the caller frees it; NULL for a JSON null

// ---- reading ----
struct json_tree *doc_parse(struct arena *arena, const char *text); // NULL: it is not JSON
bool doc_is(const struct json_tree *object, const char *key, const char *text);
int64_t doc_duration_ns(const struct json_tree *object, const char *key); // given in seconds
// Returns the text of a member, or NULL if that is absent or empty.
char *doc_optional(const struct json_tree *object, const char *key);
// Copies an array of strings to the heap. Other items become NULL.
char **doc_copy_texts(const struct json_tree *list, size_t *ret_count);
void doc_free_texts(char **texts, size_t count);
// Returns the first object in `list` with that `name`, or a JSON null.
const struct json_tree *doc_find_named(const struct json_tree *list, const char *name);

// ---- building: texts are not copied ----
struct json_tree *doc_object(struct arena *arena);
struct json_tree *doc_list(struct arena *arena);
struct json_tree *doc_text(struct arena *arena, const char *text);
void doc_set_text(struct arena *arena, struct json_tree *object, const char *key, const char *text);
// Appends an empty object to `list`, and returns that object.
struct json_tree *doc_add_object(struct arena *arena, struct json_tree *list);
// Sets the member if it is absent or null. Returns the member.
struct json_tree *doc_default(struct json_tree *object, const char *key, struct json_tree *value);

// Lends a constant string to a protobuf message. Messages lack `const`, but these are only read.
#define TEXT(text) ((char *)(uintptr_t)(text))
