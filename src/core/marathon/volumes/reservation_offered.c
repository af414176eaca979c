// SPDX-License-Identifier: Apache-2.0
//
// Finds reservations in offers: those that instances launch on, those that an app gets back after a
// loss of the state, and those that are to be freed.

#include "base/log.h"
#include "marathon/definition/id.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/instances.h"
#include "marathon/recovery/age.h"
#include "marathon/recovery/freed.h"
#include "marathon/volumes/reservation_parts.h"
#include "marathon/volumes/volume.h"
#include "model/value.h"
#include "model/volume_labels.h"

#define FREED_NS (10 * NS_PER_S) // a freed one that stays away for this long is gone

// ---- what is offered ----

Mesos__V1__Labels *reservation_get_labels(const Mesos__V1__Resource *resource)
{
    const Mesos__V1__Resource__ReservationInfo *info =
        resource->n_reservations > 0 ? resource->reservations[resource->n_reservations - 1]
                                     : resource->reservation;
    return info != NULL ? info->labels : NULL;
}

const char *reservation_find_label(const Mesos__V1__Resource *resource, const char *key)
{
    const Mesos__V1__Labels *labels = reservation_get_labels(resource);
    for (size_t i = 0; labels != NULL && i < labels->n_labels; i++)
        if (strcmp(labels->labels[i]->key, key) == 0)
            return labels->labels[i]->value;
    return NULL;
}

bool reservation_has(const Mesos__V1__Resource *resource)
{
    return reservation_find_label(resource, TASK_LABEL) != NULL ||
           reservation_find_label(resource, VOLUME_LABEL_NAME) != NULL;
}

// A copy of the state from before the first reservation has no `reserver`, so the framework's own
// id counts too.
const char *reservation_own_label(const struct marathon *m, const Mesos__V1__Resource *resource)
{
    const char *framework = reservation_find_label(resource, FRAMEWORK_LABEL);
    if (framework == NULL)
        return NULL;
    bool is_own = text_is_equal(framework, m->reservations->reserver) ||
                  text_is_equal(framework, m->framework_id);
    const char *id = is_own ? reservation_find_label(resource, TASK_LABEL) : NULL;
    return id != NULL && !volumes_hold_reservation(m, id) ? id : NULL;
}

static bool is_volume(const Mesos__V1__Resource *resource)
{
    return resource->disk != NULL && resource->disk->persistence != NULL;
}

// Marathon has a pod's volume at another path than our launches expect.
static void correct_path(const struct reservation *r, Mesos__V1__Resource *resource,
                         struct arena *arena)
{
    for (size_t i = 0; is_volume(resource) && resource->disk->volume != NULL && i < r->volume_count;
         i++)
        if (strcmp(r->volumes[i].id, resource->disk->persistence->id) == 0)
            resource->disk->volume->container_path = arena_strdup(arena, r->volumes[i].path);
}

size_t reservation_find(const struct reservation *r, const Mesos__V1__Offer *offer,
                        struct arena *arena, Mesos__V1__Resource ***ret_resources)
{
    Mesos__V1__Resource **found = arena_calloc(arena, offer->n_resources + 1, sizeof(*found));
    size_t count = 0, volumes = 0;
    if (strcmp(offer->agent_id->value, r->agent_id) != 0)
        return 0;
    for (size_t i = 0; i < offer->n_resources; i++) {
        const char *label = reservation_own_label(r->marathon, offer->resources[i]);
        if (label == NULL || strcmp(label, r->id) != 0)
            continue;
        found[count] = WIRE_COPY(arena, Mesos__V1__Resource, offer->resources[i]);
        correct_path(r, found[count], arena);
        found[count++]->allocation_info = NULL; // the master fills it in
        volumes += is_volume(offer->resources[i]);
    }
    *ret_resources = found;
    return volumes == r->volume_count ? count : 0;
}

static int64_t sum_of(Mesos__V1__Resource *const *kept, size_t count, const char *name)
{
    int64_t sum = 0;
    for (size_t i = 0; i < count; i++)
        if (strcmp(kept[i]->name, name) == 0 && kept[i]->scalar != NULL && kept[i]->disk == NULL)
            sum += scalar_from_double(kept[i]->scalar->value);
    return sum;
}

bool reservation_measure(const struct marathon *m, const Mesos__V1__Offer *offer, const char *label,
                         int64_t ret_amounts[AMOUNT_COUNT])
{
    bool is_there = false;
    memset(ret_amounts, 0, AMOUNT_COUNT * sizeof(*ret_amounts));
    for (size_t i = 0; i < offer->n_resources; i++) {
        Mesos__V1__Resource *one = offer->resources[i];
        if (!text_is_equal(reservation_own_label(m, one), label))
            continue;
        is_there = true;
        ret_amounts[AMOUNT_CPUS] += sum_of(&one, 1, "cpus");
        ret_amounts[AMOUNT_MEM] += sum_of(&one, 1, "mem");
        ret_amounts[AMOUNT_DISK] += sum_of(&one, 1, "disk");
        ret_amounts[AMOUNT_GPUS] += sum_of(&one, 1, "gpus");
        if (is_volume(one) && one->disk->source == NULL && one->scalar != NULL)
            ret_amounts[AMOUNT_VOLUMES] += scalar_from_double(one->scalar->value);
    }
    return is_there;
}

