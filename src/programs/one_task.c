// SPDX-License-Identifier: Apache-2.0

#include "one_task.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "model/framework.h"
#include "model/task_message.h"
#include "model/task_start.h"
#include "model/task_state.h"
#include "model/validate.h"
#include "wire/wire.h"

#define FORCED_KILL_RESERVE_NS (1 * NS_PER_S)      // of the shutdown grace period
#define ACKNOWLEDGEMENT_TIMEOUT_NS (60 * NS_PER_S) // counts only while connected

enum { ONE_TASK_MAGIC = 0x4f6e6554 };

// ---- updates ----

static void report(struct one_task *t, const char *task_id, Mesos__V1__TaskStatus *status)
{
    Mesos__V1__TaskID id = MESOS__V1__TASK_ID__INIT;
    id.value = (char *)(uintptr_t)task_id; // copied, never written
    status->task_id = &id;
    if (t->checks != NULL && strcmp(task_id, t->task->task_id->value) == 0)
        task_checks_complete(t->checks, status);
    if (t->is_unhealthy && task_state_is_terminal(status->state)) {
        status->has_healthy = true;
        status->healthy = false;
    }
    executor_update_with_use(t->client, status, t->used);
    status->task_id = NULL;
}

void one_task_report(struct one_task *t, Mesos__V1__TaskStatus *status)
{
    report(t, t->task->task_id->value, status);
}

void one_task_report_state(struct one_task *t, Mesos__V1__TaskState state)
{
    Mesos__V1__TaskStatus status = MESOS__V1__TASK_STATUS__INIT;
    status.state = state;
    one_task_report(t, &status);
}

static void run_acknowledgement(struct timer *timer, struct instant)
{
    struct one_task *t = CONTAINER_OF(timer, struct one_task, acknowledgement_timer);
    log_error("Did not receive ACK for the terminal status update from the agent");
    env_stop(t->env, EXIT_FAILURE);
}

// No timeout while the agent is away: it may come back, and then gets the update.
static void await_acknowledgement(struct one_task *t)
{
    if (t->phase == TASK_REPORTED && executor_is_subscribed(t->client))
        env_timeout_set(t->env, &t->acknowledgement_timer, ACKNOWLEDGEMENT_TIMEOUT_NS);
}

void one_task_report_end(struct one_task *t, Mesos__V1__TaskState state, const char *message,
                         Mesos__V1__TaskStatus__Reason reason)
{
    t->phase = TASK_REPORTED;
    task_checks_stop(t->checks);
    if (t->is_agent_gone) {
        env_stop(t->env, EXIT_FAILURE);
        return;
    }
    Mesos__V1__TaskStatus status = MESOS__V1__TASK_STATUS__INIT;
    status.state = state;
    status.message = (char *)(uintptr_t)message;
    status.has_reason = reason != 0;
    status.reason = reason;
    status.has_meseta_wait_status = t->has_wait_status;
    status.meseta_wait_status = (uint32_t)t->wait_status;
    one_task_report(t, &status);
    await_acknowledgement(t);
}

// ---- killing ----

int64_t one_task_grace_ns(const struct one_task *t, const Mesos__V1__KillPolicy *override)
{
    int64_t grace_ns = t->kill_grace_ns;
    if (override != NULL && override->grace_period != NULL)
        grace_ns = override->grace_period->nanoseconds;
    else if (t->task->kill_policy != NULL && t->task->kill_policy->grace_period != NULL)
        grace_ns = t->task->kill_policy->grace_period->nanoseconds;
    return grace_ns > 0 ? grace_ns : 0;
}

// `override` (or NULL) wins over the task's own policy.
static void kill_by_policy(struct one_task *t, const Mesos__V1__KillPolicy *override)
{
    env_timer_cancel(t->env, &t->completion_timer);
    int64_t grace_ns = one_task_grace_ns(t, override);
    AUTO_BUF struct buf text = BUF_INIT;
    text_put_duration(&text, grace_ns);
    log_info("Received kill for task %s with grace period of %s", t->task->task_id->value,
             text.data);
    t->ops->kill(t, grace_ns);
}

