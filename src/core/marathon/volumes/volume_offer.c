// SPDX-License-Identifier: Apache-2.0
//
// Brings the copies on an offer's agent to the state that their records ask for. Each operation
// follows from the record and the offer alone, so a lost call is made again.

#include "base/log.h"
#include "marathon/agents/nodes.h"
#include "marathon/definition/maker.h"
#include "marathon/instances/fleet.h"
#include "marathon/volumes/reservation_parts.h"
#include "marathon/volumes/volume_parts.h"
#include "model/causes.h"
#include "model/volume_labels.h"

#define OPERATION(NAME) MESOS__V1__OFFER__OPERATION__TYPE__##NAME
#define ID_PREFIX "volume:" // of an operation's id: "volume:COPY/NUMBER"

enum { LABELS_MAX = 4 };

struct order {
    struct marathon *m;
    const Mesos__V1__Offer *offer;
    struct resources *left;
    struct arena *arena;
    Mesos__V1__Offer__Operation **operations;
    size_t count;
};

// ---- resources ----

static bool is_volume(const Mesos__V1__Resource *resource)
{
    return resource->disk != NULL && resource->disk->persistence != NULL;
}

static Mesos__V1__Resource *copy_offered(const Mesos__V1__Resource *offered, struct arena *arena)
{
    Mesos__V1__Resource *resource = WIRE_COPY(arena, Mesos__V1__Resource, offered);
    resource->allocation_info = NULL;
    return resource;
}

// Returns reserved disk like that which the volume is made of.
static Mesos__V1__Resource *disk_of(const Mesos__V1__Resource *volume, double size,
                                    struct arena *arena)
{
    Mesos__V1__Resource *disk = copy_offered(volume, arena);
    disk->disk = NULL;
    disk->scalar->value = size;
    return disk;
}

static Mesos__V1__Labels *make_labels(const struct marathon *m, const struct volume *v,
                                      const struct volume_copy *copy, struct arena *arena)
{
    Mesos__V1__Labels *labels = WIRE_NEW(arena, Mesos__V1__Labels, mesos__v1__labels);
    WIRE_RESERVE(arena, labels, labels, LABELS_MAX);
    const char *user = arena_strdup(arena, copy->user);
    if (copy->reservation != NULL) {
        const struct reservation *r = map_get(reservations_all(m), v->current->reservation);
        user =
            r != NULL && r->app != NULL ? arena_strdup(arena, reservation_user_of(r->app)) : NULL;
        task_add_label(labels, FRAMEWORK_LABEL, m->reservations->reserver, arena);
        task_add_label(labels, TASK_LABEL, arena_strdup(arena, copy->reservation), arena);
    } else {
        task_add_label(labels, FRAMEWORK_LABEL, arena_strdup(arena, m->framework_id), arena);
        task_add_label(labels, VOLUME_LABEL_NAME, arena_strdup(arena, copy->name), arena);
    }
    if (user != NULL)
        task_add_label(labels, USER_LABEL, user, arena);
    if (v->target == copy)
        task_add_label(labels, VOLUME_LABEL_COPY, "true", arena);
    return labels;
}

static Mesos__V1__Resource *make_volume(const struct marathon *m, const struct volume *v,
                                        const struct volume_copy *copy, struct arena *arena)
{
    Mesos__V1__Resource *disk = reservation_make_disk(m, copy->role, (double)copy->size,
                                                      make_labels(m, v, copy, arena), arena);
    const struct kept_volume kept = {.id = copy->id,
                                     .path = copy->path != NULL ? copy->path : TEXT("data")};
    return reservation_make_volume(m, &kept, disk, arena);
}

// ---- operations ----

static Mesos__V1__Offer__Operation *add(struct order *o, Mesos__V1__Offer__Operation__Type type,
                                        struct volume_copy *copy)
{
    Mesos__V1__Offer__Operation *operation = reservation_new_operation(type, o->arena);
    o->operations[o->count++] = operation;
    if (copy == NULL)
        return operation;
    copy->changed_at = o->m->now.mono;
    volumes_wake_at(o->m, o->m->now.mono + VOLUME_LAG_NS);
    operation->id = WIRE_NEW(o->arena, Mesos__V1__OperationID, mesos__v1__operation_id);
    operation->id->value = arena_printf(o->arena, ID_PREFIX "%s/%llu", copy->id,
                                        (unsigned long long)prng_below(&o->m->prng, UINT32_MAX));
    return operation;
}

