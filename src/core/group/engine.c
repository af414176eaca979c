// SPDX-License-Identifier: Apache-2.0
//
// Drives libraft, which decides on votes, on what matches and conflicts in a log, on what to send
// to whom, and on what is committed. This is the only file that knows the library.
//
// libraft sees each entry's term only; the contents stay in log.c. Its requests finish as soon as
// its call has returned. Durability comes from group_send, which holds an answer back until the
// disk has what it promises. The instance can be rebuilt from the log at any time. README.md lists
// the faults of libraft that the guards here keep away.

#include <inttypes.h>
#include <raft.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/timer.h"
#include "group/internal.h"

#ifdef RAFT_VERSION_NUMBER // not in 0.15
#define RAFT_IO_APPEND_ENTRIES RAFT_APPEND_ENTRIES
#define RAFT_IO_APPEND_ENTRIES_RESULT RAFT_APPEND_ENTRIES_RESULT
#define RAFT_IO_REQUEST_VOTE RAFT_REQUEST_VOTE
#define RAFT_IO_REQUEST_VOTE_RESULT RAFT_REQUEST_VOTE_RESULT
#define RAFT_IO_INSTALL_SNAPSHOT RAFT_INSTALL_SNAPSHOT
#define RAFT_IO_TIMEOUT_NOW RAFT_TIMEOUT_NOW
#endif

#define SMALL_SIZE 1024 // an entry that may be repeated at any time
#define STUB_SIZE 8     // of what libraft gets in place of an entry or a snapshot

// A request of libraft that waits for its callback.
struct pending {
    struct raft_io_send *send;
    struct raft_io_append *append;
    struct raft_io_snapshot_put *put;
    struct raft_io_snapshot_get *get;
};

struct engine {
    struct raft raft;
    struct raft_io io;
    struct raft_fsm fsm;
    raft_io_tick_cb tick;
    raft_io_recv_cb receive;
    struct raft_apply apply;
    struct raft_change change;
    raft_time skipped_ms;
    raft_index snapshot_index;
    raft_term snapshot_term;
    bool is_trial; // the election has not raised the term yet
    struct buf pending;
    // The contents of the entries that libraft may append in the current call.
    struct shared_bytes *proposal;
    struct reader offered;
    uint64_t offered_index;
    bool is_roster_changed;
};

static const int roles[] = {
    [GROUP_VOTER] = RAFT_VOTER, [GROUP_LEARNER] = RAFT_STANDBY, [GROUP_AWAITED] = RAFT_SPARE};

static uint64_t least(uint64_t x, uint64_t y)
{
    return x < y ? x : y;
}

static void *allocate(size_t count, size_t size)
{
    void *p = raft_calloc(count, size);
    CHECK(p != NULL);
    return p;
}

static struct raft_buffer new_stub(void)
{
    return (struct raft_buffer){allocate(1, STUB_SIZE), STUB_SIZE};
}

// The caller fills in the terms.
static struct raft_entry *new_entries(size_t count)
{
    if (count == 0)
        return NULL;
    struct raft_entry *entries = allocate(count, sizeof(*entries));
    struct raft_buffer stub = new_stub();
    for (size_t i = 0; i < count; i++)
        entries[i] = (struct raft_entry){.type = RAFT_COMMAND, .buf = stub, .batch = stub.base};
    return entries;
}

// libraft wants distinct addresses, and never uses them.
struct name {
    char text[17];
};

static struct name name_of(uint64_t id)
{
    struct name name;
    snprintf(name.text, sizeof(name.text), "%" PRIx64, id);
    return name;
}

static struct raft_snapshot *new_snapshot(const struct group *g)
{
    struct raft_snapshot *snapshot = allocate(1, sizeof(*snapshot));
    snapshot->index = snapshot->configuration_index = g->engine->snapshot_index;
    snapshot->term = g->engine->snapshot_term;
    raft_configuration_init(&snapshot->configuration);
    for (size_t i = 0; i < g->roster.count; i++) {
        const struct seat *seat = &g->roster.seats[i];
        struct name name = name_of(seat->id);
        CHECK(raft_configuration_add(&snapshot->configuration, seat->id, name.text,
                                     roles[seat->role]) == 0);
    }
    snapshot->bufs = allocate(1, sizeof(*snapshot->bufs));
    snapshot->bufs[0] = new_stub();
    snapshot->n_bufs = 1;
    return snapshot;
}

