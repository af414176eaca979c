// SPDX-License-Identifier: Apache-2.0
//
// A restored registry lacks the removals since its backup, but a later roster still shows them.
// This file repeats them. It only takes rights away, and leaves the masters alone. The roster lists
// no Unix groups and no stored secrets, so it has their newest *changes* instead.
//
// What an admin grants after the restore is newer than any roster of the lost masters. So each such
// grant is recorded, and exempt. The other rights of the same account or project are not.

#include <sys/param.h>

#include "access/internal.h"
#include "access/secrets.h"
#include "auth/hold.h"
#include "model/stack_label.h"
#include "wire/shape.h"

#define NO_SECRET_HASH "0000000000000000000000000000000000000000000000000000000000000000"

enum { CHANGES_MAX = 500 };

struct repeat {
    struct access *access;
    access_removal_fn *visit;
    void *ctx;
    size_t count;
    bool is_lost; // the roster is from before the restore
};

static const char *make_grant_key(struct access *a, enum access_table table, const char *name)
{
    static const char *const kinds[] = {[ACCESS_MACHINES] = "machines",
                                        [ACCESS_ACCOUNTS] = "accounts",
                                        [ACCESS_PROJECTS] = "projects",
                                        [ACCESS_GROUPS] = "groups",
                                        [ACCESS_SECRETS] = "secrets"};
    return arena_printf(a->scratch, "%s/%s", kinds[table], name);
}

void access_note_grant(struct access *a, enum access_table table, const char *name,
                       Meseta__Access__Grant grant)
{
    if (!access_cluster(a)->has_lost_version)
        return;
    const char *key = make_grant_key(a, table, name);
    const Meseta__Access__Grant *former = access_get(a, ACCESS_GRANTS, key);
    Meseta__Access__Grant next = MESETA__ACCESS__GRANT__INIT;
    if (former != NULL)
        next = *former;
    next.has_role = next.role |= grant.role;
    next.has_user = next.user |= grant.user;
    next.has_node_access = next.node_access |= grant.node_access;
    next.has_may_vouch = next.may_vouch |= grant.may_vouch;
    struct map accounts = MAP_INIT;
    WIRE_FOREACH (former, accounts, account)
        map_put(&accounts, account, account);
    for (size_t i = 0; i < grant.n_accounts; i++)
        map_put(&accounts, grant.accounts[i], grant.accounts[i]);
    next.accounts = arena_calloc(a->scratch, accounts.count + 1, sizeof(char *));
    next.n_accounts = 0;
    MAP_FOREACH (&accounts, entry)
        next.accounts[next.n_accounts++] = entry->value;
    map_free(&accounts);
    access_put(a, ACCESS_GRANTS, key, &next.base);
}

bool access_has_grant(const struct access *a, const char *kind, const char *name)
{
    AUTO_FREE char *key = mem_printf("%s/%s", kind, name); // a reader must not fill the scratch
    return access_get(a, ACCESS_GRANTS, key) != NULL;
}

// Prefers the owner's own, so that she pushes out nobody else's. The newest change always stays.
static void drop_oldest_secret(Meseta__Access__Cluster *cluster, const char *owner)
{
    size_t last = cluster->n_changes - 1, chosen = last;
    for (size_t i = last, own = last; i-- > 0;) {
        if (cluster->changes[i]->secret == NULL)
            continue;
        own = strcmp(cluster->changes[i]->name, owner) == 0 ? i : own;
        chosen = own < last ? own : i;
    }
    if (chosen == last)
        return;
    memmove(&cluster->changes[chosen], &cluster->changes[chosen + 1],
            (last - chosen) * sizeof(*cluster->changes));
    cluster->n_changes--;
}

// It takes the place of the former change of the same group or secret.
static void put_change(struct access *a, Meseta__Roster__Roster__Change *change)
{
    const Meseta__Access__Cluster *former = access_cluster(a);
    Meseta__Access__Cluster next = *former;
    next.changes = arena_calloc(a->scratch, former->n_changes + 1, sizeof(*next.changes));
    next.n_changes = 0;
    WIRE_FOREACH (former, changes, one)
        if (strcmp(one->name, change->name) != 0 || !text_is_equal(one->secret, change->secret))
            next.changes[next.n_changes++] = one;
    next.changes[next.n_changes++] = change;
    if (next.n_changes > CHANGES_MAX)
        drop_oldest_secret(&next, change->name);
    access_put(a, ACCESS_CLUSTER, "", &next.base);
}