const char *reservation_of_volume(const struct marathon *m, const Mesos__V1__Resource *resource)
{
    return is_volume(resource) ? reservation_own_label(m, resource) : NULL;
}

// ---- freeing ----

static bool has_volume(const struct reservation *r, const Mesos__V1__Resource *resource)
{
    for (size_t i = 0; is_volume(resource) && i < r->volume_count; i++)
        if (strcmp(r->volumes[i].id, resource->disk->persistence->id) == 0)
            return true;
    return false;
}

void reservation_follow(struct reservation *r, const char *agent_id)
{
    if (strcmp(r->agent_id, agent_id) == 0)
        return;
    mem_free(r->agent_id);
    r->agent_id = mem_strdup(agent_id);
    marathon_keep(r->marathon, &stored_reservation, r->id);
    if (r->holder != NULL)
        instance_forget_task(r->marathon, r->holder);
}

static void follow_agent(struct marathon *m, const Mesos__V1__Offer *offer)
{
    for (size_t i = 0; i < offer->n_resources; i++) {
        const char *label = reservation_own_label(m, offer->resources[i]);
        struct reservation *r = label != NULL ? map_get(&m->reservations->by_id, label) : NULL;
        if (r != NULL && r->app != NULL && has_volume(r, offer->resources[i]))
            reservation_follow(r, offer->agent_id->value);
    }
}

// Marathon has a pod's volume at its bare name.
static bool is_at(const char *offered, const char *path)
{
    const char *slash = strrchr(path, '/');
    return strcmp(offered, path) == 0 || (slash != NULL && strcmp(offered, slash + 1) == 0);
}

// Returns the offer's volume at `path` of the reservation `label`, or NULL.
static const Mesos__V1__Resource *find_volume(const struct marathon *m,
                                              const Mesos__V1__Offer *offer, const char *label,
                                              const char *path)
{
    for (size_t i = 0; i < offer->n_resources; i++) {
        const Mesos__V1__Resource *one = offer->resources[i];
        if (is_volume(one) && text_is_equal(reservation_own_label(m, one), label) &&
            one->disk->volume != NULL && is_at(one->disk->volume->container_path, path))
            return one;
    }
    return NULL;
}

static void add_volume(struct reservation *r, const Mesos__V1__Resource *volume, const char *path)
{
    const char *id = volume->disk->persistence->id, *mark = strrchr(id, '#');
    r->volumes = mem_realloc_array(r->volumes, r->volume_count + 1, sizeof(*r->volumes));
    r->volumes[r->volume_count++] =
        (struct kept_volume){.path = mem_strdup(path),
                             .uuid = mem_strdup(mark != NULL ? mark + 1 : id),
                             .id = mem_strdup(id)};
}

// A task gets the whole reservation, so the volumes that the definition lacks count too.
static void add_volumes(struct reservation *r, const Mesos__V1__Offer *offer)
{
    const struct spec *spec = &r->app->current.spec;
    for (size_t i = 0; i < spec->volume_count; i++)
        add_volume(r, find_volume(r->marathon, offer, r->id, spec->volumes[i].path),
                   spec->volumes[i].path);
    for (size_t i = 0; i < offer->n_resources; i++) {
        const Mesos__V1__Resource *one = offer->resources[i];
        if (text_is_equal(reservation_of_volume(r->marathon, one), r->id) &&
            one->disk->volume != NULL && !has_volume(r, one))
            add_volume(r, one, one->disk->volume->container_path);
    }
}

const char *reservation_role_of(const Mesos__V1__Resource *reserved)
{
    size_t count = reserved->n_reservations;
    const char *role = count > 0 ? reserved->reservations[count - 1]->role : reserved->role;
    return role != NULL ? role : "*";
}

// Gives a reservation that the state does not know back to its app, if the app is defined and the
// volumes match.
static void inherit(struct marathon *m, const Mesos__V1__Offer *offer, const char *label,
                    struct arena *arena)
{
    const char *app_id = id_of_label(arena, label);
    struct app *app = app_id != NULL ? fleet_find_app(m, app_id) : NULL;
    if (app == NULL || app->is_removed)
        return;
    if (reservation_is_withheld_from(app, offer, label) || app->current.spec.volume_count == 0)
        return;
    for (size_t i = 0; i < app->current.spec.volume_count; i++)
        if (find_volume(m, offer, label, app->current.spec.volumes[i].path) == NULL)
            return;
    struct reservation *r = reservation_new(m, label);
    r->app = app;
    r->is_found = true;
    r->role = mem_strdup(
        reservation_role_of(find_volume(m, offer, label, app->current.spec.volumes[0].path)));
    marathon_note_role(m, r->role); // only that role is offered the reservation
    r->agent_id = mem_strdup(offer->agent_id->value);
    r->since = marathon_now_ms(m);
    add_volumes(r, offer);
    reservation_forget_seen_user(m, label);
    list_prepend(&app->reservations, &r->in_app);
    reservation_use(r);
    if (m->inheritance != NULL && app->owner->note_inherited != NULL)
        app->owner->note_inherited(app);
    log_info("'%s' has its volumes on %s back", app->id, offer->hostname);
}

