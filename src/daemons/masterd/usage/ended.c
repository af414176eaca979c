// SPDX-License-Identifier: Apache-2.0
//
// The loop collects ended tasks in a batch, and a thread writes one batch at a time. The master
// never waits for that. If the disk is too slow or nearly full, rows are dropped and counted.
// A batch that a reader holds up is tried again.
//
// Meanwhile the journal has the rows. An agent forgets a task when it gets the acknowledgement of
// its end, so link.c holds that back until the row is in the journal.

#include "masterd/usage/ended.h"

#include <errno.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/utf8.h"
#include "master/labels.h"
#include "master/services.h"
#include "masterd/usage/journal.h"
#include "masterd/views/sight.h"
#include "model/account_label.h"
#include "model/task_details.h"
#include "store/ended.h"
#include "wire/wire.h"

#define COLLECT_NS NS_PER_S
#define PRUNE_NS (3600 * NS_PER_S) // while no task ends
#define EXIT_PATIENCE_NS (3 * NS_PER_S)

enum { BATCH_COUNT_MAX = 500000, TEXT_SIZE_MAX = 255 };

struct batch {
    struct env_work work;
    struct master_ended *owner; // not for the thread
    struct arena *arena;
    const char *path;
    const char *journal; // journal_name, if earlier processes may have left rows; else NULL
    uint64_t added;      // journal_added, with its tasks
    bool begins_term;
    struct ended_limits limits;
    int64_t now_ms;
    struct ended_task *tasks;
    size_t count, capacity;
    int result;
    struct error err;
};

struct master_ended {
    struct env *env;
    char *path;
    struct ended_limits limits;
    struct batch *open, *writing; // `writing` may be NULL
    struct batch *held;           // it is written before `open`; may be NULL
    struct journal *journal;
    bool is_recovered; // the database has the rows that earlier processes have left
    struct arena *scratch;
    struct timer timer;
    uint64_t written, dropped;
    bool is_failing, is_held_up; // that was logged
};

// ---- the thread ----

static int write_tasks(struct batch *b)
{
    AUTO_FREE char *path = mem_strdup(b->path);
    int r = 0;
    if (b->count > 0) {
        (void)path_make_directories(dirname(path), 0755, NULL);
        r = journal_check_room(b->path, &b->err);
    }
    if (r == 0 && b->journal != NULL)
        r = journal_recover(b->path, b->journal, &b->limits, b->now_ms, &b->err);
    if (r == 0 && b->begins_term)
        r = ended_begin_term(b->path, &b->err);
    return r < 0 ? r : ended_add(b->path, b->tasks, b->count, &b->limits, b->now_ms, &b->err);
}

static void write_batch(struct env_work *work)
{
    struct batch *b = CONTAINER_OF(work, struct batch, work);
    (void)setpriority(PRIO_PROCESS, (id_t)gettid(), 10); // the loop goes first
    b->result = write_tasks(b);
    if (b->result != -EBADMSG)
        return;
    const char *aside = arena_printf(b->arena, "%s.damaged", b->path);
    if (rename(b->path, aside) == 0) {
        log_warning("%s; it was moved to %s, and a new one begins", b->err.text, aside);
        b->result = write_tasks(b);
    }
}

static void drop_batch(struct env_work *work)
{
    struct batch *b = CONTAINER_OF(work, struct batch, work);
    arena_free(b->arena);
    mem_free(b->tasks);
    mem_free(b);
}

// ---- the loop ----

static void note_drop(struct master_ended *e, size_t count, const char *why)
{
    e->dropped += count;
    if (!e->is_failing)
        log_warning("Ended tasks are not recorded: %s", why);
    e->is_failing = true;
}

static void on_written(struct env_work *work)
{
    struct batch *b = CONTAINER_OF(work, struct batch, work);
    struct master_ended *e = b->owner;
    if (b->result == -EAGAIN && !e->is_held_up)
        log_warning("Ended tasks wait for a program that reads %s. End its query", b->path);
    e->is_held_up = b->result == -EAGAIN;
    if (e->is_held_up) {
        e->held = TAKE_PTR(e->writing);
        env_timer_set(e->env, &e->timer, COLLECT_NS);
        return;
    }
    if (b->result < 0) {
        note_drop(e, b->count, b->err.text);
    } else if (b->count > 0) {
        if (e->is_failing)
            log_info("Ended tasks are recorded again");
        e->is_failing = false;
        e->written += b->count;
    }
    e->is_recovered |= b->result == 0;
    if (b->count > 0)
        journal_settle(e->journal, b->added);
    drop_batch(&TAKE_PTR(e->writing)->work);
    env_timer_set(e->env, &e->timer, e->open->count > 0 ? COLLECT_NS : PRUNE_NS);
}

