// SPDX-License-Identifier: Apache-2.0

#include "master/id_ranges.h"

#include <string.h>

#include "base/text.h"
#include "master/internal.h"
#include "model/bridge.h"
#include "model/overlay.h"
#include "model/project.h"
#include "model/volume_labels.h"

// The messages to one agent that wait for the registry.
struct outbox {
    uint64_t number; // of the range that they wait for
    struct packed **messages;
    size_t count;
};

struct range_write {
    struct write write;
    uint64_t number;
};

// ---- the records ----

struct id_ranges *master_ids_new(const char *area)
{
    struct id_ranges *ids = mem_zalloc(sizeof(*ids));
    CHECK(id_area_parse(area != NULL ? area : ID_AREA_DEFAULT, &ids->area, NULL) == 0);
    return ids;
}

static void outbox_free(struct outbox *outbox)
{
    if (outbox == NULL)
        return;
    for (size_t i = 0; i < outbox->count; i++)
        mem_free(outbox->messages[i]);
    mem_free(outbox->messages);
    mem_free(outbox);
}

void master_ids_free(struct id_ranges *ids)
{
    MAP_FOREACH (&ids->outboxes, entry)
        outbox_free(entry->value);
    map_free(&ids->outboxes);
    map_free(&ids->by_owner);
    master_map_free_all(&ids->by_first_id);
    mem_free(ids);
}

static char *id_text(char text[16], uint32_t first_id)
{
    text_format(text, 16, "%u", (unsigned)first_id);
    return text;
}

static bool is_in_area(const struct id_ranges *ids, uint32_t first_id)
{
    return first_id >= ids->area.first_id &&
           (first_id - ids->area.first_id) / ID_RANGE_SIZE < ids->area.range_count;
}

static bool is_owner(const char *name)
{
    return name[0] != '\0' && strlen(name) <= ID_OWNER_SIZE_MAX;
}

static struct id_range *add_range(struct id_ranges *ids, const char *owner, uint32_t first_id,
                                  uint64_t number)
{
    char text[16];
    size_t size = strlen(owner) + 1;
    struct id_range *range = mem_alloc(sizeof(*range) + size);
    range->first_id = first_id;
    range->number = number;
    memcpy(range->owner, owner, size);
    map_put(&ids->by_first_id, id_text(text, first_id), range);
    const struct id_range *former = map_get(&ids->by_owner, owner);
    if (is_in_area(ids, first_id) && (former == NULL || former->number < number))
        map_put(&ids->by_owner, owner, range);
    if (number > ids->newest_number)
        ids->newest_number = number;
    return range;
}

int master_ids_load(struct master *m, const char *name, ProtobufCMessage *message,
                    struct error *err)
{
    const Meseta__Registry__IdRange *stored = (const Meseta__Registry__IdRange *)message;
    char text[16];
    if (!id_range_is_valid(stored->first_id) || strcmp(id_text(text, stored->first_id), name) != 0)
        return error_set(err, -EBADMSG, "it has the first id %u", (unsigned)stored->first_id);
    add_range(m->ids, stored->owner, stored->first_id, stored->number);
    m->ids->durable_number = m->ids->newest_number;
    return 0;
}

const struct id_range *master_ids_find(const struct master *m, const char *owner)
{
    return map_get(&m->ids->by_owner, owner);
}

// ---- messages that wait ----

bool master_ids_hold_message(struct agent *a, const Meseta__Link__ToAgent *message)
{
    struct map *outboxes = &a->master->ids->outboxes;
    if (outboxes->count == 0 || message->type == TO_AGENT(PING))
        return false;
    struct outbox *outbox = map_get(outboxes, a->id);
    if (outbox == NULL)
        return false;
    outbox->messages =
        mem_realloc_array(outbox->messages, outbox->count + 1, sizeof(*outbox->messages));
    outbox->messages[outbox->count++] = master_pack(&message->base);
    return true;
}

void master_ids_drop_messages(struct agent *a)
{
    outbox_free(map_remove(&a->master->ids->outboxes, a->id));
}

void master_ids_send_launch(struct agent *a, const struct launch_ranges *ranges,
                            Meseta__Link__ToAgent *message)
{
    struct id_ranges *ids = a->master->ids;
    if (ranges->newest_number > ids->durable_number) {
        struct outbox *outbox = map_get(&ids->outboxes, a->id);
        if (outbox == NULL) {
            outbox = mem_zalloc(sizeof(*outbox));
            map_put(&ids->outboxes, a->id, outbox);
        }
        if (ranges->newest_number > outbox->number)
            outbox->number = ranges->newest_number;
    }
    master_agent_send(a, message);
}

