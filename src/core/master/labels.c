// SPDX-License-Identifier: Apache-2.0

#include "master/labels.h"

#include <string.h>

#include "base/ascii.h"
#include "master/internal.h"
#include "model/attributes.h"
#include "model/bridge.h"
#include "model/broken_parts.h"
#include "model/gpu_share.h"
#include "model/id_range.h"
#include "model/lease.h"
#include "model/node_name.h"
#include "model/overlay.h"

#define KEY_CHARACTERS ASCII_ALNUM "_./-"
#define VALUE_CHARACTERS KEY_CHARACTERS ",:+=@"

// The attributes that one agent shows. The node's name is stored after `shown`.
struct labeled {
    Mesos__V1__Attribute **own; // in the agent's arena
    size_t own_count;
    Mesos__V1__Attribute name;
    Mesos__V1__Value__Text name_text;
    Mesos__V1__Attribute *shown[];
};

// ---- a node's labels ----

// Makes a label's attribute. "10" is a number, but "007" and "1.10" stay texts, digits intact.
static Mesos__V1__Attribute *make_attribute(struct arena *arena, const Mesos__V1__Label *label)
{
    Mesos__V1__Attribute **parsed;
    size_t count = 0;
    AUTO_BUF struct buf text = BUF_INIT;
    const char *pair = arena_printf(arena, "%s:%s", label->key, label->value);
    if (attributes_parse(pair, arena, &parsed, &count, NULL) == 0 && count == 1) {
        attribute_put_text(parsed[0], &text);
        if (text_is_equal(text.data, label->value))
            return parsed[0];
    }
    Mesos__V1__Attribute *attribute = WIRE_NEW(arena, Mesos__V1__Attribute, mesos__v1__attribute);
    attribute->name = label->key;
    attribute->type = MESOS__V1__VALUE__TYPE__TEXT;
    attribute->text = WIRE_NEW(arena, Mesos__V1__Value__Text, mesos__v1__value__text);
    attribute->text->value = label->value;
    return attribute;
}

// Returns NULL for an empty list.
static struct node_labels *node_labels_new(const Mesos__V1__Labels *labels)
{
    if (labels->n_labels == 0)
        return NULL;
    struct arena *arena = arena_new(512, 0);
    struct node_labels *made = arena_zalloc(arena, sizeof(*made));
    made->arena = arena;
    made->labels = WIRE_COPY(arena, Mesos__V1__Labels, labels);
    made->attributes = arena_calloc(arena, labels->n_labels, sizeof(*made->attributes));
    for (size_t i = 0; i < labels->n_labels; i++)
        if (labels->labels[i]->value != NULL)
            made->attributes[i] = make_attribute(arena, made->labels->labels[i]);
    return made;
}

static void node_labels_free(struct node_labels *labels)
{
    if (labels != NULL)
        arena_free(labels->arena);
}

// Returns the label's index, or the number of labels.
static size_t find_label(const Mesos__V1__Labels *labels, const char *key)
{
    size_t i = 0;
    while (i < labels->n_labels && strcmp(labels->labels[i]->key, key) != 0)
        i++;
    return i;
}

int master_labels_load(struct master *m, const char *node, ProtobufCMessage *message,
                       struct error *)
{
    struct node_labels *labels = node_labels_new((const Mesos__V1__Labels *)message);
    if (labels != NULL)
        node_labels_free(map_put(&m->labels, node, labels));
    return 0;
}

void master_labels_free(struct master *m)
{
    MAP_FOREACH (&m->labels, entry)
        node_labels_free(entry->value);
    map_free(&m->labels);
}

// ---- what an agent shows ----

const char *master_node_name(const struct agent *a)
{
    return a->labeled != NULL ? node_name_of_agent(a->info) : a->info->hostname;
}

const char *master_unreachable_name(const struct master *m, const struct unreachable_agent *u)
{
    const char *owner = master_agent_owner(m, u->id);
    return owner != NULL ? owner : u->hostname;
}

static const char *find_node(const struct master *m, const Mesos__V1__AgentInfo *info)
{
    const char *owner = master_agent_owner(m, info->id->value);
    return owner != NULL ? owner : info->hostname;
}

// Whether the agent's own attribute is hidden: by a label, or since only the master names a node.
static bool is_hidden(const Mesos__V1__Attribute *own, const struct node_labels *labels)
{
    if (strcmp(own->name, NODE_NAME_ATTRIBUTE) == 0)
        return true;
    return labels != NULL && find_label(labels->labels, own->name) < labels->labels->n_labels;
}