static void on_unhealthy(void *ctx)
{
    struct one_task *t = CHECK_CAST(one_task, ONE_TASK_MAGIC, ctx);
    t->is_unhealthy = true;
    kill_by_policy(t, NULL);
}

// ---- the time limit ----

#define LOOK_NS (2 * NS_PER_S) // between two looks for a pause

static void set_completion_timer(struct one_task *t)
{
    int64_t now = env_now(t->env).mono, left_ns = t->limit_ns - (now - t->started_at);
    if (t->limit_ns <= 0 || t->started_at == 0) {
        env_timer_cancel(t->env, &t->completion_timer);
        return;
    }
    if (left_ns > LOOK_NS && task_has_lease(t->task->command))
        left_ns = LOOK_NS;
    env_timer_set(t->env, &t->completion_timer, left_ns > 0 ? left_ns : 0);
}

static void run_completion(struct timer *timer, struct instant now)
{
    struct one_task *t = CONTAINER_OF(timer, struct one_task, completion_timer);
    // A pause (model/lease.h) does not count. It freezes this process too, so the timer is late.
    if (now.mono - timer->deadline > LOOK_NS && task_has_lease(t->task->command))
        t->started_at += now.mono - timer->deadline;
    if (now.mono - t->started_at < t->limit_ns) {
        set_completion_timer(t);
        return;
    }
    AUTO_BUF struct buf text = BUF_INIT;
    text_put_duration(&text, t->limit_ns);
    log_info("Killing task %s which exceeded its maximum completion time of %s",
             t->task->task_id->value, text.data);
    t->is_out_of_time = true;
    task_checks_stop(t->checks);
    t->ops->end_at_once(t);
}

void one_task_note_start(struct one_task *t)
{
    t->started_at = env_now(t->env).mono;
    set_completion_timer(t);
}

void one_task_adopt(struct one_task *t, Mesos__V1__TaskInfo *task, int64_t began)
{
    t->task = task;
    t->phase = TASK_RUNS;
    t->started_at = began;
    if (task->max_completion_time != NULL)
        t->limit_ns = task->max_completion_time->nanoseconds;
    set_completion_timer(t);
}

// The executor may have more rights than the task, so it writes only to a file that it has made.
static void tell_task_of_limit(int64_t seconds)
{
    const char *sandbox = getenv("MESOS_SANDBOX");
    AUTO_FREE char *path = mem_printf("%s/" TASK_LIMIT_FILE, sandbox != NULL ? sandbox : ".");
    (void)unlink(path);
    AUTO_CLOSE int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    if (fd < 0 || dprintf(fd, "%lld\n", (long long)seconds) < 0)
        log_warning("Cannot write %s: %s", path, strerror(errno));
}

// Returns whether the message is about the limit.
static bool take_limit(struct one_task *t, const ProtobufCBinaryData *data)
{
    int64_t seconds;
    bool is_new = task_message_read(data->data, data->len, TASK_MESSAGE_LIMIT, &seconds, 1);
    if (!is_new && !task_message_read(data->data, data->len, TASK_MESSAGE_LIMIT, NULL, 0))
        return false;
    if (t->phase == TASK_NONE)
        return true;
    if (t->phase > TASK_RUNS || t->is_killed || t->is_out_of_time) {
        (void)executor_message(t->client, TASK_MESSAGE_ENDING, strlen(TASK_MESSAGE_ENDING), NULL);
        return true;
    }
    if (is_new && time_from_s(seconds) != t->limit_ns) {
        log_info("The time limit is now %lld s (0: none)", (long long)seconds);
        t->limit_ns = time_from_s(seconds);
        set_completion_timer(t);
        tell_task_of_limit(seconds);
    }
    AUTO_FREE char *answer =
        mem_printf(TASK_MESSAGE_LIMIT " %lld", (long long)(t->limit_ns / NS_PER_S));
    (void)executor_message(t->client, answer, strlen(answer), NULL); // the framework asks again
    return true;
}

// ---- checks ----

