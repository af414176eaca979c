// SPDX-License-Identifier: Apache-2.0

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/network/firewall.h"
#include "container/network/mtu.h"
#include "container/network/repair.h"
#include "container/overlay/tunnel.h"
#include "container/probe/probe.h"
#include "env/program.h"
#include "model/bridge.h"
#include "model/overlay.h"
#include "model/probe.h"
#include "wire/shape.h"

enum { TRIES = 3, TRY_MS = 1000, PAUSE_MS = 200, TARGETS_MAX = 2, TEXT_SIZE_MAX = 64 << 20 };

// ---- attempts; each returns 0 or a negative errno ----

typedef int attempt_fn(const struct sockaddr_in *address);

// Returns the response's RCODE, or a negative errno.
static int ask(const struct sockaddr_in *address, const char *query, size_t size)
{
    AUTO_CLOSE int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    unsigned char answer[4] = {0};
    if (connect(fd, (const struct sockaddr *)address, sizeof(*address)) < 0 ||
        send(fd, query, size, 0) < 0)
        return -errno;
    (void)poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, TRY_MS);
    return recv(fd, answer, sizeof(answer), MSG_DONTWAIT) < 0 ? -errno : answer[3] & 0xf;
}

// Asks for version.bind, which dnsmasq answers without any other name server. Even an error counts.
static int ask_dns(const struct sockaddr_in *address)
{
    static const char query[] = "id\0\0\0\1\0\0\0\0\0\0\7version\4bind\0\0\20\0\3";
    int r = ask(address, query, sizeof(query) - 1);
    return r < 0 ? r : 0;
}

// Asks for the root's name servers, which dnsmasq does not cache. Its own errors, such as REFUSED
// while it has no server, do not count.
static int ask_name_servers(const struct sockaddr_in *address)
{
    static const char query[] = "id\1\0\0\1\0\0\0\0\0\0\0\0\2\0\1";
    enum { NOERROR = 0, NXDOMAIN = 3 };
    int r = ask(address, query, sizeof(query) - 1);
    return r == NOERROR || r == NXDOMAIN ? 0 : -EIO;
}

static bool reaches(const char *ns, attempt_fn *attempt, const struct sockaddr_in *address)
{
    AUTO_CLOSE int home = -1;
    if (network_enter_path(ns, &home, NULL) < 0)
        return false;
    int r = attempt(address);
    for (int i = 1; i < TRIES && r < 0; i++) {
        usleep(PAUSE_MS * 1000);
        r = attempt(address);
    }
    network_go_home(home);
    return r == 0;
}

// ---- one pass ----

// Whether a program has the UDP port, and has read all that came. If so, the queries never came.
static bool is_served(const struct sockaddr_in *address, struct arena *arena)
{
    enum { QUEUE_OFFSET = sizeof(": 0100007F:0035 00000000:0000 07 00000000:") - 1 };
    AUTO_FREE char *sockets = NULL;
    if (file_read("/proc/net/udp", TEXT_SIZE_MAX, &sockets, NULL, NULL) < 0)
        return true;
    const char *line =
        strstr(sockets, arena_printf(arena, ": %08X:0035 ", address->sin_addr.s_addr));
    return line != NULL && strlen(line) > QUEUE_OFFSET &&
           strtoul(line + QUEUE_OFFSET, NULL, 16) == 0;
}

static bool is_own(struct sockaddr_in address)
{
    AUTO_CLOSE int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    address.sin_port = 0;
    return bind(fd, (const struct sockaddr *)&address, sizeof(address)) == 0;
}

static Meseta__Overlay__Probe__Bridge try_way_out(const Meseta__NetworkOrder *order, const char *ns)
{
    size_t failures = 0;
    for (size_t i = 0; i < order->n_targets && failures < TARGETS_MAX; i++) {
        struct sockaddr_in target;
        if (!overlay_parse_endpoint(order->targets[i], &target) || is_own(target) ||
            network_connect(&target) < 0)
            continue;
        if (reaches(ns, network_connect, &target))
            return PROBE_BRIDGE(PASSED);
        failures += network_connect(&target) == 0; // else it has just gone down
    }
    return failures > 0 ? PROBE_BRIDGE(NO_WAY_OUT) : PROBE_BRIDGE(PASSED_LOCALLY);
}

