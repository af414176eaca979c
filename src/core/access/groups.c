// SPDX-License-Identifier: Apache-2.0
//
// Unix groups as members. A user of such a group is *enrolled* at her first pass: she gets an
// ordinary account, so nothing outside this core knows of groups. Each later pass needs her groups
// again, and the shell *reviews* all enrolled users regularly.
//
// An outage of LDAP lists nobody, and closing an account stops its user's work. So a user whom a
// review misses stops being an admin at once, but her account is closed only some reviews later.

#include "access/internal.h"

enum { GROUPS_MAX = 100, MISSED_REVIEWS_MAX = 10 };

// Returns the highest role of these groups, or NULL if the table has none of them.
static const char *find_role(const struct access *a, const char *const *names, size_t count)
{
    static const char *const roles[] = {"admin", "member", "viewer"};
    for (size_t rank = 0; rank < ARRAY_COUNT(roles); rank++) {
        for (size_t i = 0; i < count; i++) {
            const Meseta__Access__Group *group = access_get(a, ACCESS_GROUPS, names[i]);
            if (group != NULL && strcmp(group->role, roles[rank]) == 0)
                return roles[rank];
        }
    }
    return NULL;
}

// Returns 1 if the account has changed. A NULL `role` closes the account.
static int give_role(struct access *a, const char *user, const char *role, struct error *err)
{
    const Meseta__Roster__Roster__Account *account = access_get(a, ACCESS_ACCOUNTS, user);
    if (account != NULL && strcmp(account->role, role != NULL ? role : "none") == 0)
        return 0;
    if (role == NULL) {
        access_close_account(a, user);
        return 1;
    }
    Meseta__Access__NewAccount wish = MESETA__ACCESS__NEW_ACCOUNT__INIT;
    wish.name = (char *)user;
    wish.role = (char *)role;
    int r = access_store_account(a, &wish, NULL, err);
    return r < 0 ? r : 1;
}

// Gives the user the role that follows from the enrollment, and stores that with those of its
// groups that the table has. Returns as give_role.
static int apply(struct access *a, Meseta__Access__Enrollment enrollment, struct error *err)
{
    char *const *names = enrollment.groups;
    size_t count = enrollment.n_groups;
    const char *role = find_role(a, (const char *const *)names, count);
    if (enrollment.has_missing_since && text_is_equal(role, "admin"))
        role = "member";
    int r = give_role(a, enrollment.user, role, err);
    if (r < 0)
        return r;
    enrollment.groups = arena_calloc(a->scratch, count + 1, sizeof(*enrollment.groups));
    enrollment.n_groups = 0;
    for (size_t i = 0; i < count; i++)
        if (access_get(a, ACCESS_GROUPS, names[i]) != NULL)
            enrollment.groups[enrollment.n_groups++] = names[i];
    const Meseta__Access__Enrollment *former = access_get(a, ACCESS_ENROLLED, enrollment.user);
    if (former == NULL || !wire_is_equal(&former->base, &enrollment.base))
        access_put(a, ACCESS_ENROLLED, enrollment.user, &enrollment.base);
    return r;
}

// Recomputes the role of each enrolled user. Call it after the table of groups has changed.
static void apply_all(struct access *a)
{
    const struct map *table = &a->tables[ACCESS_ENROLLED];
    const void **all = arena_calloc(a->scratch, table->count + 1, sizeof(*all));
    size_t count = 0;
    MAP_FOREACH (table, entry)
        all[count++] = entry->value;
    for (size_t i = 0; i < count; i++)
        CHECK(apply(a, *(const Meseta__Access__Enrollment *)all[i], NULL) >= 0);
}

void access_store_group(struct access *a, const char *name, const char *role)
{
    Meseta__Access__Group group = MESETA__ACCESS__GROUP__INIT;
    group.name = (char *)name;
    group.role = (char *)role;
    if (rank_from_role(role) == RANK_NONE)
        access_delete(a, ACCESS_GROUPS, name);
    else
        access_put(a, ACCESS_GROUPS, name, &group.base);
    access_note_group(a, name, role);
    apply_all(a);
}

