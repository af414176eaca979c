// SPDX-License-Identifier: Apache-2.0
//
// What the files of this folder share, also with ../compose.

#pragma once

#include "document/document.h"

// Compose's tags, which say how a value is merged with that of an earlier file.
enum document_tag { DOCUMENT_UNTAGGED, DOCUMENT_RESET, DOCUMENT_OVERRIDE };

// Every value of a document's tree is one of these.
struct document_node {
    struct json_tree tree;
    unsigned line;     // from 1; for a member of an object, that of its key
    bool is_bare;      // a YAML text without quotes, whose type is still open
    bool is_key_loose; // a YAML key without quotes, which only its indentation puts into its object
    enum document_tag tag;
    const char *file; // for a caller that merges several files
};

static inline struct document_node *document_node_of(const struct json_tree *tree)
{
    return (struct document_node *)(uintptr_t)tree;
}

struct document_node *document_node_new(struct arena *arena, enum json_tree_type type,
                                        const char *text, unsigned line);
// Appends without a search for the key, which is NULL in a list.
void document_node_add(struct document_node *parent, const char *key, struct document_node *child);

// All scalars of the result are texts.
int document_read_yaml(struct arena *arena, const char *text, struct json_tree **ret_root,
                       struct error *err);
// The same with Compose's tags. A key may also have only a comment or an anchor behind it.
int document_read_compose(struct arena *arena, const char *text, struct json_tree **ret_root,
                          struct error *err);
// Turns bare texts into numbers, booleans and null, where their fields want that. Refuses a field
// that has slipped into a map.
int document_set_types(struct arena *arena, struct json_tree *root, enum document_kind kind,
                       struct error *err);
