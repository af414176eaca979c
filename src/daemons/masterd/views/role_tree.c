// SPDX-License-Identifier: Apache-2.0
//
// Nodes, names and sums all live in the tree's arena.

#include "masterd/views/role_tree.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "model/value.h"
#include "wire/wire.h"

enum { NAMES_MAX = 64 }; // of resources in one sum; others are left out

struct role_tree {
    struct arena *arena;
    struct map nodes;         // name -> struct role_node
    struct role_node *recent; // the last one looked up, which is usually the next too
    struct role_node **list;  // the known ones, sorted; NULL: role_tree_next was not called yet
    size_t count, next;       // of `list`
    bool is_fixed;            // by --roles: no more become known
    enum role_tree_kind kind;
};

// ---- amounts ----

static void add_amount(struct role_amounts *to, struct arena *arena, const char *name,
                       int64_t amount)
{
    for (uint32_t i = 0; i < to->count; i++) {
        if (strcmp(to->list[i].name, name) == 0) {
            to->list[i].amount = scalar_add(to->list[i].amount, amount); // or less, if negative
            return;
        }
    }
    if (to->count == NAMES_MAX)
        return;
    if (to->count == to->capacity) {
        to->capacity = to->capacity * 2 + 4;
        struct role_amount *list = arena_calloc(arena, to->capacity, sizeof(*list));
        if (to->count > 0)
            memcpy(list, to->list, to->count * sizeof(*list));
        to->list = list;
    }
    to->list[to->count++] = (struct role_amount){arena_strdup(arena, name), amount};
}

void role_amounts_add(struct role_amounts *to, struct arena *arena, const struct role_amounts *from,
                      int sign)
{
    for (uint32_t i = 0; i < from->count; i++)
        add_amount(to, arena, from->list[i].name, sign * from->list[i].amount);
}

int64_t role_amounts_get(const struct role_amounts *amounts, const char *name)
{
    for (uint32_t i = 0; i < amounts->count; i++)
        if (strcmp(amounts->list[i].name, name) == 0)
            return amounts->list[i].amount;
    return 0;
}

// ---- roles ----

// `name` must live in the arena.
static struct role_node *add_node(struct role_tree *tree, const char *name)
{
    struct role_node *node = arena_zalloc(tree->arena, sizeof(*node));
    node->name = name;
    node->weight = 1;
    map_add_borrowed(&tree->nodes, name, node);
    return node;
}

// Finds the role, or creates it along with its ancestors.
static struct role_node *get_node(struct role_tree *tree, const char *role)
{
    if (tree->recent != NULL && strcmp(tree->recent->name, role) == 0)
        return tree->recent;
    struct role_node *found = map_get(&tree->nodes, role);
    if (found != NULL)
        return tree->recent = found;
    found = tree->recent = add_node(tree, arena_strdup(tree->arena, role));
    const char *slash;
    for (struct role_node *node = found; (slash = strrchr(node->name, '/')) != NULL;
         node = node->parent) {
        size_t size = (size_t)(slash - node->name);
        node->parent = map_get_n(&tree->nodes, node->name, size);
        if (node->parent != NULL)
            break;
        node->parent = add_node(tree, arena_strndup(tree->arena, node->name, size));
    }
    return found;
}

static void make_known(struct role_node *node)
{
    for (; node != NULL && !node->is_known; node = node->parent)
        node->is_known = true;
}

// As get_node, and lists the role unless --roles fixes the list.
static struct role_node *use_role(struct role_tree *tree, const char *role)
{
    struct role_node *node = get_node(tree, role);
    if (!tree->is_fixed)
        make_known(node);
    return node;
}

struct role_tree *role_tree_new(const struct master *m, enum role_tree_kind kind)
{
    struct role_tree *tree = mem_zalloc(sizeof(*tree));
    tree->arena = arena_new(0, 0);
    tree->kind = kind;
    tree->is_fixed = m->options.roles != NULL;
    for (size_t i = 0; tree->is_fixed && i < m->options.role_count; i++)
        make_known(get_node(tree, m->options.roles[i]));
    MAP_FOREACH (&m->weights, entry)
        use_role(tree, entry->key)->weight = *(const double *)entry->value;
    MAP_FOREACH (&m->quotas, entry)
        use_role(tree, entry->key)->quota = WIRE_COPY(tree->arena, Mesos__V1__Quota__QuotaConfig,
                                                      ((const struct quota *)entry->value)->config);
    return tree;
}

