// SPDX-License-Identifier: Apache-2.0
//
// Private to this directory: who waits, what each user is due, and what admins have set
// (docs/jobs/queue.md).
//
//   share (a user) ──> lines, by the turn of their first runs ──> runs, by turn
//                        ├──> kind: shared by the lines of all users that fit the same nodes
//                        └──> scope: shared by those with the same role and reservation
//
// Times are ms since 1970, and amounts are thousandths.

#pragma once

#include "base/slab.h"
#include "marathon/agents/node_list.h"
#include "marathon/agents/room.h"
#include "marathon/batch/queue/order.h"

#define MINUTE_MS INT64_C(60000)
#define HOUR_MS (60 * MINUTE_MS)
#define DAY_MS (24 * HOUR_MS)
#define NO_END INT64_MAX // a time that is not known, or never comes

// What the order and the plan need to know of a run.
struct want {
    struct amounts size; // of a task
    int64_t length_ms;   // the most that an element can take; 0: it has no limit
    int64_t since;       // it has been free to start
    uint64_t number;
    int32_t rank; // the part of its priority that counts between users
    int32_t priority;
    uint32_t nodes;
    bool is_array, yields, names_reservation, is_exclusive;
};

enum fit {
    FIT_UNKNOWN,
    FIT_IN_TIME, // once other runs have ended
    FIT_NOT_NOW, // apps or other frameworks are in the way, or nodes are away
    FIT_CLOSED,  // it needs nodes that are drained or deactivated
    FIT_NEVER,
};

// Which runs of a kind cannot start in one pass of a sweep of the offers (round.c).
struct failure {
    uint64_t sweep;
    int64_t length_ms; // none with at least this limit; NO_END: not known
    bool has_endless;  // none without a limit
    bool has_light;    // nor those of light users
};

// Runs that fit the same nodes. It exists while one of them is queued.
struct kind {
    uint64_t serial;
    size_t line_count;
    // The last verdict, and what it depends on.
    enum fit fit;
    bool takes_headroom; // it could never start beside the headroom
    uint64_t nodes_version, settings_version;
    int64_t judged_at;      // monotonic
    int64_t interrupted_at; // monotonic: FIT_NOT_NOW has followed FIT_IN_TIME; 0: it has not
    struct failure in_turn, in_gaps;
    // Monotonic: the first and the last time that a plan found room which was then not offered.
    int64_t stalled_since, stalled_at;
    char name[];
};

// Runs with the same role and reservation. It exists while one of them is queued.
struct scope {
    struct order *order;
    size_t line_count;
    char *role;
    char *reservation;             // NULL: none
    const struct booking *booking; // of that name, by that version of the settings; NULL: none
    uint64_t settings_version;
    struct sieve *sieves; // of that round (sieve.c)
    uint64_t round;
    char key[];
};

// One user's queued runs of one kind and one length. Only the first, its head, is looked at. A
// round passes thousands of lines, so it refuses most of them without reading their runs or their
// kinds.
struct line {
    struct tree_node in_share;
    struct want want; // the head's
    struct kind *kind;
    struct share *share;
    struct scope *scope;
    uint64_t admitted_version; // of the settings, plus 1: its reservation admits its user
    struct tree runs;
    int64_t planned_at; // monotonic: its next element got its first plan; 0: not yet
};

enum limit { LIMIT_CPUS, LIMIT_MEM, LIMIT_GPUS, LIMIT_RUNNING, LIMITS };

// What an admin has set for a user.
struct terms {
    double weight;        // 0: not set
    int64_t most[LIMITS]; // -1: not set
    int64_t volume_disk;  // MB; -1: not set
};
#define TERMS_NONE ((struct terms){.most = {-1, -1, -1, -1}, .volume_disk = -1})

// A user's part in the queue. It exists while she has work, terms, an account, or recent use.
struct share {
    struct list in_active; // while she has queued or running work
    struct list in_unwritten;
    uint64_t serial; // the id of its stored record
    struct order *order;
    struct terms terms;
    struct terms of_groups;
    struct terms in_force; // by share_terms, as of shares_review
    bool has_limits;       // among those
    size_t account_count;  // that list her
    struct account **accounts;
    bool is_shadow; // it has her scavengers (shadow.c)
    // Her work.
    struct tree lines, runs;
    struct amounts least;                  // no queued task is smaller
    struct amounts running;                // by her runs, and the next two
    struct amounts by_apps, by_frameworks; // cron jobs count as apps
    struct amounts kept;                   // of her limits, for her apps' missing instances
    int64_t running_count, pending_count;  // elements
    int64_t ready_count;                   // elements of her queued runs
    double used[ROOM_KINDS];               // the moving average of `running`
    int64_t counted_at;                    // monotonic: `used` goes up to then
    int64_t written_at;                    // monotonic; 0: never
    double part;                           // her weight in effect, as of shares_weigh
    // Fractions, as of shares_review.
    double due;   // of the cluster, by the weights of the active users
    double now;   // of the cluster, by her dominant resource; also follows each launch
    double past;  // likewise, on average
    double usage; // of what the active users have used
    // Ageing.
    int64_t moved_at; // her first run has waited since; 0: none is queued
    int64_t held_at;  // when she last had her share, and also half of the cluster
    // Whether the reservation that was last asked for admits her, by that version of the settings.
    const struct booking *asked_for;
    uint64_t admitted_version;
    bool is_admitted;
    // For one round, or one forecast.
    const struct line *blocked; // her first line that waits for other runs; NULL: none yet
    struct amounts ended;       // of `running`, as the offers show
    unsigned plan_tries;
    size_t passed_lines; // behind `blocked`, that have not started either
    size_t aside_lines;  // that wait for something else than other runs
    unsigned lacks;      // a bit for each limit that an earlier run waits for
    struct prospect *prospect;
    char name[];
};

