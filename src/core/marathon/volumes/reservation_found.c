// SPDX-License-Identifier: Apache-2.0
//
// After a lost or restored state: which reservations live tasks use, and whether they fit their
// apps. The master's list of agents tells that. A label does not, since it names only the first
// instance that had the reservation.

#include "marathon/definition/id.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/instances.h"
#include "marathon/recovery/age.h"
#include "marathon/recovery/freed.h"
#include "marathon/recovery/inherit.h"
#include "marathon/volumes/reservation_parts.h"
#include "model/value.h"

// ---- the master's list of agents ----

// Leaves out what cannot be read.
static void add_reserved(const struct json_tree *list, Mesos__V1__Offer *offer, struct arena *arena)
{
    JSON_TREE_FOREACH (list, one) {
        if (!json_tree_has(one, "reservations") && !json_tree_has(one, "reservation"))
            continue;
        AUTO_FREE char *text = doc_print(one);
        ProtobufCMessage *message;
        if (wire_json_decode(&mesos__v1__resource__descriptor, arena, text, strlen(text), &message,
                             NULL) == 0)
            offer->resources[offer->n_resources++] = (Mesos__V1__Resource *)message;
    }
}

// Returns an offer without resources, and with room for `count` of them.
static Mesos__V1__Offer *new_offer(const struct json_tree *agent, size_t count, struct arena *arena)
{
    Mesos__V1__Offer *offer = WIRE_NEW(arena, Mesos__V1__Offer, mesos__v1__offer);
    offer->agent_id = WIRE_NEW(arena, Mesos__V1__AgentID, mesos__v1__agent_id);
    offer->agent_id->value = arena_strdup(arena, json_tree_text(agent, "id"));
    offer->hostname = arena_strdup(arena, json_tree_text(agent, "hostname"));
    offer->resources = arena_calloc(arena, count + 1, sizeof(*offer->resources));
    return offer;
}

// Returns all that is reserved on the agent, in the form of an offer.
static const Mesos__V1__Offer *read_reserved(const struct json_tree *agent, struct arena *arena)
{
    const struct json_tree *roles = json_tree_get(agent, "reserved_resources_full");
    size_t count = 0;
    JSON_TREE_FOREACH (roles, role)
        count += role->count;
    Mesos__V1__Offer *offer = new_offer(agent, count, arena);
    JSON_TREE_FOREACH (roles, role)
        add_reserved(role, offer, arena);
    return offer;
}

static bool has_task(const struct reservation *r)
{
    return r->holder != NULL && r->holder->state != INSTANCE_SCHEDULED;
}

// Whether an instance got it only because the app's unlisted tasks were not known at that time.
static bool is_stand_in(const struct reservation *r)
{
    if (!has_task(r) || r->is_listed || r->holder->is_reclaimed)
        return false;
    if (r->is_found && r->left_in != 0)
        return false; // it was seen in use before
    int64_t started_at = inherit_find_last_start(r->app);
    return started_at != 0 && r->since > started_at && r->holder->staged_at > started_at;
}

static void note_live(struct reservation *r, const char *agent_id)
{
    r->is_live = true;
    reservation_use(r);
    reservation_follow(r, agent_id);
    if (has_task(r) && !is_stand_in(r) && !(r->is_found && r->holder->is_reclaimed))
        r->is_listed = true;
}

static bool is_unclaimed(struct marathon *m, const char *label, const char *app_id)
{
    const struct app *app = app_id != NULL ? fleet_find_app(m, app_id) : NULL;
    if (app != NULL && !app->is_removed)
        return false;
    return !map_has(&m->reservations->by_id, label) && !freed_has(m, label);
}

// Adds the ids of the agent's reservations with volumes to `seen`.
static void take_agent(struct marathon *m, const struct json_tree *agent,
                       const Mesos__V1__Offer *reserved, struct map *seen, struct arena *arena)
{
    const struct json_tree *list = json_tree_get(agent, "used_resources_full");
    Mesos__V1__Offer *used = new_offer(agent, list->count, arena);
    add_reserved(list, used, arena);
    for (size_t i = 0; i < used->n_resources; i++) {
        const char *label = reservation_of_volume(m, used->resources[i]);
        if (label == NULL)
            continue;
        map_put(seen, label, m);
        const char *app_id = id_of_label(arena, label);
        if (!inherit_has_tasks(m, app_id)) {
            if (is_unclaimed(m, label, app_id))
                reservation_note_stray(m, label, reserved->hostname); // its task is still ending
            continue;
        }
        struct reservation *r = reservation_recognize(m, reserved, label, arena);
        if (r != NULL)
            note_live(r, used->agent_id->value);
    }
    // An offer would have the idle ones, but offers come only while an instance waits.
    for (size_t i = 0; i < reserved->n_resources; i++) {
        const char *label = reservation_of_volume(m, reserved->resources[i]);
        if (label == NULL || map_put(seen, label, m) != NULL)
            continue;
        if (map_has(&m->reservations->by_id, label) || freed_has(m, label))
            continue;
        if (reservation_recognize(m, reserved, label, arena) == NULL)
            reservation_note_stray(m, label, reserved->hostname);
    }
}

