// SPDX-License-Identifier: Apache-2.0
//
// Places instances on the master's offers. All offers of a turn are considered together. An
// instance goes to the agent with the fewest instances of its app. Unused offers are declined at
// once and for a long time; REVIVE brings them back when there is something new to place. An
// instance with persistent volumes goes to the agent that has them (reservation.c).

#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "marathon/apps/neighbours.h"
#include "marathon/definition/pod.h"
#include "marathon/instances/inherit.h"
#include "marathon/instances/offers.h"
#include "marathon/instances/reservation.h"
#include "marathon/runs/run.h"
#include "model/attributes.h"
#include "model/value.h"

enum {
    LAUNCHES_MAX = 2000, // per round, because the end of a round blocks the loop
    LOOKS_MAX = 10000,   // offers examined per step; a single app may exceed it
    CROWD = 1000,        // above this, an app's instances are not counted by agent
};

static void free_offer(struct offer *o)
{
    list_remove(&o->link);
    resources_free(o->left);
    offer_text_drop(o->text);
    mem_free(o->ranges);
    mem_free(o->tasks);
    mem_free(o->operations);
    arena_free(o->arena);
    mem_free(o);
}

static void add_range(struct offer *o, struct port_range range)
{
    if (range.begin > range.end)
        return;
    if (o->range_count == o->range_capacity) {
        o->range_capacity = 2 * o->range_capacity + 4;
        o->ranges = mem_realloc_array(o->ranges, o->range_capacity, sizeof(*o->ranges));
    }
    o->ranges[o->range_count++] = range;
}

static void find_ports(struct offer *o)
{
    for (size_t i = 0; i < o->offer->n_resources; i++) {
        const Mesos__V1__Resource *r = o->offer->resources[i];
        if (strcmp(r->name, "ports") != 0 || r->ranges == NULL || reservation_has(r))
            continue;
        bool is_reserved = r->n_reservations > 0 || (r->role != NULL && strcmp(r->role, "*") != 0);
        for (size_t at = 0; at < r->ranges->n_range; at++) {
            uint64_t end = r->ranges->range[at]->end, begin = r->ranges->range[at]->begin;
            if (begin <= UINT16_MAX)
                add_range(o, (struct port_range){(int32_t)begin,
                                                 (int32_t)(end < UINT16_MAX ? end : UINT16_MAX),
                                                 is_reserved});
        }
    }
}

// Returns the resources that any instance may use: no instance's reservation, no PATH or MOUNT
// disk, and no volume.
static struct resources *find_plain(const struct offer *o)
{
    size_t count = 0;
    struct resources *plain;
    Mesos__V1__Resource **list = arena_calloc(o->arena, o->offer->n_resources + 1, sizeof(*list));
    for (size_t i = 0; i < o->offer->n_resources; i++) {
        const Mesos__V1__Resource *r = o->offer->resources[i];
        bool is_disk = r->disk != NULL && (r->disk->persistence != NULL || r->disk->source != NULL);
        if (!is_disk && !reservation_has(r))
            list[count++] = o->offer->resources[i];
    }
    return resources_from_proto(list, count, &plain, NULL) == 0
               ? plain
               : resources_new(); // an invalid offer is unusable, but still declined
}

void marathon_take_offers(struct marathon *m, const Mesos__V1__Scheduler__Event__Offers *offers)
{
    for (size_t i = 0; i < offers->n_offers; i++) {
        struct offer *o = mem_zalloc(sizeof(*o));
        o->arena = arena_new(0, 0);
        o->offer = WIRE_COPY(o->arena, Mesos__V1__Offer, offers->offers[i]);
        list_init(&o->link);
        o->left = find_plain(o);
        resources_unallocate(o->left);
        find_ports(o);
        list_append(m->is_placing ? &m->new_offers : &m->offers, &o->link);
    }
}

static void drop(struct list *offers)
{
    LIST_FOREACH (offers, struct offer, link, o)
        free_offer(o);
}

void marathon_drop_offers(struct marathon *m)
{
    drop(&m->offers);
    drop(&m->new_offers);
    drop(&m->kept_offers);
    m->is_placing = false;
}

