// SPDX-License-Identifier: Apache-2.0
//
// Which users of this machine are people, for whom the door may vouch.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "base/error.h"

// The lowest uid of a person, by the text of /etc/login.defs: its UID_MIN, or else 1000.
uid_t users_parse_first_uid(const char *login_defs);
// Returns -EPERM for root, nobody and the system's accounts. The text is for that user.
int users_check_uid(uid_t uid, uid_t first_uid, struct error *err);
// The same, by this machine's /etc/login.defs. It also refuses systemd's dynamic users. It blocks.
int users_check_person(uid_t uid, struct error *err);
// The same, and finds the name; the caller frees it. -EAGAIN: the name service fails. It blocks.
int users_find_person(uid_t uid, char **ret_name, struct error *err);
// Keeps those of the `*count` group names that have the person `user`, also as her primary group.
// A system account is in none. -EAGAIN: the name service fails. It blocks.
int users_keep_groups(const char *user, const char **groups, size_t *count, struct error *err);

struct arena;
struct user_groups {
    const gid_t *ids; // NULL: the user was not found
    int count;
};
struct user_groups users_find_groups(struct arena *arena, const char *user); // It blocks.
bool users_has_group(const struct user_groups *groups, gid_t id);
// Returns the users that the group's entry lists, with a NULL at the end; or NULL if the group was
// not found. It blocks.
const char **users_list_group(struct arena *arena, const char *group, gid_t *ret_id);
