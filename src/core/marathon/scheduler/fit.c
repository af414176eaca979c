// SPDX-License-Identifier: Apache-2.0
//
// Decides which offers fit an instance: by role, constraints, resources and ports. It takes
// nothing.

#include "marathon/agents/closing.h"
#include "marathon/agents/nodes.h"
#include "marathon/agents/partitions.h"
#include "marathon/instances/lingering.h"
#include "marathon/instances/owner.h"
#include "marathon/scheduler/blame_place.h"
#include "marathon/scheduler/claims.h"
#include "marathon/scheduler/offer_parts.h"
#include "marathon/scheduler/pack.h"
#include "marathon/scheduler/placing.h"
#include "marathon/scheduler/published.h"
#include "marathon/volumes/reservation_parts.h"
#include "marathon/volumes/volume.h"
#include "model/attributes.h"
#include "model/bridge.h"
#include "model/broken_parts.h"
#include "model/gpu_share.h"
#include "model/id_range.h"
#include "model/overlay.h"
#include "model/value.h"

// ---- constraints ----

static const char *find_zone(const Mesos__V1__Offer *offer, bool wants_region)
{
    const Mesos__V1__DomainInfo *domain = offer->domain;
    if (domain == NULL || domain->fault_domain == NULL)
        return NULL;
    return wants_region ? domain->fault_domain->region->name : domain->fault_domain->zone->name;
}

const char *offer_value_of(const struct offer *o, const char *field)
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

// ---- does it fit ----

bool offer_lacks_oci(const struct offer *o, const struct spec *spec)
{
    return (spec->parts & AGENT_PART_OCI) != 0 && offer_value_of(o, OCI_ATTRIBUTE) == NULL;
}

bool offer_lacks_bridge(const struct offer *o, const struct spec *spec)
{
    if ((spec->parts & AGENT_PART_OVERLAY) != 0) // it implies the bridge
        return offer_value_of(o, OVERLAY_ATTRIBUTE) == NULL;
    return (spec->parts & AGENT_PART_BRIDGE) != 0 && offer_value_of(o, BRIDGE_ATTRIBUTE) == NULL;
}

bool offer_lacks_part(const struct offer *o, const struct spec *spec)
{
    if (offer_lacks_oci(o, spec) || offer_lacks_bridge(o, spec))
        return true;
    if ((spec->parts & AGENT_PART_GPU_SHARES) != 0 &&
        offer_value_of(o, GPU_SHARES_ATTRIBUTE) == NULL)
        return true;
    return spec->parts != 0 &&
           (broken_parts_read(offer_value_of(o, BROKEN_PARTS_ATTRIBUTE)) & spec->parts) != 0;
}

static bool is_allowed(const struct placing *p, const struct offer *o)
{
    const struct spec *spec = &p->version->spec;
    if (offer_lacks_part(o, spec))
        return false;
    if (!nodes_allow_region(p->marathon, spec, find_zone(o->offer, true)))
        return false;
    if (partitions_matter(p->marathon, spec)) {
        const struct partition_node node = {node_name_of_offer(o->offer), o->offer->hostname,
                                            offer_value_of(o, PARTITION_LABEL)};
        if (!partitions_allow(p->marathon, spec, &node))
            return false;
    }
    if (spec->constraint_count == 0)
        return true;
    const struct node_names names = node_names_of_offer(o->offer);
    for (size_t i = 0; i < spec->constraint_count; i++)
        if (!nodes_allow(p->marathon, &spec->constraints[i], &p->tallies[i], &names,
                         offer_value_of(o, spec->constraints[i].field), spec->instances))
            return false;
    return true;
}

struct resources *offer_usable(const struct spec *spec, const struct offer *o)
{
    return spec->takes_unreserved && spec->takes_reserved ? resources_copy(o->left)
           : spec->takes_unreserved                       ? resources_unreserved(o->left)
                                                          : resources_reserved(o->left, NULL);
}

bool port_range_is_usable(const struct spec *spec, const struct port_range *range)
{
    return range->is_reserved ? spec->takes_reserved : spec->takes_unreserved;
}

bool placing_finds_port(const struct placing *p, const struct offer *o, int32_t port)
{
    const struct spec *spec = &p->version->spec;
    for (size_t i = 0; i < o->range_count; i++)
        if (port_range_is_usable(spec, &o->ranges[i]) && o->ranges[i].begin <= port &&
            port <= o->ranges[i].end)
            return true;
    return published_is_offered(p, o, port);
}

static bool has_ports(const struct placing *p, const struct offer *o)
{
    const struct spec *spec = &p->version->spec;
    size_t wanted = 0, there = 0;
    for (size_t i = 0; i < spec->port_count; i++) {
        int32_t port = spec->ports[i].host_port;
        wanted += port == 0 || (port > 0 && !published_is_offered(p, o, port));
        if (port > 0 && !placing_finds_port(p, o, port))
            return false;
    }
    for (size_t i = 0; i < o->range_count; i++)
        if (port_range_is_usable(spec, &o->ranges[i]))
            there += (size_t)(o->ranges[i].end - o->ranges[i].begin) + 1;
    return there >= wanted;
}

