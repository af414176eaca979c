// SPDX-License-Identifier: Apache-2.0

#include "master/overlay.h"

#include "auth/credentials.h"
#include "base/text.h"
#include "master/internal.h"
#include "model/overlay.h"
#include "model/task_details.h"
#include "wire/shape.h"
#include "wire/wire.h"

#define REVIEW_NS NS_PER_S
#define PERMIT_LABEL "meseta_network_permit"

struct overlay_node {
    struct arena *arena;         // owns `info`
    Meseta__Overlay__Node *info; // It has no address until the agent has announced its endpoints.
    struct map topics;           // of its endpoints
    struct map waiters;          // the ids of agents that know this node from an earlier leader
};

struct master_overlay {
    struct master *master;
    struct map nodes;     // agent id -> struct overlay_node
    struct map holders;   // topic -> struct map of the ids of agents that have the topic
    struct map addresses; // as text -> struct overlay_node
    struct timer review;
};

// ---- nodes ----

static struct overlay_node *find_or_add_node(struct master_overlay *o, const char *id)
{
    struct overlay_node *node = map_get(&o->nodes, id);
    if (node != NULL)
        return node;
    node = mem_zalloc(sizeof(*node));
    node->arena = arena_new(256, 0);
    node->info = WIRE_NEW(node->arena, Meseta__Overlay__Node, meseta__overlay__node);
    node->info->agent_id = arena_strdup(node->arena, id);
    map_put(&o->nodes, id, node);
    return node;
}

static void node_free(struct overlay_node *node)
{
    map_free(&node->topics);
    map_free(&node->waiters);
    arena_free(node->arena);
    mem_free(node);
}

static void unindex_node(struct master_overlay *o, struct overlay_node *node)
{
    WIRE_FOREACH (node->info, endpoints, one)
        map_remove(&o->addresses, overlay_address_text(o->master->scratch, one->address));
    MAP_FOREACH (&node->topics, topic) {
        struct map *holders = map_get(&o->holders, topic->key);
        map_remove(holders, node->info->agent_id);
        if (holders->count == 0) {
            map_free(holders);
            mem_free(map_remove(&o->holders, topic->key));
        }
    }
}

static void index_node(struct master_overlay *o, struct overlay_node *node)
{
    WIRE_FOREACH (node->info, endpoints, one) {
        map_put(&o->addresses, overlay_address_text(o->master->scratch, one->address), node);
        overlay_add_topics(one, &node->topics);
    }
    MAP_FOREACH (&node->topics, topic) {
        if (!map_has(&o->holders, topic->key))
            map_put(&o->holders, topic->key, mem_zalloc(sizeof(struct map)));
        map_put(map_get(&o->holders, topic->key), node->info->agent_id, NULL);
    }
}

// Adds the ids of the agents with peers in `topics`, leaving out the topics in `except`.
static void add_peer_agents(const struct master_overlay *o, const struct map *topics,
                            const struct map *except, struct map *ids)
{
    MAP_FOREACH (topics, topic) {
        const struct map *holders = map_get(&o->holders, overlay_peer_topic(topic->key));
        if (holders == NULL || map_has(except, topic->key))
            continue;
        MAP_FOREACH (holders, holder)
            map_put(ids, holder->key, NULL);
    }
}

// ---- relaying ----

static void send_update(struct master *m, const char *agent_id, Meseta__Overlay__Update *update)
{
    struct agent *a = master_agent(m, agent_id);
    Meseta__Link__ToAgent message = MESETA__LINK__TO_AGENT__INIT;
    message.type = TO_AGENT(OVERLAY);
    message.overlay = update;
    size_t count = update->n_nodes + update->n_accepted + update->n_taken + update->has_avoided;
    if (a != NULL && a->has_overlay && count > 0)
        master_agent_send(a, &message);
}

static void tell_peers(struct master_overlay *o, struct overlay_node *node,
                       const struct map *topics)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct map ids = MAP_INIT;
    add_peer_agents(o, topics, &MAP_INIT, &ids);
    MAP_FOREACH (&node->waiters, waiter)
        map_put(&ids, waiter->key, NULL);
    MAP_FOREACH (&ids, id) {
        const struct overlay_node *receiver = map_get(&o->nodes, id->key);
        if (receiver == NULL || receiver == node)
            continue;
        Meseta__Overlay__Node *part = overlay_select_peers(arena, node->info, &receiver->topics);
        Meseta__Overlay__Update update = MESETA__OVERLAY__UPDATE__INIT;
        update.nodes = &part;
        update.n_nodes = 1;
        send_update(o->master, id->key, &update);
        arena_reset(arena);
    }
    map_free(&ids);
    if (node->info->has_address)
        map_free(&node->waiters);
}