static bool is_listed(const struct reservation *r)
{
    return r->is_listed;
}

static bool is_needed(const struct reservation *r)
{
    return r->is_listed || (r->is_live && !is_stand_in(r));
}

// Gives the chosen reservations the rank of the app's first ones. An instance is as old as its
// volumes, and those that were left last return first.
static void put_first(struct app *app, bool (*choose)(const struct reservation *r))
{
    bool keeps_newest = app->current.spec.kills_oldest;
    int64_t end_of_older = 0, begin_of_newer = INT64_MAX;
    LIST_FOREACH (&app->reservations, struct reservation, in_app, r) {
        if (choose(r) != keeps_newest)
            end_of_older = r->since > end_of_older ? r->since : end_of_older;
        else
            begin_of_newer = r->since < begin_of_newer ? r->since : begin_of_newer;
    }
    LIST_FOREACH (&app->reservations, struct reservation, in_app, r) {
        bool is_chosen = choose(r);
        if (r->is_used && is_chosen != keeps_newest && end_of_older >= begin_of_newer)
            r->since -= end_of_older - begin_of_newer + 1;
        if (is_chosen)
            r->left_in = app->current.time;
        marathon_keep(app->marathon, &stored_reservation, r->id);
    }
}

// The volumes of listed instances come first, then those of unlisted tasks, and then the others.
static void prefer_live(struct app *app)
{
    LIST_FOREACH (&app->instances, struct instance, in_app, i)
        if (i->state == INSTANCE_SCHEDULED && reservation_agent_with_data(i) != NULL)
            reservation_leave(i); // it chooses again
    put_first(app, is_needed);
    put_first(app, is_listed);
}

static bool is_from_backup(const struct reservation *r)
{
    return r->app != NULL && r->is_used && age_is_doubted(r->marathon, r->since);
}

void reservations_take_agents(struct marathon *m, const struct json_tree *agents)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct map reserved = MAP_INIT, apps = MAP_INIT; // by the ids of agents, and of apps
    struct map seen = MAP_INIT;
    m->reservations->looked_at = m->now.mono;
    int64_t amounts[AMOUNT_COUNT];
    MAP_FOREACH (&m->reservations->by_id, entry)
        ((struct reservation *)entry->value)->is_live = false;
    JSON_TREE_FOREACH (agents, agent) {
        if (!json_tree_has(agent, "reserved_resources_full"))
            continue;
        const Mesos__V1__Offer *offer = read_reserved(agent, arena);
        map_put(&reserved, offer->agent_id->value, (void *)(uintptr_t)offer);
        reservations_note_seen_users(m, offer);
        take_agent(m, agent, offer, &seen, arena);
    }
    MAP_FOREACH (&m->reservations->strays, entry) {
        if (reserved.count == 0 || map_has(&seen, entry->key))
            continue;
        mem_free(map_remove(&m->reservations->withheld, entry->key));
        map_remove(&m->reservations->strays, entry->key);
    }
    MAP_FOREACH (&m->reservations->by_id, entry) {
        struct reservation *r = entry->value;
        const Mesos__V1__Offer *offer = map_get(&reserved, r->agent_id);
        r->is_missing =
            is_from_backup(r) && offer != NULL && !reservation_measure(m, offer, r->id, amounts);
        if (r->is_live)
            map_put(&apps, r->app->id, r->app);
    }
    MAP_FOREACH (&apps, entry)
        prefer_live(entry->value);
    map_free(&reserved);
    map_free(&apps);
    map_free(&seen);
}

bool reservations_are_awaited(const struct marathon *m)
{
    MAP_FOREACH (&m->reservations->by_id, entry) {
        const struct reservation *r = entry->value;
        if (is_from_backup(r) && (r->holder == NULL || r->holder->state == INSTANCE_SCHEDULED))
            return true;
    }
    return false;
}

bool reservation_is_missing(const struct instance *i)
{
    return i->reservation != NULL && i->reservation->is_missing;
}

static bool has_chosen_among_found(const struct app *app)
{
    bool has_held = false, has_idle = false;
    LIST_FOREACH ((struct list *)&app->reservations, struct reservation, in_app, r) {
        if (!r->is_found)
            continue;
        if (r->left_in != 0)
            return false; // it was seen in use, or the app was changed since
        has_held |= r->holder != NULL;
        has_idle |= r->holder == NULL;
    }
    return has_held && has_idle;
}

