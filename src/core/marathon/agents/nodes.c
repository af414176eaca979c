// SPDX-License-Identifier: Apache-2.0

#include "marathon/agents/nodes.h"

#include <string.h>

#include "auth/roster.h"
#include "marathon/agents/closing.h"
#include "marathon/agents/moved.h"
#include "marathon/agents/partitions.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/queue.h"
#include "model/broken_parts.h"
#include "model/resources.h"

// How old the list may get. A long list costs the master more, so it lasts longer.
#define FOLLOW_NS (5 * NS_PER_S) // while it is needed
#define FOLLOW_NS_PER_NODE (3 * NS_PER_MS)
#define REQUEST_NS_PER_NODE (NS_PER_MS / 2) // for GET /v1/queue/nodes
#define SUBMISSION_NS NS_PER_S              // on top of that
#define REFUSED_NS (5 * NS_PER_S)           // after the master has not told it
#define PATIENCE_NS (2 * NS_PER_S)          // a request waits for no question that is older

enum { OFFERED_MAX = 100000 }; // nodes that are known only by offers

struct nodes {
    struct marathon *marathon;
    struct node_list *list; // its arena also has the nodes that were added to it
    struct map by_id;       // struct node
    struct map by_word;     // a node's name or host -> both as shown; filled when needed
    uint64_t version, digest, list_count;
    bool is_known;
    bool may_have_gpus;  // by the master's last answer
    bool takes_gpus;     // for runs; it stays until the service ends
    bool is_open_to_all; // the master offers agents with GPUs to every framework
    bool is_asked;
    bool has_failed;     // the last question
    bool is_outdated;    // an offer has shown that
    bool apps_wait;      // for an answer that tells of other agents, or of a new agent's GPUs
    int64_t asked_at;    // monotonic
    int64_t answered_at; // monotonic; 0: never
    struct timer timer;  // only makes a step due
};

void nodes_begin(struct marathon *m)
{
    m->nodes = arena_zalloc(m->arena, sizeof(*m->nodes));
    *m->nodes =
        (struct nodes){.marathon = m, .list = node_list_new(), .timer.run = timer_only_wakes};
}

void nodes_free(struct marathon *m)
{
    map_free(&m->nodes->by_id);
    map_free(&m->nodes->by_word);
    node_list_free(m->nodes->list);
}

static int64_t find_period(const struct nodes *all)
{
    int64_t period_ns = (int64_t)all->by_id.count * FOLLOW_NS_PER_NODE;
    return period_ns > FOLLOW_NS ? period_ns : FOLLOW_NS;
}

bool nodes_are_known(const struct marathon *m)
{
    return m->nodes->is_known;
}

bool nodes_are_current(const struct marathon *m)
{
    const struct nodes *all = m->nodes;
    if (!all->is_known || !m->is_subscribed || all->answered_at == 0)
        return false;
    return m->now.mono - all->answered_at <= find_period(all) + PATIENCE_NS;
}

const struct map *nodes_all(const struct marathon *m)
{
    return &m->nodes->by_id;
}

const struct node *nodes_down(const struct marathon *m, size_t *ret_count)
{
    *ret_count = m->nodes->list->down_count;
    return m->nodes->list->down;
}

struct node_user *nodes_framework_users(const struct marathon *m, size_t *ret_count)
{
    *ret_count = m->nodes->list->user_count;
    return m->nodes->list->users;
}

const struct node *nodes_find(const struct marathon *m, const char *agent_id)
{
    return map_get(&m->nodes->by_id, agent_id);
}

const struct node *nodes_find_away(const struct marathon *m)
{
    MAP_FOREACH (&m->nodes->by_id, entry) {
        const struct node *node = entry->value;
        if (node->state == NODE_UNREACHABLE || node->is_disconnected || node->is_lost)
            return node;
    }
    return NULL;
}

uint64_t nodes_version(const struct marathon *m)
{
    return m->nodes->version;
}