static Meseta__Overlay__Probe__Bridge try_all(const Meseta__NetworkOrder *order,
                                              struct arena *arena, Meseta__Overlay__Probe *found)
{
    const char *ns = arena_printf(arena, "%s/ns", order->folder);
    struct sockaddr_in to;
    if (overlay_parse_endpoint(order->agent, &to) && !reaches(ns, network_connect, &to))
        return PROBE_BRIDGE(NO_AGENT);
    if (order->name_server != NULL &&
        overlay_parse_endpoint(arena_printf(arena, "%s:53", order->name_server), &to)) {
        if (!reaches(ns, ask_dns, &to))
            return is_served(&to, arena) ? PROBE_BRIDGE(NO_DNS) : PROBE_BRIDGE(DNS_DOWN);
        WIRE_SET(found, resolves_names, order->asks_outside && reaches(ns, ask_name_servers, &to));
    }
    return try_way_out(order, ns);
}

// ---- a round ----

// Moves the probe's rules to the ends of their chains, where a new container would get them.
// Returns false if the probe is not on the bridge.
static bool renew_rules(const Meseta__NetworkOrder *order, struct arena *arena)
{
    AUTO_FREE char *rules = NULL;
    AUTO_CLOSE int lock = open(order->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (lock < 0 || flock(lock, LOCK_EX) < 0 || faccessat(lock, "status", F_OK, 0) < 0)
        return false;
    const char *path = arena_printf(arena, "%s/" BRIDGE_NETWORK "/eth0/firewall", order->folder);
    if (file_read(path, TEXT_SIZE_MAX, &rules, NULL, NULL) == 0 &&
        firewall_delete(order, rules, NULL) == 0)
        (void)firewall_add(order, rules, NULL);
    return true;
}

// The name only chooses the command that an operator is shown.
static char *name_firewall(const Meseta__NetworkOrder *order, struct arena *arena)
{
    static const char script[] =
        "if { nft list table inet firewalld || iptables -w -S INPUT_ZONES; } >&2\n"
        "then echo firewalld\n"
        "elif iptables -w -S ufw-user-input >&2; then echo ufw\n"
        "elif nft list table inet filter | grep -Eqw 'drop|reject'; then echo nftables\n"
        "else echo iptables; fi";
    const struct program_order program = {.arguments =
                                              (const char *[]){"/bin/sh", "-c", script, NULL},
                                          .timeout_ns = order->patience_ms * NS_PER_MS + 1};
    AUTO_PROGRAM_RESULT struct program_result result = {0};
    return program_run(&program, &result, NULL) < 0 ? NULL
                                                    : arena_strdup(arena, text_trim(result.output));
}

int probe_bridge(const Meseta__NetworkOrder *order, struct arena *arena,
                 Meseta__Overlay__Probe *found, struct error *err)
{
    Mesos__V1__ContainerStatus *status;
    struct error why;
    found->firewall = name_firewall(order, arena);
    WIRE_SET(found, routes_out, mtu_of_default_route() > 0);
    network_restore_forwarding();
    if (renew_rules(order, arena)) {
        WIRE_SET(found, bridge, try_all(order, arena, found));
        if (!probe_has_failed(found->bridge))
            return 0;
    }
    int r = path_make_directories(order->folder, 0700, err);
    if (r < 0)
        return r;
    if (network_attach(order, arena, &status, &why) != 0) {
        (void)network_detach(order, NULL);
        WIRE_SET(found, bridge, PROBE_BRIDGE(NO_JOIN));
        found->failure = arena_strdup(arena, why.text);
        return 0;
    }
    WIRE_SET(found, bridge, try_all(order, arena, found));
    if (found->bridge == PROBE_BRIDGE(DNS_DOWN))
        found->failure = arena_printf(arena,
                                      "dnsmasq hangs, or does not listen at %s. If it hangs, kill "
                                      "it, and the agent starts it again",
                                      order->name_server);
    return 0;
}

int probe_leave(const Meseta__NetworkOrder *order, struct error *err)
{
    static const char script[] = "[ -n \"$(ip link show master " BRIDGE_NETWORK ")\" ] || "
                                 "ip link delete " BRIDGE_NETWORK;
    int r = network_detach(order, err);
    if (order->n_networks > 0)
        (void)overlay_run(order, (const char *[]){"sh", "-c", script, NULL}, "", NULL);
    return r;
}
