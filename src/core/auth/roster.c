// SPDX-License-Identifier: Apache-2.0
//
// Parses the roster, and finds a principal's standing in it.

#include "auth/roster.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "base/arena.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"
#include "model/project.h"
#include "wire/shape.h"
#include "wire/wire.h"

struct roster {
    struct arena *arena;
    const Meseta__Roster__Roster *message;
    struct map accounts; // by name
    struct map by_user;  // the accounts that can act as members
    struct map revoked;  // by key
    struct map projects; // by owner string
    struct map joined;   // an account's name -> a map like `projects`, with that account's projects
    struct map namespaces; // -> the owner string
    struct map deleting;   // the owners that have deleted a secret, as keys
};

// Indexes an account by its Unix user. An admin counts too, since an agent's pass makes her a
// member. A service account wins over a person.
static void index_user(struct roster *roster, Meseta__Roster__Roster__Account *account)
{
    enum rank rank = rank_from_role(account->role);
    bool is_login = account->secret_hash != NULL;
    const char *user = account->user != NULL ? account->user : account->name;
    if (rank != RANK_MEMBER && (rank != RANK_ADMIN || is_login))
        return;
    if (is_login || !map_has(&roster->by_user, user))
        map_put(&roster->by_user, user, account);
    map_put(&roster->namespaces, owner_namespace(roster->arena, user), (void *)user);
}

static void index_project(struct roster *roster, Meseta__Roster__Roster__Project *project)
{
    char *owner = project_to_owner(roster->arena, project->name);
    map_put(&roster->projects, owner, project);
    if (project->is_deleted)
        return;
    map_put(&roster->namespaces, project->name, owner);
    for (size_t i = 0; i < project->n_accounts; i++) {
        struct map *joined = map_get(&roster->joined, project->accounts[i]);
        if (joined == NULL) {
            joined = arena_calloc(roster->arena, 1, sizeof(*joined));
            map_put(&roster->joined, project->accounts[i], joined);
        }
        map_put(joined, owner, project);
    }
}

static int index_message(struct roster *roster, struct error *err)
{
    const Meseta__Roster__Roster *message = roster->message;
    if (message->n_authorities == 0 || message->n_masters == 0)
        return error_set(err, -EINVAL, "it names no CA, or no master");
    for (size_t i = 0; i < message->n_accounts; i++) {
        const char *name = message->accounts[i]->name;
        if (map_put(&roster->accounts, name, message->accounts[i]) != NULL)
            return error_set(err, -EINVAL, "it lists the account '%s' twice", name);
        index_user(roster, message->accounts[i]);
    }
    for (size_t i = 0; i < message->n_projects; i++)
        index_project(roster, message->projects[i]);
    for (size_t i = 0; i < message->n_revoked; i++)
        map_put(&roster->revoked, message->revoked[i]->key, message->revoked[i]);
    WIRE_FOREACH (message, changes, one)
        if (one->secret != NULL && !one->has_renewed)
            map_put(&roster->deleting, one->name, one);
    return 0;
}

int roster_parse(const char *text, size_t size, struct roster **ret_roster, struct error *err)
{
    if (size > ROSTER_SIZE_MAX)
        return error_set(err, -EFBIG, "it has more than %d bytes", ROSTER_SIZE_MAX);
    struct roster *roster = mem_zalloc(sizeof(*roster));
    roster->arena = arena_new(0, 0);
    ProtobufCMessage *message;
    int r = wire_json_decode(&meseta__roster__roster__descriptor, roster->arena, text, size,
                             &message, err);
    if (r == 0) {
        roster->message = (const Meseta__Roster__Roster *)(const void *)message;
        r = index_message(roster, err);
    }
    if (r < 0) {
        roster_free(roster);
        return r;
    }
    *ret_roster = roster;
    return 0;
}

struct roster *roster_free(struct roster *roster)
{
    if (roster == NULL)
        return NULL;
    map_free(&roster->accounts);
    map_free(&roster->by_user);
    map_free(&roster->revoked);
    MAP_FOREACH (&roster->joined, entry)
        map_free(entry->value);
    map_free(&roster->joined);
    map_free(&roster->projects);
    map_free(&roster->namespaces);
    map_free(&roster->deleting);
    arena_free(roster->arena);
    mem_free(roster);
    return NULL;
}

void roster_replace(struct roster *roster, struct roster *with)
{
    struct roster former = *roster;
    *roster = *with;
    *with = former;
    roster_free(with);
}

const Meseta__Roster__Roster *roster_message(const struct roster *roster)
{
    return roster->message;
}

const Meseta__Roster__Roster__Master *roster_find_master(const struct roster *roster,
                                                         const char *key)
{
    for (size_t i = 0; i < roster->message->n_masters; i++)
        if (strcmp(roster->message->masters[i]->key, key) == 0)
            return roster->message->masters[i];
    return NULL;
}

const Meseta__Roster__Roster__Account *roster_find_account(const struct roster *roster,
                                                           const char *name)
{
    return map_get(&roster->accounts, name);
}

const Meseta__Roster__Roster__Account *roster_find_member_by_user(const struct roster *roster,
                                                                  const char *user)
{
    return roster != NULL && user != NULL ? map_get(&roster->by_user, user) : NULL;
}