struct role_tree *role_tree_free(struct role_tree *tree)
{
    if (tree == NULL)
        return NULL;
    map_free(&tree->nodes);
    arena_free(tree->arena);
    mem_free(tree);
    return NULL;
}

const struct role_node *role_tree_find(const struct role_tree *tree, const char *role)
{
    return map_get(&tree->nodes, role);
}

static int compare_names(const void *a, const void *b)
{
    return strcmp((*(const struct role_node *const *)a)->name,
                  (*(const struct role_node *const *)b)->name);
}

static void make_list(struct role_tree *tree)
{
    tree->list = arena_calloc(tree->arena, tree->nodes.count + 1, sizeof(struct role_node *));
    MAP_FOREACH (&tree->nodes, entry) {
        struct role_node *node = entry->value;
        if (node->is_known)
            tree->list[tree->count++] = node;
    }
    qsort(tree->list, tree->count, sizeof(struct role_node *), compare_names);
}

const struct role_node *role_tree_next(struct role_tree *tree)
{
    if (tree->list == NULL)
        make_list(tree);
    return tree->next < tree->count ? tree->list[tree->next++] : NULL;
}

// ---- what they hold ----

static void add_up(struct role_tree *tree, struct role_node *node, enum role_sum sum,
                   const struct resource_amount *amount)
{
    for (; node != NULL; node = tree->kind == ROLE_SUBTREES ? node->parent : NULL)
        add_amount(&node->sums[sum], tree->arena, amount->name, amount->amount);
}

static void add_member(struct role_tree *tree, struct role_node *node, const char *framework_id)
{
    if (node->last_member != NULL && node->last_member->framework_id == framework_id)
        return;
    struct role_member *member = arena_alloc(tree->arena, sizeof(*member));
    *member = (struct role_member){.framework_id = framework_id};
    if (node->last_member != NULL)
        node->last_member->next = member;
    else
        node->members = member;
    node->last_member = member;
    node->member_count++;
}

static void add_held(struct role_tree *tree, const struct resources *r, enum role_sum sum,
                     const char *framework_id)
{
    for (size_t i = 0; i < resources_count(r); i++) {
        struct resource_amount amount = resources_amount(r, i);
        if (amount.allocated == NULL)
            continue;
        struct role_node *node = sum == ROLE_ALLOCATED ? use_role(tree, amount.allocated)
                                                       : get_node(tree, amount.allocated);
        if (sum == ROLE_ALLOCATED)
            add_member(tree, node, framework_id);
        add_up(tree, node, sum, &amount);
    }
}

static void add_framework(struct role_tree *tree, const struct framework *f)
{
    if (f->completed)
        return;
    const char *id = arena_strdup(tree->arena, f->id);
    for (size_t i = 0; i < f->role_count; i++)
        add_member(tree, use_role(tree, f->roles[i]), id);
    if (f->role_count == 1)
        use_role(tree, f->roles[0])->task_count += f->tasks.count;
    AUTO_RESOURCES struct resources *used = master_framework_used(f);
    AUTO_RESOURCES struct resources *offered = master_framework_offered(f);
    add_held(tree, used, ROLE_ALLOCATED, id);
    add_held(tree, offered, ROLE_OFFERED, id);
}

static void add_reserved(struct role_tree *tree, const struct resources *r, enum role_sum sum)
{
    for (size_t i = 0; i < resources_count(r); i++) {
        struct resource_amount amount = resources_amount(r, i);
        if (amount.reserved != NULL)
            add_up(tree,
                   sum == ROLE_RESERVED ? use_role(tree, amount.reserved)
                                        : get_node(tree, amount.reserved),
                   sum, &amount);
    }
}

void role_tree_visit(struct role_tree *tree, enum master_record kind, const void *record)
{
    if (kind == RECORD_FRAMEWORK) {
        add_framework(tree, record);
        return;
    }
    // Most agents have no reservations, so nothing reserved can be used or offered there.
    const struct agent *a = record;
    if (!resources_has_reserved(a->total))
        return;
    add_reserved(tree, a->total, ROLE_RESERVED);
    add_reserved(tree, a->used, ROLE_RESERVED_ALLOCATED);
    add_reserved(tree, a->offered, ROLE_RESERVED_OFFERED);
}
