// SPDX-License-Identifier: Apache-2.0
//
// People, named logins and laptops, and who gets a pass.

#include "access/internal.h"
#include "access/sessions.h"
#include "auth/guest.h"
#include "auth/hold.h"
#include "model/project.h"

// A certificate's name has 64 bytes, and may need room for PRINCIPAL_MEMBER_SUFFIX.
enum { NAME_SIZE_MAX = 56, ACCOUNTS_MAX = 50000, LAPTOPS_OF_PERSON_MAX = 100 };

static const Meseta__Roster__Roster__Account *find_live(const struct access *a, const char *name)
{
    const Meseta__Roster__Roster__Account *account = access_get(a, ACCESS_ACCOUNTS, name);
    return account != NULL && rank_from_role(account->role) != RANK_NONE ? account : NULL;
}

int access_find_person(const struct access *a, const char *name,
                       const Meseta__Roster__Roster__Account **ret_account, struct error *err)
{
    const Meseta__Roster__Roster__Account *account = find_live(a, name);
    if (account == NULL) {
        AUTO_FREE char *word = shell_word(name);
        return error_set(err, -EACCES,
                         "'%.80s' is no user of this cluster: an admin runs `mesos user add %.80s`",
                         name, word);
    }
    if (account->secret_hash != NULL)
        return error_set(err, -EACCES,
                         "'%s' is a service account, not a person: it logs in with its secret",
                         name);
    *ret_account = account;
    return 0;
}

// ---- accounts ----

static bool is_guest(const Meseta__Roster__Roster__Account *account)
{
    return account->secret_hash == NULL && user_is_guest(account->user) &&
           strcmp(account->user + strlen(GUEST_PREFIX), account->name) == 0;
}

static int check_kind(const Meseta__Roster__Roster__Account *account, bool is_login,
                      struct error *err)
{
    if (account == NULL || (account->secret_hash != NULL) == is_login)
        return 0;
    return error_set(err, -EEXIST, "'%s' is a %s: see 'mesos %s list'", account->name,
                     is_login ? "person" : "service account", is_login ? "user" : "logins");
}

int access_check_role(const char *role, struct error *err)
{
    if (rank_from_role(role) != RANK_NONE)
        return 0;
    return error_set(err, -EINVAL, "'%.80s' is no role: take admin, member or viewer", role);
}

static int check_account(const Meseta__Roster__Roster__Account *account, struct error *err)
{
    enum rank rank = rank_from_role(account->role);
    int r = access_check_user_name(account->name, "an account", NAME_SIZE_MAX, err);
    if (r == 0)
        r = access_check_role(account->role, err);
    if (r < 0)
        return r;
    if (strcmp(account->name, "root") == 0)
        return error_set(err, -EINVAL,
                         "root cannot be an account: on a master, root is an admin anyway");
    if (account->user == NULL || is_guest(account))
        return 0;
    if (account->secret_hash == NULL)
        return error_set(err, -EINVAL, "A person runs work as herself, so she takes no 'user'");
    if (owner_is_project(account->user))
        return 0;
    if (strcmp(account->user, "root") == 0 && rank != RANK_ADMIN)
        return error_set(err, -EINVAL, "Only an admin may run work as root: add --role=admin");
    return access_check_user_name(account->user, "a Unix account", NAME_SIZE_MAX, err);
}

// Refuses a user named like the service's role. A member may use that role, and so its volumes.
static int check_not_services_role(const struct access *a, const char *user, struct error *err)
{
    const Meseta__Settings__Stored *stored = access_settings(a);
    for (size_t i = 0; stored != NULL && i < stored->n_settings; i++) {
        const Meseta__Settings__Setting *one = stored->settings[i];
        if (strcmp(one->name, "mesos_role") == 0 && text_is_equal(one->value, user))
            return error_set(err, -EEXIST,
                             "'%s' is the role of the apps, so a user of that name could read "
                             "their volumes. Use a Unix account with another name",
                             user);
    }
    return 0;
}

int access_store_account(struct access *a, const Meseta__Access__NewAccount *wish,
                         const char *secret_hash, struct error *err)
{
    const Meseta__Roster__Roster__Account *former = find_live(a, wish->name);
    Meseta__Roster__Roster__Account account = MESETA__ROSTER__ROSTER__ACCOUNT__INIT;
    account.role = (char *)"member";
    if (former != NULL)
        account = *former;
    account.name = wish->name;
    account.role = wish->role != NULL ? wish->role : account.role;
    account.user = wish->user != NULL ? wish->user : account.user;
    account.secret_hash = wish->is_login ? (char *)secret_hash : NULL;
    int r = check_kind(former, wish->is_login, err);
    if (r == 0)
        r = check_account(&account, err);
    if (r == 0 && wish->is_login && owner_is_project(account.user))
        r = access_check_project(a, project_from_owner(account.user), err);
    if (r == 0 && (former == NULL || wish->user != NULL))
        r = check_not_services_role(a, account.user != NULL ? account.user : account.name, err);
    if (r < 0)
        return r;
    if (access_get(a, ACCESS_ACCOUNTS, wish->name) == NULL &&
        a->tables[ACCESS_ACCOUNTS].count >= ACCOUNTS_MAX)
        return error_set(err, -EPERM, "A cluster has room for %d names of accounts", ACCOUNTS_MAX);
    if (former != NULL && rank_from_role(former->role) == RANK_ADMIN &&
        rank_from_role(account.role) != RANK_ADMIN)
        access_withdraw_tokens_of(a, account.name);
    if (former == NULL && (wish->is_login || is_guest(&account)))
        access_leave_projects(a, account.name); // those of a Unix user who has left her group
    access_put(a, ACCESS_ACCOUNTS, account.name, &account.base);
    return 0;
}

