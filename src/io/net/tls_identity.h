// SPDX-License-Identifier: Apache-2.0
//
// Both ends of a TLS connection as text. A later process can tell from that text whether the same
// peer could still connect. All functions need TLS to be on.

#pragma once

#include "net/tls_session.h"

// Appends the peer's certificate and its intermediates as PEM; nothing if it has shown none.
void tls_put_peer(const struct tls_session *session, struct buf *out);
// Whether the current authorities accept these certificates of a client today.
int tls_check_client(const char *pem, struct error *err);
// Appends the name and key id of the authority at the top of our own certificate's chain. A renewed
// certificate gives the same text. `session` NULL: the certificate for new connections.
void tls_put_authority(const struct tls_session *session, struct buf *out);
