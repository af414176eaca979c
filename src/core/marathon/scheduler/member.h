// SPDX-License-Identifier: Apache-2.0
//
// What a member of a secure cluster may run. The service is an admin at the master, so nothing
// checks her work after this.

#pragma once

#include "marathon/instances/app.h"
#include "marathon/state/rest.h"

struct findings;

#define MEMBER_VOLUME                                                                              \
    "a persistent volume of the app itself (write the entry {volume: NAME, containerPath: PATH} "  \
    "instead)"

// Whether an admin's definition for the user `next` would take work from a member, or from one who
// was. `maker` and `user` are those of the present definition. All three may be NULL.
bool member_would_lose(const struct rest_call *c, const char *maker, const char *user,
                       const char *next);
// For an admin's definition without a user. `id` has that `relation` to `user`, such as "runs as".
// `user` may be NULL, or a member who has left no trace. Returns false after it has answered 409.
bool member_check_unnamed(struct rest_call *c, const char *id, const char *relation,
                          const char *user);
void member_warn_unnamed(struct rest_call *c, const char *ids); // tells an admin whom they run as
// For an admin's definition for the same user, with the maker `next` in place of `maker`.
void member_warn_of_takeover(struct rest_call *c, const char *id, const char *maker,
                             const char *next);

// These two choose the user of an admin's definition that names none. NULL: it stays without one.
// Work that runs as `present`, which may be NULL, keeps that user if it is an admin's account.
const char *member_keep_user(const struct rest_call *c, const char *present, const char *maker);
// New work runs as the admin who asks, unless it needs the service's user.
const char *member_choose_user(struct rest_call *c, const Marathon__App *definition);
// Whether new work needs that user's privileges or data. `definition` is normalized.
bool member_needs_default_user(struct rest_call *c, const Marathon__App *definition);
// Returns the Unix account of the admin who asks. Root, guests and most logins have none.
const char *member_find_admins_user(const struct rest_call *c);

// These do nothing unless a member asks. But a project's definition is checked whoever asks.
// Makes her the user of a definition that names none, and names her in its labels unless it is a
// project's.
void member_sign(const struct rest_call *c, char **user, Marathon__TextEntry ***labels,
                 size_t *label_count);
// Returns false after it has answered. `definition` is normalized.
bool member_check(struct rest_call *c, const Marathon__App *definition);
// For work that the queue does not count. Returns false after it has answered 403.
bool member_may_pass_queue(struct rest_call *c);
// Returns what member_check would refuse, or NULL. It does not answer. `allows_volumes` lets
// persistent volumes pass. `stored` is the definition that would be replaced, or NULL.
const char *member_find_forbidden(struct rest_call *c, const Marathon__App *definition,
                                  const Marathon__App *stored, bool allows_volumes);

// ---- node access (model/node_access.h) ----

// These return what the normalized definition asks for, or NULL. They ignore its owner.
const char *member_find_node_access(const Marathon__App *definition);
const char *member_find_node_access_of_run(const Marathon__Run *run);
// Gives the bridge to the app of a job with the runtime oci that names no network: where apps get
// it too (runtime.h), or if its owner has no node access. Call it before the app is normalized.
void member_confine_job(const struct marathon *m, Marathon__App *app, struct arena *arena);
// Raises a trouble if stored work has an `access`, which may be NULL, that its owner may not have.
void member_report_node_access(struct findings *f, const char *noun, const char *id,
                               const char *owner, const char *access);
