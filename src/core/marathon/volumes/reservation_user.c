// SPDX-License-Identifier: Apache-2.0
//
// Whose a reservation is, in a secure cluster. Its labels tell that, since the state may be lost or
// older. Labels cannot change, and files keep their owner. So a reservation never passes to another
// person: an app that has one keeps its `user`, apart from the names for the admins' account.

#include <string.h>

#include "auth/roster.h"
#include "base/log.h"
#include "base/text.h"
#include "marathon/definition/maker.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/instances.h"
#include "marathon/recovery/freed.h"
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

// ---- what the master tells ----

void reservations_note_task_user(struct marathon *m, const char *volume_id, const char *user)
{
    if (is_secure(m) && volume_id != NULL)
        mem_free(map_put(&m->reservations->task_users, volume_id,
                         mem_strdup(user != NULL ? user : NO_USER)));
}

void reservations_forget_task_users(struct marathon *m)
{
    MAP_FOREACH (&m->reservations->task_users, entry)
        mem_free(entry->value);
    map_free(&m->reservations->task_users);
}

// A list names a task's volume only while the task lives. So that task's user is stored, until an
// app gets the volume. A list that lacks the volume proves nothing: its agent may be away.
static void note_seen_user(struct marathon *m, const Mesos__V1__Resource *resource)
{
    struct reservations *all = m->reservations;
    const char *label = reservation_of_volume(m, resource);
    if (label == NULL || map_has(&all->by_id, label) || freed_has(m, label))
        return;
    if (reservation_find_label(resource, USER_LABEL) != NULL)
        return;
    const Mesos__V1__Volume *place = resource->disk->volume;
    if (place != NULL && strchr(place->container_path, '/') != NULL)
        return; // it is a pod's, and so the service's user's, whoever runs in the pod
    const char *user = map_get(&all->task_users, resource->disk->persistence->id);
    if (user == NULL || text_is_equal(user, map_get(&all->seen_users, label)))
        return;
    mem_free(map_put(&all->seen_users, label, mem_strdup(user)));
    marathon_keep(m, &stored_seen_user, label);
}

void reservations_note_seen_users(struct marathon *m, const Mesos__V1__Offer *offer)
{
    for (size_t i = 0; is_secure(m) && i < offer->n_resources; i++)
        note_seen_user(m, offer->resources[i]);
}

void reservation_forget_seen_user(struct marathon *m, const char *label)
{
    AUTO_FREE char *user = map_remove(&m->reservations->seen_users, label);
    if (user != NULL)
        marathon_keep(m, &stored_seen_user, label);
}

static char *write_seen_user(const struct marathon *m, const char *id)
{
    return mem_strdup(map_get(&m->reservations->seen_users, id));
}

static int read_seen_user(struct marathon *m, const struct stored_record *record, struct error *err)
{
    (void)err;
    char *user = mem_strndup(record->bytes, record->size);
    mem_free(map_put(&m->reservations->seen_users, record->id, user));
    return 0;
}

const struct stored_kind stored_seen_user = {
    .prefix = "seen-user",
    .id = STORED_BY_NAME,
    .is_text = true,
    .write = write_seen_user,
    .read = read_seen_user,
};

// Returns NULL if the user is not known.
static const char *read_user(const struct marathon *m, const Mesos__V1__Offer *offer,
                             const char *label)
{
    for (size_t i = 0; i < offer->n_resources; i++) {
        const char *user = reservation_find_label(offer->resources[i], USER_LABEL);
        if (user != NULL && text_is_equal(reservation_own_label(m, offer->resources[i]), label))
            return user;
    }
    return map_get(&m->reservations->seen_users, label);
}

// ---- those of other users ----

const char *reservation_tell_user(const char *user, struct arena *arena)
{
    if (user[0] == '\0')
        return "user unknown";
    if (text_is_equal(user, NO_USER))
        return "of an app without a 'user'";
    return arena_printf(arena, "of '%s'", user);
}

static void withhold(struct marathon *m, const char *label, const char *user, const char *host)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_FREE char *former = map_put(&m->reservations->withheld, label, mem_strdup(user));
    if (former == NULL)
        log_warning("The reservation %s on %s (%s) is kept from the app of that id, which may be "
                    "another user's. The app's warning says how to get it back",
                    label, host, reservation_tell_user(user, arena));
    reservation_note_stray(m, label, host);
}

bool reservation_is_withheld_from(const struct app *app, const Mesos__V1__Offer *offer,
                                  const char *label)
{
    struct marathon *m = app->marathon;
    if (!is_secure(m))
        return false;
    const char *user = read_user(m, offer, label);
    const char *account = app_user(app) != NULL ? app_user(app) : m->options.user;
    bool is_own = user != NULL ? is_same_user(m, user, reservation_user_of(app))
                               : roster_find_member_by_user(m->options.roster, account) == NULL;
    if (is_own)
        mem_free(map_remove(&m->reservations->withheld, label));
    else
        withhold(m, label, user != NULL ? user : "", offer->hostname);
    return !is_own;
}
