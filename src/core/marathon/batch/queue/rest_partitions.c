// SPDX-License-Identifier: Apache-2.0
//
// /v1/queue/partitions. A change ends no task. Its answer warns of what it means for waiting runs.

#include <errno.h>

#include "marathon/agents/nodes.h"
#include "marathon/batch/jobs/run_partition.h"
#include "marathon/batch/queue/groups.h"
#include "marathon/batch/queue/queue_parts.h"
#include "marathon/batch/queue/rest_parts.h"

enum { PARTITIONS_MAX = 100 };

static bool has_node(const struct marathon *m, const char *names, const struct node *node)
{
    const struct partition_node facts = partition_node_of(node);
    return partitions_have(m, names, &facts);
}

// Returns whether some node is in both partitions.
static bool share_node(const struct marathon *m, const char *names, const char *others)
{
    MAP_FOREACH (nodes_all(m), entry)
        if (has_node(m, names, entry->value) && has_node(m, others, entry->value))
            return true;
    return false;
}

bool partition_is_empty(const struct marathon *m, const char *names)
{
    return !share_node(m, names, names);
}

// ---- showing ----

static void show_partition(const struct marathon *m, const char *name, struct json_writer *w)
{
    json_object_open(w);
    partition_put(m, name, w);
    DOC_OPEN_ARRAY(w, "currentNodes");
    MAP_FOREACH (nodes_all(m), entry)
        if (has_node(m, name, entry->value))
            json_string(w, ((const struct node *)entry->value)->name);
    json_array_close(w);
    json_object_close(w);
}

static void show(struct rest_call *c)
{
    struct json_writer w;
    if (c->id != NULL) {
        rest_open(c, &w);
        show_partition(c->marathon, c->id, &w);
        return;
    }
    rest_open_object(c, &w);
    DOC_OPEN_ARRAY(&w, "partitions");
    for (const char **name = partitions_list(c->marathon, c->arena); *name != NULL; name++)
        show_partition(c->marathon, *name, &w);
    json_array_close(&w);
    json_object_close(&w);
}

// ---- checking ----

static void resolve_node(struct rest_call *c, struct problems *p, char **word)
{
    const struct node_search search = nodes_search(c->marathon, *word);
    struct error err;
    if (search.count == 1)
        *word = arena_strdup(c->arena, ((const struct node *)search.found)->name);
    else if (node_search_end(&search, &err) == -ENOTUNIQ)
        problem_add_member(p, NULL, "nodes", "%s", err.text);
    else if (nodes_are_current(c->marathon))
        problem_add_member(p, NULL, "nodes", "'%s' is no node. `mesos queue nodes` lists them",
                           *word);
}

// Replaces each word by a node's name, and drops repetitions. A node that the partition lists
// already may be away.
static void check_nodes(struct rest_call *c, struct problems *p, Marathon__QueuePartition *given)
{
    const struct partition *former = map_get(partitions_defined(c->marathon), c->id);
    struct map known = MAP_INIT, seen = MAP_INIT;
    size_t kept = 0, down_count;
    const struct node *down = nodes_down(c->marathon, &down_count);
    map_put(&known, PARTITION_ALL_NODES, c);
    for (size_t i = 0; i < down_count; i++)
        map_put(&known, down[i].name, c);
    MAP_FOREACH (nodes_all(c->marathon), entry) {
        map_put(&known, ((const struct node *)entry->value)->name, c);
        map_put(&known, ((const struct node *)entry->value)->host, c);
    }
    for (size_t i = 0; i < given->n_nodes && p->details == NULL; i++) {
        char *word = given->nodes[i];
        if (!map_has(&known, word) && (former == NULL || !map_has(&former->nodes, word)))
            resolve_node(c, p, &word);
        if (map_put(&seen, word, word) == NULL)
            given->nodes[kept++] = word;
    }
    given->n_nodes = kept;
    map_free(&known);
    map_free(&seen);
}

static void check(struct rest_call *c, struct problems *p, Marathon__QueuePartition *given)
{
    const struct map *all = partitions_defined(c->marathon);
    queue_check_name(p, "a partition", c->id);
    queue_check_list(p, "nodes", given->nodes, given->n_nodes);
    queue_check_list(p, "users", given->users, given->n_users);
    if (given->has_max_time && given->default_time > given->max_time)
        problem_add_member(p, NULL, "defaultTime", "must not exceed the maximum time, %lld seconds",
                           (long long)given->max_time);
    if (all->count >= PARTITIONS_MAX && !map_has(all, c->id))
        problem_add(p, NULL, "There are %d partitions already. Delete a partition first",
                    PARTITIONS_MAX);
    if (p->details == NULL)
        check_nodes(c, p, given);
}

