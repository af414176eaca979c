// SPDX-License-Identifier: Apache-2.0

#include "container/overlay/members.h"

#include <errno.h>
#include <netinet/in.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/container.h"
#include "container/overlay/callers.h"
#include "container/parts.h"
#include "env/program.h"
#include "model/overlay.h"
#include "wire/shape.h"
#include "wire/wire.h"

#define GATHER_NS (10 * NS_PER_MS) // changes within this time share one announcement and one update
#define RETRY_NS NS_PER_S
#define CALLERS_AGAIN_NS (30 * NS_PER_MS)
#define OWN_NODE ""
#define UPDATES_PART "updates of private networks"

enum { PROGRAMS_MAX = 4, ADDRESS_TRIES_MAX = 200 };

struct member {
    struct container *container;
    struct arena *arena; // owns `endpoint`
    Meseta__Overlay__Endpoint *endpoint;
    uint32_t subnet, prefix; // as they were at its launch
    struct map topics;
    enum { MEMBER_PROPOSED, MEMBER_ACCEPTED, MEMBER_ATTACHED } stage;
    unsigned address_tries;
    bool is_stale;           // Its peers have changed since mesos-network last got its view.
    int64_t retry_at;        // monotonic; 0: the last update has succeeded
    struct program *program; // the running update, or NULL
    // While it is LEAVING.
    int64_t leave_until;     // monotonic; 0 after its release
    struct map avoided_by;   // the ids of the agents that have confirmed
    struct env_work *search; // for its callers' connections; or NULL
};

struct known_node {
    struct arena *arena; // owns `info`
    Meseta__Overlay__Node *info;
    bool is_confirmed; // Its agent was told that its leaving endpoints are avoided.
};

struct overlay {
    struct containerizer *owner;
    const struct overlay_ops *ops;
    void *ctx;
    struct map members; // container id -> struct member
    struct map nodes;   // agent id or OWN_NODE -> struct known_node
    bool is_connected;
    bool has_announced; // on this connection
    bool has_news;      // The members have changed since the last turn.
    size_t program_count;
    struct timer turn, retry;
};

static void wake(struct overlay *o)
{
    if (!timer_is_set(&o->turn))
        env_timer_set(o->owner->env, &o->turn, GATHER_NS);
}

static void note_news(struct overlay *o)
{
    o->has_news = true;
    wake(o);
}

static struct overlay *overlay_of(const struct container *container)
{
    return container->owner->networks->overlay;
}

static struct member *find_member(const struct container *container)
{
    return map_get(&overlay_of(container)->members, container->id);
}

// ---- what is known of nodes ----

static void node_free(struct known_node *node)
{
    if (node != NULL)
        arena_free(node->arena);
    mem_free(node);
}

static Meseta__Overlay__Node *find_node(const struct overlay *o, const char *agent_id)
{
    const struct known_node *node = map_get(&o->nodes, agent_id);
    return WIRE_GET(node, info);
}

// Returns NULL if the member has no peer on the node, which may be NULL.
static Meseta__Overlay__Node *select_peers(struct arena *arena, const struct member *member,
                                           const Meseta__Overlay__Node *node)
{
    if (node == NULL)
        return NULL;
    Meseta__Overlay__Node *part = overlay_select_peers(arena, node, &member->topics);
    size_t count = 0;
    WIRE_FOREACH (part, endpoints, one)
        if (one->address != member->endpoint->address)
            part->endpoints[count++] = one;
    part->n_endpoints = count;
    return count > 0 ? part : NULL;
}

