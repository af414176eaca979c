// SPDX-License-Identifier: Apache-2.0
//
// The bookkeeping of the fetcher's cache: entries by user and URI, their sizes, and eviction. It
// removes files, but starts no process and waits for nothing.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/error.h"
#include "base/list.h"
#include "base/map.h"
#include "container/lookup.h"
#include "container/user.h"

struct fetch_cache {
    struct lookups *lookups; // their threads remove files
    char *directory;
    uint64_t size_max, size_used;
    struct map entries; // key to entry
    struct list by_use; // least recently used first
    uint64_t next_serial;
};

struct fetch_entry {
    char *key;
    char *path;          // of its file
    uint64_t size;       // reserved or occupied
    unsigned references; // fetches using it; prevents eviction
    bool is_pending;     // is being downloaded
    struct list use_link;
};

// Removes the cache files of an earlier run. Safe on any thread, before the first entry is added.
void fetch_cache_empty(const char *directory);
void fetch_cache_init(struct fetch_cache *cache, struct lookups *lookups, const char *directory,
                      uint64_t size_max);
void fetch_cache_free(struct fetch_cache *cache);

// Returns the entry and marks it as recently used, or returns NULL. An entry whose file is gone or
// has changed size is dropped.
struct fetch_entry *fetch_cache_get(struct fetch_cache *cache, const char *user, const char *uri);
// Adds a pending entry, and makes the user's directory.
int fetch_cache_add(struct fetch_cache *cache, const char *user_name, const struct user *user,
                    const char *uri, struct fetch_entry **ret_entry, struct error *err);
// Reserves space for the entry, evicting others if needed. False: there is not enough room.
bool fetch_cache_reserve(struct fetch_cache *cache, struct fetch_entry *entry, uint64_t size);
// Completes a download and records the file's real size. On an error the entry is dropped.
int fetch_cache_settle(struct fetch_cache *cache, struct fetch_entry *entry);
void fetch_cache_drop(struct fetch_cache *cache, struct fetch_entry *entry);