int access_put_group(struct access *a, const char *name, const char *role, struct error *err)
{
    const Meseta__Access__Group *former = access_get(a, ACCESS_GROUPS, name);
    if (role == NULL)
        role = former != NULL ? former->role : "member";
    int r = access_check_group_name(name, err);
    if (r == 0)
        r = access_check_role(role, err);
    if (r < 0)
        return r;
    if (former == NULL && a->tables[ACCESS_GROUPS].count >= GROUPS_MAX)
        return error_set(err, -EPERM, "A cluster has room for %d groups", GROUPS_MAX);
    // Earlier releases took "@NAME" for the name of a person.
    const char *marked = arena_printf(a->scratch, ACCESS_GROUP_PREFIX "%s", name);
    const Meseta__Roster__Roster__Account *namesake;
    AUTO_FREE char *word = shell_word(marked);
    if (access_find_person(a, marked, &namesake, NULL) == 0)
        return error_set(err, -EEXIST,
                         "'%s' is the name of a user, who is no group: run `mesos user remove %s` "
                         "first",
                         marked, word);
    access_store_group(a, name, role);
    access_note_grant(a, ACCESS_GROUPS, name, (Meseta__Access__Grant){0});
    return 0;
}

int access_remove_group(struct access *a, const char *name, struct error *err)
{
    if (access_get(a, ACCESS_GROUPS, name) == NULL)
        return error_set(err, -ENOENT, "There is no group '%.80s': see 'mesos user list'", name);
    access_store_group(a, name, "none");
    return 0;
}

static bool follows_groups(const struct access *a, const char *user)
{
    return access_get(a, ACCESS_ACCOUNTS, user) == NULL ||
           access_get(a, ACCESS_ENROLLED, user) != NULL;
}

bool access_may_enroll(const struct access *a, const char *user)
{
    return a->tables[ACCESS_GROUPS].count > 0 && follows_groups(a, user);
}

bool access_needs_groups(const struct access *a, const struct access_pass_wish *wish)
{
    return access_may_enroll(a, wish->user) && access_check_voucher(a, wish, NULL) == 0;
}

int access_enroll(struct access *a, const char *user, const char *const *groups, size_t count,
                  struct error *err)
{
    if (!follows_groups(a, user)) // an admin has decided meanwhile
        return 0;
    if (find_role(a, groups, count) == NULL) {
        AUTO_FREE char *word = shell_word(user);
        return error_set(err, -EACCES,
                         "'%.60s' is no user of this cluster, and the leading master finds her in "
                         "none of its groups: an admin runs `mesos user add %.60s`",
                         user, word);
    }
    Meseta__Access__Enrollment enrollment = MESETA__ACCESS__ENROLLMENT__INIT;
    enrollment.user = (char *)user;
    enrollment.groups = (char **)groups;
    enrollment.n_groups = count;
    return apply(a, enrollment, err);
}

int64_t access_review_interval(const struct access *a)
{
    return access_pass_lifetime(a);
}

bool access_review(struct access *a, const char *user, const char *const *groups, size_t count,
                   int64_t now)
{
    const Meseta__Access__Enrollment *stored = access_get(a, ACCESS_ENROLLED, user);
    if (stored == NULL)
        return false;
    if (find_role(a, groups, count) != NULL)
        return access_enroll(a, user, groups, count, NULL) > 0;
    Meseta__Access__Enrollment enrollment = *stored;
    if (!enrollment.has_missing_since)
        enrollment.missing_since = now;
    enrollment.has_missing_since = true;
    if (now - enrollment.missing_since >= MISSED_REVIEWS_MAX * access_review_interval(a))
        enrollment.n_groups = 0;
    return apply(a, enrollment, NULL) > 0;
}