// `info` may point into the record that it replaces.
static void put_node(struct overlay *o, const Meseta__Overlay__Node *info)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    MAP_FOREACH (&o->members, entry) {
        struct member *member = entry->value;
        if (member->is_stale)
            continue;
        Meseta__Overlay__Node *was = select_peers(arena, member, find_node(o, info->agent_id));
        Meseta__Overlay__Node *is = select_peers(arena, member, info);
        member->is_stale =
            was != NULL && is != NULL ? !wire_is_equal(&was->base, &is->base) : was != is;
        arena_reset(arena);
    }
    if (info->n_endpoints == 0) {
        node_free(map_remove(&o->nodes, info->agent_id));
        return;
    }
    struct known_node *node = mem_zalloc(sizeof(*node));
    node->arena = arena_new(512, 0);
    node->info = WIRE_COPY(node->arena, Meseta__Overlay__Node, info);
    node_free(map_put(&o->nodes, node->info->agent_id, node));
}

// ---- running mesos-network ----

static Meseta__Overlay__View *take_view(struct member *member, struct arena *arena)
{
    const struct overlay *o = overlay_of(member->container);
    Meseta__Overlay__View *view = WIRE_NEW(arena, Meseta__Overlay__View, meseta__overlay__view);
    view->self = member->endpoint;
    view->subnet = member->subnet;
    view->prefix = member->prefix;
    WIRE_RESERVE(arena, view, nodes, o->nodes.count);
    MAP_FOREACH (&o->nodes, entry) {
        const struct known_node *node = entry->value;
        Meseta__Overlay__Node *part = select_peers(arena, member, node->info);
        if (part != NULL)
            WIRE_PUSH(view, nodes, part);
    }
    member->is_stale = false;
    return view;
}

static void note_failure(struct member *member, const char *why)
{
    struct containerizer *c = member->container->owner;
    struct error err;
    error_set(&err, -EIO, "Container %s has outdated peers: %s", member->container->id, why);
    if (member->retry_at == 0)
        log_error("%s", err.text);
    parts_set(c, UPDATES_PART, &err);
    member->is_stale = true;
    member->retry_at = env_now(c->env).mono + RETRY_NS;
}

static void on_updated(void *ctx, struct program_result *result)
{
    struct member *member = ctx;
    struct overlay *o = overlay_of(member->container);
    struct error err = {.text = "mesos-network has ended"};
    networks_take_lines(result->errors, &err);
    member->program = NULL;
    o->program_count--;
    if (result->end == PROGRAM_SUCCEEDED)
        member->retry_at = 0;
    else
        note_failure(member, err.text);
    // It goes to the end of the line, so that a busy network cannot starve the others.
    map_remove(&o->members, member->container->id);
    map_put(&o->members, member->container->id, member);
    wake(o);
}

static void start_update(struct overlay *o, struct member *member)
{
    const struct containerizer_options *options = &o->owner->options;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_BUF struct buf input = BUF_INIT;
    Meseta__NetworkOrder order = networks_begin_order(o->owner, arena);
    order.container_id = arena_strdup(arena, member->container->id);
    order.folder = member->container->network->folder;
    order.hostname = arena_strdup(arena, member->container->network->hostname);
    order.overlay = take_view(member, arena);
    wire_json_encode(&order.base, &input);
    const char *file = arena_printf(arena, "%s/mesos-network", options->launcher_dir);
    const struct program_order program = {
        .arguments = (const char *[]){file, "update", NULL},
        .input = input.data,
        .input_size = input.size,
    };
    struct error err;
    if (program_start(o->owner->env, &program, on_updated, member, &member->program, &err) < 0)
        note_failure(member, err.text);
    else
        o->program_count++;
}

// ---- leaving ----

// Adds the endpoint's names, each with its network, or only looks for them. Returns whether one of
// them was there.
static bool match_names(struct arena *arena, const Meseta__Overlay__Endpoint *endpoint,
                        struct map *names, bool adds)
{
    WIRE_FOREACH (endpoint, groups, group) {
        if (!text_starts_with(group, OVERLAY_PRIVATE))
            continue;
        const char *topic = overlay_topic(arena, endpoint->owner, group);
        for (char **name = overlay_list_items(arena, group); *name != NULL; name++) {
            const char *key = arena_printf(arena, "%s %s", topic, text_lower(*name));
            if (adds)
                map_put(names, key, NULL);
            else if (map_has(names, key))
                return true;
        }
    }
    return false;
}

