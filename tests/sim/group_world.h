// SPDX-License-Identifier: Apache-2.0
//
// A world with one group (src/core/group): machines with disks and clocks, a network of single
// messages, and a writer on each leader. The simulator and the group's unit tests both use it.

#pragma once

#include "base/timer.h"
#include "group/internal.h"
#include "sim/run.h"

enum { MACHINES = 7, KEYS = 12 };

// Key number k has `sizes[k]` bytes that batch `writers[k]` made. Writer 0: it is absent.
struct contents {
    uint32_t writers[KEYS];
    uint32_t sizes[KEYS];
};

// Each batch also writes its number to the key "tip", so a state names the last batch in it.
struct batch {
    struct machine *machine;
    uint32_t number, parent, depth;
    bool is_forbidden; // its writer knew that its reign had ended
    bool has_failed;
    struct contents after;
};

struct machine {
    struct site *site;
    char address[8];
    struct group *group; // NULL: it is down
    bool is_in_use;
    uint32_t listed; // bits: the machines on its command line
    struct state *disk;
    struct buf write; // in flight
    struct timer on_written, on_wake, on_start, on_write;
    int64_t paused_until, slow_until, slow_ns, full_until, jumped_at;
    int64_t clock_offset_ns, drift_ppm;
    int64_t bytes_per_s, busy_until; // of the line to this machine; 0: no limit
    enum group_kind kind;
    bool has_other_state; // to found a group from
    unsigned protocol;    // of its release
    uint64_t left_id;     // the group that it has taken that state out of
    bool dies_voting, dies_in_turn;
    bool may_stand_aside;
    bool is_damaged; // its state is wrong, so it must not lead

    // The leader's writer.
    bool is_leading, has_loaded, has_led;
    uint32_t tip, answered; // the last batch that it has written; that was answered
    uint32_t owed;          // acknowledged before its reign
    uint32_t seen;          // the last batch in the state that was checked last
    uint64_t checked_index;
    struct buf told; // the info of the leader that it was last told
};

struct site {
    uint64_t seed;
    bool trace;
    struct sim_result *result;
    uint64_t digest;
    struct prng prng;
    int64_t now;
    struct timers timers;
    struct list packets;
    struct machine machines[MACHINES];
    struct group_tuning tuning;
    int founder; // the machine that brings a first state, or -1

    int64_t latency_ns, disk_ns, write_every_ns; // 0: the writers rest
    unsigned lost_per_mille, late_per_mille;
    int64_t cut_until[MACHINES][MACHINES];
    size_t largest_message;
    bool was_recovered;
    bool has_other_keys; // than the writers', so states are not checked
    bool has_liars;      // a fuzzer forges messages, so nothing is checked

    struct batch **batches; // number 0 is the first state
    size_t batch_count;
    uint32_t *chain; // by depth: the batches that some member has applied
    size_t chain_count;
    uint32_t acknowledged;
    struct buf votes, reigns;
    uint64_t group_id;
};

#define SITE_MARK(site, name) ((site)->result->marks[MARK_##name]++)
#define SITE_TRACE(site, ...) ((site)->trace ? site_print(site, __VA_ARGS__) : (void)0)

// ---- group_world.c ----
void site_init(struct site *site, uint64_t seed, size_t member_count, struct sim_result *result);
void site_free(struct site *site);
void site_print(const struct site *site, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
_Noreturn void site_fail(const struct site *site, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
int64_t site_below(struct site *site, int64_t bound);
void site_run(struct site *site, int64_t duration_ns);
struct machine *site_leader(struct site *site); // with the lease, or NULL
int64_t machine_now(const struct machine *machine);
void machine_start(struct machine *machine);
void machine_turn(struct machine *machine);
// `is_noticed`: the others see its connections close. It starts again after `down_ns`, if positive.
void machine_kill(struct machine *machine, bool is_noticed, int64_t down_ns);
void machine_empty_disk(struct machine *machine);
size_t machine_list_disk(const struct machine *machine, struct group_item **ret_items);

struct state *machine_copy_disk(const struct machine *machine);
void machine_set_disk(struct machine *machine, struct state *disk); // takes it over

// ---- group_disks.c: each begins and ends with a settled group ----
// All members but one come back with old disks. That one starts `late_ns` after them.
void site_play_past(struct site *site, int64_t late_ns);
// All lose power, several times, and a minority stays off until the others have a leader.
void site_play_outages(struct site *site);
void site_play_flipped_bit(struct site *site);
void site_play_old_members(struct site *site);
// The first half of site_play_past, up to the late start. Returns the member with the newest disk.
struct machine *site_turn_back(struct site *site, int64_t late_ns);
// Asks the member to recover the group, until it does.
void machine_recover(struct machine *machine);
// Changes one bit of the state on a stopped member's disk. False: it has found none to change.
bool machine_flip_bit(struct machine *machine);

// ---- group_checks.c ----
void site_make_first_state(struct site *site, struct buf *out);
void site_on_leader(void *ctx, const struct group_leader *leader);
void site_write(struct machine *machine);
void site_check_message(struct machine *machine, const void *data, size_t size);
void site_check_turn(struct machine *machine);
// Runs until there is a leader, and all its members vote and have its state. Then checks the disks.
void site_settle(struct site *site);
