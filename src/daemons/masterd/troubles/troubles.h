// SPDX-License-Identifier: Apache-2.0
//
// The master's troubles, for the rest of its shell.

#pragma once

#include "masterd/internal.h"

// Call it once the core exists. It adds the routes.
void master_troubles_new(struct master_server *server, const struct master_server_options *options);
void master_troubles_free(struct master_server *server); // harmless without the former
// Call it when the leader has changed, or this one has begun to serve.
void master_troubles_look_soon(struct master_server *server);
void master_troubles_put_metrics(const struct master_server *server, struct api_metric_sink *sink);
// Notes the sender of the request, if it is an agent of another cluster.
void master_troubles_meet_agent(struct master_server *server, struct http_request *r);
