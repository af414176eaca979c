// SPDX-License-Identifier: Apache-2.0
//
// The membership of a secure cluster: its CAs, nodes, accounts, laptops and tokens.
// proto/access.proto has the records. The shell does all cryptography, and passes fingerprints and
// hashes. Times are seconds since 1970.
//
// A call changes the state at once, or not at all. The shell then stores access_take_changes(), and
// lets nobody learn of the new state until that is durable. What a call returns lives until then.
//
// The error of a refusal is a sentence for the user. Its code is -EINVAL for a bad request, -EACCES
// for a caller who may not, -ENOENT for what is not there, and -EEXIST or -EPERM for a conflict.

#pragma once

#include "auth/join_token.h"
#include "auth/roster.h"
#include "base/arena.h"
#include "base/map.h"
#include "proto/access.pb-c.h"
#include "rollout/stored.h"

#define ACCESS_KEY_PREFIX "access/" // in the registry
#define ACCESS_TOKEN_PREFIX ACCESS_KEY_PREFIX "tokens/"

enum {
    ACCESS_DAY_S = 24 * 3600,
    ACCESS_LIFETIME_S = 30 * ACCESS_DAY_S, // the default for machines' certificates
    ACCESS_PASS_LIFETIME_S = 300,
    ACCESS_MASTERS_MAX = 9,
    ACCESS_ID_SIZE = 12, // the digits of a token's hash or a laptop's key that users see
};

struct access;

// ---- the store (store.c) ----

struct access *access_new(void);
struct access *access_free(struct access *a); // NULL is fine; returns NULL
// Loads one entry of the registry whose key has the prefix. Call access_loaded after the last.
int access_load(struct access *a, const char *key, const void *value, size_t size,
                struct error *err);
int access_loaded(struct access *a, struct error *err);
// Copies all records of `from`, as changes.
void access_adopt(struct access *a, const struct access *from);

// `value` is NULL for a deletion, and valid during the call.
typedef void access_change_fn(void *ctx, const char *key, const void *value, size_t size);
// Reports what has changed since the last call. Returns whether the roster is among it.
bool access_take_changes(struct access *a, int64_t now, access_change_fn *visit, void *ctx);

enum access_table {
    ACCESS_CLUSTER,
    ACCESS_MACHINES,
    ACCESS_ACCOUNTS,
    ACCESS_LAPTOPS,
    ACCESS_TOKENS,
    ACCESS_SESSIONS,
    ACCESS_REVOKED,
    ACCESS_GROUPS,
    ACCESS_ENROLLED,
    ACCESS_SETTINGS,
    ACCESS_PROJECTS,
    ACCESS_SECRETS,
    ACCESS_GRANTS,
    ACCESS_TABLE_COUNT,
};
// The table's messages by their keys.
const struct map *access_table(const struct access *a, enum access_table table);
// Returns NULL until the cluster is founded. All functions below but access_found require that.
const Meseta__Access__Cluster *access_cluster(const struct access *a);
Meseta__Roster__Roster access_make_roster(const struct access *a, struct arena *arena); // unsigned
void access_put_roster(const struct access *a, struct buf *out);                        // as JSON
// The daemons' settings, which src/core/rollout changes. NULL: the cluster has never had any.
const Meseta__Settings__Stored *access_settings(const struct access *a);
void access_put_settings(struct access *a, const Meseta__Settings__Stored *stored); // copies it
// The machine that has this host name or IP address, or NULL. `host` may be NULL.
const Meseta__Access__Machine *access_find_machine_at(const struct access *a, const char *host);

// ---- authorities and settings (authority.c) ----

int access_found(struct access *a, const Meseta__Access__Founding *founding, struct error *err);
const Meseta__Access__Authority *access_signer(const struct access *a);
// Makes `next` the signing CA. With `is_at_once`, or if the present CA is exposed, no earlier CA
// stays trusted, and the roster's era changes.
int access_replace_authority(struct access *a, const Meseta__Access__Authority *next,
                             bool is_at_once, int64_t now, struct error *err);
