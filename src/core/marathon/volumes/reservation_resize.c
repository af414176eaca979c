// SPDX-License-Identifier: Apache-2.0
//
// Resizes a reservation's other resources to follow the app's definition. Nothing is stored for
// this: an offer with the volumes also shows those resources, since their last task has ended.

#include "marathon/volumes/reservation_parts.h"
#include "model/value.h"

static const char *const names[] = {"cpus", "mem", "disk", "gpus"};

static bool is_amount_of(const Mesos__V1__Resource *resource, const char *name)
{
    return strcmp(resource->name, name) == 0 && resource->scalar != NULL && resource->disk == NULL;
}

// Returns how much more than `wanted` the resources have, as a scalar. It may be negative.
static int64_t find_surplus(Mesos__V1__Resource *const *kept, size_t count, const char *name,
                            double wanted)
{
    int64_t surplus = -scalar_from_double(wanted);
    for (size_t i = 0; i < count; i++)
        if (is_amount_of(kept[i], name))
            surplus += scalar_from_double(kept[i]->scalar->value);
    return surplus;
}

bool reservation_find_lack(const struct spec *spec, Mesos__V1__Resource *const *kept, size_t count,
                           struct spec *ret_lack)
{
    struct spec lack = *spec;
    double *const amounts[] = {&lack.cpus, &lack.mem, &lack.disk, &lack.gpus};
    bool lacks = false;
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        int64_t surplus = find_surplus(kept, count, names[i], *amounts[i]);
        *amounts[i] = surplus < 0 ? scalar_to_double(-surplus) : 0;
        lacks |= surplus < 0;
    }
    lack.volume_disk = 0;
    lack.takes_unreserved = true;
    lack.takes_reserved = false;
    *ret_lack = lack;
    return lacks;
}

Mesos__V1__Offer__Operation *reservation_extend(const struct reservation *r,
                                                const Mesos__V1__Resource *kept,
                                                const struct resources *more, struct arena *arena)
{
    Mesos__V1__Offer__Operation *operation =
        reservation_new_operation(MESOS__V1__OFFER__OPERATION__TYPE__RESERVE, arena);
    Mesos__V1__Offer__Operation__Reserve *body = operation->reserve =
        WIRE_NEW(arena, Mesos__V1__Offer__Operation__Reserve, mesos__v1__offer__operation__reserve);
    Mesos__V1__Resource__ReservationInfo *info = WIRE_NEW(
        arena, Mesos__V1__Resource__ReservationInfo, mesos__v1__resource__reservation_info);
    info->principal = arena_strdup(arena, r->marathon->options.principal);
    info->labels = reservation_get_labels(kept);
    body->n_resources =
        resources_to_proto(more, arena, RESOURCES_OLD_FORM, false, &body->resources);
    for (size_t i = 0; i < body->n_resources; i++) {
        body->resources[i]->role = arena_strdup(arena, r->role);
        body->resources[i]->reservation = info;
    }
    return operation;
}

Mesos__V1__Offer__Operation *reservation_trim(const struct spec *spec,
                                              Mesos__V1__Resource *const *kept, size_t count,
                                              struct arena *arena)
{
    const double wanted[] = {spec->cpus, spec->mem, spec->disk, spec->gpus};
    Mesos__V1__Offer__Operation__Unreserve *body = WIRE_NEW(
        arena, Mesos__V1__Offer__Operation__Unreserve, mesos__v1__offer__operation__unreserve);
    body->resources = arena_calloc(arena, count + 1, sizeof(*body->resources));
    for (size_t which = 0; which < ARRAY_COUNT(names); which++) {
        int64_t surplus = find_surplus(kept, count, names[which], wanted[which]);
        for (size_t i = 0; i < count && surplus > 0; i++) {
            if (!is_amount_of(kept[i], names[which]))
                continue;
            int64_t has = scalar_from_double(kept[i]->scalar->value);
            int64_t part = has < surplus ? has : surplus;
            Mesos__V1__Resource *freed = WIRE_COPY(arena, Mesos__V1__Resource, kept[i]);
            freed->scalar->value = scalar_to_double(part);
            body->resources[body->n_resources++] = freed;
            kept[i]->scalar->value = scalar_to_double(has - part);
            surplus -= part;
        }
    }
    if (body->n_resources == 0)
        return NULL;
    Mesos__V1__Offer__Operation *operation =
        reservation_new_operation(MESOS__V1__OFFER__OPERATION__TYPE__UNRESERVE, arena);
    operation->unreserve = body;
    return operation;
}