static void put_name(struct labeled *l, char *name)
{
    static char attribute[] = NODE_NAME_ATTRIBUTE;
    mesos__v1__attribute__init(&l->name);
    mesos__v1__value__text__init(&l->name_text);
    l->name.name = attribute;
    l->name.type = MESOS__V1__VALUE__TYPE__TEXT;
    l->name.text = &l->name_text;
    l->name_text.value = name;
}

struct labeled *master_labels_apply(const struct master *m, Mesos__V1__AgentInfo *info)
{
    const char *owner = master_agent_owner(m, info->id->value);
    const struct node_labels *labels = map_get(&m->labels, find_node(m, info));
    if (owner == NULL && labels == NULL &&
        node_name_find(info->attributes, info->n_attributes) == NULL)
        return NULL;
    size_t label_count = labels != NULL ? labels->labels->n_labels : 0;
    size_t most = info->n_attributes + label_count + 1, count = 0;
    size_t name_size = owner != NULL ? strlen(owner) + 1 : 0;
    struct labeled *l = mem_zalloc(sizeof(*l) + most * sizeof(Mesos__V1__Attribute *) + name_size);
    l->own = info->attributes;
    l->own_count = info->n_attributes;
    for (size_t i = 0; i < l->own_count; i++)
        if (!is_hidden(l->own[i], labels))
            l->shown[count++] = l->own[i];
    for (size_t i = 0; i < label_count; i++)
        if (labels->attributes[i] != NULL)
            l->shown[count++] = labels->attributes[i];
    if (owner != NULL) {
        put_name(l, memcpy(&l->shown[most], owner, name_size));
        l->shown[count++] = &l->name;
    }
    info->attributes = l->shown;
    info->n_attributes = count;
    return l;
}

Mesos__V1__AgentInfo master_labels_strip(const Mesos__V1__AgentInfo *info,
                                         const struct labeled *labeled)
{
    Mesos__V1__AgentInfo own = *info;
    if (labeled != NULL) {
        own.attributes = labeled->own;
        own.n_attributes = labeled->own_count;
    }
    return own;
}

static void apply_again(const struct master *m, Mesos__V1__AgentInfo *info,
                        struct labeled **labeled)
{
    *info = master_labels_strip(info, *labeled);
    mem_free(*labeled);
    *labeled = master_labels_apply(m, info);
}

// An agent that has just got its owner still points to the labels of its host name.
static bool may_show(const struct master *m, const Mesos__V1__AgentInfo *info, const char *node)
{
    return strcmp(info->hostname, node) == 0 || strcmp(find_node(m, info), node) == 0;
}

// Renews the attributes of all agents that may show the node's labels.
static void show_again(struct master *m, const char *node)
{
    MAP_FOREACH (&m->agents, entry) {
        struct agent *a = entry->value;
        if (!may_show(m, a->info, node))
            continue;
        master_before_agent(a);
        master_agent_rescind_offers(a);
        apply_again(m, a->info, &a->labeled);
        // A framework may have declined the agent because of its former labels.
        allocator_forget_filters(m->allocator, a->id);
        allocator_set_agent_info(m->allocator, a->id, a->info);
    }
    MAP_FOREACH (&m->recovered, entry) {
        struct recovered_agent *r = entry->value;
        if (!may_show(m, r->info, node))
            continue;
        master_before_change(m, RECORD_RECOVERED_AGENT, r, &r->seen);
        apply_again(m, r->info, &r->labeled);
    }
}

// ---- changing labels ----

struct change {
    struct write write;
    char *node;
    char *former_key;           // the host name, if the labels move from there; or NULL
    struct node_labels *labels; // NULL: the node has none left
};

static void free_change(struct write *write)
{
    struct change *change = CONTAINER_OF(write, struct change, write);
    node_labels_free(change->labels);
    mem_free(change->former_key);
    mem_free(change->node);
    mem_free(change);
}

static void replace_labels(struct master *m, const char *key, struct node_labels *labels)
{
    struct node_labels *former = map_remove(&m->labels, key);
    if (labels != NULL)
        map_put(&m->labels, key, labels);
    show_again(m, key);
    node_labels_free(former);
}

static void on_durable(struct write *write)
{
    struct change *change = CONTAINER_OF(write, struct change, write);
    struct master *m = write->master;
    replace_labels(m, change->node, TAKE_PTR(change->labels));
    if (change->former_key != NULL)
        replace_labels(m, change->former_key, NULL);
    log_info("The labels of node %s have changed", change->node);
    master_answer(m, write->waiter, 200, NULL);
}

