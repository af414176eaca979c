// SPDX-License-Identifier: Apache-2.0

#include "marathon/state/findings.h"

#include <string.h>

#include "auth/roster.h"
#include "base/mem.h"
#include "base/text.h"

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

void findings_check_name(struct findings *f, const char *noun, const char *id, const char *owner,
                         const char *holder)
{
    if (holder == NULL || text_is_equal(holder, owner) ||
        !roster_is_members_owner(f->marathon->options.roster, owner))
        return;
    AUTO_FREE char *key = mem_printf("%s %s", noun, id);
    findings_raise(f, &(struct trouble){TROUBLE_NAME_RESERVED, id, key, .user = owner,
                                        .values = {noun, owner, holder}});
}

void findings_check_dotted_name(struct findings *f, const char *noun, const char *name,
                                const char *owner)
{
    const char *dot = strchr(name, '.');
    if (dot == NULL)
        return;
    AUTO_FREE char *space = mem_strndup(name, (size_t)(dot - name));
    findings_check_name(f, noun, name, owner,
                        roster_find_namespace_owner(f->marathon->options.roster, space));
}