void access_note_group(struct access *a, const char *name, const char *role)
{
    Meseta__Roster__Roster__Change change = MESETA__ROSTER__ROSTER__CHANGE__INIT;
    change.name = (char *)name;
    change.role = (char *)role;
    put_change(a, &change);
}

static bool awaits_renewal(const struct access *a, const Meseta__Roster__Roster__Change *change)
{
    WIRE_FOREACH (access_cluster(a), changes, one)
        if (strcmp(one->name, change->name) == 0 && text_is_equal(one->secret, change->secret))
            return !one->has_renewed;
    return false;
}

// A deleted secret stays listed when it is set again, since a backup may have the deleted value.
void access_note_secret(struct access *a, const char *owner, const char *name, bool is_deleted)
{
    // A stack's file is deleted when a deploy replaces it, and the restored stack needs it again.
    if (text_starts_with(name, STACK_UPLOAD_PREFIX))
        return;
    Meseta__Roster__Roster__Change change = MESETA__ROSTER__ROSTER__CHANGE__INIT;
    change.name = (char *)owner;
    change.secret = roster_hash_secret(a->scratch, name);
    const char *key = arena_printf(a->scratch, "%s/%s", owner, name);
    const Meseta__Access__Secret *secret = access_get(a, ACCESS_SECRETS, key);
    if (secret != NULL)
        WIRE_SET(&change, renewed, secret->updated);
    if (is_deleted || awaits_renewal(a, &change))
        put_change(a, &change);
    const char *grant_key = make_grant_key(a, ACCESS_SECRETS, key);
    if (!is_deleted)
        access_note_grant(a, ACCESS_SECRETS, key, (Meseta__Access__Grant){0});
    else if (access_get(a, ACCESS_GRANTS, grant_key) != NULL)
        access_delete(a, ACCESS_GRANTS, grant_key);
}

void access_note_gone(struct access *a, const char *key)
{
    Meseta__Roster__Roster__Revoked revoked =
        *(const Meseta__Roster__Roster__Revoked *)access_get(a, ACCESS_REVOKED, key);
    WIRE_SET(&revoked, is_gone, true);
    access_put(a, ACCESS_REVOKED, key, &revoked.base);
}

// Returns NULL unless an admin has granted something since the roster was made.
static const Meseta__Access__Grant *find_grant(const struct repeat *r, enum access_table table,
                                               const char *name)
{
    const char *key = make_grant_key(r->access, table, name);
    return r->is_lost ? access_get(r->access, ACCESS_GRANTS, key) : NULL;
}

static bool is_of_lost_masters(const struct access *a, const Meseta__Roster__Roster *roster)
{
    WIRE_FOREACH (roster, masters, master)
        if (map_has(&a->by_key, master->key))
            return false;
    return true;
}

const char *access_removal_text(enum access_removal what)
{
    static const char *const texts[] = {
        [ACCESS_REMOVED_ACCOUNT] = "the removal of the account",
        [ACCESS_LOWERED_ACCOUNT] = "a loss of rights, of a laptop or of the secret of the account",
        [ACCESS_LOWERED_PROJECT] = "a loss of accounts or of node access of the project",
        [ACCESS_REMOVED_MACHINE] = "the removal of the node",
        [ACCESS_LOWERED_MACHINE] = "the end of the login node",
        [ACCESS_GONE_MACHINE] = "the removal of the node",
        [ACCESS_LOWERED_GROUP] = "the removal, or a lower role, of the group",
        [ACCESS_REMOVED_SECRET] = "the removal of the secret",
        [ACCESS_REMOVED_PROJECT] = "the removal of the project",
    };
    return texts[what];
}

static void note(struct repeat *r, enum access_removal what, const char *name)
{
    r->count++;
    if (r->visit != NULL)
        r->visit(r->ctx, what, name);
}

