// SPDX-License-Identifier: Apache-2.0
//
// Reads from a final status how a task has ended. Its owner decides what follows from that.

#include <string.h>
#include <sys/wait.h>

#include "marathon/instances/outcome.h"
#include "marathon/instances/owner.h"
#include "model/causes.h"
#include "model/task_start.h"

// Returns whether the task may have run, although its agent has no record of it after a power cut
// or a cleanup. `unreachable_time` is when the agent returned.
static bool may_be_lost_in_reboot(const struct instance *i, const Mesos__V1__TaskStatus *status)
{
    enum code cause = status_cause(status);
    if (cause != CODE_UNKNOWN_AFTER_REBOOT && cause != CODE_UNKNOWN_AFTER_CLEANUP &&
        cause != CODE_REBOOTED)
        return false;
    if (status->unreachable_time == NULL)
        return true;
    return i->staged_at <= status->unreachable_time->nanoseconds / NS_PER_MS;
}

// Returns whether a drain killed the task before its executor got it. Only the cause tells that,
// since a drain or a shutdown replaces the reason of a kill.
static bool was_drained_undelivered(const struct instance *i, const Mesos__V1__TaskStatus *status)
{
    if (status->state != TASK(KILLED) || !status_has_reason(status, REASON(AGENT_DRAINING)))
        return false;
    if (!status->has_source || status->source != MESOS__V1__TASK_STATUS__SOURCE__SOURCE_AGENT)
        return false;
    if (i->started_at != 0 || i->state == INSTANCE_STARTING)
        return false;
    return status_cause(status) == CODE_UNDELIVERED;
}

bool status_tells_of_removal(const Mesos__V1__TaskStatus *status)
{
    return status->state == TASK(UNKNOWN) && status_cause(status) == CODE_AGENT_REMOVED;
}

static bool never_ran(const struct instance *i, const Mesos__V1__TaskStatus *status)
{
    if (may_be_lost_in_reboot(i, status))
        return false;
    if (status_tells_of_removal(status) || i->is_torn_down)
        return false;
    if (was_drained_undelivered(i, status))
        return true;
    // An agent that has forgotten a task calls it dropped, even if it has run.
    if (status->state == TASK(DROPPED))
        return i->started_at == 0 && i->state != INSTANCE_STARTING;
    if (status->state == TASK(KILLED)) // we killed it before it reported a start
        return i->is_killing && i->started_at == 0;
    if (i->state != INSTANCE_PROVISIONED)
        return false; // an agent has had it
    if (status_cause(status) == CODE_LATEST_STATE)
        return false; // the agent has it, and earlier updates are still to come
    if (status->state == TASK(GONE) || status->state == TASK(LOST)) // the master has no such task
        return status_has_reason(status, REASON(RECONCILIATION));
    // The master does not know the agent, so it cannot tell. An element does not take that risk.
    return status->state == TASK(UNKNOWN) && !i->app->owner->is_planned;
}

// Returns whether the launch failed. An executor's report does not count: the command may have run.
static bool was_not_started(const struct instance *i, const Mesos__V1__TaskStatus *status)
{
    if (status->state != TASK(FAILED) || i->started_at != 0 || i->state == INSTANCE_STARTING)
        return false;
    if (status->has_source && status->source == MESOS__V1__TASK_STATUS__SOURCE__SOURCE_EXECUTOR)
        return false;
    return status_has_reason(status, REASON(CONTAINER_LAUNCH_FAILED)) ||
           status_has_reason(status, REASON(EXECUTOR_REGISTRATION_TIMEOUT));
}

// An agent drops a task whose user it does not know, or whose limits it cannot enforce. These are
// Mesos' reasons for that. Other drops have causes that pass, such as a drain or a full disk.
static bool was_refused(const struct instance *i, const Mesos__V1__TaskStatus *status)
{
    if (status->state != TASK(DROPPED) || !never_ran(i, status))
        return false;
    return status_has_reason(status, REASON(EXECUTOR_TERMINATED)) ||
           status_has_reason(status, REASON(GC_ERROR));
}

static bool has_failed_launch(const struct instance *i, const Mesos__V1__TaskStatus *status)
{
    if (status->has_source && status->source == MESOS__V1__TASK_STATUS__SOURCE__SOURCE_EXECUTOR)
        return false;
    return status_has_reason(status, REASON(CONTAINER_LAUNCH_FAILED)) || was_refused(i, status);
}

static enum outcome_kind find_kind(const struct instance *i, const Mesos__V1__TaskStatus *status)
{
    if (status->state == TASK(FINISHED))
        return OUTCOME_FINISHED;
    if (status_has_reason(status, REASON(INVALID_OFFERS)))
        return OUTCOME_LATE;
    if (never_ran(i, status))
        return OUTCOME_NEVER_RAN;
    // An agent that restarts ends the tasks that it had not handed to their executors.
    if (i->state == INSTANCE_PROVISIONED && status_has_reason(status, REASON(AGENT_RESTARTED)))
        return OUTCOME_NOT_HANDED;
    if (was_not_started(i, status))
        return OUTCOME_NOT_STARTED;
    if (status_has_reason(status, REASON(MAX_COMPLETION_TIME_REACHED)))
        return OUTCOME_OUT_OF_TIME;
    if (status_has_reason(status, REASON(CONTAINER_LIMITATION_MEMORY)))
        return OUTCOME_OUT_OF_MEMORY;
    return status->state == TASK(KILLED) ? OUTCOME_KILLED : OUTCOME_FAILED;
}

