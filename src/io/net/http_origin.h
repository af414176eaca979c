// SPDX-License-Identifier: Apache-2.0
//
// Where a request came from, beyond the address that http_peer() gives. Once its connection has
// closed, these functions return NULL or false.

#pragma once

#include <sys/types.h>

#include "net/http.h"

struct tls_session;

const struct http_server *http_origin_server(const struct http_request *r);
void *http_origin_tag(const struct http_request *r); // what http_options.on_open has returned
// The user of a client on this machine, by its TCP socket.
bool http_origin_tcp_user(const struct http_request *r, uid_t *ret_uid);
// The client's TCP port, or 0.
uint16_t http_origin_port(const struct http_request *r);
// For a request on a Unix socket: the user of the process that connected.
bool http_origin_user(const struct http_request *r, uid_t *ret_uid);
const struct tls_session *http_origin_tls(const struct http_request *r); // NULL: it is plain
bool http_origin_is_local(const struct http_request *r); // a Unix socket, or transport_is_local()
// Whether the client has sent its FIN. That aborts no request, since some clients still read then.
bool http_origin_has_ended(const struct http_request *r);
void http_origin_ip(const struct http_request *r, char ret_ip[TRANSPORT_NAME_SIZE]); // or ""
// For a client with a public address: whether it has reached a private address of this machine.
bool http_origin_is_behind_nat(const struct http_request *r);
// Whether the client is a process of this machine that has connected to the public address of a
// NAT. The request then comes from that address, and a local socket is connected to it by the same
// ports.
bool http_origin_is_hairpin(const struct http_request *r);
// Closes each connection, busy or idle, whose client's certificate `choose` picks.
struct tls_peer;
void http_server_close_peers(struct http_server *server,
                             bool (*choose)(void *ctx, const struct tls_peer *peer), void *ctx);
// Whether that function or http_server_close_some has ended the stream.
bool http_stream_was_cut(const struct http_stream *s);
