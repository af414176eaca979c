// SPDX-License-Identifier: Apache-2.0
//
// Private to this folder: a pod and its tasks.
//
//              LAUNCH sent        answered, all of the group       WAIT answered
//   (arrives) ------------> LAUNCHING ------------> WAITED_FOR -------------------> freed
//
// A task may be being killed in any of these states. That changes only its final TaskState.

#pragma once

#include "base/arena.h"
#include "base/buf.h"
#include "base/list.h"
#include "base/map.h"
#include "base/prng.h"
#include "check/task_checks.h"
#include "executor/agent_call.h"
#include "executor/pod.h"
#include "model/task_start.h"

#define POD_RETRY_NS (1 * NS_PER_S) // after a call without an answer

enum { POD_MAGIC = 0x504f4421, POD_TASK_MAGIC = 0x504f4454 };

struct pod_group {
    struct list tasks; // struct pod_task, by `member`; those that have not ended
    size_t unanswered; // LAUNCHes that wait for an answer
    bool is_killed;    // one task failed or was killed, so the rest is killed
};

struct pod_task {
    uint32_t magic;
    struct list member; // of the group
    struct pod *pod;
    struct pod_group *group;
    struct arena *arena; // owns what follows
    Mesos__V1__TaskInfo *info;
    const char *id;
    char *container_name; // of the nested container
    bool is_launched;     // the agent has started its container
    const char *launch_error;
    bool is_killing;
    int64_t kill_start;  // monotonic, with `is_killing`
    bool is_out_of_time; // by max_completion_time
    struct agent_call *launch, *wait, *kill;
    struct task_checks *checks; // NULL: it has none
    struct list probes;         // of command checks (pod_check.c)
    int kill_signal;            // of the last KILL
    struct timer launch_timer;  // retries LAUNCH
    struct timer wait_timer;
    struct timer term_timer;       // repeats a SIGTERM that the agent did not take
    struct timer kill_timer;       // sends SIGKILL, and repeats it
    struct timer completion_timer; // max_completion_time
};

struct pod {
    uint32_t magic;
    struct env *env;
    struct executor_environment environment;
    const char *launcher_dir;
    struct executor *client;
    struct arena *arena;
    char *container_id;    // of the executor; NULL before it subscribed
    unsigned capabilities; // of the framework
    struct prng prng;      // for names of containers
    struct map tasks;      // id -> struct pod_task
    bool is_shutting_down;
    bool is_unhealthy;      // a health check had a task killed
    struct timer end_timer; // limits the wait for the last acknowledgements
};

// ---- pod.c ----
struct pod_report {
    Mesos__V1__TaskState state;
    const char *message; // or NULL
    bool has_reason;
    Mesos__V1__TaskStatus__Reason reason;
    const Mesos__V1__TaskResourceLimitation *limitation; // or NULL
    bool has_wait_status;
    int wait_status; // of its command, as waitpid gives it
};
void pod_report(struct pod_task *task, const struct pod_report *report);
// The task's nested container, in `arena`.
Mesos__V1__ContainerID *pod_container_id(const struct pod_task *task, struct arena *arena);
// A new operator API call of that type, in `arena`. The caller adds the body.
Mesos__V1__Agent__Call *pod_make_call(struct arena *arena, Mesos__V1__Agent__Call__Type type);
// A complete WAIT_CONTAINER call.
Mesos__V1__Agent__Call *pod_make_wait(struct arena *arena, Mesos__V1__ContainerID *container_id);
// Frees a task whose terminal update was sent. After the last task the executor exits.
void pod_task_done(struct pod_task *task);
// Call when no task is left. Stops the loop once all updates are acknowledged, or after a timeout.
void pod_finish(struct pod *pod);

// The grace period in nanoseconds: from `policy`, else from the task's kill policy, else the
// default.
int64_t pod_grace_of(const struct pod_task *task,
                     const Mesos__V1__KillPolicy *policy /* or NULL */);

// ---- pod_check.c ----
void pod_check_new(struct pod_task *task); // task_checks_start starts the checks
// Gives an OCI task its image's health check, unless it has its own. `sandbox` is the task's.
void pod_check_take_of_image(struct pod_task *task, const char *sandbox);
void pod_check_free(struct pod_task *task);

// ---- pod_launch.c ----
void pod_launch_group(struct pod *pod, const Mesos__V1__TaskGroupInfo *info);

// ---- pod_end.c ----
// What is known when a container has ended.
struct pod_end {
    bool is_killing;
    bool is_out_of_time;      // by max_completion_time
    const char *launch_error; // or NULL
    // The agent's response to WAIT; NULL if the agent does not know the container.
    const Mesos__V1__Agent__Response__WaitContainer *container;
};
// Fills in the task's terminal report. Its message, if any, points into `text`, an empty buffer of
// the caller.
void pod_judge(const struct pod_end *end, struct buf *text, struct pod_report *ret);

// ---- pod_wait.c ----
void pod_wait(struct pod_task *task);

// ---- pod_kill.c ----
// Once the task has ended, the rest of its group is killed too. A second kill can only shorten the
// grace period.
void pod_kill(struct pod_task *task, int64_t grace_ns);
void pod_kill_group(struct pod_group *group);
void pod_kill_again(struct pod_task *task); // repeats a SIGTERM that came before the launch
void pod_arm_completion(struct pod_task *task);
