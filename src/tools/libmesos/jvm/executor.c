// SPDX-License-Identifier: Apache-2.0
//
// The native methods of org.apache.mesos.MesosExecutorDriver and the callbacks of
// org.apache.mesos.Executor, built on client/executor.h. As in Mesos, an executor that outlasts its
// shutdown grace period is killed with its process group.

#include "client/executor.h"

#include <signal.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "libmesos/jvm/driver.h"
#include "libmesos/jvm/raw.h"
#include "libmesos/jvm/vm.h"
#include "wire/wire.h"

#define DRIVER "Lorg/apache/mesos/ExecutorDriver;"
#define PROTO(name) "L" VM_PROTOS name ";"
#define NATIVE(type, name, ...) VM_NATIVE(type, MesosExecutorDriver_##name, ##__VA_ARGS__)
#define PATIENCE_NS (10 * NS_PER_S) // for acknowledgements at stop, while connected

// The bytes of a DRIVER_CALL are one of these protobuf fields.
enum { CALL_STATUS = 1, CALL_DATA = 2 };

struct executor_driver {
    struct driver driver; // the first member
    // Used only on the loop.
    struct env *env;
    struct executor_environment environment;
    struct executor *client;
    bool was_registered;
    bool is_shutting_down;
    bool is_gone; // the agent is gone, so no acknowledgements will come
    bool is_closing;
    bool is_impatient;
    struct env_hook quiet; // checks whether all updates are acknowledged
    struct timer patience; // timeout for those acknowledgements
    struct timer grace;    // until the executor is killed
};

// ---- callbacks ----

static const struct callback on_registered = {
    .name = "registered",
    .signature = "(" DRIVER PROTO("ExecutorInfo") PROTO("FrameworkInfo") PROTO("SlaveInfo") ")V",
    .arguments = {{CALLBACK_MESSAGE, VM_PROTOS "ExecutorInfo"},
                  {CALLBACK_MESSAGE, VM_PROTOS "FrameworkInfo"},
                  {CALLBACK_MESSAGE, VM_PROTOS "SlaveInfo"}},
};
static const struct callback on_reregistered = {
    .name = "reregistered",
    .signature = "(" DRIVER PROTO("SlaveInfo") ")V",
    .arguments = {{CALLBACK_MESSAGE, VM_PROTOS "SlaveInfo"}},
};
static const struct callback on_disconnected = {
    .name = "disconnected",
    .signature = "(" DRIVER ")V",
};
static const struct callback on_launch = {
    .name = "launchTask",
    .signature = "(" DRIVER PROTO("TaskInfo") ")V",
    .arguments = {{CALLBACK_MESSAGE, VM_PROTOS "TaskInfo"}},
};
static const struct callback on_kill = {
    .name = "killTask",
    .signature = "(" DRIVER PROTO("TaskID") ")V",
    .arguments = {{CALLBACK_MESSAGE, VM_PROTOS "TaskID"}},
};
static const struct callback on_message = {
    .name = "frameworkMessage",
    .signature = "(" DRIVER "[B)V",
    .arguments = {{CALLBACK_BYTES, NULL}},
};
static const struct callback on_shutdown = {
    .name = "shutdown",
    .signature = "(" DRIVER ")V",
};
static const struct callback on_error = {
    .name = "error",
    .signature = "(" DRIVER "Ljava/lang/String;)V",
    .arguments = {{CALLBACK_TEXT, NULL}},
};

// ---- the end ----

static void on_quiet(struct env_hook *hook, struct instant)
{
    struct executor_driver *d = CONTAINER_OF(hook, struct executor_driver, quiet);
    if (executor_unacknowledged(d->client) > 0 && !d->is_gone && !d->is_impatient)
        return;
    d->client = executor_free(d->client);
    env_timer_cancel(d->env, &d->patience);
    env_timer_cancel(d->env, &d->grace);
    driver_settle(&d->driver);
    driver_release(&d->driver); // the reference from DRIVER_OPEN
}

static void look_whether_quiet(struct executor_driver *d)
{
    if (d->is_closing)
        env_at_turn_end(d->env, &d->quiet);
}

