// SPDX-License-Identifier: Apache-2.0
//
// Pauses tasks for live exports. A *moment* has one export, or several that have named it. Each has
// a helper, which talks to this file on a socket (container/archive/volume_archive.h).
//
//   STAGING ──all helpers are ready──> FREEZING ──> COPYING ──all have taken the moment──> freed
//
// One timer does every step. If an export ends earlier, the tasks thaw and the other exports fail.

#include <sys/socket.h>
#include <unistd.h>

#include "agentd/volumes/volumes.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/archive/volume_archive.h"
#include "container/pause.h"

#define FAST_STEP_NS NS_PER_MS // in the first second of a pause
#define STEP_NS (20 * NS_PER_MS)
#define RENEWAL_NS (5 * NS_PER_S)
#define PATIENCE_NS (30 * NS_PER_S) // for tasks to freeze, and for a client to begin reading
#define PAUSE_MAX_NS (600 * NS_PER_S)

struct moment {
    struct agent_daemon *daemon;
    char *name;          // NULL: no other export can join
    size_t count, total; // of the exports that have joined, and that will
    enum { MOMENT_STAGING, MOMENT_FREEZING, MOMENT_COPYING, MOMENT_FAILED } state;
    struct pause *pause;       // NULL in MOMENT_COPYING: the tasks cannot be paused
    struct map keys;           // of that pause
    int64_t since, renewed_at; // monotonic: the start of FREEZING or COPYING; the last pause_renew
    uint64_t sent;             // by the exports that have left in MOMENT_COPYING
    struct timer timer;
};

#define EXPORTS_FOREACH(m, t)                                                                      \
    LIST_FOREACH (&(m)->daemon->contents->transfers, struct transfer, link, t)                     \
        if (t->moment == (m))

// ---- past pauses ----

static void note_thaw(const struct moment *m, int64_t at)
{
    MAP_FOREACH (&m->daemon->agent->containers, entry)
        if (map_has(&m->keys, entry->key))
            ((struct agent_executor *)entry->value)->thawed_at = at;
}

bool moment_has_paused(const struct agent_daemon *d, const char *task_id, int64_t ms)
{
    MAP_FOREACH (&d->agent->containers, entry) {
        struct agent_executor *e = entry->value;
        if (e->thawed_at == 0 || (env_now(d->env).mono - e->thawed_at) / NS_PER_MS > ms)
            continue;
        LIST_FOREACH (&e->launched, struct agent_task, link, task)
            if (text_is_equal(task->info->task_id->value, task_id))
                return true;
    }
    return false;
}

// ---- the end ----

static void thaw(struct moment *m)
{
    if (m->pause != NULL)
        note_thaw(m, env_now(m->daemon->env).mono);
    m->pause = pause_free(m->pause);
}

static void detach(struct transfer *t)
{
    TAKE_PTR(t->moment)->count--;
    close(t->moment_fd);
}

// Aborts the exports if there is a `failure`.
static void end(struct moment *m, int status, const char *failure)
{
    if (m->pause != NULL)
        log_info("Ending a pause of %.3f s for a live export",
                 (double)(env_now(m->daemon->env).mono - m->since) / NS_PER_S);
    thaw(m);
    EXPORTS_FOREACH(m, t)
    {
        detach(t);
        if (failure != NULL)
            transfer_abort(t, status, failure);
    }
    env_timer_cancel(m->daemon->env, &m->timer);
    map_free(&m->keys);
    mem_free(m->name);
    mem_free(m);
}

void moment_leave(struct transfer *t)
{
    struct moment *m = t->moment;
    if (m == NULL)
        return;
    detach(t);
    m->state = MOMENT_FAILED;
    if (m->count == 0)
        end(m, 0, NULL);
}

// ---- the steps ----

// Reads the helpers' messages, and returns whether the last of each is this one.
static bool have_all_said(struct moment *m, int64_t message)
{
    size_t count = 0;
    EXPORTS_FOREACH(m, t)
    {
        (void)recv(t->moment_fd, &t->said, sizeof(t->said), MSG_DONTWAIT);
        count += t->said == message;
    }
    return count == m->total;
}

static void answer(const struct transfer *t)
{
    bool is_paused = t->moment->pause != NULL;
    (void)send(t->moment_fd, &is_paused, sizeof(is_paused), MSG_DONTWAIT | MSG_NOSIGNAL);
}

// Returns the keys for container/pause.h.
static struct map list_keys(const struct moment *m)
{
    struct map keys = MAP_INIT;
    EXPORTS_FOREACH(m, t)
    {
        map_put(&keys, t->path, NULL);
        MAP_FOREACH (&m->daemon->agent->containers, entry)
            if (agent_executor_has_volume(entry->value, t->path))
                map_put(&keys, entry->key, NULL);
    }
    return keys;
}