// ---- the service's own tasks ----

// Returns what our runs and apps hold of the node's pools.
static struct amounts held_plainly(const struct node_entry *entry)
{
    return amounts_sum(entry->of[TENANT_RUN], entry->of[TENANT_APP]);
}

static struct amounts held_in_all(const struct node_entry *entry)
{
    return amounts_sum(held_plainly(entry), entry->of[TENANT_RESERVED]);
}

// ---- a node ----

enum node_state node_state_of(const struct marathon *m, const struct node *node)
{
    if (node->state == NODE_ACTIVE && closing_is_drained(m, node->id))
        return NODE_DRAINING;
    return node->state;
}

static bool is_open_to(const struct node_pool *pool, const char *role)
{
    return strcmp(pool->role, "*") == 0 || room_is_in(role, pool->role);
}

struct amounts node_most(const struct node *node, const char *role)
{
    struct amounts most = {0};
    for (size_t i = 0; i < node->pool_count; i++)
        if (is_open_to(&node->pools[i], role))
            most = amounts_sum(most, node->pools[i].total);
    return most;
}

struct amounts node_others(const struct node *node, const char *role)
{
    struct amounts others = node->entry->of[TENANT_APP];
    for (size_t i = 0; i < node->pool_count; i++)
        if (is_open_to(&node->pools[i], role))
            others = amounts_sum(others, node->pools[i].foreign);
    return amounts_least(others, node_most(node, role));
}

struct amounts node_room(const struct node *node, const char *role)
{
    return amounts_rest(node_most(node, role), node_others(node, role));
}

struct amounts node_by_runs(const struct node *node)
{
    return node->entry->of[TENANT_RUN];
}

struct amounts node_allocated(const struct node *node)
{
    return amounts_least(amounts_sum(node->foreign, held_in_all(node->entry)), node->total);
}

struct node_names node_names_of(const struct node *node)
{
    return (struct node_names){node->name, node->host, node->address, node->id};
}

struct node_search nodes_search(const struct marathon *m, const char *word)
{
    struct node_search search = {.word = word};
    MAP_FOREACH (&m->nodes->by_id, entry) {
        const struct node_names names = node_names_of(entry->value);
        node_search_offer(&search, &names, entry->value);
    }
    return search;
}

// Returns the value of the field "@master", which only a secure cluster has. The master gives a
// node its name by its key, so a plain agent cannot pose as a master.
static const char *tell_if_master(const struct marathon *m, const struct node *node)
{
    if (m->options.roster == NULL)
        return NULL;
    WIRE_FOREACH (roster_message(m->options.roster), masters, master)
        if (text_is_equal(master->name, node->name))
            return "true";
    return "false";
}

bool node_is_allowed(const struct marathon *m, const struct constraint *c, struct tally *tally,
                     const struct node *node, size_t instances)
{
    const struct node_names own_names = node_names_of(node), *names = &own_names;
    if (c->field[0] == '@' && strcmp(c->field, "@master") == 0)
        return constraint_allows(c, tally, tell_if_master(m, node), instances);
    if (c->field[0] != '@' || strcmp(c->field, "@hostname") != 0)
        return constraint_allows(c, tally, node_value_of(node, c->field), instances);
    if (!constraint_allows_node(c, tally, names, instances))
        return false;
    if (!constraint_names_node(c) || node_fit_of(c->value, names) >= NODE_FIT_HOSTNAME)
        return true;
    if (m->effects.list_nodes != NULL && m->nodes->answered_at == 0) {
        m->nodes->apps_wait = true; // a node that is not on offer may fit better
        return false;
    }
    // A word may fit every node, so the search stops at the first rival.
    enum node_fit own = node_fit_of(c->value, names);
    struct node_search search = {.word = c->value};
    MAP_FOREACH (&m->nodes->by_id, entry) {
        const struct node_names other = node_names_of(entry->value);
        node_search_offer(&search, &other, entry->value);
        if (search.fit > own || (search.fit == own && search.count > 1))
            return false;
    }
    return search.count == 1 && node_search_has(&search, names);
}

