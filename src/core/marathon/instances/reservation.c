// SPDX-License-Identifier: Apache-2.0

#include "marathon/instances/reservation.h"

#include <errno.h>
#include <string.h>

#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "marathon/definition/id.h"
#include "marathon/instances/freed.h"
#include "model/value.h"

#define ASKED_MAX_NS (20 * NS_PER_S)          // a new reservation must be offered within this
#define FREED_NS (10 * NS_PER_S)              // a freed one that stays away for this long is gone
#define FREEING_MAX_NS (24 * 3600 * NS_PER_S) // then we stop trying to free it

static void on_timer(struct timer *timer, struct instant now);

// ---- life cycle ----

static struct reservation *new_reservation(struct marathon *m, const char *id)
{
    struct reservation *r = mem_zalloc(sizeof(*r));
    r->id = mem_strdup(id);
    r->marathon = m;
    r->timer.run = on_timer;
    list_init(&r->in_app);
    CHECK(map_put(&m->reservations, id, r) == NULL);
    return r;
}

void reservation_free(struct reservation *r)
{
    struct marathon *m = r->marathon;
    if (r->holder != NULL)
        r->holder->reservation = NULL;
    m->freeing_count -= r->app == NULL;
    marathon_note_role(m, r->role);
    list_remove(&r->in_app);
    timer_cancel(&m->timers, &r->timer);
    map_remove(&m->reservations, r->id);
    marathon_keep(m, "reservation", r->id);
    for (size_t i = 0; i < r->volume_count; i++) {
        mem_free(r->volumes[i].path);
        mem_free(r->volumes[i].uuid);
        mem_free(r->volumes[i].id);
    }
    doc_free_texts(r->values, r->value_count);
    mem_free(r->volumes);
    mem_free(r->role);
    mem_free(r->agent_id);
    mem_free(r->id);
    mem_free(r);
}

static void set_timer(struct reservation *r)
{
    struct marathon *m = r->marathon;
    int64_t limit = r->app == NULL ? FREEING_MAX_NS : ASKED_MAX_NS;
    int64_t passed = marathon_age_ms(m, &r->since) * NS_PER_MS;
    if (r->app != NULL && r->is_used)
        timer_cancel(&m->timers, &r->timer);
    else
        timer_set(&m->timers, &r->timer,
                  time_add(m->now.mono, limit > passed ? limit - passed : 0));
}

static void give_up(struct reservation *r)
{
    struct marathon *m = r->marathon;
    if (r->holder != NULL)
        r->holder->reservation = NULL;
    r->holder = NULL;
    r->app = NULL;
    r->since = marathon_now_ms(m);
    list_remove(&r->in_app);
    m->freeing_count++;
    m->wants_revival = true;
    marathon_keep(m, "reservation", r->id);
    set_timer(r);
}

static void on_timer(struct timer *timer, struct instant now)
{
    struct reservation *r = CONTAINER_OF(timer, struct reservation, timer);
    r->marathon->now = now;
    if (r->app == NULL) {
        freed_add(r->marathon, r->id);
        reservation_free(r); // it was freed, or its agent is gone
    } else {
        marathon_touch(r->marathon, r->app);
        give_up(r); // its instance will reserve again
    }
}

void reservation_take_over(struct instance *i)
{
    struct list *first = i->app->reservations.next;
    struct reservation *r = LIST_ENTRY(first, struct reservation, in_app);
    if (first == &i->app->reservations || r->holder != NULL)
        return;
    r->holder = i;
    i->reservation = r;
    list_remove(&r->in_app);
    list_append(&i->app->reservations, &r->in_app);
    marathon_keep(i->marathon, "reservation", r->id);
}

void reservation_add_value(struct reservation *r, const char *value)
{
    r->values = mem_realloc_array(r->values, r->value_count + 1, sizeof(*r->values));
    r->values[r->value_count++] = mem_strdup(value);
}

void reservation_use(struct reservation *r)
{
    if (r->is_used)
        return;
    r->is_used = true;
    set_timer(r);
    marathon_keep(r->marathon, "reservation", r->id);
}

void reservation_leave(struct instance *i)
{
    struct reservation *r = i->reservation;
    if (r == NULL)
        return;
    i->reservation = NULL;
    r->holder = NULL;
    list_remove(&r->in_app);
    list_prepend(&i->app->reservations, &r->in_app);
    if (r->is_used)
        marathon_keep(r->marathon, "reservation", r->id);
    else
        give_up(r); // it holds no data
}

void reservation_wipe(struct instance *i)
{
    if (i->reservation != NULL)
        give_up(i->reservation);
}

