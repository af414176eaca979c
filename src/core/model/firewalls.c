// SPDX-License-Identifier: Apache-2.0

#include "model/firewalls.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"

#define FIREWALLD "sudo firewall-cmd --permanent "
#define NFT "sudo nft insert rule inet filter "

// {2} is the agent's port. No command saves iptables' rules, since those of containers are among
// them.
static const struct firewall {
    const char *name, *opens_bridge, *opens_port;
    const char *opens_tcp[2], *dash; // the words before and after the ports; a range's separator
    const char *reloads;             // after opens_tcp; or NULL
} firewalls[] = {
    {"iptables",
     "sudo iptables -I INPUT -i mesos-bridge -p tcp -m multiport --dports 53,{2} -j ACCEPT && "
     "sudo iptables -I INPUT -i mesos-bridge -p udp --dport 53 -j ACCEPT && "
     "sudo iptables -I FORWARD -i mesos-bridge -j ACCEPT && "
     "sudo iptables -I FORWARD -o mesos-bridge -m conntrack --ctstate RELATED,ESTABLISHED,DNAT "
     "-j ACCEPT",
     "sudo iptables -I INPUT -p udp --dport 789 -j ACCEPT && "
     "sudo iptables -I OUTPUT -p udp --dport 789 -j ACCEPT",
     {"sudo iptables -I INPUT -p tcp --dport ", " -j ACCEPT"},
     ":",
     NULL},
    {"ufw",
     "sudo ufw prepend allow in on mesos-bridge to any port 53,{2} proto tcp && "
     "sudo ufw prepend allow in on mesos-bridge to any port 53 proto udp && "
     "sudo ufw route prepend allow in on mesos-bridge",
     "sudo ufw allow 789/udp && sudo ufw allow out 789/udp",
     {"sudo ufw allow ", "/tcp"},
     ":",
     NULL},
    {"firewalld", // the zone and its policy may exist already
     FIREWALLD "--new-zone=mesos; " FIREWALLD "--new-policy=mesos-out; " FIREWALLD
               "--zone=mesos --change-interface=mesos-bridge && " FIREWALLD
               "--zone=mesos --add-port=53/udp --add-port=53/tcp --add-port={2}/tcp && " FIREWALLD
               "--policy=mesos-out --add-ingress-zone=mesos && " FIREWALLD
               "--policy=mesos-out --add-egress-zone=ANY && " FIREWALLD
               "--policy=mesos-out --set-target=ACCEPT && sudo firewall-cmd --reload",
     "sudo firewall-cmd --add-port=789/udp && " FIREWALLD "--add-port=789/udp",
     {FIREWALLD "--add-port=", "/tcp"},
     "-",
     "sudo firewall-cmd --reload"},
    {"nftables", // with the table and the chains of Debian's /etc/nftables.conf
     NFT "input iifname mesos-bridge th dport 53 accept && " NFT
         "input iifname mesos-bridge tcp dport {2} accept && " NFT
         "forward iifname mesos-bridge accept && " NFT
         "forward oifname mesos-bridge ct state established,related accept && " NFT
         "forward oifname mesos-bridge ct status dnat accept",
     NFT "input udp dport 789 accept",
     {NFT "input tcp dport ", " accept"},
     "-",
     NULL},
};

static const struct firewall *find(const char *name)
{
    static const struct firewall unknown = {.name = "unknown"};
    for (size_t i = 0; i < ARRAY_COUNT(firewalls); i++)
        if (text_is_equal(name, firewalls[i].name))
            return &firewalls[i];
    return &unknown;
}

const char *firewalls_find_name(const char *name)
{
    return find(name)->name;
}

// Opens each port or range in a list such as "[31000-31009, 31011-32000]", which may be NULL. Other
// words are skipped: "any", and the end of a list that was cut.
static void put_ranges(struct buf *out, const struct firewall *firewall, const char *list)
{
    AUTO_FREE char *words = mem_strdup(list != NULL ? list : "");
    for (char *rest = words, *word, *end; (word = strsep(&rest, "[], ")) != NULL;) {
        unsigned long first = strtoul(word, &end, 10);
        unsigned long last = *end == '-' ? strtoul(end + 1, &end, 10) : first;
        if (*end != '\0' || first == 0 || first > last || last > UINT16_MAX)
            continue;
        buf_printf(out, "%s%s%lu", out->size > 0 ? " && " : "", firewall->opens_tcp[0], first);
        if (last > first) // ufw refuses a range of one port
            buf_printf(out, "%s%lu", firewall->dash, last);
        buf_puts(out, firewall->opens_tcp[1]);
    }
}

void firewalls_put_pattern(struct buf *out, const struct trouble *trouble)
{
    const struct firewall *firewall = find(trouble->values[0]);
    if (firewall->dash == NULL)
        return;
    if (trouble->kind == TROUBLE_BRIDGE_BLOCKED) {
        buf_puts(out, firewall->opens_bridge);
    } else if (trouble->kind == TROUBLE_PRIVATE_PORT_CLOSED) {
        buf_puts(out, firewall->opens_port);
    } else if (trouble->kind == TROUBLE_AGENT_PORT_CLOSED) {
        for (size_t i = 1; i < TROUBLE_VALUES_MAX; i++) // the agent's port, MPI's, and its tasks'
            put_ranges(out, firewall, trouble->values[i]);
        if (out->size > 0 && firewall->reloads != NULL)
            buf_printf(out, " && %s", firewall->reloads);
    }
}
