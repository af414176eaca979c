// SPDX-License-Identifier: Apache-2.0
//
// The dashboard for browsers that have a session, below /portal of the leading master.

#pragma once

struct master_server;
struct portal;

// Adds the routes. Returns NULL outside a secure cluster.
struct portal *portal_new(struct master_server *server);
void portal_free(struct portal *portal); // before the HTTP server is freed; NULL is fine