// ---- constraints ----

static const char *find_zone(const Mesos__V1__Offer *offer, bool wants_region)
{
    const Mesos__V1__DomainInfo *domain = offer->domain;
    if (domain == NULL || domain->fault_domain == NULL)
        return NULL;
    return wants_region ? domain->fault_domain->region->name : domain->fault_domain->zone->name;
}

// Returns the agent's value for a constraint's field, in the offer's arena, or NULL.
static const char *value_of(const struct offer *o, const char *field)
{
    if (strcmp(field, "@hostname") == 0)
        return o->offer->hostname;
    if (strcmp(field, "@region") == 0 || strcmp(field, "@zone") == 0)
        return find_zone(o->offer, field[1] == 'r');
    for (size_t i = 0; i < o->offer->n_attributes; i++) {
        const Mesos__V1__Attribute *attribute = o->offer->attributes[i];
        if (strcmp(attribute->name, field) != 0)
            continue;
        AUTO_BUF struct buf text = BUF_INIT;
        attribute_put_text(attribute, &text);
        char *value = arena_strdup(o->arena, text.size > 0 ? text.data : ""), *to = value;
        // Marathon writes lists without spaces.
        if (attribute->type == MESOS__V1__VALUE__TYPE__TEXT)
            return value;
        for (const char *from = value; *from != '\0'; from++)
            if (*from != ' ')
                *to++ = *from;
        *to = '\0';
        return value;
    }
    return NULL;
}

static bool names_domain(const struct spec *spec)
{
    for (size_t i = 0; i < spec->constraint_count; i++)
        if (strcmp(spec->constraints[i].field, "@region") == 0 ||
            strcmp(spec->constraints[i].field, "@zone") == 0)
            return true;
    return false;
}

// ---- does it fit ----

static bool is_allowed(const struct placing *p, const struct offer *o)
{
    const struct spec *spec = &p->app->spec;
    const char *region = find_zone(o->offer, true);
    if (region != NULL && p->marathon->region != NULL && strcmp(region, p->marathon->region) != 0 &&
        !names_domain(spec))
        return false;
    for (size_t i = 0; i < spec->constraint_count; i++)
        if (!constraint_allows(&spec->constraints[i], &p->tallies[i],
                               value_of(o, spec->constraints[i].field), spec->instances))
            return false;
    return true;
}

static struct resources *usable(const struct spec *spec, const struct offer *o)
{
    return spec->takes_unreserved && spec->takes_reserved ? resources_copy(o->left)
           : spec->takes_unreserved                       ? resources_unreserved(o->left)
                                                          : resources_reserved(o->left, NULL);
}

static bool can_use(const struct spec *spec, const struct port_range *range)
{
    return range->is_reserved ? spec->takes_reserved : spec->takes_unreserved;
}

static bool has_port(const struct spec *spec, const struct offer *o, int32_t port)
{
    for (size_t i = 0; i < o->range_count; i++)
        if (can_use(spec, &o->ranges[i]) && o->ranges[i].begin <= port && port <= o->ranges[i].end)
            return true;
    return false;
}

static bool has_ports(const struct spec *spec, const struct offer *o)
{
    size_t wanted = 0, there = 0;
    for (size_t i = 0; i < spec->port_count; i++) {
        wanted += spec->ports[i].host_port >= 0;
        if (spec->ports[i].host_port > 0 && !has_port(spec, o, spec->ports[i].host_port))
            return false;
    }
    for (size_t i = 0; i < o->range_count; i++)
        if (can_use(spec, &o->ranges[i]))
            there += (size_t)(o->ranges[i].end - o->ranges[i].begin) + 1;
    return there >= wanted;
}