// Adds the topics of the endpoints that `other` lacks, or has in another way.
static void add_changes(const Meseta__Overlay__Node *info, const Meseta__Overlay__Node *other,
                        struct map *topics)
{
    bool is_same_node = info->address == other->address && info->is_silent == other->is_silent;
    WIRE_FOREACH (info, endpoints, one) {
        const Meseta__Overlay__Endpoint *twin = overlay_find_endpoint(other, one->address);
        if (!is_same_node || twin == NULL || !wire_is_equal(&one->base, &twin->base))
            overlay_add_topics(one, topics);
    }
}

// Replaces the node's record, and tells the agents that the change concerns. Adds to `due` the ids
// of the agents of which the node itself now sees more or less.
static void change_node(struct master_overlay *o, struct overlay_node *node,
                        const Meseta__Overlay__Node *next, struct map *due)
{
    struct overlay_node former = *node;
    struct map changed = MAP_INIT;
    add_changes(former.info, next, &changed);
    add_changes(next, former.info, &changed);
    unindex_node(o, node);
    node->arena = arena_new(256, 0);
    node->info = WIRE_COPY(node->arena, Meseta__Overlay__Node, next);
    node->topics = MAP_INIT;
    index_node(o, node);
    add_peer_agents(o, &node->topics, &former.topics, due);
    add_peer_agents(o, &former.topics, &node->topics, due);
    tell_peers(o, node, &changed);
    map_free(&changed);
    map_free(&former.topics);
    arena_free(former.arena);
}

static bool is_gone(const struct master *m, const char *id)
{
    const struct agent *a = master_agent(m, id);
    if (a != NULL)
        return !a->has_overlay;
    return !map_has(&m->recovered, id) && !map_has(&m->unreachable, id) &&
           !map_has(&m->writing, id);
}

static Meseta__Overlay__Node *make_empty(struct arena *arena, const char *id, uint32_t address)
{
    Meseta__Overlay__Node *info = WIRE_NEW(arena, Meseta__Overlay__Node, meseta__overlay__node);
    info->agent_id = arena_strdup(arena, id);
    WIRE_SET(info, address, address);
    return info;
}

// Completes `update` with the nodes in `due`, and sends it to the receiver.
static void send_nodes(struct master_overlay *o, const struct overlay_node *receiver,
                       const struct map *due, Meseta__Overlay__Update *update)
{
    struct arena *arena = o->master->scratch;
    WIRE_RESERVE(arena, update, nodes, due->count);
    MAP_FOREACH (due, id) {
        if (is_gone(o->master, id->key)) {
            WIRE_PUSH(update, nodes, make_empty(arena, id->key, 0));
            continue;
        }
        struct overlay_node *node = find_or_add_node(o, id->key);
        if (!node->info->has_address)
            map_put(&node->waiters, receiver->info->agent_id, NULL);
        if (node != receiver && (node->info->has_address || node->info->is_silent))
            WIRE_PUSH(update, nodes, overlay_select_peers(arena, node->info, &receiver->topics));
    }
    send_update(o->master, receiver->info->agent_id, update);
}

// ---- what agents do not announce: silence, removal, and tasks that the master has dropped ----

static const struct task *find_task(const struct agent *a, const Meseta__Overlay__Endpoint *one)
{
    const struct framework *f = master_framework(a->master, one->framework_id);
    const struct task *task = f != NULL ? map_get(&f->tasks, one->task_id) : NULL;
    return task != NULL && task->agent == a ? task : NULL;
}

static bool is_silent(const struct master *m, const char *id)
{
    const struct agent *a = master_agent(m, id);
    if (a != NULL)
        return a->silence == SILENCE_PRESUMED_DEAD;
    const struct recovered_agent *awaited = map_get(&m->recovered, id);
    return awaited == NULL || awaited->silence == SILENCE_PRESUMED_DEAD;
}

