// SPDX-License-Identifier: Apache-2.0
//
// Reads the files of an Apache Mesos agent into the records of our checkpoints. It writes nothing.
// Below <work_dir>/meta:
//
//   boot_id, resources/resources_and_operations.state
//   slaves/AGENT/slave.info, drain.config, operations/UUID/operation.updates
//     frameworks/ID/framework.info
//       executors/ID/executor.info, executor_generated_for_command_task
//         runs/CONTAINER/pids/forked.pid, pids/libprocess.pid, executor.sentinel
//           tasks/ID/task.info, task.updates
//
// Mesos' agent may have died between any two writes. As in Mesos, a missing or empty file means
// that the thing was never started, and a message that is cut short at a list's end does not count.

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/state.h"
#include "agentd/takeover/handover.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/uuid.h"
#include "libprocess/address.h"
#include "model/operation.h"
#include "model/task_state.h"
#include "wire/wire.h"

enum { SEEN_MAX = 32, NESTING_MAX = 32 };

// ---- files of messages ----

struct message_file {
    const char *path;
    char *data;
    size_t size, at;
};

static void file_free(struct message_file *file)
{
    mem_free(file->data);
}
#define AUTO_FILE __attribute__((cleanup(file_free)))

static void complain(struct handover *h, const char *path, const char *why)
{
    handover_say(h, h->is_strict ? "blocks" : "notes", "'%s' cannot be read%s: %s", path,
                 h->is_strict ? " (--no-strict leaves it out)" : ", and is left out", why);
}

static struct message_file file_open(struct handover *h, const char *path)
{
    struct message_file file = {.path = path};
    struct error err;
    int r = file_read(path, WIRE_SIZE_MAX, &file.data, &file.size, &err);
    if (r < 0 && r != -ENOENT && r != -ENOTDIR)
        complain(h, path, err.text);
    return file;
}

// NULL: no whole message is left.
static void *file_next(struct handover *h, struct message_file *file,
                       const ProtobufCMessageDescriptor *descriptor, struct arena *arena)
{
    uint32_t size;
    if (file->size - file->at < sizeof(size))
        return NULL;
    memcpy(&size, file->data + file->at, sizeof(size));
    if (file->size - file->at - sizeof(size) < size)
        return NULL;
    const char *data = file->data + file->at + sizeof(size);
    file->at += sizeof(size) + size;
    ProtobufCMessage *message;
    struct error err;
    if (wire_decode_own(descriptor, arena, data, size, NULL, &message, &err) == 0)
        return message;
    complain(h, file->path, err.text);
    return NULL;
}

