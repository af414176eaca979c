// SPDX-License-Identifier: Apache-2.0
//
// Says what becomes of each task of an Apache Mesos agent. Mesos' command executor exits a second
// after its command, also if no agent has heard of that. Then only its last line in the sandbox's
// stderr has the exit status, and this file makes the missing update from it.

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "agentd/takeover/handover.h"
#include "base/fd.h"
#include "base/text.h"
#include "base/uuid.h"
#include "container/run_file.h"
#include "env/env.h"
#include "model/sentences.h"
#include "model/task_state.h"
#include "wire/wire.h"

enum { TAIL_SIZE = 4096, MESSAGE_SIZE_MAX = 100 };

const char *mesos_tasks_find_end(const char *log, struct arena *arena)
{
    static const char *const starts[] = {"] Command exited with ", "] Command terminated with ",
                                         "] Container exited with ",
                                         "] Container terminated with "};
    const char *last = NULL;
    for (size_t i = 0; i < ARRAY_COUNT(starts); i++)
        for (const char *at = log; (at = strstr(at, starts[i])) != NULL; at++)
            last = last == NULL || at > last ? at : last;
    if (last == NULL)
        return NULL;
    last += strlen("] ");
    size_t size = 0;
    while (size < MESSAGE_SIZE_MAX && last[size] >= ' ' && last[size] <= '~' &&
           !text_starts_with(last + size, " (pid: "))
        size++;
    return arena_strndup(arena, last, size);
}

// Reads the end of the task's stderr. The task owns that file, so it may be a link or a pipe.
static const char *read_end(struct handover *h, const struct mesos_container *container)
{
    char tail[TAIL_SIZE + 1] = "";
    struct stat file;
    AUTO_CLOSE int fd = open(HANDOVER_PATH(h, container->executor->directory, "stderr"),
                             O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &file) < 0 || !S_ISREG(file.st_mode))
        return NULL;
    ssize_t size =
        pread(fd, tail, TAIL_SIZE, file.st_size > TAIL_SIZE ? file.st_size - TAIL_SIZE : 0);
    for (ssize_t i = 0; i < size; i++)
        tail[i] = tail[i] == '\0' ? '\n' : tail[i];
    return mesos_tasks_find_end(tail, h->arena);
}

// Returns how the command has ended, or NULL if it runs or has ended with its executor.
static const char *find_end(struct handover *h, const struct mesos_container *container,
                            const struct run_file *file)
{
    pid_t child;
    if (!container->executor->is_generated || !file->is_foreign)
        return NULL;
    if (file->is_alive) // it may be in its last second
        return process_list_children(file->inner, &child, 1) == 0 ? read_end(h, container) : NULL;
    if (container->folder == NULL) // Docker's executor, of which Mesos keeps no status
        return read_end(h, container);
    if (strcmp(handover_read_text(h, HANDOVER_PATH(h, container->folder, "status")), "0") != 0)
        return NULL;
    const char *end = read_end(h, container);
    return end != NULL ? end : "Command ended while there was no agent, with an unknown status";
}

static void keep_end(struct handover *h, const struct mesos_container *container,
                     struct mesos_task *task, const char *message)
{
    struct prng prng;
    prng_seed(&prng, env_random_u64());
    struct uuid uuid = uuid_random(&prng);
    Mesos__V1__TaskStatus status = MESOS__V1__TASK_STATUS__INIT;
    if (task->state == MESOS__V1__TASK_STATE__TASK_KILLING)
        task->state = MESOS__V1__TASK_STATE__TASK_KILLED;
    else if (sentence_wait_status(message) == 0)
        task->state = MESOS__V1__TASK_STATE__TASK_FINISHED;
    else
        task->state = MESOS__V1__TASK_STATE__TASK_FAILED;
    status.task_id = task->id;
    status.state = task->state;
    status.message = arena_strdup(h->arena, message);
    status.agent_id = h->self->info->id;
    status.executor_id = container->executor->info->executor_id;
    status.has_source = status.has_uuid = status.has_timestamp = true;
    status.source = MESOS__V1__TASK_STATUS__SOURCE__SOURCE_EXECUTOR;
    status.uuid = (ProtobufCBinaryData){UUID_SIZE, (uint8_t *)&uuid};
    status.timestamp = (double)time(NULL);
    mesos_files_keep_update(h, container->executor->framework_id, task->update_count, &status);
}

void mesos_tasks_judge(struct handover *h, const struct mesos_container *container,
                       const struct run_file *file)
{
    for (struct mesos_task *task = container->tasks; task != NULL; task = task->next) {
        const char *name = arena_printf(h->arena, "task '%s' of framework %s", task->id->value,
                                        container->executor->framework_id);
        bool was_over = task_state_is_terminal(task->state);
        const char *end =
            was_over || !container->has_registered ? NULL : find_end(h, container, file);
        if (end != NULL)
            keep_end(h, container, task, end);
        if (was_over || end != NULL || (container->has_registered && file->is_alive)) {
            handover_say(h, "takes", "%s, %s", name,
                         wire_enum_name(&mesos__v1__task_state__descriptor, task->state));
        } else if (!container->has_registered) {
            handover_say(
                h, "ends",
                "%s, which is still fetching or starting: let it run before Mesos' agent stops",
                name);
        } else {
            handover_say(h, "ends", "%s, whose executor has ended", name);
        }
    }
}
