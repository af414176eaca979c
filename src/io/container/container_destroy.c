// SPDX-License-Identifier: Apache-2.0
//
// Destroying a container: recording why it ends, and repeating the take-down until nothing is left.

#include <fcntl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "container/container_io.h"
#include "container/isolators/isolator.h"
#include "container/lease.h"
#include "container/output_pipe.h"

// The take-down is repeated after 0.5 ms, then with a growing delay.
static const int64_t STEP_DELAY_FIRST_NS = 500 * NS_PER_US;
static const int64_t STEP_DELAY_MAX_NS = 50 * NS_PER_MS;
static const int64_t STEP_DELAY_OVERDUE_NS = NS_PER_S;
// A kill waits so long for the supervisor to save the output. A task may never stop writing.
static const int64_t OUTPUT_WAIT_NS = 250 * NS_PER_MS;

enum { REPLY_READS_MAX = 3 }; // news of an early task, a failure, and the end

static void on_step(struct timer *timer, struct instant now);

void container_fail(struct container *container, const char *format, ...)
{
    if (!container->end.has_reason) {
        AUTO_BUF struct buf text = BUF_INIT;
        va_list args;
        va_start(args, format);
        buf_vprintf(&text, format, args);
        va_end(args);
        container->end.has_reason = true;
        container->end.reason = MESOS__V1__TASK_STATUS__REASON__REASON_CONTAINER_LAUNCH_FAILED;
        container->end.message =
            arena_printf(container->spec->arena, "Failed to launch container: %s", text.data);
    }
    container_begin_destroy(container);
}

// Kills a helper that has not exec'ed yet, because it may not be in its cgroups. Without cgroups it
// must live on: the container's processes are found through it.
static void end_helper(const struct container *container)
{
    if (container->state == CONTAINER_STARTING && container->child != NULL &&
        container->session == NULL) {
        (void)kill(container->pid, SIGKILL);
    }
}

void container_exceed(struct container *container, Mesos__V1__TaskStatus__Reason reason,
                      const char *amount, const char *text)
{
    if (container->end.has_reason)
        return;
    (void)resources_parse(amount, "*", &container->end.limited, NULL);
    container->end.has_reason = true;
    container->end.reason = reason;
    container->end.message = arena_strdup(container->spec->arena, text);
}

// Cancels everything that the container's start is waiting for.
static void stop_waiting(struct container *container)
{
    if (container->fetch != NULL)
        fetch_cancel(TAKE_PTR(container->fetch));
    list_remove(&container->queue_link);
    lookup_cancel(&container->lookup);
    container_forget_volumes(container);
    container->resolver = program_cancel(container->resolver);
    image_wait_cancel(&container->image_wait);
    env_timer_cancel(container->owner->env, &container->pull_timer);
    env_timer_cancel(container->owner->env, &container->oom_timer);
    container->pulling = NULL;
    container_close_files(container);
}

void container_begin_destroy(struct container *container)
{
    if (container->state == CONTAINER_DESTROYING)
        return;
    end_helper(container);
    // An executor that ends by itself has reported its task already.
    if (container->state == CONTAINER_RUNNING && !container->spec->is_session &&
        (container_is_nested(container) || container->end.has_reason))
        container->end.used = container_use(container);
    if (container->may_begin_task || container->end.has_reason)
        container->end.used.cgroup_mem_mb =
            containerizer_peak_mem_mb(container->owner, container->id);
    container->state = CONTAINER_DESTROYING;
    stop_waiting(container);
    container->destroy_since = env_now(container->owner->env).mono;
    container->step_delay_ns = STEP_DELAY_FIRST_NS;
    container->step_timer.run = on_step;
    env_timer_set(container->owner->env, &container->step_timer, 0);
}

// ---- exit ----

void container_on_exit(void *ctx, pid_t pid, int status)
{
    struct container *container = CHECK_CAST(container, CONTAINER_MAGIC, ctx);
    (void)pid;
    container->child = NULL;
    container->end.has_status = true;
    container->end.status = status;
    if (container->session != NULL) {
        session_leader_gone(container->session);
        container_read_end(container);
    }
    // This ends in an error text or in on_launched, unless another process holds the other end.
    for (int i = 0; i < REPLY_READS_MAX; i++)
        if (container->reply.fd >= 0 && container->state == CONTAINER_STARTING)
            container->reply.run(container);
    if (container->state == CONTAINER_DESTROYING) {
        env_timer_set(container->owner->env, &container->step_timer, 0);
        return;
    }
    container_begin_destroy(container);
}

// ---- the take-down ----

static bool is_busy(pid_t pid)
{
    char path[64], text[256] = "";
    snprintf(path, sizeof(path), "/proc/%d/status", (int)pid);
    AUTO_CLOSE int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || read(fd, text, sizeof(text) - 1) <= 0)
        return false;
    return strstr(text, "\nState:\tS") == NULL && strstr(text, "\nState:\tZ") == NULL;
}

// The take-down also kills the supervisor, and the last lines often say why a task has to end.
// The supervisor sleeps only while its pipes are empty. The agent must never hold such a pipe,
// because even closing it can block (output_pipe.h).
static bool waits_for_output(const struct container *container, struct instant now)
{
    bool is_alive = container->child != NULL || container->supervisor.fd >= 0;
    if (!is_alive || !container->is_supervised || container->is_inherited ||
        now.mono - container->destroy_since > OUTPUT_WAIT_NS)
        return false;
    for (int i = 0; i < OUTPUT_PIPE_COUNT; i++) {
        char path[64], kind[sizeof("pipe:")] = "";
        snprintf(path, sizeof(path), "/proc/%d/fd/%d", (int)container->pid, OUTPUT_PIPE_FD + i);
        if (readlink(path, kind, sizeof(kind) - 1) > 0 && strcmp(kind, "pipe:") == 0)
            return is_busy(container->pid);
    }
    return false;
}

