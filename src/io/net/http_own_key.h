// SPDX-License-Identifier: Apache-2.0
//
// A server with a key of its own, for clients that get its pin over a trusted channel.

#pragma once

#include "base/buf.h"
#include "base/error.h"

struct http_server;

// Makes a key, which takes some milliseconds. The server then takes only TLS with that key,
// whatever its options and the settings of the process say. Appends the pin, as tls_put_pin()
// writes it. Call it once, before the server listens.
int http_server_use_own_key(struct http_server *server, struct buf *pin, struct error *err);