static void on_check_update(void *ctx, const Mesos__V1__TaskStatus *status)
{
    struct one_task *t = CHECK_CAST(one_task, ONE_TASK_MAGIC, ctx);
    executor_update(t->client, status);
}

void one_task_add_checks(struct one_task *t, const char *launcher_dir,
                         const struct check_command_ops *command_ops)
{
    const struct task_checks_callbacks callbacks = {
        .on_update = on_check_update,
        .on_unhealthy = on_unhealthy,
        .command_ops = command_ops,
    };
    t->checks = task_checks_new(t->env, t->task, launcher_dir, &callbacks, t);
}

// ---- events ----

// The master has validated the task, but it may be a version with other rules.
static int check_task(struct one_task *t, struct error *err)
{
    const Mesos__V1__TaskInfo *task = t->task;
    int r = t->ops->check(t, err);
    if (r == 0 && task->check != NULL)
        r = validate_check(task->check, err);
    if (r == 0 && task->health_check != NULL)
        r = validate_health_check(task->health_check, err);
    return r;
}

static void launch(struct one_task *t, const Mesos__V1__TaskInfo *task)
{
    if (t->phase != TASK_NONE) {
        AUTO_FREE char *message =
            mem_printf("Attempted to run multiple tasks using a \"%s\" executor", t->ops->name);
        Mesos__V1__TaskStatus status = MESOS__V1__TASK_STATUS__INIT;
        status.state = MESOS__V1__TASK_STATE__TASK_FAILED;
        status.message = message;
        report(t, task->task_id->value, &status);
        return;
    }
    t->task = WIRE_COPY(t->arena, Mesos__V1__TaskInfo, task);
    if (task->max_completion_time != NULL)
        t->limit_ns = task->max_completion_time->nanoseconds;
    struct error err = {0};
    if (check_task(t, &err) == 0) {
        t->ops->launch(t);
        return;
    }
    AUTO_FREE char *message =
        mem_printf("The %s executor cannot run this task: %s", t->ops->name, err.text);
    log_error("%s", message);
    one_task_report_end(t, MESOS__V1__TASK_STATE__TASK_ERROR, message,
                        MESOS__V1__TASK_STATUS__REASON__REASON_TASK_INVALID);
}

static void on_kill(struct one_task *t, const Mesos__V1__Executor__Event__Kill *kill)
{
    if (t->phase == TASK_NONE) {
        log_error("Terminating because kill task message has been received before the task has "
                  "been launched");
        env_stop(t->env, EXIT_FAILURE);
    } else if (strcmp(kill->task_id->value, t->task->task_id->value) != 0) {
        log_warning("Ignoring kill for task %s: it is not the one that runs here",
                    kill->task_id->value);
    } else {
        kill_by_policy(t, kill->kill_policy);
    }
}

// Keeps a part of the grace period for the forced kill. Otherwise the agent would destroy the
// container before TASK_KILLED is sent.
static void shut_down(struct one_task *t)
{
    log_info("Shutting down");
    int64_t grace_ns = t->environment.shutdown_grace_period_ns;
    grace_ns =
        grace_ns > 2 * FORCED_KILL_RESERVE_NS ? grace_ns - FORCED_KILL_RESERVE_NS : grace_ns / 2;
    if (t->phase == TASK_NONE || (t->phase == TASK_REPORTED && t->is_agent_gone))
        env_stop(t->env, t->is_agent_gone ? EXIT_FAILURE : EXIT_SUCCESS);
    else
        t->ops->kill(t, grace_ns);
}

