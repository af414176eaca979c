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
#include "container/overlay/plan.h"
#include "wire/shape.h"

#define PORT_SET "{ type inet_service; flags dynamic, timeout; timeout 10s; }\n"
#define FROM_OVERLAY "iif \"" OVERLAY_DEVICE "\""

// ---- outgoing connections ----

static void put_instance(const char *address, struct buf *out)
{
    buf_printf(out, "set tried_%s " PORT_SET "set failed_%s " PORT_SET, address, address);
    buf_printf(out, "chain try_%s {\n", address);
    buf_printf(out, "tcp dport != @failed_%s update @tried_%s { tcp sport } dnat to %s\n}\n",
               address, address, address);
    buf_printf(out, "chain response_%s {\n", address);
    buf_printf(out, "tcp flags rst tcp dport @tried_%s tcp dport @fresh ", address);
    buf_printf(out, "add @failed_%s { tcp sport timeout 2s } drop\n", address);
    buf_printf(out, "delete @tried_%s { tcp dport }\n}\n", address);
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

// The oldest instance is the likeliest to listen. UDP, and TCP after all have failed, get any.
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
    buf_printf(out, "chain service_%s {\ndelete @fresh { tcp sport }\n", service->address);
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

// ---- incoming packets ----

static void put_responses(const struct overlay_plan *plan, struct buf *out)
{
    AUTO_BUF struct buf jumps = BUF_INIT;
    MAP_FOREACH (&plan->peers, entry) {
        const struct overlay_peer *peer = entry->value;
        if (!peer->has_rivals)
            continue;
        put_instance(peer->address, out);
        buf_printf(&jumps, "%s : jump response_%s, ", peer->address, peer->address);
    }
    if (jumps.size > 0)
        buf_printf(out,
                   "set fresh " PORT_SET
                   "chain responses { type filter hook prerouting priority -300;\n" FROM_OVERLAY
                   " tcp flags & (syn | rst) != 0 ip saddr vmap { %s}\n}\n",
                   jumps.data);
}

// A broadcast would arrive without knowledge of the MAC. An unknown sender gets no response, since
// it may be a new peer that is about to be known.
static void put_input(const struct overlay_plan *plan, struct buf *out)
{
    AUTO_BUF struct buf members = BUF_INIT;
    AUTO_BUF struct buf proxies = BUF_INIT;
    MAP_FOREACH (&plan->peers, entry) {
        const struct overlay_peer *peer = entry->value;
        if (peer->shares_network || peer->is_proxy)
            buf_printf(peer->shares_network ? &members : &proxies, "%s, ", peer->address);
    }
    buf_puts(out, "chain input { type filter hook input priority 0; policy drop;\n"
                  "iif != \"" OVERLAY_DEVICE "\" accept\n"
                  "meta pkttype != host drop\n"
                  "ct state established, related accept\n");
    if (members.size > 0)
        buf_printf(out, "ip saddr { %s} accept\n", members.data);
    WIRE_FOREACH (plan->view->self, groups, group)
        if (proxies.size > 0 && text_starts_with(group, OVERLAY_BACKEND))
            buf_printf(out, "ip saddr { %s} tcp dport { %s } accept\n", proxies.data,
                       group + strlen(OVERLAY_BACKEND));
    buf_puts(out, "}\n");
}

void overlay_put_rules(const struct overlay_plan *plan, struct buf *out)
{
    buf_puts(out, "table ip mesos\ndelete table ip mesos\ntable ip mesos {\n"
                  "chain refuse {\nreject with tcp reset\nreject\n}\n");
    put_responses(plan, out);
    MAP_FOREACH (&plan->services, entry) {
        const struct overlay_service *service = entry->value;
        if (service->target_count > 1)
            put_balancer(service, out);
    }
    put_output(plan, out);
    put_input(plan, out);
    // Mapped ports also reach a program that listens only on the address of its host name.
    buf_printf(out,
               "chain mapped { type nat hook prerouting priority -100;\n"
               "iifname \"eth0\" meta l4proto tcp dnat to %s\n}\n}\n",
               overlay_address_text(plan->arena, plan->view->self->address));
}
