// SPDX-License-Identifier: Apache-2.0
//
// Finds reservations in offers: those that instances launch on, strays, and those that are to be
// freed.

#include "marathon/instances/fleet.h"
#include "marathon/instances/freed.h"
#include "marathon/volumes/reservation_parts.h"
#include "marathon/volumes/volume.h"
#include "model/find.h"
#include "model/published_port.h"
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
    return labels_find_value(reservation_get_labels(resource), key);
}

bool reservation_has(const Mesos__V1__Resource *resource)
{
    return reservation_find_label(resource, TASK_LABEL) != NULL ||
           reservation_find_label(resource, VOLUME_LABEL_NAME) != NULL ||
           reservation_find_label(resource, PUBLISHED_LABEL_APP) != NULL;
}

// Also accepts the framework's id: a state from before the first reservation has no `reserver`.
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

// Sets the volume's path to the path that our launches expect. Marathon gives a pod's another.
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

const char *reservation_of_volume(const struct marathon *m, const Mesos__V1__Resource *resource)
{
    return is_volume(resource) ? reservation_own_label(m, resource) : NULL;
}

// ---- freeing ----

void reservation_follow(struct reservation *r, const char *agent_id)
{
    if (strcmp(r->agent_id, agent_id) == 0)
        return;
    mem_free(r->agent_id);
    r->agent_id = mem_strdup(agent_id);
    r->is_gone = false;
    marathon_keep(r->marathon, &stored_reservation, r->id);
    if (r->holder != NULL)
        instance_forget_task(r->marathon, r->holder);
}

static void note_volumes(struct marathon *m, const Mesos__V1__Offer *offer)
{
    bool has_strays = false;
    for (size_t i = 0; i < offer->n_resources; i++) {
        const Mesos__V1__Resource *one = offer->resources[i];
        struct reservation *r = reservation_note(m, one, offer->agent_id->value);
        if (r != NULL && r->app != NULL &&
            reservation_find_volume(r, one->disk->persistence->id) != NULL)
            reservation_follow(r, offer->agent_id->value);
        has_strays |= r != NULL && r->is_stray;
    }
    if (has_strays)
        reservations_claim(m, NULL);
}

const char *reservation_role_of(const Mesos__V1__Resource *reserved)
{
    size_t count = reserved->n_reservations;
    const char *role = count > 0 ? reserved->reservations[count - 1]->role : reserved->role;
    return role != NULL ? role : "*";
}

// Whether a lost state has made this reservation, but not its volumes, so that its disk is plain. A
// reservation with a volume is a stray, and so is known.
static bool is_unfinished(const struct marathon *m, const Mesos__V1__Offer *offer,
                          const char *label)
{
    bool has_disk = false;
    if (reservation_lookup(m, label) != NULL)
        return false;
    WIRE_FOREACH (offer, resources, one) {
        if (!text_is_equal(reservation_own_label(m, one), label))
            continue;
        if (is_volume(one))
            return false;
        has_disk |= strcmp(one->name, "disk") == 0;
    }
    return has_disk;
}

static bool is_kept(struct marathon *m, const Mesos__V1__Offer *offer, const char *label)
{
    struct reservation *r = map_get(&m->reservations->by_id, label);
    bool is_given_up =
        r != NULL ? r->app == NULL : freed_has(m, label) || is_unfinished(m, offer, label);
    if (!is_given_up || reservation_hold_order(m, r, offer->agent_id->value))
        return true;
    if (r != NULL) // wait and see whether it is offered again
        timer_set(&m->timers, &r->timer, time_add(m->now.mono, FREED_NS));
    return false;
}

size_t reservation_sweep(struct marathon *m, const Mesos__V1__Offer *offer, struct arena *arena,
                         Mesos__V1__Offer__Operation *ret_operations[RESERVATION_OPERATIONS])
{
    Mesos__V1__Offer__Operation__Destroy *destroy = NULL;
    Mesos__V1__Offer__Operation__Unreserve *unreserve = NULL;
    size_t count = 0;
    note_volumes(m, offer);
    for (size_t i = 0; i < offer->n_resources; i++) {
        const char *label = reservation_own_label(m, offer->resources[i]);
        if (label == NULL || is_kept(m, offer, label))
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
