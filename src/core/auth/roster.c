// SPDX-License-Identifier: Apache-2.0
//
// Parses the roster, and finds a principal's standing in it.

#include "auth/roster.h"

#include <errno.h>
#include <string.h>

#include "base/arena.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"
#include "wire/wire.h"

struct roster {
    struct arena *arena;
    const Meseta__Roster__Roster *message;
    struct map accounts; // by name
    struct map by_user;  // the accounts that can act as members
    struct map revoked;  // by key
};

// An agent's pass makes a member of a person who is an admin. A login goes before a person.
static void index_user(struct roster *roster, Meseta__Roster__Roster__Account *account)
{
    enum rank rank = rank_from_role(account->role);
    bool is_login = account->secret_hash != NULL;
    const char *user = account->user != NULL ? account->user : account->name;
    if (rank != RANK_MEMBER && (rank != RANK_ADMIN || is_login))
        return;
    if (is_login || !map_has(&roster->by_user, user))
        map_put(&roster->by_user, user, account);
}

static int index_message(struct roster *roster, struct error *err)
{
    const Meseta__Roster__Roster *message = roster->message;
    if (message->n_authorities == 0 || message->n_masters == 0)
        return error_set(err, -EINVAL, "it names no authority, or no master");
    for (size_t i = 0; i < message->n_accounts; i++) {
        const char *name = message->accounts[i]->name;
        if (map_put(&roster->accounts, name, message->accounts[i]) != NULL)
            return error_set(err, -EINVAL, "it lists the account '%s' twice", name);
        index_user(roster, message->accounts[i]);
    }
    for (size_t i = 0; i < message->n_revoked; i++)
        map_put(&roster->revoked, message->revoked[i]->key, message->revoked[i]);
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
                             .user = account->user != NULL ? account->user : account->name};
}
