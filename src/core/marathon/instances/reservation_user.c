// SPDX-License-Identifier: Apache-2.0
//
// Whose a reservation is, in a secure cluster. Its labels tell that, since the state may be lost or
// older. All its parts name the user for whom it was made.
//
// An admin may give an app to another user, but a volume's labels cannot change. So before that
// user's first task starts, the reservation's memory is reserved anew, with a label that names her.
// That is a pass. Passes are counted, so that a late list is not taken for news.

#include <string.h>

#include "auth/roster.h"
#include "base/log.h"
#include "base/text.h"
#include "marathon/definition/maker.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/freed.h"
#include "marathon/instances/instances.h"
#include "marathon/instances/member.h"
#include "marathon/instances/queue.h"
#include "marathon/instances/reservation_parts.h"
#include "model/value.h"

static bool is_secure(const struct marathon *m)
{
    return m->options.roster != NULL;
}

const char *reservation_user_for(const struct marathon *m, const Marathon__App *definition)
{
    if (!is_secure(m))
        return NULL;
    return definition_user(definition) != NULL ? definition_user(definition) : m->options.user;
}

static const char *user_of(const struct app *app)
{
    return reservation_user_for(app->marathon, app->current.definition);
}

static void set_user(struct reservation *r, const char *user, int64_t passes)
{
    char *copy = mem_strdup(user);
    mem_free(r->user);
    r->user = copy;
    r->passes = passes;
    marathon_keep(r->marathon, &stored_reservation, r->id);
}

void reservations_name_users(struct marathon *m)
{
    MAP_FOREACH (&m->reservations->by_id, entry) {
        struct reservation *r = entry->value;
        if (is_secure(m) && r->user == NULL && r->app != NULL)
            set_user(r, user_of(r->app), 0);
    }
}

// ---- what the master tells ----

struct told_user {
    const char *name; // NULL: not known
    int64_t passes;
};

void reservations_note_task_user(struct marathon *m, const char *volume_id, const char *user)
{
    if (is_secure(m) && volume_id != NULL)
        mem_free(map_put(&m->reservations->task_users, volume_id,
                         mem_strdup(user != NULL ? user : m->options.user)));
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
    if (label == NULL || freed_has(m, label) ||
        reservation_find_label(resource, USER_LABEL) != NULL)
        return;
    const char *user = map_get(&all->task_users, resource->disk->persistence->id);
    if (user == NULL || text_is_equal(user, map_get(&all->seen_users, label)))
        return;
    mem_free(map_put(&all->seen_users, label, mem_strdup(user)));
    marathon_keep(m, &stored_seen_user, label);
}

static void forget_seen_user(struct marathon *m, const char *label)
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

// Its name is NULL if the resource has no such label.
static struct told_user read_pass(const Mesos__V1__Resource *resource)
{
    const char *text = reservation_find_label(resource, PASS_LABEL);
    const char *colon = text != NULL ? strchr(text, ':') : NULL;
    uint64_t number;
    if (colon == NULL)
        return (struct told_user){0};
    AUTO_FREE char *digits = mem_strndup(text, (size_t)(colon - text));
    if (text_parse_u64(digits, &number, NULL) < 0 || number > UINT32_MAX)
        return (struct told_user){0};
    return (struct told_user){.name = colon + 1, .passes = (int64_t)number};
}

// The last pass counts, and without one the user for whom the reservation was made.
static void read_part(const Mesos__V1__Resource *part, struct told_user *told)
{
    struct told_user pass = read_pass(part);
    if (pass.passes > told->passes)
        *told = pass;
    if (told->name == NULL)
        told->name = reservation_find_label(part, USER_LABEL);
}

static struct told_user read_user(const struct marathon *m, const Mesos__V1__Offer *offer,
                                  const char *label)
{
    struct told_user told = {0};
    for (size_t i = 0; i < offer->n_resources; i++)
        if (text_is_equal(reservation_own_label(m, offer->resources[i]), label))
            read_part(offer->resources[i], &told);
    if (told.name == NULL)
        told.name = map_get(&m->reservations->seen_users, label);
    return told;
}

// ---- those of other users ----

// `user` is NULL if it is not known.
static void withhold(struct marathon *m, const char *label, const char *user, const char *host)
{
    struct map *withheld = &m->reservations->withheld;
    AUTO_FREE char *former = map_put(withheld, label, mem_strdup(user != NULL ? user : ""));
    if (former == NULL)
        log_warning("The reservation %s on %s is kept from the app of that id, because its user is "
                    "%s. An admin gets it back with an app that has %s",
                    label, host, user != NULL ? user : "unknown",
                    user != NULL ? "that user" : "no 'user'");
    reservation_note_stray(m, label, host);
}

bool reservation_is_withheld_from(const struct app *app, const Mesos__V1__Offer *offer,
                                  const char *label)
{
    struct marathon *m = app->marathon;
    if (!is_secure(m))
        return false;
    const char *user = read_user(m, offer, label).name;
    bool is_own = user != NULL
                      ? text_is_equal(user, user_of(app))
                      : roster_find_member_by_user(m->options.roster, app_user(app)) == NULL;
    if (is_own)
        mem_free(map_remove(&m->reservations->withheld, label));
    else
        withhold(m, label, user, offer->hostname);
    return !is_own;
}

