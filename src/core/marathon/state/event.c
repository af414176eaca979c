// SPDX-License-Identifier: Apache-2.0

#include "marathon/state/event.h"

void event_open(struct marathon *m, struct event *e, const char *type)
{
    *e = (struct event){.marathon = m, .type = type};
    doc_begin(&e->w, &e->text);
    JSON_KEY_STRING(&e->w, "eventType", type);
    DOC_KEY_TIME(&e->w, "timestamp", marathon_now_ms(m));
}

void event_close(struct event *e)
{
    json_object_close(&e->w);
    e->marathon->effects.publish(e->marathon->ctx, e->type, &e->text);
    buf_free(&e->text);
}
