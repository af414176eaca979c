// SPDX-License-Identifier: Apache-2.0
//
// Shorthand for the JSON documents that the service reads, builds, stores and shows.

#pragma once

#include <string.h>

#include "base/text.h"
#include "wire/shape.h"

// ---- writing: each writes a key, which is a literal, and its value ----
#define DOC_OPEN_OBJECT(w, key) (JSON_KEY(w, key), json_object_open(w))
#define DOC_OPEN_ARRAY(w, key) (JSON_KEY(w, key), json_array_open(w))
#define DOC_KEY_TREE(w, key, tree) (JSON_KEY(w, key), json_tree_put((w), (tree)))
#define DOC_KEY_RAW(w, key, json) (JSON_KEY(w, key), json_raw((w), (json), strlen(json)))
#define DOC_KEY_TIME(w, key, ms) (JSON_KEY(w, key), doc_put_time((w), (ms)))
#define DOC_KEY_MESSAGE(w, key, shape, m)                                                          \
    (JSON_KEY(w, key), shape_put((w), (shape), (m), SHAPE_SHOWN))
// Writes nothing if `text` is NULL.
#define DOC_KEY_OPTIONAL(w, key, text) ((text) != NULL ? JSON_KEY_STRING(w, key, text) : (void)0)

void doc_begin(struct json_writer *w, struct buf *out); // and opens the outermost object
void doc_put_time(struct json_writer *w, int64_t ms);   // as marathon_time formats it
void show_time(struct json_writer *w, const char *key, int64_t ms); // writes nothing if `ms` is 0
// Writes a key and an array of strings. A NULL item becomes null.
void doc_put_texts(struct json_writer *w, const char *key, char *const *texts, size_t count);
char *doc_print(const struct json_tree *tree); // the caller frees it; NULL for a JSON null
char *doc_print_message(struct arena *arena, const struct shape *shape, const void *message);
char *doc_format(struct arena *arena, double value); // as in JSON: "128.0"

// ---- reading ----
struct json_tree *doc_parse(struct arena *arena, const char *text); // NULL: it is not JSON
bool doc_is(const struct json_tree *object, const char *key, const char *text);
bool doc_has_text(const struct json_tree *list, const char *text);
// Copies an array of strings to the heap. Other items become NULL.
char **doc_copy_texts(const struct json_tree *list, size_t *ret_count);
void doc_free_texts(char **texts, size_t count);

// ---- messages ----
char *doc_filled(const char *text); // NULL if the text is NULL or empty
// Returns the first message in the list with that `name`, or NULL.
#define DOC_FIND_NAMED(m, list, wanted)                                                            \
    ({                                                                                             \
        __typeof__(*(m)->list) found_ = NULL;                                                      \
        for (size_t at_ = WIRE_GET(m, n_##list); at_-- > 0;)                                       \
            found_ = text_is_equal((m)->list[at_]->name, (wanted)) ? (m)->list[at_] : found_;      \
        found_;                                                                                    \
    })

// ---- building: texts are not copied ----
struct json_tree *doc_object(struct arena *arena);
struct json_tree *doc_list(struct arena *arena);
struct json_tree *doc_text(struct arena *arena, const char *text);
void doc_set_text(struct arena *arena, struct json_tree *object, const char *key, const char *text);
// Returns a view of `object` in which `key` has that text. With NULL it returns the object.
const struct json_tree *doc_with_text(struct arena *arena, const struct json_tree *object,
                                      const char *key, const char *text);
// Appends an empty object to `list`, and returns that object.
struct json_tree *doc_add_object(struct arena *arena, struct json_tree *list);

// Lends a constant string to a protobuf message. Messages lack `const`, but these are only read.
#define TEXT(text) ((char *)(uintptr_t)(text))
