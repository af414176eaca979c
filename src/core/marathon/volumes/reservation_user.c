// SPDX-License-Identifier: Apache-2.0
//
// Tracks the owner of a reservation in a secure cluster. Its labels name the owner, since the state
// may be lost or older. Labels cannot change, and files keep their owner. So a reservation never
// passes to another person: its app keeps its `user`, apart from the names for the admins' account.

#include <string.h>

#include "auth/roster.h"
#include "base/text.h"
#include "marathon/definition/maker.h"
#include "marathon/instances/instances.h"
#include "marathon/volumes/reservation_parts.h"

static bool is_secure(const struct marathon *m)
{
    return m->options.roster != NULL;
}

static const char *user_for(const struct marathon *m, const Marathon__App *definition)
{
    if (!is_secure(m))
        return NULL;
    return definition_user(definition) != NULL ? definition_user(definition) : NO_USER;
}

const char *reservation_user_of(const struct app *app)
{
    return user_for(app->marathon, app->current.definition);
}

// Whether an app of that user is an admin's, and may run as one without a `user` does.
static bool is_usual(const struct marathon *m, const char *user)
{
    if (text_is_equal(user, NO_USER))
        user = m->options.user;
    if (roster_find_member_by_user(m->options.roster, user) != NULL)
        return false;
    return text_is_equal(user, "root") || text_is_equal(user, m->options.user);
}

static bool is_same_user(const struct marathon *m, const char *a, const char *b)
{
    return text_is_equal(a, b) || (is_usual(m, a) && is_usual(m, b));
}

bool reservation_changes_user(const struct app *app, const Marathon__App *definition)
{
    const struct marathon *m = app->marathon;
    if (!is_secure(m) || list_is_empty(&app->reservations))
        return false;
    return !is_same_user(m, reservation_user_of(app), user_for(m, definition));
}

// ---- strays ----

void reservation_note_task(struct reservation *r, const char *user)
{
    if (r->is_doubted && !r->was_live && !r->is_stray)
        reservation_keep(r);
    r->is_live = r->was_live = true;
    if (!r->is_stray || r->user != NULL || r->volume_count == 0)
        return;
    if (strchr(r->volumes[0].path, '/') != NULL)
        return; // it is a pod's, and so the service's user's, whoever runs in the pod
    r->user = mem_strdup(user != NULL ? user : NO_USER);
    reservation_keep(r);
}

bool reservation_is_withheld(const struct reservation *r, const struct app *app)
{
    const struct marathon *m = app->marathon;
    if (!is_secure(m))
        return false;
    if (r->user != NULL)
        return !is_same_user(m, r->user, reservation_user_of(app));
    const char *account = app_user(app) != NULL ? app_user(app) : m->options.user;
    return roster_is_members_owner(m->options.roster, account);
}
