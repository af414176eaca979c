// SPDX-License-Identifier: Apache-2.0
//
// A backup's accounts may have been removed since. So a restore *holds* their logins: a person gets
// no pass, and no secret matches a service account. Their tasks run on, but mesos-marathon starts
// no new one for them, or for a project.
// An account or project that an admin has added or changed since the restore is not held.
//
// Only an admin ends the hold. The nodes that return cannot, since each may have been off when
// somebody was removed.

#include "auth/hold.h"
#include "access/internal.h"
#include "wire/shape.h"

void access_begin_hold(struct access *a)
{
    Meseta__Access__Cluster cluster = *access_cluster(a);
    bool has_logins = a->tables[ACCESS_GROUPS].count > 0;
    MAP_FOREACH (&a->tables[ACCESS_ACCOUNTS], entry) {
        const Meseta__Roster__Roster__Account *account = entry->value;
        has_logins |= rank_from_role(account->role) != RANK_NONE;
    }
    WIRE_SET(&cluster, holds_logins, has_logins);
    access_put(a, ACCESS_CLUSTER, "", &cluster.base);
}

bool access_is_held(const struct access *a, const Meseta__Roster__Roster__Account *account)
{
    return access_cluster(a)->holds_logins && rank_from_role(account->role) != RANK_NONE &&
           !access_has_grant(a, "accounts", account->name);
}

void access_show_hold(const struct access *a, struct arena *arena, Meseta__Roster__Roster *roster)
{
    for (size_t i = 0; access_cluster(a)->holds_logins && i < roster->n_projects; i++) {
        roster->projects[i] = arena_dup(arena, roster->projects[i], sizeof(**roster->projects));
        if (!access_has_grant(a, "projects", roster->projects[i]->name))
            WIRE_SET(roster->projects[i], is_held, true);
    }
    for (size_t i = 0; i < roster->n_accounts; i++) {
        Meseta__Roster__Roster__Account shown = *roster->accounts[i];
        if (!access_is_held(a, &shown))
            continue;
        WIRE_SET(&shown, is_held, true);
        if (shown.secret_hash != NULL)
            shown.secret_hash = arena_printf(arena, HOLD_HASH_PREFIX "%s", shown.secret_hash);
        roster->accounts[i] = arena_dup(arena, &shown, sizeof(shown));
    }
}