static bool names_domain(const struct spec *spec)
{
    for (size_t i = 0; i < spec->constraint_count; i++)
        if (strcmp(spec->constraints[i].field, "@region") == 0 ||
            strcmp(spec->constraints[i].field, "@zone") == 0)
            return true;
    return false;
}

// An agent outside the master's region gets only what names a region or a zone.
static bool allows_region(const struct marathon *m, const struct spec *spec, const char *region)
{
    return region == NULL || m->region == NULL || strcmp(region, m->region) == 0 ||
           names_domain(spec);
}

const char *nodes_tell_unsuited(const struct marathon *m, const struct spec *spec)
{
    unsigned lacking = spec->parts; // on all nodes
    MAP_FOREACH (nodes_all(m), entry)
        lacking &= ((const struct node *)entry->value)->broken_parts;
    if ((lacking & AGENT_PART_OCI) != 0)
        return "no agent has the runtime oci, which needs root, images, user namespaces and "
               "this release on agents and masters";
    if ((lacking & AGENT_PART_OVERLAY) != 0)
        return "no agent has private networks, which need the bridge, nftables, conntrack and this "
               "release on agents and masters";
    if ((lacking & AGENT_PART_BRIDGE) != 0)
        return "no agent has a bridge, which needs containernetworking-plugins, iptables and an "
               "address other than 127.0.0.1; `networks: [{mode: host}]` needs no bridge";
    if ((lacking & AGENT_PARTS_PROBED) != 0)
        return "all nodes have failed their network probes, as `mesos status` shows";
    if ((lacking & AGENT_PART_GPU_SHARES) != 0)
        return "no agent can share a GPU, which needs this release on agents and masters";
    if (partitions_defined(m)->count > 0 && partitions_matter(m, spec))
        return "no agent that the partitions open to it meets its constraints";
    return "no agent meets its constraints";
}

bool node_suits(const struct marathon *m, const struct node *node, const struct spec *spec,
                struct tally *tallies)
{
    if ((node->broken_parts & spec->parts & ~(unsigned)AGENT_PARTS_TRAFFIC) != 0 ||
        !allows_region(m, spec, node->region))
        return false;
    if (partitions_matter(m, spec)) {
        const struct partition_node facts = partition_node_of(node);
        if (!partitions_allow(m, spec, &facts))
            return false;
    }
    for (size_t i = 0; i < spec->constraint_count; i++) {
        struct tally none = {0}, *tally = tallies != NULL ? &tallies[i] : &none;
        if (!node_is_allowed(m, &spec->constraints[i], tally, node, spec->instances))
            return false;
    }
    return true;
}

// ---- the name in output ----

// Maps a name or host to the node's name. A word that several nodes share maps to itself.
static void add_word(struct map *by_word, const char *word, const char *shown)
{
    const char *other = map_get(by_word, word);
    map_put(by_word, word, TEXT(other == NULL || strcmp(other, shown) == 0 ? shown : word));
}

const char *nodes_shown_name(const struct marathon *m, const char *word)
{
    struct map *by_word = &m->nodes->by_word;
    if (by_word->count == 0) {
        MAP_FOREACH (&m->nodes->by_id, entry) {
            const struct node *node = entry->value;
            add_word(by_word, node->name, node->name);
            add_word(by_word, node->host, node->name);
        }
    }
    const char *shown = map_get(by_word, word);
    return shown != NULL ? shown : word;
}

// ---- an instance's node ----

// Falls back on the list of nodes if the task has no stored name.
const char *instance_node_name(const struct instance *i)
{
    if (i->node_name != NULL)
        return i->node_name;
    const struct node *node = i->agent_id != NULL ? nodes_find(i->marathon, i->agent_id) : NULL;
    return node != NULL && strcmp(node->name, node->host) != 0 ? node->name : i->host;
}

