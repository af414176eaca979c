// SPDX-License-Identifier: Apache-2.0
//
// The table of interned strings. It holds no references: the last drop removes a string, and the
// last string frees the table.

#include "model/intern.h"

#include <string.h>

#include "base/check.h"
#include "base/map.h"
#include "base/mem.h"

static struct map strings;
// Cache of the last lookup. The same role usually comes many times in a row.
static struct intern *last;

struct intern *intern_get(const char *text)
{
    CHECK(text != NULL);
    CHECK_NOT_ON_WORKER();
    if (last != NULL && strcmp(last->text, text) == 0)
        return intern_hold(last);
    struct intern *s = map_get(&strings, text);
    if (s == NULL) {
        size_t size = strlen(text);
        CHECK(size < UINT32_MAX);
        s = mem_alloc(sizeof(*s) + size + 1);
        s->references = 0;
        s->size = (uint32_t)size;
        memcpy(s->text, text, size + 1);
        map_put(&strings, text, s);
    }
    s->references++;
    last = s;
    return s;
}

void intern_forget(struct intern *s)
{
    CHECK(map_remove(&strings, s->text) == s);
    if (last == s)
        last = NULL;
    mem_free(s);
    if (strings.count == 0)
        map_free(&strings);
}
