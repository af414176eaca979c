// SPDX-License-Identifier: Apache-2.0
//
// Decides which offers fit an instance: by role, constraints, resources and ports. It takes
// nothing.

#include "marathon/agents/closing.h"
#include "marathon/agents/nodes.h"
#include "marathon/instances/lingering.h"
#include "marathon/instances/owner.h"
#include "marathon/placement/offer_parts.h"
#include "marathon/placement/pack.h"
#include "marathon/placement/placing.h"
#include "marathon/placement/published.h"
#include "marathon/placement/quarantine_place.h"
#include "marathon/placement/spread.h"
#include "marathon/volumes/reservation_parts.h"
#include "marathon/volumes/volume.h"
#include "model/gpu_share.h"
#include "model/value.h"

enum { CHOICES_MAX = 64 }; // offers among which an app chooses, if one of them fits

// ---- does it fit ----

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
    if (!offer_is_for(o, spec->role))
        return WHY_ROLE;
    if (!p->app->owner->is_planned && nodes_keep_from_apps(p->marathon, o->node->id))
        return WHY_SCARCE;
    if (spec->is_daemon && o->here > 0)
        return WHY_CONSTRAINT;
    enum why why = node_eligible(&p->applicant, o->node);
    if (why != WHY_NOT)
        return why;
    double lacking_disk = volumes_lacking_disk(p->marathon, spec);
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

void placing_meet(const struct placing *p, struct offer *o)
{
    if (o->placing == p->serial)
        return;
    o->placing = p->serial;
    o->here = p->counts.count > 0 ? (size_t)(uintptr_t)map_get(&p->counts, o->node->id) : 0;
    o->is_seen = false;
}

// Returns why the offer does not fit. A refusal is cached: while one app is placed, an offer gains
// no resources, and only GROUP_BY can change its verdict.
enum why placing_look(struct placing *p, struct offer *o)
{
    placing_meet(p, o);
    bool is_known =
        o->is_seen && o->why != WHY_NOT && (o->why != WHY_CONSTRAINT || !p->may_allow_again);
    if (!is_known) {
        o->why = find_reason(p, o);
        if (o->why == WHY_NOT && !node_available(p->app, p->class, o->node->entry, &p->size)) {
            o->why = WHY_CPUS;
            if (!p->app->owner->is_planned) // the queue asks again for its jobs
                app_wake(p->app, p->marathon->now.mono + HOLD_ASK_AGAIN_NS);
        }
        o->is_seen = true;
        p->looks++;
    }
    return o->why;
}

bool placing_may_take(const struct placing *p, struct offer *o)
{
    if (p->agent_id != NULL && strcmp(o->offer->agent_id->value, p->agent_id) != 0)
        return false;
    return !o->is_claimed && (!p->app->owner->is_planned || pack_may_fit(p, o));
}

// An app prefers the node with the fewest of its own instances, and then of all apps'. New volumes
// go where the fewest volumes are, since their node's loss takes their apps down.
int placing_compare(const struct placing *p, struct offer *a, struct offer *b)
{
    if (p->app->owner->is_planned)
        return packer_compare(offers_packer(p->marathon), &a->bin, &b->bin);
    placing_meet(p, a);
    placing_meet(p, b);
    if (a->here != b->here)
        return a->here < b->here ? -1 : 1;
    if (a->has_gpus != b->has_gpus)
        return a->has_gpus ? 1 : -1;
    if (p->creates_volumes &&
        spread_count_volumes(a->node->entry) != spread_count_volumes(b->node->entry))
        return spread_count_volumes(a->node->entry) < spread_count_volumes(b->node->entry) ? -1 : 1;
    size_t x = a->node->entry->app_count, y = b->node->entry->app_count;
    return (x > y) - (x < y);
}

