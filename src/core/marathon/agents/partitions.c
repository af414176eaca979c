// SPDX-License-Identifier: Apache-2.0

#include "marathon/agents/partitions.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/words.h"
#include "marathon/agents/nodes.h"
#include "marathon/instances/holding.h"
#include "marathon/state/user_list.h"

struct partitions {
    struct map defined;      // name -> struct partition
    struct map restricting;  // those with users
    struct partition *usual; // the default; NULL: that is "batch"
};

// ---- life cycle ----

void partitions_begin(struct marathon *m)
{
    m->partitions = arena_zalloc(m->arena, sizeof(*m->partitions));
}

static void free_partition(struct partitions *all, struct partition *partition)
{
    if (all->usual == partition)
        all->usual = NULL;
    map_remove(&all->defined, partition->name);
    map_remove(&all->restricting, partition->name);
    map_free(&partition->nodes);
    map_free(&partition->users);
    arena_free(partition->arena);
    mem_free(partition);
}

void partitions_free(struct marathon *m)
{
    MAP_FOREACH (&m->partitions->defined, entry)
        free_partition(m->partitions, entry->value);
    map_free(&m->partitions->defined);
    map_free(&m->partitions->restricting);
}

void partition_define(struct marathon *m, const char *name, const Marathon__QueuePartition *given)
{
    struct partitions *all = m->partitions;
    struct partition *partition = map_get(&all->defined, name);
    if (partition != NULL)
        free_partition(all, partition);
    marathon_keep(m, &stored_partition, name);
    nodes_note_change(m);
    if (given == NULL)
        return;
    partition = mem_zalloc(sizeof(*partition));
    partition->arena = arena_new(0, 0);
    partition->name = arena_strdup(partition->arena, name);
    partition->given = WIRE_COPY(partition->arena, Marathon__QueuePartition, given);
    WIRE_FOREACH (given, nodes, node)
        map_put(&partition->nodes, node, partition);
    WIRE_FOREACH (given, users, user)
        map_put(&partition->users, user, partition);
    map_put(&all->defined, name, partition);
    if (given->n_users > 0)
        map_put(&all->restricting, name, partition);
    if (!given->is_default)
        return;
    if (all->usual != NULL) {
        all->usual->given->is_default = false;
        marathon_keep(m, &stored_partition, all->usual->name);
    }
    all->usual = partition;
}

const struct map *partitions_defined(const struct marathon *m)
{
    return &m->partitions->defined;
}

const char *partitions_default(const struct marathon *m)
{
    return m->partitions->usual != NULL ? m->partitions->usual->name : PARTITION_BATCH;
}

bool partitions_restrict(const struct marathon *m)
{
    return m->partitions->restricting.count > 0;
}

bool partition_admits(const struct partition *partition, const char *user)
{
    return partition->users.count == 0 || (user != NULL && map_has(&partition->users, user));
}

// ---- their nodes ----

// Moves *at to the next name in a list like "a,b" or "{a,b}", and returns its size. 0 is the end.
static size_t find_name(const char **at)
{
    if (*at == NULL)
        return 0;
    *at += strspn(*at, ",{}");
    return strcspn(*at, ",{}");
}

static bool list_has(const char *list, const char *name, size_t name_size)
{
    for (size_t size; (size = find_name(&list)) > 0; list += size)
        if (size == name_size && memcmp(list, name, size) == 0)
            return true;
    return false;
}

struct partition_node partition_node_of(const struct node *node)
{
    return (struct partition_node){node->name, node->host, node_value_of(node, PARTITION_LABEL)};
}

static bool names_node(const struct partition *partition, const struct partition_node *node)
{
    const struct map *nodes = &partition->nodes;
    return map_has(nodes, PARTITION_ALL_NODES) || map_has(nodes, node->name) ||
           map_has(nodes, node->host) ||
           list_has(node->label, partition->name, strlen(partition->name));
}

static bool is_restricted(const struct partitions *all, const struct partition_node *node)
{
    MAP_FOREACH (&all->restricting, entry)
        if (names_node(entry->value, node))
            return true;
    return false;
}

static bool has_node(const struct partitions *all, const char *name, size_t size,
                     const struct partition_node *node)
{
    const struct partition *partition = map_get_n(&all->defined, name, size);
    bool is_batch = size == strlen(PARTITION_BATCH) && memcmp(name, PARTITION_BATCH, size) == 0;
    if (partition == NULL)
        return (is_batch || list_has(node->label, name, size)) && !is_restricted(all, node);
    if (names_node(partition, node))
        return true;
    return is_batch && partition->nodes.count == 0 && !is_restricted(all, node);
}

bool partitions_have(const struct marathon *m, const char *names, const struct partition_node *node)
{
    for (size_t size; (size = find_name(&names)) > 0; names += size)
        if (has_node(m->partitions, names, size, node))
            return true;
    return false;
}

