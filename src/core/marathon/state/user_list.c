// SPDX-License-Identifier: Apache-2.0

#include "marathon/state/user_list.h"

char user_list_by_group;

void user_list_put_members(const struct map *users, struct json_writer *w)
{
    bool has_group = false;
    MAP_FOREACH (users, entry)
        has_group |= entry->key[0] == GROUP_MARK;
    if (!has_group)
        return;
    json_key(w, "groupUsers");
    json_array_open(w);
    MAP_FOREACH (users, entry)
        if (entry->value == &user_list_by_group)
            json_string(w, entry->key);
    json_array_close(w);
}