void reservation_take_user(struct reservation *r, const Mesos__V1__Offer *offer)
{
    if (is_secure(r->marathon))
        set_user(r, user_of(r->app), read_user(r->marathon, offer, r->id).passes);
    forget_seen_user(r->marathon, r->id);
}

// It is forgotten, and not given up. So its instance gets other volumes, and no order reaches it.
static void disown(struct reservation *r, const char *user, const char *host)
{
    struct marathon *m = r->marathon;
    AUTO_FREE char *label = mem_strdup(r->id);
    if (r->app != NULL)
        app_touch(r->app);
    reservation_free(r);
    queue_want_offers(m);
    withhold(m, label, user, host);
}

static void take_pass(struct reservation *r, struct told_user pass, const char *host)
{
    if (pass.name == NULL || pass.passes < r->passes)
        return;
    bool is_known = text_is_equal(pass.name, r->user);
    if (!is_known && (r->app == NULL || !text_is_equal(pass.name, user_of(r->app)))) {
        disown(r, pass.name, host);
    } else if (!is_known || r->is_passing || pass.passes > r->passes) {
        r->is_passing = r->has_tried = false;
        set_user(r, pass.name, pass.passes);
    }
}

void reservations_check_users(struct marathon *m, const Mesos__V1__Offer *offer)
{
    for (size_t i = 0; is_secure(m) && i < offer->n_resources; i++) {
        const char *label = reservation_own_label(m, offer->resources[i]);
        struct reservation *r = label != NULL ? map_get(&m->reservations->by_id, label) : NULL;
        if (r == NULL) {
            note_seen_user(m, offer->resources[i]);
            continue;
        }
        if (r->is_unchecked)
            marathon_keep(m, &stored_reservation, r->id);
        r->is_unchecked = false;
        take_pass(r, read_pass(offer->resources[i]), offer->hostname);
    }
}

// ---- a pass ----

// A reservation that names nobody is left as it is while its user stays.
static bool needs_pass(const struct reservation *r, const char *user, Mesos__V1__Resource **kept,
                       size_t count)
{
    struct told_user told = {0};
    for (size_t i = 0; i < count; i++)
        read_part(kept[i], &told);
    if (r->is_passing || !text_is_equal(user, r->user))
        return true;
    return told.name != NULL && !text_is_equal(user, told.name);
}

static void begin_pass(struct reservation *r, const char *user)
{
    log_info("The reservation %s gets the label of the user '%s'", r->id, user);
    r->is_passing = true;
    r->has_tried = false;
    set_user(r, user, r->passes + 1);
}

struct pass reservation_pass(struct reservation *r, const struct version *version,
                             Mesos__V1__Resource **kept, size_t count, struct arena *arena)
{
    const struct spec *spec = &version->spec;
    const char *user = reservation_user_for(r->marathon, version->definition);
    const char *name = spec->mem > 0 ? "mem" : "cpus";
    double needed = spec->mem > 0 ? spec->mem : spec->cpus, had = 0;
    struct pass pass = {0};
    if (user == NULL || needed <= 0)
        return pass; // no part can bear the label
    // A pass that was cut short may have left the reservation without that part.
    if (!reservation_is_whole(spec, kept, count) && !r->is_passing)
        return pass;
    if (!needs_pass(r, user, kept, count))
        return pass;
    if (!r->is_passing || !text_is_equal(user, r->user))
        begin_pass(r, user);
    pass.is_repeated = r->has_tried;
    r->has_tried = true;
    Mesos__V1__Offer__Operation *unreserve =
        reservation_new_operation(MESOS__V1__OFFER__OPERATION__TYPE__UNRESERVE, arena);
    Mesos__V1__Offer__Operation__Unreserve *former = unreserve->unreserve = WIRE_NEW(
        arena, Mesos__V1__Offer__Operation__Unreserve, mesos__v1__offer__operation__unreserve);
    former->resources = arena_calloc(arena, count, sizeof(*former->resources));
    for (size_t i = 0; i < count; i++) {
        if (strcmp(kept[i]->name, name) != 0 || kept[i]->scalar == NULL)
            continue;
        former->resources[former->n_resources++] = kept[i];
        had += kept[i]->scalar->value;
    }
    if (former->n_resources > 0)
        pass.operations[pass.count++] = unreserve;
    // A found one keeps its surplus, since its app's definition may be corrected yet.
    double found = scalar_to_double(r->amounts[spec->mem > 0 ? AMOUNT_MEM : AMOUNT_CPUS]);
    double amount = r->is_found && found > needed ? found : needed;
    pass.missing = had < amount ? amount - had : 0;
    pass.operations[pass.count++] = reservation_reserve_part(r, name, amount, arena);
    return pass;
}

const char *reservation_find_awaited_user(const struct instance *i)
{
    const struct reservation *r = i->reservation;
    return r != NULL && r->is_passing && i->state == INSTANCE_SCHEDULED ? r->user : NULL;
}