static struct batch *batch_new(struct master_ended *e)
{
    struct batch *b = mem_zalloc(sizeof(*b));
    b->work = (struct env_work){.run = write_batch, .done = on_written, .drop = drop_batch};
    b->owner = e;
    b->arena = arena_new(0, 0);
    b->path = arena_strdup(b->arena, e->path);
    b->limits = e->limits;
    return b;
}

static void start_writing(struct timer *timer, struct instant now)
{
    struct master_ended *e = CONTAINER_OF(timer, struct master_ended, timer);
    e->writing = TAKE_PTR(e->held);
    if (e->writing == NULL) {
        e->writing = e->open;
        e->open = batch_new(e);
        e->writing->added = journal_added(e->journal);
        e->writing->begins_term = e->written == 0 && e->writing->count > 0; // a process has one
        if (!e->is_recovered)
            e->writing->journal = arena_strdup(e->writing->arena, journal_name(e->journal));
    }
    e->writing->now_ms = now.wall / NS_PER_MS;
    env_work_start(e->env, ENV_POOL_ENDED, &e->writing->work);
}

// Copies a text into the arena. Tasks that end together mostly share it with the one `before`.
static const char *keep(struct arena *arena, const char *text, const char *before)
{
    text = text != NULL ? text : "";
    if (before != NULL && strcmp(text, before) == 0)
        return before;
    return arena_strndup(arena, text, utf8_whole_size(text, strnlen(text, TEXT_SIZE_MAX)));
}

// An executor writes its own timestamps, and some write nonsense.
static int64_t to_ms(double seconds, int64_t latest_ms, int64_t otherwise_ms)
{
    return seconds > 1e9 && seconds * 1000 <= (double)latest_ms ? (int64_t)(seconds * 1000)
                                                                : otherwise_ms;
}

static enum ended_outcome outcome_of(Mesos__V1__TaskState state)
{
    switch (state) {
    case MESOS__V1__TASK_STATE__TASK_FINISHED:
    case MESOS__V1__TASK_STATE__TASK_KILLED:
        return ENDED_WELL;
    case MESOS__V1__TASK_STATE__TASK_LOST:
    case MESOS__V1__TASK_STATE__TASK_UNREACHABLE:
        return ENDED_LOST;
    default:
        return ENDED_FAILED;
    }
}

// The start of a task of a few milliseconds is reported only with its end. It has run for about its
// processor time at least.
static void lengthen_short(struct ended_task *row)
{
    enum { SHORT_MS = 100 };
    if (row->used_cpu_ms <= SHORT_MS && row->ended_ms - row->started_ms < row->used_cpu_ms)
        row->started_ms = row->ended_ms - row->used_cpu_ms;
}

// Returns NULL unless the task is of a job with an account.
static const char *find_account(const struct task *t, struct arena *arena)
{
    Mesos__V1__Task task = MESOS__V1__TASK__INIT;
    if (t->details_size == 0 || !text_starts_with(t->id, ACCOUNT_TASK_PREFIX) ||
        memmem(t->details, t->details_size, ACCOUNT_LABEL, strlen(ACCOUNT_LABEL)) == NULL ||
        !master_is_service(t->framework) ||
        task_details_put(&task, arena, t->details, t->details_size, NULL) < 0)
        return NULL;
    for (size_t i = task.labels != NULL ? task.labels->n_labels : 0; i-- > 0;)
        if (strcmp(task.labels->labels[i]->key, ACCOUNT_LABEL) == 0)
            return task.labels->labels[i]->value;
    return NULL;
}

