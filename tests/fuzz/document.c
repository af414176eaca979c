// SPDX-License-Identifier: Apache-2.0
//
// Any text as a file of definitions, in YAML and in JSON. What is read is valid JSON, and each of
// its fields has a line within the text.

#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "document/document.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_as(const char *name, const char *text, enum document_kind kind)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct document document;
    struct json_tree *again;
    struct error err = {0};
    if (document_read(arena, name, text, kind, &document, &err) < 0) {
        CHECK(err.text[0] != '\0');
        return;
    }
    CHECK(json_tree_read(arena, document.json, strlen(document.json), &again, NULL) == 0);
    CHECK(again->count == document.root->count);
    const struct json_tree *last = document.root->last;
    if (last != NULL && last->key != NULL) {
        const char *path = arena_printf(arena, "/%s", last->key);
        unsigned line = document_find_line(&document, path);
        CHECK(line > 0 && line <= strlen(text) + 1);
        document_find_field(&document, "/web", path);
    }
    document_find_line(&document, text); // paths come from the service
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO_FREE char *text = mem_calloc(size + 1, 1);
    if (size > 0)
        memcpy(text, data, size);
    try_as("a.yaml", text, DOCUMENT_APPS);
    try_as("-", text, DOCUMENT_JOB);
    return 0;
}
