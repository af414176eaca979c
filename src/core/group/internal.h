// SPDX-License-Identifier: Apache-2.0
//
// What the files of this folder share. README.md explains how the parts work together.

#pragma once

#include "base/list.h"
#include "base/prng.h"
#include "base/shared_bytes.h"
#include "base/tree.h"
#include "group/group.h"

// For advice to operators. A member may share its work_dir with an agent, which has volumes there.
#define AFRESH                                                                                     \
    "afresh (stop the member, and run `mesos group reset` there; for mesos-marathon, with "        \
    "--marathon)"

#define PART_SIZE_MAX (512 << 10)
#define ROSTER_MAX (GROUP_MEMBERS_MAX + 1)
#define PEERS_MAX 32
#define MARKS_MAX 1024
#define NEVER (INT64_MIN / 2) // a time long ago

// ---- codec.c: bytes on the wire and on disk ----

// Reads past the end give zeros and set `is_bad`.
struct reader {
    const char *at;
    size_t left;
    bool is_bad;
};

// A member as the group's list has it. An empty disk gets a new id, so an address may stand twice
// for a moment; the later seat is the newer one.
struct seat {
    uint64_t id;
    enum group_role role;
    char address[GROUP_ADDRESS_MAX + 1];
};

struct roster {
    size_t count;
    struct seat seats[ROSTER_MAX];
};

// An entry is its term, its kind and a payload. Batches are the payloads from a WHOLE entry, or
// from FIRST to LAST. An entry that starts anything else abandons unfinished parts.
enum entry_kind { ENTRY_WHOLE, ENTRY_FIRST, ENTRY_MIDDLE, ENTRY_LAST, ENTRY_ROSTER };
#define ENTRY_HEAD 9

enum message_type {
    MESSAGE_HELLO = 1,
    MESSAGE_APPEND,
    MESSAGE_APPENDED,
    MESSAGE_VOTE,
    MESSAGE_VOTED,
    MESSAGE_TAKE_OVER,
    MESSAGE_FETCH,
    MESSAGE_PART,
};

enum hello_flag {
    HELLO_IS_REPLY = 1,
    HELLO_LEADS = 2,  // the sender was elected in this term, and asks for a promise
    HELLO_REIGNS = 4, // and it serves; the data is its info
    HELLO_HAS_FOUNDING = 8,
    HELLO_TELLS_MORE = 16,    // always set, for the members of 0.6.0
    HELLO_IS_COLD = 32,       // the sender has known no leader since its start
    HELLO_IS_STUCK = 64,      // its disk takes no writes
    HELLO_SEES_VOTER = 128,   // it lists the receiver's address as a voter
    HELLO_IS_MISPLACED = 256, // a restart would not find its file
};

// An entry of the log.
struct point {
    uint64_t index, term;
};

// The hash of the state after an entry.
struct state_mark {
    uint64_t index, hash;
};

// Where a group comes from. All zeros: it was never recovered.
struct descent {
    uint64_t origin;     // the id of the group before the first recovery
    uint64_t recoveries; // a group with more supersedes one with fewer
    uint64_t index;      // the last entry that the last recovery kept
};

struct hello {
    uint64_t flags;
    uint64_t nonce, stamp; // the asker's, which a reply repeats
    uint64_t list_hash;
    uint64_t last_index, last_term;
    uint64_t match, match_term; // how much of the leader's log the receiver has acknowledged
    uint64_t kind;
    uint64_t stored_index; // the last entry on the sender's disk
    struct state_mark state;
    struct point commit, anchor;
    uint64_t first_index;  // of a leader's entries
    uint64_t wanted_index; // the sender catches up, and needs the entries after this one
    uint64_t founding_hash;
    uint64_t aside, superseded_by;
    struct descent descent;
    uint64_t left_id, protocol; // see struct group_options
};

// All numbers are below 2^62.
struct message {
    enum message_type type;
    uint64_t group_id, from_id;
    uint64_t to_id; // the receiver's, as far as the sender knows or lists it; or 0
    uint64_t term;  // the sender's
    const char *from;
    union {
        uint64_t numbers[sizeof(struct hello) / sizeof(uint64_t)];
        struct hello hello;
        struct {
            uint64_t previous_index, previous_term, commit;
            uint64_t is_oldest; // the leader sends nothing older: fetch its state on a mismatch
            uint64_t first_index;
            struct point anchor;
        } append;
        struct {
            uint64_t rejected, last_index;
        } appended;
        struct {
            uint64_t is_trial, is_handed, last_index, last_term, is_granted;
        } vote; // also VOTED and TAKE_OVER
        struct {
            uint64_t index, term;    // of the state; a FETCH with index 0 asks for the newest
            uint64_t record, offset; // where the part starts
            uint64_t next_record, next_offset, is_last;
            uint64_t least_index; // a FETCH has no use for an older state
        } part;                   // also FETCH
    };
    const char *data;
    size_t size;
};

