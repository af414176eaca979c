// SPDX-License-Identifier: Apache-2.0
//
// Decides what a request's sender may do with a piece of work. `user` below is the work's owner
// (model/project.h), or NULL if the work names none.

#pragma once

#include "marathon/state/rest.h"

bool asker_is_member(const struct rest_call *c);
const char *asker_member(const struct rest_call *c); // her Unix account; NULL: no member asks
// Whether a member asks, and `user` is her own account or a project of hers.
bool asker_owns(const struct rest_call *c, const char *user);
bool request_is_by_owner(const struct marathon *m, const struct marathon_request *request,
                         const char *user); // the same
// Returns the request's owner: `named`, or a member's own account if she does not act for that.
const char *asker_choose_owner(const struct rest_call *c, const char *named);
// Whether new work gets the runtime oci: by the setting, or since the asker has no Unix account.
bool asker_prefers_oci(const struct rest_call *c);
// These two return false after they have answered. If `user` is a project, it must exist, and the
// asker must act for it.
bool asker_check_project(struct rest_call *c, const char *user);
// Refuses a member's new `name` for `user` if the namespace `space` belongs to another owner.
bool asker_check_namespace(struct rest_call *c, const char *user, const char *space,
                           const char *name);
// The same for a name like "NAMESPACE.db". `user` is the user that the request names, or NULL.
bool asker_check_dotted_name(struct rest_call *c, const char *user, const char *name);
bool asker_reads(const struct rest_call *c, const char *user); // all of it, not just its outline
// Returns false after it has answered 403. `id` names the work.
bool asker_may_change(struct rest_call *c, const char *user, const char *id);
// Answers 403, and returns false. The text goes on from "The member 'ann' may not ".
bool asker_refuse(struct rest_call *c, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

// Call after one JSON value was appended to the answer, from `start` on. Cuts it down to its
// outline, unless the asker reads that user's work.
void asker_trim(struct rest_call *c, const char *user, size_t start);
#define ASKER_SHOW(c, user, show)                                                                  \
    do {                                                                                           \
        size_t start_ = (c)->answer->body.size;                                                    \
        (show);                                                                                    \
        asker_trim((c), (user), start_);                                                           \
    } while (false)

// Returns whether the principal, which may be NULL, is an account that may start no work of that
// user: it has lost that right, or is held.
bool account_is_barred(const struct marathon *m, const char *principal, const char *user);
// Whether such work only waits for an admin to confirm a restore (core/access/hold.c).
bool account_is_held(const struct marathon *m, const char *principal, const char *user);
// Says why barred work does not start, and what helps.
const char *account_tell_bar(const struct rest_call *c, const char *principal, const char *user);
