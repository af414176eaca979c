// SPDX-License-Identifier: Apache-2.0
//
// The records of *runs* (batch jobs) and *elements* (array tasks), for jobs/, queue/ and api/.
//
// A run is one definition, a bitmap of the elements that may start, and pages of small records
// for those that have. Only a running element has instances, one per node, in an app of the run. So
// its tasks are watched, reconciled and killed like any other.
//
//   PENDING ──offers──> RUNNING ──its fate is decided──> COMPLETING ──no task is left──> its fate
//      ^                                                                                    │
//      └───────────── it never ran, is retried or requeued, or has made room ───────────────┘
//
// A change only records what it affects. runs_settle draws the consequences, so that a long
// chain of dependencies needs no recursion.

#pragma once

#include "base/check.h"
#include "base/tree.h"
#include "marathon/batch/jobs/indices.h"
#include "marathon/batch/jobs/runs.h"
#include "marathon/scheduler/launch.h"

#define SBATCH_LABEL "slurm.stdout" // only the jobs of sbatch have it
#define NO_REQUEUE_LABEL "slurm.no-requeue"
#define EXCLUSIVE_LABEL "slurm.exclusive"
#define RUN_LOGIN_VARIABLE "MARATHON_HTTP_CREDENTIALS"

#define RUN_TASK_PREFIX "Run." // no app and no job can have such an instance

enum { PAGE_ELEMENTS = 64 };

// Iterates over a ring of instances, from `first` on.
#define RANKS_FOREACH(first, i)                                                                    \
    for (struct instance *i = (first); i != NULL;                                                  \
         i = i->ranks.next != &(first)->ranks ? LIST_ENTRY(i->ranks.next, struct instance, ranks)  \
                                              : NULL)

// The numbers are stored.
enum element_state : uint8_t {
    ELEMENT_PENDING,
    ELEMENT_RUNNING,
    ELEMENT_COMPLETING,
    ELEMENT_COMPLETED, // this and the following have ended
    ELEMENT_FAILED,
    ELEMENT_CANCELLED,
    ELEMENT_TIMEOUT,
    ELEMENT_OUT_OF_MEMORY,
    ELEMENT_NODE_FAIL,
    ELEMENT_PREEMPTED,
    ELEMENT_STATES,
};

// These are stored, too.
enum {
    ELEMENT_IS_HELD = 1,
    ELEMENT_IS_DELAYED = 2,     // it waits for its retry, since `ended_at`
    ELEMENT_HAS_BEGUN = 4,      // it has run or ended at some time
    ELEMENT_HAS_EXIT = 8,       // `exit_code` and `signal` are known
    ELEMENT_IS_IMPOSSIBLE = 16, // it was cancelled for its conditions
    ELEMENT_WAS_KILLED = 32,    // it was killed outside the service, as by an operator
    ELEMENT_IS_DOUBTED = 64, // it may have run since a backup, so it is held whenever it is pending
    ELEMENT_WAS_HELD = 128,  // if it is doubted: a user holds it too
};

// A text that many elements share.
struct note {
    size_t users;
    uint64_t shape;       // a hash, equal for texts that differ only in words with digits; not 0
    uint64_t searched_in; // the last search that has looked at it (run_search.c)
    uint8_t found;        // a bit for each of its words that the text has
    uint8_t code;         // of a message, from base/codes.h; 0 counts as CODE_OTHER
    char text[];
};

struct element {
    // Of its last launch: rank 0's agent id, a space, and all hosts. If any node has another name
    // than its host, a tab and all nodes' names follow. NULL: it has had no launch.
    struct note *place;
    struct note *message;         // why it ended, or who cancelled it; or NULL
    int64_t started_at, ended_at; // ms; 0: not yet
    float cpu_ms, max_mem_kib;    // of its last launch; whole numbers; 0: not measured
    float node_mem_kib;           // likewise: the highest peak of its cgroups
    uint16_t gpu_busy, gpu_mem;   // likewise, as in struct task_use
    uint32_t launches;            // part of its tasks' ids
    uint32_t attempt;
    uint16_t failures; // since it was submitted or requeued
    uint8_t state;
    bool was_doubted : 1;   // it had not ended at the last restore
    uint8_t fate : 4;       // while COMPLETING: the state that follows
    bool has_lost_node : 1; // while COMPLETING: one of its nodes was lost silently
    bool may_linger : 1;    // a task of its last launch had that outcome, so the next launch waits
    // An admin holds it whenever it is pending. This is not in `flags`, since it outlasts a cancel.
    bool has_admins_hold : 1;
    uint8_t flags, exit_code, signal;
    bool has_newer_end : 1;    // its message tells of a task that has ended after the backup
    uint8_t failed_starts : 7; // in a row; not stored
};

