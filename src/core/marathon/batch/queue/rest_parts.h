// SPDX-License-Identifier: Apache-2.0
//
// Private to this directory: what the handlers of /v1/queue share. It is in rest_shares.c.

#pragma once

#include "marathon/state/rest.h"

// Sets c->id to the name behind the path, or to NULL. Returns false after it has answered.
bool queue_read_name(struct rest_call *c, const char *path);
// Returns NULL after it has answered.
void *queue_read_body(struct rest_call *c, struct problems *p, const struct shape *shape);
void queue_check_name(struct problems *p, const char *what, const char *name);
void queue_check_list(struct problems *p, const char *member, char *const *texts, size_t count);
void queue_refuse_missing(struct rest_call *c, const char *what, const char *list);
void queue_warn_of_strangers(struct rest_call *c, const char *const *users, size_t count);