// Returns the best state of the endpoints that could take over a name, or LEAVING if there is none.
static Meseta__Overlay__Endpoint__State find_successor(const struct overlay *o,
                                                       const Meseta__Overlay__Endpoint *leaving)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Meseta__Overlay__Endpoint__State best = OVERLAY_STATE(LEAVING);
    struct map names = MAP_INIT;
    match_names(arena, leaving, &names, true);
    MAP_FOREACH (&o->nodes, entry)
        WIRE_FOREACH (((const struct known_node *)entry->value)->info, endpoints, one)
            if (best != OVERLAY_STATE(READY) && one->state != OVERLAY_STATE(LEAVING) &&
                strcmp(one->owner, leaving->owner) == 0 && match_names(arena, one, &names, false))
                best = one->state;
    map_free(&names);
    return best;
}

// Whether this node's members have turned away from the node's leaving endpoint, as far as they
// can. They stay with it while its successors are not ready.
static bool is_avoided(const struct overlay *o, const Meseta__Overlay__Node *node,
                       const Meseta__Overlay__Endpoint *leaving)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    MAP_FOREACH (&o->members, entry) {
        const struct member *member = entry->value;
        if (member->stage != MEMBER_PROPOSED && (member->is_stale || member->program != NULL) &&
            overlay_find_endpoint(select_peers(arena, member, node), leaving->address) != NULL)
            return false;
    }
    return find_successor(o, leaving) != OVERLAY_STATE(UNREADY);
}

// Adds the confirmations that other nodes wait for.
static void add_avoided(struct overlay *o, Meseta__Overlay__Announcement *announcement,
                        struct arena *arena)
{
    MAP_FOREACH (&o->nodes, entry) {
        struct known_node *node = entry->value;
        if (node->is_confirmed || strcmp(entry->key, OWN_NODE) == 0)
            continue;
        node->is_confirmed = true;
        WIRE_FOREACH (node->info, endpoints, one) {
            if (one->state != OVERLAY_STATE(LEAVING))
                continue;
            if (!is_avoided(o, node->info, one)) {
                node->is_confirmed = false;
                continue;
            }
            WIRE_RESERVE(arena, announcement, avoided, 1);
            WIRE_PUSH(announcement, avoided, one->address);
        }
    }
}

static void release(struct overlay *o, struct member *member)
{
    member->leave_until = 0;
    o->ops->release(o->ctx, member->container->id);
}

static void on_callers_found(void *ctx, bool has_callers)
{
    struct member *member = ctx;
    struct overlay *o = overlay_of(member->container);
    member->search = NULL;
    if (has_callers)
        env_timer_set(o->owner->env, &o->retry, CALLERS_AGAIN_NS);
    else
        release(o, member);
}

static void follow_leaving(struct overlay *o, struct member *member)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    bool has_alternative = find_successor(o, member->endpoint) != OVERLAY_STATE(LEAVING);
    bool is_confirmed = is_avoided(o, find_node(o, OWN_NODE), member->endpoint);
    MAP_FOREACH (&o->nodes, entry) {
        const Meseta__Overlay__Node *peers = select_peers(arena, member, find_node(o, entry->key));
        WIRE_FOREACH (peers, endpoints, one)
            WIRE_FOREACH (one, groups, group) // the ingress has its own list of instances
                has_alternative |= strcmp(group, OVERLAY_PROXY) == 0;
        is_confirmed &= peers == NULL || strcmp(entry->key, OWN_NODE) == 0 ||
                        map_has(&member->avoided_by, entry->key);
    }
    if (!has_alternative)
        release(o, member);
    else if (is_confirmed)
        member->search = callers_find(
            o->owner->env, &(struct callers_query){.pid = container_inner_pid(member->container),
                                                   .address = member->endpoint->address,
                                                   .subnet = member->subnet,
                                                   .prefix = member->prefix,
                                                   .on_done = on_callers_found,
                                                   .ctx = member});
}

// ---- the turn ----