// Starts the timeout only while connected. An absent agent may return within its recovery timeout,
// and should get the last updates then.
static void await_agent(struct executor_driver *d)
{
    if (d->is_closing && d->client != NULL && executor_is_subscribed(d->client))
        env_timer_set(d->env, &d->patience, PATIENCE_NS);
}

static void on_patience_over(struct timer *timer, struct instant)
{
    struct executor_driver *d = CONTAINER_OF(timer, struct executor_driver, patience);
    d->is_impatient = true;
    look_whether_quiet(d);
}

// The agent starts each executor in its own session, so the process group is ours to kill.
static void on_grace_over(struct timer *, struct instant)
{
    log_error("The executor did not end within its grace period");
    if (getpgrp() == getsid(0))
        kill(0, SIGKILL);
    kill(getpid(), SIGKILL);
}

static void shut_down(struct executor_driver *d)
{
    if (d->is_shutting_down)
        return;
    driver_tell(&d->driver, letter_new(&on_shutdown, 0));
    d->is_shutting_down = true;
    if (!d->environment.is_local)
        env_timer_set(d->env, &d->grace, d->environment.shutdown_grace_period_ns);
}

// ---- events, on the loop ----

static void tell_message(struct executor_driver *d, const struct callback *callback,
                         const ProtobufCMessage *message)
{
    struct letter *letter = letter_new(callback, 1);
    letter_put(letter, 0, message);
    driver_tell(&d->driver, letter);
}

static void tell_subscribed(struct executor_driver *d,
                            const Mesos__V1__Executor__Event__Subscribed *subscribed)
{
    if (d->was_registered) {
        tell_message(d, &on_reregistered, &subscribed->agent_info->base);
        return;
    }
    struct letter *letter = letter_new(&on_registered, 3);
    letter_put(letter, 0, &subscribed->executor_info->base);
    letter_put(letter, 1, &subscribed->framework_info->base);
    letter_put(letter, 2, &subscribed->agent_info->base);
    driver_tell(&d->driver, letter);
    d->was_registered = true;
}

static void on_event(void *ctx, const Mesos__V1__Executor__Event *event)
{
    struct executor_driver *d = ctx;
    look_whether_quiet(d);
    if (event->subscribed != NULL)
        await_agent(d);
    if (d->is_shutting_down)
        return;
    if (event->subscribed != NULL)
        tell_subscribed(d, event->subscribed);
    if (event->launch != NULL)
        tell_message(d, &on_launch, &event->launch->task->base);
    if (event->launch_group != NULL)
        for (size_t i = 0; i < event->launch_group->task_group->n_tasks; i++)
            tell_message(d, &on_launch, &event->launch_group->task_group->tasks[i]->base);
    if (event->kill != NULL)
        tell_message(d, &on_kill, &event->kill->task_id->base);
    if (event->message != NULL) {
        struct letter *letter = letter_new(&on_message, 1);
        buf_append(&letter->parts[0], event->message->data.data, event->message->data.len);
        driver_tell(&d->driver, letter);
    }
    if (event->type == MESOS__V1__EXECUTOR__EVENT__TYPE__SHUTDOWN)
        shut_down(d);
}

static void on_lost(void *ctx)
{
    struct executor_driver *d = ctx;
    env_timer_cancel(d->env, &d->patience);
    if (!d->is_shutting_down)
        driver_tell(&d->driver, letter_new(&on_disconnected, 0));
}

static void on_ended(void *ctx, const struct error *why)
{
    struct executor_driver *d = ctx;
    d->is_gone = true;
    if (!d->is_closing) {
        log_warning("The agent is gone: %s", why->text);
        shut_down(d);
    }
    look_whether_quiet(d);
}

// ---- orders, on the loop ----

// Drops Java's uuid and timestamp: the client makes both, in the form that the agent needs.
static void send_status(struct executor_driver *d, const void *data, size_t size)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct error why = {0};
    ProtobufCMessage *message;
    if (wire_decode(&mesos__v1__task_status__descriptor, arena, data, size, &message, &why) < 0) {
        log_warning("An update that cannot be sent: %s", why.text);
        return;
    }
    Mesos__V1__TaskStatus *status = (Mesos__V1__TaskStatus *)message;
    status->has_uuid = false;
    status->has_timestamp = false;
    executor_update(d->client, status);
}

