// SPDX-License-Identifier: Apache-2.0
//
// Offers. The allocator creates them during a round; afterwards each framework gets its offers in
// one event. An offer is accepted, declined, rescinded or expires exactly once, which frees its
// record.

#include <string.h>

#include "master/gpu_shares.h"
#include "master/internal.h"
#include "master/member_limits.h"
#include "model/bridge.h"
#include "model/broken_parts.h"
#include "model/gpu_share.h"
#include "model/id_range.h"
#include "model/lease.h"
#include "model/overlay.h"

// Mesos' maximum for refuse_seconds, and its default for a missing or invalid value.
#define REFUSE_SECONDS_MAX (365.0 * 24 * 60 * 60)
#define REFUSE_SECONDS_DEFAULT 5.0

int64_t master_filters_refuse_ns(const Mesos__V1__Filters *filters)
{
    double seconds = REFUSE_SECONDS_DEFAULT;
    if (filters != NULL && filters->has_refuse_seconds)
        seconds = filters->refuse_seconds;
    if (!(seconds >= 0)) // negative, or not a number
        seconds = REFUSE_SECONDS_DEFAULT;
    if (seconds > REFUSE_SECONDS_MAX)
        seconds = REFUSE_SECONDS_MAX;
    return (int64_t)(seconds * (double)NS_PER_S);
}

// How long a member's framework may hold an offer, and how long it then does without.
#define MEMBER_OFFER_NS (30 * NS_PER_S)

static void rescind(struct offer *o, int64_t refuse_ns);

// Without the filter, a member's framework would get the same offer again: its share is the lowest.
static void expire(struct timer *timer, struct instant)
{
    struct offer *o = CONTAINER_OF(timer, struct offer, timeout);
    rescind(o, master_member_user(o->master, o->framework->info) != NULL ? MEMBER_OFFER_NS : -1);
}

// 0: the framework may hold its offers for ever.
static int64_t find_timeout_ns(const struct framework *f)
{
    int64_t timeout_ns = f->master->options.offer_timeout_ns;
    if (master_member_user(f->master, f->info) == NULL)
        return timeout_ns;
    return timeout_ns > 0 && timeout_ns < MEMBER_OFFER_NS ? timeout_ns : MEMBER_OFFER_NS;
}

void master_offer_arrived(void *ctx, const char *framework_id, const char *role,
                          const char *agent_id, const struct resources *offered)
{
    struct master *m = ctx;
    CHECK(m->magic == MASTER_MAGIC && m->offering);
    struct framework *f = master_framework(m, framework_id);
    struct agent *a = master_agent(m, agent_id);
    // The allocator learns of each change at once, so both are still active.
    CHECK(f != NULL && f->active && f->subscriber != NULL);
    CHECK(a != NULL && a->active);
    struct offer *o = mem_zalloc(sizeof(*o));
    o->master = m;
    o->framework = f;
    o->agent = a;
    o->role = mem_strdup(role);
    o->resources = resources_copy(offered);
    o->timeout.run = expire;
    o->made = time_listened(m->now);
    o->seen = m->snapshot;
    master_before_agent(a);
    master_before_framework(f);
    text_format(o->id, sizeof(o->id), "%s-O%zu", m->id, (size_t)m->next_offer++);
    list_append(&f->offers, &o->by_framework);
    list_append(&a->offers, &o->by_agent);
    list_append(&f->unsent, &o->unsent);
    if (list_is_empty(&f->sending))
        list_append(&m->sending, &f->sending);
    resources_add(a->offered, o->resources);
    allocator_note_open_offer(m->allocator, o->resources, 1);
    f->offered_others += resources_add_scalars(f->offered, o->resources);
    map_add_borrowed(&m->offers, o->id, o);
    int64_t timeout_ns = find_timeout_ns(f);
    if (timeout_ns > 0)
        timer_set_timeout(&m->timers, &o->timeout, m->now, timeout_ns);
}

