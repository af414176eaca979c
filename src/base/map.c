// SPDX-License-Identifier: Apache-2.0
//
// Entries are kept in an array in insertion order. `index` is an open-addressing table (linear
// probing) of positions in that array. A removed entry keeps its index slot as a tombstone. When
// the array is full, it is compacted and the index is rebuilt. The index is twice the array's size,
// so it is never more than half full.
//
// An index slot holds position + 1 in its low bits and the hash's high bits in the rest; 0 means
// free. So a lookup rarely reads an entry other than the one it wants. In a large map each such
// read is a cache miss.

#include "base/map.h"

#include <string.h>

#include "base/check.h"
#include "base/mem.h"

enum { CAPACITY_MIN = 2 }; // many maps have one entry

static uint64_t hash_key[2] = {UINT64_C(0x5851f42d4c957f2d), UINT64_C(0x14057b7ef767814f)};

void map_seed(uint64_t seed)
{
    for (int i = 0; i < 2; i++) {
        seed += UINT64_C(0x9e3779b97f4a7c15);
        hash_key[i] = seed;
        hash_key[i] = (hash_key[i] ^ (hash_key[i] >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
        hash_key[i] = (hash_key[i] ^ (hash_key[i] >> 27)) * UINT64_C(0x94d049bb133111eb);
        hash_key[i] ^= hash_key[i] >> 31;
    }
    hash_key[1] |= 1;
}

static inline uint64_t read_word(const char *p)
{
    uint64_t word;

    memcpy(&word, p, sizeof(word));
    return word;
}

static inline uint64_t read_half_word(const char *p)
{
    uint32_t word;

    memcpy(&word, p, sizeof(word));
    return word;
}

// XORs the two halves of the 128-bit product, so that every input bit affects every output bit.
static inline uint64_t fold(uint64_t a, uint64_t b)
{
    unsigned __int128 product = (unsigned __int128)a * b;

    return (uint64_t)product ^ (uint64_t)(product >> 64);
}

// Hashes two words at a time; the last ones may overlap those before. Both factors depend on the
// secret key, so an attacker can't choose words that cancel out.
uint32_t map_hash(const char *key, size_t key_size)
{
    uint64_t state = hash_key[0] ^ key_size;
    uint64_t a = 0, b = 0;
    size_t left = key_size;

    for (; left > 16; left -= 16, key += 16)
        state = fold(hash_key[1] ^ read_word(key), state ^ read_word(key + 8));
    if (left >= 8) {
        a = read_word(key);
        b = read_word(key + left - 8);
    } else if (left >= 4) {
        a = read_half_word(key);
        b = read_half_word(key + left - 4);
    } else if (left > 0) {
        a = (uint64_t)(uint8_t)key[0] << 16 | (uint64_t)(uint8_t)key[left / 2] << 8 |
            (uint8_t)key[left - 1];
    }
    state = fold(hash_key[1] ^ a, state ^ b);
    state = fold(state, hash_key[1] ^ UINT64_C(0xa0761d6478bd642f));
    return (uint32_t)(state ^ state >> 32);
}

// Slots of the index, a power of two.
static inline size_t index_count(const struct map *map)
{
    return map->capacity * 2;
}

// Enters the entry at `position` into the index.
static void index_add(struct map *map, size_t position)
{
    uint32_t mask = (uint32_t)index_count(map) - 1, hash = map->entries[position].hash;
    size_t slot = hash & mask;

    while (map->index[slot] != 0)
        slot = (slot + 1) & mask;
    map->index[slot] = (hash & ~mask) | (uint32_t)(position + 1);
}

// Compacts the entries and makes room for at least one more.
static void rebuild(struct map *map)
{
    size_t capacity = CAPACITY_MIN, to = 0;

    while (capacity < map->count + map->count / 2 + 1)
        capacity *= 2;
    CHECK(capacity <= UINT32_MAX / 4);
    for (size_t from = map->first; from < map->used; from++)
        if (map->entries[from].key != NULL)
            map->entries[to++] = map->entries[from];
    CHECK(to == map->count);
    map->used = to;
    map->first = 0;
    map->moves++;
    if (capacity != map->capacity) {
        map->entries = mem_realloc_array(map->entries, capacity, sizeof(*map->entries));
        map->capacity = capacity;
        mem_free(map->index);
        map->index = mem_calloc(index_count(map), sizeof(*map->index));
    } else {
        memset(map->index, 0, index_count(map) * sizeof(*map->index));
    }
    for (size_t i = 0; i < map->used; i++)
        index_add(map, i);
}

static inline __attribute__((always_inline)) struct map_entry *find(const struct map *map,
                                                                    const char *key,
                                                                    size_t key_size, uint32_t hash)
{
    uint32_t mask = (uint32_t)index_count(map) - 1;

    if (map->count == 0)
        return NULL;
    for (size_t slot = hash & mask; map->index[slot] != 0; slot = (slot + 1) & mask) {
        if (((map->index[slot] ^ hash) & ~mask) != 0)
            continue;
        struct map_entry *entry = &map->entries[(map->index[slot] & mask) - 1];

        if (entry->hash == hash && entry->key_size == key_size && entry->key != NULL &&
            memcmp(entry->key, key, key_size) == 0)
            return entry;
    }
    return NULL;
}

static void free_key(struct map_entry *entry)
{
    char *key = TAKE_PTR(entry->key);

    if (!entry->is_borrowed)
        mem_free(key);
}

void map_clear(struct map *map)
{
    for (size_t i = 0; i < map->used; i++)
        free_key(&map->entries[i]);
    map->count = map->used = map->first = 0;
    map->moves++;
    if (map->index != NULL)
        memset(map->index, 0, index_count(map) * sizeof(*map->index));
}

void map_free(struct map *map)
{
    map_clear(map);
    mem_free(map->entries);
    mem_free(map->index);
    *map = MAP_INIT;
}

void *map_get_n(const struct map *map, const char *key, size_t key_size)
{
    if (map->count == 0)
        return NULL;
    struct map_entry *entry = find(map, key, key_size, map_hash(key, key_size));

    return entry != NULL ? entry->value : NULL;
}

void *map_get(const struct map *map, const char *key)
{
    return map_get_n(map, key, strlen(key));
}

bool map_has(const struct map *map, const char *key)
{
    if (map->count == 0)
        return false;
    size_t key_size = strlen(key);

    return find(map, key, key_size, map_hash(key, key_size)) != NULL;
}

void map_fetch_ahead(const struct map *map, const char *key)
{
    if (map->count > 0)
        __builtin_prefetch(&map->index[map_hash(key, strlen(key)) & (index_count(map) - 1)]);
}

// The key must not be in the map yet.
static void add(struct map *map, struct map_entry entry)
{
    if (map->used == map->capacity)
        rebuild(map);
    map->entries[map->used] = entry;
    index_add(map, map->used++);
    map->count++;
}

void *map_put(struct map *map, const char *key, void *value)
{
    size_t key_size = strlen(key);
    uint32_t hash = map_hash(key, key_size);
    struct map_entry *entry = find(map, key, key_size, hash);

    CHECK(key_size <= INT32_MAX);
    if (entry != NULL) {
        void *former = entry->value;

        entry->value = value;
        return former;
    }
    add(map, (struct map_entry){
                 .key = mem_dup(key, key_size + 1),
                 .value = value,
                 .hash = hash,
                 .key_size = (uint32_t)key_size & INT32_MAX,
             });
    return NULL;
}

void map_add_borrowed(struct map *map, const char *key, void *value)
{
    size_t key_size = strlen(key);
    uint32_t hash = map_hash(key, key_size);

    CHECK(key_size <= INT32_MAX && find(map, key, key_size, hash) == NULL);
    add(map, (struct map_entry){
                 .key = (char *)(uintptr_t)key,
                 .value = value,
                 .hash = hash,
                 .key_size = (uint32_t)key_size & INT32_MAX,
                 .is_borrowed = true,
             });
}

struct map map_of_texts(const char *const *texts, size_t count)
{
    struct map map = MAP_INIT;
    for (size_t i = 0; i < count; i++)
        if (!map_has(&map, texts[i]))
            map_add_borrowed(&map, texts[i], (void *)(uintptr_t)texts[i]);
    return map;
}

void *map_remove(struct map *map, const char *key)
{
    if (map->count == 0)
        return NULL;
    size_t key_size = strlen(key);
    struct map_entry *entry = find(map, key, key_size, map_hash(key, key_size));
    void *value;

    if (entry == NULL)
        return NULL;
    value = entry->value;
    free_key(entry); // `key` may point to this very string
    entry->value = NULL;
    map->count--;
    while (map->first < map->used && map->entries[map->first].key == NULL)
        map->first++;
    return value;
}

struct map_entry *(map_next)(const struct map *map, size_t *position) // steps.h has a macro
{
    if (*position < map->first)
        *position = map->first;
    while (*position < map->used) {
        struct map_entry *entry = &map->entries[(*position)++];

        if (entry->key != NULL)
            return entry;
    }
    return NULL;
}