static void close_account(struct repeat *r, const char *name, int64_t now)
{
    const Meseta__Roster__Roster__Account *own = access_get(r->access, ACCESS_ACCOUNTS, name);
    if (own == NULL) // she came after the backup, and a Unix group would admit her again
        access_close_account(r->access, name);
    else
        CHECK(access_remove_account(r->access, name, own->secret_hash != NULL, now, NULL) == 0);
    note(r, ACCESS_REMOVED_ACCOUNT, name);
}

static void lower_account(struct repeat *r, const Meseta__Roster__Roster__Account *later,
                          int64_t now)
{
    const Meseta__Roster__Roster__Account *own =
        access_get(r->access, ACCESS_ACCOUNTS, later->name);
    enum rank rank = rank_from_role(later->role);
    if (own != NULL ? rank_from_role(own->role) == RANK_NONE : rank != RANK_NONE)
        return;
    const Meseta__Access__Grant *grant = find_grant(r, ACCESS_ACCOUNTS, later->name);
    bool was_removed =
        rank == RANK_NONE || (own->secret_hash == NULL) != (later->secret_hash == NULL);
    if (was_removed && grant != NULL)
        return;
    if (was_removed || (!text_is_equal(own->user, later->user) && !WIRE_GET(grant, user))) {
        close_account(r, later->name, now); // it is gone, or its name is somebody else's
        return;
    }
    Meseta__Roster__Roster__Account next = *own;
    if (rank < rank_from_role(own->role) && !WIRE_GET(grant, role))
        next.role = later->role;
    const char *hash = later->secret_hash;
    if (hash != NULL && text_starts_with(hash, HOLD_HASH_PREFIX))
        hash += strlen(HOLD_HASH_PREFIX);
    // The login stays, since its apps start only while it exists.
    if (!text_is_equal(own->secret_hash, hash) && grant == NULL)
        next.secret_hash = (char *)NO_SECRET_HASH;
    next.node_access = own->node_access && (later->node_access || WIRE_GET(grant, node_access));
    if (wire_is_equal(&next.base, &own->base))
        return;
    if (rank != RANK_ADMIN && !WIRE_GET(grant, role))
        access_withdraw_tokens_of(r->access, own->name);
    access_put(r->access, ACCESS_ACCOUNTS, next.name, &next.base);
    note(r, ACCESS_LOWERED_ACCOUNT, later->name);
}

static void lower_project(struct repeat *r, const Meseta__Roster__Roster__Project *later)
{
    const Meseta__Roster__Roster__Project *own =
        access_get(r->access, ACCESS_PROJECTS, later->name);
    if (own == NULL && later->is_deleted) // data on the nodes may still have its name
        access_put(r->access, ACCESS_PROJECTS, later->name, &later->base);
    if (own == NULL || own->is_deleted)
        return;
    const Meseta__Access__Grant *grant = find_grant(r, ACCESS_PROJECTS, later->name);
    if (later->is_deleted && grant == NULL) {
        CHECK(access_delete_project(r->access, later->name, NULL) == 0);
        note(r, ACCESS_REMOVED_PROJECT, later->name);
        return;
    }
    struct map staying = MAP_INIT;
    WIRE_FOREACH (grant, accounts, name)
        map_put(&staying, name, name);
    WIRE_FOREACH (later, accounts, name)
        map_put(&staying, name, name);
    Meseta__Roster__Roster__Project next = *own;
    next.accounts = arena_calloc(r->access->scratch, own->n_accounts + 1, sizeof(char *));
    next.n_accounts = 0;
    WIRE_FOREACH (own, accounts, name)
        if (map_has(&staying, name))
            next.accounts[next.n_accounts++] = name;
    map_free(&staying);
    if (own->node_access && !later->node_access && !WIRE_GET(grant, node_access))
        WIRE_SET(&next, node_access, false);
    if (wire_is_equal(&next.base, &own->base))
        return;
    access_put(r->access, ACCESS_PROJECTS, next.name, &next.base);
    note(r, ACCESS_LOWERED_PROJECT, later->name);
}

