// SPDX-License-Identifier: Apache-2.0
//
// Projects and their accounts. Volumes, logs and ids on the nodes know a project only by its name.
// So a deleted project keeps its record, and the name is reused only on request.

#include "access/internal.h"
#include "auth/guest.h"
#include "model/project.h"
#include "wire/shape.h"

enum { PROJECTS_MAX = 2000, ACCOUNTS_OF_PROJECT_MAX = 1000, MEMBERSHIPS_MAX = 50000 };

int access_check_project(const struct access *a, const char *name, struct error *err)
{
    const Meseta__Roster__Roster__Project *project = access_get(a, ACCESS_PROJECTS, name);
    if (project != NULL && !project->is_deleted)
        return 0;
    return error_set(err, -ENOENT, "There is no project '%.80s': see `mesos project list`", name);
}

// Whether the account, which may be NULL, is a named login whose `user` is the project.
static bool is_own_login(const Meseta__Roster__Roster__Account *account, const char *project)
{
    return account != NULL && text_is_equal(project_from_owner(account->user), project);
}

static void remove_login(struct access *a, const char *name)
{
    access_leave_projects(a, name);
    access_close_account(a, name);
}

// Returns the names of the project's accounts as keys. The caller frees the map.
static struct map copy_accounts(const Meseta__Roster__Roster__Project *project)
{
    struct map accounts = MAP_INIT;
    for (size_t i = 0; project != NULL && i < project->n_accounts; i++)
        map_put(&accounts, project->accounts[i], project->accounts[i]);
    return accounts;
}

// `change` may be NULL.
static void store_project(struct access *a, const char *name, const struct map *accounts,
                          const Meseta__Access__ProjectChange *change)
{
    const Meseta__Roster__Roster__Project *former = access_get(a, ACCESS_PROJECTS, name);
    Meseta__Roster__Roster__Project project = MESETA__ROSTER__ROSTER__PROJECT__INIT;
    project.name = (char *)name;
    WIRE_SET(&project, node_access,
             WIRE_GET(change, has_node_access) ? change->node_access
                                               : WIRE_GET(former, node_access));
    project.accounts = arena_calloc(a->scratch, accounts->count + 1, sizeof(char *));
    MAP_FOREACH (accounts, entry)
        project.accounts[project.n_accounts++] = entry->key;
    access_put(a, ACCESS_PROJECTS, name, &project.base);
}

void access_leave_projects(struct access *a, const char *account)
{
    MAP_FOREACH (&a->tables[ACCESS_PROJECTS], entry) {
        const Meseta__Roster__Roster__Project *project = entry->value;
        struct map accounts = copy_accounts(project);
        if (map_remove(&accounts, account) != NULL)
            store_project(a, project->name, &accounts, NULL);
        map_free(&accounts);
    }
}

// ---- changes ----

static int check_creation(const struct access *a, const Meseta__Access__ProjectChange *change,
                          struct error *err)
{
    const char *name = change->name;
    const Meseta__Roster__Roster__Project *former = access_get(a, ACCESS_PROJECTS, name);
    if (project_check_name(name, err) < 0)
        return -EINVAL;
    if (former != NULL && !former->is_deleted)
        return error_set(err, -EEXIST, "The project '%s' exists: see `mesos project add`", name);
    if (former != NULL && !change->reuse)
        return error_set(err, -EEXIST,
                         "A deleted project was called '%s'. A new project of that name gets its "
                         "volume backups, its logs, its limits, and whatever else it has left. "
                         "Choose another name, or add --reuse",
                         name);
    if (former == NULL && a->tables[ACCESS_PROJECTS].count >= PROJECTS_MAX)
        return error_set(err, -EPERM, "A cluster has room for %d names of projects", PROJECTS_MAX);
    MAP_FOREACH (&a->tables[ACCESS_ACCOUNTS], entry) {
        const Meseta__Roster__Roster__Account *account = entry->value;
        const char *user = account->user != NULL ? account->user : account->name;
        if (rank_from_role(account->role) != RANK_NONE &&
            strcmp(owner_namespace(a->scratch, user), name) == 0)
            return error_set(err, -EEXIST,
                             "The account '%s' has the app ids below /%s. Choose another name",
                             account->name, name);
    }
    return 0;
}

