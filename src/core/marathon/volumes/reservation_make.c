// SPDX-License-Identifier: Apache-2.0
//
// Creates a reservation: chooses its disks, builds RESERVE and CREATE, and takes the master's
// feedback.

#include "base/log.h"
#include "base/uuid.h"
#include "marathon/agents/quarantine_parts.h"
#include "marathon/definition/id.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/freed.h"
#include "marathon/instances/queue.h"
#include "marathon/volumes/reservation_parts.h"
#include "model/causes.h"

// ---- PATH and MOUNT disks ----

static const char *path_of(const Mesos__V1__Resource *disk)
{
    const Mesos__V1__Resource__DiskInfo__Source *source = disk->disk->source;
    const char *path = source->path != NULL    ? source->path->root
                       : source->mount != NULL ? source->mount->root
                                               : NULL;
    return path != NULL ? path : "";
}

static bool suits(const struct spec_volume *volume, const Mesos__V1__Resource *disk, double left)
{
    const Mesos__V1__Resource__DiskInfo__Source *source =
        disk->disk != NULL && disk->disk->persistence == NULL ? disk->disk->source : NULL;
    struct tally none = {0};
    Mesos__V1__Resource__DiskInfo__Source__Type type =
        volume->disk == DISK_MOUNT ? MESOS__V1__RESOURCE__DISK_INFO__SOURCE__TYPE__MOUNT
                                   : MESOS__V1__RESOURCE__DISK_INFO__SOURCE__TYPE__PATH;
    bool is_free = disk->n_reservations == 0 && (disk->role == NULL || !strcmp(disk->role, "*"));
    if (source == NULL || source->type != type || !is_free || left < volume->size ||
        (volume->disk == DISK_MOUNT && volume->most > 0 && left > volume->most))
        return false;
    for (size_t i = 0; i < volume->constraint_count; i++)
        if (!constraint_allows(&volume->constraints[i], &none, path_of(disk), 1))
            return false;
    return true;
}

bool reservation_find_disks(const struct spec *spec, const Mesos__V1__Offer *offer,
                            struct arena *arena, Mesos__V1__Resource ***ret_disks)
{
    Mesos__V1__Resource **disks = arena_calloc(arena, spec->volume_count + 1, sizeof(*disks));
    double *left = NULL; // the remaining size of each resource
    for (size_t i = 0; i < spec->volume_count; i++) {
        const struct spec_volume *volume = &spec->volumes[i];
        if (volume->disk == DISK_ROOT)
            continue;
        if (left == NULL) {
            left = arena_calloc(arena, offer->n_resources + 1, sizeof(*left));
            for (size_t at = 0; at < offer->n_resources; at++)
                left[at] =
                    offer->resources[at]->scalar != NULL ? offer->resources[at]->scalar->value : 0;
        }
        for (size_t at = 0; at < offer->n_resources && disks[i] == NULL; at++) {
            if (!suits(volume, offer->resources[at], left[at]))
                continue;
            disks[i] = WIRE_COPY(arena, Mesos__V1__Resource, offer->resources[at]);
            disks[i]->scalar->value = volume->disk == DISK_MOUNT ? left[at] : volume->size;
            left[at] -= disks[i]->scalar->value;
        }
        if (disks[i] == NULL)
            return false;
    }
    *ret_disks = disks;
    return true;
}

// Subtracts the disk from the offer, so that other instances cannot take it.
static void take_disk(const Mesos__V1__Offer *offer, const Mesos__V1__Resource *disk)
{
    for (size_t i = 0; i < offer->n_resources; i++) {
        Mesos__V1__Resource *from = offer->resources[i];
        if (from->disk != NULL && from->disk->source != NULL && from->disk->persistence == NULL &&
            from->scalar->value >= disk->scalar->value &&
            from->disk->source->type == disk->disk->source->type &&
            strcmp(path_of(from), path_of(disk)) == 0) {
            from->scalar->value -= disk->scalar->value;
            return;
        }
    }
}