void master_offer_remove(struct offer *o)
{
    struct master *m = o->master;
    master_before_change(m, RECORD_OFFER, o, &o->seen);
    master_before_agent(o->agent);
    master_before_framework(o->framework);
    timer_cancel(&m->timers, &o->timeout);
    o->framework->had_offer = time_listened(m->now);
    list_remove(&o->by_framework);
    list_remove(&o->by_agent);
    list_remove(&o->unsent);
    resources_subtract(o->agent->offered, o->resources);
    allocator_note_open_offer(m->allocator, o->resources, -1);
    o->framework->offered_others -= resources_subtract_scalars(o->framework->offered, o->resources);
    map_remove(&m->offers, o->id);
    resources_free(o->resources);
    mem_free(o->role);
    mem_free(o);
}

void master_offer_discard(struct offer *o, int64_t refuse_ns)
{
    struct master *m = o->master;
    allocator_recover(m->allocator, o->framework->id, o->agent->id, o->resources, refuse_ns,
                      m->now);
    master_offer_remove(o);
}

static void rescind(struct offer *o, int64_t refuse_ns)
{
    struct framework *f = o->framework;
    struct arena *arena = o->master->scratch;
    Mesos__V1__Scheduler__Event *event = master_make_event(arena, EVENT(RESCIND));
    event->rescind =
        WIRE_NEW(arena, Mesos__V1__Scheduler__Event__Rescind, mesos__v1__scheduler__event__rescind);
    event->rescind->offer_id = master_make_offer_id(arena, o->id);
    f->offers_rescinded++;
    master_framework_send(f, event);
    master_offer_discard(o, refuse_ns);
}

void master_offer_rescind(struct offer *o)
{
    rescind(o, -1);
}

// Turns the agent's pid, "slave(1)@ip:port", into a URL. Returns NULL if it has another form.
Mesos__V1__URL *master_agent_url(struct arena *arena, const struct agent *a)
{
    const char *at = strchr(a->pid, '@');
    const char *colon = at != NULL ? strrchr(at, ':') : NULL;
    int64_t port;
    if (colon == NULL || text_parse_i64(colon + 1, &port, NULL) < 0 || port < 0 || port > 65535)
        return NULL;
    Mesos__V1__URL *url = WIRE_NEW(arena, Mesos__V1__URL, mesos__v1__url);
    url->scheme = arena_strdup(arena, "http");
    url->address = WIRE_NEW(arena, Mesos__V1__Address, mesos__v1__address);
    url->address->hostname = a->info->hostname;
    url->address->ip = arena_strndup(arena, at + 1, (size_t)(colon - at - 1));
    url->address->port = (int32_t)port;
    url->path = arena_printf(arena, "/%s", arena_strndup(arena, a->pid, (size_t)(at - a->pid)));
    return url;
}

// Lists the framework's executors on the agent.
static void put_executor_ids(struct arena *arena, const struct offer *o, Mesos__V1__Offer *offer)
{
    size_t count = 0;
    LIST_FOREACH (&o->agent->executors, struct executor, by_agent, e)
        count += e->framework == o->framework;
    if (count == 0)
        return;
    offer->executor_ids = arena_calloc(arena, count, sizeof(*offer->executor_ids));
    LIST_FOREACH (&o->agent->executors, struct executor, by_agent, e) {
        if (e->framework == o->framework)
            offer->executor_ids[offer->n_executor_ids++] = master_make_executor_id(arena, e->id);
    }
}

// The attribute comes first, so that no attribute of the operator's can hide it.
static void put_attribute(struct arena *arena, const char *name, const char *text,
                          Mesos__V1__Offer *offer)
{
    Mesos__V1__Attribute *added = WIRE_NEW(arena, Mesos__V1__Attribute, mesos__v1__attribute);
    added->name = arena_strdup(arena, name);
    added->type = MESOS__V1__VALUE__TYPE__TEXT;
    added->text = WIRE_NEW(arena, Mesos__V1__Value__Text, mesos__v1__value__text);
    added->text->value = arena_strdup(arena, text);
    Mesos__V1__Attribute **all = arena_calloc(arena, offer->n_attributes + 1, sizeof(*all));
    all[0] = added;
    for (size_t i = 0; i < offer->n_attributes; i++)
        all[i + 1] = offer->attributes[i];
    offer->attributes = all;
    offer->n_attributes++;
}

