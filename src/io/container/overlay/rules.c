// SPDX-License-Identifier: Apache-2.0
//
// The rules inside a container's namespace. They hold only numbers, and no user's text.
//
// A TCP connection to a service with several instances survives an instance that is dead, or does
// not listen. The connection tracker forgets an unanswered SYN just before the kernel repeats it
// (tunnel.c), so the repetition is translated anew. These sets of ports steer it:
//     tried_ADDRESS    the source ports whose SYN has gone to that instance, without a response
//     failed_ADDRESS   that instance's ports that have not accepted lately, and are skipped
//     fresh            the source ports at their first attempt. A refusal is dropped for them, so
//                      the SYN is repeated; a second refusal reaches the program.

#include "base/text.h"
#include "container/overlay/name_server.h"
#include "container/overlay/plan.h"
#include "wire/shape.h"

#define PORT_SET "{ type inet_service; flags dynamic, timeout; timeout 10s; }\n"

// ---- outgoing connections ----

static void put_instance(const char *address, struct buf *out)
{
    buf_printf(out, "set tried_%s " PORT_SET "set failed_%s " PORT_SET, address, address);
    buf_printf(out, "chain try_%s {\n", address);
    buf_printf(out, "tcp dport != @failed_%s update @tried_%s { tcp sport } dnat to %s\n}\n",
               address, address, address);
    buf_printf(out, "chain response_%s {\ntcp flags & (syn | rst) == 0 accept\n", address);
    buf_printf(out, "tcp flags rst tcp dport @tried_%s tcp dport @fresh ", address);
    buf_printf(out, "add @failed_%s { tcp sport timeout 2s } drop\n", address);
    buf_printf(out, "delete @tried_%s { tcp dport }\naccept\n}\n", address);
}

// Appends a map that takes the targets in turn.
static void put_rotation(const struct overlay_service *service, const char *kind,
                         const char *prefix, struct buf *out)
{
    buf_printf(out, "numgen inc mod %zu %s { ", service->target_count, kind);
    for (size_t i = 0; i < service->target_count; i++)
        buf_printf(out, "%zu : %s%s, ", i, prefix, service->targets[i]->address);
    buf_puts(out, "}\n");
}

// Tries the oldest instance first, as the likeliest to listen. UDP, and the last TCP try, get any.
static void put_fallback(const struct overlay_service *service, struct buf *out)
{
    buf_printf(out, "chain fallback_%s {\n", service->address);
    for (size_t i = 0; i < service->target_count; i++)
        buf_printf(out, "jump try_%s\n", service->targets[i]->address);
    buf_puts(out, "dnat to ");
    put_rotation(service, "map", "", out);
    buf_puts(out, "}\n");
}

static void put_balancer(const struct overlay_service *service, struct buf *out)
{
    put_fallback(service, out);
    buf_printf(out, "chain service_%s {\n", service->address);
    buf_puts(out, "tcp flags & syn == 0 goto refuse\n"); // The connection has lost its instance.
    buf_puts(out, "delete @fresh { tcp sport }\n");
    for (size_t i = 0; i < service->target_count; i++) {
        const char *target = service->targets[i]->address;
        buf_printf(out, "tcp sport @tried_%s delete @tried_%s { tcp sport } ", target, target);
        buf_printf(out, "add @failed_%s { tcp dport } goto fallback_%s\n", target,
                   service->address);
    }
    buf_puts(out, "update @fresh { tcp sport }\n");
    put_rotation(service, "vmap", "jump try_", out);
    buf_printf(out, "goto fallback_%s\n}\n", service->address);
}

