// SPDX-License-Identifier: Apache-2.0

#include "marathon/placement/published.h"

#include "marathon/definition/maker.h"
#include "marathon/instances/fleet.h"
#include "marathon/placement/offer_parts.h"
#include "marathon/placement/quarantine_place.h"
#include "marathon/volumes/reservation_parts.h"
#include "model/published_port.h"

// ---- a port as a resource ----

// Returns the port with the reservation of `like`, or unreserved if `like` is NULL.
static Mesos__V1__Resource *make_port(int32_t port, const Mesos__V1__Resource *like,
                                      struct arena *arena)
{
    Mesos__V1__Resource *resource = like != NULL
                                        ? arena_dup(arena, like, sizeof(*like))
                                        : WIRE_NEW(arena, Mesos__V1__Resource, mesos__v1__resource);
    Mesos__V1__Value__Range *range =
        WIRE_NEW(arena, Mesos__V1__Value__Range, mesos__v1__value__range);
    range->begin = range->end = (uint64_t)port;
    resource->name = TEXT("ports");
    resource->type = MESOS__V1__VALUE__TYPE__RANGES;
    resource->allocation_info = NULL;
    resource->ranges = WIRE_NEW(arena, Mesos__V1__Value__Ranges, mesos__v1__value__ranges);
    WIRE_RESERVE(arena, resource->ranges, range, 1);
    WIRE_PUSH(resource->ranges, range, range);
    return resource;
}

static void add_resource(struct resources *sum, Mesos__V1__Resource *resource)
{
    AUTO_RESOURCES struct resources *parsed = NULL;
    if (resources_from_proto(&resource, 1, &parsed, NULL) == 0)
        resources_add(sum, parsed);
}

// Returns the port with its reservation in `all`, or NULL. The caller frees the result.
static struct resources *find_port(const struct resources *all, int32_t port, struct arena *arena)
{
    AUTO_RESOURCES struct resources *wanted = resources_new();
    struct resources *found;
    add_resource(wanted, make_port(port, NULL, arena));
    return resources_find(all, wanted, &found) == 0 ? found : NULL;
}

// ---- reservations ----

static const char *name_user(const struct version *version)
{
    const char *user = definition_user(version->definition);
    return user != NULL ? user : NO_USER;
}

static bool may_use(const struct version *version, const Mesos__V1__Resource *reserved)
{
    return text_is_equal(reservation_find_label(reserved, USER_LABEL), name_user(version)) &&
           text_is_equal(reservation_role_of(reserved), version->spec.role);
}

// Returns the value of PUBLISHED_LABEL_ALIAS, or NULL.
static char *name_alias(const struct spec *spec, int32_t port, struct arena *arena)
{
    for (size_t i = 0; i < spec->port_count; i++)
        if (spec->ports[i].host_port == port && spec->ports[i].alias != 0)
            return arena_printf(arena, "%d", spec->ports[i].alias);
    return NULL;
}

static bool has_labels_for(const struct placing *p, const Mesos__V1__Resource *reserved,
                           int32_t port, struct arena *arena)
{
    return text_is_equal(reservation_find_label(reserved, PUBLISHED_LABEL_APP), p->app->id) &&
           text_is_equal(reservation_find_label(reserved, PUBLISHED_LABEL_ALIAS),
                         name_alias(&p->version->spec, port, arena));
}

static Mesos__V1__Resource *make_reserved(const struct placing *p, int32_t port,
                                          struct arena *arena)
{
    Mesos__V1__Resource *resource = make_port(port, NULL, arena);
    Mesos__V1__Labels *labels = WIRE_NEW(arena, Mesos__V1__Labels, mesos__v1__labels);
    WIRE_RESERVE(arena, labels, labels, 3);
    task_add_label(labels, PUBLISHED_LABEL_APP, arena_strdup(arena, p->app->id), arena);
    task_add_label(labels, USER_LABEL, arena_strdup(arena, name_user(p->version)), arena);
    char *alias = name_alias(&p->version->spec, port, arena);
    if (alias != NULL)
        task_add_label(labels, PUBLISHED_LABEL_ALIAS, alias, arena);
    resource->role = arena_strdup(arena, p->version->spec.role);
    resource->reservation = WIRE_NEW(arena, Mesos__V1__Resource__ReservationInfo,
                                     mesos__v1__resource__reservation_info);
    resource->reservation->principal = arena_strdup(arena, p->marathon->options.principal);
    resource->reservation->labels = labels;
    return resource;
}

static void reserve(struct offer *o, const struct resources *ports)
{
    if (resources_is_empty(ports))
        return;
    Mesos__V1__Offer__Operation *operation =
        reservation_new_operation(MESOS__V1__OFFER__OPERATION__TYPE__RESERVE, o->arena);
    Mesos__V1__Offer__Operation__Reserve *body = operation->reserve = WIRE_NEW(
        o->arena, Mesos__V1__Offer__Operation__Reserve, mesos__v1__offer__operation__reserve);
    body->n_resources =
        resources_to_proto(ports, o->arena, RESOURCES_OLD_FORM, false, &body->resources);
    offer_add_operation(o, operation);
}