static int add_account(const struct access *a, const char *project, char *name,
                       struct map *accounts, struct error *err)
{
    const Meseta__Roster__Roster__Account *account = access_get(a, ACCESS_ACCOUNTS, name);
    enum rank rank = account != NULL ? rank_from_role(account->role) : RANK_NONE;
    if (rank == RANK_NONE)
        return error_set(
            err, -ENOENT,
            "There is no account '%.80s': add it with `mesos user add` or `mesos logins add`",
            name);
    if (rank == RANK_VIEWER)
        return error_set(err, -EPERM,
                         "'%s' is a viewer, and so has no rights in a project. Give the account "
                         "--role=member first",
                         name);
    if (!is_own_login(account, project))
        map_put(accounts, name, name);
    return 0;
}

// Limits the memberships of projects, since they are in the roster, which each node gets.
static int check_size(const struct access *a, const char *name, size_t count, struct error *err)
{
    size_t sum = count;
    MAP_FOREACH (&a->tables[ACCESS_PROJECTS], entry)
        if (strcmp(entry->key, name) != 0)
            sum += ((const Meseta__Roster__Roster__Project *)entry->value)->n_accounts;
    if (count <= ACCOUNTS_OF_PROJECT_MAX && sum <= MEMBERSHIPS_MAX)
        return 0;
    return error_set(err, -EPERM, "A project has up to %d accounts, and all projects together %d",
                     ACCOUNTS_OF_PROJECT_MAX, MEMBERSHIPS_MAX);
}

static int edit_accounts(const struct access *a, const Meseta__Access__ProjectChange *change,
                         struct map *accounts, struct error *err)
{
    for (size_t i = 0; i < change->n_add; i++) {
        int r = add_account(a, change->name, change->add[i], accounts, err);
        if (r < 0)
            return r;
    }
    for (size_t i = 0; i < change->n_remove; i++) {
        const char *name = change->remove[i];
        if (map_remove(accounts, name) == NULL &&
            !is_own_login(access_get(a, ACCESS_ACCOUNTS, name), change->name))
            return error_set(err, -ENOENT,
                             "'%.80s' is not in the project '%s': see `mesos project list`", name,
                             change->name);
    }
    return check_size(a, change->name, accounts->count, err);
}

// Changes a guest's node access. Her project "@NAME" has no record, so her account stores it.
static int change_guest(struct access *a, const Meseta__Access__ProjectChange *change,
                        struct error *err)
{
    const char *name = change->name + 1;
    const Meseta__Roster__Roster__Account *former = access_get(a, ACCESS_ACCOUNTS, name);
    if (former == NULL || !user_is_guest(former->user))
        return error_set(err, -ENOENT, "'%.80s' is no guest: see `mesos user list`", name);
    Meseta__Roster__Roster__Account account = *former;
    account.has_node_access = account.node_access = change->node_access;
    access_put(a, ACCESS_ACCOUNTS, name, &account.base);
    if (change->node_access)
        access_note_grant(a, ACCESS_ACCOUNTS, name, (Meseta__Access__Grant){.node_access = true});
    return 0;
}

int access_change_project(struct access *a, const Meseta__Access__ProjectChange *change,
                          struct error *err)
{
    if (change->name[0] == '@' && change->has_node_access && !change->create &&
        change->n_add + change->n_remove == 0)
        return change_guest(a, change, err);
    int r = change->create ? check_creation(a, change, err)
                           : access_check_project(a, change->name, err);
    if (r < 0)
        return r;
    struct map accounts = copy_accounts(access_get(a, ACCESS_PROJECTS, change->name));
    r = edit_accounts(a, change, &accounts, err);
    if (r == 0) {
        store_project(a, change->name, &accounts, change);
        access_note_grant(
            a, ACCESS_PROJECTS, change->name,
            (Meseta__Access__Grant){.node_access = change->create || change->node_access,
                                    .n_accounts = change->n_add,
                                    .accounts = change->add});
    }
    map_free(&accounts);
    for (size_t i = 0; r == 0 && i < change->n_remove; i++)
        if (is_own_login(access_get(a, ACCESS_ACCOUNTS, change->remove[i]), change->name))
            remove_login(a, change->remove[i]);
    return r;
}

int access_delete_project(struct access *a, const char *name, struct error *err)
{
    int r = access_check_project(a, name, err);
    if (r < 0)
        return r;
    MAP_FOREACH (&a->tables[ACCESS_ACCOUNTS], entry) {
        const Meseta__Roster__Roster__Account *account = entry->value;
        if (is_own_login(account, name))
            remove_login(a, account->name);
    }
    Meseta__Roster__Roster__Project project = MESETA__ROSTER__ROSTER__PROJECT__INIT;
    project.name = (char *)name;
    project.has_is_deleted = project.is_deleted = true;
    access_put(a, ACCESS_PROJECTS, name, &project.base);
    return 0;
}
