// SPDX-License-Identifier: Apache-2.0
//
// Keeps the core's checkpoints and its visible effects in order. A thread of the store writes the
// checkpoints of a turn. The effects of that turn (messages to the master, events and responses for
// executors, starts and ends of containers) wait here until the write is durable. Effects of later
// turns queue behind them. A turn without checkpoints is not delayed if the queue is empty. One
// write runs at a time, and the next one takes all checkpoints that came in meanwhile.
//
//   effect ──> turn ──its end──> waiting, behind the write of that turn ──it is durable──> run
//
// If a write fails, or too much is waiting for one, the agent exits at once. Its executors keep
// running, and nobody has heard of a change that was not stored.

#include <stdlib.h>
#include <unistd.h>

#include "agentd/daemon.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "store/store.h"
#include "wire/wire.h"

// A write is overdue by the time that it takes beyond what a disk of this speed would need.
#define SLOWEST_BYTES_PER_S (1 << 20)
#define SLOW_NS (2 * NS_PER_S) // a longer write is logged
// A write that is this much overdue shows a broken disk, and the agent stops answering pings.
#define HANG_NS (60 * NS_PER_S)

// The most bytes that may wait behind an overdue write, and behind any write. The first is more
// than the tasks that an agent can report.
#define HELD_SIZE_MAX ((uint64_t)512 << 20)
#define HELD_SIZE_HARD_MAX (4 * HELD_SIZE_MAX)

struct agent_effects {
    struct agent_daemon *daemon;
    struct env_hook hook; // at the turn's end, before anything is sent
    struct list turn;     // effects of this turn
    struct list waiting;  // effects of earlier turns
    size_t waiting_size;  // bytes
    bool keeps;           // this turn has checkpoints
    bool must_sync;       // an unwritten checkpoint must survive a power loss
    bool is_syncing;      // the write in progress has such a checkpoint
    // Each turn with checkpoints gets a number: the last one handed out, being written, and
    // written.
    uint64_t asked, writing, written;
    size_t asked_size, writing_size; // bytes of checkpoints
    int64_t since;                   // monotonic start of the write in progress
    struct agent_effect_count count;
    bool hangs; // the hang was logged
};

struct agent_effect *agent_effects_add(struct agent_daemon *d, agent_effect_fn *run, void *target)
{
    struct agent_effect *effect = mem_zalloc(sizeof(*effect));
    effect->run = run;
    effect->target = target;
    effect->bytes = BUF_INIT;
    list_append(&d->effects->turn, &effect->link);
    d->effects->count.asked++;
    env_before_turn_end(d->env, &d->effects->hook);
    return effect;
}

static void run_effect(struct agent_daemon *d, struct agent_effect *effect, bool is_wanted)
{
    list_remove(&effect->link);
    d->effects->count.done++;
    effect->run(d, effect, is_wanted);
    buf_free(&effect->bytes);
    mem_free(effect);
}

// Exits at once.
static void leave_executors(const char *why)
{
    log_error("Failed to checkpoint, the agent ends and leaves its executors alone: %s", why);
    env_log_close();
    _exit(EXIT_FAILURE);
}

// ---- writing ----

// Whether a checkpoint needs an fsync. A power loss also ends every process, so only what others
// were told must survive it: the agent's id, updates on their way to the master, and operations.
// Nobody hears of a new executor or task before its first update. A lost removal (after an
// acknowledgement, or an end) only means that the agent finds it out again.
static bool must_outlive_machine(const char *key, bool is_removal)
{
    static const char *const inner[] = {"framework/", "executor/", "task/", "stream/", "driver/"};
    for (size_t i = 0; i < ARRAY_COUNT(inner); i++)
        if (text_starts_with(key, inner[i]))
            return false;
    return !(is_removal && text_starts_with(key, "update/"));
}

void agent_effects_keep(void *ctx, const char *key, const ProtobufCMessage *message)
{
    struct agent_daemon *d = ctx;
    struct agent_effects *e = d->effects;
    struct store_item item = {.key = key};
    if (message != NULL) {
        const void *data;
        item.size = wire_pack(message, &data);
        item.value = item.size > 0 ? data : "";
    }
    store_apply(d->store, &item, 1, NULL, NULL);
    e->asked_size += item.size;
    e->keeps = true;
    e->must_sync |= must_outlive_machine(key, message == NULL);
    env_before_turn_end(d->env, &e->hook);
}

