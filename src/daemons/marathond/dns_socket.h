// SPDX-License-Identifier: Apache-2.0
//
// The transports of DNS: a UDP socket and a TCP listener at the same port. Messages are only bytes
// here.

#pragma once

#include "base/buf.h"
#include "env/env.h"

struct dns_socket;
struct dns_request;

// `data` is valid only during the call. The callee must call dns_reply once, at any time.
typedef void dns_request_fn(void *ctx, struct dns_request *request, const void *data, size_t size,
                            bool is_udp);

int dns_socket_new(struct env *env, const char *ip, uint16_t port, dns_request_fn *on_request,
                   void *ctx, struct dns_socket **ret_socket, struct error *err);
void dns_socket_free(struct dns_socket *s); // after the last dns_reply; NULL is fine
// Sends the response, and frees the request. NULL sends none, and closes a TCP connection.
void dns_reply(struct dns_request *request, const struct buf *response);
