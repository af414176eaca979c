// SPDX-License-Identifier: Apache-2.0
//
// The OpenSSL state of tls.c, for the other files of this folder.

#pragma once

#include <openssl/ssl.h>

#include "net/tls_session.h"

const struct tls_settings *tls_active_settings(void);
SSL_CTX *tls_active_context(void);
SSL *tls_session_ssl(const struct tls_session *s);
const char *tls_last_reason(void); // of this thread's last error