static bool has_gpus(const struct placing *p, const struct offer *o, int64_t offered)
{
    int64_t wanted = scalar_from_double(p->version->spec.gpus);
    if (!gpu_is_share(wanted))
        return offered >= wanted;
    return (offered >= GPU_WHOLE && pack_may_add_gpu(p)) || pack_choose_gpu(p, o) != 0;
}

static enum why find_reason(const struct placing *p, const struct offer *o)
{
    const struct spec *spec = &p->version->spec;
    const Mesos__V1__Resource__AllocationInfo *allocation = o->offer->allocation_info;
    if (allocation != NULL && allocation->role != NULL && strcmp(allocation->role, spec->role) != 0)
        return WHY_ROLE;
    if (!p->app->owner->is_planned && nodes_keep_from_apps(p->marathon, o->offer->agent_id->value))
        return WHY_SCARCE;
    if ((spec->is_daemon && o->here > 0) || !is_allowed(p, o))
        return WHY_CONSTRAINT;
    if (!volumes_allow_agent(p->marathon, spec, o->offer->agent_id->value))
        return WHY_RESERVATION;
    // As with an app's own volumes, a maintenance window does not keep a task from its data.
    double lacking_disk = volumes_lacking_disk(p->marathon, spec);
    if (lacking_disk > 0 && !volumes_may_create(p->marathon, p->version, o->offer->agent_id->value))
        return WHY_DISK;
    bool is_at_home = spec->mount_count > 0 && lacking_disk == 0 && !p->app->owner->is_planned;
    if (!spec->is_daemon && !is_at_home && closing_forbids(p->marathon, o->offer))
        return WHY_MAINTENANCE;
    AUTO_RESOURCES struct resources *pool =
        spec->takes_unreserved && spec->takes_reserved ? NULL : offer_usable(spec, o);
    const struct resources *all = pool != NULL ? pool : o->left;
    Mesos__V1__Resource **disks;
    if (resources_is_empty(all))
        return WHY_ROLE;
    if (resources_scalar_of(all, "cpus", false) < scalar_from_double(spec->cpus))
        return WHY_CPUS;
    if (resources_scalar_of(all, "mem", false) < scalar_from_double(spec->mem))
        return WHY_MEMORY;
    if (resources_scalar_of(all, "disk", false) <
            scalar_from_double(spec->disk + spec->volume_disk + lacking_disk) ||
        (spec->volume_count > 0 && !reservation_find_disks(spec, o->offer, o->arena, &disks)))
        return WHY_DISK;
    if (!has_gpus(p, o, resources_scalar_of(all, "gpus", false)))
        return WHY_GPUS;
    return has_ports(p, o) ? WHY_NOT : WHY_PORTS;
}

// Returns why the offer does not fit. A refusal is cached: while one app is placed, an offer gains
// no resources, and only GROUP_BY can change its verdict.
enum why placing_look(struct placing *p, struct offer *o)
{
    bool is_known =
        o->is_seen && o->why != WHY_NOT && (o->why != WHY_CONSTRAINT || !p->may_allow_again);
    if (!is_known) {
        o->why = find_reason(p, o);
        if (o->why == WHY_NOT && claims_forbid(p, o))
            o->why = WHY_CPUS;
        o->is_seen = true;
        p->looks++;
    }
    return o->why;
}

bool placing_may_take(const struct placing *p, struct offer *o)
{
    return !o->is_claimed && (!p->app->owner->is_planned || pack_may_fit(p, o));
}

int placing_compare(const struct placing *p, struct offer *a, struct offer *b)
{
    if (p->app->owner->is_planned)
        return packer_compare(offers_packer(p->marathon), &a->bin, &b->bin);
    return (a->here > b->here) - (a->here < b->here);
}

struct offer *placing_choose(struct placing *p)
{
    struct offer *best = NULL;
    if (blame_has_doubts(p))
        return blame_choose(p);
    if (p->filling != NULL && placing_may_take(p, p->filling) &&
        placing_look(p, p->filling) == WHY_NOT)
        return p->filling;
    LIST_FOREACH (offers_of_round(p->marathon), struct offer, link, o)
        if (placing_may_take(p, o) && (best == NULL || placing_compare(p, o, best) < 0) &&
            placing_look(p, o) == WHY_NOT)
            best = o;
    // Without GPUs only best fit counts, and a launch makes the fullest node fuller.
    if (p->app->owner->is_planned && best != NULL && !best->has_gpus)
        p->filling = best;
    return best;
}

// ---- counting ----

// Returns the agent's offer, or NULL. `offers` gets those of this round, by agent, at its first
// use.
static struct offer *find_offer(const struct placing *p, struct map *offers, const char *agent_id)
{
    if (offers->count == 0)
        LIST_FOREACH (offers_of_round(p->marathon), struct offer, link, each)
            map_put(offers, each->offer->agent_id->value, each);
    return map_get(offers, agent_id);
}