static void run_call(struct executor_driver *d, const struct buf *bytes)
{
    const void *data = "";
    size_t size = 0;
    struct error why = {0};
    if (raw_get(bytes, CALL_STATUS, &data, &size))
        send_status(d, data, size);
    else if (raw_get(bytes, CALL_DATA, &data, &size), executor_message(d->client, data, size, &why))
        log_warning("A message is lost: %s", why.text);
}

static int run(struct driver *driver, struct env *env, enum driver_order order, struct buf *bytes,
               struct error *err)
{
    static const struct executor_callbacks callbacks = {
        .on_event = on_event, .on_disconnected = on_lost, .on_ended = on_ended};
    struct executor_driver *d = CONTAINER_OF(driver, struct executor_driver, driver);
    int r = 0;
    d->env = env;
    switch (order) {
    case DRIVER_OPEN:
        r = executor_environment_read(environ, &d->environment, err);
        if (r == 0)
            d->client = executor_new(env, &d->environment, CONTENT_PROTOBUF, &callbacks, d);
        break;
    case DRIVER_CALL:
        run_call(d, bytes);
        break;
    case DRIVER_FLUSH:
    case DRIVER_ABORT:
        driver_settle(driver);
        break;
    case DRIVER_STOP:
    case DRIVER_LEAVE:
        d->is_closing = true;
        await_agent(d);
        look_whether_quiet(d);
        break;
    }
    return r;
}

static void free_driver(struct driver *driver)
{
    mem_free(CONTAINER_OF(driver, struct executor_driver, driver));
}

static const struct driver_kind kind = {
    .self = "__driver",
    .target = "executor",
    .target_signature = "Lorg/apache/mesos/Executor;",
    .thread_name = "mesos-executor",
    .run = run,
    .free = free_driver,
};

// ---- Java ----

NATIVE(void, initialize)
{
    struct executor_driver *d = mem_zalloc(sizeof(*d));
    driver_init(&d->driver, &kind, env);
    list_init(&d->quiet.link);
    d->quiet.run = on_quiet;
    d->patience.run = on_patience_over;
    d->grace.run = on_grace_over;
    vm_set_pointer(env, self, kind.self, d);
}

NATIVE(void, finalize)
{
    driver_finalize(env, self, &kind);
}

NATIVE(jobject, start)
{
    struct driver *d = driver_of(env, self, &kind);
    return d != NULL ? vm_new_status(env, driver_start(d, env, self, &on_error)) : NULL;
}

NATIVE(jobject, stop)
{
    struct driver *d = driver_of(env, self, &kind);
    return d != NULL ? vm_new_status(env, (int)driver_stop(d, DRIVER_STOP)) : NULL;
}

NATIVE(jobject, abort)
{
    struct driver *d = driver_of(env, self, &kind);
    return d != NULL ? vm_new_status(env, (int)driver_abort(d)) : NULL;
}

NATIVE(jobject, join)
{
    struct driver *d = driver_of(env, self, &kind);
    return d != NULL ? vm_new_status(env, (int)driver_join(d)) : NULL;
}

static jobject send_call(JNIEnv *env, jobject self, unsigned field, const struct buf *data)
{
    struct driver *d = (*env)->ExceptionCheck(env) ? NULL : driver_of(env, self, &kind);
    if (d == NULL)
        return NULL;
    AUTO_BUF struct buf call = BUF_INIT;
    raw_put(&call, field, data->data, data->size);
    return vm_new_status(env, (int)driver_call(d, &call));
}

NATIVE(jobject, sendStatusUpdate, jobject status)
{
    AUTO_BUF struct buf bytes = BUF_INIT;
    vm_read_message(env, status, "TaskStatus", &bytes);
    return send_call(env, self, CALL_STATUS, &bytes);
}

NATIVE(jobject, sendFrameworkMessage, jbyteArray data)
{
    AUTO_BUF struct buf bytes = BUF_INIT;
    vm_read_bytes(env, data, "data", &bytes);
    return send_call(env, self, CALL_DATA, &bytes);
}
