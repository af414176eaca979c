// SPDX-License-Identifier: Apache-2.0

#include "oci_task.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "check/command.h"
#include "container/oci/request.h"
#include "container/order_write.h"
#include "env/program.h"
#include "env/task_process.h"
#include "model/container.h"
#include "model/image_report.h"
#include "model/image_runtime.h"
#include "model/oci_rules.h"
#include "wire/wire.h"

// Both processes respond at once, unless they were stopped or the image's disk hangs.
enum { RESPONSE_TIMEOUT_MS = 1000 };
enum { CHECK_OUTPUT_SIZE_MAX = 4096 };

static struct oci_task *the_task; // the checks' context belongs to one_task.c

int oci_task_read(int *argc, char **argv, struct arena *arena, struct oci_task *oci,
                  struct error *err)
{
    struct oci_task own = {0};
    *oci = (struct oci_task){.first = -1, .spawner = -1};
    // NOLINTNEXTLINE(cert-err34-c): our own helper has written these numbers
    if (*argc < 2 ||
        sscanf(argv[*argc - 1], OCI_EXECUTOR_FORMAT, &own.pid, &own.first, &own.spawner) != 3)
        return 0;
    const char *text = getenv(IMAGE_RUNTIME_VARIABLE);
    if (own.pid <= 0 || text == NULL || fcntl(own.first, F_SETFD, FD_CLOEXEC) < 0 ||
        (own.spawner >= 0 && fcntl(own.spawner, F_SETFD, FD_CLOEXEC) < 0))
        return error_set(err, -EINVAL, "'%s' names no container", argv[*argc - 1]);
    ProtobufCMessage *runtime;
    int r = wire_json_decode(&meseta__image_runtime__descriptor, arena, text, strlen(text),
                             &runtime, err);
    if (r < 0)
        return r;
    own.runtime = (const void *)runtime;
    *oci = own;
    the_task = oci;
    --*argc;
    return oci_stop_signal(oci->runtime, &oci->stop_signal, err);
}

void oci_task_add_health_check(const struct oci_task *oci, Mesos__V1__TaskInfo *task,
                               struct arena *arena)
{
    if (image_check_is_wanted(task))
        task->health_check = oci_health_check(oci->runtime, arena);
}

// ---- requests ----

static int send_request(int socket_fd, const Mesos__V1__CommandInfo *command,
                        char *const *variables, int output_fd, struct error *err)
{
    AUTO_BUF struct buf order = BUF_INIT;
    AUTO_CLOSE int fd = -1;
    order_put_command(&order, command);
    for (char *const *at = variables; *at != NULL; at++)
        order_put_text(&order, ORDER_ENVIRONMENT, *at);
    int r = program_open_memory(order.data, order.size, &fd, err);
    if (r == 0 && oci_request_send(socket_fd, fd, output_fd) < 0)
        return error_errno(err, -errno, "Failed to start '%s' in the container", command->value);
    return r;
}

static bool await_response(int fd)
{
    int r;
    do
        r = poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, RESPONSE_TIMEOUT_MS);
    while (r < 0 && errno == EINTR);
    return r > 0;
}

// ---- the program ----

void oci_task_put_failure(struct oci_task *oci, struct buf *message)
{
    struct order_reply reply = {0};
    if (recv(oci->first, &reply, sizeof(reply) - 1, MSG_DONTWAIT) > 1)
        buf_printf(message, "%s%s%s%s", message->size > 0 ? ": " : "", reply.text,
                   reply.code != 0 ? ": " : "", reply.code != 0 ? strerror(reply.code) : "");
}

static bool has_command_check(const Mesos__V1__TaskInfo *task)
{
    return (task->check != NULL && task->check->command != NULL) ||
           (task->health_check != NULL && task->health_check->command != NULL);
}