static bool has_died_with_agent(const Mesos__V1__TaskStatus *status)
{
    enum code cause = status_cause(status);
    return cause == CODE_REBOOTED || cause == CODE_VANISHED;
}

static bool is_lost(const Mesos__V1__TaskStatus *status)
{
    if (status->state == TASK(KILLED))
        return status_has_reason(status, REASON(AGENT_DRAINING));
    if (status->state == TASK(FAILED))
        return has_died_with_agent(status);
    return status->state != TASK(FINISHED) && status->state != TASK(ERROR);
}

int64_t outcome_linger_ms(bool has_grace, int64_t grace_seconds)
{
    enum { MARGIN_MS = 3000 }; // an agent gives the executor two seconds more
    return (has_grace ? grace_seconds * 1000 : TASK_DEFAULT_GRACE_NS / NS_PER_MS) + MARGIN_MS;
}

// The master ends the tasks of an agent in the step that removes it. The agent ends them later.
static bool may_linger(const struct instance *i, const Mesos__V1__TaskStatus *status)
{
    const Marathon__App *app = i->app->current.definition;
    if (i->is_torn_down)
        return true;
    // We were away, so an agent that we hold for unreachable may have returned meanwhile.
    if (status_tells_of_removal(status))
        return true;
    if (status->state == TASK(GONE_BY_OPERATOR) &&
        status_has_reason(status, REASON(RECONCILIATION)))
        return true;
    if (i->state >= INSTANCE_UNREACHABLE || never_ran(i, status))
        return false;
    if (status->state == TASK(LOST))
        return status_has_reason(status, REASON(AGENT_REMOVED));
    if (status->state == TASK(GONE_BY_OPERATOR))
        return status_has_reason(status, REASON(AGENT_REMOVED_BY_OPERATOR));
    if (status->state != TASK(UNKNOWN))
        return false;
    return (i->marathon->now.mono - i->unknown_since) / NS_PER_MS <
           outcome_linger_ms(app->has_task_kill_grace_period_seconds,
                             app->task_kill_grace_period_seconds);
}

static void read_exit(const Mesos__V1__TaskStatus *status, struct outcome *outcome)
{
    int end = status_wait_status(status);
    if (end < 0)
        return;
    outcome->exit = WIFEXITED(end) ? EXIT_WITH_CODE : EXIT_BY_SIGNAL;
    outcome->number = (uint8_t)(WIFEXITED(end) ? WEXITSTATUS(end) : WTERMSIG(end));
    if (outcome->message_code == CODE_OTHER)
        outcome->message_code = CODE_EXITED;
    outcome->is_only_exit = outcome->number != 0 && strchr(outcome->message, ':') == NULL;
}

char *outcome_mark(const struct instance *i, enum start_mark which)
{
    uint64_t bits = (uint64_t)i->start_marks >> (which == MARK_OF_CHECK ? START_MARK_BITS : 0);
    return mem_printf("%07x " TASK_UNSTARTED_TEXT, (unsigned)(bits % (1U << START_MARK_BITS)));
}

static bool has_mark(const struct instance *i, const char *cause, enum start_mark which)
{
    AUTO_FREE char *mark = outcome_mark(i, which);
    return text_starts_with(cause, mark);
}

// Finds the mark that proves that the program never began. An exit code cannot prove that.
static void read_mark(const struct instance *i, struct outcome *outcome)
{
    const char *colon = strstr(outcome->message, ": ");
    if (i->start_marks == 0 || outcome->kind != OUTCOME_FAILED || colon == NULL)
        return;
    const char *cause = colon + 2;
    bool is_before_start = i->state < INSTANCE_STARTING && has_mark(i, cause, MARK_OF_CHECK);
    if (!is_before_start && !has_mark(i, cause, MARK_OF_COMMAND))
        return;
    outcome->kind = OUTCOME_NOT_STARTED;
    outcome->is_unstartable = true;
    outcome->message = strchr(cause, ' ') + 1;
    outcome->message_code = CODE_NOT_STARTED;
}

struct outcome outcome_of(const struct instance *i, const Mesos__V1__TaskStatus *status)
{
    struct outcome outcome = {
        .kind = find_kind(i, status),
        .is_lost = is_lost(status),
        .may_linger = may_linger(i, status),
        .is_unstartable = was_not_started(i, status) || was_refused(i, status),
        .message_code = has_failed_launch(i, status) ? CODE_LAUNCH_FAILED : CODE_OTHER,
        .has_memory_report = status_has_memory_report(status),
        .message = status->message != NULL ? status->message : "",
    };
    if (i->is_torn_down && outcome.is_lost) {
        outcome.message = "The service lost its framework, as by a teardown";
        outcome.message_code = CODE_FRAMEWORK_LOST;
    }
    read_exit(status, &outcome);
    read_mark(i, &outcome);
    return outcome;
}

char *outcome_tell_memory(double mem)
{
    return mem_printf("Memory limit exceeded: it asked for %.12g MB", mem);
}