// Whether a change of the node's labels is being written. The next change must wait for it.
static bool is_changing(const struct master *m, const char *node)
{
    MAP_FOREACH (&m->writes, entry) {
        struct write *write = entry->value;
        if (write->on_durable == on_durable &&
            strcmp(CONTAINER_OF(write, struct change, write)->node, node) == 0)
            return true;
    }
    return false;
}

// With `former_key`, the labels under that key go in the same write.
static void write_labels(struct master *m, const char *node, const Mesos__V1__Labels *labels,
                         const char *former_key, void *waiter)
{
    const char *key = arena_printf(m->scratch, "labels/%s", node);
    const struct master_item items[] = {
        labels->n_labels > 0 ? master_item_put(m, key, &labels->base)
                             : (struct master_item){.key = key},
        {.key = former_key != NULL ? arena_printf(m->scratch, "labels/%s", former_key) : NULL},
    };
    struct change *change = mem_zalloc(sizeof(*change));
    change->write =
        (struct write){.waiter = waiter, .on_durable = on_durable, .release = free_change};
    change->node = mem_strdup(node);
    change->former_key = mem_strdup(former_key);
    change->labels = node_labels_new(labels);
    master_write(m, &change->write, items, former_key != NULL ? 2 : 1);
}

static int change_labels(struct master *m, const char *node, const Mesos__V1__Labels *labels,
                         void *waiter, struct error *err)
{
    if (is_changing(m, node))
        return REFUSE(409, err, "The labels of %s are being changed: try again", node);
    write_labels(m, node, labels, NULL, waiter);
    return 0;
}

// Returns the host name that the registry has for the agent, or NULL.
static const char *find_stored_host(const struct master *m, const char *id)
{
    const struct agent *a = master_agent(m, id);
    const struct recovered_agent *r = map_get(&m->recovered, id);
    const struct unreachable_agent *u = map_get(&m->unreachable, id);
    if (a != NULL || r != NULL)
        return a != NULL ? a->info->hostname : r->info->hostname;
    return u != NULL ? u->hostname : NULL;
}

// Whether another agent without an owner has that host name, and so is still to get the labels.
static bool is_host_shared(const struct master *m, const char *host, const char *id)
{
    const struct map *const lists[] = {&m->agents, &m->recovered, &m->unreachable};
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++)
        MAP_FOREACH (lists[i], entry)
            if (strcmp(entry->key, id) != 0 && master_agent_owner(m, entry->key) == NULL &&
                text_is_equal(find_stored_host(m, entry->key), host))
                return true;
    return false;
}

static void hand_over(struct master *m, const char *host, const char *id, const char *machine)
{
    const struct node_labels *labels = host != NULL ? map_get(&m->labels, host) : NULL;
    if (labels == NULL || map_has(&m->labels, machine) || is_changing(m, machine))
        return;
    MAP_FOREACH (&m->agent_owners, entry)
        if (strcmp(entry->value, host) == 0)
            return; // The labels belong to the node of that name.
    write_labels(m, machine, labels->labels, is_host_shared(m, host, id) ? NULL : host, NULL);
}

void master_labels_hand_over(struct master *m, const char *id, const char *machine)
{
    hand_over(m, find_stored_host(m, id), id, machine);
}

void master_labels_hand_over_host(struct master *m, const char *host, const char *machine,
                                  struct instant now)
{
    master_enter(m, now);
    hand_over(m, host, "", machine);
}

// What the master knows of a node.
struct sighting {
    const char *node;
    bool has_agent;            // whose own attributes are known
    struct map own_attributes; // their names
};

static void sight(const Mesos__V1__AgentInfo *info, const struct labeled *labeled,
                  struct sighting *s)
{
    if (strcmp(node_name_of_agent(info), s->node) != 0)
        return;
    const Mesos__V1__AgentInfo own = master_labels_strip(info, labeled);
    s->has_agent = true;
    for (size_t i = 0; i < own.n_attributes; i++)
        map_put(&s->own_attributes, own.attributes[i]->name, s);
}

// Collects what the node's agents have as attributes. The caller frees `own_attributes`.
static struct sighting sight_node(const struct master *m, const char *node)
{
    struct sighting s = {.node = node};
    MAP_FOREACH (&m->agents, entry) {
        const struct agent *a = entry->value;
        sight(a->info, a->labeled, &s);
    }
    MAP_FOREACH (&m->recovered, entry) {
        const struct recovered_agent *r = entry->value;
        sight(r->info, r->labeled, &s);
    }
    return s;
}