// ---- messages that libraft sends ----

// libraft repeats entries many times a second until they are acknowledged, also to a follower that
// cannot use them. That would choke a slow line.
static bool is_worth_sending(const struct group *g, const struct peer *peer, uint64_t previous)
{
    if (previous == peer->sent_index)
        return true;
    if (previous > peer->match)
        return false;
    if (previous > peer->sent_index)
        return true;
    // The newest round trip counts. An earlier one may include a long pause of this member.
    return g->clock - peer->sent_at >= 2 * g->beat_ns + 2 * peer->reply.took_ns;
}

static void send_entries(struct group *g, struct peer *peer, uint64_t previous, uint64_t last)
{
    if (!group_peer_is_near(g, peer))
        return;
    if (previous < g->base)
        previous = last = g->base;
    AUTO_BUF struct buf entries = BUF_INIT;
    uint64_t index = previous;
    bool is_small = last == previous + 1 && group_log_entry(g, last)->size <= SMALL_SIZE;
    if (!is_small && !is_worth_sending(g, peer, previous))
        last = previous; // the answer still tells how far the follower is
    while (index < last &&
           (index == previous ||
            entries.size + group_log_entry(g, index + 1)->size < g->tuning.part_size)) {
        const struct shared_bytes *entry = group_log_entry(g, ++index);
        group_put_bytes(&entries, entry->data, entry->size);
    }
    if (index < last)
        peer->cut = index;
    if (index > previous && (previous <= peer->match || previous == peer->sent_index)) {
        peer->sent_index = index;
        peer->sent_at = g->clock;
    }
    struct message message = {
        .type = MESSAGE_APPEND,
        .append = {previous, group_log_term(g, previous), g->commit, previous == g->base,
                   g->is_elected ? g->first_index : 0, g->anchor},
        .data = entries.data,
        .size = entries.size,
    };
    group_send(g, peer->address, &message, g->vote_write);
}

static void send_to_peer(struct group *g, struct peer *peer, const struct raft_message *sent)
{
    struct message message = {.type = MESSAGE_APPENDED, .to_id = sent->server_id};
    switch (sent->type) {
    case RAFT_IO_APPEND_ENTRIES: {
        uint64_t previous = sent->append_entries.prev_log_index;
        send_entries(g, peer, previous, previous + sent->append_entries.n_entries);
        return;
    }
    case RAFT_IO_INSTALL_SNAPSHOT:
        // The log may reach further back than libraft's list of terms.
        send_entries(g, peer, peer->match, group_log_last(g));
        return;
    case RAFT_IO_APPEND_ENTRIES_RESULT:
        message.type = MESSAGE_APPENDED;
        message.appended.rejected = sent->append_entries_result.rejected;
        // 0.15 acknowledges its whole log, also entries of a former leader at its end.
        message.appended.last_index = message.appended.rejected != 0 ? group_log_last(g) : g->match;
        group_send(g, peer->address, &message, group_log_newest_write(g));
        return;
    case RAFT_IO_REQUEST_VOTE:
        message.type = MESSAGE_VOTE;
        message.vote.is_trial = g->engine->is_trial = sent->request_vote.pre_vote;
        message.vote.is_handed = sent->request_vote.disrupt_leader;
        message.vote.last_index = sent->request_vote.last_log_index;
        message.vote.last_term = sent->request_vote.last_log_term;
        break;
    case RAFT_IO_REQUEST_VOTE_RESULT:
        message.type = MESSAGE_VOTED;
        message.vote.is_trial = sent->request_vote_result.term > g->term;
        message.vote.is_granted = sent->request_vote_result.vote_granted;
        if (message.vote.is_granted && message.vote.is_trial)
            group_lead_on_vote(g, true);
        break;
    default:
        return;
    }
    group_send(g, peer->address, &message, g->vote_write);
}

