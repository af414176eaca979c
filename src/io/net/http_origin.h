// SPDX-License-Identifier: Apache-2.0
//
// Where a request came from, beyond the address that http_peer() gives. Once its connection has
// closed, these functions return NULL or false.

#pragma once

#include <sys/types.h>

#include "net/http.h"

struct tls_session;

const struct http_server *http_origin_server(const struct http_request *r);
// For a request on a Unix socket: the user of the process that connected.
bool http_origin_user(const struct http_request *r, uid_t *ret_uid);
const struct tls_session *http_origin_tls(const struct http_request *r); // NULL: it is plain