void reservation_abandon(struct instance *i)
{
    if (i->reservation == NULL)
        return;
    if (!i->reservation->is_used) {
        give_up(i->reservation);
        return;
    }
    app_note_undone(i->app, "the agent %s was marked as gone, so its instance gets new volumes",
                    i->reservation->agent_id);
    reservation_free(i->reservation);
}

bool reservation_holds_data(const struct app *app)
{
    LIST_FOREACH ((struct list *)&app->reservations, struct reservation, in_app, r)
        if (r->is_used)
            return true;
    return false;
}

void reservation_wipe_all(struct app *app)
{
    LIST_FOREACH (&app->reservations, struct reservation, in_app, r)
        give_up(r);
}

// ---- changes of apps ----

static bool has_same_ports(const struct spec *a, const struct spec *b)
{
    bool is_same = a->port_count == b->port_count;
    for (size_t i = 0; is_same && i < a->port_count; i++)
        is_same = a->ports[i].host_port == b->ports[i].host_port;
    return is_same;
}

static bool has_same_volumes(const struct spec *a, const struct spec *b)
{
    bool is_same = a->volume_count == b->volume_count;
    for (size_t i = 0; is_same && i < a->volume_count; i++)
        is_same = strcmp(a->volumes[i].path, b->volumes[i].path) == 0 &&
                  a->volumes[i].disk == b->volumes[i].disk &&
                  a->volumes[i].size == b->volumes[i].size &&
                  a->volumes[i].most == b->volumes[i].most;
    return is_same;
}

// Names what `definition` would change of the app's reservations. Returns NULL if nothing.
static const char *find_difference(const struct app *app, const Marathon__App *definition)
{
    if (list_is_empty(&app->reservations))
        return NULL;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct spec *a = &app->spec;
    struct spec b;
    spec_read(arena, definition, &b);
    const char *what = !has_same_volumes(a, &b)       ? "persistent volumes"
                       : strcmp(a->role, b.role) != 0 ? "'role'"
                       : a->cpus != b.cpus            ? "'cpus'"
                       : a->mem != b.mem              ? "'mem'"
                       : a->disk != b.disk            ? "'disk'"
                       : a->gpus != b.gpus            ? "'gpus'"
                       : !has_same_ports(a, &b)       ? "ports of the host"
                                                      : NULL;
    spec_free(&b);
    return what;
}

void reservation_wipe_unfit(struct app *app, const Marathon__App *definition)
{
    if (find_difference(app, definition) != NULL)
        reservation_wipe_all(app);
}

int reservation_check_changes(const struct marathon *m, const struct change_set *set,
                              struct error *err)
{
    for (size_t i = 0; i < set->count; i++) {
        const struct app *app = app_find(m, set->changes[i].id);
        const Marathon__App *definition = set->changes[i].definition;
        const char *what =
            app != NULL && definition != NULL ? find_difference(app, definition) : NULL;
        if (what != NULL)
            return error_set(err, -EINVAL,
                             "'%s' has persistent volumes on agents, which its instances return "
                             "to: its %s cannot change",
                             app->id, what);
    }
    return 0;
}

// ---- what is offered ----

#define FRAMEWORK_LABEL "marathon_framework_id"
#define TASK_LABEL "marathon_task_id"

// Returns the value of a reservation's label, or NULL.
static const char *label_of(const Mesos__V1__Resource *resource, const char *key)
{
    const Mesos__V1__Resource__ReservationInfo *info =
        resource->n_reservations > 0 ? resource->reservations[resource->n_reservations - 1]
                                     : resource->reservation;
    const Mesos__V1__Labels *labels = info != NULL ? info->labels : NULL;
    for (size_t i = 0; labels != NULL && i < labels->n_labels; i++)
        if (strcmp(labels->labels[i]->key, key) == 0)
            return labels->labels[i]->value;
    return NULL;
}

bool reservation_has(const Mesos__V1__Resource *resource)
{
    return label_of(resource, TASK_LABEL) != NULL;
}

