// SPDX-License-Identifier: Apache-2.0
//
// The maintenance schedule, and the machines that are down.
//
//   UP ──in a schedule──> DRAINING ──START_MAINTENANCE──> DOWN ──STOP_MAINTENANCE──> UP
//        (out of it again: UP)
//
// The schedule is one registry entry, compressed if it is large. Each machine that is down has
// another entry. In memory, each change builds a new struct maintenance. Requests are checked
// against the latest one, while agents and frameworks see the latest durable one.

#include <string.h>
#include <zlib.h>

#include "base/text.h"
#include "master/internal.h"

static const char schedule_key[] = "maintenance/schedule";
static const char packed_key[] = "maintenance/packed";

#define LAUNCH_DELAY_NS (5 * NS_PER_S) // a task that starts this late may have been sent before

enum {
    SCHEDULE_SIZE_MAX = 1536 * 1024, // compressed, it fits a batch unless names are random
    PLAIN_SIZE_MAX = 128 * 1024,     // larger schedules are compressed
};

// ---- machines ----

// Host names are case-insensitive.
static const char *machine_key(struct arena *arena, const char *hostname, const char *ip)
{
    const char *host = text_lower(arena_strdup(arena, hostname != NULL ? hostname : ""));
    return arena_printf(arena, "%s|%s", host, ip != NULL ? ip : "");
}

static const char *key_of(struct arena *arena, const Mesos__V1__MachineID *id)
{
    return machine_key(arena, id->hostname, id->ip);
}

static const char *down_key(struct master *m, const Mesos__V1__MachineID *id)
{
    return arena_printf(m->scratch, "machines/%s", key_of(m->scratch, id));
}

// Finds the machine by host name and IP address, or else by one of them.
static const struct machine *find_machine(const struct maintenance *known, struct arena *arena,
                                          const char *hostname, const char *ip)
{
    if (known->machines.count == 0)
        return NULL;
    const struct machine *found = map_get(&known->machines, machine_key(arena, hostname, ip));
    if (found == NULL)
        found = map_get(&known->machines, machine_key(arena, hostname, NULL));
    if (found == NULL)
        found = map_get(&known->machines, machine_key(arena, NULL, ip));
    return found;
}

// Returns the IP address of a pid such as "slave(1)@10.0.0.1:5051".
static const char *ip_of(struct arena *arena, const char *pid)
{
    const char *at = strchr(pid, '@');
    const char *colon = at != NULL ? strrchr(at, ':') : NULL;
    return colon != NULL ? arena_strndup(arena, at + 1, (size_t)(colon - at - 1)) : "";
}

const struct machine *master_agent_machine(const struct agent *a)
{
    const struct master *m = a->master;
    if (m->maintenance->machines.count == 0)
        return NULL;
    return find_machine(m->maintenance, m->scratch, a->info->hostname, ip_of(m->scratch, a->pid));
}

bool master_machine_is_down(struct master *m, const Meseta__Link__AgentDescription *description)
{
    const struct machine *machine =
        find_machine(m->maintenance, m->scratch, description->info->hostname,
                     ip_of(m->scratch, description->pid));
    return machine != NULL && machine->is_down;
}

const struct machine *master_find_machine(struct master *m, const char *hostname, const char *pid)
{
    if (hostname == NULL)
        return NULL;
    return find_machine(m->maintenance, m->scratch, hostname,
                        pid != NULL ? ip_of(m->scratch, pid) : NULL);
}

bool master_unreachable_is_down(struct master *m, const struct unreachable_agent *u)
{
    const struct machine *machine = master_find_machine(m, u->hostname, u->pid);
    return machine != NULL && machine->is_down;
}

bool master_agent_is_elsewhere(const struct agent *a,
                               const Meseta__Link__AgentDescription *description)
{
    struct arena *arena = a->master->scratch;
    // In a secure cluster a node is its key, at any address. duplicates.c refuses its clones, but
    // cannot challenge an agent without a boot id.
    if (master_agent_owner(a->master, a->id) != NULL && description->boot != 0 &&
        (a->boot != 0 || a->channel == NULL))
        return false;
    // An agent that has left loopback for its machine's real address is no copy.
    if (a->channel == NULL && text_starts_with(ip_of(arena, a->pid), "127.") &&
        !text_starts_with(ip_of(arena, description->pid), "127."))
        return false;
    return !text_is_equal_nocase(a->info->hostname, description->info->hostname) ||
           strcmp(ip_of(arena, a->pid), ip_of(arena, description->pid)) != 0;
}

