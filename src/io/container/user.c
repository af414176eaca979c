// SPDX-License-Identifier: Apache-2.0

#include "container/user.h"

#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "env/machine.h"
#include "model/project.h"

enum { PASSWD_TEXT_SIZE = 16 * 1024, GROUPS_MAX = 65536 };

static void find_groups(const char *name, struct user *user)
{
    int count = 32;
    for (;;) {
        user->groups = mem_realloc_array(user->groups, (size_t)count, sizeof(gid_t));
        int wanted = count;
        if (getgrouplist(name, user->gid, user->groups, &wanted) >= 0) {
            user->group_count = (size_t)wanted;
            return;
        }
        if (count >= GROUPS_MAX) {
            user->group_count = (size_t)count;
            return;
        }
        count = wanted > count ? wanted : count * 2;
    }
}

// The agent's own user needs no entry in the user database. Returns NULL for any other.
static struct user *find_own(const char *name)
{
    AUTO_FREE char *own = machine_user_name();
    if (strcmp(name, own) != 0)
        return NULL;
    struct user *user = mem_zalloc(sizeof(*user));
    *user = (struct user){.uid = geteuid(), .gid = getegid(), .home = mem_strdup("/")};
    find_groups(name, user);
    return user;
}

static struct user *make_project_user(const char *owner, gid_t first_id, struct error *err)
{
    if (first_id == 0) {
        error_set(err, -EINVAL, "This node knows no range of ids for '%s'", owner);
        return NULL;
    }
    return user_copy(&(struct user){.uid = first_id,
                                    .gid = first_id,
                                    .groups = &first_id,
                                    .group_count = 1,
                                    .home = (char *)"/"});
}

static void *find(const char *name, uint64_t first_id, struct error *err)
{
    if (owner_is_project(name))
        return make_project_user(name, (gid_t)first_id, err);
    char text[PASSWD_TEXT_SIZE];
    struct passwd entry, *found = NULL;
    int code = getpwnam_r(name, &entry, text, sizeof(text), &found);
    if (found == NULL) {
        bool is_unknown = code == 0 || code == ENOENT || code == ESRCH;
        struct user *own = is_unknown ? find_own(name) : NULL;
        if (!is_unknown)
            error_errno(err, -code, "Failed to look up user '%s'", name);
        else if (own == NULL)
            error_set(err, -ENOENT, "No such user '%s'", name);
        return own;
    }
    struct user *user = mem_zalloc(sizeof(*user));
    user->uid = entry.pw_uid;
    user->gid = entry.pw_gid;
    user->home = mem_strdup(entry.pw_dir);
    find_groups(name, user);
    return user;
}

struct user *user_copy(const struct user *user)
{
    struct user *copy = mem_dup(user, sizeof(*user));
    copy->groups = mem_dup(user->groups, user->group_count * sizeof(gid_t));
    copy->home = mem_strdup(user->home);
    return copy;
}

struct user *user_free(struct user *user)
{
    if (user != NULL) {
        mem_free(user->groups);
        mem_free(user->home);
        mem_free(user);
    }
    return NULL;
}

static void free_found(void *found)
{
    user_free(found);
}

const struct lookup_kind user_lookup = {
    .pool = ENV_POOL_USERS,
    .find = find,
    .free = free_found,
    .what = "The user",
    .complaint = "is still being looked up: this machine's name service does not answer. "
                 "Containers that are to run as that user wait for it",
};
