// SPDX-License-Identifier: Apache-2.0
//
// The cluster's agents as Slurm's nodes and partitions. The service tells a node's partitions.
// If it does not, the node is in "batch", and in those that its attribute `partition` lists.

#include <errno.h>
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/map.h"
#include "base/text.h"
#include "model/attributes.h"
#include "remote/cli_membership.h"
#include "slurm/views.h"
#include "wire/shape.h"

// ---- a node ----

// A set is written as "{a,b}".
static struct words split_attribute(struct arena *arena, const char *text)
{
    if (text[0] == '{' && text_ends_with(text, "}"))
        text = arena_strndup(arena, text + 1, strlen(text) - 2);
    return words_split(arena, text, ',');
}

static void complete(struct slurm_node *node, double used_cpus, bool is_busy)
{
    node->used_cpus = used_cpus < (double)node->cpus ? (int64_t)ceil(used_cpus) : node->cpus;
    if (!words_has(&node->partitions, SLURM_PARTITION))
        words_add(&node->partitions, SLURM_PARTITION);
    if (node->is_down)
        node->state = "down";
    else if (node->is_closed)
        node->state = is_busy ? "draining" : "drained";
    else if (node->is_resting)
        node->state = used_cpus > 0 ? "failing" : "fail";
    else if (used_cpus == 0)
        node->state = node->is_in_maintenance ? "maint" : "idle";
    else
        node->state = node->used_cpus < node->cpus ? "mixed" : "allocated";
}

// Lists a node's partitions. Those of its label keep their order, and come first.
static struct words read_partitions(const struct words *labelled, const struct json_tree *told)
{
    struct words names = {.arena = labelled->arena};
    WORDS_FOREACH (labelled, name)
        JSON_TREE_FOREACH (told, one)
            if (text_is_equal(one->text, name))
                words_add(&names, name);
    JSON_TREE_FOREACH (told, one)
        if (one->text != NULL && !words_has(&names, one->text))
            words_add(&names, one->text);
    return names;
}

// Jobs take whole units, so an app with 0.1 of 4 CPUs leaves 3.
static int64_t read_held_by_apps(const struct json_tree *node, const char *name, bool adds_headroom)
{
    double total = json_tree_number(json_tree_get(node, "total"), name);
    double held = json_tree_number(json_tree_get(node, "byServices"), name);
    if (adds_headroom)
        held += json_tree_number(json_tree_get(node, "headroom"), name);
    return (int64_t)total - (held < total ? (int64_t)(total - held + 0.0005) : 0);
}

static struct slurm_node read_node(const struct slurm *s, const struct json_tree *json)
{
    const struct json_tree *attributes = json_tree_get(json, "attributes");
    const struct json_tree *total = json_tree_get(json, "total");
    const struct json_tree *used = json_tree_get(json, "allocated");
    const struct json_tree *window = json_tree_get(json, "unavailability");
    const char *state = json_tree_text(json, "state");
    struct slurm_node node = {
        .names = {json_tree_text(json, json_tree_has(json, "name") ? "name" : "host"),
                  json_tree_text(json, "host"), json_tree_get(json, "address")->text,
                  json_tree_text(json, "id")},
        .address = json_tree_text(json, json_tree_has(json, "address") ? "address" : "host"),
        .reason = json_tree_get(json, "reason")->text,
        .since = json_tree_integer(json, "since") / 1000,
        .partitions = split_attribute(s->arena, json_tree_text(attributes, "partition")),
        .features = split_attribute(s->arena, json_tree_text(attributes, "features")),
        .gpu_type = json_tree_get(json, "gpuType")->text,
        .cpus = (int64_t)json_tree_number(total, "cpus"),
        .memory = (int64_t)json_tree_number(total, "mem"),
        .gpus = (int64_t)json_tree_number(total, "gpus"),
        .disk = (int64_t)json_tree_number(total, "disk"),
        .used_memory = (int64_t)json_tree_number(used, "mem"),
        .used_gpus = (int64_t)(json_tree_number(used, "gpus") + 0.9995),
        .gpu_rest = (1000 - (int64_t)(json_tree_number(used, "gpus") * 1000 + 0.5) % 1000) % 1000,
        .app_cpus = read_held_by_apps(json, "cpus", false),
        .app_memory = read_held_by_apps(json, "mem", false),
        .app_gpus = read_held_by_apps(json, "gpus", false),
        .kept_cpus = read_held_by_apps(json, "cpus", true),
        .kept_memory = read_held_by_apps(json, "mem", true),
        .is_down = strcmp(state, "unreachable") == 0,
    };
    node.is_closed = !node.is_down && strcmp(state, "active") != 0;
    node.is_resting = strcmp(state, "active") == 0 && json_tree_has(json, "rest");
    if (node.is_resting)
        node.reason = cli_clean(s->arena, json_tree_text(json, "rest"));
    if (json_tree_has(window, "start")) {
        node.window_start = json_tree_integer(window, "start") / 1000;
        node.window_end =
            json_tree_has(window, "end") ? json_tree_integer(window, "end") / 1000 : INT64_MAX;
    }
    node.is_in_maintenance = node.window_start <= s->now && s->now < node.window_end;
    complete(&node, json_tree_number(used, "cpus"), json_tree_is_true(json, "busy"));
    if (json_tree_has(json, "partitions"))
        node.partitions = read_partitions(&node.partitions, json_tree_get(json, "partitions"));
    return node;
}

