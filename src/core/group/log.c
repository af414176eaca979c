// SPDX-License-Identifier: Apache-2.0
//
// A member's disk, and its copy in memory. The local store has three kinds of keys:
//
//   meta                  ids, term, vote, where the log starts, and what trust.c remembers
//   log/INDEX             an entry
//   state/GENERATION/KEY  a value as of the entry before the log
//
// Old entries are folded into the state a few at a time, so the state is never written as a whole.
// A fetched state is written under a new generation, and `meta` then switches to it.

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "group/internal.h"

#define DISK_FORMAT 1
#define STATE_PREFIX_SIZE (sizeof("state/") + 16)
#define SWEEP_KEYS 1000 // of an old generation, in one write
#define META_BEATS 2    // a new `commit` reaches the disk after about this time
#define ENTRY_COST 64   // bytes of memory beside an entry's own
#define LOG_PARTS 32    // the log is folded when it is larger than this many parts

static void put_key(struct buf *key, const char *folder, uint64_t number)
{
    char digits[16];
    for (size_t i = sizeof(digits); i-- > 0; number >>= 4)
        digits[i] = "0123456789abcdef"[number & 15];
    buf_puts(key, folder);
    buf_append(key, digits, sizeof(digits));
}

static void store_entry(struct group *g, uint64_t index, const struct shared_bytes *entry)
{
    AUTO_BUF struct buf key = BUF_INIT;
    put_key(&key, "log/", index);
    group_put_item(&g->batch, &(struct group_item){key.data, entry != NULL ? entry->data : NULL,
                                                   entry != NULL ? entry->size : 0});
}

void group_log_store(struct group *g, const struct state *state, const struct group_item *item)
{
    AUTO_BUF struct buf key = BUF_INIT;
    put_key(&key, "state/", state->generation);
    buf_putc(&key, '/');
    buf_puts(&key, item->key);
    group_put_item(&g->batch, &(struct group_item){key.data, item->value, item->size});
}

void group_log_save_vote(struct group *g)
{
    g->is_meta_changed = true;
    g->vote_write = group_log_newest_write(g);
}

uint64_t group_log_term(const struct group *g, uint64_t index)
{
    if (index <= g->base || index > group_log_last(g))
        return index == g->base ? g->base_term : 0;
    return group_entry_term(group_log_entry(g, index)->data);
}

// Gives the roster as of entry `index`, and returns where it comes from.
uint64_t group_log_roster(const struct group *g, uint64_t index, struct roster *ret_roster)
{
    while (index > g->base && group_entry_kind(group_log_entry(g, index)) != ENTRY_ROSTER)
        index--;
    if (index == g->base) {
        *ret_roster = g->base_roster;
    } else {
        struct reader in = group_entry_payload(group_log_entry(g, index));
        CHECK(group_get_roster(&in, ret_roster));
    }
    return index;
}

static void find_roster(struct group *g)
{
    g->roster_index = group_log_roster(g, group_log_last(g), &g->roster);
    group_members_on_roster(g);
}

static void push(struct group *g, struct shared_bytes *entry)
{
    if (g->entry_count == g->entry_capacity) {
        g->entry_capacity = 2 * g->entry_capacity + 16;
        g->entries =
            mem_realloc_array(g->entries, g->entry_capacity, sizeof(struct shared_bytes *));
    }
    g->entries[g->entry_count++] = entry;
    g->log_bytes += entry->size;
}

void group_log_append(struct group *g, struct shared_bytes *entry)
{
    push(g, entry);
    store_entry(g, group_log_last(g), entry);
    g->log_write = group_log_newest_write(g);
    if (group_entry_kind(entry) == ENTRY_ROSTER)
        find_roster(g);
}

static void drop_entry(struct group *g, uint64_t index)
{
    g->log_bytes -= group_log_entry(g, index)->size;
    shared_bytes_drop(group_log_entry(g, index));
    store_entry(g, index, NULL);
}

void group_log_truncate(struct group *g, uint64_t index)
{
    CHECK(index > g->commit);
    for (; group_log_last(g) >= index; g->entry_count--)
        drop_entry(g, group_log_last(g));
    g->stored_index = g->stored_index < index ? g->stored_index : index - 1;
    g->writing_index = g->writing_index < index ? g->writing_index : index - 1;
    if (g->roster_index >= index)
        find_roster(g);
}

