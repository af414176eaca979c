// SPDX-License-Identifier: Apache-2.0
//
// Any bytes as the files in a package's folder. The input has an option as the command line sets
// it, checks.json, group.json, a.json and b.json, each with a NUL behind it. An error has a text.

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/fd.h"
#include "base/mem.h"
#include "cli/package/package.h"
#include "texts.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char package_text[] =
    "{\"name\":\"p\",\"title\":\"P\",\"description\":\"A p.\",\"notes\":\"\",\"options\":{"
    "\"n\":{\"default\":1,\"help\":\"N.\"},\"u\":{\"type\":\"text\",\"help\":\"U.\"},"
    "\"r\":{\"default\":\"10.0.0.0/8\",\"help\":\"R.\"},"
    "\"v\":{\"default\":\"1.2.3\",\"help\":\"V.\"}}}";

static void try_checks(struct arena *arena, const struct package *package,
                       const struct json_tree *given)
{
    struct json_tree *checks, *agents = json_tree_new(arena, JSON_TREE_OBJECT, NULL);
    struct error err = {0};
    if (package_make_checks(arena, package, given, &checks, &err) < 0) {
        CHECK(err.text[0] != '\0');
        return;
    }
    json_tree_set(agents, "a1", json_tree_new(arena, JSON_TREE_TEXT, "10.1.2.3"));
    const struct json_tree *faults = package_find_faults(arena, package, checks, given, agents);
    JSON_TREE_FOREACH (faults, fault) {
        CHECK(json_tree_text(fault, "text")[0] != '\0');
        JSON_TREE_FOREACH (json_tree_get(fault, "options"), name)
            CHECK(package_option(package, name->text) != NULL);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const files[] = {"checks.json", "group.json", "a.json", "b.json"};
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *at = size > 0 ? (const char *)data : "";
    const char *end = at + size, *base = getenv("TMPDIR");
    char *folder = arena_printf(arena, "%s/meseta-fuzz-XXXXXX", base != NULL ? base : "/tmp");
    struct json_tree *given = json_tree_new(arena, JSON_TREE_OBJECT, NULL), *group;
    struct package package;
    struct error err = {0};
    CHECK(mkdtemp(folder) != NULL);
    CHECK(package_parse(arena, "p", folder, package_text, &package, NULL) == 0);
    (void)package_set(arena, &package, take_text(arena, &at, end), given, NULL);
    for (size_t i = 0; i < ARRAY_COUNT(files); i++) {
        const char *text = take_text(arena, &at, end);
        CHECK(file_write(arena_printf(arena, "%s/%s", folder, files[i]), text, strlen(text),
                         NULL) == 0);
    }
    try_checks(arena, &package, given);
    if (package_make_group(arena, &package, given, NULL, &group, &err) < 0)
        CHECK(err.text[0] != '\0');
    else
        CHECK(json_tree_text(group, "id")[0] == '/');
    CHECK(path_remove_tree(folder, NULL) == 0);
    return 0;
}
