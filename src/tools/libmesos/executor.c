// SPDX-License-Identifier: Apache-2.0
//
// The public executor API, built on client/executor.h. It dispatches events to the user's
// callbacks. A stop waits until the updates are acknowledged.

#include <mesos/executor.h>

#include <errno.h>
#include <unistd.h>

#include "base/check.h"
#include "base/mem.h"
#include "client/executor.h"
#include "libmesos/host.h"

#define MAGIC 0x6c657863u
#define STOP_MAX_NS (10 * NS_PER_S) // for acknowledgements at stop, while connected

struct mesos_executor {
    uint32_t magic;
    struct host host;
    struct executor *executor;
    struct mesos_executor_callbacks callbacks;
    void *ctx;
    bool is_stopping;
    int status;
    struct env_hook stop; // checks whether all updates are acknowledged
    struct timer patience;
};

static void look_whether_done(struct mesos_executor *x)
{
    if (x->is_stopping)
        env_at_turn_end(x->host.env, &x->stop);
}

static void on_stop_due(struct env_hook *hook, struct instant)
{
    struct mesos_executor *x = CONTAINER_OF(hook, struct mesos_executor, stop);
    if (executor_unacknowledged(x->executor) > 0)
        return;
    env_timer_cancel(x->host.env, &x->patience);
    env_stop(x->host.env, x->status);
}

// Starts the timeout only while connected. An absent agent may return within its recovery timeout,
// and should get the last updates then.
static void await_agent(struct mesos_executor *x)
{
    if (x->is_stopping && executor_is_subscribed(x->executor))
        env_timer_set(x->host.env, &x->patience, STOP_MAX_NS);
}

static void on_patience_over(struct timer *timer, struct instant)
{
    struct mesos_executor *x = CONTAINER_OF(timer, struct mesos_executor, patience);
    env_stop(x->host.env, x->status);
}

// ---- events ----

static void shut_down(struct mesos_executor *x, const char *why)
{
    if (x->callbacks.shutdown != NULL)
        x->callbacks.shutdown(x->ctx, x, why);
    if (!x->is_stopping)
        env_stop(x->host.env, 0);
}

static void launch(struct mesos_executor *x, const Mesos__V1__TaskInfo *task)
{
    if (x->callbacks.launch != NULL)
        x->callbacks.launch(x->ctx, x, host_message(task));
}

static void on_event(void *ctx, const Mesos__V1__Executor__Event *event)
{
    struct mesos_executor *x = CHECK_CAST(mesos_executor, MAGIC, ctx);
    if (x->callbacks.event != NULL)
        x->callbacks.event(x->ctx, x, host_message(event));
    if (event->subscribed != NULL)
        await_agent(x);
    if (event->subscribed != NULL && x->callbacks.subscribed != NULL)
        x->callbacks.subscribed(x->ctx, x, host_message(event->subscribed));
    if (event->launch != NULL)
        launch(x, event->launch->task);
    if (event->launch_group != NULL) {
        const Mesos__V1__TaskGroupInfo *group = event->launch_group->task_group;
        for (size_t i = 0; i < group->n_tasks; i++)
            launch(x, group->tasks[i]);
    }
    if (event->kill != NULL && x->callbacks.kill != NULL) {
        const Mesos__V1__KillPolicy *policy = event->kill->kill_policy;
        double grace = -1;
        if (policy != NULL && policy->grace_period != NULL)
            grace = (double)policy->grace_period->nanoseconds / (double)NS_PER_S;
        x->callbacks.kill(x->ctx, x, event->kill->task_id->value, grace);
    }
    if (event->message != NULL && x->callbacks.message != NULL)
        x->callbacks.message(x->ctx, x, event->message->data.data, event->message->data.len);
    if (event->type == MESOS__V1__EXECUTOR__EVENT__TYPE__SHUTDOWN)
        shut_down(x, "the agent asks for it");
    look_whether_done(x);
}

static void on_disconnected(void *ctx)
{
    struct mesos_executor *x = CHECK_CAST(mesos_executor, MAGIC, ctx);
    env_timer_cancel(x->host.env, &x->patience);
}

static void on_ended(void *ctx, const struct error *why)
{
    struct mesos_executor *x = CHECK_CAST(mesos_executor, MAGIC, ctx);
    shut_down(x, why->text);
    // Don't wait for acknowledgements: the agent is gone.
    env_stop(x->host.env, x->status);
}

