// SPDX-License-Identifier: Apache-2.0
//
// Any text as a pod's definition. What is taken can be given again as it is shown, and stays as it
// is.

#include <stdint.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "marathon/definition/pod.h"
#include "marathon/definition/spec.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct definition_rules rules = {.role = "*", .default_network = "net"};

static void check_pod(struct arena *arena, const struct json_tree *given)
{
    struct place root = {0};
    struct problems problems = {.arena = arena};
    const struct definition_order order = {.base = "/g"};
    struct spec spec;
    const Marathon__App *pod = pod_read(&problems, &rules, given, &order, &root);
    CHECK((pod == NULL) == (problems.details != NULL));
    if (pod == NULL)
        return;
    spec_read(arena, pod, &spec);
    CHECK(spec.is_pod && spec.cpus > 0 && spec.mem > 0);
    spec_free(&spec);
    const Marathon__App *again =
        pod_read(&problems, &rules,
                 doc_parse(arena, doc_print_message(arena, &shape_pod, pod_show(arena, pod))),
                 &order, &root);
    CHECK(again != NULL && shape_find_difference(&shape_app, pod, again, false) == NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_FREE char *text = mem_strndup((const char *)data, size);
    struct json_tree *json;
    if (json_tree_read(arena, text, strlen(text), &json, NULL) == 0)
        check_pod(arena, json);
    return 0;
}
