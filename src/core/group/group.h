// SPDX-License-Identifier: Apache-2.0
//
// One member of a group that elects a leader and keeps a key-value store, on libraft. The shell
// passes in messages, finished writes and the time, and calls group_flush at the end of each turn.
// All effects and callbacks run inside group_flush. A callback may call any function here except
// group_flush and group_free.
//
// A member is known by its address, which is any text that all members spell alike ("m1:5050").
// `now` is monotonic time in nanoseconds. It must go on while the process is stopped.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/error.h"

#define GROUP_MEMBERS_MAX 9
#define GROUP_ADDRESS_MAX 300       // bytes
#define GROUP_INFO_MAX (16 << 10)   // bytes
#define GROUP_MESSAGE_MAX (1 << 20) // no message is larger, whatever the size of a batch
#define GROUP_BATCH_MAX (256 << 20) // keys and values of one batch together

struct group;

// A key with its value, laid out like `struct store_item`. In a batch, a NULL value deletes.
struct group_item {
    const char *key;
    const void *value;
    size_t size;
};

struct group_leader {
    const char *address;
    const void *info; // its `group_options.info`
    size_t info_size;
    uint64_t term;
    bool is_self;
};

// Arguments are valid during the call only.
struct group_effects {
    // Sends a message. It may be lost, late, repeated or overtaken, but not altered. The shell
    // should drop messages while it has no connection, or several MiB are queued for that address.
    void (*send)(void *ctx, const char *address, const void *data, size_t size);
    // Writes one atomic batch to the local store. The shell calls group_written once for each
    // batch, in order, when it is synced. If a write fails, the shell must end the member.
    void (*write)(void *ctx, const struct group_item *items, size_t count);
    // The leader has changed. NULL: none is known. With `is_self`, this member has applied all
    // earlier changes and holds the lease. The next call ends its reign: what it has loaded is
    // stale from then on, even if it is elected again.
    void (*on_leader)(void *ctx, const struct group_leader *leader);
};

// Zero selects the default.
struct group_tuning {
    // Followers that hear nothing from the leader elect another after 1 to 1.5 times this (2 s).
    int64_t election_timeout_ns;
    // The same for a leader that has just been elected, and may be busy with reading the state. It
    // counts only if it is the longer time.
    int64_t start_timeout_ns;
    // A follower votes for nobody else for this long after the leader's last hello (600 ms). So
    // this is about the time of a failover after group_peer_lost. The lease is three quarters of
    // it.
    // All members must have the same value.
    int64_t promise_ns;
    unsigned compact_entries; // the log is folded into the state after this many entries (1024)
    size_t part_size;         // batches and snapshots travel in parts of this size (256 KiB)
};

// What the members are. The numbers are in messages and on disks.
enum group_kind : uint32_t { GROUP_OF_ANY, GROUP_OF_MASTERS, GROUP_OF_SERVICES };

struct group_options {
    enum group_kind kind; // members of another kind are refused
    unsigned protocol;    // grows with each release; the others only compare theirs with it
    const char *address;  // of this member
    // All members, with this one. A new group is founded once all of them run with empty disks and
    // the same list. Later the group's own list counts, and this one only helps to find the group.
    const char *const *members;
    size_t member_count;
    const void *info; // what the others learn when this member leads, such as a MasterInfo
    size_t info_size;
    uint64_t seed; // from the kernel, new at each start: ids are drawn from it
    // Everything in the local store, ordered by key. Nothing: the member is new.
    const struct group_item *disk;
    size_t disk_count;
    // The first state of a new group, from another store or a backup. Give it to one member, or the
    // same to several. No group is founded while two differ. It is ignored if the group exists.
    const struct group_item *founding;
    size_t founding_count;
    // The group that `founding` was once taken out of (group_read_id), or 0. The two states
    // compete, so this member does not join that group.
    uint64_t left_id;
    struct group_tuning tuning;
};

// Copies the options. -EINVAL: bad options. -EBADMSG: the disk is damaged, or from a newer release,
// or belongs to another address or kind.
int group_new(const struct group_options *options, const struct group_effects *effects, void *ctx,
              int64_t now, struct group **ret_group, struct error *err);
// Callbacks that are still due never run. NULL is fine; returns NULL.
struct group *group_free(struct group *group);

// ---- inputs ----
// Takes a message, which names its sender. -EBADMSG: it is malformed, and was ignored.
int group_receive(struct group *group, const void *data, size_t size, int64_t now,
                  struct error *err);
// Whether the message is the greeting of a member that has no vote and no state yet.
bool group_is_from_newcomer(const struct group *group, const void *data, size_t size);
// The oldest unfinished write is durable.
void group_written(struct group *group, int64_t now);
// Says whether a restart would miss what is written. Only the members' status depends on it.
void group_set_misplaced(struct group *group, bool is_misplaced);
// A hint: the connection to `address` was closed or refused. If that is the leader, the election
// starts early. A wrong hint does no harm.
void group_peer_lost(struct group *group, const char *address, int64_t now);
// Runs timers, effects and callbacks. Returns the time at which it wants to be called again, which
// is `now` if work is left. It is cheap when there is nothing to do.
int64_t group_flush(struct group *group, int64_t now);

// ---- the leader's calls ----
// Whether this member may act as the leader at `now`. It is never true for two members at once.
// Ask with a fresh time before acting. The lease of a slow leader may lapse and come back; the
// reign ends only with on_leader.
bool group_has_lease(const struct group *group, int64_t now);

