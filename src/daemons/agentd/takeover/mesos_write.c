// SPDX-License-Identifier: Apache-2.0
//
// Writes the files of an Apache Mesos agent from the records of our checkpoints. mesos_read.c lists
// them. Only what must survive a power loss is synced: the agent's id, reservations and volumes.

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "agentd/takeover/handover.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "wire/wire.h"

// ---- files ----

static int make_parent(const char *path, struct error *err)
{
    AUTO_FREE char *folder = mem_strndup(path, (size_t)(strrchr(path, '/') - path));
    return path_make_directories(folder, 0700, err);
}

// `how` is O_TRUNC or O_APPEND.
static int put_bytes(const char *path, const void *data, size_t size, int how, struct error *err)
{
    int r = make_parent(path, err);
    if (r < 0)
        return r;
    AUTO_CLOSE int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | how, 0600);
    errno = fd < 0 ? errno : ENOSPC; // for a short write
    if (fd < 0 || write(fd, data, size) != (ssize_t)size)
        return error_errno(err, -errno, "Failed to write '%s'", path);
    return 0;
}

static void frame(const ProtobufCMessage *message, struct buf *out)
{
    const void *data;
    uint32_t size = (uint32_t)wire_pack(message, &data);
    buf_append(out, &size, sizeof(size));
    if (size > 0)
        buf_append(out, data, size);
}

static int put_message(const char *path, const ProtobufCMessage *message, int how,
                       struct error *err)
{
    AUTO_BUF struct buf bytes = BUF_INIT;
    frame(message, &bytes);
    return put_bytes(path, bytes.data, bytes.size, how, err);
}

int mesos_files_put(const char *path, const ProtobufCMessage *message, struct error *err)
{
    return put_message(path, message, O_TRUNC, err);
}

int mesos_files_put_text(const char *path, const char *text, struct error *err)
{
    return put_bytes(path, text, strlen(text), O_TRUNC, err);
}

static int put_durably(const char *path, const struct buf *bytes, struct error *err)
{
    int r = make_parent(path, err);
    return r < 0 ? r
                 : file_replace(path, bytes->size > 0 ? bytes->data : "", bytes->size, 0600, err);
}

// ---- frameworks, executors and tasks ----

struct writing {
    struct handover *h;
    const struct map *records;
    const char *agent; // its directory
    Mesos__V1__AgentID *id;
};

const char *mesos_files_run_path(struct handover *h, const char *agent,
                                 const Meseta__Checkpoint__Executor *executor)
{
    return HANDOVER_PATH(h, agent, "frameworks", executor->framework_id, "executors",
                         executor->info->executor_id->value, "runs", executor->container_id);
}

static int write_framework(const struct writing *w, const void *record, struct error *err)
{
    const Mesos__V1__FrameworkInfo *info = ((const Meseta__Checkpoint__Framework *)record)->info;
    const char *folder = HANDOVER_PATH(w->h, w->agent, "frameworks", info->id->value);
    int r = mesos_files_put(HANDOVER_PATH(w->h, folder, "framework.info"), &info->base, err);
    // With this address, messages to the framework go through the master.
    return r < 0 ? r
                 : mesos_files_put_text(HANDOVER_PATH(w->h, folder, "framework.pid"), "@0.0.0.0:0",
                                        err);
}

static int write_executor(const struct writing *w, const void *record, struct error *err)
{
    struct handover *h = w->h;
    const Meseta__Checkpoint__Executor *executor = record;
    const char *folder = HANDOVER_PATH(h, w->agent, "frameworks", executor->framework_id,
                                       "executors", executor->info->executor_id->value);
    const char *latest = HANDOVER_PATH(h, folder, "runs/latest");
    Mesos__V1__FrameworkID framework = MESOS__V1__FRAMEWORK_ID__INIT;
    Mesos__V1__ExecutorInfo info = *executor->info;
    framework.value = executor->framework_id;
    info.framework_id = &framework;
    int r;
    // Mesos' agent aborts if a sandbox is missing.
    if ((r = path_make_directories(executor->directory, 0755, err)) < 0 ||
        (r = path_make_directories(mesos_files_run_path(h, w->agent, executor), 0700, err)) < 0 ||
        (r = mesos_files_put(HANDOVER_PATH(h, folder, "executor.info"), &info.base, err)) < 0)
        return r;
    if (symlink(executor->container_id, latest) < 0)
        return error_errno(err, -errno, "Failed to create '%s'", latest);
    return mesos_files_put_text(HANDOVER_PATH(h, folder, "executor_generated_for_command_task"),
                                executor->is_generated ? "1" : "0", err);
}