static void review_node(struct master_overlay *o, struct overlay_node *node, const char *id)
{
    struct master *m = o->master;
    const struct agent *a = master_agent(m, id);
    struct map due = MAP_INIT;
    if (is_gone(m, id)) {
        change_node(o, node, make_empty(m->scratch, id, 0), &due);
        node_free(map_remove(&o->nodes, id));
        map_free(&due);
        return;
    }
    Meseta__Overlay__Node next = *node->info;
    WIRE_SET(&next, is_silent, is_silent(m, id));
    WIRE_CLEAR(&next, endpoints);
    WIRE_RESERVE(m->scratch, &next, endpoints, node->info->n_endpoints);
    WIRE_FOREACH (node->info, endpoints, one)
        if (a == NULL || find_task(a, one) != NULL)
            WIRE_PUSH(&next, endpoints, one);
    if (next.is_silent == node->info->is_silent && next.n_endpoints == node->info->n_endpoints)
        return;
    change_node(o, node, &next, &due);
    send_nodes(o, node, &due, &(Meseta__Overlay__Update)MESETA__OVERLAY__UPDATE__INIT);
    map_free(&due);
}

static void on_review_due(struct timer *timer, struct instant now)
{
    struct master_overlay *o = CONTAINER_OF(timer, struct master_overlay, review);
    MAP_FOREACH (&o->nodes, entry)
        review_node(o, entry->value, entry->key);
    timer_set(&o->master->timers, timer, now.mono + REVIEW_NS);
}

// ---- permits ----

// Returns NULL if the cluster is not secure yet.
static char *make_permit(const struct agent *a, const char *owner, char *const *groups,
                         size_t count)
{
    AUTO_BUF struct buf text = BUF_INIT;
    if (a->key_name == NULL)
        return NULL;
    buf_printf(&text, "%s %zu:%s", a->key_name, strlen(owner), owner);
    for (size_t i = 0; i < count; i++)
        buf_printf(&text, " %zu:%s", strlen(groups[i]), groups[i]);
    return a->master->ops->sign(a->master->ctx, a->master->scratch, text.data);
}

void master_overlay_add_permit(const struct framework *f, const struct agent *a,
                               Mesos__V1__TaskInfo *task)
{
    struct arena *arena = a->master->scratch;
    const Mesos__V1__NetworkInfo *request = overlay_find_request(task->container);
    if (request == NULL || task->command == NULL)
        return;
    const char *owner = task->command->user != NULL ? task->command->user : f->info->user;
    Mesos__V1__Label *label = WIRE_NEW(arena, Mesos__V1__Label, mesos__v1__label);
    label->key = arena_strdup(arena, PERMIT_LABEL);
    label->value = make_permit(a, owner, request->groups, request->n_groups);
    if (label->value == NULL)
        return;
    if (task->labels == NULL)
        task->labels = WIRE_NEW(arena, Mesos__V1__Labels, mesos__v1__labels);
    WIRE_RESERVE(arena, task->labels, labels, 1);
    WIRE_PUSH(task->labels, labels, label);
    wire_unpin(&task->base);
}

static bool has_permit(const struct agent *a, const Meseta__Overlay__Endpoint *endpoint,
                       const Mesos__V1__Labels *labels)
{
    const char *permit = make_permit(a, endpoint->owner, endpoint->groups, endpoint->n_groups);
    if (permit == NULL)
        return true;
    WIRE_FOREACH (labels, labels, label)
        if (label->value != NULL && credential_is_secret(permit, label->value))
            return true;
    return false;
}

// ---- announcements ----

// Whether the agent runs the endpoint's task, with that owner and those groups. Fills `details`.
static bool is_genuine(const struct agent *a, const Meseta__Overlay__Endpoint *endpoint,
                       Mesos__V1__Task *details)
{
    const struct task *task = find_task(a, endpoint);
    if (task == NULL || !overlay_is_endpoint(endpoint) ||
        task_details_put(details, a->master->scratch, task->details, task->details_size, NULL) < 0)
        return false;
    const Mesos__V1__NetworkInfo *request = overlay_find_request(details->container);
    if (request == NULL || request->n_groups != endpoint->n_groups)
        return false;
    WIRE_FOREACH (request, groups, group)
        if (strcmp(group, endpoint->groups[group_index]) != 0)
            return false;
    return text_is_equal(endpoint->owner,
                         details->user != NULL ? details->user : task->framework->info->user);
}

