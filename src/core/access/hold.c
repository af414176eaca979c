// SPDX-License-Identifier: Apache-2.0
//
// A backup's accounts may have been removed since. So a restore *holds* their logins: a person gets
// no pass, and no secret matches a service account. They keep their roles, so their work goes on.
// An account that an admin has added or changed since the restore is not held.
//
// The hold ends when an admin confirms the accounts, or when every agent of the backup is back or
// removed. An agent gives its roster before it returns, and one of them may have been off, so the
// first is not enough. Without any agent or any roster, the cluster cannot know, and the hold
// stays.

#include <sys/param.h>

#include "access/internal.h"
#include "auth/hold.h"
#include "wire/shape.h"

static void put_hold(struct access *a, Meseta__Access__Hold *hold)
{
    Meseta__Access__Cluster cluster = *access_cluster(a);
    cluster.hold = hold;
    access_put(a, ACCESS_CLUSTER, "", &cluster.base);
}

void access_begin_hold(struct access *a)
{
    Meseta__Access__Hold hold = MESETA__ACCESS__HOLD__INIT;
    bool has_logins = a->tables[ACCESS_GROUPS].count > 0;
    MAP_FOREACH (&a->tables[ACCESS_ACCOUNTS], entry) {
        const Meseta__Roster__Roster__Account *account = entry->value;
        has_logins |= rank_from_role(account->role) != RANK_NONE;
    }
    MAP_FOREACH (&a->tables[ACCESS_MACHINES], entry) {
        const Meseta__Access__Machine *machine = entry->value;
        if (machine->master == NULL)
            WIRE_SET(&hold, last_joined, MAX(hold.last_joined, machine->joined));
    }
    put_hold(a, has_logins ? &hold : NULL);
}

bool access_is_held(const struct access *a, const Meseta__Roster__Roster__Account *account)
{
    return access_cluster(a)->hold != NULL && rank_from_role(account->role) != RANK_NONE &&
           !access_has_grant(a, account->name);
}

void access_show_hold(const struct access *a, struct arena *arena, Meseta__Roster__Roster *roster)
{
    for (size_t i = 0; i < roster->n_accounts; i++) {
        Meseta__Roster__Roster__Account shown = *roster->accounts[i];
        if (shown.secret_hash == NULL || !access_is_held(a, &shown))
            continue;
        shown.secret_hash = arena_printf(arena, HOLD_HASH_PREFIX "%s", shown.secret_hash);
        roster->accounts[i] = arena_dup(arena, &shown, sizeof(shown));
    }
}

bool access_wants_roster(const struct access *a)
{
    return access_cluster(a)->hold != NULL && !access_cluster(a)->hold->has_roster;
}

void access_note_roster(struct access *a)
{
    if (!access_wants_roster(a))
        return;
    Meseta__Access__Hold hold = *access_cluster(a)->hold;
    WIRE_SET(&hold, has_roster, true);
    put_hold(a, &hold);
}

bool access_review_hold(struct access *a, const struct map *returned)
{
    const Meseta__Access__Hold *hold = access_cluster(a)->hold;
    size_t count = 0;
    if (hold == NULL || !hold->has_roster)
        return false;
    MAP_FOREACH (&a->tables[ACCESS_MACHINES], entry) {
        const Meseta__Access__Machine *machine = entry->value;
        if (machine->master != NULL || machine->joined > hold->last_joined)
            continue;
        if (!map_has(returned, machine->name))
            return false;
        count++;
    }
    if (count > 0)
        put_hold(a, NULL);
    return count > 0;
}
