// SPDX-License-Identifier: Apache-2.0
//
// What the daemons share while they wait for `mesos cluster lock` (membership/locking.h).

#pragma once

#include "api/api.h"
#include "membership/locking.h"
#include "model/trouble.h"

// If this daemon waits, it gives it that part and the route LOCKING_READY_PATH.
void api_locking_add(struct api_router *router, const struct locking_part *part);
// An agent's `Authorization` header of its --credential. The route names its principal.
void api_locking_note_own_login(const char *header);
// After the lock: tells an admin which logins of the daemon's file still count.
void api_locking_serve_logins(void *router, struct http_request *r);
// Raises a trouble if one of those logins `may_be_root`, and the cluster was locked in place.
typedef bool api_login_test_fn(const void *ctx, const char *login);
void api_locking_judge_logins(const struct api_router *router, api_login_test_fn *may_be_root,
                              const void *ctx, struct troubles *set, const char *subject,
                              const char *program);
// The master's machine that has this address, by any of its names. With `of_service`, the port is
// that of its service. NULL: the roster has none.
const Meseta__Roster__Roster__Master *api_locking_find_machine(const char *address,
                                                               bool of_service);
// What the roster lists for this machine's master or service, or NULL.
const char *api_locking_own_address(bool of_service);
size_t api_locking_count_services(void); // in the roster
// The lock makes a daemon that runs alone a group of one. This appends an obstacle unless its
// address there is `known`, which the daemon has found to be its own at its start.
void api_locking_check_name(const char *known, bool of_service, struct buf *out);
