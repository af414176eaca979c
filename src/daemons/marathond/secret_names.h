// SPDX-License-Identifier: Apache-2.0
//
// Holds a request whose definitions name stored secrets, asks the master which secrets their owner
// has, and passes the request to the core again. No value comes here.

#pragma once

#include "marathond/internal.h"

// `owner` is "" for all owners.
void secret_names_ask(struct marathon_server *server, struct http_request *r, const char *owner);
void secret_names_free(struct marathon_server *server); // The waiting requests get 503.
