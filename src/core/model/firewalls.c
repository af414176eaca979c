// SPDX-License-Identifier: Apache-2.0

#include "model/firewalls.h"

#include "base/mem.h"
#include "base/text.h"

#define FIREWALLD "sudo firewall-cmd --permanent "
#define NFT "sudo nft insert rule inet filter "

// {2} is the agent's port. No command saves iptables' rules, since those of containers are among
// them.
static const struct firewall {
    const char *name, *opens_bridge, *opens_port, *opens_agent;
} firewalls[] = {
    {"iptables",
     "sudo iptables -I INPUT -i mesos-bridge -p tcp -m multiport --dports 53,{2} -j ACCEPT && "
     "sudo iptables -I INPUT -i mesos-bridge -p udp --dport 53 -j ACCEPT && "
     "sudo iptables -I FORWARD -i mesos-bridge -j ACCEPT && "
     "sudo iptables -I FORWARD -o mesos-bridge -m conntrack --ctstate RELATED,ESTABLISHED,DNAT "
     "-j ACCEPT",
     "sudo iptables -I INPUT -p udp --dport 789 -j ACCEPT && "
     "sudo iptables -I OUTPUT -p udp --dport 789 -j ACCEPT",
     "sudo iptables -I INPUT -p tcp -m multiport --dports 31000:32000,56000:60999,{2} -j ACCEPT"},
    {"ufw",
     "sudo ufw prepend allow in on mesos-bridge to any port 53,{2} proto tcp && "
     "sudo ufw prepend allow in on mesos-bridge to any port 53 proto udp && "
     "sudo ufw route prepend allow in on mesos-bridge",
     "sudo ufw allow 789/udp && sudo ufw allow out 789/udp",
     "sudo ufw allow {2},31000:32000,56000:60999/tcp"},
    {"firewalld", // the zone and its policy may exist already
     FIREWALLD "--new-zone=mesos; " FIREWALLD "--new-policy=mesos-out; " FIREWALLD
               "--zone=mesos --change-interface=mesos-bridge && " FIREWALLD
               "--zone=mesos --add-port=53/udp --add-port=53/tcp --add-port={2}/tcp && " FIREWALLD
               "--policy=mesos-out --add-ingress-zone=mesos && " FIREWALLD
               "--policy=mesos-out --add-egress-zone=ANY && " FIREWALLD
               "--policy=mesos-out --set-target=ACCEPT && sudo firewall-cmd --reload",
     "sudo firewall-cmd --add-port=789/udp && " FIREWALLD "--add-port=789/udp",
     FIREWALLD "--add-port={2}/tcp --add-port=31000-32000/tcp --add-port=56000-60999/tcp && sudo "
               "firewall-cmd --reload"},
    {"nftables", // with the table and the chains of Debian's /etc/nftables.conf
     NFT "input iifname mesos-bridge th dport 53 accept && " NFT
         "input iifname mesos-bridge tcp dport {2} accept && " NFT
         "forward iifname mesos-bridge accept && " NFT
         "forward oifname mesos-bridge ct state established,related accept && " NFT
         "forward oifname mesos-bridge ct status dnat accept",
     NFT "input udp dport 789 accept",
     NFT "input tcp dport {2} accept && " NFT "input tcp dport 31000-32000 accept && " NFT
         "input tcp dport 56000-60999 accept"},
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

const char *firewalls_find_command(const struct trouble *trouble)
{
    if (trouble->kind == TROUBLE_AGENT_PORT_CLOSED)
        return find(trouble->values[0])->opens_agent;
    if (trouble->kind == TROUBLE_BRIDGE_BLOCKED)
        return find(trouble->values[0])->opens_bridge;
    return trouble->kind == TROUBLE_PRIVATE_PORT_CLOSED ? find(trouble->values[0])->opens_port
                                                        : NULL;
}