// The texts go into `arena`. `before` is the row that was made last, or NULL. A task that goes on
// is described as if it ended now.
static void describe(struct master_ended *e, const struct task *t, const char *hostname,
                     struct arena *arena, const struct ended_task *before, struct ended_task *row)
{
    const Mesos__V1__TaskStatus none = MESOS__V1__TASK_STATUS__INIT, *last = &none;
    bool goes_on = !task_state_is_terminal(t->state) && t->place == TASK_ON_AGENT;
    ProtobufCMessage *message;
    arena_reset(e->scratch);
    const struct packed *packed = t->status_count > 0 ? t->statuses[t->status_count - 1] : NULL;
    if (packed != NULL && t->last_state == t->state && !goes_on &&
        wire_decode_own(&mesos__v1__task_status__descriptor, e->scratch, packed->data, packed->size,
                        NULL, &message, NULL) == 0)
        last = (const void *)message;
    if (last->message != NULL)
        last->message[strcspn(last->message, "\n")] = '\0';
    int64_t now_ms = env_now(e->env).wall / NS_PER_MS;
    int64_t ended_ms = to_ms(last->timestamp, now_ms + 3600000, now_ms);
    *row = (struct ended_task){
        .id = keep(arena, t->id, NULL),
        .name = keep(arena, t->name, before != NULL ? before->name : NULL),
        .outcome = outcome_of(t->state),
        .started_ms = to_ms(t->started, ended_ms, ended_ms),
        .ended_ms = ended_ms,
        .cpus = resources_scalar(t->resources, "cpus"),
        .mem = resources_scalar(t->resources, "mem"),
        .gpus = resources_scalar(t->resources, "gpus"),
        .used_cpu_ms = t->used.cpu_seconds > 0 ? (int64_t)(t->used.cpu_seconds * 1000.0 + .5) : -1,
        .used_mem_kib = t->used.mem_mb > 0 ? (int64_t)(t->used.mem_mb * 1024.0) : -1,
    };
    if (t->used.gpu_busy > 0)
        row->gpu_busy = (uint16_t)(1 + (t->used.gpu_busy - 1) * 1000 / GPU_BUSY_SCALE);
    lengthen_short(row);
    AUTO_FREE char *user = master_task_user(t);
    const char *texts[ENDED_TEXT_COUNT] = {
        [ENDED_ROLE] = resources_role(t->resources),
        [ENDED_USER] = user,
        [ENDED_FRAMEWORK] = t->framework->info->name,
        [ENDED_FRAMEWORK_ID] = t->framework->id,
        [ENDED_NODE] = hostname,
        [ENDED_AGENT_ID] = t->agent_id,
        [ENDED_STATE] = task_state_name(t->state),
        [ENDED_REASON] =
            last->has_reason
                ? wire_enum_name(&mesos__v1__task_status__reason__descriptor, (int)last->reason)
                : NULL,
        [ENDED_MESSAGE] = last->message,
        [ENDED_ACCOUNT] = find_account(t, e->scratch),
    };
    for (size_t i = 0; i < ENDED_TEXT_COUNT; i++)
        row->texts[i] = keep(arena, texts[i], before != NULL ? before->texts[i] : NULL);
}

void master_ended_add(void *ctx, const struct task *task, const char *hostname)
{
    struct master_ended *e = ((struct master_server *)ctx)->ended;
    if (e == NULL)
        return;
    struct batch *b = e->open;
    if (b->count == BATCH_COUNT_MAX) {
        note_drop(e, 1, e->is_held_up ? "a program still reads the file" : "the disk is too slow");
        return;
    }
    if (b->count == b->capacity) {
        b->capacity = 2 * b->capacity + 16;
        b->tasks = mem_realloc_array(b->tasks, b->capacity, sizeof(*b->tasks));
    }
    struct ended_task *row = &b->tasks[b->count++];
    describe(e, task, hostname, b->arena, b->count > 1 ? row - 1 : NULL, row);
    journal_add(e->journal, row);
    if (b->count == 1 && e->writing == NULL)
        env_timer_set(e->env, &e->timer, COLLECT_NS);
}

uint64_t master_ended_count_added(const struct master_server *server)
{
    return server->ended != NULL ? journal_added(server->ended->journal) : 0;
}

uint64_t master_ended_count_kept(const struct master_server *server)
{
    return server->ended != NULL ? journal_kept(server->ended->journal) : 0;
}

// ---- what the file does not have yet ----