int oci_task_start(struct oci_task *oci, const Mesos__V1__TaskInfo *task, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_BUF struct buf failure = BUF_INIT;
    const Mesos__V1__CommandInfo *command;
    // The first process has the task's variables from the agent, which does not know its role.
    Mesos__V1__CommandInfo no_variables = MESOS__V1__COMMAND_INFO__INIT;
    Mesos__V1__TaskInfo bare = *task;
    bare.command = &no_variables;
    char **role = command_task_environment((char *[]){NULL}, &bare, arena);
    int r = oci_complete_command(oci->runtime, task->command, arena, &command, err);
    if (r == 0)
        r = send_request(oci->first, command, role, -1, err);
    if (r < 0)
        return r;
    if (!has_command_check(task))
        oci_task_end_checks(oci);
    if (await_response(oci->first))
        oci_task_put_failure(oci, &failure);
    return failure.size > 0 ? error_set(err, -ENOEXEC, "%s", failure.data) : 0;
}

// ---- checks ----

static struct oci_probe *find_probe(const struct checker *checker)
{
    for (size_t i = 0; i < ARRAY_COUNT(the_task->probes); i++)
        if (the_task->probes[i].checker == checker)
            return &the_task->probes[i];
    return NULL;
}

static int start_probe(void *, struct checker *checker, const Mesos__V1__CommandInfo *command,
                       struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    int fd = the_task->spawner;
    int32_t pid = 0;
    while (recv(fd, &pid, sizeof(pid), MSG_DONTWAIT) > 0) // responses that came too late
        if (pid > 0)
            task_process_kill_session(pid);
    AUTO_CLOSE int output = -1;
    char **variables = command_environment((char *[]){NULL}, command, NULL, arena);
    int r = program_open_memory("", 0, &output, err);
    if (r == 0)
        r = send_request(fd, command, variables, output, err);
    if (r < 0)
        return r;
    if (!await_response(fd) || recv(fd, &pid, sizeof(pid), MSG_DONTWAIT) != sizeof(pid))
        pid = -ETIMEDOUT;
    if (pid < 0)
        return error_errno(err, pid, "Failed to start '%s' in the container", command->value);
    *find_probe(NULL) =
        (struct oci_probe){.checker = checker, .pid = pid, .output = TAKE_FD(output)};
    return 0;
}

// Frees the entry, and returns its checker. Only a failed check's output goes to the task's log.
static struct checker *end_probe(struct oci_probe *probe, bool has_failed)
{
    char text[CHECK_OUTPUT_SIZE_MAX];
    bool is_logged = has_failed && !checker_is_quiet(probe->checker);
    ssize_t size = is_logged ? pread(probe->output, text, sizeof(text), 0) : 0;
    if (size > 0)
        fprintf(stderr, "%.*s\n", (int)size - (text[size - 1] == '\n'), text);
    fd_close_at(&probe->output);
    return TAKE_PTR(probe->checker);
}

static void stop_probe(void *, struct checker *checker)
{
    struct oci_probe *probe = find_probe(checker);
    task_process_kill_session(probe->pid);
    kill(probe->pid, SIGKILL); // it may not have made its session yet
    end_probe(probe, false);
}

const struct check_command_ops oci_task_command_ops = {.start = start_probe, .stop = stop_probe};

size_t oci_task_reap_checks(struct oci_task *oci, pid_t ret_pids[TASK_CHECKS_PIDS_MAX])
{
    struct oci_probe *end = oci->probes + ARRAY_COUNT(oci->probes);
    size_t count = 0;
    int status;
    for (struct oci_probe *probe = oci->probes; probe < end; probe++)
        if (probe->checker != NULL && waitpid(probe->pid, &status, WNOHANG) == probe->pid)
            checker_command_ended(end_probe(probe, status != 0), 0, status, NULL);
    for (struct oci_probe *probe = oci->probes; probe < end; probe++)
        if (probe->checker != NULL)
            ret_pids[count++] = probe->pid;
    return count;
}

void oci_task_end_checks(struct oci_task *oci)
{
    fd_close_at(&oci->spawner);
    oci->spawner = -1;
}