static int check_change(const Mesos__V1__Label *label, struct error *err)
{
    if (!ascii_is_word(label->key, KEY_CHARACTERS, LABEL_KEY_SIZE_MAX))
        return error_set(err, -EINVAL,
                         "'%.80s' cannot be a label's key: take 1 to %d letters, digits and '_./-'",
                         label->key, LABEL_KEY_SIZE_MAX);
    if (strcmp(label->key, NODE_NAME_ATTRIBUTE) == 0 || strcmp(label->key, "hostname") == 0 ||
        strcmp(label->key, BROKEN_PARTS_ATTRIBUTE) == 0 || strcmp(label->key, OCI_ATTRIBUTE) == 0 ||
        strcmp(label->key, BRIDGE_ATTRIBUTE) == 0 || strcmp(label->key, OVERLAY_ATTRIBUTE) == 0 ||
        strcmp(label->key, GPU_SHARES_ATTRIBUTE) == 0 || strcmp(label->key, LEASE_ATTRIBUTE) == 0)
        return error_set(err, -EINVAL, "The key '%s' is reserved: take another key", label->key);
    if (label->value != NULL &&
        !ascii_is_word(label->value, VALUE_CHARACTERS, LABEL_VALUE_SIZE_MAX))
        return error_set(err, -EINVAL,
                         "'%.80s' cannot be the value of '%s': take 1 to %d letters, digits and "
                         "'_./-,:+=@'",
                         label->value, label->key, LABEL_VALUE_SIZE_MAX);
    return 0;
}

// `labels` has room for one more label. Removing a label that the agent has, or may have, as its
// own attribute leaves a label without a value.
static int apply_change(const struct sighting *s, Mesos__V1__Label *label,
                        Mesos__V1__Labels *labels, struct error *err)
{
    size_t at = find_label(labels, label->key);
    bool is_stored = at < labels->n_labels;
    if (label->value != NULL || !s->has_agent || map_has(&s->own_attributes, label->key)) {
        labels->labels[at] = label;
        labels->n_labels += !is_stored;
        return 0;
    }
    if (!is_stored)
        return error_set(err, -EINVAL, "Node %s has no label '%s'", s->node, label->key);
    labels->n_labels--;
    memmove(&labels->labels[at], &labels->labels[at + 1],
            (labels->n_labels - at) * sizeof(Mesos__V1__Label *));
    return 0;
}

static int merge(struct master *m, const struct sighting *s, const Mesos__V1__Labels *changes,
                 Mesos__V1__Labels *labels, struct error *err)
{
    const struct node_labels *former = map_get(&m->labels, s->node);
    size_t former_count = former != NULL ? former->labels->n_labels : 0;
    if (former == NULL && m->labels.count >= LABELED_NODES_MAX)
        return error_set(err, -EINVAL, "At most %d nodes can have labels", LABELED_NODES_MAX);
    if (changes->n_labels == 0 || changes->n_labels > LABELS_PER_NODE_MAX)
        return error_set(err, -EINVAL, "Give 1 to %d labels", LABELS_PER_NODE_MAX);
    labels->labels =
        arena_calloc(m->scratch, former_count + changes->n_labels, sizeof(Mesos__V1__Label *));
    for (size_t i = 0; i < former_count; i++)
        labels->labels[labels->n_labels++] = former->labels->labels[i];
    int r = 0;
    for (size_t i = 0; r == 0 && i < changes->n_labels; i++) {
        r = check_change(changes->labels[i], err);
        if (r == 0)
            r = apply_change(s, changes->labels[i], labels, err);
    }
    if (r == 0 && labels->n_labels > LABELS_PER_NODE_MAX)
        return error_set(err, -EINVAL, "A node can have at most %d labels", LABELS_PER_NODE_MAX);
    return r;
}

int master_label_node(struct master *m, const char *node, const Mesos__V1__Labels *changes,
                      void *waiter, struct instant now, struct error *err)
{
    master_enter(m, now);
    if (!ascii_is_word(node, KEY_CHARACTERS ":@", LABEL_VALUE_SIZE_MAX) ||
        strchr(node, '/') != NULL)
        return REFUSE(400, err, "A node with the name '%.80s' cannot have labels", node);
    struct sighting s = sight_node(m, node);
    Mesos__V1__Labels labels = MESOS__V1__LABELS__INIT;
    int status = merge(m, &s, changes, &labels, err) < 0
                     ? 400
                     : change_labels(m, node, &labels, waiter, err);
    map_free(&s.own_attributes);
    return status;
}

int master_unlabel_node(struct master *m, const char *node, void *waiter, struct instant now,
                        struct error *err)
{
    static const Mesos__V1__Labels none = MESOS__V1__LABELS__INIT;
    master_enter(m, now);
    return map_has(&m->labels, node) ? change_labels(m, node, &none, waiter, err) : 200;
}