static void lower_group(struct repeat *r, const Meseta__Roster__Roster__Change *later)
{
    const Meseta__Access__Group *own = access_get(r->access, ACCESS_GROUPS, later->name);
    if (own == NULL || rank_from_role(later->role) >= rank_from_role(own->role) ||
        find_grant(r, ACCESS_GROUPS, later->name) != NULL)
        return;
    access_store_group(r->access, later->name, later->role);
    note(r, ACCESS_LOWERED_GROUP, later->name);
}

static void remove_secret(struct repeat *r, const Meseta__Roster__Roster__Change *later)
{
    MAP_FOREACH (access_table(r->access, ACCESS_SECRETS), entry) {
        const Meseta__Access__Secret *own = entry->value;
        if (strcmp(own->owner, later->name) != 0 ||
            strcmp(roster_hash_secret(r->access->scratch, own->name), later->secret) != 0 ||
            (later->has_renewed && own->updated >= later->renewed) ||
            find_grant(r, ACCESS_SECRETS, entry->key) != NULL)
            continue;
        note(r, ACCESS_REMOVED_SECRET, entry->key);
        CHECK(access_remove_secret(r->access, own->owner, own->name, NULL) == 0);
        return;
    }
}

static void revoke_key(struct repeat *r, const Meseta__Roster__Roster__Revoked *later, int64_t now)
{
    const Meseta__Access__Laptop *laptop = access_get(r->access, ACCESS_LAPTOPS, later->key);
    const Meseta__Access__Machine *machine = map_get(&r->access->by_key, later->key);
    if (laptop != NULL &&
        access_remove_laptop(r->access, laptop->user, laptop->key, now, NULL) == 0)
        note(r, ACCESS_LOWERED_ACCOUNT, laptop->user);
    if (machine == NULL || machine->master != NULL)
        return;
    const Meseta__Access__Grant *grant = find_grant(r, ACCESS_MACHINES, machine->name);
    if (!later->only_as_voucher) {
        CHECK(access_remove_machine(r->access, machine->name, NULL, now, NULL) == 0);
        if (later->is_gone)
            access_note_gone(r->access, later->key);
        note(r, later->is_gone ? ACCESS_GONE_MACHINE : ACCESS_REMOVED_MACHINE, machine->name);
    } else if (machine->may_vouch && !WIRE_GET(grant, may_vouch)) {
        CHECK(access_set_vouching(r->access, machine->name, false, now, NULL) == 0);
        note(r, ACCESS_LOWERED_MACHINE, machine->name);
    }
}

size_t access_repeat_removals(struct access *a, const Meseta__Roster__Roster *later, int64_t now,
                              access_removal_fn *visit, void *ctx)
{
    bool is_lost =
        later->version <= access_cluster(a)->lost_version && is_of_lost_masters(a, later);
    struct repeat r = {.access = a, .visit = visit, .ctx = ctx, .is_lost = is_lost};
    // Before a lock in place, a removed account is not listed.
    if (access_cluster(a)->is_locking)
        return 0;
    // Groups come first, so that their users go on following them. The registry's own changes may
    // be out of date, since a leader of an earlier release does not keep them.
    bool is_own = later->version == access_cluster(a)->version;
    WIRE_FOREACH (later, changes, change) {
        if (!is_own && change->secret != NULL)
            remove_secret(&r, change);
        else if (!is_own && change->role != NULL)
            lower_group(&r, change);
    }
    WIRE_FOREACH (later, accounts, account)
        lower_account(&r, account, now);
    WIRE_FOREACH (later, projects, project)
        lower_project(&r, project);
    WIRE_FOREACH (later, revoked, revoked)
        revoke_key(&r, revoked, now);
    return r.count;
}

bool access_take_lost_roster(struct access *a, const Meseta__Roster__Roster *lost)
{
    Meseta__Access__Cluster cluster = *access_cluster(a);
    if (!cluster.has_lost_version || lost->version <= cluster.lost_version)
        return false;
    // A roster since the restore could undo what an admin has granted again.
    if (!is_of_lost_masters(a, lost))
        return false;
    cluster.lost_version = lost->version;
    // The restored rosters pass it, whatever the clocks say: an equal version means equal content.
    cluster.version = MAX(cluster.version, lost->version + 1);
    access_put(a, ACCESS_CLUSTER, "", &cluster.base);
    return true;
}
