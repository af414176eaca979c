// SPDX-License-Identifier: Apache-2.0
//
// Queues messages of the master while a volume is being prepared. A new volume needs its directory,
// and the content of a destroyed volume of that name must be moved away first. Both can be slow. So
// the CREATE waits here, and all later messages wait behind it, since a task may need the volume.
// Only pings are answered meanwhile.

#include "agentd/daemon.h"
#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "wire/wire.h"

// After this timeout the CREATE fails, and the master is told.
#define PATIENCE_NS (60 * NS_PER_S)

struct held_message {
    struct list link;
    struct buf bytes;
};

static void drop_message(struct held_message *held)
{
    list_remove(&held->link);
    buf_free(&held->bytes);
    mem_free(held);
}

static void receive(struct agent_daemon *d, const Meseta__Link__ToAgent *message)
{
    agent_receive(d->agent, message, env_now(d->env));
    agent_volumes_forget(d);
}

// False: the message must keep waiting.
static bool hand_over(struct agent_daemon *d, struct held_message *held, bool is_forced)
{
    struct arena *arena AUTO_ARENA = arena_new(0, 0);
    ProtobufCMessage *decoded;
    CHECK(wire_decode_own(&meseta__link__to_agent__descriptor, arena, held->bytes.data,
                          held->bytes.size, NULL, &decoded, NULL) == 0);
    const Meseta__Link__ToAgent *message = (const void *)decoded;
    if (!is_forced && !agent_is_ready_for(d->agent, message))
        return false;
    drop_message(held);
    receive(d, message);
    return true;
}

// Passes on as many messages as possible. The next one that must wait gets the full timeout.
static void go_on(struct agent_daemon *d, bool is_forced)
{
    bool has_moved = false;
    while (!list_is_empty(&d->held) &&
           hand_over(d, LIST_ENTRY(d->held.next, struct held_message, link), is_forced)) {
        is_forced = false;
        has_moved = true;
    }
    if (list_is_empty(&d->held))
        env_timer_cancel(d->env, &d->held_timer);
    else if (has_moved)
        env_timer_set(d->env, &d->held_timer, PATIENCE_NS);
}

static void on_patience_ends(struct timer *timer, struct instant now)
{
    struct agent_daemon *d = CONTAINER_OF(timer, struct agent_daemon, held_timer);
    (void)now;
    log_warning("A new volume's disk does not answer, or a destroyed one takes too long to go from "
                "its place: it is not made");
    go_on(d, true);
    agent_daemon_touch(d);
}

void agent_held_go_on(struct agent_daemon *d)
{
    go_on(d, false);
}

void agent_held_receive(struct agent_daemon *d, const Meseta__Link__ToAgent *message)
{
    bool is_first = list_is_empty(&d->held);
    if (message->type == MESETA__LINK__TO_AGENT__TYPE__PING) {
        agent_receive(d->agent, message, env_now(d->env));
        return;
    }
    if (is_first && agent_is_ready_for(d->agent, message)) {
        receive(d, message);
        return;
    }
    struct held_message *held = mem_zalloc(sizeof(*held));
    held->bytes = BUF_INIT;
    wire_encode(&message->base, &held->bytes);
    list_append(&d->held, &held->link);
    if (is_first) {
        d->held_timer.run = on_patience_ends;
        env_timer_set(d->env, &d->held_timer, PATIENCE_NS);
    }
}

void agent_held_drop(struct agent_daemon *d)
{
    LIST_FOREACH (&d->held, struct held_message, link, held) {
        drop_message(held);
    }
    env_timer_cancel(d->env, &d->held_timer);
    agent_volumes_forget(d);
}
