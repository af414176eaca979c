// SPDX-License-Identifier: Apache-2.0
//
// Any bytes as a package of the catalogue: package.json, an option as the command line sets it, and
// group.json, each with a NUL behind it. What comes of them is a group with an id; an error has a
// text.

#include <stdint.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "cli/package/package.h"
#include "texts.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *at = size > 0 ? (const char *)data : "";
    const char *end = at + size, *notes;
    struct json_tree *given = json_tree_new(arena, JSON_TREE_OBJECT, NULL), *group;
    struct package package;
    struct error err = {0};
    if (package_parse(arena, "p", NULL, take_text(arena, &at, end), &package, &err) < 0) {
        CHECK(err.text[0] != '\0');
        return 0;
    }
    if (package_set(arena, &package, take_text(arena, &at, end), given, &err) < 0)
        CHECK(err.text[0] != '\0');
    if (package_make_group(arena, &package, given, take_text(arena, &at, end), &group, &err) < 0)
        CHECK(err.text[0] != '\0');
    else
        CHECK(json_tree_text(group, "id")[0] == '/');
    if (package_make_notes(arena, &package, given, &notes, &err) < 0)
        CHECK(err.text[0] != '\0');
    return 0;
}