// ---- struct raft_io ----

static int defer(struct group *g, struct pending pending)
{
    buf_append(&g->engine->pending, &pending, sizeof(pending));
    return 0;
}

static int io_init(struct raft_io *io, raft_id id, const char *address)
{
    (void)io, (void)id, (void)address;
    return 0;
}

static void io_close(struct raft_io *io, raft_io_close_cb closed)
{
    closed(io);
}

static int io_load(struct raft_io *io, raft_term *term, raft_id *vote,
                   struct raft_snapshot **snapshot, raft_index *start, struct raft_entry **entries,
                   size_t *count)
{
    struct group *g = io->impl;
    *term = g->term;
    *vote = g->vote;
    *snapshot = new_snapshot(g);
    *start = g->base + 1;
    *count = g->entry_count;
    *entries = new_entries(g->entry_count);
    for (size_t i = 0; i < g->entry_count; i++)
        (*entries)[i].term = group_entry_term(g->entries[i]->data);
    return 0;
}

static int io_start(struct raft_io *io, unsigned ms, raft_io_tick_cb tick, raft_io_recv_cb receive)
{
    (void)ms;
    struct group *g = io->impl;
    g->engine->tick = tick;
    g->engine->receive = receive;
    return 0;
}

static int io_set_term(struct raft_io *io, raft_term term)
{
    struct group *g = io->impl;
    if (term != g->term) {
        g->term = term;
        g->vote = g->match = 0;
        group_log_save_vote(g);
    }
    return 0;
}

static int io_set_vote(struct raft_io *io, raft_id id)
{
    struct group *g = io->impl;
    g->vote = id;
    group_log_save_vote(g);
    group_lead_on_vote(g, false);
    return 0;
}

static int io_send(struct raft_io *io, struct raft_io_send *request,
                   const struct raft_message *message, raft_io_send_cb sent)
{
    struct group *g = io->impl;
    // An answer goes to whoever asked, even if this member's roster is too old to list it.
    struct peer *peer = NULL;
    for (size_t i = 0; i < g->peer_count; i++)
        if (g->peers[i]->seat_id == message->server_id)
            peer = g->peers[i];
    if (message->type == RAFT_IO_APPEND_ENTRIES_RESULT ||
        message->type == RAFT_IO_REQUEST_VOTE_RESULT)
        peer = g->engine->raft.data;
    if (peer != NULL)
        send_to_peer(g, peer, message);
    request->cb = sent;
    return defer(g, (struct pending){.send = request});
}

static struct shared_bytes *take_offered(struct engine *e, uint64_t index)
{
    CHECK(e->offered_index <= index);
    const char *data = NULL;
    size_t size = 0;
    for (; e->offered_index <= index; e->offered_index++)
        data = group_get_bytes(&e->offered, &size);
    CHECK(data != NULL);
    return shared_bytes_new(data, size);
}

static int io_append(struct raft_io *io, struct raft_io_append *request,
                     const struct raft_entry entries[], unsigned count, raft_io_append_cb appended)
{
    struct group *g = io->impl;
    struct engine *e = g->engine;
    for (unsigned i = 0; i < count; i++) {
        struct shared_bytes *entry;
        if (raft_state(&e->raft) != RAFT_LEADER)
            entry = take_offered(e, group_log_last(g) + 1);
        else if (e->proposal != NULL)
            entry = TAKE_PTR(e->proposal);
        else // 0.22 starts a term with an entry of its own
            entry = group_entry_new(entries[i].term, ENTRY_WHOLE, NULL, 0);
        CHECK(group_entry_term(entry->data) == entries[i].term);
        e->is_roster_changed |= group_entry_kind(entry) == ENTRY_ROSTER;
        group_log_append(g, entry);
    }
    request->cb = appended;
    return defer(g, (struct pending){.append = request});
}