bool partitions_open_to(const struct marathon *m, const char *user,
                        const struct partition_node *node)
{
    bool is_closed = false;
    MAP_FOREACH (&m->partitions->restricting, entry) {
        if (!partitions_have(m, entry->key, node))
            continue;
        if (partition_admits(entry->value, user))
            return true;
        is_closed = true;
    }
    if (!is_closed)
        return true;
    // An app cannot be preempted, so a preemptible partition opens no node to it.
    const struct partition *usual = map_get(&m->partitions->defined, partitions_default(m));
    return usual != NULL && !usual->given->preemptible && partition_admits(usual, user) &&
           names_node(usual, node);
}

bool partitions_matter(const struct marathon *m, const struct spec *spec)
{
    if (spec->partition != NULL)
        return m->partitions->defined.count > 0 || strcmp(spec->partition, PARTITION_BATCH) != 0;
    return partitions_restrict(m) && holding_counts_user(m, spec->user);
}

bool partitions_allow(const struct marathon *m, const struct spec *spec,
                      const struct partition_node *node)
{
    if (spec->partition != NULL)
        return partitions_have(m, spec->partition, node);
    return !holding_counts_user(m, spec->user) || partitions_open_to(m, spec->user, node);
}

// ---- their names ----

static void add_labels(struct map *names, const struct node *node)
{
    const char *at = node_value_of(node, PARTITION_LABEL);
    for (size_t size; (size = find_name(&at)) > 0; at += size) {
        if (map_get_n(names, at, size) != NULL)
            continue;
        AUTO_FREE char *name = mem_strndup(at, size);
        map_put(names, name, names);
    }
}

static void find_names(const struct marathon *m, struct map *names)
{
    size_t count;
    const struct node *down = nodes_down(m, &count);
    MAP_FOREACH (nodes_all(m), entry)
        add_labels(names, entry->value);
    for (size_t i = 0; i < count; i++)
        add_labels(names, &down[i]);
    map_remove(names, PARTITION_BATCH);
    MAP_FOREACH (&m->partitions->defined, entry)
        map_put(names, entry->key, names);
}

bool partition_exists(const struct marathon *m, const char *name)
{
    if (strcmp(name, partitions_default(m)) == 0 || map_has(&m->partitions->defined, name))
        return true;
    struct map names = MAP_INIT;
    find_names(m, &names);
    bool exists = map_has(&names, name);
    map_free(&names);
    return exists;
}

const char **partitions_list(const struct marathon *m, struct arena *arena)
{
    struct map names = MAP_INIT;
    size_t count = 0;
    find_names(m, &names);
    map_remove(&names, partitions_default(m));
    const char **list = arena_calloc(arena, names.count + 2, sizeof(*list));
    list[count++] = arena_strdup(arena, partitions_default(m));
    MAP_FOREACH (&names, entry)
        list[count++] = arena_strdup(arena, entry->key);
    map_free(&names);
    qsort((void *)(list + 1), count - 1, sizeof(*list), words_compare);
    return list;
}

// ---- as JSON ----

void partition_put(const struct marathon *m, const char *name, struct json_writer *w)
{
    static const Marathon__QueuePartition none = MARATHON__QUEUE_PARTITION__INIT;
    const struct partition *partition = map_get(&m->partitions->defined, name);
    const Marathon__QueuePartition *given = partition != NULL ? partition->given : &none;
    JSON_KEY_STRING(w, "name", name);
    JSON_KEY_BOOL(w, "defined", partition != NULL);
    JSON_KEY_BOOL(w, "default", strcmp(name, partitions_default(m)) == 0);
    JSON_KEY_BOOL(w, "preemptible", given->preemptible);
    doc_put_texts(w, "nodes", given->nodes, given->n_nodes);
    doc_put_texts(w, "users", given->users, given->n_users);
    if (partition != NULL)
        user_list_put_members(&partition->users, w);
    if (given->has_default_time)
        JSON_KEY_I64(w, "defaultTime", given->default_time);
    if (given->has_max_time)
        JSON_KEY_I64(w, "maxTime", given->max_time);
}

void partitions_put_of_node(const struct marathon *m, const char **names, const struct node *node,
                            struct json_writer *w)
{
    const struct partition_node facts = partition_node_of(node);
    DOC_OPEN_ARRAY(w, "partitions");
    for (; *names != NULL; names++)
        if (partitions_have(m, *names, &facts))
            json_string(w, *names);
    json_array_close(w);
}

static char *write_partition(const struct marathon *m, const char *id)
{
    const struct partition *partition = map_get(&m->partitions->defined, id);
    if (partition == NULL)
        return NULL;
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &text);
    shape_put(&w, &shape_queue_partition, partition->given, SHAPE_STORED);
    return buf_take(&text);
}

static int read_partition(struct marathon *m, const struct stored_record *record, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const Marathon__QueuePartition *given = shape_load(arena, &shape_queue_partition, record->json);
    if (given == NULL)
        return error_set(err, -EBADMSG, "it is damaged");
    partition_define(m, record->id, given);
    return 0;
}

const struct stored_kind stored_partition = {
    .prefix = "queue-partition",
    .id = STORED_BY_NAME,
    .write = write_partition,
    .read = read_partition,
};