void instance_put_node_name(const struct instance *i, struct json_writer *w)
{
    const char *name = instance_node_name(i);
    if (name != i->host)
        JSON_KEY_STRING(w, "nodeName", name);
}

// ---- agents with GPUs ----

bool marathon_takes_gpus(const struct marathon *m)
{
    return m->options.has_gpus || m->nodes->takes_gpus;
}

bool nodes_keep_from_apps(struct marathon *m, const char *agent_id)
{
    if (!m->nodes->takes_gpus || m->nodes->is_open_to_all)
        return false;
    if (nodes_has_gpus(m, agent_id))
        return true;
    const struct node *node = nodes_find(m, agent_id);
    if (m->effects.list_nodes == NULL || (node != NULL && !node->is_unchecked))
        return false;
    m->nodes->apps_wait = true;
    return true;
}

bool nodes_has_gpus(const struct marathon *m, const char *agent_id)
{
    const struct node *node = nodes_find(m, agent_id);
    if (node != NULL && node->total.of[ROOM_GPUS] > 0)
        return true;
    const struct node_entry *entry = node_table_find(m, agent_id);
    return !m->nodes->is_known && entry != NULL && held_in_all(entry).of[ROOM_GPUS] > 0;
}

bool node_is_only_for_runs(const struct marathon *m, const struct node *node)
{
    return node->total.of[ROOM_GPUS] > 0 && !m->options.has_gpus && !m->nodes->is_open_to_all;
}

static void note_gpus(struct nodes *all, const struct node_list *list)
{
    all->may_have_gpus = list == NULL || node_list_has_gpus(list);
    if (list != NULL && list->gpu_rule != GPU_RULE_UNKNOWN)
        all->is_open_to_all = list->gpu_rule == GPU_RULE_OPEN;
}

static void take_gpus(struct marathon *m)
{
    if (marathon_takes_gpus(m))
        return;
    if (!m->nodes->may_have_gpus && m->effects.list_nodes != NULL)
        return;
    m->nodes->takes_gpus = true;
    m->may_have_other_roles = true; // the capability is told with them
}

// ---- changes ----

static uint64_t mix(uint64_t digest, const void *data, size_t size)
{
    return digest * UINT64_C(0x100000001b3) + map_hash(data, size);
}

static uint64_t find_digest(const struct nodes *all)
{
    uint64_t sum = all->is_known;
    MAP_FOREACH (&all->by_id, entry) {
        const struct node *node = entry->value;
        const int64_t numbers[] = {node->state,
                                   node->is_lost,
                                   node->window_start,
                                   node->window_end,
                                   (int64_t)node->attribute_count,
                                   node->broken_parts};
        uint64_t digest = mix(mix(0, node->id, strlen(node->id)), numbers, sizeof(numbers));
        digest = mix(digest, node->host, strlen(node->host));
        for (size_t i = 0; i < node->pool_count; i++) {
            digest = mix(digest, &node->pools[i].total, sizeof(struct amounts));
            digest = mix(digest, &node->pools[i].foreign, sizeof(struct amounts));
        }
        for (size_t i = 0; i < node->attribute_count; i++) {
            const struct node_attribute *one = &node->attributes[i];
            digest = mix(mix(digest, one->name, strlen(one->name)), one->value, strlen(one->value));
        }
        sum += digest;
    }
    return sum;
}

static void note_change(struct nodes *all)
{
    all->version++;
    all->digest = 0;
    timer_set(&all->marathon->timers, &all->timer, all->marathon->now.mono);
}

void nodes_note_change(struct marathon *m)
{
    note_change(m->nodes);
}

uint64_t nodes_count_lists(const struct marathon *m)
{
    return m->nodes->list_count;
}

// ---- offers ----

static struct amounts sum_pools(const struct node *node)
{
    struct amounts sum = {0};
    for (size_t i = 0; i < node->pool_count; i++)
        sum = amounts_sum(sum, node->pools[i].total);
    return sum;
}