static void on_woken(void *ctx)
{
    struct mesos_executor *x = CHECK_CAST(mesos_executor, MAGIC, ctx);
    if (x->callbacks.woken != NULL)
        x->callbacks.woken(x->ctx, x);
}

// ---- life ----

int mesos_executor_new(const struct mesos_executor_callbacks *callbacks, void *ctx,
                       struct mesos_executor **ret_executor, struct mesos_error *err)
{
    static const struct executor_callbacks own = {
        .on_event = on_event, .on_disconnected = on_disconnected, .on_ended = on_ended};
    struct executor_environment environment;
    struct error why = {0};
    int r = executor_environment_read(environ, &environment, &why);
    if (r < 0)
        return host_fail(err, r, &why);
    struct mesos_executor *x = mem_zalloc(sizeof(*x));
    x->magic = MAGIC;
    x->ctx = ctx;
    host_copy(&x->callbacks, sizeof(x->callbacks), callbacks);
    x->stop.run = on_stop_due;
    list_init(&x->stop.link);
    x->patience.run = on_patience_over;
    r = host_open(&x->host, on_woken, x, &why);
    if (r < 0) {
        mem_free(x);
        return host_fail(err, r, &why);
    }
    x->executor = executor_new(x->host.env, &environment, CONTENT_PROTOBUF, &own, x);
    *ret_executor = x;
    return 0;
}

void mesos_executor_free(struct mesos_executor *x)
{
    if (x == NULL)
        return;
    CHECK(x->magic == MAGIC);
    executor_free(x->executor);
    env_hook_cancel(&x->stop);
    env_timer_cancel(x->host.env, &x->patience);
    host_close(&x->host);
    x->magic = 0;
    mem_free(x);
}

int mesos_executor_run(struct mesos_executor *x)
{
    CHECK(x->magic == MAGIC);
    return env_run(x->host.env);
}

void mesos_executor_stop(struct mesos_executor *x, int status)
{
    CHECK(x->magic == MAGIC);
    bool is_first = !x->is_stopping;
    x->is_stopping = true;
    x->status = status;
    if (is_first)
        await_agent(x);
    look_whether_done(x);
}

void mesos_executor_wake(struct mesos_executor *x)
{
    host_wake(&x->host);
}

// ---- updates and messages ----

static int make_status(const char *task_id, const char *state, const char *text, const char *more,
                       struct arena *arena, Mesos__V1__TaskStatus **ret_status, struct error *err)
{
    if (wire_enum_value(&mesos__v1__task_state__descriptor, state) < 0)
        return error_set(err, -EINVAL, "There is no task state '%s'", state);
    AUTO_BUF struct buf json = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &json);
    json_object_open(&w);
    host_put_value(&w, "task_id", task_id);
    json_key_string(&w, "state", state);
    if (text != NULL)
        json_key_string(&w, "message", text);
    int r = host_put_more(&w, more, "TaskStatus", err);
    if (r < 0)
        return r;
    json_object_close(&w);
    ProtobufCMessage *message;
    r = wire_json_decode(&mesos__v1__task_status__descriptor, arena, json.data, json.size, &message,
                         err);
    if (r < 0)
        return error_wrap(err, -EINVAL, "TaskStatus");
    *ret_status = (Mesos__V1__TaskStatus *)message;
    return 0;
}

int mesos_update(struct mesos_executor *x, const char *task_id, const char *state, const char *text,
                 const char *more, struct mesos_error *err)
{
    CHECK(x->magic == MAGIC);
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Mesos__V1__TaskStatus *status = NULL;
    struct error why = {0};
    int r = make_status(task_id, state, text, more, arena, &status, &why);
    if (r < 0)
        return host_fail(err, r, &why);
    executor_update(x->executor, status);
    return 0;
}

size_t mesos_executor_unacknowledged(const struct mesos_executor *x)
{
    return executor_unacknowledged(x->executor);
}

int mesos_executor_send(struct mesos_executor *x, const void *data, size_t size,
                        struct mesos_error *err)
{
    struct error why = {0};
    int r = executor_message(x->executor, data, size, &why);
    return r < 0 ? host_fail(err, r, &why) : 0;
}