// A node's labels may have changed since the instance started there, with the value `stored`.
static const char *find_present_value(const struct placing *p, struct map *offers,
                                      const char *agent_id, const char *field, const char *stored)
{
    if (field[0] == '@')
        return stored;
    const struct offer *o = find_offer(p, offers, agent_id);
    const struct node *node = nodes_find(p->marathon, agent_id);
    if (o != NULL)
        return offer_value_of(o, field);
    bool is_current = node != NULL && node->state == NODE_ACTIVE && nodes_are_current(p->marathon);
    return is_current ? node_value_of(node, field) : stored;
}

static void count_on_agent(struct placing *p, const char *agent_id)
{
    size_t count = (size_t)(uintptr_t)map_get(&p->counts, agent_id);
    map_put(&p->counts, agent_id, (void *)(uintptr_t)(count + 1));
}

// Counts a task that was replaced or given up while its agent was away, if that agent is on offer
// again. The offer may come before the task's status, and long before its end.
static void count_returned(struct placing *p, struct map *offers, const char *agent_id)
{
    const struct offer *o = find_offer(p, offers, agent_id);
    if (o == NULL)
        return;
    count_on_agent(p, agent_id);
    for (size_t at = 0; at < p->version->spec.constraint_count; at++) {
        const struct constraint *c = &p->version->spec.constraints[at];
        const char *value = offer_value_of(o, c->field);
        if (value != NULL && (c->op == CONSTRAINT_UNIQUE || c->op == CONSTRAINT_MAX_PER))
            tally_add(&p->tallies[at], value);
    }
}

// Counts the app's other instances, by agent and by the values of its constraints.
static void count_others(struct placing *p)
{
    struct map offers = MAP_INIT;
    LIST_FOREACH (offers_of_round(p->marathon), struct offer, link, o) {
        o->here = 0;
        o->is_seen = false;
    }
    if (p->app->owner->is_planned && p->version->spec.constraint_count == 0)
        return; // runs are not spread
    bool is_daemon = p->version->spec.is_daemon;
    if (p->app->instance_count > PLACING_CROWD && p->version->spec.constraint_count == 0 &&
        !is_daemon)
        return; // offers come in random order, which spreads instances well enough
    LIST_FOREACH (&p->app->instances, struct instance, in_app, i) {
        const struct reservation *kept = i->state == INSTANCE_SCHEDULED ? i->reservation : NULL;
        bool is_old = instance_differs(i, p->version) || i->is_stopping;
        if (i->state >= INSTANCE_UNREACHABLE) {
            count_returned(p, &offers, i->agent_id);
            continue;
        }
        if ((i->state == INSTANCE_SCHEDULED && kept == NULL) || (is_old && !is_daemon))
            continue;
        const char *agent = kept != NULL ? kept->agent_id : i->agent_id;
        char *const *values = kept != NULL ? kept->values : i->values;
        size_t value_count = kept != NULL ? kept->value_count : i->value_count;
        count_on_agent(p, agent);
        if (is_old)
            continue;
        // GROUP_BY spreads the instances that will be there when a closed agent is empty.
        bool is_leaving = p->may_allow_again && p->version->spec.volume_count == 0 &&
                          closing_since(p->marathon, agent) != 0;
        for (size_t at = 0; at < value_count && at < p->version->spec.constraint_count; at++) {
            if (is_leaving && p->version->spec.constraints[at].op == CONSTRAINT_GROUP_BY)
                continue;
            const char *value = find_present_value(
                p, &offers, agent, p->version->spec.constraints[at].field, values[at]);
            if (value != NULL)
                tally_add(&p->tallies[at], value);
        }
    }
    const struct map *lingering = map_get(lingering_all(p->marathon), p->app->id);
    if (lingering != NULL)
        MAP_FOREACH (lingering, task)
            count_returned(p, &offers, task->value);
    map_free(&offers);
    LIST_FOREACH (offers_of_round(p->marathon), struct offer, link, offer)
        offer->here = (size_t)(uintptr_t)map_get(&p->counts, offer->offer->agent_id->value);
}

void placing_begin(struct placing *p, struct app *app, const struct version *version)
{
    *p = (struct placing){.marathon = app->marathon, .app = app, .version = version};
    p->size = amounts_of_spec(&version->spec);
    if (app->owner->is_planned)
        packer_begin_task(offers_packer(p->marathon), &p->size);
    p->tallies = mem_calloc(p->version->spec.constraint_count + 1, sizeof(*p->tallies));
    for (size_t i = 0; i < p->version->spec.constraint_count; i++)
        p->may_allow_again |= p->version->spec.constraints[i].op == CONSTRAINT_GROUP_BY;
    count_others(p);
}

void placing_end(struct placing *p)
{
    for (size_t i = 0; i < p->version->spec.constraint_count; i++)
        tally_free(&p->tallies[i]);
    mem_free(p->tallies);
    map_free(&p->counts);
}

void placing_count(struct placing *p, struct offer *o)
{
    o->here++;
    o->is_measured = false;
    for (size_t at = 0; at < p->version->spec.constraint_count; at++) {
        const char *value = offer_value_of(o, p->version->spec.constraints[at].field);
        if (value != NULL)
            tally_add(&p->tallies[at], value);
    }
}
