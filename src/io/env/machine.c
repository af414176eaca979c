// SPDX-License-Identifier: Apache-2.0

#include "env/machine.h"

#include <limits.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"

enum { PASSWD_TEXT_SIZE = 16 * 1024 };

char *machine_find_folder(const char *place, const char *name)
{
    AUTO_FREE char *own = path_own_directory();
    if (own[0] == '\0')
        return mem_printf("/usr/%s", place);
    AUTO_FREE char *beside = mem_printf("%s/%s", own, name);
    if (access(beside, F_OK) == 0)
        return TAKE_PTR(own);
    AUTO_FREE char *installed = mem_printf("%s/../%s", own, place);
    char resolved[PATH_MAX];
    return mem_strdup(realpath(installed, resolved) != NULL ? resolved : installed);
}

const char *machine_find_authorities(void)
{
    static const char *const files[] = {
        "/etc/ssl/certs/ca-certificates.crt",                // Debian, Arch, Gentoo
        "/etc/pki/tls/certs/ca-bundle.crt",                  // Fedora, RHEL
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", // the same
        "/etc/ssl/ca-bundle.pem",                            // SUSE
        "/etc/ssl/cert.pem",                                 // Alpine
    };
    for (size_t i = 0; i < ARRAY_COUNT(files); i++)
        if (access(files[i], R_OK) == 0)
            return files[i];
    return NULL;
}

char *machine_user_name(void)
{
    char text[PASSWD_TEXT_SIZE];
    struct passwd entry, *found = NULL;
    uid_t uid = geteuid();
    if (getpwuid_r(uid, &entry, text, sizeof(text), &found) == 0 && found != NULL)
        return mem_strdup(found->pw_name);
    if (uid == 0)
        return mem_strdup("root");
    // A process that has given up root often keeps root's variables.
    const char *name = getenv("USER");
    if (name != NULL && strcmp(name, "root") == 0)
        name = NULL;
    return name != NULL && name[0] != '\0' ? mem_strdup(name) : mem_printf("%u", (unsigned)uid);
}

static bool has_left_root;

bool machine_has_left_root(void)
{
    return has_left_root;
}

void machine_note_left_root(void)
{
    has_left_root = true;
}