static Meseta__Overlay__Node list_members(const struct overlay *o, struct arena *arena,
                                          bool includes_proposed)
{
    Meseta__Overlay__Node own = MESETA__OVERLAY__NODE__INIT;
    own.agent_id = arena_strdup(arena, OWN_NODE);
    WIRE_SET(&own, address, INADDR_LOOPBACK);
    WIRE_RESERVE(arena, &own, endpoints, o->members.count);
    MAP_FOREACH (&o->members, entry) {
        const struct member *member = entry->value;
        if (member->stage == MEMBER_PROPOSED && !includes_proposed)
            continue;
        size_t at = own.n_endpoints++; // sorted, since the order of the members changes
        for (; at > 0 && own.endpoints[at - 1]->address > member->endpoint->address; at--)
            own.endpoints[at] = own.endpoints[at - 1];
        own.endpoints[at] = member->endpoint;
    }
    return own;
}

// The members of one node reach each other without a master.
static void put_own_node(struct overlay *o)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Meseta__Overlay__Node own = list_members(o, arena, false);
    put_node(o, &own);
}

// Sends nothing without news or confirmations.
static void announce(struct overlay *o)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Meseta__Overlay__Announcement announcement = MESETA__OVERLAY__ANNOUNCEMENT__INIT;
    add_avoided(o, &announcement, arena);
    if (!o->has_news && announcement.n_avoided == 0)
        return;
    Meseta__Overlay__Node own = list_members(o, arena, true);
    WIRE_SHARE(&announcement, endpoints, &own, endpoints);
    WIRE_SET(&announcement, is_first, !o->has_announced);
    WIRE_RESERVE(arena, &announcement, known_agents, o->nodes.count);
    MAP_FOREACH (&o->nodes, entry)
        if (announcement.is_first && strcmp(entry->key, OWN_NODE) != 0)
            WIRE_PUSH(&announcement, known_agents, entry->key);
    o->has_announced = true;
    o->ops->announce(o->ctx, &announcement);
}

static void on_turn(struct timer *timer, struct instant now)
{
    struct overlay *o = CONTAINER_OF(timer, struct overlay, turn);
    bool has_failures = false;
    if (o->has_news)
        put_own_node(o);
    if (o->is_connected)
        announce(o);
    o->has_news = false;
    MAP_FOREACH (&o->members, entry) {
        struct member *member = entry->value;
        bool is_due = member->stage == MEMBER_ATTACHED && member->is_stale &&
                      member->program == NULL && member->retry_at <= now.mono;
        if (is_due && o->program_count < PROGRAMS_MAX)
            start_update(o, member);
        if (now.mono < member->leave_until && member->search == NULL)
            follow_leaving(o, member);
        has_failures |= member->retry_at != 0;
    }
    if (has_failures)
        env_timer_set(o->owner->env, &o->retry, RETRY_NS);
    else
        parts_set(o->owner, UPDATES_PART, NULL);
}

static void on_retry(struct timer *timer, struct instant)
{
    wake(CONTAINER_OF(timer, struct overlay, retry));
}

// ---- members ----

static struct member *member_new(struct container *container, const Meseta__Overlay__View *view)
{
    struct member *member = mem_zalloc(sizeof(*member));
    member->container = container;
    member->arena = arena_new(512, 0);
    member->endpoint = WIRE_COPY(member->arena, Meseta__Overlay__Endpoint, view->self);
    member->subnet = view->subnet;
    member->prefix = view->prefix;
    member->is_stale = true;
    overlay_add_topics(member->endpoint, &member->topics);
    map_put(&overlay_of(container)->members, container->id, member);
    note_news(overlay_of(container));
    return member;
}

static bool collides(const struct overlay *o, const Meseta__Overlay__Endpoint *endpoint)
{
    MAP_FOREACH (&o->members, entry) {
        const Meseta__Overlay__Endpoint *other = ((struct member *)entry->value)->endpoint;
        if (other != endpoint &&
            (other->address == endpoint->address || other->vni == endpoint->vni))
            return true;
    }
    MAP_FOREACH (&o->nodes, entry)
        if (overlay_find_endpoint(find_node(o, entry->key), endpoint->address) != NULL)
            return true;
    return false;
}