static int io_truncate(struct raft_io *io, raft_index index)
{
    struct group *g = io->impl;
    g->engine->is_roster_changed |= g->roster_index >= index;
    group_log_truncate(g, index);
    return 0;
}

// libraft's snapshots only bound its own list of terms.
static int io_snapshot_put(struct raft_io *io, unsigned trailing,
                           struct raft_io_snapshot_put *request,
                           const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb put)
{
    (void)trailing;
    struct group *g = io->impl;
    g->engine->snapshot_index = snapshot->index;
    g->engine->snapshot_term = snapshot->term;
    request->cb = put;
    return defer(g, (struct pending){.put = request});
}

static int io_snapshot_get(struct raft_io *io, struct raft_io_snapshot_get *request,
                           raft_io_snapshot_get_cb got)
{
    request->cb = got;
    return defer(io->impl, (struct pending){.get = request});
}

static raft_time io_time(struct raft_io *io)
{
    struct group *g = io->impl;
    return (raft_time)(g->clock / NS_PER_MS) + g->engine->skipped_ms;
}

// lead.c draws the times of elections. libraft's own timer never decides.
static int io_random(struct raft_io *io, int min, int max)
{
    (void)io, (void)max;
    return min;
}

// ---- struct raft_fsm: log.c applies the entries, in slices, up to `commit` ----

static int fsm_apply(struct raft_fsm *fsm, const struct raft_buffer *stub, void **result)
{
    (void)fsm, (void)stub;
    *result = NULL;
    return 0;
}

static int fsm_snapshot(struct raft_fsm *, struct raft_buffer **stubs, unsigned *count)
{
    *stubs = allocate(1, sizeof(**stubs));
    **stubs = new_stub();
    *count = 1;
    return 0;
}

static int fsm_restore(struct raft_fsm *, struct raft_buffer *stub)
{
    raft_free(stub->base);
    return 0;
}

// ---- calls into libraft ----

// A leader counts its own copy of an entry only when that is on disk. It commits no entry of an
// earlier term by counting, which 0.15 would do.
void group_engine_commit(struct group *g)
{
    uint64_t index = g->engine != NULL ? raft_last_applied(&g->engine->raft) : 0;
    if (g->is_elected && (index < g->first_index || g->writes_done < g->log_write))
        return;
    if (index > g->commit) {
        g->commit = index;
        g->is_meta_stale = true;
    }
}

// Follows each call: finishes libraft's requests, and notes what has changed.
static void settle(struct group *g)
{
    struct engine *e = g->engine;
    for (size_t at = 0; at < e->pending.size; at += sizeof(struct pending)) {
        struct pending pending;
        memcpy(&pending, e->pending.data + at, sizeof(pending));
        if (pending.send != NULL)
            pending.send->cb(pending.send, 0);
        else if (pending.append != NULL)
            pending.append->cb(pending.append, 0);
        else if (pending.put != NULL)
            pending.put->cb(pending.put, 0);
        else
            pending.get->cb(pending.get, new_snapshot(g), 0);
    }
    buf_clear(&e->pending);
    int state = (int)raft_state(&e->raft);
    CHECK(state != RAFT_UNAVAILABLE && raft_last_index(&e->raft) == group_log_last(g));
    if (state == RAFT_LEADER && !g->is_elected) {
        group_lead_on_role(g, true);
        group_engine_propose(g, ENTRY_WHOLE, NULL, 0);
    } else if (state != RAFT_LEADER && (g->is_elected || e->is_roster_changed)) {
        // A follower's instance learns its roster only at its start. And a former leader's instance
        // may have committed an entry that is on too few disks.
        if (!g->is_elected)
            group_engine_commit(g);
        group_engine_restart(g);
    } else {
        group_engine_commit(g);
    }
}

void group_engine_close(struct group *g)
{
    if (g->engine == NULL)
        return;
    raft_close(&g->engine->raft, NULL);
    buf_free(&g->engine->pending);
    mem_free(TAKE_PTR(g->engine));
}

