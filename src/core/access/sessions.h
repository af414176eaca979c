// SPDX-License-Identifier: Apache-2.0
//
// Invitations, and the browser sessions that they become. The rules of access.h hold here too.

#pragma once

#include "access/access.h"

// Returns the header Host that a browser sends to "https://NAME[:PORT][/]", or NULL.
char *access_parse_dashboard_url(struct arena *arena, const char *url);
// A name without an account gets a guest's account (auth/guest.h). The user's earlier invitation
// ends. `hash` is that of the invitation's code.
int access_invite(struct access *a, const Meseta__Access__NewInvitation *wish, const char *hash,
                  const char *maker, int64_t now, const Meseta__Access__Session **ret_invitation,
                  struct error *err);

// A code or a cookie that a browser has sent.
struct access_proof {
    const char *hash;
    const char *host; // the request's header Host; may be NULL
};
// Replaces the invitation by a session.
int access_redeem(struct access *a, struct access_proof code, const char *cookie_hash, int64_t now,
                  const Meseta__Access__Session **ret_session, struct error *err);
// Returns NULL unless the cookie is that of a valid session.
const Meseta__Access__Session *access_find_session(const struct access *a,
                                                   struct access_proof cookie, int64_t now);
void access_end_session(struct access *a, const Meseta__Access__Session *session);
// Ends the user's sessions and her invitation. Returns their number.
size_t access_end_sessions_of(struct access *a, const char *user);
// The same for all sessions and invitations at that host name, with any port.
size_t access_end_sessions_at(struct access *a, const char *name);
void access_withdraw_invitations_by(struct access *a, const char *maker);
void access_drop_ended_sessions(struct access *a, int64_t now);

static inline bool access_is_invitation(const Meseta__Access__Session *session)
{
    return session->has_session_seconds;
}