// Whether the cluster's own CA is so old that the shell should replace it.
bool access_wants_authority(const struct access *a, int64_t now);
// Counts the nodes that may still have a valid certificate from this CA.
size_t access_count_holders(const struct access *a, const char *authority, int64_t now);
int access_check_lifetime(int64_t seconds, struct error *err);
int access_change_settings(struct access *a, const Meseta__Access__Settings *settings,
                           struct error *err);
// Drops the CAs, revoked keys, tokens and sessions that nobody needs any more. Unless
// `is_clock_steady`, no token, session or revoked key is dropped for its age.
void access_tidy(struct access *a, int64_t now, bool is_clock_steady);

// ---- tokens (tokens.c) ----

int access_add_token(struct access *a, const Meseta__Access__NewToken *wish, const char *hash,
                     const char *maker, int64_t now, const Meseta__Access__Token **ret_token,
                     struct error *err);
int access_withdraw_token(struct access *a, const char *id, struct error *err);
// Returns "valid", "withdrawn", "used", "expired", or "outdated" after a change of the CA.
const char *access_token_state(const struct access *a, const Meseta__Access__Token *token,
                               int64_t now);
// Finds a token by the hash of its secret. Fails if no token has that secret.
int access_find_token(const struct access *a, const char *hash,
                      const Meseta__Access__Token **ret_token, struct error *err);

// ---- machines (machines.c) ----

// A certificate that the shell is to issue.
struct access_grant {
    enum member_kind kind;
    const char *name; // NULL: none
    const char *voucher;
    char *const *hosts;
    size_t host_count;
    int64_t lifetime_s;
};

struct access_newcomer {
    const char *token_hash;
    const char *name;
    const char *const *hosts; // other nodes connect to the first host
    size_t host_count;
    const char *keys[MEMBER_KIND_COUNT]; // that it has proven to hold; NULL: none of that kind
    uint32_t port, service_port;
};

// Checks the form of a newcomer, and makes its record in the arena.
int access_draft_machine(struct arena *arena, const struct access_newcomer *newcomer,
                         const Meseta__Access__Cluster *cluster, int64_t now,
                         Meseta__Access__Machine **ret_machine, struct error *err);
// Admits a machine or laptop.
int access_join(struct access *a, const struct access_newcomer *newcomer, int64_t now,
                struct access_grant ret_grants[MEMBER_KIND_COUNT], struct error *err);
// Renews the certificate for a node's or laptop's key. Without `hosts`, a node keeps its hosts. The
// first host is the node's address. Only a master's own key can change a master's address.
int access_renew(struct access *a, const char *key, const char *const *hosts, size_t host_count,
                 int64_t now, struct access_grant *ret_grant, struct error *err);
// Replaces the first host of the master with this key. Returns 1 if that changes the host.
int access_move_master(struct access *a, const char *key, const char *host, struct error *err);
int access_find_removable(const struct access *a, const char *name,
                          const Meseta__Access__Machine **ret_machine, struct error *err);
// Removes a node. A master knew the CA's key, so `next` then replaces the cluster's own CA at once,
// and a site's CA is marked as exposed. For an agent, `next` may be NULL.
int access_remove_machine(struct access *a, const char *name, const Meseta__Access__Authority *next,
                          int64_t now, struct error *err);
// Revokes the key of a master that a restore has forgotten, and treats the CA as above. Returns 1,
// and changes nothing, if the key is revoked already.
int access_remove_forgotten_master(struct access *a, const char *key,
                                   const Meseta__Access__Authority *next, int64_t now,
                                   struct error *err);
// For a restore after the loss of all masters. Removes all masters, also those that only `roster`
// lists, treats the CA as above, and admits the newcomer as the only master. It also removes
// all laptops, since a roster shows a laptop's removal only briefly, and holds the other logins.
// After an error, the state is unusable.
int access_replace_masters(struct access *a, const struct access_newcomer *newcomer,
                           const Meseta__Roster__Roster *roster,
                           const Meseta__Access__Authority *next, int64_t now, struct error *err);
// Sets whether the node is a login node. Clearing that ends the node's passes at once.
int access_set_vouching(struct access *a, const char *name, bool may_vouch, int64_t now,
                        struct error *err);