// Containers have the lower half of the subnet, and names the upper half.
static int propose_address(struct overlay *o, struct member *member, struct error *err)
{
    Meseta__Overlay__Endpoint *endpoint = member->endpoint;
    uint32_t half = 1U << (31 - member->prefix);
    note_news(o);
    while (member->address_tries++ < ADDRESS_TRIES_MAX) {
        endpoint->address = member->subnet + 1 + (uint32_t)(env_random_u64() % (half - 1));
        endpoint->vni = 1 + (uint32_t)(env_random_u64() % OVERLAY_VNI_MAX);
        endpoint->mac = (env_random_u64() & 0xfcffffffffff) | 0x020000000000; // local, unicast
        if (!collides(o, endpoint))
            return 0;
    }
    return error_set(err, -ENOSPC, "No private address is free. Choose a larger private_subnet");
}

int overlay_join(struct container *container, struct error *err)
{
    const Mesos__V1__NetworkInfo *request = overlay_find_request(container->spec->info);
    struct overlay *o = overlay_of(container);
    const struct member *member = find_member(container);
    if (request == NULL || member != NULL)
        return member != NULL && member->stage == MEMBER_PROPOSED;
    Meseta__Overlay__Endpoint endpoint = MESETA__OVERLAY__ENDPOINT__INIT;
    if (!containerizer_has_overlay(o->owner))
        return error_set(err, -ENOTSUP, "This node has no private networks");
    if (!overlay_are_groups(request->groups, request->n_groups))
        return error_set(err, -EINVAL, "Not all 'groups' of the network name private networks");
    if (container->spec->info->n_network_infos > 1 ||
        !o->ops->describe(o->ctx, container->id, &endpoint))
        return error_set(err, -EINVAL,
                         "Only a command task with one NetworkInfo can join private networks");
    WIRE_SHARE(&endpoint, groups, request, groups);
    endpoint.created_ns = env_now(o->owner->env).wall;
    const Meseta__Overlay__View view = {.self = &endpoint,
                                        .subnet = o->owner->features.overlay_subnet,
                                        .prefix = o->owner->features.overlay_prefix};
    int r = propose_address(o, member_new(container, &view), err);
    return r < 0 ? r : 1;
}

Meseta__Overlay__View *overlay_begin_attach(const struct container *container, struct arena *arena)
{
    struct member *member = find_member(container);
    return member != NULL && member->stage == MEMBER_ACCEPTED ? take_view(member, arena) : NULL;
}

void overlay_end_attach(const struct container *container)
{
    struct member *member = find_member(container);
    if (member == NULL)
        return;
    member->stage = MEMBER_ATTACHED;
    wake(overlay_of(container));
}

void overlay_recover(struct container *container)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_FREE char *data = NULL;
    const char *path = arena_printf(arena, "%s/" OVERLAY_VIEW_FILE, container->network->folder);
    ProtobufCMessage *message;
    size_t size;
    if (container->state == CONTAINER_DESTROYING ||
        file_read(path, WIRE_SIZE_MAX, &data, &size, NULL) < 0 ||
        wire_decode(&meseta__overlay__view__descriptor, arena, data, size, &message, NULL) < 0)
        return;
    Meseta__Overlay__View *view = (void *)message;
    member_new(container, view)->stage = MEMBER_ATTACHED;
    WIRE_FOREACH (view, nodes, node) { // each view has a part of what was known
        const Meseta__Overlay__Node *known = find_node(overlay_of(container), node->agent_id);
        WIRE_RESERVE(arena, node, endpoints, WIRE_GET(known, n_endpoints));
        WIRE_FOREACH (known, endpoints, one)
            if (overlay_find_endpoint(node, one->address) == NULL)
                WIRE_PUSH(node, endpoints, one);
        put_node(overlay_of(container), node);
    }
}