// ---- creating a reservation ----

#define RESERVE_MARK "/reserve" // at the end of the operation's id

static Mesos__V1__Resource__ReservationInfo *make_info(const struct reservation *r,
                                                       struct arena *arena)
{
    Mesos__V1__Resource__ReservationInfo *info = WIRE_NEW(
        arena, Mesos__V1__Resource__ReservationInfo, mesos__v1__resource__reservation_info);
    info->principal = arena_strdup(arena, r->marathon->options.principal);
    info->labels = WIRE_NEW(arena, Mesos__V1__Labels, mesos__v1__labels);
    info->labels->labels = arena_calloc(arena, 3, sizeof(*info->labels->labels));
    task_add_label(info->labels, FRAMEWORK_LABEL, r->marathon->reservations->reserver, arena);
    task_add_label(info->labels, TASK_LABEL, arena_strdup(arena, r->id), arena);
    const char *user = reservation_user_of(r->app);
    if (user != NULL)
        task_add_label(info->labels, USER_LABEL, arena_strdup(arena, user), arena);
    return info;
}

Mesos__V1__Offer__Operation *reservation_new_operation(Mesos__V1__Offer__Operation__Type type,
                                                       struct arena *arena)
{
    Mesos__V1__Offer__Operation *operation =
        WIRE_NEW(arena, Mesos__V1__Offer__Operation, mesos__v1__offer__operation);
    operation->has_type = true;
    operation->type = type;
    return operation;
}

Mesos__V1__Resource *reservation_make_volume(const struct marathon *m,
                                             const struct kept_volume *kept,
                                             const Mesos__V1__Resource *disk, struct arena *arena)
{
    Mesos__V1__Resource *volume = WIRE_COPY(arena, Mesos__V1__Resource, disk);
    if (volume->disk == NULL)
        volume->disk =
            WIRE_NEW(arena, Mesos__V1__Resource__DiskInfo, mesos__v1__resource__disk_info);
    volume->disk->persistence = WIRE_NEW(arena, Mesos__V1__Resource__DiskInfo__Persistence,
                                         mesos__v1__resource__disk_info__persistence);
    volume->disk->persistence->id = arena_strdup(arena, kept->id);
    volume->disk->persistence->principal = arena_strdup(arena, m->options.principal);
    volume->disk->volume = WIRE_NEW(arena, Mesos__V1__Volume, mesos__v1__volume);
    volume->disk->volume->container_path = arena_strdup(arena, kept->path);
    volume->disk->volume->mode = MESOS__V1__VOLUME__MODE__RW;
    return volume;
}

Mesos__V1__Resource *reservation_make_disk(const struct marathon *m, const char *role, double size,
                                           Mesos__V1__Labels *labels, struct arena *arena)
{
    Mesos__V1__Resource *disk = WIRE_NEW(arena, Mesos__V1__Resource, mesos__v1__resource);
    disk->name = arena_strdup(arena, "disk");
    disk->type = MESOS__V1__VALUE__TYPE__SCALAR;
    disk->scalar = WIRE_NEW(arena, Mesos__V1__Value__Scalar, mesos__v1__value__scalar);
    disk->scalar->value = size;
    disk->role = arena_strdup(arena, role);
    disk->reservation = WIRE_NEW(arena, Mesos__V1__Resource__ReservationInfo,
                                 mesos__v1__resource__reservation_info);
    disk->reservation->principal = arena_strdup(arena, m->options.principal);
    disk->reservation->labels = labels;
    return disk;
}