static void on_durable(void *ctx, int result, const struct error *err)
{
    struct agent_effects *e = ctx;
    if (result < 0)
        leave_executors(err->text);
    int64_t took = env_now(e->daemon->env).mono - e->since;
    if (took > SLOW_NS) {
        log_warning("The disk is slow: it took %.1f s to write the checkpoints",
                    (double)took / NS_PER_S);
    }
    e->written = e->writing;
    e->writing_size = 0;
    e->hangs = e->is_syncing = false;
    env_before_turn_end(e->daemon->env, &e->hook);
}

static void write_next(struct agent_effects *e)
{
    struct store *store = e->daemon->store;
    if (e->writing != e->written || e->asked == e->written)
        return;
    e->writing = e->asked;
    e->writing_size = e->asked_size;
    e->asked_size = 0;
    e->since = env_now(e->daemon->env).mono;
    store_set_synced(store, e->must_sync);
    e->is_syncing = e->must_sync;
    e->must_sync = false;
    store_apply(store, NULL, 0, on_durable, e);
    store_flush(store);
}

static bool is_overdue(const struct agent_effects *e, int64_t now, int64_t by_ns)
{
    int64_t needed_ns = (int64_t)(e->writing_size / SLOWEST_BYTES_PER_S) * NS_PER_S;
    return e->writing != e->written && now - e->since > needed_ns + by_ns;
}

static void check_size(const struct agent_effects *e, struct instant now)
{
    uint64_t size = (uint64_t)e->waiting_size + e->asked_size + e->writing_size;
    if (size > HELD_SIZE_MAX && is_overdue(e, now.mono, SLOW_NS))
        leave_executors("the disk does not answer, and too much waits for it");
    if (size > HELD_SIZE_HARD_MAX)
        leave_executors("the disk is too slow, and too much waits for it");
}

static void on_turn_ends(struct env_hook *hook, struct instant now)
{
    struct agent_effects *e = CONTAINER_OF(hook, struct agent_effects, hook);
    struct agent_daemon *d = e->daemon;
    e->asked += e->keeps;
    e->keeps = false;
    LIST_FOREACH (&e->turn, struct agent_effect, link, effect) {
        list_remove(&effect->link);
        list_append(&e->waiting, &effect->link);
        effect->write = e->asked;
        e->waiting_size += sizeof(*effect) + effect->bytes.size;
    }
    write_next(e);
    LIST_FOREACH (&e->waiting, struct agent_effect, link, due) {
        if (due->write > e->written)
            break;
        e->waiting_size -= sizeof(*due) + due->bytes.size;
        run_effect(d, due, true);
    }
    check_size(e, now);
    if (d->is_stopping || d->is_leaving)
        agent_daemon_touch(d); // its exit may be waiting for these effects
}

bool agent_effects_is_writing(void *ctx)
{
    const struct agent_daemon *d = ctx;
    return d->effects->keeps || d->effects->asked != d->effects->written;
}

struct agent_effect_count agent_effects_count(void *ctx)
{
    const struct agent_daemon *d = ctx;
    return d->effects->count;
}

bool agent_effects_are_done(const struct agent_daemon *d)
{
    const struct agent_effects *e = d->effects;
    return list_is_empty(&e->turn) && list_is_empty(&e->waiting) && !e->keeps &&
           e->asked == e->written;
}

bool agent_effects_may_be_lost(const struct agent_daemon *d)
{
    const struct agent_effects *e = d->effects;
    return list_is_empty(&e->turn) && list_is_empty(&e->waiting) && !e->must_sync && !e->is_syncing;
}

bool agent_effects_hang(struct agent_daemon *d)
{
    struct agent_effects *e = d->effects;
    if (!is_overdue(e, env_now(d->env).mono, HANG_NS))
        return false;
    if (!e->hangs) {
        log_error("The disk hangs: the checkpoints could not be written for %d s. The master is "
                  "not answered any more, so that it counts this agent as lost",
                  (int)((env_now(d->env).mono - e->since) / NS_PER_S));
    }
    return e->hangs = true;
}

void agent_effects_new(struct agent_daemon *d)
{
    struct agent_effects *e = mem_zalloc(sizeof(*e));
    e->daemon = d;
    e->hook.run = on_turn_ends;
    list_init(&e->hook.link);
    list_init(&e->turn);
    list_init(&e->waiting);
    d->effects = e;
}

void agent_effects_free(struct agent_daemon *d)
{
    struct agent_effects *e = d->effects;
    if (e == NULL)
        return;
    env_hook_cancel(&e->hook);
    struct list *lists[] = {&e->waiting, &e->turn};
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        LIST_FOREACH (lists[i], struct agent_effect, link, effect) {
            run_effect(d, effect, false);
        }
    }
    mem_free(e);
    d->effects = NULL;
}