void group_engine_restart(struct group *g)
{
    group_engine_close(g);
    if (g->is_elected)
        group_lead_on_role(g, false);
    if (g->aside != GROUP_SOUND)
        return;
    struct engine *e = g->engine = mem_zalloc(sizeof(*e));
    e->snapshot_index = g->base;
    e->snapshot_term = g->base_term;
    e->fsm = (struct raft_fsm){
        .version = 1, .apply = fsm_apply, .snapshot = fsm_snapshot, .restore = fsm_restore};
    e->io = (struct raft_io){
        .version = 1,
        .impl = g,
        .init = io_init,
        .close = io_close,
        .load = io_load,
        .start = io_start,
        .set_term = io_set_term,
        .set_vote = io_set_vote,
        .send = io_send,
        .append = io_append,
        .truncate = io_truncate,
        .snapshot_put = io_snapshot_put,
        .snapshot_get = io_snapshot_get,
        .time = io_time,
        .random = io_random,
    };
    // The only voter leads at once. libraft would let it use its last term again.
    if (group_is_voter(g) && group_count_voters(g, NULL, NULL) == 1) {
        io_set_term(&e->io, g->term + 1);
        g->vote = g->id;
    }
    struct name name = name_of(g->id);
    CHECK(raft_init(&e->raft, &e->io, &e->fsm, g->id, name.text) == 0);
    unsigned beat_ms = (unsigned)(g->beat_ns / NS_PER_MS);
    raft_set_election_timeout(&e->raft, (unsigned)(g->tuning.election_timeout_ns / NS_PER_MS));
    // While libraft probes a follower, it sends new entries only after this time.
    raft_set_heartbeat_timeout(&e->raft, beat_ms / 8 + 1);
    raft_set_install_snapshot_timeout(&e->raft, 2 * beat_ms);
    raft_set_pre_vote(&e->raft, true);
    raft_set_snapshot_threshold(&e->raft, g->tuning.compact_entries);
    raft_set_snapshot_trailing(&e->raft, 4 * g->tuning.compact_entries);
#ifdef RAFT_VERSION_NUMBER
    raft_set_capacity_threshold(&e->raft, 0);
    raft_set_max_inflight_entries(&e->raft, g->tuning.compact_entries);
#endif
    CHECK(raft_start(&e->raft) == 0);
    settle(g);
}

// Starts an election with a trial round, which raises no term.
void group_engine_stand(struct group *g)
{
    group_engine_restart(g);
    if (g->engine == NULL) // its log is set aside
        return;
    g->engine->skipped_ms = (raft_time)(2 * g->tuning.election_timeout_ns / NS_PER_MS);
    group_engine_beat(g);
}

void group_engine_beat(struct group *g)
{
    g->engine->tick(&g->engine->io);
    settle(g);
}

static void feed(struct group *g, struct peer *peer, uint64_t id, struct raft_message *message)
{
    message->server_id = id;
    message->server_address = peer->address;
    g->engine->raft.data = peer;
    g->engine->receive(&g->engine->io, message);
    settle(g);
}

static void receive_entries(struct group *g, struct peer *peer, const struct message *message)
{
    struct reader in = {message->data, message->size, false};
    uint64_t previous = message->append.previous_index, term = message->append.previous_term;
    size_t size, count = 0;
    // Committed entries are the same everywhere, and this member may have folded them.
    for (; previous < g->commit && in.left > 0; previous++)
        group_get_bytes(&in, &size);
    if (message->append.previous_index <= g->commit) {
        previous = g->commit;
        term = group_log_term(g, previous);
    }
    for (struct reader rest = in; rest.left > 0; count++)
        if (group_entry_term(group_get_bytes(&rest, &size)) < term)
            return;
    if (term > g->term || (count > 0 && group_log_is_behind(g)))
        return;
    if (group_log_term(g, previous) != term && message->append.is_oldest) {
        group_fetch_start(g, message);
        return;
    }
    if (group_log_term(g, previous) == term && previous + count > g->match)
        g->match = previous + count;
    struct raft_message fed = {
        .type = RAFT_IO_APPEND_ENTRIES,
        .append_entries = {.term = g->term,
                           .prev_log_index = previous,
                           .prev_log_term = term,
                           // 0.15 would commit entries that this message does not vouch for.
                           .leader_commit = least(message->append.commit, previous + count),
                           .entries = new_entries(count),
                           .n_entries = (unsigned)count},
    };
    g->engine->offered = in;
    g->engine->offered_index = previous + 1;
    for (size_t i = 0; i < count; i++)
        fed.append_entries.entries[i].term = group_entry_term(group_get_bytes(&in, &size));
    feed(g, peer, message->from_id, &fed);
    if (g->wanted_index != 0 && g->fetch == NULL)
        g->wanted_index = g->commit < message->append.commit ? g->commit : 0;
}

