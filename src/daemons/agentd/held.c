// SPDX-License-Identifier: Apache-2.0
//
// Queues messages of the master while a volume is being prepared. A new volume needs its directory,
// and the content of a destroyed volume of that name must be moved away first. Both can be slow. So
// the CREATE waits here. A later message waits too if it depends on one that waits. All others go
// to the core at once, so a disk that hangs delays only the tasks that need it.

#include <stdarg.h>

#include "agentd/daemon.h"
#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "container/lease.h"
#include "model/volume_labels.h"
#include "wire/wire.h"

// After this timeout the CREATE fails, and the master is told.
#define PATIENCE_NS (60 * NS_PER_S)

#define TYPE(NAME) MESETA__LINK__TO_AGENT__TYPE__##NAME

// A message waits if a waiting one has marked one of the words that it needs.
struct subjects {
    struct map needs, marks;
    bool is_repeated; // it takes effect at once, and again after those that it needs
};

struct held_message {
    struct list link;
    struct buf bytes;
    struct subjects subjects;
};

// ---- what depends on what ----

enum { NEEDS = 1, MARKS = 2 };

__attribute__((format(printf, 3, 4))) static void note(struct subjects *s, unsigned how,
                                                       const char *format, ...)
{
    AUTO_BUF struct buf word = BUF_INIT;
    va_list args;
    va_start(args, format);
    buf_vprintf(&word, format, args);
    va_end(args);
    if ((how & NEEDS) != 0)
        map_put(&s->needs, word.data, NULL);
    if ((how & MARKS) != 0)
        map_put(&s->marks, word.data, NULL);
}

// Any operation but a CREATE may be the one that makes a reservation.
static void note_resources(struct subjects *s, Mesos__V1__Resource *const *resources, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const Mesos__V1__Resource *r = resources[i];
        if (r->disk != NULL && r->disk->persistence != NULL)
            note(s, NEEDS | MARKS, "volume %s", r->disk->persistence->id);
        if (r->n_reservations > 0 || r->reservation != NULL)
            note(s, NEEDS, "operation");
    }
}

static void note_operation(struct subjects *s, const Mesos__V1__Offer__Operation *o)
{
    note(s, NEEDS, "operation");
    note(s, NEEDS | MARKS, "%s", o->create != NULL ? "create" : "operation");
    if (o->create != NULL)
        note_resources(s, o->create->volumes, o->create->n_volumes);
    else if (o->reserve != NULL)
        note_resources(s, o->reserve->resources, o->reserve->n_resources);
    else if (o->unreserve != NULL)
        note_resources(s, o->unreserve->resources, o->unreserve->n_resources);
    else if (o->destroy != NULL)
        note_resources(s, o->destroy->volumes, o->destroy->n_volumes);
    else
        note(s, NEEDS, "any");
}

static void note_named(struct subjects *s, const Mesos__V1__ContainerInfo *info)
{
    for (size_t i = 0; info != NULL && i < info->n_volumes; i++)
        if (volume_find_named_id(info->volumes[i]) != NULL)
            note(s, NEEDS | MARKS, "volume %s", volume_find_named_id(info->volumes[i]));
}

static void note_task(struct subjects *s, const Mesos__V1__FrameworkInfo *framework,
                      const Mesos__V1__ExecutorInfo *executor, const Mesos__V1__TaskInfo *task)
{
    const char *id = framework->id != NULL ? framework->id->value : "";
    note(s, MARKS, "framework %s", id);
    note(s, NEEDS | MARKS, "task %s/%s", id, task->task_id->value);
    note(s, NEEDS | MARKS, "executor %s/%s", id,
         executor != NULL ? executor->executor_id->value : task->task_id->value);
    note_resources(s, task->resources, task->n_resources);
    note_named(s, task->container);
    if (executor != NULL) {
        note_resources(s, executor->resources, executor->n_resources);
        note_named(s, executor->container);
    }
}