static void add_unlisted(struct node *node, struct amounts more)
{
    node->unlisted = amounts_sum(node->unlisted, more);
    node->pools[0].total = amounts_sum(node->pools[0].total, more);
    node->total = amounts_sum(node->total, more);
}

static void enter(struct marathon *m, struct map *by_id, struct node *node)
{
    map_put(by_id, node->id, node);
    node->entry = node_table_get(m, node->id);
    node->entry->node = node;
    node->entry->new_volume_count = 0;
}

// Finds or adds an offer's node, and marks it active, since the offer is newer than the list.
// Returns NULL if there are too many nodes.
static struct node *find_offered(struct nodes *all, const Mesos__V1__Offer *offer)
{
    struct node *node = map_get(&all->by_id, offer->agent_id->value);
    if (node != NULL && node->state == NODE_ACTIVE)
        return node;
    if (node == NULL && all->by_id.count >= all->list->count + OFFERED_MAX)
        return NULL;
    if (node == NULL || amounts_are_zero(node->total)) {
        node = node_of_offer(all->list->arena, offer);
        node->is_unchecked = true;
        enter(all->marathon, &all->by_id, node);
        map_free(&all->by_word);
    }
    node->state = NODE_ACTIVE;
    node->is_lost = false;
    node->reason = NULL;
    node->since = 0;
    all->is_outdated = true;
    note_change(all);
    return node;
}

static void learn_from(struct marathon *m, const Mesos__V1__Offer *offer,
                       const struct resources *plain)
{
    struct node *node = find_offered(m->nodes, offer);
    struct amounts least = {0};
    if (node == NULL)
        return;
    for (size_t kind = 0; kind < ROOM_KINDS; kind++)
        least.of[kind] = resources_scalar_of(plain, room_names[kind], false);
    // A task's room may be offered before its end is reported. So take the maximum, not the sum.
    if (!m->nodes->is_known)
        least = amounts_sum(least, amounts_rest(held_plainly(node->entry), least));
    struct amounts more = amounts_rest(least, sum_pools(node));
    if (amounts_are_zero(more))
        return;
    add_unlisted(node, more);
    note_change(m->nodes);
}

bool nodes_note_offer(struct marathon *m, const Mesos__V1__Offer *offer,
                      const struct resources *plain)
{
    learn_from(m, offer, plain);
    bool has_gpus = nodes_has_gpus(m, offer->agent_id->value);
    if (has_gpus && !marathon_takes_gpus(m))
        m->nodes->is_open_to_all = true; // also if the master does not say so
    return has_gpus;
}

void nodes_note_loss(struct marathon *m, const char *agent_id)
{
    struct node *node = map_get(&m->nodes->by_id, agent_id);
    if (node == NULL || node->state == NODE_UNREACHABLE)
        return;
    node->state = NODE_UNREACHABLE;
    node->master_state = NULL;
    node->reason = "Not responding";
    node->since = marathon_now_ms(m);
    m->nodes->is_outdated = true;
    note_change(m->nodes);
}

// ---- the master's list ----

// Subtracts our own tasks, which Apache's master counts too. They take reserved resources first.
static void leave_out_own(struct node *node)
{
    struct amounts own = held_plainly(node->entry);
    node->foreign = amounts_rest(node->foreign, held_in_all(node->entry));
    for (size_t i = node->pool_count; i-- > 0;) {
        struct amounts part = amounts_least(own, node->pools[i].foreign);
        node->pools[i].foreign = amounts_rest(node->pools[i].foreign, part);
        own = amounts_rest(own, part);
    }
}