// ---- versions of the schedule ----

struct maintenance *master_maintenance_new(void)
{
    struct maintenance *made = mem_zalloc(sizeof(*made));
    made->arena = arena_new(1024, 0);
    made->schedule =
        WIRE_NEW(made->arena, Mesos__V1__Maintenance__Schedule, mesos__v1__maintenance__schedule);
    return made;
}

void master_maintenance_free(struct maintenance *maintenance)
{
    if (maintenance == NULL)
        return;
    map_free(&maintenance->machines);
    arena_free(maintenance->arena);
    mem_free(maintenance);
}

// Builds a version with the new schedule. Machines that are down in `before` stay down.
static struct maintenance *make_next(const struct maintenance *before,
                                     const Mesos__V1__Maintenance__Schedule *schedule)
{
    struct maintenance *next = master_maintenance_new();
    next->schedule = WIRE_COPY(next->arena, Mesos__V1__Maintenance__Schedule, schedule);
    next->is_packed = before->is_packed;
    for (size_t i = 0; i < next->schedule->n_windows; i++) {
        Mesos__V1__Maintenance__Window *window = next->schedule->windows[i];
        for (size_t k = 0; k < window->n_machine_ids; k++) {
            const char *key = key_of(next->arena, window->machine_ids[k]);
            const struct machine *known = map_get(&before->machines, key);
            struct machine machine = {
                .id = window->machine_ids[k],
                .unavailability = window->unavailability,
                .is_down = known != NULL && known->is_down,
                .down_since_ns = known != NULL ? known->down_since_ns : 0,
                .number = next->machines.count,
            };
            map_put(&next->machines, key, arena_dup(next->arena, &machine, sizeof(machine)));
        }
    }
    return next;
}

// ---- effects on agents ----

static bool is_same(const struct machine *a, const struct machine *b)
{
    if (a == NULL || b == NULL)
        return a == b;
    return wire_is_equal(&a->unavailability->base, &b->unavailability->base);
}

static void take_effect(struct master *m, struct maintenance *next)
{
    struct maintenance *before = m->maintenance;
    m->maintenance = next;
    MAP_FOREACH (&m->agents, entry) {
        struct agent *a = entry->value;
        const char *ip = ip_of(m->scratch, a->pid);
        const struct machine *was = find_machine(before, m->scratch, a->info->hostname, ip);
        const struct machine *is = find_machine(next, m->scratch, a->info->hostname, ip);
        if (is != NULL && is->is_down) {
            master_registry_forget_agent(m, a->id);
            master_agent_remove(a, AGENT_DOWN, AGENT_DOWN_TEXT, 0);
        } else if (!is_same(was, is)) {
            log_info("%s unavailability of agent %s (%s)", is != NULL ? "New" : "No", a->id,
                     a->info->hostname);
            // Offers and inverse offers state the unavailability, so they must be replaced.
            master_agent_rescind_offers(a);
            master_inverse_reset(a, is != NULL);
        }
    }
    MAP_FOREACH (&m->unreachable, entry) {
        if (master_unreachable_is_down(m, entry->value) && !map_has(&m->writing, entry->key))
            master_unreachable_give_up(m, entry->value, false);
    }
    master_maintenance_free(before);
}

void master_agent_enter_maintenance(struct agent *a)
{
    bool is_unavailable = master_agent_machine(a) != NULL;
    if (is_unavailable == list_is_empty(&a->unavailable))
        master_inverse_reset(a, is_unavailable);
}

// ---- registry writes ----

struct change {
    struct write write;
    struct maintenance *next;
};

static void free_change(struct write *write)
{
    struct change *change = CONTAINER_OF(write, struct change, write);
    master_maintenance_free(change->next);
    mem_free(change);
}

static void on_durable(struct write *write)
{
    struct change *change = CONTAINER_OF(write, struct change, write);
    take_effect(write->master, TAKE_PTR(change->next));
    master_answer(write->master, change->write.waiter, 200, NULL);
}

static struct master_item pack_schedule(struct master *m, const void *data, size_t size)
{
    uLongf packed_size = compressBound(size);
    Meseta__Registry__PackedSchedule packed = MESETA__REGISTRY__PACKED_SCHEDULE__INIT;
    packed.size = size;
    packed.deflated.data = arena_alloc(m->scratch, packed_size);
    CHECK(compress2(packed.deflated.data, &packed_size, data, size, Z_BEST_SPEED) == Z_OK);
    packed.deflated.len = packed_size;
    return master_item_put(m, packed_key, &packed.base);
}