// Finds the batches that start after entry `index` and end by `limit`. Returns their last entry, or
// `index` if parts are missing. `joined` holds the items if they span entries.
static uint64_t read_batches(const struct group *g, uint64_t index, uint64_t limit,
                             struct buf *joined, struct reader *ret_items)
{
    *ret_items = (struct reader){"", 0, false};
    if (index >= limit)
        return index;
    uint64_t first = index + 1, last = first + 1;
    enum entry_kind kind = group_entry_kind(group_log_entry(g, first));
    if (kind == ENTRY_WHOLE)
        *ret_items = group_entry_payload(group_log_entry(g, first));
    if (kind != ENTRY_FIRST)
        return first;
    while (last <= limit && group_entry_kind(group_log_entry(g, last)) == ENTRY_MIDDLE)
        last++;
    if (last > limit)
        return index;
    if (group_entry_kind(group_log_entry(g, last)) != ENTRY_LAST)
        return last - 1;
    buf_clear(joined);
    buf_reserve(joined, (last - index) * group_log_entry(g, first)->size);
    for (uint64_t i = first; i <= last; i++) {
        struct reader part = group_entry_payload(group_log_entry(g, i));
        buf_append(joined, part.at, part.left);
    }
    *ret_items = (struct reader){joined->data, joined->size, false};
    return last;
}

void group_log_reset(struct group *g, struct state *state, uint64_t index, uint64_t term,
                     const struct roster *roster)
{
    // Keys that the log has deleted are still on disk, and the sweep must know them.
    AUTO_BUF struct buf joined = BUF_INIT;
    struct reader items;
    for (uint64_t at = g->base; at < g->applied;) {
        at = read_batches(g, at, g->commit, &joined, &items);
        for (struct group_item item; group_get_item(&items, &item);)
            if (item.value == NULL)
                group_state_set(g->state, &(struct group_item){item.key, "", 0});
    }
    for (; g->entry_count > 0; g->entry_count--)
        drop_entry(g, group_log_last(g));
    list_append(&g->garbage, &g->state->link);
    g->state = state;
    g->base = g->commit = g->applied = index;
    g->base_term = term;
    g->base_roster = *roster;
    g->is_meta_changed = true;
    group_trust_reset(g);
    find_roster(g);
}

bool group_log_apply(struct group *g)
{
    AUTO_BUF struct buf joined = BUF_INIT;
    for (size_t bytes = 0; bytes < PART_SIZE_MAX;) {
        struct reader items;
        uint64_t last = read_batches(g, g->applied, g->commit, &joined, &items);
        if (last == g->applied)
            return false;
        bytes += items.left;
        for (struct group_item item; group_get_item(&items, &item);)
            group_state_set(g->state, &item);
        g->applied = last;
        group_trust_mark(g);
    }
    return true;
}

// The last entry that may be folded. A member that catches up needs the entries after its state, or
// it would have to fetch the state again, and perhaps for ever. They are kept while they are not
// much larger than the state.
static uint64_t find_fold_limit(const struct group *g)
{
    uint64_t limit = g->applied;
    if (g->log_bytes + ENTRY_COST * g->entry_count >
        g->tuning.part_size * 4 * LOG_PARTS + g->state->byte_count)
        return limit;
    for (size_t i = 0; i < g->peer_count; i++) {
        const struct peer *peer = g->peers[i];
        uint64_t wanted = peer->said.wanted_index;
        if (peer->id == peer->seat_id && group_peer_is_near(g, peer) && wanted >= g->base &&
            wanted < limit)
            limit = wanted;
    }
    return limit;
}

// Moves the oldest entries into the state on disk. A peer that fetches the state needs the entries
// after it, so the log may grow further meanwhile.
static void fold(struct group *g)
{
    size_t slack = 1;
    for (size_t i = 0; i < g->peer_count; i++)
        if (g->peers[i]->snapshot != NULL)
            slack = 4;
    size_t entries_max = slack * g->tuning.compact_entries;
    if (g->applied - g->base <= entries_max &&
        g->log_bytes <= slack * LOG_PARTS * g->tuning.part_size)
        return;
    AUTO_BUF struct buf joined = BUF_INIT;
    uint64_t index = g->base, limit = find_fold_limit(g);
    size_t size_max = g->batch.size + 2 * g->tuning.part_size;
    while (index - g->base <= entries_max / 16 && g->batch.size < size_max) {
        struct reader items;
        uint64_t last = read_batches(g, index, g->commit, &joined, &items);
        if (last == index || last > limit)
            break;
        for (struct group_item item; group_get_item(&items, &item);)
            group_log_store(g, g->state, &item);
        index = last;
    }
    if (index == g->base)
        return;
    struct roster roster;
    group_log_roster(g, index, &roster);
    g->base_roster = roster;
    g->base_term = group_log_term(g, index);
    for (uint64_t i = g->base + 1; i <= index; i++)
        drop_entry(g, i);
    g->entry_count -= index - g->base;
    memmove(g->entries, g->entries + (index - g->base),
            g->entry_count * sizeof(struct shared_bytes *));
    g->base = index;
    g->is_meta_changed = true;
}