static void put_output(const struct overlay_plan *plan, struct buf *out)
{
    buf_puts(out, "chain output { type nat hook output priority -100;\n");
    if (plan->has_networks)
        buf_puts(out, "ip daddr " NAME_SERVER_ADDRESS " meta l4proto { tcp, udp } th dport 53 "
                      "dnat to " NAME_SERVER_ADDRESS ":" NAME_SERVER_PORT "\n");
    MAP_FOREACH (&plan->services, entry) {
        const struct overlay_service *service = entry->value;
        buf_printf(out, "ip daddr %s ", service->address);
        if (service->target_count > 1)
            buf_printf(out, "goto service_%s\n", service->address);
        else if (service->target_count == 1)
            buf_printf(out, "dnat to %s\n", service->targets[0]->address);
        else
            buf_puts(out, "goto refuse\n");
    }
    // The ingress chooses instances itself, and takes the next instance after a refusal.
    MAP_FOREACH (&plan->peers, entry) {
        const struct overlay_peer *peer = entry->value;
        if (!peer->shares_network && peer->endpoint->state == OVERLAY_STATE(LEAVING))
            buf_printf(out, "ip daddr %s goto refuse\n", peer->address);
    }
    buf_puts(out, "}\n");
}

// Gives outgoing packets a TTL of 1, which no node forwards, whatever its rules are. The executor
// still reaches its agent, and mapped ports still respond.
static void put_internal(const struct overlay_plan *plan, struct buf *out)
{
    WIRE_FOREACH (plan->view->self, groups, group)
        if (strcmp(group, OVERLAY_INTERNAL) == 0)
            buf_puts(out, "chain internal { type filter hook postrouting priority 0;\n"
                          "ct direction reply accept\n"
                          "oifname \"eth0\" ip ttl set 1\n}\n");
}

// ---- incoming packets ----

// The ingress connects to a backend's listed ports. A backend can only respond.
static void put_ingress(const struct overlay_plan *plan, struct buf *out)
{
    buf_puts(out, "chain from_backend {\ntcp flags & (ack | rst) != 0 accept\n}\n"
                  "chain from_proxy {\n");
    WIRE_FOREACH (plan->view->self, groups, group)
        if (text_starts_with(group, OVERLAY_BACKEND))
            buf_printf(out, "tcp dport { %s } accept\n", group + strlen(OVERLAY_BACKEND));
    buf_puts(out, "}\n");
}

// A peer knows this container's secret, and could wrap any packet in UDP. So the source address
// must come with its own MAC, before the connection tracker sees the packet. A broadcast would
// arrive without knowledge of this container's MAC. An unknown sender gets no response, since it
// may be a new peer that is about to be known.
static void put_input(const struct overlay_plan *plan, struct buf *out)
{
    AUTO_BUF struct buf verdicts = BUF_INIT;
    MAP_FOREACH (&plan->peers, entry) {
        const struct overlay_peer *peer = entry->value;
        buf_printf(&verdicts, "%s . %s : ", peer->mac, peer->address);
        if (peer->has_rivals)
            buf_printf(&verdicts, "goto response_%s, ", peer->address);
        else if (peer->shares_network)
            buf_puts(&verdicts, "accept, ");
        else
            buf_puts(&verdicts, peer->is_proxy ? "goto from_proxy, " : "goto from_backend, ");
    }
    buf_puts(out, "chain input { type filter hook prerouting priority -300; policy drop;\n"
                  "iif != \"" OVERLAY_DEVICE "\" accept\n");
    if (verdicts.size > 0)
        buf_printf(out, "meta pkttype host ether saddr . ip saddr vmap { %s}\n", verdicts.data);
    buf_puts(out, "}\n");
}

void overlay_put_rules(const struct overlay_plan *plan, struct buf *out)
{
    buf_puts(out, "table ip mesos\ndelete table ip mesos\ntable ip mesos {\n"
                  "chain refuse {\nreject with tcp reset\nreject\n}\nset fresh " PORT_SET);
    MAP_FOREACH (&plan->peers, entry) {
        const struct overlay_peer *peer = entry->value;
        if (peer->has_rivals)
            put_instance(peer->address, out);
    }
    MAP_FOREACH (&plan->services, entry) {
        const struct overlay_service *service = entry->value;
        if (service->target_count > 1)
            put_balancer(service, out);
    }
    put_output(plan, out);
    put_internal(plan, out);
    put_ingress(plan, out);
    put_input(plan, out);
    // Mapped ports also reach a program that listens only on the address of its host name.
    buf_printf(out,
               "chain mapped { type nat hook prerouting priority -100;\n"
               "iifname \"eth0\" meta l4proto tcp dnat to %s\n}\n}\n",
               overlay_address_text(plan->arena, plan->view->self->address));
}
