// SPDX-License-Identifier: Apache-2.0

#include "env/users.h"

#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/fd.h"
#include "base/mem.h"

enum {
    FIRST_UID = 1000,
    // The ids that systemd reserves, nobody, and the 16-bit value of "no user".
    RESERVED_UID_FIRST = 65520,
    RESERVED_UID_LAST = 65535,
    GROUP_TEXT_SIZE_MAX = 64 * 1024 * 1024,
    GROUPS_MAX = 65536, // Linux's limit for one user
    LOGIN_DEFS_SIZE_MAX = 1024 * 1024,
    PASSWD_TEXT_SIZE = 16 * 1024,
};

#define NFS_NOBODY_UID ((uid_t)4294967294U)

uid_t users_parse_first_uid(const char *login_defs)
{
    static const char key[] = "UID_MIN";
    uid_t first = FIRST_UID;
    for (const char *at = login_defs; *at != '\0'; at += strcspn(at, "\n")) {
        at += strspn(at, " \t\r\n");
        if (strncmp(at, key, strlen(key)) != 0)
            continue;
        const char *value = at + strlen(key);
        size_t blanks = strspn(value, " \t\"");
        if (blanks == 0 || value[blanks] < '0' || value[blanks] > '9')
            continue;
        unsigned long long number = strtoull(value + blanks, NULL, 0);
        if (number > 0 && number < NFS_NOBODY_UID)
            first = (uid_t)number;
    }
    return first;
}

// There is no upper limit, since directories such as LDAP have uids far above UID_MAX.
int users_check_uid(uid_t uid, uid_t first_uid, struct error *err)
{
    if (uid == 0)
        return error_set(err, -EPERM,
                         "Root gets no certificate. Run this as an ordinary user, or as root on a "
                         "master machine");
    bool is_reserved = uid >= RESERVED_UID_FIRST && uid <= RESERVED_UID_LAST;
    if (uid < first_uid || is_reserved || uid >= NFS_NOBODY_UID)
        return error_set(err, -EPERM,
                         "The user %u is a system account, and gets no certificate. An admin can "
                         "make a login for it with `mesos logins add`",
                         (unsigned)uid);
    return 0;
}

int users_check_person(uid_t uid, struct error *err)
{
    // People of a directory may have uids in systemd's range too, so only a uid in use counts.
    AUTO_FREE char *lock = mem_printf("/run/systemd/dynamic-uid/%u", (unsigned)uid);
    if (access(lock, F_OK) == 0)
        return error_set(err, -EPERM,
                         "The user %u is a dynamic user of systemd, and gets no certificate. An "
                         "admin can make a login for it with `mesos logins add`",
                         (unsigned)uid);
    AUTO_FREE char *login_defs = NULL;
    size_t size;
    (void)file_read("/etc/login.defs", LOGIN_DEFS_SIZE_MAX, &login_defs, &size, NULL);
    return users_check_uid(uid, users_parse_first_uid(login_defs != NULL ? login_defs : ""), err);
}

int users_find_person(uid_t uid, char **ret_name, struct error *err)
{
    int r = users_check_person(uid, err);
    if (r < 0)
        return r;
    char text[PASSWD_TEXT_SIZE];
    struct passwd entry, *found = NULL;
    int code = getpwuid_r(uid, &entry, text, sizeof(text), &found);
    if (found == NULL && code != 0 && code != ENOENT && code != ESRCH)
        return error_set(err, -EAGAIN, "This machine's name service cannot look up the user %u: %s",
                         (unsigned)uid, strerror(code));
    if (found == NULL)
        return error_set(err, -EPERM,
                         "The user %u has no name on this machine, and gets no certificate",
                         (unsigned)uid);
    if (strcmp(entry.pw_name, "root") == 0 || strcmp(entry.pw_name, "nobody") == 0)
        return error_set(err, -EPERM, "A user with the name '%s' gets no certificate",
                         entry.pw_name);
    *ret_name = mem_strdup(entry.pw_name);
    return 0;
}