static void sweep(struct group *g)
{
    if (list_is_empty(&g->garbage))
        return;
    struct state *state = LIST_ENTRY(g->garbage.next, struct state, link);
    for (size_t i = 0; i < SWEEP_KEYS && state->records.first != NULL; i++) {
        struct group_item item = {
            .key = CONTAINER_OF(state->records.first, struct record, node)->item.key};
        group_log_store(g, state, &item);
        group_state_set(state, &item);
    }
    if (state->records.first == NULL)
        group_state_free(state);
}

static void store_meta(struct group *g)
{
    AUTO_BUF struct buf meta = BUF_INIT;
    uint64_t numbers[] = {DISK_FORMAT, g->id,        g->group_id,
                          g->term,     g->vote,      g->has_founding,
                          g->base,     g->base_term, g->state->generation};
    for (size_t i = 0; i < ARRAY_COUNT(numbers); i++)
        group_put_u64(&meta, numbers[i]);
    group_put_bytes(&meta, g->address, strlen(g->address) + 1);
    group_put_roster(&meta, &g->base_roster);
    uint64_t more[] = {g->kind,
                       g->commit,
                       g->anchor.index,
                       g->anchor.term,
                       g->aside,
                       g->superseded_by,
                       g->was_founded_alone,
                       g->descent.origin,
                       g->descent.recoveries,
                       g->descent.index};
    for (size_t i = 0; i < ARRAY_COUNT(more); i++)
        group_put_u64(&meta, more[i]);
    group_put_item(&g->batch, &(struct group_item){"meta", meta.data, meta.size});
    g->is_meta_changed = g->is_meta_stale = false;
    g->meta_written_at = g->clock;
}

// Starts the next write, unless one is in flight.
void group_log_write(struct group *g)
{
    if (g->writes_done < g->writes_started)
        return;
    fold(g);
    sweep(g);
    // A stale `meta` joins another write now and then. It gets one of its own only in a pause.
    int64_t since = g->batch.size > 0 ? g->meta_written_at : g->write_started_at;
    if (g->is_meta_changed || (g->is_meta_stale && g->clock - since >= META_BEATS * g->beat_ns))
        store_meta(g);
    if (g->batch.size == 0)
        return;
    AUTO_BUF struct buf batch = g->batch;
    g->batch = BUF_INIT;
    size_t count = 0;
    struct reader in = {batch.data, batch.size, false};
    for (struct group_item item; group_get_item(&in, &item);)
        count++;
    AUTO_FREE struct group_item *items = mem_calloc(count, sizeof(*items));
    in = (struct reader){batch.data, batch.size, false};
    for (size_t i = 0; i < count; i++)
        group_get_item(&in, &items[i]);
    g->writes_started++;
    g->write_started_at = g->clock;
    g->writing_index = group_log_last(g);
    g->effects.write(g->ctx, items, count);
}

// Whether so much waits for the disk that this member should accept no more.
bool group_log_is_behind(const struct group *g)
{
    return g->batch.size > 8 * (size_t)PART_SIZE_MAX;
}

// Reads the end of `meta`, and returns the kind of the member that wrote it.
static uint64_t read_more_meta(struct group *g, struct reader *in)
{
    if (in->left == 0)
        return GROUP_OF_ANY;
    uint64_t kind = group_get_u64(in);
    g->commit = group_get_u64(in);
    g->anchor.index = group_get_u64(in);
    g->anchor.term = group_get_u64(in);
    uint64_t aside = group_get_u64(in);
    g->aside = aside <= GROUP_DIFFERS ? (enum group_trouble)aside : GROUP_DIFFERS;
    g->superseded_by = group_get_u64(in);
    g->was_founded_alone = group_get_u64(in) != 0;
    g->descent.origin = group_get_u64(in);
    g->descent.recoveries = group_get_u64(in);
    g->descent.index = group_get_u64(in);
    in->is_bad |= g->commit < g->base;
    return kind;
}

