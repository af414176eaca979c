// SPDX-License-Identifier: Apache-2.0
//
// Private to this directory: the records of volumes and their copies.

#pragma once

#include "marathon/agents/node_list.h"
#include "marathon/instances/instance.h"
#include "marathon/volumes/volume.h"

// The master's list, and its offers, may lack the result of an operation for this long.
#define VOLUME_LAG_NS (10 * NS_PER_S)

enum copy_state { COPY_NEW, COPY_MADE, COPY_REMOVING };

struct volume_copy {
    char *id;   // of the persistent volume
    char *name; // of its volume
    char *user, *role;
    char *agent_id, *node;
    char *reservation, *path; // for an app's own volume: its labels' id, and its place; else NULL
    int64_t size;             // MB
    enum copy_state state;
    bool is_unsettled;   // its agent has yet to seal it, or to unseal it if it is the current copy
    bool is_unconfirmed; // it is the target of a move, and its agent has not said that it has made
                         // it
    // The rest is not stored.
    bool is_missing;     // the master lists its agent without it
    bool has_old_order;  // the order to create or remove it is from the loaded state, which may be
                         // old
    bool is_asking;      // a request to its agent is under way
    bool was_current;    // when that request was sent
    int64_t former_size; // before the last resize that was sent; 0: none was
    bool has_tried;      // to settle it
    bool is_refused;     // its agent has not destroyed it, so the next try waits
    int64_t ask_at;      // monotonic: no request goes before then
    int64_t changed_at;  // monotonic: when its last operation was sent; 0: none was
};

// The progress of a move, which a new leader finds out again.
struct transfer {
    char *ticket; // from the sealed source; NULL: none yet
    int64_t total, bytes;
    int64_t most_bytes;  // of any attempt: only more than that is progress
    int64_t progress_at; // monotonic
    bool has_begun;      // the target's agent was asked to copy, so it may be done
    bool is_done;
    bool is_loaded; // an older state may have a move that has long ended
};

// An app's own volume has such a record only while it is moved or resized.
struct volume {
    char *name, *user;
    int64_t size; // MB that it is to have
    struct volume_copy *current;
    struct volume_copy *target; // of a move; NULL: none is under way
    bool is_undecided;          // a person must say which copy is the current one
    bool was_mountable;         // at the last look
    char *message;              // what has gone wrong last; NULL: nothing
    struct transfer transfer;
};

struct volumes {
    struct marathon *marathon;
    volume_limit_fn *find_limit;
    struct map by_name;      // struct volume
    struct map copies;       // id -> struct volume_copy
    struct map reservations; // the id in a copy's `reservation` -> how many copies have it
    struct map messages;     // id of an app's own volume -> the last `message` of its record
    struct map measurements; // id of a copy -> what it holds; see volume_used.c
    uint64_t list_count;     // of the master's lists of agents that were looked at
    int64_t default_size;    // MB, a cache for volumes_choose_size; 0: not known
    uint64_t sized_version;  // the nodes_version of that
    bool is_touched;
    bool awaits_list;  // a launch does
    bool wants_offers; // for an operation
    bool has_leftover; // the last list had disk that is reserved for no copy
    size_t new_count;  // at least the number of copies that are to be created
    struct timer timer;
};

