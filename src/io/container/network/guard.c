// SPDX-License-Identifier: Apache-2.0

#include "container/network/guard.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <pwd.h>
#include <string.h>
#include <sys/stat.h>

#include "base/buf.h"
#include "base/subnets.h"
#include "container/overlay/tunnel.h"
#include "wire/shape.h"

#define LOOPBACK "127.0.0.1,::1"
// Those of ip_is_private.
#define PRIVATE_NETWORKS                                                                           \
    "10.0.0.0/8,172.16.0.0/12,192.168.0.0/16,100.64.0.0/10,169.254.0.0/16,fc00::/7,fe80::/10"
// This machine's own programs, and those in its containers and in Kubernetes' pods.
#define LOCAL_DEVICES "{ \"lo\", \"mesos-bridge\", \"docker0\", \"kube0\" }"
#define OPENING "tcp flags & (syn | ack) == syn"
#define REJECT "meta l4proto tcp reject with tcp reset"

enum { MAPPED_BITS = 96 };

// ---- addresses ----

static void add_hosts(struct subnets *list, const Meseta__PortGuard__Node *node)
{
    WIRE_FOREACH (node, hosts, host) {
        struct addrinfo *all;
        char ip[NI_MAXHOST];
        if (getaddrinfo(host, NULL, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &all) != 0)
            continue;
        for (const struct addrinfo *a = all; a != NULL; a = a->ai_next)
            if (getnameinfo(a->ai_addr, a->ai_addrlen, ip, sizeof(ip), NULL, 0, NI_NUMERICHOST) ==
                0)
                (void)subnets_parse(list, ip, NULL);
        freeaddrinfo(all);
    }
}

static int find_sources(const Meseta__PortGuard__Rules *rules, struct subnets *list,
                        struct error *err)
{
    add_hosts(list, rules->own);
    WIRE_FOREACH (rules->view, nodes, node)
        add_hosts(list, node);
    (void)subnets_parse(list, rules->is_nodes_only ? LOOPBACK : LOOPBACK "," PRIVATE_NETWORKS,
                        NULL);
    return subnets_parse(list, rules->networks, err);
}

static int family_of(const struct ip_prefix *one)
{
    return IN6_IS_ADDR_V4MAPPED(&one->ip) && one->prefix >= MAPPED_BITS ? AF_INET : AF_INET6;
}

static void put_ip(const struct ip_prefix *one, struct buf *out)
{
    char text[INET6_ADDRSTRLEN];
    const uint8_t *bytes = one->ip.s6_addr + (family_of(one) == AF_INET ? MAPPED_BITS / 8 : 0);
    buf_puts(out, inet_ntop(family_of(one), bytes, text, sizeof(text)));
}

static void put_sources(const struct subnets *list, int family, struct buf *out)
{
    int version = family == AF_INET ? 4 : 6;
    buf_printf(out, "set sources%d { type ipv%d_addr; flags interval; auto-merge; elements = { ",
               version, version);
    for (const struct ip_prefix *one = list->items; one < list->items + list->count; one++) {
        if (family_of(one) != family)
            continue;
        put_ip(one, out);
        buf_printf(out, "/%u, ", one->prefix - (family == AF_INET ? MAPPED_BITS : 0));
    }
    buf_puts(out, "}; }\n");
}

// ---- chains ----

// A program of this machine may connect to the public address of its NAT, and then arrives from
// that address. The set `hairpins` has the address and the source port of such connections.
static int put_input(const Meseta__PortGuard__Rules *rules, const char *ports, struct buf *out,
                     struct error *err)
{
    struct subnets sources = {0};
    int r = find_sources(rules, &sources, err);
    put_sources(&sources, AF_INET, out);
    put_sources(&sources, AF_INET6, out);
    subnets_free(&sources);
    buf_printf(out,
               "set hairpins { type ipv4_addr . inet_service; flags dynamic; timeout 5s; }\n"
               "chain arrival {\n"
               "iifname " LOCAL_DEVICES " accept\n"
               "ip saddr @sources4 accept\n"
               "ip6 saddr @sources6 accept\n"
               "ip saddr . tcp sport @hairpins accept\n" REJECT "\n}\n"
               "chain input { type filter hook input priority filter;\n" OPENING
               " tcp dport { %s } jump arrival\n}\n",
               ports);
    if (rules->n_users == 0)
        buf_printf(out,
                   "chain output { type filter hook output priority filter;\n" OPENING
                   " tcp dport { %s } update @hairpins { ip daddr . tcp sport }\n}\n",
                   ports);
    return r;
}