// A named reservation of nodes. It is unrelated to the reservations of resources in volumes/.
struct booking {
    struct arena *arena; // of `given` and the name
    const char *name;
    const Marathon__QueueReservation *given;
    struct map users; // the names in `given`, and the members of those groups
};

struct user_frameworks {
    bool exist;                  // some hold resources
    bool have_rules;             // the master was told of limits or restricted nodes
    bool is_stale;               // what it was told may be outdated
    uint64_t list_count;         // of the nodes, when they were last counted
    uint64_t told_version;       // of the settings, plus 1; 0: this master was told nothing
    int64_t told_at, renewed_at; // monotonic
    struct timer timer;
};

struct order {
    struct marathon *marathon;
    // lines.c
    struct map kinds;  // name -> struct kind
    struct map scopes; // key -> struct scope
    struct map lines;  // see line_key -> struct line
    struct slab line_slab;
    struct list commands; // struct run: the queued runs with run_may_be_command
    uint64_t last_kind;
    uint64_t changes; // counts what makes a forecast outdated
    // share.c
    struct map shares;         // user -> struct share
    struct map serials;        // as text -> struct share
    uint64_t holdings_version; // changes with what any user holds
    struct list active, unwritten;
    uint64_t last_share;
    bool has_stale_dues;
    size_t active_count;    // as of shares_review
    struct amounts total;   // of the cluster
    uint64_t total_version; // of the nodes, plus 1
    struct timer write_timer, sweep_timer;
    struct map accounts;   // name -> struct account (accounts.c)
    struct groups *groups; // groups.c
    // shadow.c
    struct map shadows; // user -> struct share
    uint64_t last_shadow;
    // frameworks.c
    struct user_frameworks frameworks;
    // booking.c
    struct map bookings;     // name -> struct booking
    struct map booked_hosts; // host -> struct buf of pointers to struct booking
    uint64_t settings_version;
    // The rounds.
    bool is_holding;        // a round has declined offers that the end of a task may open up
    bool has_seen_closures; // in a round, since the nodes last changed
    bool is_sweeping;       // the last round ran out of looks
    size_t verdict_looks;   // nodes that may still be looked at, for the verdicts of kinds
    uint64_t round, sweep, nodes_version;
    struct list exclusive_runs; // struct run: those that count as running
    uint64_t list_count;        // of nodes, when exclusive runs were last charged
    struct timer wake_timer;
    // forecast.c
    struct forecast *forecast; // NULL: none
    uint64_t last_forecast;
};

static inline struct order *order_of(const struct marathon *m)
{
    return m->order;
}

static inline struct run *line_head(const struct line *line)
{
    return CONTAINER_OF(line->runs.first, struct run, in_queue);
}

static inline struct line *line_at(const struct tree_node *node) // of a share; NULL gives NULL
{
    return node != NULL ? CONTAINER_OF(node, struct line, in_share) : NULL;
}

// ---- lines.c ----
struct want run_want(const struct run *run);
int want_compare(const struct want *a, const struct want *b); // the order among one user's runs
int line_compare(const struct tree_node *x, const struct tree_node *y);
int run_compare_in_share(const struct tree_node *x, const struct tree_node *y);
// Returns the first head whose turn comes after the run's, or NULL. The run need not be a head.
struct tree_node *run_next_head(const struct run *run);
// Returns her first line whose head does not come before that run, or NULL.
struct line *share_seek(const struct share *share, const struct want *from);
void order_wake(struct order *order, int64_t deadline); // asks for offers by that monotonic time
void order_note_settings(struct marathon *m);           // an admin has changed something