// Returns the reservation's id if this service made it, and NULL otherwise.
static const char *own_label(const struct marathon *m, const Mesos__V1__Resource *resource)
{
    const char *framework = label_of(resource, FRAMEWORK_LABEL);
    return framework != NULL && m->reserver != NULL && strcmp(framework, m->reserver) == 0
               ? label_of(resource, TASK_LABEL)
               : NULL;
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
        const char *label = own_label(r->marathon, offer->resources[i]);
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

bool reservation_is_whole(const struct spec *spec, Mesos__V1__Resource *const *kept, size_t count)
{
    return sum_of(kept, count, "cpus") >= scalar_from_double(spec->cpus) &&
           sum_of(kept, count, "mem") >= scalar_from_double(spec->mem) &&
           sum_of(kept, count, "disk") >= scalar_from_double(spec->disk) &&
           sum_of(kept, count, "gpus") >= scalar_from_double(spec->gpus);
}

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
    info->labels->labels = arena_calloc(arena, 2, sizeof(*info->labels->labels));
    task_add_label(info->labels, FRAMEWORK_LABEL, r->marathon->reserver, arena);
    task_add_label(info->labels, TASK_LABEL, arena_strdup(arena, r->id), arena);
    return info;
}

static Mesos__V1__Offer__Operation *new_operation(Mesos__V1__Offer__Operation__Type type,
                                                  struct arena *arena)
{
    Mesos__V1__Offer__Operation *operation =
        WIRE_NEW(arena, Mesos__V1__Offer__Operation, mesos__v1__offer__operation);
    operation->has_type = true;
    operation->type = type;
    return operation;
}

// Returns a copy of the disk, with the persistent volume on it.
static Mesos__V1__Resource *make_volume(const struct reservation *r, const struct kept_volume *kept,
                                        const Mesos__V1__Resource *disk, struct arena *arena)
{
    Mesos__V1__Resource *volume = WIRE_COPY(arena, Mesos__V1__Resource, disk);
    if (volume->disk == NULL)
        volume->disk =
            WIRE_NEW(arena, Mesos__V1__Resource__DiskInfo, mesos__v1__resource__disk_info);
    volume->disk->persistence = WIRE_NEW(arena, Mesos__V1__Resource__DiskInfo__Persistence,
                                         mesos__v1__resource__disk_info__persistence);
    volume->disk->persistence->id = arena_strdup(arena, kept->id);
    volume->disk->persistence->principal = arena_strdup(arena, r->marathon->options.principal);
    volume->disk->volume = WIRE_NEW(arena, Mesos__V1__Volume, mesos__v1__volume);
    volume->disk->volume->container_path = arena_strdup(arena, kept->path);
    volume->disk->volume->mode = MESOS__V1__VOLUME__MODE__RW;
    return volume;
}