// Returns 0 if nothing is left but the unreaped first process, 1 to be called again later,
// CGROUP_MORE to be called again at once, or an error. Without `has_loop` it may block.
static int take_down(struct container *container, bool has_loop, struct error *err)
{
    int code = 0;
    if (container->cgroup != NULL)
        code = cgroup_take_down(container->cgroup, err);
    else if (container->session != NULL && !container->is_swept)
        code = has_loop ? session_take_down_step(container->session, container->owner->env, err)
                        : session_take_down(container->session, err);
    if (code == 0) {
        container_unwatch(container, &container->oom);
        container->cgroup = cgroup_free(container->cgroup);
        container->session = session_free(container->session);
    }
    return code;
}

static void container_finish(struct container *container)
{
    struct containerizer *owner = container->owner;
    CHECK(map_remove(&owner->containers, container->id) == container);
    // After a failed launch the exit status is the helper's, not the container's.
    if (container->end.has_reason &&
        container->end.reason == MESOS__V1__TASK_STATUS__REASON__REASON_CONTAINER_LAUNCH_FAILED) {
        container->end.has_status = false;
    }
    container_read_early_task(container);
    if (container->lease_end != 0)
        lease_remove_file(owner, container->id);
    if (container->io != NULL)
        container_io_end(container->io);
    if (owner->images != NULL && !container->lacks_images)
        images_leave(owner->images, container->id);
    container_note_end(container);
    struct container *parent = container->parent;
    if (parent != NULL && parent->state == CONTAINER_DESTROYING)
        env_timer_set(owner->env, &parent->step_timer, 0);
    containerizer_forget_ended(owner, &container->ended, true);
    if (container->is_supervised && !container->spec->outlives_agent)
        containerizer_forget(owner, container->id); // nobody will ask
    if (!container->is_orphan)
        owner->callbacks.on_terminated(owner->ctx, container->id, &container->end);
    container_free(container);
}

static void report_overdue(struct container *container, int code, const struct error *err)
{
    if (container->is_overdue)
        return;
    container->is_overdue = true;
    container->owner->destroy_errors++;
    log_error("Failed to destroy container %s in time, and keep trying: %s", container->id,
              code < 0 ? err->text : "something of it is still at work");
}

static void on_step(struct timer *timer, struct instant now)
{
    struct container *container = CONTAINER_OF(timer, struct container, step_timer);
    CHECK(container->magic == CONTAINER_MAGIC && container->state == CONTAINER_DESTROYING);
    struct error err = {0};
    LIST_FOREACH (&container->children, struct container, sibling, child)
        container_begin_destroy(child);
    int code = ISOLATE(container, clean, &err);
    if (code == 0 && (!list_is_empty(&container->children) || waits_for_output(container, now)))
        code = 1;
    if (code == 0)
        code = take_down(container, true, &err);
    if (code == 0 && container->child != NULL)
        (void)kill(container->pid, SIGKILL);
    else if (code == 0)
        code = ISOLATE(container, release, &err);
    if (code == 0 && container->is_inherited)
        code = container_release_inherited(container);
    if (code == 0 && container->child == NULL &&
        (container->io == NULL || container_io_is_saved(container->io))) {
        container_finish(container);
        return;
    }
    if (now.mono - container->destroy_since >
        container->owner->options.cgroups_destroy_timeout_ns) {
        report_overdue(container, code, &err);
        container->step_delay_ns = STEP_DELAY_OVERDUE_NS;
    }
    if (code == CGROUP_MORE) {
        env_timer_set(container->owner->env, &container->step_timer, 0);
        return;
    }
    env_timer_set(container->owner->env, &container->step_timer, container->step_delay_ns);
    if (container->step_delay_ns < STEP_DELAY_MAX_NS)
        container->step_delay_ns *= 2;
}

bool container_take_down_now(struct container *container)
{
    end_helper(container);
    if (ISOLATE(container, clean, NULL) != 0 || take_down(container, false, NULL) != 0)
        return false;
    if (container->child != NULL)
        (void)kill(container->pid, SIGKILL);
    return ISOLATE(container, release, NULL) == 0;
}

struct container *container_free(struct container *container)
{
    if (container == NULL)
        return NULL;
    env_timer_cancel(container->owner->env, &container->step_timer);
    stop_waiting(container);
    if (container->child != NULL)
        env_child_detach(container->child);
    ISOLATE_ALL(container, forget);
    container_release_images(container);
    list_remove(&container->sibling);
    LIST_FOREACH (&container->children, struct container, sibling, child) {
        list_remove(&child->sibling);
        child->parent = NULL;
    }
    containerizer_forget_ended(container->owner, &container->ended, false);
    container_unwatch(container, &container->reply);
    container_unwatch(container, &container->oom);
    container_unwatch(container, &container->supervisor);
    container->io = container_io_free(container->io);
    container->network = container_network_free(container->network);
    mem_free(container->foreign_ports);
    cgroup_free(container->cgroup);
    session_free(container->session);
    user_free(container->user);
    resources_free(container->end.limited);
    arena_free(container->volume_arena);
    container_spec_free(container->spec);
    container->magic = 0;
    mem_free(container);
    return NULL;
}