static void unreserve(struct offer *o, const struct resources *ports)
{
    if (resources_is_empty(ports))
        return;
    Mesos__V1__Offer__Operation *operation =
        reservation_new_operation(MESOS__V1__OFFER__OPERATION__TYPE__UNRESERVE, o->arena);
    Mesos__V1__Offer__Operation__Unreserve *body = operation->unreserve = WIRE_NEW(
        o->arena, Mesos__V1__Offer__Operation__Unreserve, mesos__v1__offer__operation__unreserve);
    body->n_resources =
        resources_to_proto(ports, o->arena, RESOURCES_OLD_FORM, false, &body->resources);
    offer_convert(o, &operation, 1);
}

// ---- an offer's published ports ----

static bool is_still_published(const struct marathon *m, const Mesos__V1__Resource *reserved,
                               int32_t port)
{
    const struct app *app = app_find_any(m, reservation_find_label(reserved, PUBLISHED_LABEL_APP));
    if (app == NULL || app->is_removed || !may_use(&app->current, reserved))
        return false;
    const struct spec *spec = &app->current.spec;
    for (size_t i = 0; spec->publishes && i < spec->port_count; i++)
        if (spec->ports[i].host_port == port)
            return true;
    return false;
}

void published_sweep(struct marathon *m, struct offer *o)
{
    AUTO_RESOURCES struct resources *unused = NULL;
    o->published = resources_free(o->published);
    WIRE_FOREACH (o->offer, resources, one) {
        if (reservation_find_label(one, PUBLISHED_LABEL_APP) == NULL)
            continue;
        if (unused == NULL) {
            unused = resources_new();
            o->published = resources_new();
        }
        WIRE_FOREACH (one->ranges, range, range)
            for (uint64_t port = range->begin; port <= range->end && port <= UINT16_MAX; port++)
                add_resource(is_still_published(m, one, (int32_t)port) ? o->published : unused,
                             make_port((int32_t)port, one, o->arena));
    }
    if (unused != NULL)
        unreserve(o, unused);
}

// Returns the port if the offer has it in a reservation that the version may use, or else NULL.
static Mesos__V1__Resource *find_usable(const struct placing *p, const struct offer *o,
                                        int32_t port)
{
    Mesos__V1__Resource **list;
    if (o->published == NULL || !p->version->spec.publishes)
        return NULL;
    AUTO_RESOURCES struct resources *found = find_port(o->published, port, o->arena);
    if (found == NULL || resources_to_proto(found, o->arena, RESOURCES_OLD_FORM, false, &list) != 1)
        return NULL;
    return may_use(p->version, list[0]) ? list[0] : NULL;
}

bool published_is_offered(const struct placing *p, const struct offer *o, int32_t port)
{
    return find_usable(p, o, port) != NULL;
}

struct offer *published_choose(struct placing *p)
{
    const struct spec_port *port = p->version->spec.ports;
    if (!p->version->spec.publishes)
        return NULL;
    while (port->host_port <= 0 && port->alias == 0)
        port++;
    LIST_FOREACH (offers_of_round(p->marathon), struct offer, link, o)
        if (!o->is_claimed && published_is_offered(p, o, port->host_port) &&
            !quarantine_doubts(p, o) && placing_look(p, o) == WHY_NOT)
            return o;
    return NULL;
}

// ---- a launch ----

// Takes the port out of the offer, or returns NULL. The caller frees the result.
static struct resources *take_port(struct offer *o, int32_t port, bool is_published)
{
    struct resources *all = is_published ? o->published : o->left;
    struct resources *found = find_port(all, port, o->arena);
    if (found != NULL)
        resources_subtract(all, found);
    return found;
}

void published_take(const struct placing *p, struct offer *o, struct resources *resources)
{
    const struct spec *spec = &p->version->spec;
    bool can_reserve = p->marathon->options.roster != NULL && strcmp(spec->role, "*") != 0;
    AUTO_RESOURCES struct resources *taken_over = resources_new(), *fresh = resources_new();
    for (size_t i = 0; i < spec->port_count; i++) {
        int32_t port = spec->ports[i].host_port;
        if (port <= 0)
            continue;
        const Mesos__V1__Resource *reserved = find_usable(p, o, port);
        AUTO_RESOURCES struct resources *found = take_port(o, port, reserved != NULL);
        if (found == NULL)
            continue; // the task has the port already
        bool needs_labels = reserved != NULL && !has_labels_for(p, reserved, port, o->arena);
        if (needs_labels)
            resources_add(taken_over, found);
        if (needs_labels || (can_reserve && !resources_has_reserved(found)))
            add_resource(fresh, make_reserved(p, port, o->arena));
        else
            resources_add(resources, found);
    }
    unreserve(o, taken_over);
    reserve(o, fresh);
    resources_add(resources, fresh);
}