static void name_volumes(struct reservation *r, const struct spec *spec, struct arena *arena)
{
    enum { NAME_SIZE_MAX = 255 }; // of a file name
    r->volumes = mem_calloc(spec->volume_count, sizeof(*r->volumes));
    for (; r->volume_count < spec->volume_count; r->volume_count++) {
        struct kept_volume *volume = &r->volumes[r->volume_count];
        struct uuid uuid = uuid_random(&r->marathon->prng);
        char text[UUID_TEXT_SIZE];
        uuid_text(&uuid, text);
        volume->path = mem_strdup(spec->volumes[r->volume_count].path);
        volume->uuid = mem_strdup(text);
        // The id becomes a file name, so drop the folder that a pod's volumes lie in.
        const char *slash = strrchr(volume->path, '/');
        const char *id = arena_printf(arena, "%s#%s#%s", id_join(arena, r->app->id, '_'),
                                      slash != NULL ? slash + 1 : volume->path, text);
        volume->id = mem_strdup(strlen(id) <= NAME_SIZE_MAX ? id : text);
    }
}

static Mesos__V1__OperationID *make_operation_id(const char *id, const char *what,
                                                 struct arena *arena)
{
    Mesos__V1__OperationID *made = WIRE_NEW(arena, Mesos__V1__OperationID, mesos__v1__operation_id);
    made->value = arena_printf(arena, "%s%s", id, what);
    return made;
}

void reservation_make(struct instance *i, const struct spec *spec, const Mesos__V1__Offer *offer,
                      const struct resources *found, Mesos__V1__Resource **disks,
                      struct arena *arena,
                      Mesos__V1__Offer__Operation *ret_operations[RESERVATION_OPERATIONS])
{
    struct marathon *m = i->marathon;
    reservations_set_label(m, m->framework_id);
    // An instance that has had a task or a reservation may have left one with its id on some agent.
    bool is_taken = i->incarnation > 0 || i->is_loaded || reservation_lookup(m, i->id) != NULL ||
                    freed_has(m, i->id);
    const char *id = is_taken ? instance_draw_id(i->app, arena) : i->id;
    struct reservation *r = reservation_new(m, id);
    r->app = i->app;
    r->holder = i;
    r->role = mem_strdup(spec->role);
    r->agent_id = mem_strdup(offer->agent_id->value);
    r->since = marathon_now_ms(m);
    name_volumes(r, spec, arena);
    list_append(&i->app->reservations, &r->in_app);
    i->reservation = r;
    reservation_set_timer(r);
    marathon_keep(m, &stored_reservation, r->id);

    Mesos__V1__Offer__Operation *reserve =
        reservation_new_operation(MESOS__V1__OFFER__OPERATION__TYPE__RESERVE, arena);
    Mesos__V1__Offer__Operation *create =
        reservation_new_operation(MESOS__V1__OFFER__OPERATION__TYPE__CREATE, arena);
    Mesos__V1__Resource **plain;
    size_t count = resources_to_proto(found, arena, RESOURCES_OLD_FORM, false, &plain);
    reserve->reserve =
        WIRE_NEW(arena, Mesos__V1__Offer__Operation__Reserve, mesos__v1__offer__operation__reserve);
    reserve->reserve->resources =
        arena_calloc(arena, count + spec->volume_count, sizeof(*reserve->reserve->resources));
    create->create =
        WIRE_NEW(arena, Mesos__V1__Offer__Operation__Create, mesos__v1__offer__operation__create);
    create->create->volumes =
        arena_calloc(arena, spec->volume_count, sizeof(*create->create->volumes));
    for (size_t at = 0; at < count; at++)
        reserve->reserve->resources[reserve->reserve->n_resources++] = plain[at];
    for (size_t at = 0; at < spec->volume_count; at++) {
        if (disks[at] != NULL) {
            take_disk(offer, disks[at]);
            disks[at]->allocation_info = NULL;
            reserve->reserve->resources[reserve->reserve->n_resources++] = disks[at];
        }
    }
    for (size_t at = 0; at < reserve->reserve->n_resources; at++) {
        reserve->reserve->resources[at]->role = arena_strdup(arena, r->role);
        reserve->reserve->resources[at]->reservation = make_info(r, arena);
    }
    for (size_t at = 0; at < spec->volume_count; at++)
        create->create->volumes[create->create->n_volumes++] = reservation_make_volume(
            m, &r->volumes[at],
            disks[at] != NULL ? disks[at]
                              : reservation_make_disk(m, r->role, spec->volumes[at].size,
                                                      make_info(r, arena)->labels, arena),
            arena);
    if (!m->reservations->asks_no_feedback) {
        reserve->id = make_operation_id(r->id, RESERVE_MARK, arena);
        create->id = make_operation_id(r->id, "/create", arena);
    }
    ret_operations[0] = reserve;
    ret_operations[1] = create;
}

