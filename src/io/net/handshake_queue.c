// SPDX-License-Identifier: Apache-2.0

#include "net/handshake_queue.h"

#include "base/check.h"
#include "base/mem.h"
#include "env/thread.h"

#define REPLY_NS (2 * NS_PER_S)

enum {
    // So many open handshakes keep a thread busy at a round-trip time of 200 ms.
    REPLIES_PER_THREAD = 128,
    // A step takes about a millisecond, so these last a thread through a long turn of the loop.
    STEPS_PER_THREAD = 16,
    // A loop that is behind must first serve the clients that it has.
    STEPS_PER_THREAD_BEHIND = 4,
};

struct handshake_queue {
    struct env *env;
    struct list waiting;  // handshake_entry.link, newest first
    struct list replies;  // handshake_entry.reply_link, oldest first
    unsigned reply_count; // the length of `replies`
    unsigned step_count;  // steps that the threads have been given
    struct env_hook hook; // begins handshakes
    struct timer timer;   // runs the hook when the oldest reply is overdue
};

// NULL while no handshake is under way. Thread-local space is scarce in a library loaded by
// dlopen(), so the queue is on the heap.
static _Thread_local struct handshake_queue *queue;

static void stop_awaiting(struct handshake_entry *entry)
{
    list_remove(&entry->reply_link);
    queue->reply_count--;
}

static void on_reply_overdue(struct timer *, struct instant)
{
    env_at_turn_end(queue->env, &queue->hook);
}

// Returns true if too many clients have yet to reply. The timer is then set.
static bool wait_for_replies(struct instant now)
{
    while (queue->reply_count >= env_handshake_thread_count() * REPLIES_PER_THREAD) {
        struct handshake_entry *oldest =
            LIST_ENTRY(queue->replies.next, struct handshake_entry, reply_link);
        if (oldest->reply_due > now.mono) {
            queue->timer.run = on_reply_overdue;
            env_timer_set(queue->env, &queue->timer, oldest->reply_due - now.mono);
            return true;
        }
        stop_awaiting(oldest);
    }
    return false;
}

static bool has_waiting(void)
{
    return queue != NULL && !list_is_empty(&queue->waiting);
}

static void free_if_idle(void)
{
    if (queue == NULL || has_waiting() || queue->reply_count > 0 || queue->step_count > 0)
        return;
    env_hook_cancel(&queue->hook);
    env_timer_cancel(queue->env, &queue->timer);
    mem_free(TAKE_PTR(queue));
}

static void begin_newest(struct env_hook *, struct instant now)
{
    struct env *env = queue->env;
    unsigned step_count_max = env_handshake_thread_count() *
                              (env_is_behind(env) ? STEPS_PER_THREAD_BEHIND : STEPS_PER_THREAD);
    while (has_waiting() && queue->step_count < step_count_max && !wait_for_replies(now)) {
        struct handshake_entry *entry =
            LIST_ENTRY(queue->waiting.next, struct handshake_entry, link);
        list_remove(&entry->link);
        entry->begin(entry);
    }
    if (has_waiting())
        env_note_heap_peak(env); // a session is three times as large during its handshake
    free_if_idle();
}

static void open_queue(struct env *env)
{
    if (queue == NULL) {
        queue = mem_zalloc(sizeof(*queue));
        queue->env = env;
        queue->hook.run = begin_newest;
        list_init(&queue->hook.link);
        list_init(&queue->waiting);
        list_init(&queue->replies);
    }
    CHECK(queue->env == env);
}

static void note_change(void)
{
    if (has_waiting())
        env_at_turn_end(queue->env, &queue->hook);
    free_if_idle();
}

void handshake_queue_add(struct env *env, struct handshake_entry *entry)
{
    open_queue(env);
    list_prepend(&queue->waiting, &entry->link);
    note_change();
}

void handshake_queue_await_reply(struct env *env, struct handshake_entry *entry)
{
    CHECK(list_is_empty(&entry->reply_link));
    open_queue(env);
    queue->reply_count++;
    entry->reply_due = env_now(env).mono + REPLY_NS;
    list_append(&queue->replies, &entry->reply_link);
}

void handshake_queue_remove(struct handshake_entry *entry)
{
    if (!list_is_empty(&entry->reply_link))
        stop_awaiting(entry);
    else if (!list_is_empty(&entry->link))
        list_remove(&entry->link);
    else
        return;
    note_change();
}

void handshake_queue_step_started(struct env *env)
{
    open_queue(env);
    queue->step_count++;
}

void handshake_queue_step_finished(void)
{
    CHECK(queue != NULL && queue->step_count > 0);
    queue->step_count--;
    note_change();
}