_Static_assert(ELEMENT_STATES <= 16, "`fate` has four bits");

struct page {
    uint32_t count; // 1 also stands for a page whose elements are all equal
    uint32_t users; // places in the run's `pages`: such pages are shared if they are equal
    struct element of[];
};

enum verdict { VERDICT_OPEN, VERDICT_TRUE, VERDICT_NEVER };

struct condition {
    struct run *child;
    struct run *parent; // NULL while the child has ended, or if the parent has expired
    struct list link;   // in one of the parent's lists of followers
    uint64_t number;    // the parent's
    int64_t index;      // of one of its elements; -1: none
    enum { ON_SUCCESS, ON_FAILURE, ON_END, ON_START } on;
    bool is_each;
};

struct run {
    struct marathon *marathon;
    uint64_t number; // element `position` has the number `number + position`
    struct tree_node in_all, in_active, in_ended;
    struct tree_node in_queue, in_heads, in_share, in_namesakes;
    struct list touched;
    // From the definition.
    char *stored; // the whole record, as JSON
    char *shown;  // the members that queries show, as JSON
    char *name, *user, *role;
    char *owner;                            // the login that submitted it; NULL: none
    char *kind;                             // equal for runs that fit the same offers
    int64_t cpus, mem, gpus;                // of a task, in thousandths
    char *account, *reservation, *gpu_type; // NULL: none
    char *partition;                        // names with commas between; NULL: "batch"
    char *digest;                           // of its image (instances/digests.h); NULL: none
    int32_t priority;                       // higher first
    int32_t priority_max;                   // that its user may set: 0, or what an admin has set
    int64_t begin_at;                       // ms: no element starts earlier; 0: at any time
    int64_t time_limit_s;                   // of an element; 0: none
    int64_t limit_changed_at; // ms: tasks launched until then began with another limit; or 0
    int64_t limit_told_at;    // ms: running tasks last got a new limit; or 0. Not stored.
    bool doubts_limit;        // a task may have a newer limit than the restored state
    int64_t overtime_s;       // that it may take beyond that limit
    int64_t disk;             // of a task, in thousandths
    bool has_constraints;
    bool counts_tasks; // a constraint counts the run's own tasks
    struct indices indices;
    uint32_t nodes, max_running;
    int64_t delay_ms;  // before a retry
    int64_t linger_ms; // outcome_linger_ms of its tasks
    bool is_picky;     // it has several nodes, or constraints that count its own tasks
    bool requeues;     // an element starts again after NODE_FAIL
    bool needs_any, is_singleton, waits_for_ever, yields, ends_with_first;
    bool is_exclusive;        // no other job may run on its nodes
    bool may_borrow_headroom; // it is a scavenger with a short grace period
    bool is_scavenger;        // it may be preempted (run_preempt.h), and also `yields`
    size_t condition_count;
    struct condition *conditions; // the first `each_count` have `is_each`
    size_t each_count;
    // The elements.
    struct run_upload *upload; // and their copies (run_upload.h); NULL: none
    struct element fresh;      // stands for the elements of a page that is NULL
    struct page **pages;
    struct page *shared_page; // the last one that run_fold_page has made; or NULL
    uint32_t counts[ELEMENT_STATES], begun_count;
    bool meets_quarantine; // at the last try, only a quarantined agent had room for it
    bool cannot_start;     // an element could start nowhere, and no task has started since
    bool has_doubts;       // an element may have ELEMENT_IS_DOUBTED; not stored
    uint32_t note_count;   // messages that it has added
    uint64_t *ready;       // a bit for each element that may start; NULL once the run has ended
    uint32_t ready_count, ready_from;
    uint64_t *let_down; // likewise, for each pending one whose parent's element has failed it
    uint32_t let_down_count;
    struct map cause_times;                     // run_fate.c; position -> int64_t
    struct map linger_ends;                     // position -> monotonic int64_t; not stored
    struct map preemptions;                     // run_preempt.c; position -> struct preemption
    struct buf delayed;                         // positions, as uint32_t
    int64_t submitted_at, started_at, ended_at; // ms; 0: not yet
    int64_t kept_until;                         // monotonic: it does not expire before this
    size_t size;                                // bytes, for the limits
    struct run_mail *mail;                      // NULL: it causes none
    // Waiting.
    bool is_unconfirmed;  // its client has not been told yet that it is stored
    enum verdict verdict; // of the conditions that are the same for all elements
    unsigned outline;     // what its followers last saw of it
    struct list followers, element_followers; // struct condition
    int64_t stuck_since;                      // monotonic: no offer has fitted since; 0: one has
    struct timer pause_timer;                 // while it is set, nothing is launched
    struct timer delay_timer, start_timer, begin_timer;
    // It is set while a task may be in its grace period on a removed agent. The run stays active
    // meanwhile, and its dependents wait.
    struct timer linger_timer;
    // Its part in the queue (batch/queue/queue_parts.h).
    struct share *share;     // while it is active
    struct line *line;       // while it is queued
    struct list in_commands; // likewise, if it may be the command of a service
    uint32_t claimed;        // ready elements for which room is being freed (batch/queue/reclaim.h)
    uint32_t counted_running, counted_pending, counted_ready; // what its share knows of
    struct list in_exclusive;
    struct amounts counted_idle;    // likewise: what an exclusive run keeps from other jobs
    int64_t absent_since;           // monotonic: it has not been queued since; 0: it is
    int64_t rejoined_at;            // ms: when it was last queued after a long absence; or 0
    uint64_t ahead, ahead_forecast; // waiting elements before its own, by that forecast
    // These exist only while it has tasks, or is the next to be placed.
    struct arena *arena;
    const Marathon__Submission *given;
    struct app *app;
    struct reports *reports; // run_executors.c; NULL: nothing is wanted of its executors
    // What its definition asks for (model/node_access.h), or NULL. The text is static.
    const char *node_access;
};