static struct slurm_node read_down_node(const struct slurm *s, const struct json_tree *json)
{
    struct slurm_node node = read_node(s, json);
    node.is_closed = false;
    node.is_down = node.lacks_agent = true;
    node.state = "down";
    node.reason = "Maintenance";
    return node;
}

// ---- a node by the master's words ----

typedef Mesos__V1__Master__Response__GetAgents__Agent agent_message;

static const char *read_attribute(struct arena *arena, const agent_message *agent, const char *name)
{
    AUTO_BUF struct buf text = BUF_INIT;
    WIRE_FOREACH (agent->agent_info, attributes, one)
        if (strcmp(one->name, name) == 0 && text.size == 0)
            attribute_put_text(one, &text);
    return text.size > 0 ? arena_strdup(arena, text.data) : "";
}

static struct slurm_node read_agent(struct arena *arena, const agent_message *agent)
{
    Mesos__V1__Resource *const *total = agent->total_resources;
    Mesos__V1__Resource *const *used = agent->allocated_resources;
    size_t total_count = agent->n_total_resources, used_count = agent->n_allocated_resources;
    const char *gpu_type = read_attribute(arena, agent, "gpu_type");
    struct address address = {0};
    cli_agent_address(agent, &address, NULL);
    struct slurm_node node = {
        .names = node_names_of_agent(agent->agent_info, agent->pid),
        .address = arena_strdup(arena, address.host),
        .partitions = split_attribute(arena, read_attribute(arena, agent, "partition")),
        .features = split_attribute(arena, read_attribute(arena, agent, "features")),
        .gpu_type = gpu_type[0] != '\0' ? gpu_type : NULL,
        .cpus = (int64_t)cli_scalar(total, total_count, "cpus"),
        .memory = (int64_t)cli_scalar(total, total_count, "mem"),
        .gpus = (int64_t)cli_scalar(total, total_count, "gpus"),
        .disk = (int64_t)cli_scalar(total, total_count, "disk"),
        .used_memory = (int64_t)cli_scalar(used, used_count, "mem"),
        .used_gpus = (int64_t)cli_scalar(used, used_count, "gpus"),
        .is_closed = agent->drain_info != NULL || agent->deactivated,
    };
    node.is_down = !node.is_closed && !agent->active;
    if (agent->drain_info != NULL)
        node.reason = "Drained by an operator";
    else if (agent->deactivated)
        node.reason = "Deactivated by an operator";
    else if (node.is_down)
        node.reason = "Not responding";
    bool is_draining =
        agent->drain_info != NULL && agent->drain_info->state == MESOS__V1__DRAIN_STATE__DRAINING;
    complete(&node, cli_scalar(used, used_count, "cpus"), is_draining || used_count > 0);
    return node;
}

// ---- all of them ----

static int compare_nodes(const void *a, const void *b)
{
    return strverscmp(((const struct slurm_node *)a)->name, ((const struct slurm_node *)b)->name);
}