// An offer lacks a part of a reservation while a task or its executor is still ending.
static void raise_amounts(struct reservation *r, const Mesos__V1__Offer *offer)
{
    int64_t amounts[AMOUNT_COUNT];
    reservation_measure(r->marathon, offer, r->id, amounts);
    for (size_t i = 0; i < AMOUNT_COUNT; i++) {
        if (amounts[i] <= r->amounts[i])
            continue;
        r->amounts[i] = amounts[i];
        marathon_keep(r->marathon, &stored_reservation, r->id);
    }
}

struct reservation *reservation_recognize(struct marathon *m, const Mesos__V1__Offer *offer,
                                          const char *label, struct arena *arena)
{
    if (!map_has(&m->reservations->by_id, label) && !freed_has(m, label)) {
        reservations_set_label(m, m->framework_id); // so it stays ours under a later framework id
        inherit(m, offer, label, arena);            // the state was lost, or is an older copy
    }
    struct reservation *r = map_get(&m->reservations->by_id, label);
    if (r == NULL || r->app == NULL)
        return NULL;
    r->is_missing = false;
    if (r->is_found)
        raise_amounts(r, offer);
    return r;
}

static bool is_kept(struct marathon *m, const Mesos__V1__Offer *offer, const char *label,
                    struct arena *arena)
{
    struct reservation *r = map_get(&m->reservations->by_id, label);
    bool is_given_up = r != NULL ? r->app == NULL : freed_has(m, label);
    if (is_given_up && reservation_hold_order(m, label, offer->agent_id->value))
        return true;
    if (r != NULL && r->app == NULL) { // wait and see whether it is offered again
        timer_set(&m->timers, &r->timer, time_add(m->now.mono, FREED_NS));
        return false;
    }
    if (reservation_recognize(m, offer, label, arena) != NULL)
        return true;
    if (freed_has(m, label))
        return false;
    reservation_note_stray(m, label, offer->hostname);
    return true;
}

size_t reservation_sweep(struct marathon *m, const Mesos__V1__Offer *offer, struct arena *arena,
                         Mesos__V1__Offer__Operation *ret_operations[RESERVATION_OPERATIONS])
{
    Mesos__V1__Offer__Operation__Destroy *destroy = NULL;
    Mesos__V1__Offer__Operation__Unreserve *unreserve = NULL;
    size_t count = 0;
    follow_agent(m, offer);
    for (size_t i = 0; i < offer->n_resources; i++) {
        const char *label = reservation_own_label(m, offer->resources[i]);
        if (label == NULL || is_kept(m, offer, label, arena))
            continue;
        if (unreserve == NULL) {
            destroy = WIRE_NEW(arena, Mesos__V1__Offer__Operation__Destroy,
                               mesos__v1__offer__operation__destroy);
            destroy->volumes = arena_calloc(arena, offer->n_resources, sizeof(*destroy->volumes));
            unreserve = WIRE_NEW(arena, Mesos__V1__Offer__Operation__Unreserve,
                                 mesos__v1__offer__operation__unreserve);
            unreserve->resources =
                arena_calloc(arena, offer->n_resources, sizeof(*unreserve->resources));
        }
        Mesos__V1__Resource *resource = WIRE_COPY(arena, Mesos__V1__Resource, offer->resources[i]);
        resource->allocation_info = NULL;
        if (is_volume(resource)) {
            destroy->volumes[destroy->n_volumes++] = resource;
            resource = WIRE_COPY(arena, Mesos__V1__Resource, resource);
            resource->disk->persistence = NULL; // as the disk is after DESTROY
            resource->disk->volume = NULL;
            if (resource->disk->source == NULL)
                resource->disk = NULL;
        }
        unreserve->resources[unreserve->n_resources++] = resource;
    }
    if (destroy != NULL && destroy->n_volumes > 0) {
        ret_operations[count] =
            reservation_new_operation(MESOS__V1__OFFER__OPERATION__TYPE__DESTROY, arena);
        ret_operations[count++]->destroy = destroy;
    }
    if (unreserve != NULL) {
        ret_operations[count] =
            reservation_new_operation(MESOS__V1__OFFER__OPERATION__TYPE__UNRESERVE, arena);
        ret_operations[count++]->unreserve = unreserve;
    }
    return count;
}