// Whether an instance was started on volumes of the state, while others have turned up since the
// app's last change.
static bool has_passed_over_found(const struct app *app)
{
    bool has_started = false, has_found = false;
    LIST_FOREACH ((struct list *)&app->reservations, struct reservation, in_app, r) {
        if (r->is_found)
            has_found |= r->holder == NULL && r->left_in == 0 && r->since > app->current.time;
        else if (has_task(r) && !r->is_listed)
            has_started |= !age_is_doubted(app->marathon, r->holder->staged_at);
    }
    return has_started && has_found;
}

// Whether an instance was started as the restored state says, and no live task has confirmed that.
static bool has_passed_over_spare(const struct app *app)
{
    const struct age *age = app->marathon->age;
    bool has_started = false, has_spare = false;
    if (age->restored_at < age->loaded_at || !age_is_doubted(app->marathon, app->current.time))
        return false;
    LIST_FOREACH ((struct list *)&app->reservations, struct reservation, in_app, r) {
        if (r->holder == NULL)
            has_spare |= r->is_used && !r->is_missing && !r->is_found;
        else if (has_task(r) && !r->is_listed && !r->is_confirmed && !r->holder->is_reclaimed)
            has_started |= !age_is_doubted(app->marathon, r->holder->staged_at);
    }
    return has_started && has_spare;
}

bool reservation_is_guessed(const struct app *app)
{
    return has_chosen_among_found(app) || has_passed_over_found(app) || has_passed_over_spare(app);
}

bool reservation_is_displaced(const struct app *app)
{
    size_t in_use = 0;
    bool has_stand_in = false;
    LIST_FOREACH ((struct list *)&app->reservations, struct reservation, in_app, r) {
        bool is_alive = has_task(r) && instance_is_alive(r->holder);
        in_use += is_alive || (r->is_live && !has_task(r));
        has_stand_in |= is_alive && is_stand_in(r);
    }
    return has_stand_in && in_use > app->current.spec.instances;
}

size_t reservation_count_resumable(const struct app *app)
{
    size_t count = 0;
    LIST_FOREACH ((struct list *)&app->reservations, struct reservation, in_app, r)
        count += r->is_listed && !r->is_missing && !has_task(r);
    return count < app->scheduled_count ? count : app->scheduled_count;
}

bool reservations_are_too_few(const struct app *app, size_t unlisted)
{
    size_t count = 0, known = 0;
    LIST_FOREACH ((struct list *)&app->reservations, struct reservation, in_app, r) {
        count++;
        known += r->is_live && !has_task(r);
    }
    return known >= unlisted && count < app->current.spec.instances;
}

// ---- the reservation of a newer task ----

static struct reservation *find_by_volume(const struct app *app, const char *volume_id)
{
    LIST_FOREACH ((struct list *)&app->reservations, struct reservation, in_app, r)
        for (size_t at = 0; at < r->volume_count; at++)
            if (text_is_equal(r->volumes[at].id, volume_id))
                return r;
    return NULL;
}

void reservations_note_holders(struct marathon *m)
{
    MAP_FOREACH (&m->reservations->by_id, entry) {
        struct reservation *r = entry->value;
        r->was_held = r->holder != NULL;
    }
}

bool reservation_was_held(const struct app *app, const char *volume_id)
{
    const struct reservation *r = find_by_volume(app, volume_id);
    return r != NULL && r->was_held;
}

// Apache Mesos' master tells only which of an agent's volumes are in use.
static struct reservation *deduce_vacant(const struct app *app, const char *agent_id,
                                         const char *instance_id)
{
    struct reservation *held = NULL, *named = NULL, *vacant = NULL;
    size_t vacant_count = 0;
    bool knows_live = false;
    LIST_FOREACH ((struct list *)&app->reservations, struct reservation, in_app, r)
        knows_live |= r->is_live && strcmp(r->agent_id, agent_id) == 0;
    LIST_FOREACH ((struct list *)&app->reservations, struct reservation, in_app, r) {
        if (!r->is_used || r->is_missing || (knows_live && !r->is_live))
            continue;
        if (r->holder != NULL && strcmp(r->holder->id, instance_id) == 0)
            held = r;
        if (strcmp(r->agent_id, agent_id) != 0)
            continue;
        if (r->holder != NULL && r->holder->state != INSTANCE_SCHEDULED)
            continue;
        if (r->is_live && strcmp(r->id, instance_id) == 0)
            named = r;
        vacant = r;
        vacant_count++;
    }
    if (held != NULL)
        return strcmp(held->agent_id, agent_id) == 0 ? held : NULL;
    if (named != NULL)
        return named;
    return vacant_count == 1 ? vacant : NULL;
}

