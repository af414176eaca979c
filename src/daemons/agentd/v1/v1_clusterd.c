// SPDX-License-Identifier: Apache-2.0
//
// READ_LOG and UPDATE_CONTAINER_MEMORY_LIMIT, which ClusterD added to the agent's operator API.

#include <errno.h>

#include "agentd/v1/v1.h"
#include "api/common.h"
#include "base/log.h"
#include "wire/wire.h"

#define SOURCE(name) MESOS__V1__AGENT__CALL__READ_LOG__SOURCE__##name

enum { MEGABYTES_MIN = 32, MEGABYTES_MAX = 1 << 30 };

// ---- READ_LOG ----

static int check_read_log(const struct api_v1_request *q, struct error *err)
{
    const Mesos__V1__Agent__Call__ReadLog *call = (const void *)q->body;
    if (call->source == SOURCE(UNKNOWN))
        return error_set(err, -EINVAL, "'read_log.source' must be CONTAINER or AGENT");
    if ((call->source == SOURCE(CONTAINER)) != (call->container_id != NULL))
        return error_set(err, -EINVAL,
                         "Expecting 'read_log.container_id' for the source CONTAINER, and only "
                         "for that");
    int r = call->container_id != NULL ? agent_v1_check_id(call->container_id, err) : 0;
    return r < 0 ? error_wrap(err, r, "'read_log.container_id' is invalid") : 0;
}

// A request with its response so far. The two files are read one after the other.
struct log_reading {
    struct api_v1_request q;
    const char *stderr_path; // NULL: there is only one file
    Mesos__V1__Agent__Response__ReadLog *body;
};

static void on_read(struct api_file_look *l)
{
    struct log_reading *reading = CONTAINER_OF(l->ctx, struct log_reading, q);
    if (l->status > 0) {
        api_v1_refuse(&reading->q, l->status, &l->err);
        return;
    }
    Mesos__V1__Agent__Response__ReadFile *piece =
        WIRE_NEW(http_arena(l->http), Mesos__V1__Agent__Response__ReadFile,
                 mesos__v1__agent__response__read_file);
    piece->size = (uint64_t)l->file_size;
    piece->data = (ProtobufCBinaryData){.data = (uint8_t *)l->data, .len = l->size};
    bool is_first = reading->body->stdout == NULL;
    *(is_first ? &reading->body->stdout : &reading->body->stderr) = piece;
    if (is_first && reading->stderr_path != NULL)
        api_v1_read(&reading->q, reading->stderr_path, "stderr_offset", on_read);
    else
        api_v1_respond(&reading->q, &reading->body->base);
}

// NULL if the outermost container is no executor's.
static const char *find_sandbox(struct api_v1_request *q, const Mesos__V1__ContainerID *id)
{
    const struct agent_daemon *d = q->ctx;
    if (id->parent == NULL) {
        const struct agent_executor *executor = map_get(&d->agent->containers, id->value);
        return executor != NULL ? executor->directory : NULL;
    }
    const char *outer = find_sandbox(q, id->parent);
    return outer != NULL ? arena_printf(http_arena(q->http), "%s/containers/%s", outer, id->value)
                         : NULL;
}

static void read_log(struct api_v1_request *q)
{
    const Mesos__V1__Agent__Call__ReadLog *call = (const void *)q->body;
    struct arena *arena = http_arena(q->http);
    struct log_reading *reading = arena_zalloc(arena, sizeof(*reading));
    *reading = (struct log_reading){.q = *q, .body = (void *)api_v1_make_body(q)};
    const char *path = "/slave/log";
    if (call->container_id != NULL) {
        const char *sandbox = find_sandbox(q, call->container_id);
        if (sandbox == NULL) {
            http_respond_text(q->http, 404, "Container '%s' cannot be found",
                              agent_container_id_text(call->container_id, arena));
            return;
        }
        path = arena_printf(arena, "%s/stdout", sandbox);
        reading->stderr_path = arena_printf(arena, "%s/stderr", sandbox);
    }
    api_v1_read(&reading->q, path, "stdout_offset", on_read);
}

// ---- UPDATE_CONTAINER_MEMORY_LIMIT ----

static int check_memory_limit(const struct api_v1_request *q, struct error *err)
{
    const Mesos__V1__Agent__Call__UpdateContainerMemoryLimit *call = (const void *)q->body;
    int r = agent_v1_check_id(call->container_id, err);
    if (r < 0)
        return error_wrap(err, r, "'update_container_memory_limit.container_id' is invalid");
    if (call->container_id->parent != NULL)
        return error_set(err, -EINVAL,
                         "'update_container_memory_limit.container_id' must identify a top-level "
                         "task container");
    if (!(call->memory_limit->value >= MEGABYTES_MIN && call->memory_limit->value <= MEGABYTES_MAX))
        return error_set(err, -EINVAL,
                         "'update_container_memory_limit.memory_limit' must be %d to %d megabytes",
                         MEGABYTES_MIN, MEGABYTES_MAX);
    return 0;
}

static void update_memory_limit(struct api_v1_request *q)
{
    const Mesos__V1__Agent__Call__UpdateContainerMemoryLimit *call = (const void *)q->body;
    struct agent_daemon *d = q->ctx;
    const char *id = call->container_id->value;
    double megabytes = call->memory_limit->value;
    struct error err;
    int r = agent_set_memory_limit(d->agent, id, (uint64_t)(megabytes * 1024 * 1024), &err);
    if (r < 0) {
        api_v1_refuse(q, r == -ENOENT ? 404 : r == -EBUSY || r == -ENOTSUP ? 409 : 500, &err);
        return;
    }
    log_info("An operator has set the memory limit of container %s to %.0fMB", id, megabytes);
    api_v1_respond_ok(q);
}

// A higher limit takes memory that no offer covers, as a standalone container does.
const struct api_v1_row agent_v1_clusterd_rows[] = {
    {"READ_LOG", ACTION_BY_CALL, read_log, check_read_log, 0},
    {"UPDATE_CONTAINER_MEMORY_LIMIT", ACTION_LAUNCH_STANDALONE_CONTAINER, update_memory_limit,
     check_memory_limit, 0},
    {0},
};
