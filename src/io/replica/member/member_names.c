// SPDX-License-Identifier: Apache-2.0

#include "replica/member/member_names.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"

#define HOST_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_"
#define SEPARATORS ", \t\r\n"

// ---- parsing ----

int member_name_parse(const char *text, uint16_t default_port, struct member_name *ret_name,
                      struct error *err)
{
    size_t size = strspn(text, HOST_LETTERS);
    const char *rest = text + size;
    uint64_t port = default_port;
    bool has_port = rest[0] == ':' && rest[1] != '\0' &&
                    rest[1 + strspn(rest + 1, "0123456789")] == '\0' &&
                    text_parse_u64(rest + 1, &port, NULL) == 0;
    if (size == 0 || size >= MEMBER_HOST_SIZE || (rest[0] != '\0' && !has_port)) {
        AUTO_BUF struct buf shown = BUF_INIT;
        buf_putc(&shown, '\'');
        text_put_visible(&shown, text);
        return error_set(err, -EINVAL,
                         "%.100s' is not HOST or HOST:PORT, with a host name or an IPv4 address",
                         shown.data);
    }
    if (port == 0 || port > UINT16_MAX)
        return error_set(err, -EINVAL, "'%s' needs a port from 1 to 65535", text);
    memcpy(ret_name->host, text, size);
    ret_name->host[size] = '\0';
    ret_name->port = (uint16_t)port;
    text_format(ret_name->text, sizeof(ret_name->text), "%s:%u", text_lower(ret_name->host),
                (unsigned)port);
    return 0;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct member_name *)a)->text, ((const struct member_name *)b)->text);
}

int member_names_parse(const char *text, uint16_t default_port, struct member_names *ret_names,
                       struct error *err)
{
    AUTO_FREE char *copy = mem_strdup(text);
    struct member_names list = {0};
    for (char *rest = NULL, *one = strtok_r(copy, SEPARATORS, &rest); one != NULL;
         one = strtok_r(NULL, SEPARATORS, &rest)) {
        if (list.count == GROUP_MEMBERS_MAX)
            return error_set(err, -EINVAL, "a group has at most %d members", GROUP_MEMBERS_MAX);
        int r = member_name_parse(one, default_port, &list.names[list.count++], err);
        if (r < 0)
            return r;
    }
    if (list.count == 0)
        return error_set(err, -EINVAL, "the list is empty");
    qsort(list.names, list.count, sizeof(list.names[0]), compare_names);
    for (size_t i = 1; i < list.count; i++)
        if (compare_names(&list.names[i - 1], &list.names[i]) == 0)
            return error_set(err, -EINVAL, "%s is listed twice", list.names[i].text);
    *ret_names = list;
    return 0;
}

// ---- which one is this process ----

static bool listens_everywhere(const struct member_self *self)
{
    return strcmp(self->listen_ip, "0.0.0.0") == 0 || strcmp(self->listen_ip, "::") == 0;
}

static bool is_on_this_machine(const char *ip)
{
    struct in_addr wanted;
    struct ifaddrs *all;
    if (text_starts_with(ip, "127."))
        return true;
    if (inet_pton(AF_INET, ip, &wanted) != 1 || getifaddrs(&all) != 0)
        return false;
    bool is_found = false;
    for (const struct ifaddrs *a = all; a != NULL && !is_found; a = a->ifa_next)
        is_found = a->ifa_addr != NULL && a->ifa_addr->sa_family == AF_INET &&
                   ((struct sockaddr_in *)(void *)a->ifa_addr)->sin_addr.s_addr == wanted.s_addr;
    freeifaddrs(all);
    return is_found;
}

// Either name may lack its domain.
static bool is_machine_name(const char *host)
{
    char own[256] = "";
    if (gethostname(own, sizeof(own) - 1) != 0)
        return false;
    size_t size = strcspn(host, ".");
    if (strchr(own, '.') != NULL && host[size] != '\0')
        return text_is_equal_nocase(own, host);
    return size == strcspn(own, ".") && strncasecmp(own, host, size) == 0;
}

// The ways to recognize a host, in the order in which they are tried. Those that need no name
// service come first.
enum sign { BY_ADDRESS, BY_HOSTNAME, BY_MACHINE_IF_UNBOUND, BY_LOOKUP, BY_MACHINE, SIGN_COUNT };

static bool has_sign(struct env *env, const char *host, const struct member_self *self,
                     enum sign sign)
{
    char ip[INET_ADDRSTRLEN];
    switch (sign) {
    case BY_ADDRESS:
        return text_is_equal(host, self->advertise_ip) || text_is_equal(host, self->listen_ip);
    case BY_HOSTNAME:
        return text_is_equal_nocase(host, self->hostname);
    case BY_MACHINE_IF_UNBOUND:
        return listens_everywhere(self) && is_machine_name(host);
    case BY_LOOKUP:
        return env_wait_for_ip(env, host, ip) &&
               (has_sign(env, ip, self, BY_ADDRESS) ||
                (listens_everywhere(self) && is_on_this_machine(ip)));
    default: // Debian maps a machine's own name to 127.0.1.1
        return is_machine_name(host);
    }
}

int member_names_find_self(struct env *env, const struct member_names *list,
                           const struct member_self *self, size_t *ret_index, struct error *err)
{
    for (enum sign sign = 0; sign < SIGN_COUNT; sign++) {
        const struct member_name *found = NULL;
        for (const struct member_name *n = list->names; n < list->names + list->count; n++) {
            if (n->port != self->port || !has_sign(env, n->host, self, sign))
                continue;
            if (found != NULL)
                return error_set(err, -EINVAL,
                                 "both %s and %s may be this process. Say which with --hostname",
                                 found->text, n->text);
            found = n;
        }
        if (found != NULL) {
            *ret_index = (size_t)(found - list->names);
            return 0;
        }
    }
    return error_set(err, -EINVAL,
                     "no entry is this process, which listens on %s:%u. Add it to the list, or "
                     "name its entry's host with --hostname",
                     self->listen_ip, (unsigned)self->port);
}