// A single master is often down, and its jobs must not pause for that.
static bool offers_leases(const struct framework *f, const struct agent *a)
{
    const struct master *m = f->master;
    if (a->channel == NULL || a->channel->lease_from_ns == 0 || !framework_is_service(f->info))
        return false;
    if (m->options.agent_ping_timeout_ns > LEASE_MAX_S * NS_PER_S / LEASE_PINGS_MIN)
        return false;
    return m->ops->has_standbys != NULL && m->ops->has_standbys(m->ctx);
}

Mesos__V1__Offer *master_offer_message(const struct offer *o, struct arena *arena)
{
    const struct framework *f = o->framework;
    const struct agent *a = o->agent;
    bool multi_role = FRAMEWORK_HAS(f->capabilities, MULTI_ROLE);
    bool refined = FRAMEWORK_HAS(f->capabilities, RESERVATION_REFINEMENT);
    Mesos__V1__Offer *offer = WIRE_NEW(arena, Mesos__V1__Offer, mesos__v1__offer);
    offer->id = master_make_offer_id(arena, o->id);
    offer->framework_id = master_make_framework_id(arena, f->id);
    offer->agent_id = master_make_agent_id(arena, a->id);
    offer->hostname = a->info->hostname;
    offer->url = master_agent_url(arena, a);
    offer->domain = a->info->domain;
    const struct machine *machine = master_agent_machine(a);
    if (machine != NULL)
        offer->unavailability = machine->unavailability;
    offer->n_resources =
        resources_to_proto(o->resources, arena, refined ? RESOURCES_NEW_FORM : RESOURCES_OLD_FORM,
                           multi_role, &offer->resources);
    offer->n_attributes = a->info->n_attributes;
    offer->attributes = a->info->attributes;
    if (a->runs_oci)
        put_attribute(arena, OCI_ATTRIBUTE, "true", offer);
    if (a->runs_oci && a->has_bridge)
        put_attribute(arena, BRIDGE_ATTRIBUTE, "true", offer);
    if (a->has_overlay)
        put_attribute(arena, OVERLAY_ATTRIBUTE, "true", offer);
    if (a->shares_gpus)
        put_attribute(arena, GPU_SHARES_ATTRIBUTE,
                      master_gpu_fails_in_use(a, arena) ? GPU_SHARES_CLOSED : "true", offer);
    if (offers_leases(f, a))
        put_attribute(arena, LEASE_ATTRIBUTE, "true", offer);
    if (a->broken_parts != 0)
        put_attribute(arena, BROKEN_PARTS_ATTRIBUTE, broken_parts_text(arena, a->broken_parts),
                      offer);
    put_executor_ids(arena, o, offer);
    if (multi_role) {
        offer->allocation_info = WIRE_NEW(arena, Mesos__V1__Resource__AllocationInfo,
                                          mesos__v1__resource__allocation_info);
        offer->allocation_info->role = arena_strdup(arena, o->role);
    }
    return offer;
}

static void send_framework_offers(struct framework *f)
{
    struct master *m = f->master;
    arena_reset(m->scratch);
    size_t count = 0;
    LIST_FOREACH (&f->unsent, struct offer, unsent, o) {
        (void)o;
        count++;
    }
    Mesos__V1__Scheduler__Event *event = master_make_event(m->scratch, EVENT(OFFERS));
    Mesos__V1__Scheduler__Event__Offers *offers = WIRE_NEW(
        m->scratch, Mesos__V1__Scheduler__Event__Offers, mesos__v1__scheduler__event__offers);
    offers->offers = arena_calloc(m->scratch, count, sizeof(*offers->offers));
    LIST_FOREACH (&f->unsent, struct offer, unsent, o) {
        offers->offers[offers->n_offers++] = master_offer_message(o, m->scratch);
        list_remove(&o->unsent);
    }
    event->offers = offers;
    f->offers_sent += count;
    log_debug("Sending %zu offers to framework %s (%s)", count, f->id, f->info->name);
    master_framework_send(f, event);
}

void master_offers_send(struct master *m)
{
    while (!list_is_empty(&m->sending)) {
        struct framework *f = LIST_ENTRY(m->sending.next, struct framework, sending);
        list_remove(&f->sending);
        master_drop_closed_offers(f);
        if (!list_is_empty(&f->unsent))
            send_framework_offers(f);
    }
}
