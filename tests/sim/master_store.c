// SPDX-License-Identifier: Apache-2.0
//
// What a simulated master asks its store to make durable, and what it hears of that; and somebody
// else, who uses the same store as the core never does.

#include <errno.h>
#include <string.h>

#include "base/text.h"
#include "replica/zookeeper/store_zookeeper.h"
#include "sim/other_cluster.h"
#include "sim/process.h"

// What the store was asked to make durable.
struct write {
    struct list link;
    struct master_host *host;
    uint64_t token;
    size_t count;
    struct master_item *items;
    bool *were_there;  // which of them the registry may have had when this was asked
    bool *were_stored; // which of them it had ever had by then
    bool is_strangers; // of somebody else who uses the same store
};

static void free_write(struct write *write)
{
    list_remove(&write->link);
    for (size_t i = 0; i < write->count; i++) {
        mem_free((void *)(uintptr_t)write->items[i].key);
        mem_free((void *)(uintptr_t)write->items[i].value);
    }
    mem_free(write->items);
    mem_free(write->were_there);
    mem_free(write->were_stored);
    mem_free(write);
}

// Whether what was asked for later, and may be durable with it, has the same key.
static bool is_superseded(const struct write *write, const char *key)
{
    for (const struct list *at = write->link.next; at != &write->host->writes; at = at->next) {
        const struct write *later = LIST_ENTRY(at, struct write, link);
        for (size_t i = 0; i < later->count; i++)
            if (strcmp(later->items[i].key, key) == 0)
                return true;
    }
    return false;
}

// Whether a write that is under way puts that key.
static bool is_asked(const struct master_host *host, const char *key)
{
    LIST_FOREACH (&host->writes, const struct write, link, write) {
        for (size_t i = 0; i < write->count; i++)
            if (write->items[i].value != NULL && strcmp(write->items[i].key, key) == 0)
                return true;
    }
    return false;
}

static void strangers_is_durable(struct write *write);
static void share_store(struct master_host *host);

static void is_durable(struct write *write)
{
    struct master_host *host = write->host;
    // A new key that is put and deleted at once is never written. The answer may be late, and a
    // later leader may have put the same key meanwhile.
    uint64_t owner = host->sim->registry.owner;
    const bool *were_there =
        owner != 0 && owner != host->env->number ? write->were_stored : write->were_there;
    for (size_t i = 0; i < write->count; i++) {
        const struct master_item *item = &write->items[i];
        bool is_nothing = item->value == NULL && !were_there[i];
        if (!is_nothing && !is_superseded(write, item->key))
            registry_told(host->sim, item->key, item->value, item->size);
    }
    uint64_t token = write->token;
    if (write->is_strangers) {
        strangers_is_durable(write);
        return;
    }
    free_write(write);
    if (token == CLUSTER_TOKEN) {
        other_cluster_stored(host);
        return;
    }
    master_host_touches(host);
    master_applied(host->core, token, 0, host->sim->now);
    master_host_touched(host, "an answer of the store");
}

bool registry_was_lost(const struct master_host *host, int result)
{
    return result == -ENOENT && host->env->number <= host->sim->registry.forgot_at;
}

// Nobody watches a group's disks, so its word counts here. Its next leader's load is checked.
static void note_acknowledged(const struct write *write)
{
    size_t waiting = 0;
    for (const struct list *at = write->link.next; at != &write->host->writes; at = at->next)
        waiting++;
    master_group_acknowledged(write->host, waiting);
    for (const struct master_item *item = write->items; item < write->items + write->count; item++)
        registry_disk_changes(write->host->sim, item->key, item->value, item->size);
}

static void on_store_answered(void *ctx, int result, const struct error *err)
{
    struct write *write = ctx;
    if (result == 0) {
        if (write->host->sim->group != NULL)
            note_acknowledged(write);
        is_durable(write);
        return;
    }
    struct master_host *host = write->host;
    if (result != -ESTALE && result != -ETIMEDOUT && !registry_was_lost(host, result))
        sim_fail(host->sim, "master %zu cannot write its registry: %s", host->index, err->text);
    mark(host->sim, result == -ETIMEDOUT ? MARK_STORE_TIMED_OUT : MARK_MASTER_DEPOSED);
    free_write(write);
    master_host_give_up(host, err->text);
}

