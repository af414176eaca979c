// SPDX-License-Identifier: Apache-2.0

#include "cli/cluster/join/own_host.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <string.h>
#include <sys/socket.h>

#include "base/ascii.h"
#include "base/fd.h"
#include "env/own_address.h"

bool own_host_is_valid(const char *text)
{
    struct in6_addr ip;
    size_t size = strspn(text, ASCII_ALNUM ".-_");
    if (inet_pton(AF_INET6, text, &ip) == 1)
        return !IN6_IS_ADDR_UNSPECIFIED(&ip);
    return size > 0 && size < PKI_HOST_SIZE && text[size] == '\0' && strcmp(text, "0.0.0.0") != 0;
}

bool own_host_is_here(const char *host)
{
    struct addrinfo *all;
    if (getaddrinfo(host, NULL, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &all) != 0)
        return false;
    bool is_own = false;
    for (const struct addrinfo *one = all; one != NULL && !is_own; one = one->ai_next) {
        AUTO_CLOSE int fd = socket(one->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        is_own = fd >= 0 && bind(fd, one->ai_addr, one->ai_addrlen) == 0;
    }
    freeaddrinfo(all);
    return is_own;
}

// Asks before it takes an address that the node lacks. Only the operator knows about NAT.
int own_host_confirm(struct cli *cli, const struct member_machine *m, struct error *err)
{
    if (!m->address_is_given || own_host_is_here(m->address))
        return 0;
    return cli_confirm(cli, err,
                       "%s is no address of this machine. Do the others reach it there all the "
                       "same, as through NAT?",
                       m->address);
}

int own_host_check_given(const char *address, enum member_kind kind, struct error *err)
{
    if (!own_host_is_valid(address))
        return error_set(err, CLI_ERROR_USAGE,
                         "--address must be one IP address or host name without a port, not '%s'",
                         address);
    if (strchr(address, ':') != NULL && kind == MEMBER_KIND_MASTER)
        return error_set(err, CLI_ERROR_USAGE,
                         "A master's --address must be an IPv4 address or a host name");
    return 0;
}

int own_host_find(const char *masters, char ret_ip[INET_ADDRSTRLEN], struct error *err)
{
    struct env *env;
    int r = env_new(&env, err);
    if (r < 0)
        return r;
    // The machine's name may stand for another interface than the one that leads to the masters. An
    // empty name has no address, so the route comes first.
    const struct own_address found = own_address_wait(env, masters != NULL ? "" : NULL, masters);
    env_free(env);
    memcpy(ret_ip, found.ip, INET_ADDRSTRLEN);
    return 0;
}
