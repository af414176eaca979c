// SPDX-License-Identifier: Apache-2.0
//
// Sends the whole state to a member that is new or far behind. That member asks for one part after
// the other, each when the one before is on its disk. The sender holds references to the records
// as they were at the first request, so it copies nothing and its state may go on changing.

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "group/internal.h"

struct snapshot {
    uint64_t index, term;
    int64_t used_at;
    struct roster roster;
    size_t count;
    struct shared_bytes *records[];
};

struct fetch {
    char address[GROUP_ADDRESS_MAX + 1];
    uint64_t group_id;
    struct message next; // the request for the next part
    struct state *state;
    struct buf rest; // the start of an item whose end has not come yet
    uint64_t write;  // of the last part
    int64_t ask_at, heard_at;
};

// ---- the sender ----

void group_snapshot_drop(struct peer *peer)
{
    for (size_t i = 0; peer->snapshot != NULL && i < peer->snapshot->count; i++)
        shared_bytes_drop(peer->snapshot->records[i]);
    mem_free(TAKE_PTR(peer->snapshot));
}

static struct snapshot *take_snapshot(const struct group *g)
{
    struct snapshot *snapshot =
        mem_alloc(sizeof(*snapshot) + g->state->records.count * sizeof(struct shared_bytes *));
    snapshot->index = g->applied;
    snapshot->term = group_log_term(g, g->applied);
    snapshot->count = 0;
    group_log_roster(g, g->applied, &snapshot->roster);
    TREE_FOREACH (&g->state->records, node)
        snapshot->records[snapshot->count++] =
            shared_bytes_hold(CONTAINER_OF(node, struct record, node)->bytes);
    return snapshot;
}

// A part is the roster, followed by a piece of the encoded items.
void group_snapshot_serve(struct group *g, struct peer *peer, const struct message *message)
{
    if (message->from_id != peer->seat_id || !group_trust_may_serve(g))
        return;
    // A repeated first request gets the same snapshot, unless that has become too old.
    if (message->part.index == 0 && peer->snapshot != NULL && peer->snapshot->index < g->applied &&
        (peer->snapshot->index < g->base || peer->snapshot->index < message->part.least_index))
        group_snapshot_drop(peer);
    if (message->part.index == 0 && peer->snapshot == NULL)
        peer->snapshot = take_snapshot(g);
    struct snapshot *snapshot = peer->snapshot;
    if (snapshot == NULL || (message->part.index != 0 && message->part.index != snapshot->index))
        return;
    snapshot->used_at = g->clock;
    AUTO_BUF struct buf data = BUF_INIT;
    group_put_roster(&data, &snapshot->roster);
    uint64_t record = message->part.record, offset = message->part.offset;
    for (size_t room = g->tuning.part_size; room > 0 && record < snapshot->count;) {
        const struct shared_bytes *bytes = snapshot->records[record];
        if (offset >= bytes->size)
            return;
        size_t size = bytes->size - offset < room ? bytes->size - offset : room;
        buf_append(&data, bytes->data + offset, size);
        room -= size;
        offset += size;
        if (offset == bytes->size) {
            record++;
            offset = 0;
        }
    }
    struct message part = {
        .type = MESSAGE_PART,
        .part = {snapshot->index, snapshot->term, message->part.record, message->part.offset,
                 record, offset, record >= snapshot->count, 0},
        .data = data.data,
        .size = data.size,
    };
    group_send(g, peer->address, &part, g->vote_write);
}

// ---- the receiver ----

void group_fetch_start(struct group *g, const struct message *from)
{
    if (g->fetch != NULL)
        return;
    struct fetch *fetch = g->fetch = mem_zalloc(sizeof(*fetch));
    snprintf(fetch->address, sizeof(fetch->address), "%s", from->from);
    fetch->group_id = from->group_id;
    fetch->next.type = MESSAGE_FETCH;
    fetch->next.part.least_index = from->type == MESSAGE_APPEND ? from->append.previous_index : 0;
    fetch->state = group_state_new(++g->generation);
    fetch->ask_at = fetch->heard_at = g->clock;
}