// ---- share.c ----
void shares_begin(struct order *order);
void shares_free(struct order *order);
void shares_forget_idle(struct marathon *m); // those without work, settings and recent use
struct share *share_get(struct marathon *m, const char *user);  // makes it, if need be
void share_follow(struct run *run);                             // call when its counts have changed
void share_note_queue(struct share *share, struct marathon *m); // its lines have changed
void share_count_ended(struct order *order, struct share *share, const struct amounts *size);
void share_keep(struct marathon *m, struct share *share); // has it written in this step
void shares_review(struct marathon *m);                   // sets the fractions of the active users
// Sets the parts of the active users, or of all as if they were active. Returns their sum.
double shares_weigh(struct order *order, bool is_of_all);
double share_find_past(const struct order *order, struct share *share);
// Returns the dominant part of the cluster that so many tasks take.
double order_part(const struct order *order, const struct amounts *size, int64_t count);
// Her own, or else her groups', or else the defaults; and no higher than her accounts' limits.
struct terms share_terms(const struct order *order, const struct share *share);
// Returns a bit for each limit that one more element would exceed, beside those that run.
unsigned terms_find_excess(const struct terms *terms, const struct amounts *running,
                           int64_t running_count, const struct want *want);
// Returns the first of those limits for a message, such as "4 GPUs".
const char *terms_tell_excess(const struct terms *terms, unsigned excess, struct arena *arena);
// Returns false if the run is exclusive, and its user's limits allow no such whole nodes.
bool share_allows_node(const struct run *run, const struct node *node);
bool share_forbids_nodes(const struct run *run); // that holds for some node
unsigned share_find_excess(const struct share *share, const struct want *want);
bool share_is_at_own_limit(const struct share *share, const struct want *want); // not an account's
// As share_find_excess, for the line's head. It leaves room for her earlier run that waits in this
// round.
unsigned line_find_excess(const struct line *line);
// Whether it wants a GPU share, and its user is at her limit, so it can only join her GPUs.
bool line_must_join(const struct line *line);
void share_set_frameworks(struct marathon *m, struct share *share, struct amounts held);
bool share_holds_some(const struct share *share); // of her limits
bool share_has_terms(const struct share *share);
bool share_never_allows(const struct share *share, const struct want *want);
struct terms terms_read(const Marathon__QueueUser *given); // NULL: none
// Lowers `left` to what the limits leave beside `held`.
void terms_lower_allowance(const struct terms *terms, const struct amounts *held,
                           struct amounts *left);
// These write members: those that are set.
void terms_put(const struct terms *terms, struct json_writer *w);
void terms_put_limits(const struct terms *terms, struct json_writer *w);

// ---- shadow.c ----
void shadow_count_running(struct run *run, int64_t more); // also gives a scavenger its share
void shadows_forget_idle(struct order *order);
bool ordinary_runs_wait(const struct marathon *m);

// ---- booking.c ----
void bookings_free(struct order *order);
// Replaces or adds the reservation. With NULL it deletes it.
void booking_define(struct marathon *m, const char *name, const Marathon__QueueReservation *given);
// Returns those of a host, in no order.
struct booking *const *bookings_of_host(const struct order *order, const char *host,
                                        size_t *ret_count);
bool booking_admits(const struct order *order, const struct booking *booking, const char *user);
bool booking_has_host(const struct order *order, const char *name, const char *host);
// These two count the reservations that list the node by its name, and those that list its host.
struct booking *const *bookings_of_node(const struct order *order, const struct node *node,
                                        struct arena *arena, size_t *ret_count);
bool booking_has_node(const struct order *order, const char *name, const struct node *node);
const struct booking *booking_of_scope(struct scope *scope); // or NULL
// Returns whether the reservation that the run names is its user's, and lasts for an element.
bool booking_lets_start(const struct run *run, int64_t at);
bool booking_lets_line_start(struct line *line, int64_t at);        // its head
int64_t bookings_find_edge(const struct order *order, int64_t now); // the next start or end

// ---- commands.c ----
bool run_may_be_command(const struct run *run);

// ---- turn.c ----
// Where a user's next run stands among those of the others.
struct turn {
    int32_t rank;
    enum tier { TIER_OVERDUE, TIER_PLAIN, TIER_HOG } tier;
    double key, tie; // the lowest goes first
    int32_t priority;
    uint64_t number;
    struct line *line;
};
// `want` is of a run in that line. `now` stands in for the share's own member. `is_first`: no
// earlier run of hers waits for other runs.
struct turn turn_find(struct order *order, struct line *line, const struct want *want, double now,
                      bool is_first);
struct turn turn_for_gap(struct line *line);
bool turn_is_before(const struct turn *a, const struct turn *b);
// A heap, with the first turn at index 0.
void turns_arrange(struct turn *turns, size_t count);
void turns_settle(struct turn *turns, size_t count); // after the first one has been replaced

// ---- rest_partitions.c ----
bool partition_is_empty(const struct marathon *m, const char *names);

// ---- rest_shares.c ----
bool run_is_stranded(const struct run *run); // in the reservation that it names, which may be gone
const char *run_tell_misfit(struct run *run, struct arena *arena); // of one that never fits

// ---- forecast.c ----
void forecast_free(struct order *order);
