// SPDX-License-Identifier: Apache-2.0
//
// For an HTTP client whose connection is costly to replace, because thousands of nodes have such a
// connection to the same master.

#pragma once

#include "base/timer.h"

// A server closes a connection whose handshake takes longer. To give up earlier only adds work.
#define HTTP_LONG_HANDSHAKE_NS (30 * NS_PER_S)

struct http_client;
struct transport;

// New connections wait HTTP_LONG_HANDSHAKE_NS for their TLS handshake.
void http_client_allow_long_handshake(struct http_client *c);
// New connections break when the server's machine stalls; see transport_watch_stall().
void http_client_break_on_stall(struct http_client *c);
// Sends an empty line, which a server ignores. A machine that has restarted resets the connection.
void http_client_probe(struct http_client *c);
// Takes the idle connection from the client, or returns NULL. It may be called from on_end. The
// caller must give the transport an owner at once.
struct transport *http_client_take_connection(struct http_client *c);