// Fills in the schedule's item. If it switches between plain and compressed, a second item deletes
// the old key. Returns the number of items.
static size_t schedule_items(struct master *m, struct maintenance *next,
                             struct master_item ret_items[2])
{
    const void *data;
    size_t size = wire_pack(&next->schedule->base, &data);
    next->is_packed = size > PLAIN_SIZE_MAX;
    if (next->is_packed)
        ret_items[0] = pack_schedule(m, data, size);
    else if (next->schedule->n_windows == 0)
        ret_items[0] = (struct master_item){.key = schedule_key};
    else
        ret_items[0] = master_item_put(m, schedule_key, &next->schedule->base);
    if (next->is_packed == m->maintenance_wanted->is_packed)
        return 1;
    ret_items[1] = (struct master_item){.key = next->is_packed ? schedule_key : packed_key};
    return 2;
}

// Takes ownership of `next`. Returns 0, or an HTTP status with a text in `err`.
static int write_change(struct master *m, struct maintenance *next, const struct master_item *items,
                        size_t count, void *waiter, struct error *err)
{
    if (master_check_batch(items, count, err) < 0) {
        master_maintenance_free(next);
        return 400;
    }
    struct change *change = mem_zalloc(sizeof(*change));
    change->write.waiter = waiter;
    change->next = next;
    change->write.on_durable = on_durable;
    change->write.release = free_change;
    m->maintenance_wanted = next;
    master_write(m, &change->write, items, count);
    return 0;
}

// ---- checks ----

// Checks that the id is valid and not in `seen`, and adds it there.
static int check_machine(struct master *m, struct map *seen, const Mesos__V1__MachineID *id,
                         struct error *err)
{
    bool has_name = id->hostname != NULL && id->hostname[0] != '\0';
    bool has_ip = id->ip != NULL && id->ip[0] != '\0';
    if (!has_name && !has_ip)
        return error_set(err, -EINVAL, "Both 'hostname' and 'ip' for a machine are empty");
    uint32_t address;
    if (has_ip && !master_parse_ipv4(id->ip, &address))
        return error_set(err, -EINVAL, "Failed to parse the IP '%s'", id->ip);
    if (map_put(seen, key_of(m->scratch, id), m) != NULL)
        return error_set(err, -EINVAL, "Machine '%s' appears more than once in the schedule",
                         master_json_text(m->scratch, &id->base));
    return 0;
}

static int check_window(struct master *m, struct map *seen,
                        const Mesos__V1__Maintenance__Window *window, struct error *err)
{
    if (window->n_machine_ids == 0)
        return error_set(err, -EINVAL, "List of machines in the maintenance window is empty");
    const Mesos__V1__DurationInfo *duration = window->unavailability->duration;
    if (duration != NULL && duration->nanoseconds < 0)
        return error_set(err, -EINVAL, "Unavailability 'duration' is negative");
    int r = 0;
    for (size_t i = 0; i < window->n_machine_ids && r == 0; i++)
        r = check_machine(m, seen, window->machine_ids[i], err);
    return r;
}

static int check_schedule(struct master *m, const Mesos__V1__Maintenance__Schedule *schedule,
                          struct error *err)
{
    struct map seen = MAP_INIT;
    int r = 0;
    for (size_t i = 0; i < schedule->n_windows && r == 0; i++)
        r = check_window(m, &seen, schedule->windows[i], err);
    MAP_FOREACH (&m->maintenance_wanted->machines, entry) {
        const struct machine *machine = entry->value;
        if (r == 0 && machine->is_down && !map_has(&seen, entry->key))
            r = error_set(err, -EINVAL,
                          "Machine '%s' is deactivated and cannot be removed from the schedule",
                          master_json_text(m->scratch, &machine->id->base));
    }
    map_free(&seen);
    return r;
}