// Reads the address in "slave(1)@10.0.0.7:5051".
static uint32_t address_of(const struct agent *a)
{
    const char *at = strchr(a->pid, '@');
    struct sockaddr_in own;
    return at != NULL && overlay_parse_endpoint(at + 1, &own) ? be32toh(own.sin_addr.s_addr) : 0;
}

// Returns the node's next record, and puts the verdict on each address into `reply`.
static Meseta__Overlay__Node *admit(const struct agent *a, const struct overlay_node *node,
                                    const Meseta__Overlay__Announcement *announcement,
                                    Meseta__Overlay__Update *reply)
{
    struct arena *arena = a->master->scratch;
    struct map tasks = MAP_INIT; // each gets one address
    Meseta__Overlay__Node *next = make_empty(arena, a->id, address_of(a));
    WIRE_RESERVE(arena, next, endpoints, announcement->n_endpoints);
    WIRE_RESERVE(arena, reply, accepted, announcement->n_endpoints);
    WIRE_RESERVE(arena, reply, taken, announcement->n_endpoints);
    WIRE_FOREACH (announcement, endpoints, one) {
        const char *key = arena_printf(arena, "%s/%s", one->framework_id, one->task_id);
        Mesos__V1__Task details = MESOS__V1__TASK__INIT;
        if (map_put(&tasks, key, one) != NULL || !is_genuine(a, one, &details))
            continue;
        const struct overlay_node *holder =
            map_get(&a->master->overlay->addresses, overlay_address_text(arena, one->address));
        if ((holder != NULL && holder != node) || !has_permit(a, one, details.labels)) {
            WIRE_PUSH(reply, taken, one->address);
        } else {
            WIRE_PUSH(reply, accepted, one->address);
            WIRE_PUSH(next, endpoints, one);
        }
    }
    map_free(&tasks);
    return next;
}

// Tells the node of a leaving endpoint that the agent's containers have turned away from it.
static void relay_avoided(const struct agent *a, uint32_t address)
{
    struct master *m = a->master;
    const struct overlay_node *holder =
        map_get(&m->overlay->addresses, overlay_address_text(m->scratch, address));
    Meseta__Overlay__Update update = MESETA__OVERLAY__UPDATE__INIT;
    WIRE_SET(&update, avoided, address);
    update.avoided_by = arena_strdup(m->scratch, a->id);
    if (holder != NULL)
        send_update(m, holder->info->agent_id, &update);
}

void master_overlay_take(struct agent *a, const Meseta__Overlay__Announcement *announcement)
{
    struct master *m = a->master;
    if (!a->has_overlay)
        return;
    if (m->overlay == NULL) {
        m->overlay = mem_alloc(sizeof(*m->overlay));
        *m->overlay = (struct master_overlay){.master = m, .review.run = on_review_due};
        timer_set(&m->timers, &m->overlay->review, m->now.mono + REVIEW_NS);
    }
    struct overlay_node *node = find_or_add_node(m->overlay, a->id);
    Meseta__Overlay__Update reply = MESETA__OVERLAY__UPDATE__INIT;
    struct map due = MAP_INIT;
    change_node(m->overlay, node, admit(a, node, announcement, &reply), &due);
    if (announcement->is_first) // it may have missed updates
        add_peer_agents(m->overlay, &node->topics, &MAP_INIT, &due);
    WIRE_FOREACH (announcement, known_agents, id)
        map_put(&due, id, NULL);
    send_nodes(m->overlay, node, &due, &reply);
    WIRE_FOREACH (announcement, avoided, address)
        relay_avoided(a, address);
    map_free(&due);
}

const char *master_overlay_find_any_task(const struct master_overlay *overlay)
{
    size_t position = 0;
    const struct map_entry *entry =
        overlay != NULL ? map_next(&overlay->addresses, &position) : NULL;
    const struct overlay_node *node = entry != NULL ? entry->value : NULL;
    return node != NULL ? node->info->endpoints[0]->task_id : NULL;
}

void master_overlay_free(struct master_overlay *overlay)
{
    if (overlay == NULL)
        return;
    MAP_FOREACH (&overlay->nodes, entry)
        node_free(entry->value);
    MAP_FOREACH (&overlay->holders, entry) {
        map_free(entry->value);
        mem_free(entry->value);
    }
    map_free(&overlay->nodes);
    map_free(&overlay->holders);
    map_free(&overlay->addresses);
    mem_free(overlay);
}