static enum why find_reason(const struct placing *p, const struct offer *o)
{
    const struct spec *spec = &p->app->spec;
    const Mesos__V1__Resource__AllocationInfo *allocation = o->offer->allocation_info;
    if (allocation != NULL && allocation->role != NULL && strcmp(allocation->role, spec->role) != 0)
        return WHY_ROLE;
    if ((spec->is_daemon && o->here > 0) || !is_allowed(p, o))
        return WHY_CONSTRAINT;
    AUTO_RESOURCES struct resources *pool =
        spec->takes_unreserved && spec->takes_reserved ? NULL : usable(spec, o);
    const struct resources *all = pool != NULL ? pool : o->left;
    Mesos__V1__Resource **disks;
    if (resources_is_empty(all))
        return WHY_ROLE;
    if (resources_scalar_of(all, "cpus", false) < scalar_from_double(spec->cpus))
        return WHY_CPUS;
    if (resources_scalar_of(all, "mem", false) < scalar_from_double(spec->mem))
        return WHY_MEMORY;
    if (resources_scalar_of(all, "disk", false) <
            scalar_from_double(spec->disk + spec->volume_disk) ||
        (spec->volume_count > 0 && !reservation_find_disks(spec, o->offer, o->arena, &disks)))
        return WHY_DISK;
    if (resources_scalar_of(all, "gpus", false) < scalar_from_double(spec->gpus))
        return WHY_GPUS;
    return has_ports(spec, o) ? WHY_NOT : WHY_PORTS;
}

// Returns why the offer does not fit. A refusal is cached: while one app is placed, an offer gains
// no resources, and only GROUP_BY can change its verdict.
enum why placing_look(struct placing *p, struct offer *o)
{
    bool is_known =
        o->is_seen && o->why != WHY_NOT && (o->why != WHY_CONSTRAINT || !p->may_allow_again);
    if (!is_known) {
        o->why = find_reason(p, o);
        o->is_seen = true;
        p->looks++;
    }
    return o->why;
}

struct offer *placing_choose(struct placing *p)
{
    struct offer *best = NULL;
    LIST_FOREACH (&p->marathon->offers, struct offer, link, o)
        if (!o->is_claimed && (best == NULL || o->here < best->here) &&
            placing_look(p, o) == WHY_NOT)
            best = o;
    return best;
}

// ---- taking ----

// Takes one port out of the ranges.
static void take_port(struct offer *o, int32_t port)
{
    for (size_t i = 0; i < o->range_count; i++) {
        struct port_range range = o->ranges[i];
        if (port < range.begin || port > range.end)
            continue;
        o->ranges[i] = o->ranges[--o->range_count];
        add_range(o, (struct port_range){range.begin, port - 1, range.is_reserved});
        add_range(o, (struct port_range){port + 1, range.end, range.is_reserved});
        return;
    }
}

static int32_t draw_port(struct marathon *m, const struct spec *spec, const struct offer *o)
{
    uint64_t count = 0, index;
    for (size_t i = 0; i < o->range_count; i++)
        if (can_use(spec, &o->ranges[i]))
            count += (uint64_t)(o->ranges[i].end - o->ranges[i].begin) + 1;
    index = count > 0 ? prng_below(&m->prng, count) : 0;
    for (size_t i = 0; i < o->range_count; i++) {
        uint64_t size = (uint64_t)(o->ranges[i].end - o->ranges[i].begin) + 1;
        if (!can_use(spec, &o->ranges[i]))
            continue;
        if (index < size)
            return o->ranges[i].begin + (int32_t)index;
        index -= size;
    }
    return 0;
}

// Takes a host port for each of the app's ports. An entry is 0 if that port needs none.
static int32_t *take_ports(struct marathon *m, const struct spec *spec, struct offer *o)
{
    int32_t *ports = mem_calloc(spec->port_count + 1, sizeof(*ports));
    for (size_t i = 0; i < spec->port_count; i++) {
        if (spec->ports[i].host_port <= 0)
            continue;
        ports[i] = spec->ports[i].host_port;
        take_port(o, ports[i]);
    }
    for (size_t i = 0; i < spec->port_count; i++) {
        if (spec->ports[i].host_port != 0)
            continue;
        ports[i] = draw_port(m, spec, o);
        take_port(o, ports[i]);
    }
    return ports;
}

