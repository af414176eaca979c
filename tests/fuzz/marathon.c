// SPDX-License-Identifier: Apache-2.0
//
// Any text as an app's definition, and as the selector of /v2/apps?label=. What is taken can be
// given again, and stays as it is.

#include <stdint.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "marathon/definition/definition.h"
#include "marathon/definition/selector.h"
#include "marathon/definition/spec.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct definition_rules rules = {.role = "*", .default_network = "net"};

static struct json_tree *show(struct arena *arena, const Marathon__App *app)
{
    return doc_parse(arena, doc_print_message(arena, &shape_app, app));
}

static void check_definition(struct arena *arena, struct json_tree *given)
{
    struct place root = {0};
    struct problems problems = {.arena = arena};
    struct definition_order order = {.base = "/g"};
    struct spec spec;
    const Marathon__App *app = definition_read(&problems, &rules, given, &order, &root);
    CHECK((app == NULL) == (problems.details != NULL));
    if (app == NULL)
        return;
    spec_read(arena, app, &spec);
    spec_free(&spec);
    const Marathon__App *again =
        definition_read(&problems, &rules, show(arena, app), &order, &root);
    CHECK(again != NULL && shape_find_difference(&shape_app, app, again, false) == NULL);
    // As a change of itself it changes nothing.
    order.former = app;
    again = definition_read(&problems, &rules, show(arena, app), &order, &root);
    CHECK(again != NULL && shape_find_difference(&shape_app, app, again, false) == NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_FREE char *text = mem_strndup((const char *)data, size);
    struct json_tree *json;
    bool matches;
    if (json_tree_read(arena, text, strlen(text), &json, NULL) == 0) {
        // Any JSON loads as a stored definition, and can be shown.
        const Marathon__App *stored = definition_load(arena, json);
        if (stored != NULL)
            definition_show_members(arena, stored);
        check_definition(arena, json);
    }
    Marathon__TextEntry label = {.key = TEXT("a"), .value = TEXT("b")}, *labels[] = {&label};
    selector_matches(text, labels, 1, &matches, NULL);
    return 0;
}