// Finds a task's executor, and returns the path of one of the task's files.
static const char *task_path(const struct writing *w, const char *framework_id, const char *task_id,
                             const char *name, const Meseta__Checkpoint__Executor **ret_executor)
{
    struct handover *h = w->h;
    const Meseta__Checkpoint__Task *task =
        map_get(w->records, HANDOVER_PATH(h, "task", framework_id, task_id));
    *ret_executor =
        task != NULL
            ? map_get(w->records, HANDOVER_PATH(h, "executor", framework_id, task->executor_id))
            : NULL;
    return *ret_executor == NULL
               ? NULL
               : HANDOVER_PATH(h, mesos_files_run_path(h, w->agent, *ret_executor), "tasks",
                               task_id, name);
}

static int add_update(const struct writing *w, char *framework_id, Mesos__V1__TaskStatus *status,
                      bool is_acknowledged, struct error *err)
{
    const Meseta__Checkpoint__Executor *executor;
    const char *path =
        task_path(w, framework_id, status->task_id->value, "task.updates", &executor);
    if (path == NULL || !status->has_uuid)
        return 0;
    Mesos__V1__FrameworkID framework = MESOS__V1__FRAMEWORK_ID__INIT;
    Meseta__MesosFiles__TaskRecord__Update update = MESETA__MESOS_FILES__TASK_RECORD__UPDATE__INIT;
    Meseta__MesosFiles__TaskRecord record = MESETA__MESOS_FILES__TASK_RECORD__INIT;
    framework.value = framework_id;
    update.framework_id = &framework;
    update.executor_id = executor->info->executor_id;
    update.agent_id = w->id;
    update.status = status;
    update.timestamp = status->timestamp;
    update.has_uuid = true;
    update.uuid = status->uuid;
    record.update = &update;
    int r = put_message(path, &record.base, O_APPEND, err);
    record.update = NULL;
    record.is_acknowledgement = record.has_uuid = true;
    record.uuid = status->uuid;
    return r < 0 || !is_acknowledged ? r : put_message(path, &record.base, O_APPEND, err);
}

static int write_task(const struct writing *w, const void *record, struct error *err)
{
    const Meseta__Checkpoint__Task *stored = record;
    const Mesos__V1__TaskInfo *info = stored->info;
    const Meseta__Checkpoint__Executor *executor;
    const char *path =
        task_path(w, stored->framework_id, info->task_id->value, "task.info", &executor);
    // Mesos takes a task without a terminal update for one that runs.
    if (path == NULL || (stored->ended != NULL && !stored->ended->has_uuid))
        return 0;
    Mesos__V1__FrameworkID framework = MESOS__V1__FRAMEWORK_ID__INIT;
    Mesos__V1__Task task = MESOS__V1__TASK__INIT;
    framework.value = stored->framework_id;
    task.name = info->name;
    task.task_id = info->task_id;
    task.framework_id = &framework;
    task.executor_id = executor->is_generated ? NULL : executor->info->executor_id;
    task.agent_id = w->id;
    task.state = MESOS__V1__TASK_STATE__TASK_STAGING;
    task.n_resources = info->n_resources;
    task.resources = info->resources;
    task.labels = info->labels;
    task.discovery = info->discovery;
    task.container = info->container;
    task.health_check = info->health_check;
    task.kill_policy = info->kill_policy;
    task.user = info->command != NULL ? info->command->user : NULL;
    task.n_limits = info->n_limits;
    task.limits = arena_calloc(w->h->arena, info->n_limits + 1, sizeof(task.limits[0]));
    for (size_t i = 0; i < info->n_limits; i++) {
        task.limits[i] =
            WIRE_NEW(w->h->arena, Mesos__V1__Task__LimitsEntry, mesos__v1__task__limits_entry);
        task.limits[i]->key = info->limits[i]->key;
        task.limits[i]->value = info->limits[i]->value;
    }
    int r = mesos_files_put(path, &task.base, err);
    return r < 0 || stored->ended == NULL
               ? r
               : add_update(w, stored->framework_id, stored->ended, true, err);
}

static int write_stream(const struct writing *w, const void *record, struct error *err)
{
    const Meseta__Checkpoint__Stream *stream = record;
    return add_update(w, stream->framework_id, stream->last, true, err);
}

static int write_update(const struct writing *w, const void *record, struct error *err)
{
    const Meseta__Checkpoint__Update *update = record;
    return add_update(w, update->framework_id, update->status, false, err);
}