static void put_amount(struct buf *out, const char *name, double amount)
{
    if (amount <= 0)
        return;
    buf_printf(out, "%s%s:", out->size > 0 ? ";" : "", name);
    scalar_put_text(scalar_from_double(amount), out);
}

// Takes the instance's resources from the offer. Returns NULL if they are not there after all.
static struct resources *take_resources(const struct spec *spec, struct offer *o,
                                        const int32_t *ports)
{
    AUTO_BUF struct buf text = BUF_INIT;
    AUTO_RESOURCES struct resources *wanted = NULL, *pool = usable(spec, o);
    struct resources *found;
    bool has_port = false;
    put_amount(&text, "cpus", spec->cpus);
    put_amount(&text, "mem", spec->mem);
    put_amount(&text, "disk", spec->disk + spec->volume_disk);
    put_amount(&text, "gpus", spec->gpus);
    for (size_t i = 0; i < spec->port_count; i++) {
        if (ports[i] == 0)
            continue;
        buf_printf(&text, "%s%d-%d", has_port ? "," : ";ports:[", ports[i], ports[i]);
        has_port = true;
    }
    if (has_port)
        buf_putc(&text, ']');
    if (resources_parse(text.data, spec->takes_reserved ? spec->role : "*", &wanted, NULL) != 0 ||
        resources_find(pool, wanted, &found) != 0)
        return NULL;
    resources_subtract(o->left, found);
    return found;
}

static void add_operation(struct offer *o, Mesos__V1__Offer__Operation *operation)
{
    o->operations = mem_realloc_array(o->operations, o->operation_count + 1,
                                      sizeof(Mesos__V1__Offer__Operation *));
    o->operations[o->operation_count++] = operation;
}

static void fill(struct placing *p, struct instance *i, const struct offer *o, int32_t *ports)
{
    const struct spec *spec = &p->app->spec;
    i->incarnation++;
    i->version = p->app->version;
    i->configured_at = p->app->configured_at;
    i->staged_at = marathon_now_ms(p->marathon);
    health_begin(i);
    if (spec->readiness != NULL && (p->app->change != NULL || p->app->scaling != NULL))
        i->readiness = READINESS_PENDING;
    i->agent_id = mem_strdup(o->offer->agent_id->value);
    i->host = mem_strdup(o->offer->hostname);
    const char *ip = o->offer->url != NULL ? o->offer->url->address->ip : NULL;
    i->agent_ip = !text_is_equal(ip, i->host) ? mem_strdup(ip) : NULL;
    i->region = mem_strdup(find_zone(o->offer, true));
    i->zone = mem_strdup(find_zone(o->offer, false));
    i->ports = ports;
    i->port_count = spec->port_count;
    i->value_count = spec->constraint_count;
    i->values = i->value_count > 0 ? mem_calloc(i->value_count, sizeof(*i->values)) : NULL;
    for (size_t at = 0; at < i->value_count; at++)
        i->values[at] = mem_strdup(value_of(o, spec->constraints[at].field));
    if (spec->is_pod)
        pod_start_tasks(i);
}

void placing_count(struct placing *p, struct offer *o)
{
    o->here++;
    for (size_t at = 0; at < p->app->spec.constraint_count; at++) {
        const char *value = value_of(o, p->app->spec.constraints[at].field);
        if (value != NULL)
            tally_add(&p->tallies[at], value);
    }
}

void placing_start(struct placing *p, struct instance *i, struct offer *o,
                   const struct resources *found)
{
    struct marathon *m = p->marathon;
    if (p->app->spec.is_pod) {
        Mesos__V1__Offer__Operation *operation =
            pod_make_launch(m, i, o->offer->agent_id, found, o->arena);
        p->is_refused = !refusal_check_pod(m, i, operation);
        if (!p->is_refused)
            add_operation(o, operation);
    } else {
        Mesos__V1__TaskInfo *task = task_make(m, i, o->offer->agent_id, o->arena);
        task->n_resources =
            resources_to_proto(found, o->arena, RESOURCES_OLD_FORM, false, &task->resources);
        o->tasks = mem_realloc_array(o->tasks, o->task_count + 1, sizeof(Mesos__V1__TaskInfo *));
        o->tasks[o->task_count] = task;
        p->is_refused = !refusal_check_task(m, i, task);
        o->task_count += !p->is_refused;
    }
    placing_count(p, o);
    m->launched++;
    instance_set_state(m, i, INSTANCE_PROVISIONED);
}