// Finds the node that has this principal and this key. A certificate is not enough: it may be from
// before a restore, or forged with a CA's key.
int access_find_holder(const struct access *a, const char *principal, const char *key,
                       const Meseta__Access__Machine **ret_machine, struct error *err);
void access_note_in_group(struct access *a, const char *name);

// ---- hosts (names.c) ----

// A machine needs its names and its first IP address. Its other addresses, such as those of
// bridges, may be left out of its certificates.
bool access_is_host_needed(const char *const *hosts, size_t index);

// ---- people (accounts.c) ----

// Adds an account, or changes its role. A named login gets `secret_hash` in either case.
int access_put_account(struct access *a, const Meseta__Access__NewAccount *wish,
                       const char *secret_hash, struct error *err);
int access_remove_account(struct access *a, const char *name, bool is_login, int64_t now,
                          struct error *err);
int access_remove_laptop(struct access *a, const char *user, const char *id, int64_t now,
                         struct error *err);
// A machine asks for a pass of its local user.
struct access_pass_wish {
    const char *principal, *key; // of the machine
    const char *user;
    const char *pass_key; // NULL: it is not known yet
    bool is_for_task;
};
int access_grant_pass(struct access *a, const struct access_pass_wish *wish,
                      struct access_grant *ret_grant, struct error *err);

// ---- removals that a restore has undone (removals.c) ----

enum access_removal {
    ACCESS_REMOVED_ACCOUNT,
    ACCESS_LOWERED_ACCOUNT,
    ACCESS_LOWERED_PROJECT,
    ACCESS_REMOVED_MACHINE,
    ACCESS_LOWERED_MACHINE,
    ACCESS_GONE_MACHINE, // it was removed, and its agents were gone before
    ACCESS_LOWERED_GROUP,
    ACCESS_REMOVED_SECRET,
    ACCESS_REMOVED_PROJECT,
};
// Returns words such as "the removal of the account", which the name follows.
const char *access_removal_text(enum access_removal what);
// Records that the machine of this revoked key has no agent left.
void access_note_gone(struct access *a, const char *key);
typedef void access_removal_fn(void *ctx, enum access_removal what, const char *name);
// Takes away the rights that `later` shows as lost, and counts the changes. A master must have made
// that roster. If it is a lost master's, the grants since the restore stay. `visit` may be NULL.
size_t access_repeat_removals(struct access *a, const Meseta__Roster__Roster *later, int64_t now,
                              access_removal_fn *visit, void *ctx);
// Returns whether the roster is from before access_replace_masters, and newer than the backup and
// than all that were taken since. The caller then repeats its removals.
bool access_take_lost_roster(struct access *a, const Meseta__Roster__Roster *lost);

// ---- the hold on logins after a restore (hold.c) ----

bool access_is_held(const struct access *a, const Meseta__Roster__Roster__Account *account);

// ---- projects (projects.c) ----

// A service account whose `user` is the project is removed when it leaves, or the project ends.
int access_change_project(struct access *a, const Meseta__Access__ProjectChange *change,
                          struct error *err);
int access_delete_project(struct access *a, const char *name, struct error *err);

// ---- Unix groups (groups.c) ----

#define ACCESS_GROUP_PREFIX "@" // marks a group's name in commands and routes

// Adds a group, or changes its role. `name` has no prefix. `role` is NULL for the present role.
int access_put_group(struct access *a, const char *name, const char *role, struct error *err);
int access_remove_group(struct access *a, const char *name, struct error *err);
// Whether there are groups, and no admin has added or removed the user by her name.
bool access_may_enroll(const struct access *a, const char *user);
// Whether the shell has to look up the user's groups, and call access_enroll, before each pass.
bool access_needs_groups(const struct access *a, const struct access_pass_wish *wish);
// `groups` are those of the table that list the user. Returns 1 if her account is new or has
// another role now, and 0 if it stays. -EACCES: she gets no pass.
int access_enroll(struct access *a, const char *user, const char *const *groups, size_t count,
                  struct error *err);
// Returns how often the shell looks up each enrolled user's groups, and calls access_review.
int64_t access_review_interval(const struct access *a);
// `count` is 0 also if the lookup has failed. Returns whether she has another role now.
bool access_review(struct access *a, const char *user, const char *const *groups, size_t count,
                   int64_t now);