// What the runs of one user, or of all, take.
struct backlog {
    int64_t runs, elements, size; // of those that are active
    int64_t ended_size;
};

struct runs {
    struct marathon *marathon;
    const struct run_listener *listener;
    struct uploads *uploads; // run_upload.c; NULL until a run has one
    uint64_t last_number;
    struct tree all, active; // by number
    struct tree ended;       // by the time of the end
    struct tree heads;       // the first run of each line, by priority and number
    struct map namesakes;    // user and name -> struct tree of the active runs
    struct map roles;        // role -> how many active runs have it
    struct map notes;        // text -> struct note
    struct map twins;        // ids of newer tasks that the present master knows -> any value
    uint64_t search_count;   // names each search, for the notes
    struct map yielding;     // kind -> any value: another role's guarantee comes first
    size_t yield_count;      // active runs with `yields`
    size_t scavenger_count;  // active runs with `is_scavenger`
    size_t picky_count;      // queued runs with `is_picky`
    bool has_claim;          // the last round had one
    struct backlog backlog;  // of all users
    struct map backlogs;     // user -> struct backlog, if she has a run
    struct list touched;
    struct buf chores;  // struct chore
    uint64_t kept_page; // the first number on the page that was last marked to be written; or 0
    int64_t keep_until; // monotonic: until when offers are kept for a run on several nodes
    struct timer keep_timer, expiry_timer;
};

static inline bool element_has_ended(const struct element *e)
{
    return e->state >= ELEMENT_COMPLETED;
}

// Whether the state counts as "failed" in each list, filter and action.
static inline bool element_state_is_failure(enum element_state state)
{
    return state > ELEMENT_COMPLETED && state != ELEMENT_CANCELLED;
}

// Clamps a usage figure to what an int64_t holds.
static inline float element_limit_figure(double figure)
{
    return figure > 0 && figure < 1e18 ? (float)figure : 0;
}

static inline struct run *run_of(const struct app *app)
{
    CHECK(app->owner == &runs_owner);
    return app->of;
}

static inline uint32_t run_running(const struct run *run)
{
    return run->counts[ELEMENT_RUNNING] + run->counts[ELEMENT_COMPLETING];
}

static inline bool run_has_ended(const struct run *run)
{
    return run->counts[ELEMENT_PENDING] + run_running(run) == 0;
}

// Returns how many more elements may start, beside those for which room is being freed.
static inline uint32_t run_count_startable(const struct run *run)
{
    uint32_t most = run->max_running > run_running(run) ? run->max_running - run_running(run) : 0;
    most = run->ready_count < most ? run->ready_count : most;
    return most > run->claimed ? most - run->claimed : 0;
}

