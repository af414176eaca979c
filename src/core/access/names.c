// SPDX-License-Identifier: Apache-2.0
//
// The forms of names and hosts that may stand in a certificate.

#include <arpa/inet.h>

#include "access/internal.h"
#include "base/ascii.h"

enum { HOST_SIZE_MAX = 253, GROUP_SIZE_MAX = 128 };

static bool is_word(const char *text, const char *allowed, size_t size_max)
{
    return ascii_is_word(text, allowed, size_max) && text[0] != '-' && text[0] != '.';
}

int access_check_name(const char *name, const char *what, size_t size_max, struct error *err)
{
    if (is_word(name, ASCII_ALNUM "._-@", size_max))
        return 0;
    return error_set(err, -EINVAL,
                     "'%.80s' cannot be the name of %s: take up to %zu letters, digits and '._-@', "
                     "and begin with a letter or digit",
                     name, what, size_max);
}

// Also allows a backslash, since Winbind names a user DOMAIN\name.
int access_check_user_name(const char *name, const char *what, size_t size_max, struct error *err)
{
    if (is_word(name, ASCII_ALNUM "._-@\\", size_max) && name[0] != '\\')
        return 0;
    return access_check_name(name, what, size_max, err);
}

// Also allows spaces, which the groups of Active Directory have.
int access_check_group_name(const char *name, struct error *err)
{
    if (is_word(name, ASCII_ALNUM "._-@\\ ", GROUP_SIZE_MAX))
        return 0;
    return error_set(err, -EINVAL,
                     "'%.80s' cannot be the name of a group: take up to %d letters, digits, spaces "
                     "and '._-@\\'",
                     name, GROUP_SIZE_MAX);
}

static bool is_address(const char *host)
{
    struct in6_addr ip;
    return inet_pton(AF_INET, host, &ip) == 1 || inet_pton(AF_INET6, host, &ip) == 1;
}

bool access_is_host_needed(const char *const *hosts, size_t index)
{
    if (!is_address(hosts[index]))
        return true;
    for (size_t i = 0; i < index; i++)
        if (is_address(hosts[i]))
            return false;
    return true;
}

char *access_spell_host(struct arena *arena, const char *host)
{
    struct in6_addr ip;
    char text[INET6_ADDRSTRLEN];
    if (inet_pton(AF_INET6, host, &ip) == 1)
        return arena_strdup(arena, inet_ntop(AF_INET6, &ip, text, sizeof(text)));
    if (!is_word(host, ASCII_ALNUM "._-", HOST_SIZE_MAX))
        return NULL;
    return text_lower(arena_strdup(arena, host));
}