static Mesos__V1__Resource *make_root_disk(const struct reservation *r, double size,
                                           struct arena *arena)
{
    Mesos__V1__Resource *disk = WIRE_NEW(arena, Mesos__V1__Resource, mesos__v1__resource);
    disk->name = arena_strdup(arena, "disk");
    disk->type = MESOS__V1__VALUE__TYPE__SCALAR;
    disk->scalar = WIRE_NEW(arena, Mesos__V1__Value__Scalar, mesos__v1__value__scalar);
    disk->scalar->value = size;
    disk->role = arena_strdup(arena, r->role);
    disk->reservation = make_info(r, arena);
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

void reservation_make(struct instance *i, const Mesos__V1__Offer *offer,
                      const struct resources *found, Mesos__V1__Resource **disks,
                      struct arena *arena,
                      Mesos__V1__Offer__Operation *ret_operations[RESERVATION_OPERATIONS])
{
    struct marathon *m = i->marathon;
    const struct spec *spec = &i->app->spec;
    if (m->reserver == NULL) {
        m->reserver = mem_strdup(m->framework_id);
        marathon_keep(m, "reserver", "");
    }
    // An instance that has had a task or a reservation may have left one with its id on some agent.
    bool is_taken = i->incarnation > 0 || map_has(&m->reservations, i->id) || freed_has(m, i->id);
    const char *id = is_taken ? instance_draw_id(i->app, arena) : i->id;
    struct reservation *r = new_reservation(m, id);
    r->app = i->app;
    r->holder = i;
    r->role = mem_strdup(spec->role);
    r->agent_id = mem_strdup(offer->agent_id->value);
    r->since = marathon_now_ms(m);
    name_volumes(r, spec, arena);
    list_append(&i->app->reservations, &r->in_app);
    i->reservation = r;
    set_timer(r);
    marathon_keep(m, "reservation", r->id);

    Mesos__V1__Offer__Operation *reserve =
        new_operation(MESOS__V1__OFFER__OPERATION__TYPE__RESERVE, arena);
    Mesos__V1__Offer__Operation *create =
        new_operation(MESOS__V1__OFFER__OPERATION__TYPE__CREATE, arena);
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
        create->create->volumes[create->create->n_volumes++] = make_volume(
            r, &r->volumes[at],
            disks[at] != NULL ? disks[at] : make_root_disk(r, spec->volumes[at].size, arena),
            arena);
    if (!m->asks_no_feedback) {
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

void reservation_take_status(struct marathon *m, const Mesos__V1__OperationStatus *status)
{
    const char *id = status->operation_id != NULL ? status->operation_id->value : "";
    struct reservation *r = map_get_n(&m->reservations, id, strcspn(id, "/"));
    const char *message = status->message != NULL ? status->message : "";
    acknowledge(m, status);
    if ((status->state != MESOS__V1__OPERATION_STATE__OPERATION_ERROR &&
         status->state != MESOS__V1__OPERATION_STATE__OPERATION_FAILED &&
         status->state != MESOS__V1__OPERATION_STATE__OPERATION_DROPPED) ||
        r == NULL || r->app == NULL || r->is_used)
        return;
    // Agents of older releases refuse operations that ask for feedback.
    m->asks_no_feedback = m->asks_no_feedback || strstr(message, "requested feedback") != NULL;
    // If only the offer had expired, the app has not failed.
    if (!m->asks_no_feedback && strstr(message, "invalid offers") == NULL) {
        struct task_failure failure = {
            .task_id = r->holder != NULL ? r->holder->id : r->id,
            .state = "TASK_ERROR",
            .message = message,
            .agent_id = r->agent_id,
            .version = r->app->version,
        };
        if (!r->app->spec.is_pod)
            app_note_failure(r->app, &failure);
        app_delay(r->app);
    }
    marathon_touch(m, r->app);
    m->wants_revival = true;
    if (text_ends_with(id, RESERVE_MARK)) {
        freed_add(m, r->id);
        reservation_free(r); // there is nothing to free on the agent
    } else {
        give_up(r);
    }
}

// ---- freeing ----

static bool has_volume(const struct reservation *r, const Mesos__V1__Resource *resource)
{
    for (size_t i = 0; is_volume(resource) && i < r->volume_count; i++)
        if (strcmp(r->volumes[i].id, resource->disk->persistence->id) == 0)
            return true;
    return false;
}

// Follows volumes to their agent's new id, which it gets when an operator resets its state. The
// tasks that ran there have ended.
static void follow_agent(struct marathon *m, const Mesos__V1__Offer *offer)
{
    for (size_t i = 0; i < offer->n_resources; i++) {
        const char *label = own_label(m, offer->resources[i]);
        struct reservation *r = label != NULL ? map_get(&m->reservations, label) : NULL;
        if (r == NULL || r->app == NULL || strcmp(r->agent_id, offer->agent_id->value) == 0 ||
            !has_volume(r, offer->resources[i]))
            continue;
        mem_free(r->agent_id);
        r->agent_id = mem_strdup(offer->agent_id->value);
        marathon_keep(m, "reservation", r->id);
        if (r->holder != NULL)
            instance_forget_task(m, r->holder);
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
        if (is_volume(one) && text_is_equal(own_label(m, one), label) &&
            one->disk->volume != NULL && is_at(one->disk->volume->container_path, path))
            return one;
    }
    return NULL;
}

// Gives a reservation that the state does not know back to its app, if the app is defined and the
// volumes match.
static void inherit(struct marathon *m, const Mesos__V1__Offer *offer, const char *label,
                    struct arena *arena)
{
    const char *app_id = id_of_label(arena, label);
    struct app *app = app_id != NULL ? app_find(m, app_id) : NULL;
    if (app == NULL || app->spec.volume_count == 0)
        return;
    for (size_t i = 0; i < app->spec.volume_count; i++)
        if (find_volume(m, offer, label, app->spec.volumes[i].path) == NULL)
            return;
    struct reservation *r = new_reservation(m, label);
    r->app = app;
    r->role = mem_strdup(app->spec.role);
    r->agent_id = mem_strdup(offer->agent_id->value);
    r->since = marathon_now_ms(m);
    r->volumes = mem_calloc(app->spec.volume_count, sizeof(*r->volumes));
    for (; r->volume_count < app->spec.volume_count; r->volume_count++) {
        const char *path = app->spec.volumes[r->volume_count].path;
        const char *id = find_volume(m, offer, label, path)->disk->persistence->id;
        const char *mark = strrchr(id, '#');
        r->volumes[r->volume_count] =
            (struct kept_volume){.path = mem_strdup(path),
                                 .uuid = mem_strdup(mark != NULL ? mark + 1 : id),
                                 .id = mem_strdup(id)};
    }
    list_prepend(&app->reservations, &r->in_app);
    reservation_use(r);
    if (m->inheritance != NULL)
        deployment_note_inherited(app);
    log_info("'%s' has its volumes on %s back", app->id, offer->hostname);
}

static bool is_kept(struct marathon *m, const Mesos__V1__Offer *offer, const char *label,
                    struct arena *arena)
{
    struct reservation *r = map_get(&m->reservations, label);
    if (r != NULL && r->app == NULL) { // wait and see whether it is offered again
        timer_set(&m->timers, &r->timer, time_add(m->now.mono, FREED_NS));
        return false;
    }
    if (r != NULL)
        return true;
    if (freed_has(m, label))
        return false;
    inherit(m, offer, label, arena); // the state was lost, or is an older copy
    if (!map_has(&m->reservations, label) && map_put(&m->strays, label, m) == NULL)
        log_warning("The reservation %s on %s may hold data, and no app claims it. It is kept "
                    "until its app is defined again, or until you destroy it at the master",
                    label, offer->hostname);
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
        const char *label = own_label(m, offer->resources[i]);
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
        ret_operations[count] = new_operation(MESOS__V1__OFFER__OPERATION__TYPE__DESTROY, arena);
        ret_operations[count++]->destroy = destroy;
    }
    if (unreserve != NULL) {
        ret_operations[count] = new_operation(MESOS__V1__OFFER__OPERATION__TYPE__UNRESERVE, arena);
        ret_operations[count++]->unreserve = unreserve;
    }
    return count;
}

// ---- storage and the API ----

char *reservation_store(const struct reservation *r)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &text);
    if (r->app != NULL)
        JSON_KEY_STRING(&w, "app", r->app->id);
    if (r->holder != NULL)
        JSON_KEY_STRING(&w, "instance", r->holder->id);
    JSON_KEY_STRING(&w, "role", r->role);
    JSON_KEY_STRING(&w, "agent", r->agent_id);
    JSON_KEY_BOOL(&w, "used", r->is_used);
    JSON_KEY_I64(&w, "since", r->since);
    doc_put_texts(&w, "values", r->values, r->value_count);
    DOC_OPEN_ARRAY(&w, "volumes");
    for (size_t i = 0; i < r->volume_count; i++) {
        json_object_open(&w);
        JSON_KEY_STRING(&w, "path", r->volumes[i].path);
        JSON_KEY_STRING(&w, "uuid", r->volumes[i].uuid);
        JSON_KEY_STRING(&w, "id", r->volumes[i].id);
        json_object_close(&w);
    }
    json_array_close(&w);
    json_object_close(&w);
    return buf_take(&text);
}