static void put_users(const Meseta__PortGuard__Rules *rules, struct buf *out)
{
    AUTO_BUF struct buf ids = BUF_INIT;
    struct stat folder;
    bool has_folder = rules->membership != NULL && stat(rules->membership, &folder) == 0;
    buf_printf(&ids, "0, %u", has_folder ? folder.st_uid : 0);
    buf_puts(out, "chain users {\n");
    WIRE_FOREACH (rules, users, user) {
        bool is_range = strchr(user, '-') != NULL && user[strspn(user, "0123456789-")] == '\0';
        const struct passwd *entry = is_range ? NULL : getpwnam(user);
        if (is_range)
            buf_printf(out, "meta skuid %s accept\n", user);
        if (entry != NULL)
            buf_printf(&ids, ", %u", entry->pw_uid);
    }
    buf_printf(out, "meta skuid { %s } accept\n" REJECT "\n}\n", ids.data);
}

// Other nodes admit this one, and cannot tell its users apart. So their ports are guarded here too.
static void put_output(const Meseta__PortGuard__Rules *rules, const char *ports, struct buf *out)
{
    AUTO_BUF struct buf targets = BUF_INIT;
    WIRE_FOREACH (rules->view, nodes, node) {
        struct subnets ips = {0};
        if (node->n_ports > 0)
            add_hosts(&ips, node);
        for (size_t i = 0; i < ips.count; i++)
            for (size_t k = 0; k < node->n_ports && family_of(&ips.items[i]) == AF_INET; k++) {
                put_ip(&ips.items[i], &targets);
                buf_printf(&targets, " . %u, ", (uint16_t)node->ports[k]);
            }
        subnets_free(&ips);
    }
    put_users(rules, out);
    buf_puts(out, "chain output { type filter hook output priority filter;\n");
    if (ports != NULL)
        buf_printf(out, OPENING " oifname \"lo\" tcp dport { %s } jump users\n", ports);
    if (targets.size > 0)
        buf_printf(out, OPENING " oifname != \"lo\" ip daddr . tcp dport { %s } jump users\n",
                   targets.data);
    buf_puts(out, "}\n");
}

int network_guard(const Meseta__NetworkOrder *order, struct error *err)
{
    const Meseta__PortGuard__Rules *rules = order->guard;
    if (rules == NULL)
        return error_set(err, -EINVAL, "The order has no rules");
    const char *const list[] = {"nft",  "list",       "chain",
                                "inet", rules->table, rules->n_users > 0 ? "users" : "output",
                                NULL};
    if (rules->keeps_existing && overlay_run(order, list, "", NULL) == 0)
        return 0;
    AUTO_BUF struct buf ports = BUF_INIT, out = BUF_INIT;
    WIRE_FOREACH (rules->own, ports, port)
        buf_printf(&ports, "%u, ", port);
    buf_printf(&out, "table inet %s {}\ndelete table inet %s\n", rules->table, rules->table);
    if (ports.size > 0 || rules->n_users > 0) {
        buf_printf(&out, "table inet %s {\n", rules->table);
        int r = ports.size > 0 ? put_input(rules, ports.data, &out, err) : 0;
        if (r < 0)
            return r;
        if (rules->n_users > 0)
            put_output(rules, ports.data, &out);
        buf_puts(&out, "}\n");
    }
    return overlay_run(order, (const char *[]){"nft", "-f", "-", NULL}, out.data, err);
}