// Completes a node from the last list. The master forgets the size of an agent that is away, and
// does not know when an agent was deactivated.
static struct node *complete(const struct marathon *m, struct node_list *list, struct node *node)
{
    const struct node *before = nodes_find(m, node->id);
    if (before == NULL)
        return node;
    if (node->since == 0 && node->state != NODE_ACTIVE)
        node->since = before->state == node->state ? before->since : marathon_now_ms(m);
    if (node->state != NODE_UNREACHABLE || !amounts_are_zero(node->total)) {
        // If the master reports the same size as before, keep the part that only offers have shown.
        struct amounts listed = amounts_sum(sum_pools(node), before->unlisted),
                       had = sum_pools(before);
        if (memcmp(&listed, &had, sizeof(had)) == 0)
            add_unlisted(node, before->unlisted);
        return node;
    }
    struct node *kept = node_copy(list->arena, before);
    kept->state = node->state;
    kept->reason = node->reason;
    kept->since = node->since;
    kept->is_lost = node->is_lost;
    kept->is_busy = false;
    kept->foreign = (struct amounts){0};
    for (size_t i = 0; i < kept->pool_count; i++)
        kept->pools[i].foreign = (struct amounts){0};
    return kept;
}

static void adopt(struct marathon *m, struct node_list *list)
{
    struct nodes *all = m->nodes;
    struct map by_id = MAP_INIT, hosts = MAP_INIT;
    MAP_FOREACH (&all->by_id, at)
        ((struct node *)at->value)->entry->node = NULL;
    for (size_t i = 0; i < list->count; i++) {
        struct node *node = complete(m, list, &list->nodes[i]);
        bool is_away = node->state == NODE_UNREACHABLE && amounts_are_zero(list->nodes[i].total);
        if (node->host[0] == '\0')
            continue; // it is unreachable, and the registry lacks its host
        if (map_put(&hosts, node->name, node) != NULL && is_away)
            continue; // those come last, so another agent has taken its place
        enter(m, &by_id, node);
        if (!list->is_without_own)
            leave_out_own(node);
    }
    map_free(&hosts);
    map_free(&all->by_id);
    map_free(&all->by_word);
    node_list_free(all->list);
    all->by_id = by_id;
    all->list = list;
    node_table_sweep(m);
}

// Whether no agent has any resources, as when ACLs hide the role for which they are reserved.
static bool hides_sizes(const struct node_list *list)
{
    size_t active = 0;
    for (size_t i = 0; i < list->count; i++) {
        if (!amounts_are_zero(list->nodes[i].total))
            return false;
        active += list->nodes[i].state == NODE_ACTIVE;
    }
    return active > 0;
}

void marathon_take_nodes(struct marathon *m, struct node_list *list, struct instant now)
{
    struct nodes *all = m->nodes;
    m->now = now;
    if (list != NULL && hides_sizes(list))
        list = node_list_free(list);
    all->is_asked = false;
    all->list_count++;
    all->answered_at = now.mono;
    all->has_failed = list == NULL;
    all->is_known = list != NULL;
    note_gpus(all, list);
    if (list != NULL) {
        adopt(m, list);
        moved_follow_nodes(m);
    }
    MAP_FOREACH (&all->by_id, entry) // without the master's list, offers must do
        ((struct node *)entry->value)->is_unchecked = false;
    if (all->apps_wait)
        queue_want_offers(m);
    all->apps_wait = false;
    uint64_t digest = find_digest(all);
    if (digest != all->digest)
        all->version++;
    all->digest = digest;
    timer_set(&m->timers, &all->timer, now.mono);
}

// ---- asking ----

static bool can_ask(const struct marathon *m)
{
    return m->effects.list_nodes != NULL && m->is_subscribed;
}

// Returns when a list that may last so long is too old.
static int64_t find_end(const struct nodes *all, int64_t lasts_ns)
{
    if (all->answered_at == 0)
        return INT64_MIN;
    return all->answered_at + (all->has_failed ? REFUSED_NS : lasts_ns);
}

static void ask(struct marathon *m)
{
    struct nodes *all = m->nodes;
    all->is_asked = true;
    all->is_outdated = false;
    all->asked_at = m->now.mono;
    m->effects.list_nodes(m->ctx);
}