// Checks that all machines are in the schedule, and that their state matches `are_down`.
static int check_machines(struct master *m, Mesos__V1__MachineID *const *ids, size_t count,
                          bool are_down, struct error *err)
{
    if (count == 0)
        return error_set(err, -EINVAL, "List of machines is empty");
    struct map seen = MAP_INIT;
    int r = 0;
    for (size_t i = 0; i < count && r == 0; i++)
        r = check_machine(m, &seen, ids[i], err);
    map_free(&seen);
    for (size_t i = 0; i < count && r == 0; i++) {
        const struct machine *machine =
            map_get(&m->maintenance_wanted->machines, key_of(m->scratch, ids[i]));
        if (machine == NULL)
            r = error_set(err, -EINVAL, "Machine '%s' is not part of a maintenance schedule",
                          master_json_text(m->scratch, &ids[i]->base));
        else if (machine->is_down != are_down)
            r = error_set(err, -EINVAL, "Machine '%s' is not in %s mode and cannot be brought %s",
                          master_json_text(m->scratch, &ids[i]->base),
                          are_down ? "DOWN" : "DRAINING", are_down ? "up" : "down");
    }
    return r;
}

// ---- the calls ----

int master_update_schedule(struct master *m, const Mesos__V1__Maintenance__Schedule *schedule,
                           void *waiter, struct instant now, struct error *err)
{
    master_enter(m, now);
    const void *data;
    size_t size = wire_pack(&schedule->base, &data);
    if (size > SCHEDULE_SIZE_MAX)
        return REFUSE(400, err, "The schedule has %zu bytes, more than %d", size,
                      SCHEDULE_SIZE_MAX);
    if (check_schedule(m, schedule, err) < 0)
        return 400;
    struct maintenance *next = make_next(m->maintenance_wanted, schedule);
    struct master_item items[2];
    size_t count = schedule_items(m, next, items);
    return write_change(m, next, items, count, waiter, err);
}

int master_start_maintenance(struct master *m, Mesos__V1__MachineID *const *ids, size_t count,
                             void *waiter, struct instant now, struct error *err)
{
    master_enter(m, now);
    if (check_machines(m, ids, count, false, err) < 0)
        return 400;
    struct maintenance *next = make_next(m->maintenance_wanted, m->maintenance_wanted->schedule);
    struct master_item *items = arena_calloc(m->scratch, count, sizeof(*items));
    for (size_t i = 0; i < count; i++) {
        struct machine *machine = map_get(&next->machines, key_of(m->scratch, ids[i]));
        machine->is_down = true;
        Mesos__V1__MachineInfo info = MESOS__V1__MACHINE_INFO__INIT;
        info.id = machine->id;
        Mesos__V1__TimeInfo since = MESOS__V1__TIME_INFO__INIT;
        Mesos__V1__Unavailability unavailability = MESOS__V1__UNAVAILABILITY__INIT;
        since.nanoseconds = now.wall;
        unavailability.start = &since;
        info.unavailability = &unavailability;
        items[i] = master_item_put(m, down_key(m, ids[i]), &info.base);
    }
    return write_change(m, next, items, count, waiter, err);
}

// Copies the schedule without the machines in `leaving`, and drops windows that become empty.
static Mesos__V1__Maintenance__Schedule *without(struct arena *arena,
                                                 const Mesos__V1__Maintenance__Schedule *schedule,
                                                 const struct map *leaving)
{
    Mesos__V1__Maintenance__Schedule *rest =
        WIRE_COPY(arena, Mesos__V1__Maintenance__Schedule, schedule);
    size_t window_count = 0;
    for (size_t i = 0; i < rest->n_windows; i++) {
        Mesos__V1__Maintenance__Window *window = rest->windows[i];
        size_t count = 0;
        for (size_t k = 0; k < window->n_machine_ids; k++)
            if (!map_has(leaving, key_of(arena, window->machine_ids[k])))
                window->machine_ids[count++] = window->machine_ids[k];
        window->n_machine_ids = count;
        if (count > 0)
            rest->windows[window_count++] = window;
    }
    rest->n_windows = window_count;
    return rest;
}

int master_stop_maintenance(struct master *m, Mesos__V1__MachineID *const *ids, size_t count,
                            void *waiter, struct instant now, struct error *err)
{
    master_enter(m, now);
    if (check_machines(m, ids, count, true, err) < 0)
        return 400;
    struct map leaving = MAP_INIT;
    struct master_item *items = arena_calloc(m->scratch, count + 2, sizeof(*items));
    for (size_t i = 0; i < count; i++) {
        map_put(&leaving, key_of(m->scratch, ids[i]), m);
        items[i] = (struct master_item){.key = down_key(m, ids[i])};
    }
    struct maintenance *next = make_next(
        m->maintenance_wanted, without(m->scratch, m->maintenance_wanted->schedule, &leaving));
    map_free(&leaving);
    count += schedule_items(m, next, &items[count]);
    return write_change(m, next, items, count, waiter, err);
}

