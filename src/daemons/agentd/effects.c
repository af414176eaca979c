// SPDX-License-Identifier: Apache-2.0
//
// What the core asks to keep, and what it asks to do, in one order. A thread of the store writes
// down what a turn asked to keep; all that the same turn wants to be seen (messages to the master,
// events and answers for executors, starts and ends of containers) waits here until that is
// durable, and what later turns want waits behind it. A turn that asked to keep nothing, while
// nothing waits, is not held up. One write is under way at a time; the next one has all that was
// asked for meanwhile.
//
//   effect ──> turn ──its end──> waiting, behind the write of that turn ──it is durable──> run
//
// When a write fails, or too much waits for one, the agent ends on the spot: its executors go on,
// and nobody was told what is not there.

#include <stdlib.h>
#include <unistd.h>

#include "agentd/daemon.h"
#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "store/store.h"
#include "wire/wire.h"

#define SLOW_NS (2 * NS_PER_S) // a write that takes longer is told in the log
// After so long the disk counts as broken, and the agent as well: it does not answer pings any
// more.
#define HANG_NS (60 * NS_PER_S)

// As much may wait for a write that is slow.
#define HELD_SIZE_MAX ((size_t)64 << 20)

struct agent_effects {
    struct agent_daemon *daemon;
    struct env_hook hook; // at the turn's end, before anything is sent
    struct list turn;     // effects of this turn
    struct list waiting;  // of earlier ones
    size_t waiting_size;  // bytes
    bool keeps;           // this turn asked to keep something
    bool must_sync;       // some of what is not written yet must outlive the machine, too
    // Writes are numbered by the turns that asked for them.
    uint64_t asked, writing, written;
    size_t asked_size, writing_size; // bytes to keep
    int64_t since;                   // monotonic: `writing` is under way, while it is not `written`
    bool hangs;                      // that was told
};

struct agent_effect *agent_effects_add(struct agent_daemon *d, agent_effect_fn *run, void *target)
{
    struct agent_effect *effect = mem_zalloc(sizeof(*effect));
    effect->run = run;
    effect->target = target;
    effect->bytes = BUF_INIT;
    list_append(&d->effects->turn, &effect->link);
    env_before_turn_end(d->env, &d->effects->hook);
    return effect;
}

static void run_effect(struct agent_daemon *d, struct agent_effect *effect, bool is_wanted)
{
    list_remove(&effect->link);
    effect->run(d, effect, is_wanted);
    buf_free(&effect->bytes);
    mem_free(effect);
}

// Ends the agent on the spot.
static void leave_executors(const char *why)
{
    log_error("Failed to checkpoint, the agent ends and leaves its executors alone: %s", why);
    env_log_close();
    _exit(EXIT_FAILURE);
}

// ---- writing ----

// Of what is lost when the machine loses its power, so is every process on it. What others were
// told counts: an agent's id, updates on their way to the master, operations. That an executor or a
// task was begun is told to nobody before its first update; and what is forgotten too late (an
// acknowledgement, an end) is only found out once more.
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
    struct buf value = BUF_INIT;
    if (message != NULL)
        wire_encode(message, &value);
    const struct store_item item = {
        .key = key,
        .value = message == NULL  ? NULL
                 : value.size > 0 ? value.data
                                  : "",
        .size = value.size,
    };
    store_apply(d->store, &item, 1, NULL, NULL);
    e->asked_size += value.size;
    buf_free(&value);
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
    e->hangs = false;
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
    e->must_sync = false;
    store_apply(store, NULL, 0, on_durable, e);
    store_flush(store);
}

static void check_size(const struct agent_effects *e, struct instant now)
{
    size_t size = e->waiting_size + e->asked_size + e->writing_size;
    if (size > HELD_SIZE_MAX && e->writing != e->written && now.mono - e->since > SLOW_NS)
        leave_executors("the disk does not answer, and too much waits for it");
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
        agent_daemon_touch(d); // it may wait for this
}

bool agent_effects_is_writing(void *ctx)
{
    const struct agent_daemon *d = ctx;
    return d->effects->keeps || d->effects->asked != d->effects->written;
}

bool agent_effects_are_done(const struct agent_daemon *d)
{
    const struct agent_effects *e = d->effects;
    return list_is_empty(&e->turn) && list_is_empty(&e->waiting) && !e->keeps &&
           e->asked == e->written;
}

bool agent_effects_hang(struct agent_daemon *d)
{
    struct agent_effects *e = d->effects;
    if (e->writing == e->written || env_now(d->env).mono - e->since < HANG_NS)
        return false;
    if (!e->hangs) {
        log_error("The disk hangs: the checkpoints could not be written for %d s. The master is "
                  "not answered any more, so that it counts this agent as lost",
                  (int)(HANG_NS / NS_PER_S));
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
