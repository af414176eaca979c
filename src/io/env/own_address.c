// SPDX-License-Identifier: Apache-2.0
//
// Asks the name service, the routes and the interfaces for this machine's address.

#include "env/own_address.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/host.h"
#include "base/mem.h"
#include "base/text.h"

#define PATIENCE_NS (5 * NS_PER_S)

// ---- the kernel ----

enum presence { PRESENCE_UNKNOWN, PRESENCE_HERE, PRESENCE_GONE };

// Finds out whether the node has the address, by a route lookup without any packet. A bind would
// not tell, since ip_nonlocal_bind lets any bind succeed.
static enum presence find_presence(const char *ip)
{
    union {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } address;
    if (host_is_loopback(ip))
        return PRESENCE_HERE;
    bool is_v4 = uv_ip4_addr(ip, 0, &address.v4) == 0;
    if (is_v4 ? address.v4.sin_addr.s_addr == htonl(INADDR_ANY)
              : uv_ip6_addr(ip, 0, &address.v6) != 0 ||
                    IN6_IS_ADDR_UNSPECIFIED(&address.v6.sin6_addr))
        return PRESENCE_UNKNOWN;
    socklen_t size = is_v4 ? sizeof(address.v4) : sizeof(address.v6);
    AUTO_CLOSE int fd = socket(address.any.sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd >= 0 && bind(fd, &address.any, size) == 0 && connect(fd, &address.any, size) == 0)
        return PRESENCE_HERE;
    return errno == EADDRNOTAVAIL || errno == ENETUNREACH ? PRESENCE_GONE : PRESENCE_UNKNOWN;
}

bool own_address_is_here(const char *ip)
{
    return find_presence(ip) == PRESENCE_HERE;
}

bool own_address_is_gone(const char *ip)
{
    return find_presence(ip) == PRESENCE_GONE;
}

size_t own_address_list(struct sockaddr_in ret_addresses[], size_t count_max)
{
    struct ifaddrs *all;
    size_t count = 0;
    if (getifaddrs(&all) != 0)
        return 0;
    for (const struct ifaddrs *a = all; a != NULL && count < count_max; a = a->ifa_next) {
        char ip[INET_ADDRSTRLEN];
        if (a->ifa_addr != NULL && a->ifa_addr->sa_family == AF_INET &&
            uv_ip_name(a->ifa_addr, ip, sizeof(ip)) == 0 && !host_is_loopback(ip))
            memcpy(&ret_addresses[count++], a->ifa_addr, sizeof(ret_addresses[0]));
    }
    freeifaddrs(all);
    return count;
}

bool own_address_is_served(const char *ip, uint16_t port)
{
    struct sockaddr_in address;
    const int on = 1; // with it, only a listener is in the way, and no closed connection
    AUTO_CLOSE int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    return fd >= 0 && uv_ip4_addr(ip, port, &address) == 0 &&
           setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) == 0 &&
           bind(fd, (const struct sockaddr *)&address, sizeof(address)) < 0 && errno == EADDRINUSE;
}

static bool find_source(const char *peer_ip, char ret_ip[INET_ADDRSTRLEN])
{
    struct sockaddr_in address;
    socklen_t size = sizeof(address);
    AUTO_CLOSE int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    return fd >= 0 && uv_ip4_addr(peer_ip, 9, &address) == 0 &&
           connect(fd, (struct sockaddr *)&address, size) == 0 &&
           getsockname(fd, (struct sockaddr *)&address, &size) == 0 &&
           uv_ip4_name(&address, ret_ip, INET_ADDRSTRLEN) == 0;
}

// Finds the default route's interface, or "". The kernel lists the preferred route first.
static void find_default_interface(char ret_name[IF_NAMESIZE])
{
    FILE *routes = fopen("/proc/net/route", "re");
    char line[256], target[9], mask[9];
    bool is_found = false;
    while (routes != NULL && !is_found && fgets(line, sizeof(line), routes) != NULL) {
        is_found = sscanf(line, "%15s %8s %*s %*s %*s %*s %*s %8s", ret_name, target, mask) == 3 &&
                   strcmp(target, "00000000") == 0 && strcmp(mask, "00000000") == 0;
    }
    if (!is_found)
        ret_name[0] = '\0';
    if (routes != NULL)
        fclose(routes);
}

// `name` is that of an interface, or NULL for any.
static bool find_on_interface(const struct ifaddrs *all, const char *name,
                              char ret_ip[INET_ADDRSTRLEN])
{
    for (const struct ifaddrs *a = all; a != NULL; a = a->ifa_next) {
        char ip[INET_ADDRSTRLEN];
        if (a->ifa_addr == NULL || a->ifa_addr->sa_family != AF_INET)
            continue;
        if ((a->ifa_flags & IFF_RUNNING) == 0 || (name != NULL && strcmp(a->ifa_name, name) != 0))
            continue;
        if (uv_ip_name(a->ifa_addr, ip, sizeof(ip)) != 0 || host_is_loopback(ip) ||
            text_starts_with(ip, "169.254."))
            continue;
        memcpy(ret_ip, ip, sizeof(ip));
        return true;
    }
    return false;
}

bool own_address_guess(char ret_ip[INET_ADDRSTRLEN])
{
    struct ifaddrs *all;
    char name[IF_NAMESIZE];
    if (getifaddrs(&all) != 0)
        return false;
    find_default_interface(name);
    bool is_found = find_on_interface(all, name, ret_ip) || find_on_interface(all, NULL, ret_ip);
    freeifaddrs(all);
    return is_found;
}

// ---- the name service, on a thread ----

struct own_address_search {
    struct env_work work;
    char *name; // of own_address_wait, or NULL
    char *peers;
    bool is_only_by_route;
    struct own_address found; // `ip` is "" if the names gave none
    struct timer patience;
    own_address_fn *on_found;
    void *ctx;
};