static void feed_result(struct group *g, struct peer *peer, uint64_t rejected, uint64_t last)
{
    struct raft_message fed = {
        .type = RAFT_IO_APPEND_ENTRIES_RESULT,
        .append_entries_result = {.term = g->term, .rejected = rejected, .last_log_index = last},
    };
    feed(g, peer, peer->seat_id, &fed);
}

// Tells the leader's instance that a follower is alive, though its disk may be slow.
void group_engine_touch(struct group *g, struct peer *peer)
{
    const struct seat *seat = group_seat_of(&g->roster, peer->seat_id);
    if (seat != NULL && seat->role != GROUP_AWAITED)
        feed_result(g, peer, 0, peer->match);
}

static void receive_result(struct group *g, struct peer *peer, const struct message *message)
{
    const struct seat *seat = group_seat_of(&g->roster, message->from_id);
    uint64_t rejected = message->appended.rejected, last = message->appended.last_index;
    if (seat == NULL || seat->role == GROUP_AWAITED || seat->id != peer->seat_id)
        return;
    if (rejected != 0) {
        // 0.22 aborts on a late refusal that lies before what the follower has acknowledged.
        if (rejected > peer->match && rejected <= group_log_last(g))
            feed_result(g, peer, rejected,
                        last < peer->match ? peer->match : least(last, rejected - 1));
    } else if (last > peer->match && last <= group_log_last(g)) {
        bool was_cut = peer->cut > peer->match && peer->cut <= last;
        peer->match = last;
        feed_result(g, peer, 0, last);
        if (was_cut && peer->cut <= last && g->is_elected)
            send_entries(g, peer, last, group_log_last(g));
    }
}

static void receive_vote(struct group *g, struct peer *peer, const struct message *message)
{
    // libraft refuses while it remembers a leader; lead.c has seen that the promise has ended.
    raft_id leader;
    const char *address;
    raft_leader(&g->engine->raft, &leader, &address);
    if (leader != 0)
        group_engine_restart(g);
    struct engine *e = g->engine;
    struct raft_message fed = {
        .type = RAFT_IO_REQUEST_VOTE,
        .request_vote = {.term = g->term + (message->vote.is_trial != 0),
                         .candidate_id = message->from_id,
                         .last_log_index = message->vote.last_index,
                         .last_log_term = message->vote.last_term,
                         .pre_vote = message->vote.is_trial != 0},
    };
    // A learner may not know yet that it was promoted, and libraft would withhold a vote that the
    // candidate needs. Only candidates that list it as a voter count its answer.
    const struct seat *seat = group_seat_of(&g->roster, g->id);
    if (seat == NULL || e == NULL)
        return;
    struct raft_server *self = &e->raft.configuration.servers[seat - g->roster.seats];
    self->role = RAFT_VOTER;
    feed(g, peer, message->from_id, &fed);
    self->role = roles[seat->role];
}