static int refuse_lookup(int code, const char *name, struct error *err)
{
    if (code == 0 || code == ENOENT || code == ESRCH)
        return 0;
    return error_set(err, -EAGAIN, "The leading master's name service cannot look up '%.80s': %s",
                     name, strerror(code));
}

// Returns 0 or an errno code. *found stays NULL without such a group. The caller frees *text.
static int find_group(const char *name, struct group *entry, char **text, struct group **found)
{
    int code = ERANGE;
    // The text holds the names of all the group's users.
    for (size_t size = PASSWD_TEXT_SIZE; code == ERANGE && size <= GROUP_TEXT_SIZE_MAX; size *= 4) {
        mem_free(*text);
        *text = mem_alloc(size);
        code = getgrnam_r(name, entry, *text, size, found);
    }
    return code;
}

static bool has_id(const gid_t *ids, int count, gid_t id)
{
    for (int i = 0; i < count; i++)
        if (ids[i] == id)
            return true;
    return false;
}

// Returns 1 if the group is among the `ids`, and 0 if it is not, or does not exist.
static int has_group(const gid_t *ids, int count, const char *name, struct error *err)
{
    struct group entry, *found = NULL;
    AUTO_FREE char *text = NULL;
    int code = find_group(name, &entry, &text, &found);
    return found != NULL ? has_id(ids, count, entry.gr_gid) : refuse_lookup(code, name, err);
}

int users_keep_groups(const char *user, const char **groups, size_t *count, struct error *err)
{
    size_t given = *count;
    *count = 0;
    char text[PASSWD_TEXT_SIZE];
    struct passwd entry, *found = NULL;
    int code = getpwnam_r(user, &entry, text, sizeof(text), &found);
    if (found == NULL)
        return refuse_lookup(code, user, err);
    // A directory may also answer to other spellings. Those would be further accounts.
    if (strcmp(entry.pw_name, user) != 0 || users_check_person(entry.pw_uid, NULL) < 0)
        return 0;
    AUTO_FREE gid_t *ids = mem_calloc(GROUPS_MAX, sizeof(*ids));
    int id_count = GROUPS_MAX;
    if (getgrouplist(user, entry.pw_gid, ids, &id_count) < 0)
        id_count = GROUPS_MAX;
    for (size_t i = 0; i < given; i++) {
        int r = has_group(ids, id_count, groups[i], err);
        if (r < 0)
            return r;
        if (r > 0)
            groups[(*count)++] = groups[i];
    }
    return 0;
}

struct user_groups users_find_groups(struct arena *arena, const char *user)
{
    AUTO_FREE gid_t *ids = mem_alloc(GROUPS_MAX * sizeof(*ids));
    char text[PASSWD_TEXT_SIZE];
    struct passwd entry, *found = NULL;
    int count = GROUPS_MAX;
    if (getpwnam_r(user, &entry, text, sizeof(text), &found) != 0 || found == NULL)
        return (struct user_groups){0};
    if (getgrouplist(user, entry.pw_gid, ids, &count) < 0)
        count = GROUPS_MAX;
    return (struct user_groups){arena_dup(arena, ids, (size_t)count * sizeof(*ids)), count};
}

bool users_has_group(const struct user_groups *groups, gid_t id)
{
    return has_id(groups->ids, groups->count, id);
}

const char **users_list_group(struct arena *arena, const char *group, gid_t *ret_id)
{
    struct group entry, *found = NULL;
    AUTO_FREE char *text = NULL;
    size_t count = 0;
    if (find_group(group, &entry, &text, &found) != 0 || found == NULL)
        return NULL;
    while (entry.gr_mem[count] != NULL)
        count++;
    const char **users = arena_calloc(arena, count + 1, sizeof(*users));
    for (size_t i = 0; i < count; i++)
        users[i] = arena_strdup(arena, entry.gr_mem[i]);
    *ret_id = entry.gr_gid;
    return users;
}