void reservation_restore(struct marathon *m, const char *id, const struct json_tree *stored)
{
    struct reservation *r = new_reservation(m, id);
    const struct json_tree *volumes = json_tree_get(stored, "volumes");
    r->app = map_get(&m->apps, json_tree_text(stored, "app"));
    r->holder = map_get(&m->instances, json_tree_text(stored, "instance"));
    r->role = mem_strdup(json_tree_text(stored, "role"));
    r->agent_id = mem_strdup(json_tree_text(stored, "agent"));
    r->is_used = json_tree_is_true(stored, "used");
    r->since = json_tree_integer(stored, "since");
    r->volumes = mem_calloc(volumes->count + 1, sizeof(*r->volumes));
    JSON_TREE_FOREACH (volumes, one)
        r->volumes[r->volume_count++] = (struct kept_volume){
            .path = mem_strdup(json_tree_text(one, "path")),
            .uuid = mem_strdup(json_tree_text(one, "uuid")),
            .id = mem_strdup(json_tree_text(one, "id")),
        };
    r->values = doc_copy_texts(json_tree_get(stored, "values"), &r->value_count);
    m->freeing_count += r->app == NULL;
    if (r->holder != NULL)
        r->holder->reservation = r;
    if (r->app != NULL && r->holder == NULL)
        list_prepend(&r->app->reservations, &r->in_app);
    else if (r->app != NULL)
        list_append(&r->app->reservations, &r->in_app);
    set_timer(r);
}

void reservation_show(const struct instance *i, struct json_writer *w)
{
    const struct reservation *r = i->reservation;
    json_array_open(w);
    for (size_t at = 0; r != NULL && at < r->volume_count; at++) {
        json_object_open(w);
        JSON_KEY_STRING(w, "runSpecId", i->app->id);
        JSON_KEY_STRING(w, "containerPath", r->volumes[at].path);
        JSON_KEY_STRING(w, "uuid", r->volumes[at].uuid);
        JSON_KEY_STRING(w, "persistenceId", r->volumes[at].id);
        json_object_close(w);
    }
    json_array_close(w);
}