void group_put_u64(struct buf *out, uint64_t value);
void group_put_bytes(struct buf *out, const void *data, size_t size);
uint64_t group_get_u64(struct reader *in);
const char *group_get_bytes(struct reader *in, size_t *ret_size);
const char *group_get_address(struct reader *in);
bool group_is_address(const char *text);
void group_put_item(struct buf *out, const struct group_item *item);
bool group_get_item(struct reader *in, struct group_item *ret_item);
void group_put_roster(struct buf *out, const struct roster *roster);
bool group_get_roster(struct reader *in, struct roster *ret_roster);
struct shared_bytes *group_entry_new(uint64_t term, enum entry_kind kind, const void *payload,
                                     size_t size);
struct shared_bytes *group_entry_of_roster(uint64_t term, const struct roster *roster);
bool group_entry_is_valid(const char *data, size_t size);
uint64_t group_entry_term(const char *data);
void group_put_message(struct buf *out, const struct message *message);
int group_get_message(const void *data, size_t size, struct message *ret_message,
                      struct error *err);

static inline enum entry_kind group_entry_kind(const struct shared_bytes *entry)
{
    return (enum entry_kind)entry->data[ENTRY_HEAD - 1];
}

static inline struct reader group_entry_payload(const struct shared_bytes *entry)
{
    return (struct reader){entry->data + ENTRY_HEAD, entry->size - ENTRY_HEAD, false};
}

// ---- state.c: keys and values in memory ----

struct record {
    struct tree_node node;
    struct group_item item;     // points into `bytes`
    struct shared_bytes *bytes; // the encoded item, which a snapshot may hold too
    uint64_t hash;
};

struct state {
    struct tree records;
    size_t byte_count;
    uint64_t hash_sum;   // of its records
    uint64_t generation; // part of its keys on disk
    struct list link;    // in `garbage`
};

struct state *group_state_new(uint64_t generation);
struct state *group_state_free(struct state *state);
void group_state_set(struct state *state, const struct group_item *item);
uint64_t group_state_hash(const struct state *state); // not 0, and below 2^62
void group_state_show(const struct state *state, group_loaded_fn *loaded, void *ctx);

// ---- the member ----

// Another member, or a process that would like to be one. Times are of `group.clock`.
struct peer {
    char address[GROUP_ADDRESS_MAX + 1];
    int64_t heard_at;
    uint64_t id, group_id, last_index, last_term; // from its last hello
    struct hello said;                            // the same
    bool lists_us;
    bool is_other_kind; // then nothing else of its messages counts
    int64_t refused_at; // when it last said so
    // How the state of the member with this id compares with ours.
    struct {
        uint64_t id, index;
        bool differs;
        struct state_mark awaited; // this member has not applied that entry yet
    } compared;
    // From its reply to the newest of our hellos, which we sent at `asked_at` (of `group.now`).
    struct {
        int64_t asked_at;
        uint64_t id, group_id, list_hash, flags, founding_hash;
        int64_t took_ns;
        int64_t slow_since; // all replies since then were too late for a lease; NEVER: not the last
        int64_t came_at;
    } reply;
    // What a leader knows of the seat with this id.
    uint64_t seat_id;
    uint64_t match;
    uint64_t cut;        // a message ended at this entry because it was full
    uint64_t sent_index; // the entries up to here are on their way
    int64_t sent_at;
    int64_t promised_at; // it has answered the leader's hello of this time (of `group.now`)
    // The state as it was when this peer began to fetch it.
    struct snapshot *snapshot;
};

struct request {
    struct list link;
    int result; // not 0: it has failed
    char *text; // why
    struct buf items;
    bool is_too_large;
    uint64_t index; // of its last entry, once that is in the log
    char *added, *removed;
    group_done_fn *done;
    group_loaded_fn *loaded;
    void *ctx;
};

struct group {
    struct group_effects effects;
    void *ctx;
    struct group_tuning tuning;
    int64_t beat_ns; // between two hellos of a leader
    struct prng prng;
    enum group_kind kind;
    unsigned protocol;
    char *address;
    struct roster listed; // the addresses of the options
    uint64_t list_hash;
    struct buf info;
    struct state *founding;
    uint64_t left_id; // counts only while there is `founding`