struct resources *placing_take(struct placing *p, struct instance *i, struct offer *o)
{
    instance_clear_task(i);
    fill(p, i, o, take_ports(p->marathon, &p->app->spec, o));
    return take_resources(&p->app->spec, o, i->ports);
}

static bool launch(struct placing *p, struct instance *i, struct offer *o)
{
    AUTO_RESOURCES struct resources *found = placing_take(p, i, o);
    if (found == NULL) {
        instance_clear_task(i);
        return false;
    }
    placing_start(p, i, o, found);
    if (p->is_refused)
        resources_add(o->left, found);
    return true;
}

// ---- persistent volumes ----

static bool is_fixed(const struct spec *spec, int32_t port)
{
    for (size_t i = 0; i < spec->port_count; i++)
        if (spec->ports[i].host_port == port)
            return true;
    return false;
}

// Assigns the reserved host ports to the app's ports.
static int32_t *kept_ports(const struct spec *spec, Mesos__V1__Resource *const *kept, size_t count)
{
    int32_t *ports = mem_calloc(spec->port_count + 1, sizeof(*ports));
    size_t next = 0; // index into the app's ports
    for (size_t i = 0; i < spec->port_count; i++)
        ports[i] = spec->ports[i].host_port > 0 ? spec->ports[i].host_port : 0;
    for (size_t i = 0; i < count; i++) {
        const Mesos__V1__Value__Ranges *ranges = kept[i]->ranges;
        for (size_t at = 0; ranges != NULL && at < ranges->n_range; at++) {
            for (uint64_t port = ranges->range[at]->begin; port <= ranges->range[at]->end; port++) {
                while (next < spec->port_count && spec->ports[next].host_port != 0)
                    next++;
                if (next < spec->port_count && !is_fixed(spec, (int32_t)port))
                    ports[next++] = (int32_t)port;
            }
        }
    }
    return ports;
}

// Launches the instance on its reservation. Returns false if that is not on offer.
static bool launch_at_home(struct placing *p, struct instance *i)
{
    LIST_FOREACH (&p->marathon->offers, struct offer, link, o) {
        Mesos__V1__Resource **kept;
        p->looks++;
        size_t count = reservation_find(i->reservation, o->offer, o->arena, &kept);
        AUTO_RESOURCES struct resources *found = NULL;
        if (count == 0 || !reservation_is_whole(&p->app->spec, kept, count) ||
            resources_from_proto(kept, count, &found, NULL) < 0)
            continue;
        instance_clear_task(i);
        fill(p, i, o, kept_ports(&p->app->spec, kept, count));
        reservation_use(i->reservation);
        placing_start(p, i, o, found);
        return true;
    }
    return false;
}

// Reserves all that the instance needs. The launch follows when the reservation is offered.
static bool reserve(struct placing *p, struct instance *i)
{
    const struct spec *spec = &p->app->spec;
    Mesos__V1__Offer__Operation *operations[RESERVATION_OPERATIONS];
    Mesos__V1__Resource **disks;
    struct offer *o = placing_choose(p);
    if (o == NULL || !reservation_find_disks(spec, o->offer, o->arena, &disks))
        return false;
    AUTO_FREE int32_t *ports = take_ports(p->marathon, spec, o);
    AUTO_RESOURCES struct resources *found = take_resources(spec, o, ports);
    if (found == NULL)
        return false;
    reservation_make(i, o->offer, found, disks, o->arena, operations);
    for (size_t at = 0; at < RESERVATION_OPERATIONS; at++)
        add_operation(o, operations[at]);
    for (size_t at = 0; at < spec->constraint_count; at++)
        reservation_add_value(i->reservation, value_of(o, spec->constraints[at].field));
    o->is_converted = true;
    placing_count(p, o);
    return true;
}

