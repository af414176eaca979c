// SPDX-License-Identifier: Apache-2.0
//
// What a process does when it cannot keep up with its input. The input waits in two queues, and
// each turn reads from them for a limited time. The listening clock (time_listened) stops while the
// process is behind, so its own delay never counts against a peer:
//
//   - The clock runs at most LATE_NS past the arrival of the oldest unread input.
//   - A turn counts as at most LATE_NS, since nothing new is seen during it.
//   - A sleep that ends late counts less, since the process was stopped for an unknown part of it.
//
// The clock thus advances by LATE_NS whenever all waiting input has been read once. A dead peer is
// found even by a process that never catches up.

#include "env/clock.h"
#include "env/env_internal.h"

#define LATE_NS (100 * NS_PER_MS)

static struct env_input *first_of(const struct list *queue)
{
    return list_is_empty(queue) ? NULL : LIST_ENTRY(queue->next, struct env_input, link);
}

static const struct env_input *find_oldest(const struct env *env)
{
    const struct env_input *urgent = first_of(&env->urgent), *other = first_of(&env->waiting);
    return urgent == NULL || (other != NULL && other->since.mono < urgent->since.mono) ? other
                                                                                       : urgent;
}

// ---- the listening clock ----

// The part of a sleep that counts. After a late wake-up, peers get that delay twice: they may have
// to connect again, which takes more than reading what has arrived.
static int64_t count_sleep(const struct env *env, int64_t mono)
{
    int64_t slept = mono - env->now.mono;
    int64_t late = env->wake_due > env->now.mono ? mono - env->wake_due : slept;
    if (late <= LATE_NS)
        return slept;
    return slept - 2 * late > LATE_NS ? slept - 2 * late : LATE_NS;
}

void env_advance_clock(struct env *env, int64_t mono)
{
    int64_t before = time_listened(env->now);
    int64_t listened = before + (env->now_is_stale ? count_sleep(env, mono) : mono - env->now.mono);
    int64_t most = env->now_is_stale ? INT64_MAX : env->woke + LATE_NS;
    const struct env_input *oldest = find_oldest(env);
    if (oldest != NULL && time_listened(oldest->since) + LATE_NS < most)
        most = time_listened(oldest->since) + LATE_NS;
    if (listened > most)
        listened = most > before ? most : before;
    if (env->now_is_stale)
        env->woke = listened;
    env->now.mono = mono;
    env->now.behind = mono - listened;
}

// ---- the queues ----

bool env_has_input_waiting(const struct env *env)
{
    return !list_is_empty(&env->urgent) || !list_is_empty(&env->waiting);
}

bool env_may_read(const struct env *env)
{
    return !env_has_input_waiting(env) && env_turn_ns(env) <= ENV_READING_NS;
}

bool env_is_behind(const struct env *env)
{
    const struct env_input *oldest = find_oldest(env);
    return oldest != NULL && env_now(env).mono - oldest->since.mono > LATE_NS;
}

void env_read_later(struct env *env, struct env_input *input, bool is_urgent)
{
    if (list_is_empty(&input->link)) {
        input->since = env_now(env);
        list_append(is_urgent ? &env->urgent : &env->waiting, &input->link);
    }
}

// Reads at least one input, so that neither queue can starve the other.
static void read_queue(struct list *queue, int64_t end)
{
    for (struct env_input *input; (input = first_of(queue)) != NULL;) {
        list_remove(&input->link);
        input->read(input);
        if (env_read_clock(CLOCK_MONOTONIC) > end)
            return;
    }
}

void env_read_waiting(struct env *env)
{
    env_now(env); // the clock must still see the oldest input
    int64_t share = list_is_empty(&env->waiting) ? ENV_READING_NS : ENV_READING_NS * 3 / 4;
    int64_t began = env_read_clock(CLOCK_MONOTONIC);
    read_queue(&env->urgent, began + share);
    int64_t end = env_read_clock(CLOCK_MONOTONIC) + ENV_READING_NS / 4;
    read_queue(&env->waiting, end > began + ENV_READING_NS ? end : began + ENV_READING_NS);
}
