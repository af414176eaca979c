// SPDX-License-Identifier: Apache-2.0

#include "cli/app/forward_port.h"

#include <string.h>

#include "base/text.h"

static bool parse_number(const char *text, uint16_t *ret_number)
{
    uint64_t number;
    if (text_parse_u64(text, &number, NULL) < 0 || number > UINT16_MAX)
        return false;
    *ret_number = (uint16_t)number;
    return true;
}

bool forward_port_parse(struct arena *arena, const char *text, struct forward_port *ret_port)
{
    const char *colon = strchr(text, ':');
    struct forward_port port = {.shown = colon != NULL ? colon + 1 : text};
    port.is_assigned = text_starts_with(port.shown, "PORT");
    if (!parse_number(port.shown + (port.is_assigned ? strlen("PORT") : 0), &port.remote))
        return false;
    if (colon == NULL && !port.is_assigned)
        port.local = port.remote;
    if (colon != NULL && colon > text &&
        !parse_number(arena_strndup(arena, text, (size_t)(colon - text)), &port.local))
        return false;
    *ret_port = port;
    return port.is_assigned || port.remote > 0;
}
