// SPDX-License-Identifier: Apache-2.0

#include "env/users.h"

#include <errno.h>
#include <pwd.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/fd.h"
#include "base/mem.h"

enum {
    FIRST_UID = 1000,
    // systemd's dynamic users, nobody, and the 16-bit value of "no user".
    DYNAMIC_UID_FIRST = 61184,
    DYNAMIC_UID_LAST = 65535,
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
                         "Root gets no pass. Run this as an ordinary user, or as root on a master "
                         "machine");
    bool is_dynamic = uid >= DYNAMIC_UID_FIRST && uid <= DYNAMIC_UID_LAST;
    if (uid < first_uid || is_dynamic || uid >= NFS_NOBODY_UID)
        return error_set(err, -EPERM,
                         "The user %u is a system account, and gets no pass. An admin can make a "
                         "login for it with `mesos logins add`",
                         (unsigned)uid);
    return 0;
}

int users_check_person(uid_t uid, struct error *err)
{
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
        return error_set(err, -EPERM, "The user %u has no name on this machine, and gets no pass",
                         (unsigned)uid);
    if (strcmp(entry.pw_name, "root") == 0 || strcmp(entry.pw_name, "nobody") == 0)
        return error_set(err, -EPERM, "A user with the name '%s' gets no pass", entry.pw_name);
    *ret_name = mem_strdup(entry.pw_name);
    return 0;
}
