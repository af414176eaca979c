// SPDX-License-Identifier: Apache-2.0
//
// Any bytes as what a master tells of guarantees and of room: /roles, /metrics/snapshot and
// GET_AGENTS, each with a NUL behind it. What comes of them makes sense; an error has a text.
// The whole input is also read as its /slaves.

#include <stdint.h>
#include <string.h>

#include "base/check.h"
#include "marathon/agents/node_list.h"
#include "texts.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_nodes(const char *text, size_t size)
{
    struct node_list *list = node_list_new();
    struct error err = {0};
    CHECK(node_list_read(list, text, size, &err) == 0 || err.text[0] != '\0');
    node_list_read_flags(list, text, size);
    for (size_t i = 0; i < list->count; i++) {
        const struct node *node = node_copy(list->arena, &list->nodes[i]);
        CHECK(node->id[0] != '\0' && node->pool_count > 0 && node->window_end >= 0);
        for (size_t kind = 0; kind < ROOM_KINDS; kind++)
            CHECK(node->pools[0].total.of[kind] >= 0 && node->foreign.of[kind] >= 0);
    }
    node_list_free(list);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct room *room = room_new();
    const char *at = size > 0 ? (const char *)data : "";
    const char *end = at + size;
    struct error err = {0};
    int r = room_read_roles(room, take_text(room->arena, &at, end), &err);
    if (r == 0)
        r = room_read_metrics(room, take_text(room->arena, &at, end), "F1", &err);
    CHECK(r < 0 || !room_is_owed(room, true) || room_is_owed(room, false));
    if (r == 0) {
        const char *agents = take_text(room->arena, &at, end);
        r = room_read_agents(room, agents, strlen(agents), &err);
    }
    CHECK(r == 0 || err.text[0] != '\0');
    for (size_t i = 0; i < room->agent_count; i++) {
        CHECK(room->agents[i].id != NULL);
        for (size_t kind = 0; kind < ROOM_KINDS; kind++)
            CHECK(room->agents[i].free.of[kind] >= 0);
    }
    room_free(room);
    read_nodes(size > 0 ? (const char *)data : "", size);
    return 0;
}
