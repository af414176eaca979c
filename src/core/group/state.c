// SPDX-License-Identifier: Apache-2.0
//
// The keys and values in memory, ordered by key, and their hash.

#include <endian.h>
#include <string.h>

#include "group/internal.h"

static struct record *record_of(const struct tree_node *node)
{
    return CONTAINER_OF(node, struct record, node);
}

static int compare(const struct tree_node *x, const struct tree_node *y)
{
    return strcmp(record_of(x)->item.key, record_of(y)->item.key);
}

struct state *group_state_new(uint64_t generation)
{
    struct state *state = mem_alloc(sizeof(*state));
    *state = (struct state){.records = TREE_INIT(compare), .generation = generation};
    list_init(&state->link);
    return state;
}

struct state *group_state_free(struct state *state)
{
    if (state == NULL)
        return NULL;
    for (struct tree_node *node = state->records.first, *next; node != NULL; node = next) {
        next = node->next;
        shared_bytes_drop(record_of(node)->bytes);
        mem_free(record_of(node));
    }
    list_remove(&state->link);
    mem_free(state);
    return NULL;
}

static struct record *find(const struct state *state, const char *key)
{
    const struct tree_node *node = state->records.root;
    int order;
    while (node != NULL && (order = strcmp(key, record_of(node)->item.key)) != 0)
        node = order < 0 ? node->left : node->right;
    return node != NULL ? record_of(node) : NULL;
}

const struct group_item *group_peek(const struct group *g, const char *prefix)
{
    const struct group_item *first = NULL;
    for (const struct tree_node *node = g->state->records.root; node != NULL;) {
        int order = strncmp(prefix, record_of(node)->item.key, strlen(prefix));
        if (order == 0)
            first = &record_of(node)->item;
        node = order <= 0 ? node->left : node->right;
    }
    return first;
}

// Members of different releases compare these hashes, so the function must stay as it is. Each step
// can be undone, so a change within one word always changes the result.
static uint64_t hash_bytes(const char *data, size_t size)
{
    uint64_t hash = size;
    for (size_t at = 0; at < size + 8; at += 8) {
        uint64_t word = 0;
        if (at + 8 <= size)
            memcpy(&word, data + at, 8);
        else if (at < size)
            memcpy(&word, data + at, size - at);
        hash = (hash ^ le64toh(word)) * UINT64_C(0x9e3779b97f4a7c15);
        hash ^= hash >> 29;
    }
    return hash;
}

uint64_t group_state_hash(const struct state *state)
{
    return (state->hash_sum >> 2) ?: 1;
}

void group_state_set(struct state *state, const struct group_item *item)
{
    struct record *record = find(state, item->key);
    size_t key_size = strlen(item->key);
    if (record != NULL) {
        state->byte_count -= key_size + record->item.size;
        state->hash_sum -= record->hash;
        tree_remove(&state->records, &record->node);
        shared_bytes_drop(record->bytes);
        mem_free(record);
    }
    if (item->value == NULL)
        return;
    AUTO_BUF struct buf encoded = BUF_INIT;
    group_put_item(&encoded, item);
    record = mem_zalloc(sizeof(*record));
    record->bytes = shared_bytes_new(encoded.data, encoded.size);
    group_get_item(&(struct reader){record->bytes->data, encoded.size, false}, &record->item);
    record->hash = hash_bytes(encoded.data, encoded.size);
    state->hash_sum += record->hash;
    tree_insert(&state->records, &record->node);
    state->byte_count += key_size + item->size;
}

void group_state_show(const struct state *state, group_loaded_fn *loaded, void *ctx)
{
    AUTO_FREE struct group_item *items = mem_calloc(state->records.count + 1, sizeof(*items));
    size_t count = 0;
    TREE_FOREACH (&state->records, node)
        items[count++] = record_of(node)->item;
    loaded(ctx, 0, items, count, NULL);
}
