// SPDX-License-Identifier: Apache-2.0

#include "libprocess/address.h"

#include <arpa/inet.h>
#include <errno.h>
#include <string.h>

#include "base/text.h"

// The name is written into HTTP requests, so it may only have characters that are safe there.
static bool is_name(const char *name, size_t size)
{
    if (size == 0 || size > LIBPROCESS_NAME_MAX)
        return false;
    for (size_t i = 0; i < size; i++) {
        char c = name[i];
        bool is_letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
        if (!is_letter && (c == '\0' || strchr("-._~()!*$&+,;=:", c) == NULL))
            return false;
    }
    return true;
}

static bool is_ip(const char *ip)
{
    unsigned char bytes[sizeof(struct in6_addr)];
    return inet_pton(AF_INET, ip, bytes) == 1 || inet_pton(AF_INET6, ip, bytes) == 1;
}

void libprocess_address_make(const char *name, const char *ip, uint16_t port,
                             struct libprocess_address *ret_address)
{
    struct libprocess_address *a = ret_address;
    text_format(a->name, sizeof(a->name), "%s", name);
    text_format(a->ip, sizeof(a->ip), "%s", ip);
    a->port = port;
    bool is_ip6 = strchr(ip, ':') != NULL;
    text_format(a->text, sizeof(a->text), is_ip6 ? "%s@[%s]:%u" : "%s@%s:%u", a->name, a->ip,
                (unsigned)port);
}

int libprocess_address_parse(const char *text, struct libprocess_address *ret_address,
                             struct error *err)
{
    const char *at = strchr(text, '@');
    const char *colon = strrchr(text, ':');
    char name[LIBPROCESS_NAME_MAX + 1];
    char ip[LIBPROCESS_IP_MAX + 1];
    uint64_t port = 0;
    if (at == NULL || colon == NULL || colon < at || !is_name(text, (size_t)(at - text)))
        return error_set(err, -EINVAL, "It is not of the form name@ip:port");
    const char *host = at + 1;
    size_t size = (size_t)(colon - host);
    if (size >= 2 && host[0] == '[' && host[size - 1] == ']') {
        host++;
        size -= 2;
    }
    if (size > LIBPROCESS_IP_MAX)
        return error_set(err, -EINVAL, "Its IP address is too long");
    memcpy(name, text, (size_t)(at - text));
    name[at - text] = '\0';
    memcpy(ip, host, size);
    ip[size] = '\0';
    if (!is_ip(ip))
        return error_set(err, -EINVAL, "It has no IP address behind '@'");
    if (text_parse_u64(colon + 1, &port, NULL) < 0 || port == 0 || port > UINT16_MAX)
        return error_set(err, -EINVAL, "Its port is not a number from 1 to 65535");
    libprocess_address_make(name, ip, (uint16_t)port, ret_address);
    return 0;
}

int libprocess_address_of_sender(const char *from, const char *user_agent,
                                 struct libprocess_address *ret_address, struct error *err)
{
    static const char prefix[] = "libprocess/";
    if (from == NULL && user_agent != NULL && text_starts_with(user_agent, prefix))
        from = user_agent + strlen(prefix);
    if (from == NULL)
        return error_set(err, -EINVAL,
                         "The message names no sender: 'Libprocess-From: name@ip:port' is missing");
    int r = libprocess_address_parse(from, ret_address, err);
    return r < 0 ? error_wrap(err, r, "The message's sender cannot be read") : 0;
}

bool libprocess_peer_ip(const char *peer, char ret_ip[LIBPROCESS_IP_MAX + 1])
{
    char text[LIBPROCESS_TEXT_SIZE];
    struct libprocess_address address;
    text_format(text, sizeof(text), "peer@%s", peer);
    if (libprocess_address_parse(text, &address, NULL) < 0)
        return false;
    memcpy(ret_ip, address.ip, sizeof(address.ip));
    return true;
}
