// SPDX-License-Identifier: Apache-2.0

#include "marathon/members.h"

#include <string.h>

#include "marathon/id.h"

struct member_list {
    struct member *first, *last;
};

void members_add(struct members *members, const char *id, const void *value)
{
    if (strcmp(id, "/") == 0)
        return;
    const char *group = id_parent(members->arena, id);
    struct member_list *list = map_get(&members->lists, group);
    struct member *member = arena_alloc(members->arena, sizeof(*member));
    *member = (struct member){.id = id, .value = value};
    if (list == NULL) {
        list = arena_alloc(members->arena, sizeof(*list));
        list->first = member;
        map_put(&members->lists, group, list);
    } else {
        list->last->next = member;
    }
    list->last = member;
}

const struct member *members_of(const struct members *members, const char *group)
{
    const struct member_list *list = map_get(&members->lists, group);
    return list != NULL ? list->first : NULL;
}

void members_free(struct members *members)
{
    map_free(&members->lists);
}
