// SPDX-License-Identifier: Apache-2.0
//
// The `alias` lines of an agent's file published_ports. No damage makes a port out of another
// number.

#include <string.h>

#include "base/check.h"
#include "container/network/port_aliases.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *text = arena_strndup(arena, size > 0 ? (const char *)data : "", size), *rest = text;
    for (struct port_alias one; port_alias_read(&rest, &one); text = rest) {
        CHECK(rest > text && one.host_port > 0 && one.port > 0);
        CHECK(strstr(text, arena_printf(arena, "%u", one.port)) != NULL);
    }
    return 0;
}