static inline uint32_t run_page_count(const struct run *run)
{
    return (run->indices.count + PAGE_ELEMENTS - 1) / PAGE_ELEMENTS;
}

// ---- run.c ----
extern const char *const element_state_names[ELEMENT_STATES];
// Registers a run whose definition is read. Its elements are pending, and wait for run_begin.
void run_add(struct run *run);
void run_begin(struct run *run);
void run_free(struct run *run);
void run_touch(struct run *run);
// Has the element looked at by runs_settle: its conditions, or else its instances.
void run_touch_element(struct run *run, uint32_t position);
int run_compare_numbers(const struct run *a, const struct run *b);
// `groups` maps a key to a tree of runs, which exists while it is not empty.
void runs_join(struct map *groups, const char *key, struct tree_node *node,
               tree_compare_fn *compare);
void runs_leave(struct map *groups, const char *key, struct tree_node *node);
// Returns the first run in `all` or `active` with an element of at least that number, or NULL.
struct tree_node *runs_seek(const struct runs *all, bool is_active, uint64_t number);
struct run *run_find(const struct marathon *m, uint64_t number); // by any element's number
int64_t run_length_ms(const struct run *run); // the most that an element can take; 0: no limit
double run_show_megabytes(int64_t kib);       // rounded to thousandths
const struct element *run_element(const struct run *run, uint32_t position);
// These return the element to be changed. The first also has its page written.
struct element *run_change(struct run *run, uint32_t position);
struct element *run_change_unstored(struct run *run, uint32_t position);
// Returns one element that stands for all of a page that was never changed. Nothing is counted.
struct element *run_change_page(struct run *run, uint32_t page);
// Call it for each position of a pass over many elements. After the last one of a page, it frees
// the page if its elements are equal. Pointers to them are then invalid.
void run_fold_page(struct run *run, uint32_t position);
// `record` is of run_store. The run keeps what it has gained by waiting.
void run_replace_record(struct run *run, const char *record, bool has_new_conditions);
void run_count(struct run *run, struct element *e, enum element_state state); // only sets it
void run_mark_begun(struct run *run, struct element *e);
// Sets the state and draws the consequences. The caller has had the page written, if need be.
void run_set_state(struct run *run, uint32_t position, enum element_state state);
void run_set_note(struct run *run, struct note **slot, const char *text); // NULL clears it
// Gives the element's message, if any, a code. Equal texts share it, so CODE_OTHER replaces none.
void element_set_code(struct element *e, unsigned code);
// Appends the text with "#" for each word that has a digit. That keeps its shape.
void run_put_general_text(const char *text, struct buf *out);

// ---- run_definition.c ----
// Checks and completes a submission. Returns false if there are problems.
bool run_check(struct marathon *m, struct problems *p, Marathon__Submission *given);
// Two parts of run_check.
void run_check_names(struct problems *p, const Marathon__Submission *given);
void run_check_elements(struct marathon *m, struct problems *p, Marathon__Submission *given);
bool run_forbids_requeue(const Marathon__Submission *given);
bool run_asks_for_exclusive(const Marathon__Submission *given);
// Replaces what an update can change. The run must be neither linked nor counted in a backlog.
void run_redefine(struct run *run, const char *record);
// Makes a run from its stored record. Returns NULL if that is invalid.
struct run *run_new(struct marathon *m, uint64_t number, const char *stored, size_t size,
                    const struct json_tree *json);
// Returns the definition that the app of a checked submission would have.
Marathon__App *run_sample_app(const struct marathon *m, const Marathon__Submission *given,
                              struct arena *arena);
Marathon__Submission *run_load_given(const struct run *run, struct arena *arena);
struct app *run_app(struct run *run);    // makes `app` and `given`, if need be
char *run_app_id(const struct run *run); // the caller frees it
void run_drop_app(struct run *run);
// Makes a project's waiting job follow what the roster now says of its node access.
void run_review_node_access(struct run *run);