static void find_subjects(const Meseta__Link__ToAgent *m, struct subjects *s)
{
    note(s, MARKS, "any");
    s->is_repeated = m->shutdown_framework != NULL || m->update_framework != NULL ||
                     m->type == TYPE(DRAIN_AGENT);
    if (m->apply_operation != NULL) {
        note_operation(s, m->apply_operation->info);
    } else if (m->run_task != NULL) {
        note_task(s, m->run_task->framework_info, m->run_task->task->executor, m->run_task->task);
    } else if (m->run_task_group != NULL) {
        const Meseta__Link__ToAgent__RunTaskGroup *run = m->run_task_group;
        for (size_t i = 0; i < run->task_group->n_tasks; i++)
            note_task(s, run->framework_info, run->executor_info, run->task_group->tasks[i]);
    } else if (m->kill_task != NULL) {
        note(s, NEEDS | MARKS, "task %s/%s", m->kill_task->framework_id->value,
             m->kill_task->task_id->value);
    } else if (m->shutdown_executor != NULL) {
        note(s, NEEDS | MARKS, "executor %s/%s", m->shutdown_executor->framework_id->value,
             m->shutdown_executor->executor_id->value);
    } else if (m->framework_message != NULL) {
        note(s, NEEDS | MARKS, "executor %s/%s", m->framework_message->framework_id->value,
             m->framework_message->executor_id->value);
    } else if (m->shutdown_framework != NULL) {
        note(s, NEEDS, "framework %s", m->shutdown_framework->framework_id->value);
    } else if (m->type != TYPE(PING) && m->type != TYPE(ACKNOWLEDGE) &&
               m->type != TYPE(ACKNOWLEDGE_OPERATION)) {
        note(s, NEEDS, "any");
    }
}

static bool must_wait(const struct agent_daemon *d, const struct subjects *s)
{
    MAP_FOREACH (&s->needs, entry) {
        if (map_has(&d->held_marks, entry->key))
            return true;
    }
    return false;
}

static void add_marks(struct agent_daemon *d, const struct subjects *s)
{
    MAP_FOREACH (&s->marks, entry) {
        map_put(&d->held_marks, entry->key, NULL);
    }
}

static void subjects_free(struct subjects *s)
{
    map_free(&s->needs);
    map_free(&s->marks);
}

// ---- the queue ----

static void drop_message(struct held_message *held)
{
    list_remove(&held->link);
    buf_free(&held->bytes);
    subjects_free(&held->subjects);
    mem_free(held);
}

static void receive(struct agent_daemon *d, const Meseta__Link__ToAgent *message)
{
    if (message->has_lease_ns)
        lease_renew(d->containerizer, time_add(message->lease_from_ns, message->lease_ns));
    agent_receive(d->agent, message, env_now(d->env));
    if (message->apply_operation != NULL && message->apply_operation->info->create != NULL)
        agent_volumes_forget(d);
    if (message->apply_operation != NULL)
        agent_contents_record(d);
    if (message->update_framework != NULL)
        agent_contacts_follow(d, message->update_framework->framework_info->id);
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

// The first message in the queue is always a CREATE. Once that has gone, this passes on all that no
// longer must wait. The next CREATE gets the full timeout.
static void go_on(struct agent_daemon *d, bool is_forced)
{
    if (list_is_empty(&d->held) ||
        !hand_over(d, LIST_ENTRY(d->held.next, struct held_message, link), is_forced))
        return;
    map_clear(&d->held_marks);
    LIST_FOREACH (&d->held, struct held_message, link, held) {
        if (must_wait(d, &held->subjects) || !hand_over(d, held, false))
            add_marks(d, &held->subjects);
    }
    if (list_is_empty(&d->held))
        env_timer_cancel(d->env, &d->held_timer);
    else
        env_timer_set(d->env, &d->held_timer, PATIENCE_NS);
}

static void on_patience_ends(struct timer *timer, struct instant)
{
    struct agent_daemon *d = CONTAINER_OF(timer, struct agent_daemon, held_timer);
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
    if (is_first && agent_is_ready_for(d->agent, message)) {
        receive(d, message);
        return;
    }
    struct subjects subjects = {0};
    find_subjects(message, &subjects);
    bool waits = is_first || must_wait(d, &subjects);
    if (!waits || subjects.is_repeated)
        receive(d, message);
    if (!waits) {
        subjects_free(&subjects);
        return;
    }
    struct held_message *held = mem_zalloc(sizeof(*held));
    held->subjects = subjects;
    add_marks(d, &subjects);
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
    map_free(&d->held_marks);
    d->held_marks = MAP_INIT;
    env_timer_cancel(d->env, &d->held_timer);
    agent_volumes_forget(d);
}