    // `clock` follows `now`, but counts a long gap as little more than a beat. So a member that was
    // stopped, or whose clock has jumped, neither blames others nor cuts its promise short.
    int64_t now, clock;
    uint64_t nonce; // changes with the role, and when `now` starts anew

    // On disk: these numbers, the state up to entry `base`, and the entries after it.
    uint64_t id, group_id, term, vote;
    bool has_founding;
    bool has_founded; // since this start
    bool was_founded_alone;
    struct descent descent;
    enum group_trouble aside; // why this member takes no part; GROUP_SOUND: it does
    uint64_t superseded_by;   // the `recoveries` of the group that has replaced this one
    struct point anchor;      // the first entry of the oldest reign that some voter has missed
    uint64_t base, base_term;
    struct roster base_roster;
    struct shared_bytes **entries;
    size_t entry_count, entry_capacity, log_bytes;
    struct roster roster;  // the newest in the log, committed or not
    uint64_t roster_index; // of its entry
    uint64_t commit, applied;
    struct state *state; // up to `applied`
    uint64_t generation; // the highest so far
    struct list garbage; // states whose keys are still on disk

    // Writes are numbered from 1. One is in flight, and the next collects in `batch`.
    struct buf batch;
    bool is_meta_changed;
    uint64_t writes_started, writes_done;
    uint64_t vote_write, log_write; // the last that changes id, term or vote; the log
    int64_t write_started_at;
    uint64_t stored_index, writing_index; // the log's end on disk; after the write in flight
    bool is_meta_stale;                   // `commit` or `anchor` may reach the disk a little later
    int64_t meta_written_at;
    struct list outbox;
    size_t held_count; // messages in it that wait for a write

    struct engine *engine; // NULL until this member belongs to a group
    uint64_t match;        // this follower's log equals the leader's up to here
    struct peer *peers[PEERS_MAX];
    size_t peer_count;
    int64_t beat_at, hello_at;

    // Elections.
    int64_t promise_end, stand_at, patience_ns;
    int64_t followed_since; // the first hello of the leader of `promise_term`
    uint64_t promise_term;
    int64_t claimed_until; // the leader of another group lists this member
    bool has_yielded;      // it has put off its own election for another's
    struct {
        char address[GROUP_ADDRESS_MAX + 1]; // "": none is known
        struct buf info;
        uint64_t term;
        int64_t until;
    } leader;
    uint64_t told_term; // of the leader that on_leader last named
    bool is_told_self;
    bool is_removed;
    bool is_misplaced;

    // Leading.
    bool is_elected;
    uint64_t first_index; // of this leader's entries
    uint64_t reign;       // the term, from on_leader until it ends
    bool is_leaving;
    int64_t leave_until, hand_at;
    int64_t roster_changed_at; // of `now`
    int64_t hold_until;        // entries wait for a learner that has almost caught up
    struct list waiting, proposed, changes, hand_overs, ended; // requests
    size_t part_offset; // bytes of the first waiting request that are in the log

    uint64_t old_commits[2]; // `commit` at the last two samples, the older one first
    int64_t sampled_at;

    struct fetch *fetch;
    uint64_t wanted_index; // see struct hello

    // Trust.
    struct state_mark marks[MARKS_MAX]; // by index
    uint64_t doubt_index; // a majority has not yet confirmed the state up to here; 0: it has
    bool is_cold;
    bool has_leapt;
};

// ---- log.c: what is on disk ----
int group_log_open(struct group *g, const struct group_item *disk, size_t count, struct error *err);
void group_log_close(struct group *g);
void group_log_save_vote(struct group *g); // after a change of id, group, term or vote
void group_log_append(struct group *g, struct shared_bytes *entry);
void group_log_truncate(struct group *g, uint64_t index);
uint64_t group_log_term(const struct group *g, uint64_t index); // 0: not in the log
uint64_t group_log_roster(const struct group *g, uint64_t index, struct roster *ret_roster);
void group_log_store(struct group *g, const struct state *state, const struct group_item *item);
// Replaces the state and the whole log. The keys of `state` are written already.
void group_log_reset(struct group *g, struct state *state, uint64_t index, uint64_t term,
                     const struct roster *roster);
bool group_log_apply(struct group *g); // true: more is left
void group_log_write(struct group *g);
bool group_log_is_behind(const struct group *g);

static inline uint64_t group_log_last(const struct group *g)
{
    return g->base + g->entry_count;
}

static inline struct shared_bytes *group_log_entry(const struct group *g, uint64_t index)
{
    return g->entries[index - g->base - 1];
}

