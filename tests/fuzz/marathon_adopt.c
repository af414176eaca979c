// SPDX-License-Identifier: Apache-2.0
//
// Any JSON object as the two files of --from_marathon, under the keys "groups" and "state". What is
// taken can be shown, also after a restart.

#include "marathon/adopt.h"
#include "service.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void look(struct marathon *core)
{
    static const char *const paths[] = {"/v2/tasks", "/v2/groups", "/v2/pods/::status"};
    for (size_t i = 0; i < ARRAY_COUNT(paths); i++)
        CHECK(ask(core, "GET", paths[i], "", 0, NULL) == 200);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *text = arena_strndup(arena, (const char *)data, size);
    struct json_tree *json;
    if (json_tree_read(arena, text, strlen(text), &json, NULL) < 0 ||
        !json_tree_has(json, "groups"))
        return 0;
    struct map stored = MAP_INIT;
    struct marathon *core = start(&stored);
    struct adoption adoption = {.groups = json_tree_find(json, "groups"),
                                .state = json_tree_get(json, "state"),
                                .name = "marathon"};
    if (marathon_adopt(core, &adoption, now)) {
        look(core);
        marathon_free(core);
        core = start(&stored);
        look(core);
    }
    buf_free(&adoption.problems);
    stop(core, &stored);
    return 0;
}
