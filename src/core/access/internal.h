// SPDX-License-Identifier: Apache-2.0

#pragma once

#include <errno.h>
#include <string.h>

#include "access/access.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/shell_word.h"
#include "base/text.h"
#include "wire/wire.h"

// A margin for clocks that are behind the leader's clock.
enum { ACCESS_SLACK_S = 3600 };

// A record never changes. A change puts a new one in its place.
struct access {
    struct map tables[ACCESS_TABLE_COUNT]; // key -> message
    struct map arenas;                     // registry key -> the arena of that message
    struct map changed;                    // registry key -> its table, plus 1
    struct map by_key;                     // fingerprint -> Machine
    struct map by_host;                    // host -> Machine; no loopback hosts
    bool has_new_roster;
    // These last until access_take_changes.
    struct arena *scratch;
    struct arena **retired;
    size_t retired_count;
};

// store.c
// Stores a copy of the message, and returns that.
const void *access_put(struct access *a, enum access_table table, const char *key,
                       const ProtobufCMessage *message);
void access_delete(struct access *a, enum access_table table, const char *key);
void access_revoke(struct access *a, const char *key, int64_t expires);
void access_revoke_voucher(struct access *a, const char *key, int64_t expires); // only its passes

static inline const void *access_get(const struct access *a, enum access_table table,
                                     const char *key)
{
    return map_get(&a->tables[table], key);
}

// names.c
int access_check_name(const char *name, const char *what, size_t size_max, struct error *err);
int access_check_user_name(const char *name, const char *what, size_t size_max, struct error *err);
int access_check_group_name(const char *name, struct error *err);
// Returns the host's one spelling, or NULL if it is neither a name nor an IP address.
char *access_spell_host(struct arena *arena, const char *host);

// authority.c
int64_t access_pass_lifetime(const struct access *a);
// Whether the renewal is so recent that its answer may be lost, or its file not yet loaded.
bool access_is_just_renewed(const Meseta__Access__Cluster *cluster, const Meseta__Access__Key *key,
                            int64_t now);
void access_expose_authority(struct access *a);

// tokens.c
int access_check_token(const struct access *a, const Meseta__Access__Token *token, int64_t now,
                       struct error *err);
void access_use_token(struct access *a, const Meseta__Access__Token *token);
void access_withdraw_tokens_of(struct access *a, const char *user);

// machines.c
int access_check_new_key(const struct access *a, const char *key, struct error *err);

// removals.c
// Adds to the record of what admins have granted since a restore, if there was one. `table` is that
// of accounts, projects, machines, groups or secrets. The message's `base` need not be set.
void access_note_grant(struct access *a, enum access_table table, const char *name,
                       Meseta__Access__Grant grant);
bool access_has_grant(const struct access *a, const char *kind, const char *name);
// These list a change in the roster.
void access_note_group(struct access *a, const char *name, const char *role);
void access_note_secret(struct access *a, const char *owner, const char *name, bool is_deleted);

// hold.c
void access_begin_hold(struct access *a);
// Marks the secrets of held accounts in the roster. The copies are in the arena.
void access_show_hold(const struct access *a, struct arena *arena, Meseta__Roster__Roster *roster);

// groups.c
// Gives a group that role, and its users what follows from that. The role "none" removes it.
void access_store_group(struct access *a, const char *name, const char *role);

// projects.c
int access_check_project(const struct access *a, const char *name, struct error *err); // it exists
void access_leave_projects(struct access *a, const char *account);

// accounts.c
int access_check_role(const char *role, struct error *err);
// As access_put_account, but the account keeps its enrollment.
int access_store_account(struct access *a, const Meseta__Access__NewAccount *wish,
                         const char *secret_hash, struct error *err);
void access_close_account(struct access *a, const char *name); // it gets the role "none"
int access_check_voucher(const struct access *a, const struct access_pass_wish *wish,
                         struct error *err);
int access_find_person(const struct access *a, const char *name,
                       const Meseta__Roster__Roster__Account **ret_account, struct error *err);
int access_join_laptop(struct access *a, const Meseta__Access__Token *token,
                       const struct access_newcomer *newcomer, int64_t now,
                       struct access_grant *ret_grant, struct error *err);
struct access_grant access_grant_laptop(const struct access *a,
                                        const Meseta__Access__Laptop *laptop);