const Meseta__Roster__Roster__Project *roster_find_project(const struct roster *roster,
                                                           const char *owner)
{
    return roster != NULL && owner != NULL ? map_get(&roster->projects, owner) : NULL;
}

bool roster_has_project(const struct roster *roster, const char *owner)
{
    const Meseta__Roster__Roster__Project *project = roster_find_project(roster, owner);
    return project != NULL && !project->is_deleted;
}

bool roster_is_members_owner(const struct roster *roster, const char *owner)
{
    return owner_is_project(owner) || roster_find_member_by_user(roster, owner) != NULL;
}

bool roster_allows_node_access(const struct roster *roster, const char *owner)
{
    if (!owner_is_project(owner))
        return true;
    const Meseta__Roster__Roster__Project *project = roster_find_project(roster, owner);
    if (project != NULL)
        return project->node_access;
    const Meseta__Roster__Roster__Account *guest = roster_find_member_by_user(roster, owner);
    return guest != NULL && guest->node_access;
}

const char *roster_find_namespace_owner(const struct roster *roster, const char *name)
{
    return roster != NULL ? map_get(&roster->namespaces, name) : NULL;
}

// This is FNV-1a.
char *roster_hash_secret(struct arena *arena, const char *name)
{
    uint64_t hash = UINT64_C(0xcbf29ce484222325);
    for (; *name != '\0'; name++)
        hash = (hash ^ (unsigned char)*name) * UINT64_C(0x100000001b3);
    return arena_printf(arena, "%016" PRIx64, hash);
}

bool roster_lacks_secret(const struct roster *roster, const char *owner, const char *name)
{
    if (!map_has(&roster->deleting, owner))
        return false;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *hash = roster_hash_secret(arena, name);
    WIRE_FOREACH (roster->message, changes, one)
        if (text_is_equal(one->secret, hash) && strcmp(one->name, owner) == 0)
            return !one->has_renewed;
    return false;
}

bool roster_is_revoked(const struct roster *roster, const char *key)
{
    const Meseta__Roster__Roster__Revoked *revoked = map_get(&roster->revoked, key);
    return revoked != NULL && !revoked->only_as_voucher;
}

bool roster_refuses_voucher(const struct roster *roster, const char *key)
{
    return map_has(&roster->revoked, key);
}

enum rank rank_from_role(const char *role)
{
    if (strcmp(role, "admin") == 0)
        return RANK_ADMIN;
    if (strcmp(role, "member") == 0)
        return RANK_MEMBER;
    if (strcmp(role, "viewer") == 0)
        return RANK_VIEWER;
    return RANK_NONE;
}

static struct standing find_master_standing(const struct roster *roster, const char *name)
{
    for (size_t i = 0; i < roster->message->n_masters; i++)
        if (strcmp(roster->message->masters[i]->name, name) == 0)
            return (struct standing){.rank = RANK_ADMIN};
    return (struct standing){.rank = RANK_NONE};
}

struct standing roster_find_standing(const struct roster *roster, const char *principal)
{
    if (roster == NULL || principal == NULL)
        return (struct standing){.rank = RANK_UNLISTED};
    if (text_starts_with(principal, PRINCIPAL_MASTER_PREFIX))
        return find_master_standing(roster, principal + strlen(PRINCIPAL_MASTER_PREFIX));
    if (text_starts_with(principal, PRINCIPAL_AGENT_PREFIX))
        return (struct standing){.rank = RANK_AGENT};
    bool is_capped = text_ends_with(principal, PRINCIPAL_MEMBER_SUFFIX);
    size_t size = strlen(principal) - (is_capped ? strlen(PRINCIPAL_MEMBER_SUFFIX) : 0);
    const Meseta__Roster__Roster__Account *account = map_get_n(&roster->accounts, principal, size);
    if (account == NULL)
        return (struct standing){.rank = is_capped ? RANK_NONE : RANK_UNLISTED};
    enum rank rank = rank_from_role(account->role);
    if (is_capped && rank == RANK_ADMIN)
        rank = RANK_MEMBER;
    return (struct standing){.rank = rank,
                             .user = account->user != NULL ? account->user : account->name,
                             .projects = map_get(&roster->joined, account->name)};
}

bool standing_acts_for(struct standing standing, const char *owner)
{
    if (standing.rank != RANK_MEMBER || owner == NULL)
        return standing.rank == RANK_ADMIN;
    return text_is_equal(owner, standing.user) ||
           (standing.projects != NULL && map_has(standing.projects, owner));
}

const char **standing_list_owners(struct standing standing, struct arena *arena)
{
    static const struct map none;
    const struct map *projects = standing.projects != NULL ? standing.projects : &none;
    const char **owners = arena_calloc(arena, projects->count + 2, sizeof(*owners));
    size_t count = 0;
    if (standing.rank != RANK_MEMBER)
        return owners;
    owners[count++] = arena_strdup(arena, standing.user);
    MAP_FOREACH (projects, entry)
        owners[count++] = arena_strdup(arena, entry->key);
    return owners;
}