void overlay_leave(const struct container *container)
{
    struct overlay *o = overlay_of(container);
    struct member *member = map_remove(&o->members, container->id);
    if (member == NULL)
        return;
    o->program_count -= member->program != NULL;
    program_detach(member->program); // the directory's lock keeps it apart from what follows
    env_work_forget(member->search);
    map_free(&member->avoided_by);
    map_free(&member->topics);
    arena_free(member->arena);
    mem_free(member);
    note_news(o);
}

// ---- the daemon ----

void overlay_follow_tasks(struct overlay *o)
{
    MAP_FOREACH (&o->members, entry) {
        struct member *member = entry->value;
        Meseta__Overlay__Endpoint now = {.state = OVERLAY_STATE(UNREADY)};
        (void)o->ops->describe(o->ctx, entry->key, &now);
        if (now.state == member->endpoint->state)
            continue;
        note_news(o);
        member->endpoint->state = now.state;
        if (now.state == OVERLAY_STATE(LEAVING))
            member->leave_until = env_now(o->owner->env).mono + OVERLAY_LEAVE_MS * NS_PER_MS;
    }
}

static struct member *find_by_address(const struct overlay *o, uint32_t address)
{
    MAP_FOREACH (&o->members, entry) {
        struct member *member = entry->value;
        if (member->endpoint->address == address)
            return member->container->state != CONTAINER_DESTROYING ? member : NULL;
    }
    return NULL;
}

// The master also refuses the address of a task without a permit (core/master/overlay.h).
static void take_refusal(struct overlay *o, struct member *member)
{
    struct error err = {.text = "Its private address was given out while its node was away, or it "
                                "began before the cluster was secured"};
    if (member != NULL &&
        (member->stage != MEMBER_PROPOSED || propose_address(o, member, &err) < 0))
        container_fail(member->container, "%s", err.text);
}

void overlay_take_update(struct overlay *o, const Meseta__Overlay__Update *update)
{
    WIRE_FOREACH (update, nodes, told) {
        const Meseta__Overlay__Node *base = told->has_address ? told : find_node(o, told->agent_id);
        if (base == NULL)
            continue;
        Meseta__Overlay__Node next = *base;
        WIRE_SET(&next, is_silent, told->is_silent);
        put_node(o, &next);
    }
    struct member *leaving = update->has_avoided ? find_by_address(o, update->avoided) : NULL;
    if (leaving != NULL && leaving->leave_until != 0 && update->avoided_by != NULL)
        map_put(&leaving->avoided_by, update->avoided_by, NULL);
    WIRE_FOREACH (update, taken, address)
        take_refusal(o, find_by_address(o, address));
    WIRE_FOREACH (update, accepted, address) {
        struct member *member = find_by_address(o, address);
        if (member == NULL || member->stage != MEMBER_PROPOSED)
            continue;
        member->stage = MEMBER_ACCEPTED;
        put_own_node(o);
        container_enqueue(member->container);
    }
    wake(o);
}

void overlay_set_connected(struct overlay *o, bool is_connected)
{
    o->is_connected = is_connected;
    o->has_announced = false;
    if (is_connected)
        note_news(o);
}

struct overlay *overlay_start(struct containerizer *c, const struct overlay_ops *ops, void *ctx)
{
    struct overlay *o = c->networks->overlay;
    o->ops = ops;
    o->ctx = ctx;
    overlay_follow_tasks(o);
    return o;
}

struct overlay *overlay_new(struct containerizer *c)
{
    struct overlay *o = mem_alloc(sizeof(*o));
    *o = (struct overlay){.owner = c, .turn.run = on_turn, .retry.run = on_retry};
    return o;
}

void overlay_free(struct overlay *o)
{
    if (o == NULL)
        return;
    env_timer_cancel(o->owner->env, &o->turn);
    env_timer_cancel(o->owner->env, &o->retry);
    MAP_FOREACH (&o->nodes, entry)
        node_free(entry->value);
    map_free(&o->nodes);
    map_free(&o->members);
    mem_free(o);
}
