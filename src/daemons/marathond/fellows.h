// SPDX-License-Identifier: Apache-2.0
//
// The troubles of the other services: the members of the group, or the candidates in ZooKeeper. The
// leader also asks each standby for the troubles of its machine.

#pragma once

#include "marathond/internal.h"
#include "model/trouble.h"

struct fellows;

// `name` is this service's "host:port". It and `set` must outlive the result.
struct fellows *fellows_new(struct marathon_server *server, struct troubles *set, const char *name);
struct fellows *fellows_free(struct fellows *fellows);                // NULL is fine; returns NULL
void fellows_examine(struct fellows *fellows);                        // call in each inspection
void fellows_answer(struct fellows *fellows, struct http_request *r); // GET /troubles/own