// ---- run_wait.c ----
void run_link(struct run *run); // to its parents and namesakes, while it is active
void run_unlink(struct run *run);
// Returns the last active run before this one that has its user and that name, or NULL.
const struct run *run_find_earlier_namesake(const struct run *run, const char *name);
void run_refresh(struct run *run, uint32_t position);        // decides whether the element is ready
void run_tell_followers(struct run *run, uint32_t position); // that the element has changed
void run_review(struct run *run); // decides its verdict, and its place in its queue
void run_delay(struct run *run, uint32_t position);          // the element has ELEMENT_IS_DELAYED
void run_note_lingering(struct run *run, uint32_t position); // one of its tasks, from now on
void run_await_lingering(struct run *run, int64_t left_ms);  // sets or extends `linger_timer`
void run_pause(struct run *run);
// Returns the first ready element after that one, or UINT32_MAX.
uint32_t run_ready_after(const struct run *run, uint32_t position);
uint32_t run_next_ready(struct run *run); // there must be one
// Returns why the element waits, or NULL if only the queue can tell.
const char *run_reason(const struct run *run, uint32_t position);
// Returns whether pending elements need a run that has failed. One that waits for a failure that
// has not come does not count.
bool run_is_let_down(const struct run *run);

// ---- run_element.c ----
const char *run_instance_id(const struct run *run, uint32_t position, uint32_t rank,
                            struct arena *arena);
// Returns the element's instance of the lowest rank, or NULL.
struct instance *run_instance(const struct run *run, uint32_t position);
void run_note_launch(struct instance *first); // also for a stored one
void run_note_state(struct instance *i);
void run_take_end(struct instance *i, const Mesos__V1__TaskStatus *status); // may free it
void run_examine(struct run *run, uint32_t position);                       // a launched element
void run_yield(struct instance *i);                                         // and its other ranks
enum hold { HOLD_NONE, HOLD_USER, HOLD_ADMIN };
// Each returns whether it applied to the element. `by` may be NULL.
bool run_cancel(struct run *run, uint32_t position, const char *by);
bool run_hold(struct run *run, uint32_t position, enum hold hold);
bool run_requeue(struct run *run, uint32_t position, enum hold hold);
bool run_signal(struct run *run, uint32_t position, const char *order);

// ---- run_limits.c ----
// Adds a run that is active or has ended to the backlogs. With `sign` -1, takes it out.
void run_count_backlog(const struct run *run, int sign);
// Returns false after it has answered 429. `elements` is 0 unless a run becomes active.
bool runs_have_room(struct rest_call *c, const char *user, uint32_t elements);
bool runs_exceed_history(const struct marathon *m);
bool run_exceeds_history(const struct run *run); // and its user has more than her share of it

// ---- run_executors.c ----
// Returns whether the executors of all running elements have just answered. Otherwise it has asked
// them, and has answered with an error.
bool run_can_take_limit(struct rest_call *c, struct run *run);
int64_t run_find_limit_time(const struct run *run); // `limit_changed_at` for a change now
void run_spread_limit(struct run *run);             // to the tasks that began with another one
// Answers with the present use of those running elements.
void run_measure(struct rest_call *c, struct run *run, const uint32_t *positions, size_t count);
void run_drop_reports(struct run *run);

// ---- run_restore.c ----
bool element_is_held_by_restore(const struct element *e);
// Returns the message of a doubted element that waits, and its code.
const char *element_tell_doubt(const struct element *e, unsigned *ret_code);
// Returns the number after which the element's next task gets its id.
uint32_t run_pass_lost_launches(const struct run *run, uint32_t position);
// Undoes a launch that the master has refused because it has a task of that id. Returns true then,
// and the instance is freed.
bool run_undo_twin(struct instance *i, const Mesos__V1__TaskStatus *status);
bool run_has_launched(const struct marathon *m, const char *task_id); // a run that is stored has
bool run_has_task(const struct run *run, const char *task_id, uint32_t *ret_position); // by its id

// ---- run_task.c ----
bool run_opens_paths(const struct run *run); // before its program begins
void run_complete_task(const struct launch *launch, Mesos__V1__TaskInfo *task, struct arena *arena);
bool run_is_pattern(const char *path); // whether all its % signs are known

// ---- run_store.c ----
// What a run's record has beside its definition. `struct run` explains the members.
struct run_origin {
    int64_t submitted_at;
    const char *user, *owner;
    int32_t priority_max;
    int64_t limit_changed_at;
    bool doubts_limit;
    const char *digest;
};
// Returns the record, which the caller frees.
char *run_store(const struct run_origin *origin, const Marathon__Submission *given);
void run_keep_digest(struct app *app, const char *digest);
void run_keep_limit(struct run *run, int64_t seconds); // that its tasks have already
void run_keep_doubt(struct run *run, bool doubts_limit);
void run_keep(const struct run *run);
void run_keep_page(const struct run *run, uint32_t page);
