// SPDX-License-Identifier: Apache-2.0
//
// Error texts quote the user's input, because they are printed without further context.

#include "net/address.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "base/text_file.h"

enum { ADDRESS_FILE_SIZE_MAX = 4096 };

// Checks and stores `size` bytes of `host`, and `port`. A NULL port means the default.
static int address_fill(const char *text, const char *host, size_t size, const char *port,
                        uint16_t default_port, struct address *ret_address, struct error *err)
{
    if (size == 0 || size >= ADDRESS_HOST_SIZE)
        return error_set(err, -EINVAL, "Bad address '%s': the host is missing or too long", text);
    for (size_t i = 0; i < size; i++) {
        unsigned char c = (unsigned char)host[i];
        if (c <= ' ' || c >= 0x7f || strchr("/?#@\"<>\\", c) != NULL)
            return error_set(err, -EINVAL, "Bad address '%s': no such character in a host", text);
    }
    uint64_t number = default_port;
    if (port != NULL &&
        (text_parse_u64(port, &number, NULL) != 0 || number == 0 || number > 65535)) {
        return error_set(err, -EINVAL, "Bad address '%s': the port is not a number from 1 to 65535",
                         text);
    }
    memcpy(ret_address->host, host, size);
    ret_address->host[size] = '\0';
    ret_address->port = (uint16_t)number;
    ret_address->is_tls = ret_address->is_plain = ret_address->is_agent = false;
    ret_address->trust = NULL;
    return 0;
}

int address_parse(const char *text, uint16_t default_port, struct address *ret_address,
                  struct error *err)
{
    if (text[0] == '[') {
        const char *end = strchr(text, ']');
        if (end == NULL || (end[1] != '\0' && end[1] != ':'))
            return error_set(err, -EINVAL, "Bad address '%s': expected [host]:port", text);
        return address_fill(text, text + 1, (size_t)(end - text - 1),
                            end[1] == ':' ? end + 2 : NULL, default_port, ret_address, err);
    }
    const char *colon = strchr(text, ':');
    if (colon != NULL && strchr(colon + 1, ':') != NULL)
        return error_set(err, -EINVAL, "Bad address '%s': expected host:port or [host]:port", text);
    size_t size = colon != NULL ? (size_t)(colon - text) : strlen(text);
    return address_fill(text, text, size, colon != NULL ? colon + 1 : NULL, default_port,
                        ret_address, err);
}

static int address_parse_master_text(const char *text, struct address *ret_address,
                                     struct error *err)
{
    if (text_starts_with(text, "zk://")) {
        return error_set(err, -ENOTSUP, "'%s' is no address: the master has to be looked for there",
                         text);
    }
    bool is_tls = text_starts_with(text, "https://");
    if (is_tls || text_starts_with(text, "http://")) {
        AUTO_FREE char *rest = mem_strdup(strstr(text, "//") + 2);
        size_t size = strlen(rest);
        if (size > 0 && rest[size - 1] == '/')
            rest[size - 1] = '\0';
        int r = address_parse(rest, ADDRESS_PORT_MASTER, ret_address, err);
        if (r == 0)
            ret_address->is_tls = is_tls;
        return r;
    }
    return address_parse(text, ADDRESS_PORT_MASTER, ret_address, err);
}

int address_parse_master(const char *text, struct address *ret_address, struct error *err)
{
    if (!text_starts_with(text, "file://"))
        return address_parse_master_text(text, ret_address, err);
    AUTO_FREE char *data = NULL;
    int r = text_file_read(text + strlen("file://"), ADDRESS_FILE_SIZE_MAX, &data, err);
    if (r < 0)
        return error_wrap(err, r, "Cannot read the master's address");
    return address_parse_master_text(data, ret_address, err);
}

int address_of_socket(const char *path, struct address *ret_address, struct error *err)
{
    if (path[0] != '/' || strlen(path) >= ADDRESS_HOST_SIZE)
        return error_set(err, -EINVAL, "'%s' is no path of a domain socket", path);
    *ret_address = (struct address){0};
    memcpy(ret_address->host, path, strlen(path) + 1);
    return 0;
}

int address_parse_location(const char *location, struct address *ret_address, struct error *err)
{
    const char *host = location;
    if (text_starts_with(host, "http:") || text_starts_with(host, "https:"))
        host = strchr(host, ':') + 1;
    if (!text_starts_with(host, "//"))
        return error_set(err, -EINVAL, "Redirected to '%s', which names no host", location);
    host += 2;
    AUTO_FREE char *authority = mem_strndup(host, strcspn(host, "/?#"));
    return address_parse(authority, ADDRESS_PORT_MASTER, ret_address, err);
}

const char *address_text(const struct address *address, char ret_text[ADDRESS_TEXT_SIZE])
{
    snprintf(ret_text, ADDRESS_TEXT_SIZE, strchr(address->host, ':') != NULL ? "[%s]:%u" : "%s:%u",
             address->host, (unsigned)address->port);
    return ret_text;
}

bool address_is_equal(const struct address *a, const struct address *b)
{
    return a->port == b->port && strcmp(a->host, b->host) == 0;
}