// `result` is 0 or a negative code, with its text in `err`. -ESTALE: this member does not lead, or
// its reign ended first. A change may then have been made or not.
typedef void group_done_fn(void *ctx, int result, const struct error *err);
// The items are ordered by key (strcmp), and valid during the call only.
typedef void group_loaded_fn(void *ctx, int result, const struct group_item *items, size_t count,
                             const struct error *err);

// Like store_apply: `done` (may be NULL) runs when a majority has the batch on disk. Batches and
// loads finish in order. An empty batch is a barrier. -E2BIG: above GROUP_BATCH_MAX.
void group_apply(struct group *group, const struct group_item *items, size_t count,
                 group_done_fn *done, void *ctx);
// Loads everything, including the batches applied before this call. Also good for a backup.
void group_load(struct group *group, group_loaded_fn *loaded, void *ctx);
// The first item whose key begins so, of what this member has applied; it may lag. NULL: none. It
// is valid until the next call of the core.
const struct group_item *group_peek(const struct group *group, const char *prefix);

// Changes the members: adds `added`, removes `removed`, or both (one may be NULL). `done` runs when
// the list has changed. A new member need not run yet; it gets its vote once it has caught up,
// which group_status shows. A member that returns with an empty disk needs no call. A leader that
// is to be removed hands over instead, and answers -ESTALE: ask the next one.
// -EEXIST, -ENOENT, -EINVAL, -E2BIG; -EBUSY: another change is under way; -EPERM: the members that
// answer would not be a majority afterwards, or the new one is known to be of another kind.
void group_change(struct group *group, const char *added, const char *removed, group_done_fn *done,
                  void *ctx);
// For a clean stop: ends the reign at once, and has the best follower elected without a timeout.
// `done` runs when another member leads, or that has failed, or there was nothing to hand over.
void group_hand_over(struct group *group, group_done_fn *done, void *ctx);

// ---- any member ----
enum group_role {
    GROUP_VOTER,
    GROUP_LEARNER, // catches up, and has no vote yet
    GROUP_AWAITED, // was added, and has not answered yet
};

// Why a member that answers is of no use. With the four from GROUP_SUPERSEDED on, it stands aside
// until an operator decides. The numbers are in messages and on disks.
enum group_trouble : uint32_t {
    GROUP_SOUND,
    GROUP_SUPERSEDED, // a recovery has replaced its group
    GROUP_SECOND,     // it has founded a group alone, though another one counts it as a voter
    GROUP_NEWER,      // it has committed entries that the leader lacks
    GROUP_DIFFERS,    // its state is another at the same index
    GROUP_OTHER_KIND,
    GROUP_FOREIGN,   // it belongs to another group
    GROUP_STUCK,     // its disk takes no writes
    GROUP_SLOW,      // its answers come too late for a lease
    GROUP_BEHIND,    // its disk lacks entries that were committed over a second ago
    GROUP_LEFT,      // it has left this group, and brings the state with which it went on
    GROUP_MISPLACED, // a restart would not find its file
};

struct group_member {
    const char *address;
    enum group_role role;
    bool is_self;
    bool is_leader;
    bool is_reachable; // this member has heard from it lately
    bool is_foreign;   // it belongs to another group, and joins this one only with an empty disk
    bool is_older;     // it has named a lower `protocol`, or was never heard
    int64_t silent_ns; // since it was last heard; -1: never
    uint64_t index;    // the last entry on its disk, as it last said
    int64_t round_trip_ns; // of its last answer; 0: unknown
    enum group_trouble trouble;
};

struct group_status {
    uint64_t id; // of the group; 0: this member belongs to none yet
    uint64_t term;
    uint64_t applied_index;
    size_t key_count;
    size_t byte_count;  // of keys and values
    bool is_removed;    // the leader does not list this member
    bool has_founded;   // this process has founded the group, from its `founding`
    size_t voter_count; // with those that have lost their disks
    size_t heard_count; // the voters that could elect a leader now
    size_t member_count;
    struct group_member members[GROUP_MEMBERS_MAX + 1]; // one more during a replacement
};

// The strings are valid until the next input or flush.
void group_status(const struct group *group, struct group_status *ret_status);
// Appends why this member knows no leader, and what an operator can do about it.
void group_put_obstacle(const struct group *group, struct buf *out);
// Whether that obstacle is an existing group that does not list this member.
bool group_awaits_addition(const struct group *group);
// What the trouble is, and the way out: "its disk is full …". NULL for GROUP_SOUND.
const char *group_trouble_text(const struct group *group, enum group_trouble trouble);
// Whether another leader or another history competes with this member's. If so, appends which.
bool group_put_conflict(const struct group *group, struct buf *out);

// The way on when a majority is lost for ever. This member founds a new group from all that it has,
// and leads it alone. The other addresses of `group_options.members` are awaited, and join when
// they start with empty disks. Changes that never reached this member are lost. This is also the
// way to go on from a member that stands aside.
// -EBUSY: a majority answers, or a leader is known, also that of an earlier recovery.
// -ENOENT: this member has no state.
int group_recover(struct group *group, int64_t now, struct error *err);

// Reads the state out of a stopped member's local store, with every batch in its log, and passes it
// to `loaded` before it returns. -EBADMSG; -ENOENT: the member has no state.
int group_unpack(const struct group_item *disk, size_t disk_count, group_loaded_fn *loaded,
                 void *ctx, struct error *err);
// The id of the group in such a store. 0: it has none, or cannot be read.
uint64_t group_read_id(const struct group_item *disk, size_t disk_count);
