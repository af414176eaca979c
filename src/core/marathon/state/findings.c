// SPDX-License-Identifier: Apache-2.0

#include "marathon/state/findings.h"

enum { LOOKS_PER_TROUBLE = 20 };

struct map_entry *findings_next(struct findings *f, const struct map *map)
{
    if (f->moves != map->moves) {
        f->moves = map->moves;
        f->position = 0;
        f->figures = f->before;
    }
    f->looks--;
    return map_next(map, &f->position);
}

void findings_raise(struct findings *f, const struct trouble *trouble)
{
    f->looks -= LOOKS_PER_TROUBLE;
    troubles_raise(f->troubles, trouble, f->marathon->now);
}

const char *findings_user(const struct findings *f, const char *user)
{
    return user != NULL ? user : f->marathon->options.user;
}