static void on_durable(struct write *write)
{
    struct master *m = write->master;
    m->ids->durable_number = CONTAINER_OF(write, struct range_write, write)->number;
    MAP_FOREACH (&m->ids->outboxes, entry) {
        struct outbox *outbox = entry->value;
        if (outbox->number > m->ids->durable_number)
            continue;
        struct agent *a = master_agent(m, entry->key);
        CHECK(a != NULL);
        map_remove(&m->ids->outboxes, a->id);
        for (size_t i = 0; i < outbox->count; i++)
            master_agent_send(
                a, (Meseta__Link__ToAgent *)master_unpack(&meseta__link__to_agent__descriptor,
                                                          outbox->messages[i], m->scratch));
        outbox_free(outbox);
    }
}

// ---- new ranges ----

static void free_write(struct write *write)
{
    mem_free(CONTAINER_OF(write, struct range_write, write));
}

static struct id_range *store_range(struct master *m, const char *owner, uint32_t first_id)
{
    bool is_spare = master_ids_find(m, owner) != NULL;
    struct id_range *range =
        add_range(m->ids, owner, first_id, is_spare ? 0 : m->ids->newest_number + 1);
    Meseta__Registry__IdRange stored = MESETA__REGISTRY__ID_RANGE__INIT;
    stored.owner = range->owner;
    stored.first_id = first_id;
    stored.number = range->number;
    const struct master_item item =
        master_item_put(m, arena_printf(m->scratch, "ids/%u", (unsigned)first_id), &stored.base);
    struct range_write *write = mem_zalloc(sizeof(*write));
    write->write.on_durable = on_durable;
    write->write.release = free_write;
    write->number = m->ids->newest_number;
    master_write(m, &write->write, &item, 1);
    log_info("User '%s' %s the ids %u-%u for containers", owner, is_spare ? "had" : "has",
             (unsigned)first_id, (unsigned)first_id + ID_RANGE_SIZE - 1);
    return range;
}

// FNV-1a. It must never change: a master that has lost a range, as by a restore, then finds the
// same range again, unless another owner's name leads there too.
static uint32_t hash_owner(const char *owner)
{
    uint32_t hash = UINT32_C(0x811c9dc5);
    for (const char *at = owner; *at != '\0'; at++)
        hash = (uint32_t)((uint64_t)(hash ^ (unsigned char)*at) * 0x01000193);
    return hash;
}

// Returns NULL if the area is full.
static const struct id_range *find_or_make_range(struct master *m, const char *owner)
{
    const struct id_range *range = master_ids_find(m, owner);
    if (range != NULL)
        return range;
    const struct id_area *area = &m->ids->area;
    uint32_t start = hash_owner(owner) % area->range_count;
    for (uint32_t i = 0; i < area->range_count; i++) {
        char text[16];
        uint32_t first_id = area->first_id + (start + i) % area->range_count * ID_RANGE_SIZE;
        if (!map_has(&m->ids->by_first_id, id_text(text, first_id)))
            return store_range(m, owner, first_id);
    }
    return NULL;
}

void master_ids_learn(const struct agent *a, const Meseta__Link__AgentDescription *description)
{
    struct master *m = a->master;
    for (size_t i = description->n_id_ranges; i-- > 0;) { // an owner's latest range first
        const Meseta__Link__IdRange *used = description->id_ranges[i];
        if (!id_range_is_valid(used->first_id) || !is_in_area(m->ids, used->first_id) ||
            !is_owner(used->owner))
            continue;
        char text[16];
        const struct id_range *known = map_get(&m->ids->by_first_id, id_text(text, used->first_id));
        if (known == NULL)
            store_range(m, used->owner, used->first_id);
        else if (strcmp(known->owner, used->owner) != 0)
            log_warning(
                "On agent %s, files of user '%s' may have the ids from %s on, which are now "
                "those of user '%s'",
                a->id, used->owner, text, known->owner);
    }
}

// ---- launches ----

