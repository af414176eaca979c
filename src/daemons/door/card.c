// SPDX-License-Identifier: Apache-2.0

#include "door/card.h"

#include <ifaddrs.h>
#include <netpacket/packet.h>
#include <string.h>

#include "base/host.h"
#include "base/text.h"

static const unsigned char *find_mac(const struct ifaddrs *all, const char *label)
{
    size_t size = strcspn(label, ":"); // "eth0:1" is an address of eth0
    for (const struct ifaddrs *a = all; a != NULL; a = a->ifa_next) {
        const struct sockaddr_ll *link = (const struct sockaddr_ll *)(void *)a->ifa_addr;
        if (link != NULL && link->sll_family == AF_PACKET && link->sll_halen == 6 &&
            strlen(a->ifa_name) == size && strncmp(a->ifa_name, label, size) == 0)
            return link->sll_addr;
    }
    return NULL;
}

// Finds the first address that matches `ip` and `card`, of which one is NULL.
static bool find_pair(const char *ip, const char *card, char ret_ip[INET_ADDRSTRLEN],
                      char ret_card[DOOR_CARD_SIZE])
{
    struct ifaddrs *all;
    bool is_found = false;
    if (getifaddrs(&all) != 0)
        return false;
    for (const struct ifaddrs *a = all; a != NULL && !is_found; a = a->ifa_next) {
        if (a->ifa_addr == NULL || a->ifa_addr->sa_family != AF_INET ||
            uv_ip_name(a->ifa_addr, ret_ip, INET_ADDRSTRLEN) != 0 || host_is_loopback(ret_ip) ||
            text_starts_with(ret_ip, "169.254."))
            continue;
        const unsigned char *mac = find_mac(all, a->ifa_name);
        if (mac == NULL)
            continue;
        text_format(ret_card, DOOR_CARD_SIZE, "%s %02x%02x%02x%02x%02x%02x", a->ifa_name, mac[0],
                    mac[1], mac[2], mac[3], mac[4], mac[5]);
        is_found = text_is_equal(ip, ret_ip) || text_is_equal(card, ret_card);
    }
    freeifaddrs(all);
    return is_found;
}

bool card_find(const char *ip, char ret_card[DOOR_CARD_SIZE])
{
    char same[INET_ADDRSTRLEN];
    return find_pair(ip, NULL, same, ret_card);
}

bool card_find_address(const char *card, char ret_ip[INET_ADDRSTRLEN])
{
    char same[DOOR_CARD_SIZE];
    return find_pair(NULL, card, ret_ip, same);
}