static void end_enrollment(struct access *a, const char *name)
{
    if (access_get(a, ACCESS_ENROLLED, name) != NULL)
        access_delete(a, ACCESS_ENROLLED, name);
}

int access_put_account(struct access *a, const Meseta__Access__NewAccount *wish,
                       const char *secret_hash, struct error *err)
{
    // A role that came from a group does not outlast the group.
    Meseta__Access__NewAccount own = *wish;
    if (own.role == NULL && access_get(a, ACCESS_ENROLLED, wish->name) != NULL)
        own.role = (char *)"member";
    bool is_new = find_live(a, wish->name) == NULL;
    int r = access_store_account(a, &own, secret_hash, err);
    if (r < 0)
        return r;
    end_enrollment(a, wish->name);
    access_note_grant(a, ACCESS_ACCOUNTS, wish->name,
                      (Meseta__Access__Grant){.role = is_new || own.role != NULL,
                                              .user = is_new || own.user != NULL});
    return 0;
}

void access_close_account(struct access *a, const char *name)
{
    Meseta__Roster__Roster__Account account = MESETA__ROSTER__ROSTER__ACCOUNT__INIT;
    account.name = (char *)name;
    account.role = (char *)"none";
    access_withdraw_tokens_of(a, name);
    access_end_sessions_of(a, name);
    access_put(a, ACCESS_ACCOUNTS, name, &account.base);
}

static void remove_laptop(struct access *a, const Meseta__Access__Laptop *laptop, int64_t now)
{
    access_revoke(a, laptop->key, now + ACCESS_PASS_LIFETIME_S);
    access_delete(a, ACCESS_LAPTOPS, laptop->key);
}

// Closes an account. Its name stays listed, or only the ACLs would limit its passes and frameworks.
// Before a lock in place it has no frameworks, and a credentials file may need the name.
int access_remove_account(struct access *a, const char *name, bool is_login, int64_t now,
                          struct error *err)
{
    const Meseta__Roster__Roster__Account *former = find_live(a, name);
    if (former == NULL && !is_login && access_get(a, ACCESS_ENROLLED, name) != NULL) {
        end_enrollment(a, name); // Her account is closed, but a group could open it again.
        access_leave_projects(a, name);
        return 0;
    }
    if (former == NULL)
        return error_set(err, -ENOENT, "There is no account '%.80s': see 'mesos %s list'", name,
                         is_login ? "logins" : "user");
    int r = check_kind(former, is_login, err);
    if (r < 0)
        return r;
    MAP_FOREACH (&a->tables[ACCESS_LAPTOPS], entry) {
        const Meseta__Access__Laptop *laptop = entry->value;
        if (strcmp(laptop->user, name) == 0)
            remove_laptop(a, laptop, now);
    }
    end_enrollment(a, name);
    access_leave_projects(a, name);
    access_close_account(a, name);
    if (access_cluster(a)->is_locking)
        access_delete(a, ACCESS_ACCOUNTS, name);
    return 0;
}

// ---- laptops ----

struct access_grant access_grant_laptop(const struct access *a,
                                        const Meseta__Access__Laptop *laptop)
{
    return (struct access_grant){.kind = MEMBER_KIND_PERSON,
                                 .name = laptop->user,
                                 .voucher = laptop->key,
                                 .lifetime_s = access_pass_lifetime(a)};
}

static int check_laptop(const struct access *a, const char *user,
                        const struct access_newcomer *newcomer, struct error *err)
{
    const Meseta__Roster__Roster__Account *account;
    size_t count = 0;
    MAP_FOREACH (&a->tables[ACCESS_LAPTOPS], entry)
        if (strcmp(((const Meseta__Access__Laptop *)entry->value)->user, user) == 0)
            count++;
    AUTO_FREE char *word = shell_word(user);
    if (count >= LAPTOPS_OF_PERSON_MAX)
        return error_set(err, -EPERM,
                         "'%s' has %d laptops: an admin runs `mesos user remove %s --laptop=ID`",
                         user, LAPTOPS_OF_PERSON_MAX, word);
    int r = access_find_person(a, user, &account, err);
    if (r == 0)
        r = access_check_name(newcomer->name, "a laptop", 64, err);
    return r < 0 ? r : access_check_new_key(a, newcomer->keys[MEMBER_KIND_PERSON], err);
}