// ---- an older copy of the registry ----

static const Mesos__V1__Task *find_later_task(const Meseta__Link__ToMaster__Reregister *message,
                                              int64_t since_ns)
{
    double since = (double)time_add(since_ns, LAUNCH_DELAY_NS) / (double)NS_PER_S;
    for (size_t i = 0; i < message->n_frameworks; i++) {
        for (size_t k = 0; k < message->frameworks[i]->n_tasks; k++) {
            const Mesos__V1__Task *task = message->frameworks[i]->tasks[k];
            if (!master_task_state_counts(task->state) || task->n_statuses == 0)
                continue;
            if (task->statuses[0]->has_reason)
                continue; // the result of a check has taken the place of the start
            if (task->statuses[0]->timestamp > since)
                return task;
        }
    }
    return NULL;
}

// A machine that is down gets no tasks. An agent that was away meanwhile has only earlier ones.
bool master_machine_outlive_down(struct master *m,
                                 const Meseta__Link__ToMaster__Reregister *message)
{
    const char *hostname = message->agent->info->hostname;
    const char *ip = ip_of(m->scratch, message->agent->pid);
    const struct machine *machine = find_machine(m->maintenance, m->scratch, hostname, ip);
    if (machine == NULL || machine->down_since_ns == 0)
        return false;
    const Mesos__V1__Task *task = find_later_task(message, machine->down_since_ns);
    if (task == NULL)
        return false;
    const char *key = key_of(m->scratch, machine->id);
    const struct machine *wanted = map_get(&m->maintenance_wanted->machines, key);
    if (wanted == NULL || wanted->down_since_ns == 0)
        return true; // a change is being written
    log_warning("The machine %s is DOWN in the registry, but its task %s has started since. The "
                "registry may be an older copy, so the tasks go on, and the machine is only "
                "DRAINING. Take it down again, or out of the schedule",
                hostname, task->task_id->value);
    struct maintenance *next = make_next(m->maintenance_wanted, m->maintenance_wanted->schedule);
    struct machine *changed = map_get(&next->machines, key);
    changed->is_down = false;
    changed->down_since_ns = 0;
    write_change(m, next, &(struct master_item){.key = down_key(m, machine->id)}, 1, NULL, NULL);
    return true;
}

// ---- recovery ----

int master_schedule_load(struct master *m, const Mesos__V1__Maintenance__Schedule *schedule,
                         struct error *err)
{
    int r = check_schedule(m, schedule, err);
    if (r < 0)
        return r;
    struct maintenance *next = make_next(m->maintenance, schedule);
    master_maintenance_free(m->maintenance);
    m->maintenance = m->maintenance_wanted = next;
    return 0;
}

int master_packed_schedule_load(struct master *m, const Meseta__Registry__PackedSchedule *packed,
                                struct error *err)
{
    if (packed->size > SCHEDULE_SIZE_MAX)
        return error_set(err, -EBADMSG, "it is too large");
    void *data = arena_alloc(m->scratch, packed->size + 1);
    uLongf size = packed->size;
    if (uncompress(data, &size, packed->deflated.data, packed->deflated.len) != Z_OK ||
        size != packed->size)
        return error_set(err, -EBADMSG, "it cannot be unpacked");
    ProtobufCMessage *schedule;
    int r = wire_decode_own(&mesos__v1__maintenance__schedule__descriptor, m->scratch, data, size,
                            NULL, &schedule, err);
    if (r == 0)
        r = master_schedule_load(m, (const Mesos__V1__Maintenance__Schedule *)schedule, err);
    m->maintenance->is_packed = r == 0;
    return r;
}

int master_machine_load(struct master *m, const Mesos__V1__MachineInfo *info, struct error *err)
{
    struct machine *machine = map_get(&m->maintenance->machines, key_of(m->scratch, info->id));
    if (machine == NULL)
        return error_set(err, -EBADMSG, "the machine is in no schedule");
    machine->is_down = true;
    // An entry with a mode, as Apache Mesos has it, tells no such time.
    if (!info->has_mode && info->unavailability != NULL)
        machine->down_since_ns = info->unavailability->start->nanoseconds;
    return 0;
}