void *mesos_files_read_one(struct handover *h, const char *path,
                           const ProtobufCMessageDescriptor *descriptor)
{
    AUTO_FILE struct message_file file = file_open(h, path);
    void *message = file_next(h, &file, descriptor, h->arena);
    if (file.size > 0 && file.at == 0)
        complain(h, path, "it is cut short");
    return message;
}
#define READ_ONE(h, prefix, ...)                                                                   \
    mesos_files_read_one((h), HANDOVER_PATH((h), __VA_ARGS__), &prefix##__descriptor)

// Mesos writes resources in the old form.
static bool upgrade(struct handover *h, const char *path, Mesos__V1__Resource **resources,
                    size_t count)
{
    Mesos__V1__Offer__Operation__Reserve all = MESOS__V1__OFFER__OPERATION__RESERVE__INIT;
    Mesos__V1__Offer__Operation holder = MESOS__V1__OFFER__OPERATION__INIT;
    all.resources = resources;
    all.n_resources = count;
    holder.has_type = true;
    holder.type = MESOS__V1__OFFER__OPERATION__TYPE__RESERVE;
    holder.reserve = &all;
    struct error err;
    if (operation_upgrade(&holder, h->arena, &err) < 0) {
        complain(h, path, err.text);
        return false;
    }
    for (size_t i = 0; i < count; i++)
        if (resources[i]->provider_id != NULL)
            handover_say(h, "blocks", "'%s' has a resource of a resource provider", path);
    return true;
}

void mesos_files_keep(struct handover *h, const char *key, const ProtobufCMessage *message)
{
    struct agent_record *record = arena_zalloc(h->arena, sizeof(*record));
    const void *data;
    record->key = key;
    record->size = wire_pack(message, &data);
    record->value = arena_dup(h->arena, record->size > 0 ? data : "", record->size);
    map_put(&h->records, key, record);
}

// ---- containers ----

static struct mesos_container *get_container(struct handover *h, const char *id)
{
    struct mesos_container *container = map_get(&h->containers, id);
    if (container == NULL) {
        container = arena_zalloc(h->arena, sizeof(*container));
        container->id = id;
        map_put(&h->containers, id, container);
    }
    return container;
}

static void read_containers(struct handover *h, const char *above, const char *parent, int depth)
{
    const char *folders = HANDOVER_PATH(h, above, "containers");
    for (char **name = handover_list(h, folders); *name != NULL; name++) {
        const char *folder = HANDOVER_PATH(h, folders, *name);
        struct stat there;
        if (strchr(*name, '.') != NULL || lstat(folder, &there) < 0 || !S_ISDIR(there.st_mode))
            continue;
        struct mesos_container *container = get_container(
            h, parent != NULL ? arena_printf(h->arena, "%s.%s", parent, *name) : *name);
        container->folder = folder;
        container->pid_file = HANDOVER_PATH(h, folder, "pid");
        container->config = READ_ONE(h, meseta__mesos_files__container_config, folder, "config");
        if (depth < NESTING_MAX)
            read_containers(h, folder, container->id, depth + 1);
    }
}

// ---- tasks ----

struct updates {
    Mesos__V1__TaskStatus **all;
    size_t count;
    size_t acknowledged; // they are acknowledged in their order
};

static bool is_uuid(const ProtobufCBinaryData *a, const ProtobufCBinaryData *b)
{
    return a->len == UUID_SIZE && b->len == UUID_SIZE && memcmp(a->data, b->data, UUID_SIZE) == 0;
}

static struct updates read_updates(struct handover *h, const char *path, struct arena *arena)
{
    AUTO_FILE struct message_file file = file_open(h, path);
    struct updates u = {0};
    const Meseta__MesosFiles__TaskRecord *record;
    while ((record = file_next(h, &file, &meseta__mesos_files__task_record__descriptor, arena)) !=
           NULL) {
        if (record->is_acknowledgement) {
            u.acknowledged +=
                u.acknowledged < u.count && is_uuid(&u.all[u.acknowledged]->uuid, &record->uuid);
            continue;
        }
        if (record->update == NULL || record->update->uuid.len != UUID_SIZE ||
            (u.count > 0 && task_state_is_terminal(u.all[u.count - 1]->state)))
            continue;
        Mesos__V1__TaskStatus *status = record->update->status;
        status->has_uuid = true;
        status->uuid = record->update->uuid;
        status->agent_id = h->self->info->id;
        if ((u.count & (u.count - 1)) == 0)
            u.all = mem_realloc_array(u.all, u.count > 0 ? 2 * u.count : 1, sizeof(u.all[0]));
        u.all[u.count++] = status;
    }
    return u;
}

void mesos_files_keep_update(struct handover *h, char *framework_id, size_t number,
                             Mesos__V1__TaskStatus *status)
{
    Meseta__Checkpoint__Update update = MESETA__CHECKPOINT__UPDATE__INIT;
    update.framework_id = framework_id;
    update.number = number;
    update.status = status;
    mesos_files_keep(
        h,
        arena_printf(h->arena, "update/%s/%s/%020zu", framework_id, status->task_id->value, number),
        &update.base);
}

static void keep_updates(struct handover *h, const Meseta__Checkpoint__Task *task,
                         const struct updates *u)
{
    const char *name = HANDOVER_PATH(h, task->framework_id, task->info->task_id->value);
    if (u->acknowledged > 0) {
        uint8_t seen[SEEN_MAX][UUID_SIZE];
        size_t count = u->acknowledged < SEEN_MAX ? u->acknowledged : SEEN_MAX;
        for (size_t i = 0; i < count; i++)
            memcpy(seen[i], u->all[u->acknowledged - count + i]->uuid.data, UUID_SIZE);
        Meseta__Checkpoint__Stream stream = MESETA__CHECKPOINT__STREAM__INIT;
        stream.framework_id = task->framework_id;
        stream.task_id = task->info->task_id->value;
        stream.next = u->acknowledged;
        stream.last = u->all[u->acknowledged - 1];
        stream.seen = (ProtobufCBinaryData){count * UUID_SIZE, seen[0]};
        mesos_files_keep(h, HANDOVER_PATH(h, "stream", name), &stream.base);
    }
    for (size_t i = u->acknowledged; i < u->count; i++)
        mesos_files_keep_update(h, task->framework_id, i, u->all[i]);
}

// Mesos keeps only a part of a task's description. A command task's is whole in its container.
static Mesos__V1__TaskInfo *describe_task(struct handover *h, const Mesos__V1__Task *task,
                                          const struct mesos_container *container)
{
    const Mesos__V1__TaskInfo *whole = container->config != NULL ? container->config->task : NULL;
    Mesos__V1__TaskInfo *info = WIRE_NEW(h->arena, Mesos__V1__TaskInfo, mesos__v1__task_info);
    if (whole != NULL && container->executor->is_generated)
        *info = *whole;
    info->name = task->name;
    info->task_id = task->task_id;
    info->agent_id = task->agent_id;
    info->n_resources = task->n_resources;
    info->resources = task->resources;
    info->labels = task->labels;
    info->discovery = task->discovery;
    info->container = task->container;
    info->health_check = task->health_check;
    info->kill_policy = task->kill_policy;
    info->n_limits = task->n_limits;
    info->limits = arena_calloc(h->arena, task->n_limits + 1, sizeof(info->limits[0]));
    for (size_t i = 0; i < task->n_limits; i++) {
        info->limits[i] = WIRE_NEW(h->arena, Mesos__V1__TaskInfo__LimitsEntry,
                                   mesos__v1__task_info__limits_entry);
        info->limits[i]->key = task->limits[i]->key;
        info->limits[i]->value = task->limits[i]->value;
    }
    if (info->command == NULL && task->user != NULL) { // the ACLs go by it
        info->command = WIRE_NEW(h->arena, Mesos__V1__CommandInfo, mesos__v1__command_info);
        info->command->user = task->user;
    }
    return info;
}

static void read_task(struct handover *h, const char *folder, struct mesos_container *container,
                      Meseta__Checkpoint__Executor *executor)
{
    const Mesos__V1__Task *task = READ_ONE(h, mesos__v1__task, folder, "task.info");
    if (task == NULL || !upgrade(h, folder, task->resources, task->n_resources))
        return;
    AUTO_ARENA struct arena *scratch = arena_new(0, 0);
    struct updates u = read_updates(h, HANDOVER_PATH(h, folder, "task.updates"), scratch);
    Mesos__V1__TaskState state =
        u.count > 0 ? u.all[u.count - 1]->state : MESOS__V1__TASK_STATE__TASK_STAGING;
    Meseta__Checkpoint__Task record = MESETA__CHECKPOINT__TASK__INIT;
    record.framework_id = executor->framework_id;
    record.executor_id = executor->info->executor_id->value;
    record.info = describe_task(h, task, container);
    if (executor->is_generated && task->user != NULL)
        executor->user = task->user;
    if (u.count > 0 && u.acknowledged == u.count && task_state_is_terminal(state)) {
        record.ended = u.all[u.count - 1];
    } else {
        keep_updates(h, &record, &u);
        h->task_count++;
        container->has_tcp_check |=
            (task->health_check != NULL && task->health_check->tcp != NULL) ||
            (record.info->check != NULL && record.info->check->tcp != NULL);
        struct mesos_task *open = arena_zalloc(h->arena, sizeof(*open));
        *open = (struct mesos_task){task->task_id, state, u.count, container->tasks};
        container->tasks = open;
    }
    // The id of an ended task may be in use again.
    const char *key = HANDOVER_PATH(h, "task", record.framework_id, task->task_id->value);
    if (record.ended == NULL || !map_has(&h->records, key))
        mesos_files_keep(h, key, &record.base);
    mem_free(u.all);
}

// ---- executors and frameworks ----

static void read_driver(struct handover *h, const char *run, const char *container_id)
{
    const char *path = HANDOVER_PATH(h, run, "pids/libprocess.pid");
    const char *text = handover_read_text(h, path);
    struct libprocess_address address, agent;
    struct error err;
    // give_back.c leaves both files for a Docker executor that speaks HTTP.
    if (text[0] == '\0' || handover_exists(HANDOVER_PATH(h, run, "http.marker")))
        return;
    if (libprocess_address_parse(text, &address, &err) < 0) {
        complain(h, path, err.text);
        return;
    }
    // takeover.c corrects the IP address, which is in none of the files.
    libprocess_address_make("slave(1)", address.ip, (uint16_t)h->self->info->port, &agent);
    Meseta__Checkpoint__Driver driver = MESETA__CHECKPOINT__DRIVER__INIT;
    driver.address = address.text;
    driver.ip = address.ip;
    driver.agent = agent.text;
    mesos_files_keep(h, HANDOVER_PATH(h, "driver", container_id), &driver.base);
}

static bool is_generated(struct handover *h, const char *folder,
                         const Mesos__V1__ExecutorInfo *info)
{
    const char *mark =
        handover_read_text(h, HANDOVER_PATH(h, folder, "executor_generated_for_command_task"));
    if (mark[0] != '\0')
        return mark[0] != '0';
    // Before Mesos 1.7 there is no such file.
    return info->name != NULL && text_starts_with(info->name, "Command Executor") &&
           info->command != NULL && info->command->value != NULL &&
           strstr(info->command->value, "mesos-executor") != NULL;
}

// False: there is nothing to take.
static bool read_executor(struct handover *h, const char *folder,
                          const Mesos__V1__FrameworkInfo *framework)
{
    char latest[PATH_MAX] = "";
    if (readlink(HANDOVER_PATH(h, folder, "runs/latest"), latest, sizeof(latest) - 1) <= 0)
        return false;
    char *id =
        arena_strdup(h->arena, strrchr(latest, '/') != NULL ? strrchr(latest, '/') + 1 : latest);
    const char *run = HANDOVER_PATH(h, folder, "runs", id);
    if (id[0] == '\0' || strchr(id, '.') != NULL || !handover_exists(run) ||
        handover_exists(HANDOVER_PATH(h, run, "executor.sentinel")))
        return false;
    Mesos__V1__ExecutorInfo *info = READ_ONE(h, mesos__v1__executor_info, folder, "executor.info");
    if (info == NULL || !upgrade(h, folder, info->resources, info->n_resources))
        return false;
    Meseta__Checkpoint__Executor *executor =
        WIRE_NEW(h->arena, Meseta__Checkpoint__Executor, meseta__checkpoint__executor);
    // The master compares it with that of each further task, in this form.
    struct resources *resources AUTO_RESOURCES = NULL;
    if (resources_from_proto(info->resources, info->n_resources, &resources, NULL) == 0)
        info->n_resources =
            resources_to_proto(resources, h->arena, RESOURCES_NEW_FORM, true, &info->resources);
    info->framework_id = framework->id;
    executor->framework_id = framework->id->value;
    executor->info = info;
    executor->is_generated = is_generated(h, folder, info);
    executor->container_id = id;
    executor->directory =
        HANDOVER_PATH(h, h->work_dir, run + strlen(h->work_dir) + strlen("/meta/"));
    // The executor of a command task with an image runs as root, but its task does not.
    bool has_user = !executor->is_generated && info->command != NULL && info->command->user != NULL;
    executor->user = has_user ? info->command->user : framework->user;
    struct mesos_container *container = get_container(h, id);
    container->executor = executor;
    container->pid_file = HANDOVER_PATH(h, run, "pids/forked.pid");
    container->has_registered = handover_exists(HANDOVER_PATH(h, run, "http.marker")) ||
                                handover_exists(HANDOVER_PATH(h, run, "pids/libprocess.pid"));
    const char *tasks = HANDOVER_PATH(h, run, "tasks");
    for (char **name = handover_list(h, tasks); *name != NULL; name++)
        read_task(h, HANDOVER_PATH(h, tasks, *name), container, executor);
    read_driver(h, run, id);
    mesos_files_keep(h,
                     HANDOVER_PATH(h, "executor", executor->framework_id, info->executor_id->value),
                     &executor->base);
    return true;
}

static void read_framework(struct handover *h, const char *folder, char *id)
{
    Meseta__Checkpoint__Framework record = MESETA__CHECKPOINT__FRAMEWORK__INIT;
    record.info = READ_ONE(h, mesos__v1__framework_info, folder, "framework.info");
    if (record.info == NULL)
        return;
    record.info->id = WIRE_NEW(h->arena, Mesos__V1__FrameworkID, mesos__v1__framework_id);
    record.info->id->value = id;
    const char *executors = HANDOVER_PATH(h, folder, "executors");
    bool has_executor = false;
    for (char **name = handover_list(h, executors); *name != NULL; name++)
        has_executor |= read_executor(h, HANDOVER_PATH(h, executors, *name), record.info);
    if (has_executor)
        mesos_files_keep(h, HANDOVER_PATH(h, "framework", id), &record.base);
}

// ---- the agent ----

// An operation without a status was not applied. The master learns that when it asks.
static void read_operation(struct handover *h, const char *agent, Mesos__V1__Operation *operation)
{
    struct uuid uuid;
    char text[UUID_TEXT_SIZE];
    if (operation->uuid->value.len != UUID_SIZE || operation->latest_status->uuid == NULL ||
        operation->latest_status->state == MESOS__V1__OPERATION_STATE__OPERATION_PENDING)
        return;
    memcpy(&uuid, operation->uuid->value.data, UUID_SIZE);
    uuid_text(&uuid, text);
    AUTO_FILE struct message_file file =
        file_open(h, HANDOVER_PATH(h, agent, "operations", text, "operation.updates"));
    const Meseta__MesosFiles__OperationRecord *seen;
    while ((seen = file_next(h, &file, &meseta__mesos_files__operation_record__descriptor,
                             h->arena)) != NULL)
        if (seen->is_acknowledgement)
            return;
    struct error err;
    if (operation_upgrade(operation->info, h->arena, &err) < 0) {
        complain(h, file.path, err.text);
        return;
    }
    Mesos__V1__OperationStatus *status = operation->latest_status;
    if (!upgrade(h, file.path, status->converted_resources, status->n_converted_resources))
        return;
    Meseta__Checkpoint__Operation record = MESETA__CHECKPOINT__OPERATION__INIT;
    record.uuid = operation->uuid->value;
    record.framework_id = operation->framework_id != NULL ? operation->framework_id->value : NULL;
    record.info = operation->info;
    record.status = status;
    mesos_files_keep(h, HANDOVER_PATH(h, "operation", text), &record.base);
    handover_say(h, "takes", "the unacknowledged status of operation %s", text);
}

// Reads one of Mesos' two forms; the list is that of versions before 1.8. NULL: there is neither.
static Meseta__MesosFiles__ResourceState *read_state(struct handover *h, const char *whole,
                                                     const char *list)
{
    const char *folder = HANDOVER_PATH(h, h->work_dir, "meta/resources");
    Meseta__MesosFiles__ResourceState *state =
        READ_ONE(h, meseta__mesos_files__resource_state, folder, whole);
    if (state == NULL && handover_exists(HANDOVER_PATH(h, folder, list))) {
        AUTO_FILE struct message_file file = file_open(h, HANDOVER_PATH(h, folder, list));
        AUTO_BUF struct buf listed = BUF_INIT;
        for (void *one; (one = file_next(h, &file, &mesos__v1__resource__descriptor, h->arena));)
            buf_append(&listed, (const void *)&one, sizeof(one));
        state = WIRE_NEW(h->arena, Meseta__MesosFiles__ResourceState,
                         meseta__mesos_files__resource_state);
        state->n_resources = listed.size / sizeof(void *);
        state->resources = listed.size > 0 ? arena_dup(h->arena, listed.data, listed.size) : NULL;
    }
    return state != NULL && upgrade(h, folder, state->resources, state->n_resources) ? state : NULL;
}

static const char *find_volume_path(struct handover *h, const Mesos__V1__Resource *resource,
                                    bool *ret_is_mount)
{
    if (resource->disk == NULL || resource->disk->persistence == NULL)
        return NULL;
    return agent_volume_path_in(h->work_dir, resource, h->arena, ret_is_mount);
}

// Marks the volumes that `target` lacks as destroyed. Returns whether there are any.
static bool doom_volumes(struct handover *h, const Meseta__MesosFiles__ResourceState *state,
                         const Meseta__MesosFiles__ResourceState *target)
{
    bool has_doomed = false, is_mount;
    for (size_t i = 0; i < state->n_resources; i++) {
        Meseta__Checkpoint__Doomed doomed = MESETA__CHECKPOINT__DOOMED__INIT;
        const char *path = find_volume_path(h, state->resources[i], &is_mount);
        doomed.is_mount = path != NULL && is_mount;
        for (size_t k = 0; path != NULL && k < target->n_resources; k++)
            if (text_is_equal(find_volume_path(h, target->resources[k], &is_mount), path))
                path = NULL;
        if (path == NULL)
            continue;
        doomed.path = arena_strdup(h->arena, path);
        mesos_files_keep(h, arena_printf(h->arena, "doomed/%s", path), &doomed.base);
        handover_say(
            h, "notes",
            "Mesos has begun to destroy the volume at '%s', and this agent will finish that", path);
        has_doomed = true;
    }
    return has_doomed;
}

// A file "….target" is a change that Mesos did not complete, and of which it told nobody. It is
// dropped, unless it destroys a volume: a part of those data may be gone.
static void read_resources(struct handover *h, const char *agent)
{
    const Meseta__MesosFiles__ResourceState *state =
        read_state(h, "resources_and_operations.state", "resources.info");
    const Meseta__MesosFiles__ResourceState *target =
        read_state(h, "resources_and_operations.target", "resources.target");
    if (state == NULL)
        return;
    if (target != NULL && doom_volumes(h, state, target))
        state = target;
    Meseta__Checkpoint__Resources record = MESETA__CHECKPOINT__RESOURCES__INIT;
    record.resources = state->resources;
    record.n_resources = state->n_resources;
    if (record.n_resources > 0)
        mesos_files_keep(h, "resources", &record.base);
    for (size_t i = 0; i < record.n_resources; i++) {
        AUTO_BUF struct buf text = BUF_INIT;
        resource_put_text(record.resources[i], &text);
        handover_say(h, "takes", "%s", text.data);
    }
    for (size_t i = 0; h->self != NULL && i < state->n_operations; i++)
        read_operation(h, agent, state->operations[i]);
}

static void read_agent(struct handover *h, const char *agent)
{
    Mesos__V1__AgentInfo *info = READ_ONE(h, mesos__v1__agent_info, agent, "slave.info");
    if (info == NULL || !upgrade(h, agent, info->resources, info->n_resources))
        return;
    info->has_checkpoint = info->checkpoint = false;
    info->has_port = true;
    info->id = WIRE_NEW(h->arena, Mesos__V1__AgentID, mesos__v1__agent_id);
    info->id->value = strrchr(agent, '/') + 1;
    h->self = WIRE_NEW(h->arena, Meseta__Checkpoint__Agent, meseta__checkpoint__agent);
    h->self->info = info;
    h->self->boot_id =
        (char *)(uintptr_t)handover_read_text(h, HANDOVER_PATH(h, h->work_dir, "meta/boot_id"));
    h->self->drain = READ_ONE(h, mesos__v1__drain_config, agent, "drain.config");
    handover_say(h, "takes", "agent %s%s", info->id->value,
                 h->self->drain != NULL ? ", which is draining" : "");
    const char *frameworks = HANDOVER_PATH(h, agent, "frameworks");
    for (char **name = handover_list(h, frameworks); *name != NULL; name++)
        read_framework(h, HANDOVER_PATH(h, frameworks, *name), *name);
}

void mesos_files_read(struct handover *h)
{
    const char *agent = handover_find_agent(h);
    read_containers(h, h->runtime_dir, NULL, 0);
    if (agent != NULL)
        read_agent(h, agent);
    read_resources(h, agent);
}
