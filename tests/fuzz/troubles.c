// SPDX-License-Identifier: Apache-2.0
//
// Reports of troubles. What a set has taken is JSON again, and can be reported on.
// The same holds for the state of alerts.

#include <stdint.h>

#include "base/check.h"
#include "model/trouble_alerts.h"
#include "wire/json_tree.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char *name_no_node(void *ctx, const char *host)
{
    (void)ctx, (void)host;
    return NULL;
}

// Takes the input as the stored state of alerts too.
static void review(struct troubles *set, const uint8_t *data, size_t size, struct instant now)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_BUF struct buf state = BUF_INIT;
    struct json_tree *json;
    struct trouble_alerts *alerts =
        trouble_alerts_new(arena_strndup(arena, (const char *)data, size), NS_PER_S, size % 2, now);
    troubles_find_causes(set, name_no_node, NULL);
    for (int i = 0; i < 3; i++, now.mono += 60 * NS_PER_S)
        trouble_alerts_review(alerts, set, "c", &(struct map){0}, true, now);
    trouble_alerts_put(alerts, &state);
    CHECK(json_tree_read(arena, state.data, state.size, &json, NULL) == 0);
    for (const char *message; (message = trouble_alerts_next(alerts)) != NULL;) {
        trouble_alerts_put_short(message, &state);
        trouble_alerts_drop(alerts);
    }
    trouble_alerts_free(alerts);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct trouble_source source = {.name = "f", .count_max = TROUBLES_REPORTED_MAX};
    const struct instant now = {.mono = NS_PER_S, .wall = 1700000000 * NS_PER_S};
    struct troubles *set = troubles_new();
    if (troubles_take_report(set, &source, (const char *)data, size, now, NULL) == 0) {
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        AUTO_BUF struct buf list = BUF_INIT, report = BUF_INIT;
        struct json_tree *json;
        troubles_put_json(set, NULL, &list);
        CHECK(json_tree_read(arena, list.data, list.size, &json, NULL) == 0);
        troubles_put_report(set, &report);
        CHECK(troubles_take_report(set, &source, report.data, report.size, now, NULL) == 0);
    }
    review(set, data, size, now);
    troubles_drop_source(set, source.name);
    for (size_t kind = 0; kind < TROUBLE_KIND_COUNT; kind++)
        CHECK(troubles_count(set, kind) == 0);
    troubles_free(set);
    return 0;
}