// ---- changing ----

// Counts the waiting runs that their partitions keep from starting.
static size_t count_stranded(struct marathon *m)
{
    static bool answers[] = {false, true};
    struct map emptiness = MAP_INIT; // a run's partitions -> one of `answers`
    size_t count = 0;
    TREE_FOREACH (&m->runs->active, node) {
        const struct run *run = CONTAINER_OF(node, struct run, in_active);
        const char *names = run_partition(run);
        if (run->counts[ELEMENT_PENDING] == 0)
            continue;
        if (!map_has(&emptiness, names))
            map_put(&emptiness, names, &answers[partition_is_empty(m, names)]);
        count += *(bool *)map_get(&emptiness, names) || run_find_partition_bar(run) != NULL;
    }
    map_free(&emptiness);
    return count;
}

static void define(struct rest_call *c, const Marathon__QueuePartition *given)
{
    struct marathon *m = c->marathon;
    size_t before = count_stranded(m);
    partition_define(m, c->id, given);
    groups_apply(m);
    runs_review_owners(m);
    runs_settle(m);
    size_t after = count_stranded(m);
    if (after > before)
        rest_warn(
            c,
            "%zu waiting %s can no longer start. `mesos queue list` shows why, and `mesos job "
            "update` changes a time limit or a partition",
            after - before, after - before == 1 ? "run" : "runs");
}

// Returns whether the other partition lets runs do what `given` forbids.
static bool is_laxer(const struct partition *other, const Marathon__QueuePartition *given)
{
    if (other == NULL)
        return given->has_max_time || given->n_users > 0;
    if (other->given->preemptible || other->users.count > 0)
        return false;
    return given->n_users > 0 || (given->has_max_time && !other->given->has_max_time);
}

static void warn_of_nodes(struct rest_call *c, const Marathon__QueuePartition *given)
{
    const struct marathon *m = c->marathon;
    const char *usual = partitions_default(m);
    if (!nodes_are_current(m))
        return;
    if (partition_is_empty(m, c->id))
        rest_warn(c, "The partition has no nodes. Name them with --nodes, which also takes ALL");
    else if (partition_is_empty(m, usual))
        rest_warn(c,
                  "The default partition has no nodes now. `mesos queue partition %s --nodes=ALL` "
                  "opens all nodes to it",
                  usual);
    for (const char **name = partitions_list(m, c->arena); *name != NULL; name++) {
        if (!is_laxer(map_get(partitions_defined(m), *name), given) || !share_node(m, c->id, *name))
            continue;
        rest_warn(c,
                  "The partition '%.100s' has some of these nodes too, without these rules. Give "
                  "it rules, or other nodes",
                  *name);
        return;
    }
}

static void put(struct rest_call *c)
{
    struct problems p = {.arena = c->arena};
    Marathon__QueuePartition *given = queue_read_body(c, &p, &shape_queue_partition);
    if (given == NULL)
        return;
    check(c, &p, given);
    if (rest_refuse(c, &p) || !groups_check(c, (const char *const *)given->users, given->n_users))
        return;
    define(c, given);
    warn_of_nodes(c, given);
    if (!given->is_default && given->has_is_default &&
        strcmp(c->id, partitions_default(c->marathon)) == 0)
        rest_warn(c, "This partition stays the default until another partition becomes that");
    queue_warn_of_strangers(c, (const char *const *)given->users, given->n_users);
    show(c);
}

void rest_partitions(struct rest_call *c)
{
    if (!queue_read_name(c, "/v1/queue/partitions"))
        return;
    if (rest_is(c, "PUT")) {
        put(c);
    } else if (c->id != NULL && !partition_exists(c->marathon, c->id)) {
        queue_refuse_missing(c, "partition", "partitions");
    } else if (rest_is_get(c)) {
        show(c);
    } else if (!map_has(partitions_defined(c->marathon), c->id)) {
        marathon_answer_error(c->answer, 404,
                              "The partition '%.100s' has no settings to delete. It exists as the "
                              "default, or by the nodes' labels",
                              c->id);
    } else {
        define(c, NULL);
        c->answer->status = 204;
    }
}