int access_join_laptop(struct access *a, const Meseta__Access__Token *token,
                       const struct access_newcomer *newcomer, int64_t now,
                       struct access_grant *ret_grant, struct error *err)
{
    const char *key = newcomer->keys[MEMBER_KIND_PERSON];
    const Meseta__Access__Laptop *known = access_get(a, ACCESS_LAPTOPS, key);
    if (known != NULL && strcmp(known->token, token->hash) == 0) {
        *ret_grant = access_grant_laptop(a, known);
        return 0;
    }
    int r = access_check_token(a, token, now, err);
    if (r == 0)
        r = check_laptop(a, token->user, newcomer, err);
    if (r < 0)
        return r;
    Meseta__Access__Laptop laptop = MESETA__ACCESS__LAPTOP__INIT;
    laptop.key = (char *)key;
    laptop.user = token->user;
    laptop.name = (char *)newcomer->name;
    laptop.joined = now;
    laptop.token = token->hash;
    access_use_token(a, token);
    *ret_grant = access_grant_laptop(a, access_put(a, ACCESS_LAPTOPS, key, &laptop.base));
    return 0;
}

int access_remove_laptop(struct access *a, const char *user, const char *id, int64_t now,
                         struct error *err)
{
    MAP_FOREACH (&a->tables[ACCESS_LAPTOPS], entry) {
        const Meseta__Access__Laptop *laptop = entry->value;
        if (strlen(id) < ACCESS_ID_SIZE || !text_starts_with(laptop->key, id))
            continue;
        if (strcmp(laptop->user, user) == 0) {
            remove_laptop(a, laptop, now);
            return 0;
        }
    }
    return error_set(err, -ENOENT, "'%.80s' has no laptop with this id: see 'mesos user list'",
                     user);
}

// ---- passes ----

int access_check_voucher(const struct access *a, const struct access_pass_wish *wish,
                         struct error *err)
{
    bool is_master = text_starts_with(wish->principal, PRINCIPAL_MASTER_PREFIX);
    if (!is_master && !text_starts_with(wish->principal, PRINCIPAL_AGENT_PREFIX))
        return error_set(err, -EACCES, "Only a machine of the cluster can ask for a certificate");
    const Meseta__Access__Machine *machine;
    int r = access_find_holder(a, wish->principal, wish->key, &machine, err);
    if (r < 0)
        return r;
    if (!is_master && !machine->may_vouch)
        return error_set(err, -EACCES,
                         "The machine '%s' is no login node: work on a master, or ask an admin to "
                         "run 'mesos machine vouch %s'",
                         machine->name, machine->name);
    return 0;
}

int access_grant_pass(struct access *a, const struct access_pass_wish *wish,
                      struct access_grant *ret_grant, struct error *err)
{
    bool is_master = text_starts_with(wish->principal, PRINCIPAL_MASTER_PREFIX);
    int r = access_check_voucher(a, wish, err);
    if (r < 0)
        return r;
    // A pass for the login node's own key would count as a laptop's, which may be an admin's.
    if (wish->pass_key != NULL && access_check_new_key(a, wish->pass_key, NULL) < 0)
        return error_set(err, -EEXIST, "This key is a machine's or a laptop's: ask with a new key");
    const Meseta__Roster__Roster__Account *account;
    r = access_find_person(a, wish->user, &account, err);
    if (r < 0)
        return r;
    if (access_is_held(a, account))
        return error_set(err, -EACCES, HOLD_REFUSAL);
    if (is_guest(account))
        return error_set(err, -EACCES,
                         "The cluster's user '%s' was invited without a Unix account. If that is "
                         "you, an admin runs `mesos user remove` and `mesos user add`",
                         account->name);
    // A member can start, change or enter all work of her user, and on a master that work can edit
    // her login scripts. So only a master vouches for an admin, and for her tasks with its agent's
    // key.
    const Meseta__Access__Machine *machine = map_get(&a->by_key, wish->key);
    if (machine->master == NULL && rank_from_role(account->role) == RANK_ADMIN)
        return error_set(err, -EACCES,
                         "'%s' is an admin, so a login node does not vouch for her. Work on a "
                         "master, or be a member and administer with sudo there",
                         account->name);
    bool is_by_master = is_master && !wish->is_for_task;
    bool is_capped = !is_by_master && rank_from_role(account->role) == RANK_ADMIN;
    *ret_grant = (struct access_grant){
        .kind = MEMBER_KIND_PERSON,
        .name = is_capped ? arena_printf(a->scratch, "%s%s", account->name, PRINCIPAL_MEMBER_SUFFIX)
                          : account->name,
        .voucher = is_by_master ? wish->key : machine->agent->fingerprint,
        .lifetime_s = access_pass_lifetime(a),
    };
    return 0;
}