#define BODY(o, operation, member, Type, type)                                                     \
    ((operation)->member = WIRE_NEW((o)->arena, Mesos__V1__Offer__Operation__##Type,               \
                                    mesos__v1__offer__operation__##type))

// Returns false if the offer has too little unreserved disk.
static bool reserve(struct order *o, Mesos__V1__Resource *disk)
{
    AUTO_RESOURCES struct resources *wanted = NULL;
    const char *text = arena_printf(o->arena, "disk:%.0f", disk->scalar->value);
    if (resources_parse(text, "*", &wanted, NULL) != 0 || !resources_contains(o->left, wanted))
        return false;
    resources_subtract(o->left, wanted);
    Mesos__V1__Offer__Operation__Reserve *body =
        BODY(o, add(o, OPERATION(RESERVE), NULL), reserve, Reserve, reserve);
    WIRE_RESERVE(o->arena, body, resources, 1);
    WIRE_PUSH(body, resources, disk);
    return true;
}

static void unreserve(struct order *o, Mesos__V1__Resource *resource)
{
    Mesos__V1__Offer__Operation__Unreserve *body =
        BODY(o, add(o, OPERATION(UNRESERVE), NULL), unreserve, Unreserve, unreserve);
    WIRE_RESERVE(o->arena, body, resources, 1);
    WIRE_PUSH(body, resources, resource);
}

static void note_no_room(struct order *o, struct volume *v, int64_t size)
{
    volume_note(o->m, v, "It waits until %s has %lld MB of disk that are not reserved or in use",
                node_name_of_offer(o->offer), (long long)size);
}

static void create(struct order *o, struct volume *v, struct volume_copy *copy)
{
    Mesos__V1__Resource *volume = make_volume(o->m, v, copy, o->arena);
    if (!reserve(o, disk_of(volume, (double)copy->size, o->arena))) {
        note_no_room(o, v, copy->size);
        return;
    }
    mem_free(TAKE_PTR(v->message));
    volume_keep(o->m, v);
    Mesos__V1__Offer__Operation__Create *body =
        BODY(o, add(o, OPERATION(CREATE), copy), create, Create, create);
    WIRE_RESERVE(o->arena, body, volumes, 1);
    WIRE_PUSH(body, volumes, volume);
}

static void destroy(struct order *o, struct volume_copy *copy, const Mesos__V1__Resource *offered)
{
    Mesos__V1__Offer__Operation__Destroy *body =
        BODY(o, add(o, OPERATION(DESTROY), copy), destroy, Destroy, destroy);
    WIRE_RESERVE(o->arena, body, volumes, 1);
    WIRE_PUSH(body, volumes, copy_offered(offered, o->arena));
    unreserve(o, disk_of(offered, offered->scalar->value, o->arena));
}

// Grows or shrinks a volume. Freed disk stays reserved until a later offer shows it as a leftover.
static void resize(struct order *o, struct volume *v, const Mesos__V1__Resource *offered)
{
    int64_t more = v->size - v->current->size;
    Mesos__V1__Resource *volume = copy_offered(offered, o->arena);
    if (more < 0) {
        Mesos__V1__Offer__Operation__ShrinkVolume *body =
            BODY(o, add(o, OPERATION(SHRINK_VOLUME), v->current), shrink_volume, ShrinkVolume,
                 shrink_volume);
        body->volume = volume;
        body->subtract = WIRE_NEW(o->arena, Mesos__V1__Value__Scalar, mesos__v1__value__scalar);
        body->subtract->value = (double)-more;
    } else if (reserve(o, disk_of(offered, (double)more, o->arena))) {
        Mesos__V1__Offer__Operation__GrowVolume *body = BODY(
            o, add(o, OPERATION(GROW_VOLUME), v->current), grow_volume, GrowVolume, grow_volume);
        body->volume = volume;
        body->addition = disk_of(offered, (double)more, o->arena);
    } else {
        note_no_room(o, v, more);
        return;
    }
    v->current->former_size = v->current->size;
    mem_free(TAKE_PTR(v->message));
    volume_keep(o->m, v);
}

// ---- an offer ----

static void take_volume(struct order *o, const Mesos__V1__Resource *offered)
{
    struct marathon *m = o->m;
    const struct node_volume seen = {
        .id = offered->disk->persistence->id,
        .name = reservation_find_label(offered, VOLUME_LABEL_NAME),
        .user = reservation_find_label(offered, USER_LABEL),
        .role = reservation_role_of(offered),
        .size = (int64_t)offered->scalar->value,
    };
    const struct node node = {.id = o->offer->agent_id->value,
                              .name = node_name_of_offer(o->offer)};
    struct volume_copy *copy = volumes_see(m, &node, &seen);
    if (copy == NULL)
        return;
    struct volume *v = copy_find_volume(m, copy);
    if (copy->size != seen.size) {
        copy->size = seen.size; // a list may be older than the last resize, but an offer is not
        copy_keep(m, copy);
    }
    if (copy->has_old_order && reservation_hold_order(m, NULL, copy->agent_id))
        return;
    if (copy->state == COPY_REMOVING && !copy->is_refused)
        destroy(o, copy, offered);
    else if (v != NULL && v->current == copy && v->size != copy->size && !v->is_undecided)
        resize(o, v, offered);
}

static bool is_leftover(const struct marathon *m, const Mesos__V1__Resource *resource)
{
    const char *label = reservation_find_label(resource, TASK_LABEL);
    if (label != NULL)
        return volumes_have_left(m, label);
    return reservation_find_label(resource, VOLUME_LABEL_NAME) != NULL &&
           strcmp(reservation_role_of(resource), m->options.role) == 0;
}

// Whether an older state's order to create must wait. A later volume may have that name.
static bool holds_creation(struct marathon *m, struct volume_copy *copy)
{
    if (!copy->has_old_order || copy_find_volume(m, copy)->current != copy)
        return false;
    if (copy->changed_at == 0)
        copy->changed_at = m->now.mono;
    return !volumes_are_known(m);
}

size_t volumes_operate(struct marathon *m, const Mesos__V1__Offer *offer, struct resources *left,
                       struct arena *arena, Mesos__V1__Offer__Operation ***ret_operations)
{
    struct volumes *all = m->volumes;
    struct order o = {.m = m, .offer = offer, .left = left, .arena = arena};
    bool has_reserved = false;
    for (size_t i = 0; i < offer->n_resources; i++)
        has_reserved |= reservation_find_label(offer->resources[i], FRAMEWORK_LABEL) != NULL;
    *ret_operations = NULL;
    if (!has_reserved && all->new_count == 0)
        return 0;
    o.operations =
        arena_calloc(arena, 2 * (offer->n_resources + all->new_count), sizeof(*o.operations));
    for (size_t i = 0; i < offer->n_resources; i++) {
        const Mesos__V1__Resource *one = offer->resources[i];
        if (is_volume(one))
            take_volume(&o, one);
        else if (is_leftover(m, one))
            unreserve(&o, copy_offered(one, arena));
    }
    const char *role = WIRE_GET(offer->allocation_info, role);
    size_t room = all->new_count;
    MAP_FOREACH (&all->copies, entry) {
        struct volume_copy *copy = entry->value;
        if (room == 0)
            break;
        if (copy->state != COPY_NEW || strcmp(copy->agent_id, offer->agent_id->value) != 0)
            continue;
        room--;
        if (copy_is_in_use(m, copy) && !holds_creation(m, copy) && !copy_is_lagging(m, copy) &&
            (role == NULL || strcmp(role, copy->role) == 0))
            create(&o, copy_find_volume(m, copy), copy);
    }
    *ret_operations = o.operations;
    return o.count;
}

size_t volumes_create_lacking(struct marathon *m, const struct version *version,
                              const Mesos__V1__Offer *offer, struct resources *left,
                              struct arena *arena, Mesos__V1__Offer__Operation ***ret_operations)
{
    const struct spec *spec = &version->spec;
    const char *user = definition_user(version->definition);
    struct order o = {.m = m, .offer = offer, .left = left, .arena = arena};
    o.operations = arena_calloc(arena, 2 * spec->mount_count, sizeof(*o.operations));
    for (size_t at = 0; at < spec->mount_count; at++) {
        if (map_has(&m->volumes->by_name, spec->mounts[at].name))
            continue;
        struct volume *v =
            volume_new(m, spec->mounts[at].name, user != NULL ? user : m->options.user,
                       volumes_choose_size(m, spec->mounts[at].size));
        v->current = copy_plan(m, v, offer->agent_id->value, node_name_of_offer(offer), NULL);
        volume_keep(m, v);
        log_info("Creating the volume '%s' on %s", v->name, v->current->node);
        create(&o, v, v->current);
    }
    nodes_note_change(m);
    *ret_operations = o.operations;
    return o.count;
}

// The master offers the result of an operation before the agent has made it, and takes it back.
void volumes_take_status(struct marathon *m, const Mesos__V1__OperationStatus *status)
{
    const char *id = WIRE_GET(status->operation_id, value);
    bool is_of_agent = status->state == MESOS__V1__OPERATION_STATE__OPERATION_FAILED;
    bool is_of_master = status->state == MESOS__V1__OPERATION_STATE__OPERATION_ERROR &&
                        operation_cause(status) != CODE_INVALID_OFFERS;
    if (id == NULL || !text_starts_with(id, ID_PREFIX))
        return;
    id += strlen(ID_PREFIX);
    struct volume_copy *copy = map_get_n(&m->volumes->copies, id, strcspn(id, "/"));
    if (copy == NULL)
        return;
    if (status->state == MESOS__V1__OPERATION_STATE__OPERATION_FINISHED && copy->is_unconfirmed) {
        copy->is_unconfirmed = false;
        copy_keep(m, copy);
        m->volumes->is_touched = true;
    }
    if (!is_of_agent && !is_of_master)
        return;
    const char *why = status->message != NULL ? status->message : "no reason given";
    log_warning("A change of the volume %s on %s was refused: %s", copy->id, copy->node, why);
    struct volume *v = copy_find_volume(m, copy);
    copy->is_refused = copy->state == COPY_REMOVING;
    m->volumes->is_touched = true;
    if (v == NULL)
        return;
    volume_note(m, v, "The %s has refused it: %.500s", is_of_agent ? "agent" : "master", why);
    // In an older state, the target may exist and have newer data. A cancellation opens the source.
    if (v->target == copy && !v->transfer.is_loaded)
        volume_cancel_move(m, v);
    else if (v->current == copy)
        v->size = copy->former_size != 0 ? copy->former_size : copy->size;
    volume_keep(m, v);
}
