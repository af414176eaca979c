// SPDX-License-Identifier: Apache-2.0
//
// An event of /v2/events is one line of JSON. Each directory writes its own events.

#pragma once

#include "marathon/state/state.h"

struct event {
    struct marathon *marathon;
    const char *type;
    struct buf text;
    struct json_writer w;
};

// Write the event's own members between these two calls.
void event_open(struct marathon *m, struct event *e, const char *type);
void event_close(struct event *e); // publishes it