static void stage(struct moment *m, int64_t now)
{
    if (!have_all_said(m, VOLUME_MOMENT_READY))
        return;
    map_free(&m->keys);
    m->keys = list_keys(m);
    m->pause = pause_new(m->daemon->containerizer, &m->keys);
    if (m->pause != NULL)
        note_thaw(m, INT64_MAX);
    m->state = m->pause != NULL ? MOMENT_FREEZING : MOMENT_STAGING;
    m->since = m->renewed_at = now;
}

static void freeze(struct moment *m, int64_t now)
{
    enum pause_state state = pause_freeze(m->pause);
    if (state == PAUSE_PENDING && now - m->since < PATIENCE_NS)
        return;
    if (state != PAUSE_HOLDS)
        thaw(m);
    m->state = MOMENT_COPYING;
    m->since = now;
    EXPORTS_FOREACH(m, t)
    answer(t);
}

// An archive that is sent during the pause must keep the pace that ends it in time. So an export
// that cannot succeed stops the tasks only briefly, however often it is repeated.
static bool is_too_slow(const struct moment *m, int64_t now)
{
    double sent = (double)m->sent, size = sent;
    EXPORTS_FOREACH(m, t)
    {
        sent += (double)t->sent;
        size += (double)(t->said > 0 ? (uint64_t)t->said : t->sent);
    }
    double share = sent < size ? sent / size : 1;
    return now - m->since > PATIENCE_NS + (int64_t)(share * (double)(PAUSE_MAX_NS - PATIENCE_NS));
}

// Lets the exports go on that have taken the moment, and returns false if they must fail. One that
// has sent nothing waits for all others, so that a client first reads those that prolong the pause.
static bool release(struct moment *m)
{
    bool are_all_done = have_all_said(m, VOLUME_MOMENT_TAKEN);
    EXPORTS_FOREACH(m, t)
    {
        if (t->said != VOLUME_MOMENT_TAKEN || (t->sent == 0 && !are_all_done))
            continue;
        [[gnu::cleanup(map_free)]] struct map keys = list_keys(m);
        if (m->pause != NULL && !pause_has_held(m->pause, &keys))
            return false;
        answer(t);
        detach(t);
        m->total--;
        m->sent += t->sent;
    }
    return true;
}

static void on_step(struct timer *timer, struct instant now)
{
    struct moment *m = CONTAINER_OF(timer, struct moment, timer);
    if (m->state == MOMENT_STAGING)
        stage(m, now.mono);
    if (m->state == MOMENT_FREEZING)
        freeze(m, now.mono);
    if (m->pause != NULL && now.mono - m->renewed_at > RENEWAL_NS) {
        pause_renew(m->pause);
        m->renewed_at = now.mono;
    }
    if (m->state == MOMENT_FAILED)
        end(m, 503, "The export of another volume of this moment has failed");
    else if (m->state == MOMENT_COPYING && !release(m))
        end(m, 503, "A task has run while it should have been paused. Try again");
    else if (m->total == 0)
        end(m, 0, NULL);
    else if (m->state == MOMENT_COPYING && m->pause != NULL && is_too_slow(m, now.mono))
        end(m, 507,
            "The tasks would be paused for over ten minutes. Free as much on the volume's disk as "
            "the volume holds, or stop them for the export");
    else
        env_timer_set(m->daemon->env, &m->timer,
                      m->pause != NULL && now.mono - m->since < NS_PER_S ? FAST_STEP_NS : STEP_NS);
}

// ---- the start ----

static struct moment *find_open(const struct agent_daemon *d, const struct transfer_order *order)
{
    LIST_FOREACH (&d->contents->transfers, struct transfer, link, t) {
        struct moment *m = t->moment;
        if (m != NULL && m->state == MOMENT_STAGING && m->count < m->total &&
            m->total == order->moment_total && text_is_equal(m->name, order->moment))
            return m;
    }
    return NULL;
}

void moment_join(struct transfer *t, const struct transfer_order *order, int fd)
{
    struct moment *m = find_open(t->daemon, order);
    if (m == NULL) {
        m = mem_zalloc(sizeof(*m));
        *m = (struct moment){t->daemon, mem_strdup(order->moment), .total = order->moment_total,
                             .timer.run = on_step};
        env_timer_set(t->daemon->env, &m->timer, STEP_NS);
    }
    m->count++;
    t->moment = m;
    t->moment_fd = fd;
}