void nodes_follow(struct marathon *m, bool is_needed)
{
    struct nodes *all = m->nodes;
    if (is_needed)
        take_gpus(m);
    bool is_wanted = is_needed || all->apps_wait;
    bool may_move = m->options.roster != NULL && tenancies_exist(m); // see moved.h
    if ((!is_wanted && !may_move) || all->is_asked || !can_ask(m))
        return;
    int64_t lasts_ns = is_wanted ? find_period(all) : 2 * find_period(all);
    if (is_wanted && (all->is_outdated || all->apps_wait))
        lasts_ns = (int64_t)all->by_id.count * REQUEST_NS_PER_NODE + SUBMISSION_NS;
    int64_t end = find_end(all, lasts_ns);
    if (m->now.mono >= end)
        ask(m);
    else if (!timer_is_set(&all->timer) || all->timer.deadline > end)
        timer_set(&m->timers, &all->timer, end);
}

void nodes_renew(struct marathon *m)
{
    struct nodes *all = m->nodes;
    if (can_ask(m) && !all->is_asked && m->now.mono >= find_end(all, find_period(all)))
        ask(m);
}

bool nodes_await_first_list(struct marathon *m)
{
    bool is_awaited = m->nodes->is_asked && m->nodes->answered_at == 0;
    m->nodes->apps_wait |= is_awaited;
    return is_awaited;
}

bool nodes_are_answered(const struct marathon *m)
{
    if (m->effects.list_nodes == NULL)
        return true;
    return m->now.mono - PATIENCE_NS <= find_end(m->nodes, find_period(m->nodes));
}

void nodes_note_subscribed(struct marathon *m)
{
    m->nodes->answered_at = 0;
    timer_set(&m->timers, &m->nodes->timer, m->now.mono); // no offer may come without the list
}

// Whether the request brings work, whose answer warns if it fits no agent.
static bool brings_work(const struct marathon_request *request)
{
    static const char *const of_jobs[] = {"/v1/jobs", "/v0/scheduled-jobs", "/v1/scheduled-jobs",
                                          "/v1/scheduler/iso8601", "/v1/scheduler/dependency"};
    bool is_post = strcmp(request->method, "POST") == 0;
    if (strstr(request->path, "/actions/") != NULL)
        return false;
    for (size_t i = 0; i < ARRAY_COUNT(of_jobs); i++)
        if (text_starts_with(request->path, of_jobs[i]))
            return is_post || strcmp(request->method, "PUT") == 0;
    return is_post && text_starts_with(request->path, "/v1/runs");
}

// Whether the request may need the nodes' ports (apps/host_ports.h).
static bool names_fixed_port(const struct marathon_request *request)
{
    static const char *const fields[] = {"\"hostPort\"", "\"publishedPort\""};
    for (size_t i = 0; request->size > 0 && i < ARRAY_COUNT(fields); i++)
        if (memmem(request->body, request->size, fields[i], strlen(fields[i])) != NULL)
            return true;
    return false;
}

// After a restore, these requests are refused while an agent is away.
static bool may_start_again(const struct marathon_request *request)
{
    return text_ends_with(request->path, "/actions/release") ||
           text_ends_with(request->path, "/actions/requeue");
}

bool marathon_awaits_nodes(struct marathon *m, const struct marathon_request *request,
                           struct instant now)
{
    struct nodes *all = m->nodes;
    int64_t lasts_ns = (int64_t)all->by_id.count * REQUEST_NS_PER_NODE;
    m->now = now;
    if (brings_work(request) || names_fixed_port(request))
        lasts_ns += SUBMISSION_NS;
    else if (!text_starts_with(request->path, "/v1/queue/") &&
             !text_starts_with(request->path, "/v2/volumes") && !may_start_again(request))
        return false;
    if (!can_ask(m) || now.mono < find_end(all, lasts_ns))
        return false;
    if (!all->is_asked)
        ask(m);
    return now.mono - all->asked_at < PATIENCE_NS;
}