// ---- an app ----

// Counts the app's other instances, by agent and by the values of its constraints.
static void count_others(struct placing *p)
{
    struct map agents = MAP_INIT;
    LIST_FOREACH (&p->marathon->offers, struct offer, link, o) {
        o->here = 0;
        o->is_seen = false;
    }
    bool is_daemon = p->app->spec.is_daemon;
    if (p->app->instance_count > CROWD && p->app->spec.constraint_count == 0 && !is_daemon)
        return; // offers come in random order, which spreads instances well enough
    LIST_FOREACH (&p->app->instances, struct instance, in_app, i) {
        const struct reservation *kept = i->state == INSTANCE_SCHEDULED ? i->reservation : NULL;
        bool is_old = instance_is_outdated(i) || i->is_stopping;
        if ((i->state == INSTANCE_SCHEDULED && kept == NULL) || i->state == INSTANCE_INACTIVE ||
            (is_old && !is_daemon))
            continue;
        const char *agent = kept != NULL ? kept->agent_id : i->agent_id;
        char *const *values = kept != NULL ? kept->values : i->values;
        size_t value_count = kept != NULL ? kept->value_count : i->value_count;
        size_t count = (size_t)(uintptr_t)map_get(&agents, agent);
        map_put(&agents, agent, (void *)(uintptr_t)(count + 1));
        if (is_old)
            continue;
        for (size_t at = 0; at < value_count && at < p->app->spec.constraint_count; at++)
            if (values[at] != NULL && i->state != INSTANCE_UNREACHABLE)
                tally_add(&p->tallies[at], values[at]);
    }
    LIST_FOREACH (&p->marathon->offers, struct offer, link, offer)
        offer->here = (size_t)(uintptr_t)map_get(&agents, offer->offer->agent_id->value);
    map_free(&agents);
}

// Records for /v2/queue why the offers were not used.
static void note_reasons(struct placing *p, bool waits_for_home)
{
    struct app *app = p->app;
    memset(app->last_offers, 0, sizeof(app->last_offers));
    unused_clear(app);
    LIST_FOREACH (&p->marathon->offers, struct offer, link, o) {
        enum why why = waits_for_home ? WHY_RESERVATION : placing_look(p, o);
        app->offers[why]++;
        app->last_offers[why]++;
        unused_note(app, o->offer, &o->text, why);
        if (why > WHY_CONSTRAINT)
            app->lacking_at = p->marathon->now.mono;
    }
    app->last_unused_at = marathon_now_ms(p->marathon);
    if (app->spec.is_daemon)
        marathon_touch(p->marathon, app); // the number of instances is known now
}

static bool has_room(const struct placing *p, size_t room)
{
    return room > 0 && !p->is_refused && !refusal_is_round_full(p->marathon);
}

// Places instances with persistent volumes. One that has to wait for its agent does not block the
// others.
static void place_at_home(struct placing *p, size_t *room)
{
    bool is_full = false, has_waiting = false;
    LIST_FOREACH (&p->app->instances, struct instance, in_app, i) {
        if (i->state != INSTANCE_SCHEDULED || !has_room(p, *room))
            break;
        if (i->reservation == NULL)
            reservation_take_over(i);
        bool has_home = i->reservation != NULL;
        if (!has_home && !inherit_may_reserve(p->app)) {
            has_waiting = true;
            continue;
        }
        bool is_placed = has_home ? launch_at_home(p, i) : !is_full && reserve(p, i);
        is_full = is_full || (!has_home && !is_placed);
        has_waiting = has_waiting || (has_home && !is_placed);
        if (!is_placed)
            continue;
        --*room;
        p->app->offers[WHY_NOT]++;
        p->app->last_used_at = marathon_now_ms(p->marathon);
    }
    if (is_full || has_waiting)
        note_reasons(p, !is_full);
}