// Names and sorts the nodes. Two agents of one node get their host names, so jobs can tell them.
static void name_and_sort(struct slurm_node *nodes, size_t count)
{
    struct map firsts = MAP_INIT, shared = MAP_INIT;
    for (struct slurm_node *node = nodes; node < nodes + count; node++) {
        const struct slurm_node *other = map_put(&firsts, node->names.name, node);
        if (other != NULL && strcmp(other->names.hostname, node->names.hostname) != 0)
            map_put(&shared, node->names.name, node);
    }
    for (struct slurm_node *node = nodes; node < nodes + count; node++)
        node->name = map_has(&shared, node->names.name) ? node->names.hostname : node->names.name;
    map_free(&firsts);
    map_free(&shared);
    qsort(nodes, count, sizeof(*nodes), compare_nodes);
}

static int ask_master(struct slurm *s, struct slurm_node **ret_nodes, size_t *ret_count,
                      struct error *err)
{
    agent_message **agents;
    size_t count;
    int r = cli_master_agents(&s->cli, &agents, &count, err);
    if (r != 0)
        return r;
    struct slurm_node *nodes = arena_calloc(s->arena, count + 1, sizeof(*nodes));
    for (size_t i = 0; i < count; i++)
        nodes[i] = read_agent(s->arena, agents[i]);
    name_and_sort(nodes, count);
    *ret_nodes = nodes;
    *ret_count = count;
    return 0;
}

// After the service has failed with `code` and `err`: asks the master, and warns. If that fails
// too, the service's error stays.
static int ask_master_instead(struct slurm *s, int code, struct slurm_node **ret_nodes,
                              size_t *ret_count, struct error *err)
{
    struct error ignored;
    // A master that the user has not named may be of another cluster.
    if (s->cli.service != NULL && strcmp(s->cli.master_source, CLI_FROM_DEFAULT) == 0)
        return code;
    if (ask_master(s, ret_nodes, ret_count, &ignored) != 0)
        return code;
    slurm_say(s, "warning: these are the master's agents, since mesos-marathon does not tell: %s",
              err->text);
    return 0;
}

// Only the service knows the nodes of such partitions.
static bool defines_partitions(const struct json_tree *answer)
{
    JSON_TREE_FOREACH (json_tree_get(answer, "partitions"), one)
        if (json_tree_is_true(one, "defined"))
            return true;
    return false;
}

int slurm_get_nodes(struct slurm *s, struct slurm_node **ret_nodes, size_t *ret_count,
                    struct error *err)
{
    struct json_tree *answer = NULL;
    s->has_partial_nodes = false;
    s->partitions = NULL;
    int r = slurm_ask(s, "/v1/queue/nodes", NULL, &answer, err);
    if (r != 0)
        return ask_master_instead(s, r, ret_nodes, ret_count, err);
    if (!json_tree_is_true(answer, "complete")) {
        // The user's own login may see more than the service's.
        r = error_set(err, -EAGAIN, "the master does not list them for it");
        if (!defines_partitions(answer) && ask_master_instead(s, r, ret_nodes, ret_count, err) == 0)
            return 0;
        slurm_say(
            s, "warning: the master does not list its agents, so some may be missing or outdated");
        s->has_partial_nodes = true;
    }
    if (json_tree_get(answer, "partitions")->count > 0)
        s->partitions = json_tree_get(answer, "partitions");
    const struct json_tree *list = json_tree_get(answer, "nodes");
    const struct json_tree *down = json_tree_get(answer, "down");
    struct slurm_node *nodes =
        arena_calloc(s->arena, list->count + down->count + 1, sizeof(*nodes));
    size_t count = 0;
    JSON_TREE_FOREACH (list, one)
        nodes[count++] = read_node(s, one);
    JSON_TREE_FOREACH (down, one)
        nodes[count++] = read_down_node(s, one);
    name_and_sort(nodes, count);
    *ret_nodes = nodes;
    *ret_count = count;
    return 0;
}

static int look(struct slurm *s, const struct json_tree **ret_reservations,
                struct slurm_node **ret_nodes, size_t *ret_count, struct error *err)
{
    int r = ret_reservations != NULL ? slurm_get_reservations(s, ret_reservations, err) : 0;
    return r == 0 ? slurm_get_nodes(s, ret_nodes, ret_count, err)
                  : ask_master_instead(s, r, ret_nodes, ret_count, err);
}

