// SPDX-License-Identifier: Apache-2.0
//
// TLS 1.3 between two ends that know the same secret, and have no certificates. It does not depend
// on the TLS settings of the process.

#pragma once

#include "net/tls_session.h"

// The handshake succeeds only if both ends have the same `key` and `name`. The key must be a random
// text, not a password. The name travels openly. Neither is copied. Call it from one thread only.
// Returns NULL if OpenSSL cannot start.
struct tls_session *tls_shared_key_session(bool is_server, const char *key, const char *name,
                                           struct error *err);