// ---- the agent ----

// Mesos' agent sends the latest status again of an operation that has no file of updates.
static Mesos__V1__Operation *make_operation(const struct writing *w,
                                            const Meseta__Checkpoint__Operation *stored)
{
    struct arena *arena = w->h->arena;
    Mesos__V1__Operation *operation = WIRE_NEW(arena, Mesos__V1__Operation, mesos__v1__operation);
    if (stored->framework_id != NULL) {
        operation->framework_id = WIRE_NEW(arena, Mesos__V1__FrameworkID, mesos__v1__framework_id);
        operation->framework_id->value = stored->framework_id;
    }
    operation->agent_id = w->id;
    operation->info = stored->info;
    operation->latest_status = stored->status;
    operation->n_statuses = 1;
    operation->statuses = &operation->latest_status;
    operation->uuid = WIRE_NEW(arena, Mesos__V1__UUID, mesos__v1__uuid);
    operation->uuid->value = stored->uuid;
    return operation;
}

static int write_resources(const struct writing *w, struct error *err)
{
    struct handover *h = w->h;
    const Meseta__Checkpoint__Resources *made = map_get(w->records, "resources");
    Meseta__MesosFiles__ResourceState state = MESETA__MESOS_FILES__RESOURCE_STATE__INIT;
    state.n_resources = made != NULL ? made->n_resources : 0;
    state.resources = made != NULL ? made->resources : NULL;
    state.operations = arena_calloc(h->arena, w->records->count + 1, sizeof(state.operations[0]));
    MAP_FOREACH (w->records, entry) {
        if (text_starts_with(entry->key, "operation/") && w->id != NULL)
            state.operations[state.n_operations++] = make_operation(w, entry->value);
    }
    AUTO_BUF struct buf whole = BUF_INIT;
    AUTO_BUF struct buf listed = BUF_INIT;
    frame(&state.base, &whole);
    for (size_t i = 0; i < state.n_resources; i++)
        frame(&state.resources[i]->base, &listed);
    const char *folder = HANDOVER_PATH(h, h->work_dir, "meta/resources");
    int r = put_durably(HANDOVER_PATH(h, folder, "resources_and_operations.state"), &whole, err);
    return r < 0 ? r : put_durably(HANDOVER_PATH(h, folder, "resources.info"), &listed, err);
}

static int write_self(const struct writing *w, const Meseta__Checkpoint__Agent *self,
                      struct error *err)
{
    struct handover *h = w->h;
    Mesos__V1__AgentInfo info = *self->info;
    info.has_checkpoint = info.checkpoint = true;
    AUTO_BUF struct buf bytes = BUF_INIT;
    AUTO_BUF struct buf boot_id = BUF_INIT;
    frame(&info.base, &bytes);
    buf_puts(&boot_id, self->boot_id);
    int r = put_durably(HANDOVER_PATH(h, w->agent, "slave.info"), &bytes, err);
    if (r == 0 && self->drain != NULL)
        r = mesos_files_put(HANDOVER_PATH(h, w->agent, "drain.config"), &self->drain->base, err);
    return r < 0 ? r : put_durably(HANDOVER_PATH(h, h->work_dir, "meta/boot_id"), &boot_id, err);
}

int mesos_files_write_agent(struct handover *h, const struct map *records, const char *agent,
                            struct error *err)
{
    static const struct {
        const char *prefix;
        int (*write)(const struct writing *w, const void *record, struct error *err);
    } kinds[] = {
        {"framework/", write_framework}, {"executor/", write_executor}, {"task/", write_task},
        {"stream/", write_stream},       {"update/", write_update},
    };
    const Meseta__Checkpoint__Agent *self = map_get(records, "agent");
    const struct writing w = {h, records, agent, agent != NULL ? self->info->id : NULL};
    // An earlier try may have left files.
    int r = path_remove_tree(HANDOVER_PATH(h, h->work_dir, "meta/resources"), err);
    if (r == 0)
        r = write_resources(&w, err);
    if (r < 0 || agent == NULL || (r = path_remove_tree(agent, err)) < 0 ||
        (r = write_self(&w, self, err)) < 0)
        return r;
    for (size_t k = 0; k < ARRAY_COUNT(kinds); k++) {
        MAP_FOREACH (records, entry) {
            if (r == 0 && text_starts_with(entry->key, kinds[k].prefix))
                r = kinds[k].write(&w, entry->value, err);
        }
    }
    return r;
}