static int read_meta(struct group *g, const struct group_item *item, struct error *err)
{
    struct reader in = {item->value, item->size, false};
    uint64_t format = group_get_u64(&in);
    if (!in.is_bad && format > DISK_FORMAT)
        return error_set(err, -EBADMSG, "The member's store was written by a newer release");
    g->id = group_get_u64(&in);
    g->group_id = group_get_u64(&in);
    g->term = group_get_u64(&in);
    g->vote = group_get_u64(&in);
    g->has_founding = group_get_u64(&in) != 0;
    g->base = g->commit = g->applied = group_get_u64(&in);
    g->base_term = group_get_u64(&in);
    g->generation = g->state->generation = group_get_u64(&in);
    const char *address = group_get_address(&in);
    bool is_whole = g->group_id == 0 ? g->base == 0 && group_get_u64(&in) == 0
                                     : group_get_roster(&in, &g->base_roster) && g->base > 0 &&
                                           g->base_term > 0 && g->base_term <= g->term;
    uint64_t kind = read_more_meta(g, &in);
    if (in.is_bad || !is_whole || g->id == 0)
        return error_set(err, -EBADMSG, "The member's store is damaged at the key 'meta'");
    if (g->group_id != 0 && kind != GROUP_OF_ANY && g->kind != GROUP_OF_ANY && kind != g->kind)
        return error_set(err, -EBADMSG, "The store belongs to a group of %s",
                         kind == GROUP_OF_MASTERS ? "masters" : "services");
    if (g->address != NULL && g->group_id != 0 && strcmp(address, g->address) != 0)
        return error_set(err, -EBADMSG,
                         "The store belongs to the member %s, but this is %s. If it is the same "
                         "member, give it its former name in the list",
                         address, g->address);
    if (g->address != NULL && strcmp(address, g->address) != 0)
        g->id = 0; // a copy of a disk must not bring its id to a second process
    return 0;
}

// Parses a key that put_key has begun.
static bool get_key(const char *key, const char *folder, uint64_t *ret_number)
{
    size_t size = strlen(folder);
    if (strncmp(key, folder, size) != 0 || strspn(key + size, "0123456789abcdef") != 16)
        return false;
    *ret_number = strtoull(key + size, NULL, 16);
    return true;
}

static bool read_item(struct group *g, const struct group_item *item)
{
    uint64_t number;
    if (get_key(item->key, "log/", &number)) {
        if (g->group_id == 0 || number != group_log_last(g) + 1 ||
            !group_entry_is_valid(item->value, item->size))
            return false;
        uint64_t term = group_entry_term(item->value);
        if (term > g->term || term < group_log_term(g, number - 1))
            return false;
        push(g, shared_bytes_new(item->value, item->size));
        return true;
    }
    if (!get_key(item->key, "state/", &number) || strlen(item->key) <= STATE_PREFIX_SIZE)
        return strcmp(item->key, "meta") == 0;
    struct group_item value = {item->key + STATE_PREFIX_SIZE, item->size > 0 ? item->value : "",
                               item->size};
    struct state *state = g->state;
    if (number != state->generation) {
        if (!list_is_empty(&g->garbage))
            state = LIST_ENTRY(g->garbage.previous, struct state, link);
        if (state->generation != number) {
            state = group_state_new(number);
            list_append(&g->garbage, &state->link);
        }
        g->generation = number > g->generation ? number : g->generation;
        value.size = 0;
    }
    group_state_set(state, &value);
    return true;
}

int group_log_open(struct group *g, const struct group_item *disk, size_t count, struct error *err)
{
    list_init(&g->garbage);
    g->state = group_state_new(0);
    if (count == 0)
        return 0;
    size_t meta = 0;
    while (meta < count && strcmp(disk[meta].key, "meta") != 0)
        meta++;
    if (meta == count)
        return error_set(err, -EBADMSG, "The store is not that of a group's member");
    int r = read_meta(g, &disk[meta], err);
    if (r < 0)
        return r;
    for (size_t i = 0; i < count; i++)
        if (!read_item(g, &disk[i]))
            return error_set(err, -EBADMSG, "The member's store is damaged at the key '%.100s'",
                             disk[i].key);
    if (g->commit > group_log_last(g))
        return error_set(err, -EBADMSG, "The member's store is damaged: its log's end is missing");
    g->roster_index = group_log_roster(g, group_log_last(g), &g->roster);
    return 0;
}

void group_log_close(struct group *g)
{
    for (size_t i = 0; i < g->entry_count; i++)
        shared_bytes_drop(g->entries[i]);
    mem_free(g->entries);
    group_state_free(g->state);
    LIST_FOREACH (&g->garbage, struct state, link, state)
        group_state_free(state);
    buf_free(&g->batch);
}

int group_unpack(const struct group_item *disk, size_t disk_count, group_loaded_fn *loaded,
                 void *ctx, struct error *err)
{
    AUTO_FREE struct group *g = mem_zalloc(sizeof(*g));
    int r = group_log_open(g, disk, disk_count, err);
    if (r == 0 && g->group_id == 0)
        r = error_set(err, -ENOENT, "This member has not joined a group, so it has no state");
    if (r == 0) {
        g->commit = group_log_last(g);
        while (group_log_apply(g))
            continue;
        group_state_show(g->state, loaded, ctx);
    }
    group_log_close(g);
    return r;
}

uint64_t group_read_id(const struct group_item *disk, size_t disk_count)
{
    AUTO_FREE struct group *g = mem_zalloc(sizeof(*g));
    uint64_t id = group_log_open(g, disk, disk_count, NULL) == 0 ? g->group_id : 0;
    group_log_close(g);
    return id;
}