// Stops after CHOICES_MAX offers if one fits. The next choice then begins with the following offer.
static struct offer *choose_for_app(struct placing *p)
{
    struct list *offers = offers_of_round(p->marathon);
    struct offer *best = NULL;
    size_t count = 0;
    LIST_FOREACH (offers, struct offer, link, o) {
        if (count++ >= CHOICES_MAX && best != NULL &&
            (!best->has_gpus || !offers_have_plain(p->marathon))) {
            list_remove(offers);
            list_append(&o->link, offers);
            break;
        }
        if (placing_may_take(p, o) && (best == NULL || placing_compare(p, o, best) < 0) &&
            placing_look(p, o) == WHY_NOT)
            best = o;
    }
    return best;
}

struct offer *placing_choose(struct placing *p)
{
    struct offer *best = NULL;
    if (quarantine_has_doubts(p))
        return quarantine_choose(p);
    if (!p->app->owner->is_planned)
        return choose_for_app(p);
    if (p->filling != NULL && placing_may_take(p, p->filling) &&
        placing_look(p, p->filling) == WHY_NOT)
        return p->filling;
    LIST_FOREACH (offers_of_round(p->marathon), struct offer, link, o)
        if (placing_may_take(p, o) && (best == NULL || placing_compare(p, o, best) < 0) &&
            placing_look(p, o) == WHY_NOT)
            best = o;
    // Without GPUs only best fit counts, and a launch makes the fullest node fuller.
    if (best != NULL && !best->has_gpus)
        p->filling = best;
    return best;
}

// ---- counting ----

// Returns an offer of the agent in this round, or NULL.
static struct offer *find_offer(const struct placing *p, const char *agent_id)
{
    struct node_entry *entry = node_table_find(p->marathon, agent_id);
    bool has_one = entry != NULL && !list_is_empty(&entry->offers);
    return has_one ? LIST_ENTRY(entry->offers.previous, struct offer, on_node) : NULL;
}

// Returns the node's present value, since its labels may have changed after `stored` was noted.
static const char *find_present_value(const struct placing *p, const char *agent_id,
                                      const char *field, const char *stored)
{
    if (field[0] == '@')
        return stored;
    const struct offer *o = find_offer(p, agent_id);
    const struct node *node = nodes_find(p->marathon, agent_id);
    if (o != NULL)
        return node_value_of(o->node, field);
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
static void count_returned(struct placing *p, const char *agent_id)
{
    const struct offer *o = find_offer(p, agent_id);
    if (o == NULL)
        return;
    count_on_agent(p, agent_id);
    for (size_t at = 0; at < p->version->spec.constraint_count; at++) {
        const struct constraint *c = &p->version->spec.constraints[at];
        const char *value = node_value_of(o->node, c->field);
        if (value != NULL && (c->op == CONSTRAINT_UNIQUE || c->op == CONSTRAINT_MAX_PER))
            tally_add(&p->tallies[at], value);
    }
}

// Counts the app's other instances, by agent and by the values of its constraints.
static void count_others(struct placing *p)
{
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
            count_returned(p, i->agent_id);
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
            const char *value =
                find_present_value(p, agent, p->version->spec.constraints[at].field, values[at]);
            if (value != NULL)
                tally_add(&p->tallies[at], value);
        }
    }
    const struct map *lingering = map_get(lingering_all(p->marathon), p->app->id);
    if (lingering != NULL)
        MAP_FOREACH (lingering, task)
            count_returned(p, task->value);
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
    p->serial = offers_count_placing(p->marathon);
    p->creates_volumes =
        version->spec.volume_count > 0 || volumes_lacking_disk(p->marathon, &version->spec) > 0;
    p->class = hold_class_of(app);
    p->applicant = (struct applicant){.marathon = p->marathon,
                                      .spec = &version->spec,
                                      .version = version,
                                      .tallies = p->tallies,
                                      .is_job = app->owner->is_planned};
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
    placing_meet(p, o);
    o->here++;
    o->is_measured = false;
    for (size_t at = 0; at < p->version->spec.constraint_count; at++) {
        const char *value = node_value_of(o->node, p->version->spec.constraints[at].field);
        if (value != NULL)
            tally_add(&p->tallies[at], value);
    }
}