// ---- operation feedback ----

static void acknowledge(struct marathon *m, const Mesos__V1__OperationStatus *status)
{
    Mesos__V1__Scheduler__Call__AcknowledgeOperationStatus body =
        MESOS__V1__SCHEDULER__CALL__ACKNOWLEDGE_OPERATION_STATUS__INIT;
    Mesos__V1__Scheduler__Call call = MESOS__V1__SCHEDULER__CALL__INIT;
    if (status->uuid == NULL || status->operation_id == NULL)
        return;
    body.agent_id = status->agent_id;
    body.resource_provider_id = status->resource_provider_id;
    body.uuid = status->uuid->value;
    body.operation_id = status->operation_id;
    call.acknowledge_operation_status = &body;
    marathon_call(m, &call, MESOS__V1__SCHEDULER__CALL__TYPE__ACKNOWLEDGE_OPERATION_STATUS);
}

// Whether the reservation never existed, and so has no data. A task may still have been launched on
// it, since the master offers a volume before its agent has made it.
static bool was_never_made(const struct reservation *r, const Mesos__V1__OperationStatus *status)
{
    if (r->holder != NULL && r->holder->started_at != 0)
        return false;
    if (status->state == MESOS__V1__OPERATION_STATE__OPERATION_ERROR)
        return !r->is_used; // the master has refused it, so it was never offered
    return status->state == MESOS__V1__OPERATION_STATE__OPERATION_FAILED ||
           status->state == MESOS__V1__OPERATION_STATE__OPERATION_DROPPED;
}

void reservation_take_status(struct marathon *m, const Mesos__V1__OperationStatus *status)
{
    const char *id = status->operation_id != NULL ? status->operation_id->value : "";
    struct reservation *r = map_get_n(&m->reservations->by_id, id, strcspn(id, "/"));
    const char *message = status->message != NULL ? status->message : "";
    acknowledge(m, status);
    if (r == NULL || r->app == NULL || !was_never_made(r, status))
        return;
    if (status->state == MESOS__V1__OPERATION_STATE__OPERATION_FAILED) {
        log_warning("The agent %s could not make the volumes of '%s', which reserves anew: %s",
                    r->agent_id, r->app->id, message);
        quarantine_note_refusal(r->app, r->agent_id, r->id, message);
    }
    // Agents of older versions of Mesos refuse operations that ask for feedback.
    m->reservations->asks_no_feedback =
        m->reservations->asks_no_feedback || operation_cause(status) == CODE_FEEDBACK_REFUSED;
    // If only the offer had expired, the app has not failed.
    if (!m->reservations->asks_no_feedback && operation_cause(status) != CODE_INVALID_OFFERS) {
        struct task_failure failure = {
            .task_id = r->holder != NULL ? r->holder->id : r->id,
            .state = "TASK_ERROR",
            .message = message,
            .agent_id = r->agent_id,
            .version = r->app->current.time,
        };
        if (!r->app->current.spec.is_pod)
            app_note_failure(r->app, &failure);
        app_delay(r->app);
    }
    app_touch(r->app);
    queue_want_offers(m);
    if (text_ends_with(id, RESERVE_MARK)) {
        freed_add(m, r->id);
        reservation_free(r); // there is nothing to free on the agent
    } else {
        reservation_give_up(r);
    }
}