static void place_anywhere(struct placing *p, size_t *room)
{
    struct app *app = p->app;
    while (app->scheduled_count > 0 && has_room(p, *room)) {
        // SCHEDULED instances are first in the list.
        struct instance *i = LIST_ENTRY(app->instances.next, struct instance, in_app);
        struct offer *o = placing_choose(p);
        if (o != NULL && app->spec.is_daemon && app->scheduled_count == 1)
            instance_add(p->marathon, app); // the spare, for the next agent
        if (o == NULL || !launch(p, i, o)) {
            note_reasons(p, false);
            break;
        }
        --*room;
        p->app->offers[WHY_NOT]++;
        p->app->last_used_at = marathon_now_ms(p->marathon);
    }
}

static void begin_without_old(struct placing *p, struct app *app)
{
    *p = (struct placing){.marathon = app->marathon, .app = app};
    p->tallies = mem_calloc(app->spec.constraint_count + 1, sizeof(*p->tallies));
    for (size_t i = 0; i < app->spec.constraint_count; i++)
        p->may_allow_again |= app->spec.constraints[i].op == CONSTRAINT_GROUP_BY;
    count_others(p);
}

void placing_begin(struct placing *p, struct app *app)
{
    begin_without_old(p, app);
    p->has_old = neighbours_count_old(app, p->tallies);
}

void placing_end(struct placing *p)
{
    for (size_t i = 0; i < p->app->spec.constraint_count; i++)
        tally_free(&p->tallies[i]);
    mem_free(p->tallies);
}

static void place_waiting(struct placing *p, size_t *room)
{
    if (p->app->spec.volume_count > 0)
        place_at_home(p, room);
    else
        place_anywhere(p, room);
}

// Call when instances found no agent. Looks whether only old instances were in their way.
static size_t place_beside_old(struct app *app, size_t *room)
{
    struct placing p;
    begin_without_old(&p, app);
    if (neighbours_may_share(app))
        place_waiting(&p, room);
    else if (placing_choose(&p) != NULL)
        neighbours_note_crowded(app);
    placing_end(&p);
    return p.looks;
}

static size_t place(struct app *app, size_t *room)
{
    struct placing p;
    size_t before = *room;
    placing_begin(&p, app);
    place_waiting(&p, room);
    placing_end(&p);
    bool is_stuck = p.has_old && *room == before && has_room(&p, *room);
    return p.looks + (is_stuck ? place_beside_old(app, room) : 0);
}

// During a change in steps, some instances get the former definition. Returns how many offers were
// examined.
static size_t place_all(struct app *app, size_t *room)
{
    size_t waiting = app->scheduled_count, fresh = steps_room(app);
    size_t few = fresh < *room ? fresh : *room, left = few;
    size_t looks = place(app, &left);
    *room -= few - left;
    if (fresh >= waiting || *room == 0)
        return looks;
    few = waiting - fresh < *room ? waiting - fresh : *room;
    left = few;
    steps_swap(app);
    looks += place(app, &left);
    steps_swap(app);
    *room -= few - left;
    return looks;
}

// ---- accepting and declining ----

static void accept(struct marathon *m, struct offer *o, Mesos__V1__Filters *filters)
{
    Mesos__V1__Filters none = MESOS__V1__FILTERS__INIT;
    none.has_refuse_seconds = true;
    none.refuse_seconds = 0;
    Mesos__V1__Offer__Operation__Launch launch = MESOS__V1__OFFER__OPERATION__LAUNCH__INIT;
    Mesos__V1__Offer__Operation operation = MESOS__V1__OFFER__OPERATION__INIT;
    Mesos__V1__Scheduler__Call__Accept body = MESOS__V1__SCHEDULER__CALL__ACCEPT__INIT;
    Mesos__V1__Scheduler__Call call = MESOS__V1__SCHEDULER__CALL__INIT;
    launch.task_infos = o->tasks;
    launch.n_task_infos = o->task_count;
    operation.has_type = true;
    operation.type = MESOS__V1__OFFER__OPERATION__TYPE__LAUNCH;
    operation.launch = &launch;
    if (o->task_count > 0)
        add_operation(o, &operation);
    body.offer_ids = &o->offer->id;
    body.n_offer_ids = 1;
    body.operations = o->operations;
    body.n_operations = o->operation_count;
    body.filters = o->is_converted ? &none : filters;
    call.accept = &body;
    marathon_call(m, &call, MESOS__V1__SCHEDULER__CALL__TYPE__ACCEPT);
}

