// SPDX-License-Identifier: Apache-2.0
//
// The groups by which tasks join private networks. Each line is the group of one endpoint. The
// first valid endpoint is the container's own, and the later endpoints are offered as its peers.
// Each line is also read as "ip:port".

#include <stdlib.h>

#include "base/check.h"
#include "base/text.h"
#include "container/overlay/plan.h"
#include "wire/shape.h"
#include "wire/wire.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_address(const char *text, struct arena *arena)
{
    struct sockaddr_in found;
    if (!overlay_parse_endpoint(text, &found))
        return;
    const char *ip =
        arena_printf(arena, "%s:", overlay_address_text(arena, ntohl(found.sin_addr.s_addr)));
    CHECK(text_starts_with(text, ip) &&
          strtoull(text + strlen(ip), NULL, 10) == ntohs(found.sin_port));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_BUF struct buf rules = BUF_INIT;
    Meseta__Overlay__Node *node = WIRE_NEW(arena, Meseta__Overlay__Node, meseta__overlay__node);
    Meseta__Overlay__View view = {.nodes = &node, .n_nodes = 1, .prefix = 20};
    char *rest = arena_strndup(arena, size > 0 ? (const char *)data : "", size);
    WIRE_RESERVE(arena, node, endpoints, size + 1);
    node->address = 1;
    for (char *line; (line = strsep(&rest, "\n")) != NULL;) {
        check_address(line, arena);
        Meseta__Overlay__Endpoint *one =
            WIRE_NEW(arena, Meseta__Overlay__Endpoint, meseta__overlay__endpoint);
        one->owner = arena_strdup(arena, "ann");
        one->groups = arena_dup(arena, &line, sizeof(line));
        one->n_groups = 1;
        one->address = one->vni = (uint32_t)node->n_endpoints + 1;
        one->mac = 0x020000000000 + one->vni;
        if (view.self == NULL && overlay_is_endpoint(one))
            view.self = one;
        else
            WIRE_PUSH(node, endpoints, one);
    }
    if (view.self == NULL)
        return 0;
    AUTO_OVERLAY_PLAN struct overlay_plan plan = overlay_plan_make(arena, &view);
    MAP_FOREACH (&plan.services, entry) {
        const struct overlay_service *service = entry->value;
        CHECK(strpbrk(entry->key, " \t\r#") == NULL && !map_has(&plan.peers, service->address));
    }
    overlay_put_rules(&plan, &rules);
    CHECK(strpbrk(rules.data, "#$/\\") == NULL);
    return 0;
}
