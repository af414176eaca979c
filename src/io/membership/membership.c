// SPDX-License-Identifier: Apache-2.0
//
// Finds and reads the folder of a member.

#include "membership/membership.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "auth/roster_address.h"
#include "base/buf.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/variables.h"
#include "membership/locking.h"
#include "net/tls_session.h"

enum { PEM_SIZE_MAX = 1 << 20 };

static bool has_roster(const char *folder)
{
    AUTO_FREE char *path = mem_printf("%s/" MEMBERSHIP_ROSTER, folder);
    return access(path, F_OK) == 0;
}

static char *find_folder(char *const environment[])
{
    const char *named = variables_get(environment, MEMBERSHIP_VARIABLE);
    if (named != NULL)
        return named[0] != '\0' ? mem_strdup(named) : NULL;
    const char *home = variables_get(environment, "HOME");
    AUTO_FREE char *own = home != NULL ? mem_printf("%s/" MEMBERSHIP_IN_HOME, home) : NULL;
    if (own != NULL && has_roster(own))
        return TAKE_PTR(own);
    return has_roster(MEMBERSHIP_OF_PACKAGE) ? mem_strdup(MEMBERSHIP_OF_PACKAGE) : NULL;
}

char *membership_find(char *const environment[])
{
    AUTO_FREE char *folder = find_folder(environment);
    return folder != NULL && !locking_is_waiting(folder) ? TAKE_PTR(folder) : NULL;
}

int membership_read_roster(const char *folder, struct roster **ret_roster, struct error *err)
{
    AUTO_FREE char *path = mem_printf("%s/" MEMBERSHIP_ROSTER, folder), *text = NULL;
    size_t size;
    int r = file_read(path, ROSTER_SIZE_MAX, &text, &size, err);
    if (r == -ENOENT)
        return error_set(err, r,
                         "%s has no " MEMBERSHIP_ROSTER ", so it is no membership of a cluster. "
                         "`mesos cluster init` or `mesos cluster join` makes one",
                         folder);
    if (r < 0)
        return r;
    r = roster_parse(text, size, ret_roster, err);
    return r < 0 ? error_wrap(err, r, "%s is damaged", path) : 0;
}

bool membership_has_removal(const char *folder)
{
    AUTO_FREE char *path = mem_printf("%s/" MEMBERSHIP_REMOVED, folder);
    return access(path, F_OK) == 0;
}

bool membership_has_key(const char *folder, const char *kind)
{
    AUTO_FREE char *path = mem_printf("%s/%s/" MEMBERSHIP_KEY, folder, kind);
    return access(path, R_OK) == 0;
}

static int read_pem(const char *folder, const char *kind, const char *name, char **ret_text,
                    struct error *err)
{
    AUTO_FREE char *path = mem_printf("%s/%s/%s", folder, kind, name);
    size_t size;
    return file_read(path, PEM_SIZE_MAX, ret_text, &size, err);
}

int membership_read_pem(const char *folder, enum member_kind kind, const char *name, char **ret_pem,
                        struct error *err)
{
    return read_pem(folder, member_kind_name(kind), name, ret_pem, err);
}

int membership_read_key(const char *folder, const char *kind, char **ret_certificate,
                        char **ret_key, struct error *err)
{
    AUTO_FREE char *key = NULL;
    int r = read_pem(folder, kind, MEMBERSHIP_KEY, &key, err);
    if (r == -ENOENT)
        return error_wrap(err, r, "This machine has not joined its cluster as %s", kind);
    if (r == 0)
        r = read_pem(folder, kind, MEMBERSHIP_CERTIFICATE, ret_certificate, err);
    if (r == 0)
        *ret_key = TAKE_PTR(key);
    return r;
}

int membership_read_trust(const char *folder, const struct roster *roster, const char *kind,
                          struct tls_trust **ret_trust, struct error *err)
{
    AUTO_FREE char *certificate = NULL, *key = NULL;
    int r = kind != NULL ? membership_read_key(folder, kind, &certificate, &key, err) : 0;
    if (r < 0)
        return r;
    struct tls_trust_options options = {.roster = roster, .certificate = certificate, .key = key};
    r = tls_trust_new(&options, ret_trust, err);
    return r < 0 ? error_wrap(err, r, "%s/%s", folder, kind != NULL ? kind : MEMBERSHIP_ROSTER) : 0;
}

static uint64_t add_stamp(uint64_t stamp, const char *folder, const char *kind, const char *name)
{
    AUTO_FREE char *path = kind != NULL ? mem_printf("%s/%s/%s", folder, kind, name)
                                        : mem_printf("%s/%s", folder, name);
    struct stat status = {0};
    (void)stat(path, &status);
    const uint64_t parts[] = {status.st_ino, (uint64_t)status.st_size,
                              (uint64_t)status.st_ctim.tv_sec, (uint64_t)status.st_ctim.tv_nsec};
    for (size_t i = 0; i < ARRAY_COUNT(parts); i++)
        stamp = (stamp ^ parts[i]) * UINT64_C(0x100000001b3);
    return stamp;
}

uint64_t membership_stamp(const char *folder, const char *kind)
{
    uint64_t stamp = add_stamp(1, folder, NULL, MEMBERSHIP_ROSTER);
    stamp = add_stamp(stamp, folder, NULL, MEMBERSHIP_REMOVED);
    if (kind == NULL)
        return stamp;
    stamp = add_stamp(stamp, folder, kind, MEMBERSHIP_KEY);
    return add_stamp(stamp, folder, kind, MEMBERSHIP_CERTIFICATE);
}

static char *list_addresses(const struct roster *roster, bool of_services)
{
    const Meseta__Roster__Roster *message = roster_message(roster);
    AUTO_BUF struct buf list = BUF_INIT;
    for (size_t i = 0; i < message->n_masters; i++) {
        const struct roster_address one = of_services ? roster_service_address(message->masters[i])
                                                      : roster_master_address(message->masters[i]);
        if (one.text[0] != '\0')
            buf_printf(&list, "%s%s", list.size > 0 ? "," : "", one.text);
    }
    return mem_strdup(list.size > 0 ? list.data : "");
}

char *membership_list_masters(const struct roster *roster)
{
    return list_addresses(roster, false);
}

char *membership_list_services(const struct roster *roster)
{
    return list_addresses(roster, true);
}