// Launches that a round has already placed on the offer are sent anyway. The master then reports
// them as dropped, and their instances are placed again.
void marathon_rescind(struct marathon *m, const char *offer_id)
{
    struct list *const lists[] = {&m->offers, &m->new_offers, &m->kept_offers};
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        LIST_FOREACH (lists[i], struct offer, link, o) {
            if (strcmp(o->offer->id->value, offer_id) != 0)
                continue;
            if (o->task_count > 0 || o->operation_count > 0)
                accept(m, o, NULL);
            free_offer(o);
        }
    }
}

static void answer(struct marathon *m)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Mesos__V1__Filters filters = MESOS__V1__FILTERS__INIT;
    Mesos__V1__Scheduler__Call__Decline body = MESOS__V1__SCHEDULER__CALL__DECLINE__INIT;
    Mesos__V1__Scheduler__Call call = MESOS__V1__SCHEDULER__CALL__INIT;
    size_t count = 0;
    for (const struct list *at = m->offers.next; at != &m->offers; at = at->next)
        count++;
    filters.has_refuse_seconds = true;
    filters.refuse_seconds = (double)m->options.decline_ns / (double)NS_PER_S;
    body.offer_ids = arena_calloc(arena, count, sizeof(*body.offer_ids));
    body.filters = &filters;
    LIST_FOREACH (&m->offers, struct offer, link, o) {
        if (o->task_count > 0 || o->operation_count > 0) {
            accept(m, o, &filters);
        } else if (o->is_kept) {
            o->is_kept = o->is_claimed = false;
            list_remove(&o->link);
            list_append(&m->kept_offers, &o->link);
        } else {
            body.offer_ids[body.n_offer_ids++] = o->offer->id;
        }
    }
    call.decline = &body;
    if (body.n_offer_ids > 0)
        marathon_call(m, &call, MESOS__V1__SCHEDULER__CALL__TYPE__DECLINE);
    drop(&m->offers);
}

static void move_offers(struct list *from, struct list *to)
{
    LIST_FOREACH (from, struct offer, link, o) {
        list_remove(&o->link);
        list_append(to, &o->link);
    }
}

void marathon_release_offers(struct marathon *m)
{
    move_offers(&m->kept_offers, &m->offers);
}

// One round shows the same offers to all waiting apps. It may take several steps.
void marathon_use_offers(struct marathon *m)
{
    size_t looks = 0;
    if (list_is_empty(&m->offers) && !m->is_placing)
        return;
    if (!m->is_placing) {
        marathon_release_offers(m);
        m->round++;
        m->launch_room = LAUNCHES_MAX;
        m->round_size = 0;
        LIST_FOREACH (&m->offers, struct offer, link, o) {
            Mesos__V1__Offer__Operation *operations[RESERVATION_OPERATIONS];
            size_t count = reservation_sweep(m, o->offer, o->arena, operations);
            for (size_t i = 0; i < count; i++)
                add_operation(o, operations[i]);
            o->is_converted = o->is_converted || count > 0;
        }
    }
    m->is_placing = false;
    LIST_FOREACH (&m->waiting, struct app, waiting, app) {
        if (app->round == m->round || app_is_delayed(app) || m->launch_room == 0)
            continue;
        if (looks >= LOOKS_MAX) {
            m->is_placing = true;
            return;
        }
        app->round = m->round;
        size_t most = inherit_room(app), room = most < m->launch_room ? most : m->launch_room;
        m->launch_room -= room;
        looks += place_all(app, &room);
        m->launch_room = refusal_is_round_full(m) ? 0 : m->launch_room + room;
    }
    runs_place(m);
    answer(m);
    if (m->launch_room == 0)
        m->wants_revival = true; // the remaining instances need new offers
    move_offers(&m->new_offers, &m->offers);
}