static void receive_voted(struct group *g, struct peer *peer, const struct message *message)
{
    bool is_trial = g->engine->is_trial;
    const struct seat *seat = group_seat_of(&g->roster, message->from_id);
    if (raft_state(&g->engine->raft) != RAFT_CANDIDATE || seat == NULL ||
        seat->role != GROUP_VOTER || is_trial != (message->vote.is_trial != 0))
        return;
    struct raft_message fed = {
        .type = RAFT_IO_REQUEST_VOTE_RESULT,
        .request_vote_result = {.term = g->term + is_trial,
                                .vote_granted = message->vote.is_granted != 0},
    };
#ifdef RAFT_VERSION_NUMBER
    fed.request_vote_result.version = 2;
    fed.request_vote_result.pre_vote = is_trial;
#else
    fed.request_vote_result.pre_vote = TO_RAFT_TRIBOOL(is_trial);
#endif
    feed(g, peer, message->from_id, &fed);
}

// The leader has ended its reign, and asks this member to stand without a trial round.
static void receive_take_over(struct group *g, struct peer *peer, const struct message *message)
{
    // libraft obeys only the leader from which it has had entries.
    struct message beat = {
        .type = MESSAGE_APPEND, .from_id = message->from_id, .append.previous_index = g->commit};
    receive_entries(g, peer, &beat);
    struct raft_message fed = {
        .type = RAFT_IO_TIMEOUT_NOW,
        .timeout_now = {.term = g->term,
                        .last_log_index = message->vote.last_index,
                        .last_log_term = message->vote.last_term},
    };
    feed(g, peer, message->from_id, &fed);
}

// The message is of the current term.
void group_engine_receive(struct group *g, struct peer *peer, const struct message *message)
{
    if (g->is_elected) {
        if (message->type == MESSAGE_APPENDED)
            receive_result(g, peer, message);
    } else if (message->type == MESSAGE_APPEND) {
        receive_entries(g, peer, message);
    } else if (message->type == MESSAGE_VOTE) {
        receive_vote(g, peer, message);
    } else if (message->type == MESSAGE_VOTED) {
        receive_voted(g, peer, message);
    } else if (message->type == MESSAGE_TAKE_OVER) {
        receive_take_over(g, peer, message);
    }
}

// ---- the leader's entries; each waits until the one before it is committed ----

void group_engine_propose(struct group *g, enum entry_kind kind, const void *data, size_t size)
{
    struct engine *e = g->engine;
    struct raft_buffer stub = new_stub();
    e->proposal = group_entry_new(g->term, kind, data, size);
    CHECK(raft_apply(&e->raft, &e->apply, &stub, 1, NULL) == 0);
    settle(g);
}

void group_engine_add(struct group *g, uint64_t id, const char *address)
{
    struct engine *e = g->engine;
    struct roster roster = g->roster;
    CHECK(roster.count < ROSTER_MAX);
    struct seat *seat = &roster.seats[roster.count++];
    *seat = (struct seat){.id = id, .role = GROUP_AWAITED};
    snprintf(seat->address, sizeof(seat->address), "%s", address);
    e->proposal = group_entry_of_roster(g->term, &roster);
    struct name name = name_of(id);
    CHECK(raft_add(&e->raft, &e->change, id, name.text, NULL) == 0);
    settle(g);
}

// A new voter must have the whole log, so that libraft promotes it at once.
void group_engine_assign(struct group *g, size_t position, enum group_role role)
{
    struct engine *e = g->engine;
    struct roster roster = g->roster;
    roster.seats[position].role = role;
    e->proposal = group_entry_of_roster(g->term, &roster);
    CHECK(raft_assign(&e->raft, &e->change, roster.seats[position].id, roles[role], NULL) == 0);
    CHECK(e->proposal == NULL);
    settle(g);
}

void group_engine_remove(struct group *g, size_t position)
{
    struct engine *e = g->engine;
    struct roster roster = g->roster;
    uint64_t id = roster.seats[position].id;
    roster.count--;
    memmove(&roster.seats[position], &roster.seats[position + 1],
            (roster.count - position) * sizeof(roster.seats[0]));
    e->proposal = group_entry_of_roster(g->term, &roster);
    CHECK(raft_remove(&e->raft, &e->change, id, NULL) == 0);
    settle(g);
}