// The number of the write that contains everything so far.
static inline uint64_t group_log_newest_write(const struct group *g)
{
    return g->writes_started + (g->batch.size > 0 || g->is_meta_changed);
}

static inline int64_t group_lease_ns(const struct group *g)
{
    return g->tuning.promise_ns / 4 * 3;
}

// ---- engine.c: libraft ----
void group_engine_restart(struct group *g); // as a follower, or as the only voter
void group_engine_close(struct group *g);
void group_engine_receive(struct group *g, struct peer *peer, const struct message *message);
void group_engine_stand(struct group *g);
void group_engine_beat(struct group *g);
void group_engine_touch(struct group *g, struct peer *peer);
void group_engine_commit(struct group *g);
void group_engine_propose(struct group *g, enum entry_kind kind, const void *data, size_t size);
void group_engine_add(struct group *g, uint64_t id, const char *address);
void group_engine_assign(struct group *g, size_t position, enum group_role role);
void group_engine_remove(struct group *g, size_t position);

// ---- lead.c: hellos, promises, the lease, elections ----
void group_lead_hello(struct group *g, struct peer *peer, const struct message *message);
void group_lead_decline(struct group *g, struct peer *peer, const struct message *message);
bool group_lead_admits(struct group *g, const struct message *message);
void group_lead_adopt_term(struct group *g, uint64_t term);
void group_lead_on_role(struct group *g, bool is_elected);
void group_lead_on_vote(struct group *g, bool is_trial);
void group_lead_leave(struct group *g);
int64_t group_lead_run(struct group *g); // returns the next deadline on `clock`
void group_lead_tell(struct group *g);

// ---- members.c: the roster ----
struct peer *group_peer_find(const struct group *g, const char *address);
struct peer *group_peer_get(struct group *g, const char *address);
bool group_peer_is_near(const struct group *g, const struct peer *peer);
const struct seat *group_seat_at(const struct roster *roster, const char *address);
const struct seat *group_seat_of(const struct roster *roster, uint64_t id);
struct peer *group_seat_peer(const struct group *g, const struct seat *seat);
bool group_seat_is_near(const struct group *g, const struct seat *seat);
bool group_peer_has_replied(const struct group *g, const struct peer *peer);
const struct peer *group_find_existing(const struct group *g);
bool group_foundings_differ(const struct group *g);
bool group_is_voter(const struct group *g);
size_t group_count_voters(const struct group *g, const char *without, size_t *ret_near);
uint64_t group_draw_id(struct group *g);
void group_members_on_roster(struct group *g);
void group_members_found(struct group *g);
bool group_members_step(struct group *g); // true: other entries must wait

// ---- trust.c: whose disk counts ----
bool group_trust_admits(struct group *g, struct peer *peer, const struct message *message);
void group_trust_describe(const struct group *g, const struct peer *peer, struct hello *hello);
void group_trust_follow(struct group *g, const struct hello *hello);
void group_trust_mark(struct group *g);  // after `applied` has grown
void group_trust_reset(struct group *g); // after the state was loaded or replaced
void group_trust_run(struct group *g);
bool group_trust_prepare_election(struct group *g); // false: this member must not stand now
bool group_trust_may_serve(const struct group *g);
const struct peer *group_trust_find_newer(const struct group *g);
const struct seat *group_trust_find_awaited(const struct group *g);
const struct seat *group_trust_find_rival(const struct group *g);
bool group_peer_is_other_kind(const struct group *g, const struct peer *peer);
bool group_has_left(const struct group *g, uint64_t group_id);
bool group_peer_has_left(const struct group *g, const struct peer *peer);
bool group_peer_differs(const struct peer *peer);
bool group_peer_is_ancestor(const struct group *g, const struct peer *peer);

// ---- status.c: what an operator is shown ----
void group_status_sample(struct group *g);
bool group_disk_is_stuck(const struct group *g);

// ---- snapshot.c: sending the whole state ----
void group_fetch_start(struct group *g, const struct message *from);
void group_fetch_receive(struct group *g, const struct message *message);
void group_fetch_run(struct group *g);
void group_fetch_stop(struct group *g);
void group_snapshot_serve(struct group *g, struct peer *peer, const struct message *message);
void group_snapshot_drop(struct peer *peer);

// ---- group.c ----
void group_set_time(struct group *g, int64_t now);
// Fills in the sender's fields, and sends the message when write number `write` is durable.
void group_send(struct group *g, const char *address, struct message *message, uint64_t write);
void group_request_end(struct group *g, struct request *request, int result, const char *format,
                       ...) __attribute__((format(printf, 4, 5)));
void group_requests_fail(struct group *g);