static void on_event(void *ctx, const Mesos__V1__Executor__Event *event)
{
    struct one_task *t = CHECK_CAST(one_task, ONE_TASK_MAGIC, ctx);
    const char *name =
        wire_enum_name(&mesos__v1__executor__event__type__descriptor, (int)event->type);
    log_info("Received %s event", name != NULL ? name : "an unknown");
    switch (event->type) {
    case MESOS__V1__EXECUTOR__EVENT__TYPE__SUBSCRIBED:
        t->is_admitted = true;
        if (event->subscribed != NULL) {
            log_info("Subscribed executor on %s", event->subscribed->agent_info->hostname);
            t->capabilities = framework_capabilities(event->subscribed->framework_info);
        }
        await_acknowledgement(t);
        break;
    case MESOS__V1__EXECUTOR__EVENT__TYPE__LAUNCH:
        if (event->launch != NULL)
            launch(t, event->launch->task);
        break;
    case MESOS__V1__EXECUTOR__EVENT__TYPE__LAUNCH_GROUP:
        log_error("LAUNCH_GROUP event is not supported");
        shut_down(t);
        break;
    case MESOS__V1__EXECUTOR__EVENT__TYPE__KILL:
        if (event->kill != NULL)
            on_kill(t, event->kill);
        break;
    case MESOS__V1__EXECUTOR__EVENT__TYPE__ACKNOWLEDGED:
        if (t->phase == TASK_REPORTED && executor_unacknowledged(t->client) == 0)
            env_stop(t->env, EXIT_SUCCESS);
        break;
    case MESOS__V1__EXECUTOR__EVENT__TYPE__SHUTDOWN:
        // An agent that sends this in place of SUBSCRIBED takes no more updates.
        t->is_agent_gone |= !t->is_admitted && t->phase != TASK_NONE;
        shut_down(t);
        break;
    case MESOS__V1__EXECUTOR__EVENT__TYPE__ERROR:
        log_error("Error: %s", event->error != NULL ? event->error->message : "");
        break;
    case MESOS__V1__EXECUTOR__EVENT__TYPE__MESSAGE:
        if (event->message == NULL || take_limit(t, &event->message->data))
            break;
        if (t->ops->take_message != NULL)
            t->ops->take_message(t, &event->message->data);
        break;
    default: // HEARTBEAT needs no action; other types are from newer agents
        break;
    }
}

static void on_disconnected(void *ctx)
{
    struct one_task *t = CHECK_CAST(one_task, ONE_TASK_MAGIC, ctx);
    t->is_admitted = false;
    env_timer_cancel(t->env, &t->acknowledgement_timer);
}

static void on_ended(void *ctx, const struct error *why)
{
    struct one_task *t = CHECK_CAST(one_task, ONE_TASK_MAGIC, ctx);
    log_info("Disconnected from agent: %s; Shutting down", why->text);
    t->is_agent_gone = true;
    shut_down(t);
}

// ---- set-up and clean-up ----

void one_task_begin(struct one_task *t, const struct one_task_ops *ops)
{
    static const struct executor_callbacks callbacks = {
        .on_event = on_event, .on_disconnected = on_disconnected, .on_ended = on_ended};
    t->magic = ONE_TASK_MAGIC;
    t->ops = ops;
    t->completion_timer.run = run_completion;
    t->acknowledgement_timer.run = run_acknowledgement;
    t->client = executor_new(t->env, &t->environment, CONTENT_PROTOBUF, &callbacks, t);
}

void one_task_end(struct one_task *t)
{
    t->checks = task_checks_free(t->checks);
    t->client = executor_free(t->client);
}

void one_task_put_cause(struct buf *message)
{
    enum { CAUSE_SIZE_MAX = 500 };
    char text[CAUSE_SIZE_MAX];
    struct stat file;
    const char *sandbox = getenv("MESOS_SANDBOX");
    AUTO_FREE char *path = mem_printf("%s/" TASK_FAILURE_FILE, sandbox != NULL ? sandbox : ".");
    AUTO_CLOSE int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    // The executor may have more rights than the task, so the file must be no link to another.
    bool is_own = fd >= 0 && fstat(fd, &file) == 0 && S_ISREG(file.st_mode) && file.st_nlink == 1;
    ssize_t size = is_own ? read(fd, text, sizeof(text)) : readlink(path, text, sizeof(text));
    for (ssize_t i = 0; i < size && text[i] != '\n'; i++)
        buf_printf(message, "%s%c", i == 0 ? ": " : "",
                   text[i] >= ' ' && text[i] <= '~' ? text[i] : '?');
}