// ---- volume.c ----
struct volume *volume_new(struct marathon *m, const char *name, const char *user, int64_t size);
void volume_free(struct marathon *m, struct volume *v); // its copies stay
void volume_keep(struct marathon *m, const struct volume *v);
void volume_note(struct marathon *m, struct volume *v, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
struct volume_copy *copy_add(struct marathon *m, const struct volume_copy *given); // copies texts
// Adds a copy that is to be created on that node. `reservation` is as in the struct.
struct volume_copy *copy_plan(struct marathon *m, const struct volume *v, const char *agent_id,
                              const char *node, const char *reservation);
void copy_free(struct marathon *m, struct volume_copy *copy);
void copy_keep(struct marathon *m, const struct volume_copy *copy);
void copy_remove(struct marathon *m, struct volume_copy *copy); // it is destroyed when offered
// Returns the volume that it is a copy of. Another user's volume of the same name does not count.
struct volume *copy_find_volume(const struct marathon *m, const struct volume_copy *copy);
bool copy_is_in_use(const struct marathon *m, const struct volume_copy *copy); // current, or target
bool copy_is_lagging(const struct marathon *m, const struct volume_copy *copy);
bool copy_is_reachable(const struct marathon *m, const struct volume_copy *copy);
bool volume_allows_user(const struct marathon *m, const struct volume *v, const char *user);
bool volume_is_mounted_by(const struct volume *v, const struct instance *i); // or will be
void volumes_wake_at(struct marathon *m, int64_t deadline);

// ---- volume_mount.c ----
bool volume_is_mountable(const struct marathon *m, const struct volume *v); // by its owner, now
// Each of these returns false after it has answered.
bool volumes_check_role(struct rest_call *c);
bool volumes_check_count(struct rest_call *c, const char *user);

// ---- volume_limit.c ----
// Returns how many more MB the user's volumes may have on that node, or on the best one for NULL.
// Returns INT64_MAX if she has no limit.
int64_t volumes_find_allowance(const struct marathon *m, const char *user, const struct node *node);
// `is_of_app`: the size is from an app's definition, and not from a request to /v2/volumes.
const char *volumes_tell_limit(const struct marathon *m, const char *user, bool is_of_app,
                               struct arena *arena);
// Returns false after it has refused a member so many more MB. `node` is NULL for an app's volume.
bool volumes_check_limit(struct rest_call *c, const char *user, const struct node *node,
                         int64_t more);
// Returns the MB of a volume that a task creates. `given` is the size in its mount, or 0 for none.
int64_t volumes_choose_size(const struct marathon *m, int64_t given);

// ---- volume_seen.c ----
void volumes_take_list(struct marathon *m);
// Whether a move has left that reservation of an app behind, so that it needs only its volumes.
bool volumes_have_left(const struct marathon *m, const char *reservation);
// Takes a copy that an offer or the master's list shows. Returns NULL if it is not ours.
struct volume_copy *volumes_see(struct marathon *m, const struct node *node,
                                const struct node_volume *seen);

// ---- volume_move.c ----
void volume_cancel_move(struct marathon *m, struct volume *v);
void volume_choose(struct marathon *m, struct volume *v, struct volume_copy *copy);
// An older state may lack the move for which the volumes of an app's instance were sealed.
void volumes_unseal(struct marathon *m, struct reservation *r);
// Makes a record for one of an app's own volumes, which keeps the app's instance from starting.
struct volume_row;
struct volume *volume_borrow(struct marathon *m, const struct volume_row *row);

// ---- volume_used.c ----
enum volume_unmeasured {
    VOLUME_UNANSWERED = -1, // by its agent
    VOLUME_UNTOLD = -2,     // the agent needs a login, is Apache's, or had too little time
};
// Returns how many bytes that copy holds, or one of the above. While the agent is being asked, the
// request's answer is provisional.
int64_t volume_measure(struct rest_call *c, const char *agent_id, const char *id);

// ---- volume_show.c ----
// A row of the API: a named volume, a further copy, or an app's own volume. Each part may be NULL.
struct volume_row {
    struct volume *volume;
    struct volume_copy *copy;
    struct reservation *reservation;
    size_t at; // among the reservation's volumes
};
bool volume_find_row(const struct marathon *m, const char *name, struct volume_row *ret_row);
const char *volume_row_user(const struct marathon *m, const struct volume_row *row);
int64_t volume_row_size(const struct marathon *m, const struct volume_row *row);
int64_t volume_row_measure(struct rest_call *c, const struct volume_row *row); // volume_measure
void rest_list_volumes(struct rest_call *c);
void volume_show_row(struct rest_call *c, const struct volume_row *row, int status);
const char *volume_row_state(const struct marathon *m, const struct volume_row *row);
// Returns NULL if the master's last list lacks it.
const struct node_volume *volume_row_listed(const struct marathon *m, const struct volume_row *row);
