// SPDX-License-Identifier: Apache-2.0

#include "marathon/placement/spread.h"

#include "marathon/agents/nodes.h"
#include "marathon/instances/owner.h"
#include "marathon/placement/quarantine_place.h"
#include "marathon/placement/vacancy.h"

#define WAIT_NS (2 * NS_PER_S)
#define ASK_AGAIN_NS (500 * NS_PER_MS) // for the offers that were declined during a wait
#define PAUSE_NS (10 * NS_PER_S)       // between two waits of an app that stays in the queue

enum { SMALL_CLUSTER = 200 };

// Returns how many instances the node could take, up to `most`.
static size_t count_room(const struct placing *p, const struct node *node, size_t most)
{
    const struct marathon *m = p->marathon;
    const struct spec *spec = &p->version->spec;
    if (!node_takes_tasks(m, node) || quarantine_applies(p, node->id) ||
        node_eligible(&p->applicant, node) != WHY_NOT)
        return 0;
    return vacancy_count(node, spec, most);
}

// ---- placing ----

static bool is_on_offer(const struct node *node, const char *role)
{
    LIST_FOREACH (&node->entry->offers, struct offer, on_node, o)
        if (offer_is_for(o, role))
            return true;
    return false;
}

// Returns how many instances the nodes that are not on offer could take, until each has `level`.
static size_t count_room_elsewhere(struct placing *p, size_t level)
{
    size_t room = 0;
    MAP_FOREACH (nodes_all(p->marathon), entry) {
        size_t count = (size_t)(uintptr_t)map_get(&p->counts, entry->key);
        if (count >= level || is_on_offer(entry->value, p->version->spec.role))
            continue;
        p->looks++;
        room += count_room(p, entry->value, level - count);
        if (room >= p->app->scheduled_count)
            break;
    }
    return room;
}

// Counts the waiting instances that still need a node. An instance with a reservation has its node.
static size_t count_unplaced(const struct placing *p)
{
    size_t count = 0;
    if (p->version->spec.volume_count == 0)
        return p->app->scheduled_count;
    LIST_FOREACH (&p->app->instances, struct instance, in_app, i)
        count += i->state == INSTANCE_SCHEDULED && i->reservation == NULL;
    return count;
}

size_t spread_count_volumes(const struct node_entry *entry)
{
    size_t count = entry->new_volume_count;
    for (size_t at = 0; entry->node != NULL && at < entry->node->volume_count; at++)
        count += entry->node->volumes[at].id != NULL;
    return count;
}

// Returns whether the node has fewer of all apps' volumes than the other, or two instances fewer.
static bool is_emptier(const struct placing *p, const struct node_entry *entry,
                       const struct node_entry *other)
{
    if (p->creates_volumes)
        return spread_count_volumes(entry) < spread_count_volumes(other);
    return entry->app_count + 1 < other->app_count;
}

// Returns whether nodes that are not on offer would be better places.
static bool has_better_nodes(struct placing *p, const struct offer *o)
{
    if (o->here > 0 && p->spread_level != o->here) {
        p->spread_level = o->here;
        p->spread_room = count_room_elsewhere(p, o->here);
    }
    if (o->here > 0)
        return count_unplaced(p) <= p->spread_room;
    MAP_FOREACH (nodes_all(p->marathon), entry) {
        const struct node *node = entry->value;
        p->looks++;
        if (is_emptier(p, node->entry, o->node->entry) && !map_has(&p->counts, node->id) &&
            nodes_has_gpus(p->marathon, node->id) <= o->has_gpus &&
            !is_on_offer(node, p->version->spec.role) && count_room(p, node, 1) > 0)
            return true;
    }
    return false;
}

// A replacement does not wait for the sake of other apps. A large cluster has enough on offer.
static bool may_pile(const struct placing *p, const struct offer *o)
{
    const struct spec *spec = &p->version->spec;
    if (!p->creates_volumes && spec->mount_count > 0)
        return false;
    if (o->here > 0)
        return true;
    return p->class != CLASS_RESTART && !spec->is_daemon && !spec->publishes &&
           nodes_all(p->marathon)->count <= SMALL_CLUSTER &&
           is_emptier(p, &(struct node_entry){0}, o->node->entry);
}

bool spread_refuses(struct placing *p, const struct offer *o)
{
    struct app *app = p->app;
    int64_t now = p->marathon->now.mono;
    if (!app->owner->has_replicas || app->instance_count > PLACING_CROWD || p->agent_id != NULL ||
        !may_pile(p, o))
        return false;
    bool is_new_wait = app->spread_until == 0 || now >= app->spread_until + PAUSE_NS;
    if (!is_new_wait && now >= app->spread_until)
        return false;
    nodes_renew(p->marathon);
    bool may_await_list = p->class != CLASS_RESTART && (o->here > 0 || p->creates_volumes);
    if (!has_better_nodes(p, o) && !(may_await_list && nodes_await_first_list(p->marathon)))
        return false;
    if (is_new_wait)
        app->spread_until = now + WAIT_NS;
    app_wake(app, now + ASK_AGAIN_NS);
    p->has_refused = true;
    return true;
}

// ---- piles ----

// Counts the running instances of each host into `hosts`.
static struct pile find_fullest_host(const struct app *app, struct map *hosts)
{
    struct pile pile = {0};
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i) {
        if (i->state != INSTANCE_RUNNING || i->is_stopping || i->host == NULL)
            continue;
        size_t count = (size_t)(uintptr_t)map_get(hosts, i->host) + 1;
        map_put(hosts, i->host, (void *)(uintptr_t)count);
        pile.total++;
        if (count > pile.count) {
            pile.count = count;
            pile.host = instance_node_name(i);
        }
    }
    return pile;
}

static const char *find_free_host(struct app *app, const struct map *hosts)
{
    const char *found = NULL;
    struct placing p;
    nodes_renew(app->marathon);
    if (!nodes_are_known(app->marathon))
        return NULL;
    placing_begin(&p, app, &app->current);
    MAP_FOREACH (nodes_all(app->marathon), entry) {
        const struct node *node = entry->value;
        if (!map_has(hosts, node->host) && count_room(&p, node, 1) > 0) {
            found = node->name;
            break;
        }
    }
    placing_end(&p);
    return found;
}

bool spread_find_pile(struct app *app, struct pile *ret_pile)
{
    const struct spec *spec = &app->current.spec;
    if (app->instance_count < 2 || spec->volume_count + spec->mount_count > 0 || spec->is_daemon ||
        spec->sticky_ns > 0)
        return false;
    struct map hosts = MAP_INIT;
    struct pile pile = find_fullest_host(app, &hosts);
    bool is_pile = pile.count > 1 && 3 * pile.count > 2 * pile.total;
    if (is_pile) {
        pile.free_host = find_free_host(app, &hosts);
        *ret_pile = pile;
    }
    map_free(&hosts);
    return is_pile;
}