int slurm_look_at_nodes(struct slurm *s, const struct json_tree **ret_reservations,
                        struct slurm_node **ret_nodes, size_t *ret_count, struct error *err)
{
    s->is_hasty = true;
    int r = look(s, ret_reservations, ret_nodes, ret_count, err);
    s->is_hasty = false;
    if (r != CLI_ERROR_UNREACHABLE)
        return r;
    s->cli.has_leader = false;
    return look(s, ret_reservations, ret_nodes, ret_count, err);
}

bool slurm_lists_node(const struct words *list, const struct slurm_node *node)
{
    return words_has(list, node->names.name) || words_has(list, node->names.hostname);
}

static void add_once(struct words *list, struct map *seen, const char *name)
{
    if (map_put(seen, name, list) == NULL)
        words_add(list, name);
}

int slurm_resolve_nodes(const struct slurm_node *nodes, size_t count, struct words *list,
                        const char **ret_unknown, struct error *err)
{
    struct words resolved = {.arena = list->arena};
    struct map exact = MAP_INIT, seen = MAP_INIT;
    const char *unknown = NULL;
    int r = 0;
    for (size_t i = 0; i < count; i++)
        map_put(&exact, nodes[i].name, list);
    for (size_t at = 0; at < list->count && r == 0; at++) {
        struct node_search search = {.word = list->items[at]};
        bool is_exact = map_has(&exact, search.word);
        for (size_t i = 0; i < count && !is_exact; i++)
            node_search_offer(&search, &nodes[i].names, NULL);
        if (search.count == 0) {
            unknown = unknown == NULL && !is_exact ? search.word : unknown;
            add_once(&resolved, &seen, search.word);
            continue;
        }
        r = node_search_end(&search, err);
        for (size_t i = 0; i < count; i++)
            if (node_search_has(&search, &nodes[i].names))
                add_once(&resolved, &seen, nodes[i].name);
    }
    map_free(&exact);
    map_free(&seen);
    if (r != 0)
        return error_wrap(err, -EINVAL, "Invalid node name specified");
    *list = resolved;
    *ret_unknown = unknown;
    return 0;
}

const char *slurm_default_partition(const struct slurm *s)
{
    return s->partitions != NULL ? json_tree_text(s->partitions->first, "name") : SLURM_PARTITION;
}

const struct json_tree *slurm_find_partition(const struct slurm *s, const char *name)
{
    if (s->partitions != NULL)
        JSON_TREE_FOREACH (s->partitions, one)
            if (strcmp(json_tree_text(one, "name"), name) == 0)
                return one;
    return json_tree_new(s->arena, JSON_TREE_OBJECT, NULL);
}

const char *slurm_partition_time(const struct slurm *s, const char *name, const char *key,
                                 bool is_full, const char *none)
{
    int64_t seconds = json_tree_integer(slurm_find_partition(s, name), key);
    return seconds > 0 ? slurm_text_span(s->arena, seconds, is_full) : none;
}

struct words slurm_list_partitions(const struct slurm *s, const struct slurm_node *nodes,
                                   size_t count)
{
    struct words names = {.arena = s->arena};
    words_add(&names, slurm_default_partition(s));
    for (size_t i = 0; i < count; i++)
        WORDS_FOREACH (&nodes[i].partitions, one)
            if (!words_has(&names, one))
                words_add(&names, one);
    if (s->partitions != NULL)
        JSON_TREE_FOREACH (s->partitions, one)
            if (!words_has(&names, json_tree_text(one, "name")))
                words_add(&names, json_tree_text(one, "name"));
    return names;
}

const char *slurm_text_gres(struct arena *arena, const char *type, int64_t count)
{
    if (type == NULL)
        return arena_printf(arena, "gpu:%" PRId64, count);
    return arena_printf(arena, "gpu:%s:%" PRId64, type, count);
}

struct words slurm_list_users(struct arena *arena, const struct json_tree *settings)
{
    struct words users = {.arena = arena};
    JSON_TREE_FOREACH (json_tree_get(settings, "users"), one)
        if (one->text != NULL && one->text[0] != '@')
            words_add(&users, one->text);
    JSON_TREE_FOREACH (json_tree_get(settings, "groupUsers"), one)
        if (one->text != NULL && !words_has(&users, one->text))
            words_add(&users, one->text);
    return users;
}