void group_fetch_stop(struct group *g)
{
    if (g->fetch == NULL)
        return;
    if (g->fetch->state != NULL) {
        list_append(&g->garbage, &g->fetch->state->link);
        g->wanted_index = 0;
    }
    buf_free(&g->fetch->rest);
    mem_free(TAKE_PTR(g->fetch));
}

// A state is committed, so it may replace any log that lacks its last entry. A log that has this
// entry may have acknowledged later ones, and stays.
static void install(struct group *g, const struct message *message, const struct roster *roster)
{
    uint64_t index = message->part.index, term = message->part.term;
    if (index <= g->commit || group_log_term(g, index) == term)
        return;
    if (g->group_id == 0) {
        g->group_id = message->group_id;
        g->term = message->term;
        g->founding = group_state_free(g->founding);
        g->has_founding = g->is_cold = false;
        g->stand_at = g->clock + g->beat_ns + (int64_t)prng_below(&g->prng, (uint64_t)g->beat_ns);
        g->hello_at = g->clock;
        group_log_save_vote(g);
    }
    log_info("Received the group's state from %s: %" PRIu32 " keys, up to entry %" PRIu64,
             message->from, g->fetch->state->records.count, index);
    g->match = 0;
    group_log_reset(g, TAKE_PTR(g->fetch->state), index, term, roster);
    group_engine_restart(g);
}

void group_fetch_receive(struct group *g, const struct message *message)
{
    struct fetch *fetch = g->fetch;
    struct reader in = {message->data, message->size, false};
    struct roster roster;
    if (fetch == NULL || message->group_id != fetch->group_id ||
        strcmp(message->from, fetch->address) != 0 || message->part.index == 0 ||
        (fetch->next.part.index != 0 && message->part.index != fetch->next.part.index) ||
        message->part.record != fetch->next.part.record ||
        message->part.offset != fetch->next.part.offset || message->part.term == 0 ||
        message->part.term > message->term || !group_get_roster(&in, &roster) ||
        fetch->rest.size > GROUP_BATCH_MAX)
        return;
    buf_append(&fetch->rest, in.at, in.left);
    in = (struct reader){fetch->rest.data, fetch->rest.size, false};
    for (struct group_item item; group_get_item(&in, &item);) {
        group_state_set(fetch->state, &item);
        group_log_store(g, fetch->state, &item);
    }
    if (in.left < fetch->rest.size)
        buf_consume(&fetch->rest, fetch->rest.size - in.left);
    fetch->next.part.index = g->wanted_index = message->part.index;
    fetch->next.part.record = message->part.next_record;
    fetch->next.part.offset = message->part.next_offset;
    fetch->write = group_log_newest_write(g);
    fetch->ask_at = fetch->heard_at = g->clock;
    if (!message->part.is_last)
        return;
    if (fetch->rest.size == 0)
        install(g, message, &roster);
    group_fetch_stop(g);
}

void group_fetch_run(struct group *g)
{
    int64_t timeout_ns = g->tuning.election_timeout_ns;
    for (size_t i = 0; i < g->peer_count; i++) {
        struct peer *peer = g->peers[i];
        if (peer->snapshot != NULL && g->clock - peer->snapshot->used_at > 5 * timeout_ns)
            group_snapshot_drop(peer);
    }
    struct fetch *fetch = g->fetch;
    if (fetch == NULL)
        return;
    if (g->writes_done < fetch->write) {
        fetch->heard_at = g->clock;
    } else if (g->clock - fetch->heard_at > 2 * timeout_ns) {
        group_fetch_stop(g);
    } else if (g->clock >= fetch->ask_at) {
        fetch->ask_at = g->clock + 3 * g->beat_ns + (g->clock - fetch->heard_at) / 2;
        group_send(g, fetch->address, &fetch->next, g->vote_write);
    }
}
