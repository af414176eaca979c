// SPDX-License-Identifier: Apache-2.0
//
// The roster of a secure cluster (proto/roster.proto), indexed for lookups. It says who the masters
// are, and which role each principal has.
//
// A person's or login's principal is its name. The other principals have a colon, which no name in
// a file of credentials can have.

#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/arena.h"
#include "base/error.h"
#include "base/map.h"
#include "proto/roster.pb-c.h"

#define PRINCIPAL_MASTER_PREFIX "master:" // and the machine's name
#define PRINCIPAL_AGENT_PREFIX "agent:"
// Follows the name of an admin for whom only an agent has vouched. She then counts as a member.
#define PRINCIPAL_MEMBER_SUFFIX ":member"

enum { ROSTER_SIZE_MAX = 16 * 1024 * 1024 };

struct roster;

// Parses JSON. Returns -EBADMSG, -EINVAL or -EFBIG.
int roster_parse(const char *text, size_t size, struct roster **ret_roster, struct error *err);
struct roster *roster_free(struct roster *roster); // NULL is fine; returns NULL
// Replaces the content in place, so that pointers to `roster` stay valid. Frees `with`.
void roster_replace(struct roster *roster, struct roster *with);

// What the functions below return lives until the roster is replaced.
const Meseta__Roster__Roster *roster_message(const struct roster *roster);
const Meseta__Roster__Roster__Master *roster_find_master(const struct roster *roster,
                                                         const char *key);
const Meseta__Roster__Roster__Account *roster_find_account(const struct roster *roster,
                                                           const char *name);
// An account that can act as a member with that Unix user; a named login if there is one. `roster`
// and `user` may be NULL.
const Meseta__Roster__Roster__Account *roster_find_member_by_user(const struct roster *roster,
                                                                  const char *user);
// The project with this owner string, also if it is deleted. Both arguments may be NULL.
const Meseta__Roster__Roster__Project *roster_find_project(const struct roster *roster,
                                                           const char *owner);
bool roster_has_project(const struct roster *roster, const char *owner); // and it is not deleted
// Whether members control the work of this owner: a project, or a member's Unix account.
bool roster_is_members_owner(const struct roster *roster, const char *owner);
// Whether work of this owner may use the nodes' paths and network (model/node_access.h). That is
// false only for a project that is denied it, and for a guest whom no admin has allowed it. Both
// arguments may be NULL.
bool roster_allows_node_access(const struct roster *roster, const char *owner);
// The owner with this namespace (model/project.h), or NULL. `roster` may be NULL.
const char *roster_find_namespace_owner(const struct roster *roster, const char *name);
// A secret's name as the roster's changes have it. Each user of a node can read those.
char *roster_hash_secret(struct arena *arena, const char *name);
// Whether this stored secret was deleted, and has not been set again.
bool roster_lacks_secret(const struct roster *roster, const char *owner, const char *name);
bool roster_is_revoked(const struct roster *roster, const char *key);
// Whether all passes that this key has vouched for are void, as they are for a revoked key.
bool roster_refuses_voucher(const struct roster *roster, const char *key);

// "Role" alone means a role of resources, so the code calls these ranks.
enum rank {
    RANK_UNLISTED, // anonymous, or from a file of credentials: only the ACLs limit it
    RANK_NONE,     // may do nothing
    RANK_AGENT,
    RANK_VIEWER,
    RANK_MEMBER,
    RANK_ADMIN,
};

struct standing {
    enum rank rank;
    const char *user;           // the Unix account of a person or login, else NULL
    const struct map *projects; // the owner strings of its projects, as keys; may be NULL
};

// `roster` and `principal` may be NULL.
struct standing roster_find_standing(const struct roster *roster, const char *principal);
// Whether it may read and change what `owner` has. An admin acts for every owner, a member for her
// own account and her projects, and no other rank for any. `owner` may be NULL.
bool standing_acts_for(struct standing standing, const char *owner);
// All owners for which a member acts, as a list that ends with NULL. It is empty for other ranks.
const char **standing_list_owners(struct standing standing, struct arena *arena);
// The rank that an account's role names: "admin", "member" or "viewer". Otherwise RANK_NONE.
enum rank rank_from_role(const char *role);

static inline bool rank_is_member_or_viewer(enum rank rank)
{
    return rank == RANK_MEMBER || rank == RANK_VIEWER;
}
