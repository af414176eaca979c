// SPDX-License-Identifier: Apache-2.0

#include "base/subnets.h"

#include <arpa/inet.h>
#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"

enum { BITS = 128, MAPPED_BITS = 96 };

#define MAPPED(a, b, bits)                                                                         \
    {{.s6_addr = {[10] = 0xff, [11] = 0xff, [12] = a, [13] = b}}, MAPPED_BITS + bits}

// Returns the number of bits that the address has as it is written, or 0.
static unsigned parse_ip(const char *text, struct in6_addr *ret_ip)
{
    *ret_ip = (struct in6_addr){.s6_addr = {[10] = 0xff, [11] = 0xff}};
    if (inet_pton(AF_INET, text, &ret_ip->s6_addr[MAPPED_BITS / 8]) == 1)
        return BITS - MAPPED_BITS;
    return inet_pton(AF_INET6, text, ret_ip) == 1 ? BITS : 0;
}

static void append(struct subnets *list, struct ip_prefix network)
{
    list->items = mem_realloc_array(list->items, list->count + 1, sizeof(network));
    list->items[list->count++] = network;
}

void subnets_free(struct subnets *list)
{
    mem_free(list->items);
    *list = (struct subnets){0};
}

int subnets_parse(struct subnets *list, const char *text, struct error *err)
{
    static const char separators[] = ", \t\r\n";
    AUTO_FREE char *copy = mem_strdup(text != NULL ? text : "");
    char *rest;
    for (char *one = strtok_r(copy, separators, &rest); one != NULL;
         one = strtok_r(NULL, separators, &rest)) {
        const char *slash = strchrnul(one, '/');
        AUTO_FREE char *address = mem_printf("%.*s", (int)(slash - one), one);
        struct in6_addr ip;
        unsigned bits = parse_ip(address, &ip);
        uint64_t prefix = bits;
        if (bits == 0 || (*slash != '\0' && text_parse_u64(slash + 1, &prefix, NULL) < 0) ||
            prefix > bits)
            return error_set(err, -EINVAL,
                             "'%.80s' is neither an IP address nor a network like 192.0.2.0/24",
                             one);
        append(list, (struct ip_prefix){ip, BITS - bits + (unsigned)prefix});
    }
    return 0;
}

static bool is_among(const struct ip_prefix *networks, size_t count, const char *text)
{
    struct in6_addr ip;
    if (parse_ip(text, &ip) == 0)
        return false;
    for (const struct ip_prefix *n = networks; count-- > 0; n++) {
        unsigned whole = n->prefix / 8, rest = n->prefix % 8;
        if (memcmp(&ip, &n->ip, whole) == 0 &&
            (rest == 0 || (ip.s6_addr[whole] ^ n->ip.s6_addr[whole]) >> (8 - rest) == 0))
            return true;
    }
    return false;
}

bool subnets_have(const struct subnets *list, const char *ip)
{
    return is_among(list->items, list->count, ip);
}

bool ip_is_private(const char *ip)
{
    static const struct ip_prefix private[] = {
        MAPPED(127, 0, 8),
        MAPPED(10, 0, 8),
        MAPPED(172, 16, 12),
        MAPPED(192, 168, 16),
        MAPPED(100, 64, 10),
        MAPPED(169, 254, 16),
        {IN6ADDR_LOOPBACK_INIT, BITS},
        {{.s6_addr = {0xfc}}, 7},
        {{.s6_addr = {0xfe, 0x80}}, 10},
    };
    return is_among(private, ARRAY_COUNT(private), ip);
}