static struct write *ask(struct master_host *host, const struct master_item *items, size_t count,
                         uint64_t token)
{
    struct write *write = mem_zalloc(sizeof(*write));
    write->host = host;
    write->token = token;
    write->items = mem_calloc(count + 1, sizeof(*write->items));
    write->were_there = mem_calloc(count + 1, sizeof(*write->were_there));
    write->were_stored = mem_calloc(count + 1, sizeof(*write->were_stored));
    struct store_item *asked = arena_calloc(host->sim->scratch, count + 1, sizeof(*asked));
    for (size_t i = 0; i < count; i++) {
        write->were_stored[i] = registry_ever_had(host->sim, items[i].key);
        write->were_there[i] = write->were_stored[i] || is_asked(host, items[i].key);
        struct master_item *item = &write->items[write->count++];
        *item = (struct master_item){.key = mem_strdup(items[i].key), .size = items[i].size};
        if (items[i].value != NULL) {
            void *value = mem_alloc(items[i].size + 1);
            memcpy(value, items[i].value, items[i].size);
            item->value = value;
        }
        asked[i] = (struct store_item){.key = item->key, .value = item->value, .size = item->size};
    }
    list_append(&host->writes, &write->link);
    if (host->store != NULL)
        store_apply(host->store, asked, count, on_store_answered, write);
    else if (host->sim->group != NULL)
        master_group_apply(host, items, count, on_store_answered, write);
    else
        disk_apply(&host->sim->disk, items, count, token);
    master_host_touch(host);
    return write;
}

void master_host_apply(void *ctx, const struct master_item *items, size_t count, uint64_t token)
{
    struct master_host *host = ctx;
    // Before the core's own, so that what is written next may begin with a batch without changes.
    if (host->store != NULL && chance(host->sim, 0.002))
        share_store(host);
    for (size_t i = 0; i < count; i++)
        operator_note_write(host->sim, &items[i]);
    ask(host, items, count, token);
}

// ---- somebody else who uses the same store ----

#define STRANGERS_PREFIX "stranger/"

// What the core never asks for: a batch without changes, and behind it one of hundreds.
static void share_store(struct master_host *host)
{
    struct sim *sim = host->sim;
    size_t count = (size_t)draw_between(sim, 1, 600);
    struct master_item *items = arena_calloc(sim->scratch, count, sizeof(*items));
    for (size_t i = 0; i < count; i++)
        items[i] = (struct master_item){
            .key = arena_printf(sim->scratch, STRANGERS_PREFIX "%zu", i), .value = "x", .size = 1};
    mark(sim, MARK_STORE_SHARED);
    ask(host, items, 0, 0)->is_strangers = true;
    ask(host, items, count, 0)->is_strangers = true;
}

// What was kept goes again.
static void strangers_is_durable(struct write *write)
{
    struct master_host *host = write->host;
    struct master_item *items = arena_calloc(host->sim->scratch, write->count + 1, sizeof(*items));
    bool is_deletion = write->count == 0 || write->items[0].value == NULL;
    size_t count = write->count;
    for (size_t i = 0; i < count; i++)
        items[i].key = arena_strdup(host->sim->scratch, write->items[i].key);
    free_write(write);
    if (!is_deletion)
        ask(host, items, count, 0)->is_strangers = true;
}

static void on_disk_applied(struct sim *sim, uint64_t token)
{
    const struct master_host *host = &sim->masters[0];
    LIST_FOREACH (&host->writes, struct write, link, write) {
        if (write->token == token) {
            is_durable(write);
            break;
        }
    }
}

const struct disk_ops master_disk_ops = {
    .name = "disk", .changes = registry_disk_changes, .applied = on_disk_applied};

void master_host_forget_writes(struct master_host *host)
{
    LIST_FOREACH (&host->writes, struct write, link, write)
        free_write(write);
}

size_t master_host_own_items(struct master_item *items, size_t count)
{
    size_t own = 0;
    for (size_t i = 0; i < count; i++)
        if (!text_starts_with(items[i].key, STRANGERS_PREFIX))
            items[own++] = items[i];
    return own;
}
