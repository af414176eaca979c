// SPDX-License-Identifier: Apache-2.0
//
// Parses the addresses of masters and agents, as users and redirects write them.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/error.h"
#include "net/http_client.h"

enum { ADDRESS_HOST_SIZE = 256, ADDRESS_PORT_MASTER = 5050, ADDRESS_PORT_AGENT = 5051 };
enum { ADDRESS_TEXT_SIZE = ADDRESS_HOST_SIZE + 8 };

struct address {
    char host[ADDRESS_HOST_SIZE]; // name or IP; an IPv6 address without its brackets
    uint16_t port;
    bool is_tls;             // it was written with https://
    bool is_plain;           // speak no TLS there, whatever the settings of this process are
    bool is_agent;           // in a secure cluster, any other server must have a master's key
    struct tls_trust *trust; // in place of the process' TLS settings; NULL: none. It is not held
};

// Parses "host:port", "[::1]:5050", or "host" with `default_port`. The -EINVAL text quotes the
// input.
int address_parse(const char *text, uint16_t default_port, struct address *ret_address,
                  struct error *err);

// Makes the address of a Unix domain socket: `host` is its path, and the port is 0.
int address_of_socket(const char *path, struct address *ret_address, struct error *err);

static inline bool address_is_socket(const struct address *address)
{
    return address->host[0] == '/';
}

// Parses a value of --master: an address, "http://host:port", "https://host:port", or
// "file:///path" to a file with one of these. Returns -ENOTSUP for zk://, which election.h handles.
int address_parse_master(const char *text, struct address *ret_address, struct error *err);

// Parses a Location header: "//host:port/path", with an optional http: or https: in front.
int address_parse_location(const char *location, struct address *ret_address, struct error *err);

// Writes "host:port" or "[::1]:5050", and returns it.
const char *address_text(const struct address *address, char ret_text[ADDRESS_TEXT_SIZE]);
bool address_is_equal(const struct address *a, const struct address *b); // in host and port

// Inline, so that programs which only parse addresses do not link the HTTP client.
static inline struct http_client *address_new_client(struct env *env, const struct address *address)
{
    struct http_client *client = http_client_new(env, address->host, address->port);
    if (address->is_plain)
        http_client_speak_plainly(client);
    if (address->is_agent)
        http_client_expect_agent(client, NULL);
    http_client_use_trust(client, address->trust);
    return client;
}