static const char *find_obstacle(const struct agent *a, const Mesos__V1__ContainerInfo *container,
                                 const char *owner)
{
    if (container->type != MESOS__V1__CONTAINER_INFO__TYPE__MESOS)
        return "'ContainerInfo.oci' needs a container of the type MESOS";
    if (!is_owner(owner))
        return "'ContainerInfo.oci' needs a user whose name has 1 to 255 bytes";
    if (!a->runs_oci)
        return arena_printf(a->master->scratch,
                            "Agent %s cannot run the runtime 'oci', which needs a current agent "
                            "with root, images and user namespaces. Use an offer with the "
                            "attribute " OCI_ATTRIBUTE,
                            a->info->hostname);
    for (size_t i = 0; !a->has_bridge && i < container->n_network_infos; i++)
        if (bridge_is_named(container->network_infos[i]))
            return arena_printf(a->master->scratch,
                                "Agent %s has no bridge of its own for the runtime 'oci'. Use an "
                                "offer with the attribute " BRIDGE_ATTRIBUTE,
                                a->info->hostname);
    return NULL;
}

static void list_range(struct master *m, const struct id_range *range, size_t capacity,
                       struct launch_ranges *ranges)
{
    if (ranges->count > 0 && ranges->all[ranges->count - 1]->first_id == range->first_id)
        return;
    if (ranges->all == NULL)
        ranges->all = arena_calloc(m->scratch, capacity, sizeof(*ranges->all));
    Meseta__Link__IdRange *told =
        WIRE_NEW(m->scratch, Meseta__Link__IdRange, meseta__link__id_range);
    told->owner = arena_strdup(m->scratch, range->owner);
    told->first_id = range->first_id;
    ranges->all[ranges->count++] = told;
    if (range->number > ranges->newest_number)
        ranges->newest_number = range->number;
}

static const char *assign(const struct agent *a, Mesos__V1__ContainerInfo *container,
                          const char *owner, size_t capacity, struct launch_ranges *ranges)
{
    struct master *m = a->master;
    if (!a->has_overlay && overlay_find_request(container) != NULL &&
        !overlay_is_ingress(container))
        return arena_printf(
            m->scratch,
            "Agent %s has no private networks. Use an offer with the attribute " OVERLAY_ATTRIBUTE,
            a->info->hostname);
    if (container == NULL || container->oci == NULL)
        return NULL;
    const char *why = find_obstacle(a, container, owner);
    if (why != NULL)
        return why;
    const struct id_range *range = find_or_make_range(m, owner);
    if (range == NULL)
        return arena_printf(m->scratch,
                            "No range of ids is left for user '%s': all %u are taken. Give the "
                            "masters a larger --oci_ids that contains the present ids",
                            owner, (unsigned)m->ids->area.range_count);
    container->oci->has_first_id = true;
    container->oci->first_id = range->first_id;
    list_range(m, range, capacity, ranges);
    return NULL;
}

static const char *user_of(const Mesos__V1__CommandInfo *command, const char *otherwise)
{
    return command != NULL && command->user != NULL ? command->user : otherwise;
}

const char *master_ids_assign(struct framework *f, const struct agent *a,
                              Mesos__V1__TaskInfo *const *tasks, size_t task_count,
                              Mesos__V1__ExecutorInfo *executor, struct launch_ranges *ret_ranges)
{
    struct launch_ranges ranges = {0};
    const char *user = user_of(executor != NULL ? executor->command : NULL, f->info->user);
    const char *why =
        executor != NULL ? assign(a, executor->container, user, task_count + 1, &ranges) : NULL;
    for (size_t i = 0; why == NULL && i < task_count; i++)
        why = assign(a, tasks[i]->container, user_of(tasks[i]->command, user), task_count + 1,
                     &ranges);
    *ret_ranges = ranges;
    return why;
}

void master_ids_send_operation(struct agent *a, Meseta__Link__ToAgent *message)
{
    Meseta__Link__ToAgent__ApplyOperation *apply = message->apply_operation;
    const Mesos__V1__Offer__Operation__Create *create = apply->info->create;
    struct launch_ranges ranges = {0};
    for (size_t i = 0; create != NULL && i < create->n_volumes; i++) {
        const char *owner = volume_find_owner(create->volumes[i]);
        if (!owner_is_project(owner) || !is_owner(owner))
            continue;
        const struct id_range *range = find_or_make_range(a->master, owner);
        if (range != NULL)
            list_range(a->master, range, create->n_volumes, &ranges);
    }
    apply->id_ranges = ranges.all;
    apply->n_id_ranges = ranges.count;
    master_ids_send_launch(a, &ranges, message);
}