struct reservation *reservation_find_vacant(const struct app *app, const char *agent_id,
                                            const char *instance_id, const char *volume_id)
{
    if (volume_id == NULL)
        return deduce_vacant(app, agent_id, instance_id);
    struct reservation *r = find_by_volume(app, volume_id);
    if (r == NULL || !r->is_used || strcmp(r->agent_id, agent_id) != 0)
        return NULL;
    return !has_task(r) || strcmp(r->holder->id, instance_id) == 0 ? r : NULL;
}

// ---- definitions that do not fit ----

static int64_t amount_of(const struct spec *spec, size_t which)
{
    const double amounts[AMOUNT_COUNT] = {spec->cpus, spec->mem, spec->disk, spec->gpus,
                                          spec->volume_disk};
    return scalar_from_double(amounts[which]);
}

static int64_t reserved_of(const struct reservation *r, size_t which)
{
    return r->is_found ? r->amounts[which] : amount_of(&r->app->current.spec, which);
}

// A task starts on volumes of any size.
static bool is_short(const struct reservation *r, const struct spec *spec)
{
    for (size_t which = 0; which < AMOUNT_VOLUMES; which++)
        if (reserved_of(r, which) < amount_of(spec, which))
            return true;
    return false;
}

// Returns the path of a volume that `spec` lacks, or NULL.
static const char *find_unnamed(const struct reservation *r, const struct spec *spec)
{
    for (size_t at = 0; r->is_found && at < r->volume_count; at++) {
        bool is_named = false;
        for (size_t i = 0; i < spec->volume_count; i++)
            is_named |= strcmp(spec->volumes[i].path, r->volumes[at].path) == 0;
        if (!is_named)
            return r->volumes[at].path;
    }
    return NULL;
}

static bool has_all_volumes(const struct reservation *r, const struct spec *spec)
{
    size_t count = 0;
    for (size_t i = 0; i < spec->volume_count; i++)
        for (size_t at = 0; at < r->volume_count; at++)
            count += strcmp(spec->volumes[i].path, r->volumes[at].path) == 0;
    return count == spec->volume_count;
}

static bool has_other_role(const struct reservation *r, const struct spec *spec)
{
    return r->is_found && strcmp(r->role, spec->role) != 0;
}

static bool fits(const struct reservation *r, const struct spec *spec)
{
    for (size_t which = 0; which < AMOUNT_COUNT; which++)
        if (reserved_of(r, which) != amount_of(spec, which))
            return false;
    return find_unnamed(r, spec) == NULL && !has_other_role(r, spec);
}

bool reservation_is_correction(const struct app *app, const struct spec *spec)
{
    bool mends_one = false;
    LIST_FOREACH ((struct list *)&app->reservations, struct reservation, in_app, r) {
        if (r->is_missing)
            continue; // no task can start on it anyway
        if (is_short(r, spec))
            return false;
        if (!has_all_volumes(r, spec))
            return false; // a task would write into its sandbox instead
        mends_one |= !fits(r, &app->current.spec) && fits(r, spec);
    }
    return mends_one;
}

bool reservation_is_live_and_short(const struct app *app)
{
    LIST_FOREACH ((struct list *)&app->reservations, struct reservation, in_app, r)
        if (r->is_live && is_short(r, &app->current.spec))
            return true;
    return false;
}

// Names all of them, since a correction must mend them at once.
static void put_differences(const struct reservation *r, const struct spec *spec, struct buf *out)
{
    static const char *const names[AMOUNT_COUNT] = {"'cpus'", "'mem'", "'disk'", "'gpus'",
                                                    "a total 'size' on the root disk of"};
    const char *joint = "";
    if (find_unnamed(r, spec) != NULL) {
        buf_printf(out, "one at '%s', but it is defined without that", find_unnamed(r, spec));
        joint = "; and with ";
    }
    if (has_other_role(r, spec)) {
        buf_printf(out, "%s'role' %s, but it is defined with %s", joint, r->role, spec->role);
        joint = "; and with ";
    }
    for (size_t which = 0; which < AMOUNT_COUNT; which++) {
        if (reserved_of(r, which) == amount_of(spec, which))
            continue;
        buf_printf(out, "%s%s ", joint, names[which]);
        scalar_put_text(reserved_of(r, which), out);
        buf_puts(out, ", but it is defined with ");
        scalar_put_text(amount_of(spec, which), out);
        joint = "; and with ";
    }
}

void reservation_put_misfit(const struct app *app, struct buf *out)
{
    const struct spec *spec = &app->current.spec;
    LIST_FOREACH ((struct list *)&app->reservations, struct reservation, in_app, r) {
        if (fits(r, spec))
            continue;
        buf_printf(out, "its volumes on the agent %s were reserved with ", r->agent_id);
        put_differences(r, spec, out);
        if (is_short(r, spec))
            buf_puts(out, ". No task can start on them");
        return;
    }
}