// Takes the name's first address that is not loopback, or else its last one.
static bool resolve(const char *name, char ret_ip[INET_ADDRSTRLEN])
{
    const struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM};
    struct addrinfo *all;
    if (getaddrinfo(name, NULL, &hints, &all) != 0)
        return false;
    for (const struct addrinfo *a = all; a != NULL; a = a->ai_next)
        if (uv_ip_name(a->ai_addr, ret_ip, INET_ADDRSTRLEN) == 0 && !host_is_loopback(ret_ip))
            break;
    freeaddrinfo(all);
    return true;
}

static bool find_towards(char *peers, bool takes_loopback, char ret_ip[INET_ADDRSTRLEN])
{
    for (char *host; (host = strsep(&peers, ",")) != NULL;) {
        char peer[INET_ADDRSTRLEN], source[INET_ADDRSTRLEN];
        host[strcspn(host, ":")] = '\0';
        if (host[0] != '\0' && resolve(host, peer) && find_source(peer, source) &&
            (takes_loopback || !host_is_loopback(source))) {
            memcpy(ret_ip, source, sizeof(source));
            return true;
        }
    }
    return false;
}

static void ask_names(struct env_work *work)
{
    struct own_address_search *s = CONTAINER_OF(work, struct own_address_search, work);
    char *named = s->found.named_ip, name[NI_MAXHOST] = "", ip[INET_ADDRSTRLEN];
    if (s->name != NULL && resolve(s->name, named) && !host_is_loopback(named)) {
        memcpy(s->found.ip, named, INET_ADDRSTRLEN);
        return;
    }
    if (find_towards(s->peers, s->is_only_by_route, s->found.ip) || s->is_only_by_route)
        return;
    if (gethostname(name, sizeof(name) - 1) == 0 && !text_is_equal(name, s->name) &&
        resolve(name, ip) && !host_is_loopback(ip) && own_address_is_here(ip))
        memcpy(s->found.ip, ip, sizeof(ip));
}

static void drop(struct env_work *work)
{
    struct own_address_search *s = CONTAINER_OF(work, struct own_address_search, work);
    mem_free(s->name);
    mem_free(s->peers);
    mem_free(s);
}

static struct own_address_search *search_new(const char *name, const char *peers)
{
    struct own_address_search *s = mem_zalloc(sizeof(*s));
    s->work.run = ask_names;
    s->work.done = s->work.drop = drop;
    s->name = mem_strdup(name);
    s->peers = mem_strdup(peers);
    return s;
}

// ---- on the loop ----

static void on_asked(struct env_work *work)
{
    struct own_address_search *s = CONTAINER_OF(work, struct own_address_search, work);
    char *ip = s->found.ip;
    env_timer_cancel(work->env, &s->patience);
    bool is_found = ip[0] != '\0' || (!s->is_only_by_route && own_address_guess(ip));
    s->on_found(s->ctx, is_found ? ip : NULL);
    drop(work);
}

static void on_patience_over(struct timer *timer, struct instant)
{
    struct own_address_search *s = CONTAINER_OF(timer, struct own_address_search, patience);
    own_address_fn *tell = s->on_found;
    void *ctx = s->ctx;
    char ip[INET_ADDRSTRLEN];
    bool is_found = !s->is_only_by_route && own_address_guess(ip);
    env_work_forget(&s->work);
    tell(ctx, is_found ? ip : NULL);
}

static struct own_address_search *start_search(struct env *env, const char *peers,
                                               bool is_only_by_route, own_address_fn *on_found,
                                               void *ctx)
{
    struct own_address_search *s = search_new(NULL, peers);
    s->is_only_by_route = is_only_by_route;
    s->work.done = on_asked;
    s->patience.run = on_patience_over;
    s->on_found = on_found;
    s->ctx = ctx;
    env_work_start(env, ENV_POOL_NAMES, &s->work);
    env_timer_set(env, &s->patience, PATIENCE_NS);
    return s;
}

struct own_address_search *own_address_search(struct env *env, const char *peers,
                                              own_address_fn *on_found, void *ctx)
{
    return start_search(env, peers, false, on_found, ctx);
}

struct own_address_search *own_address_search_route(struct env *env, const char *peers,
                                                    own_address_fn *on_found, void *ctx)
{
    return start_search(env, peers, true, on_found, ctx);
}

void own_address_forget(struct own_address_search *s)
{
    if (s != NULL) {
        env_timer_cancel(s->work.env, &s->patience);
        env_work_forget(&s->work);
    }
}

// ---- before the loop runs ----

struct own_address own_address_wait(struct env *env, const char *name, const char *peers)
{
    struct own_address found = {0};
    char own_name[NI_MAXHOST] = "";
    struct in_addr number;
    if (text_is_equal_nocase(name != NULL ? name : "", "localhost"))
        name = "127.0.0.1";
    if (name != NULL && inet_pton(AF_INET, name, &number) == 1) {
        snprintf(found.ip, sizeof(found.ip), "%s", name);
        snprintf(found.named_ip, sizeof(found.named_ip), "%s", name);
        return found;
    }
    if (name == NULL && gethostname(own_name, sizeof(own_name) - 1) == 0)
        name = own_name;
    struct own_address_search *s = search_new(name, peers);
    if (env_work_wait(env, ENV_POOL_NAMES, &s->work, PATIENCE_NS)) {
        found = s->found;
        drop(&s->work);
    }
    if (found.ip[0] == '\0' && !own_address_guess(found.ip))
        snprintf(found.ip, sizeof(found.ip), "%s",
                 found.named_ip[0] != '\0' ? found.named_ip : "127.0.0.1");
    return found;
}