size_t master_ended_copy_agent(struct master_server *server, const char *agent_id,
                               struct ended_slice *slice)
{
    const struct agent *a = map_get(&server->core->agents, agent_id);
    const struct unreachable_agent *u = map_get(&server->core->unreachable, agent_id);
    if (a == NULL && u == NULL)
        return 0;
    const char *hostname =
        a != NULL ? master_node_name(a) : master_unreachable_name(server->core, u);
    struct ended_task before = {0};
    size_t count = 0;
    LIST_FOREACH (a != NULL ? &a->tasks : &u->tasks, struct task, by_agent, t) {
        struct ended_task row;
        if (t->is_reported)
            continue;
        describe(server->ended, t, hostname, slice->arena, &before, &row);
        if (!task_state_is_terminal(t->state))
            row.outcome = ENDED_NOT;
        buf_append(&slice->rows, &row, sizeof(row));
        before = row;
        count++;
    }
    return count;
}

// Returns the row that was added after `number` others, or NULL if it has left the memory.
static const struct ended_task *find_waiting(const struct master_ended *e, uint64_t number)
{
    uint64_t first = journal_added(e->journal) - e->open->count;
    if (number >= first)
        return &e->open->tasks[number - first];
    const struct batch *b = e->held != NULL ? e->held : e->writing;
    if (b == NULL || number < first - b->count)
        return NULL;
    return &b->tasks[number - (first - b->count)];
}

bool master_ended_is_writing(const struct master_server *server, uint64_t added)
{
    const struct master_ended *e = server->ended;
    return added > 0 && !e->is_held_up && find_waiting(e, added - 1) != NULL;
}

// The newest row of a task counts: it may have been taken for lost before.
bool master_ended_copy_waiting(const struct master_server *server, uint64_t *until,
                               size_t count_max, struct ended_slice *slice)
{
    struct ended_task before = {0};
    for (size_t count = 0; count < count_max; count++) {
        const struct ended_task *from = *until > 0 ? find_waiting(server->ended, *until - 1) : NULL;
        if (from == NULL)
            return true;
        struct ended_task row = *from;
        row.id = keep(slice->arena, from->id, NULL);
        row.name = keep(slice->arena, from->name, before.name);
        for (size_t i = 0; i < ENDED_TEXT_COUNT; i++)
            row.texts[i] = keep(slice->arena, from->texts[i], before.texts[i]);
        buf_append(&slice->rows, &row, sizeof(row));
        before = row;
        (*until)--;
    }
    return false;
}

// ---- life ----

const char *master_ended_path(const struct master_server *server)
{
    return server->ended != NULL ? server->ended->path : NULL;
}

void master_ended_put_metrics(const struct master_server *server, struct api_metric_sink *sink)
{
    const struct master_ended *e = server->ended;
    api_metric(sink, "master/usage_tasks_written", e != NULL ? (double)e->written : 0);
    api_metric(sink, "master/usage_tasks_dropped", e != NULL ? (double)e->dropped : 0);
}

void master_ended_new(struct master_server *server, const struct master_server_options *options)
{
    if (options->usage_path == NULL)
        return;
    struct master_ended *e = server->ended = mem_zalloc(sizeof(*e));
    e->env = server->env;
    e->path = mem_strdup(options->usage_path);
    e->limits =
        (struct ended_limits){options->usage_size_max, options->usage_age_max_ns / NS_PER_MS};
    e->open = batch_new(e);
    e->journal = journal_new(e->env, e->path, master_link_release, server);
    e->scratch = arena_new(0, 0);
    e->timer.run = start_writing;
    env_timer_set(e->env, &e->timer, 0); // for the rows that an earlier process has left
}

// Returns false if the thread is stuck. A batch that fails clears *has_all.
static bool finish_writing(struct master_ended *e, bool *has_all)
{
    struct batch *b = TAKE_PTR(e->writing);
    bool is_done = b == NULL || env_work_await(e->env, &b->work, EXIT_PATIENCE_NS);
    if (b != NULL && (!is_done || b->result < 0))
        *has_all = false;
    if (b != NULL && is_done)
        drop_batch(&b->work);
    return is_done;
}

void master_ended_free(struct master_server *server)
{
    struct master_ended *e = TAKE_PTR(server->ended);
    if (e == NULL)
        return;
    env_timer_cancel(e->env, &e->timer);
    bool has_all = true;
    while (finish_writing(e, &has_all) && (e->held != NULL || e->open->count > 0))
        start_writing(&e->timer, env_now(e->env));
    journal_free(e->journal, has_all);
    drop_batch(&e->open->work);
    arena_free(e->scratch);
    mem_free(e->path);
    mem_free(e);
}
