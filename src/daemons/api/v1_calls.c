// SPDX-License-Identifier: Apache-2.0
//
// The calls of /api/v1 that both daemons have. They access the messages' members by name.

#include <errno.h>

#include "api/common.h"
#include "api/v1_common.h"
#include "proto/mesos.pb-c.h"
#include "wire/wire.h"

static void get_health(struct api_v1_request *q)
{
    ProtobufCMessage *body = api_v1_make_body(q);
    *(protobuf_c_boolean *)api_v1_member(body, "healthy") = api_is_healthy(q->api->common);
    api_v1_respond(q, body);
}

static void get_flags(struct api_v1_request *q)
{
    Mesos__V1__Flag **flags;
    size_t count = api_list_flags(q->api->common, http_arena(q->http), &flags);
    ProtobufCMessage *body = api_v1_make_body(q);
    api_v1_set_list(body, "flags", flags, count);
    api_v1_respond(q, body);
}

static void get_version(struct api_v1_request *q)
{
    ProtobufCMessage *body = api_v1_make_body(q);
    *(Mesos__V1__VersionInfo **)api_v1_member(body, "version_info") =
        api_make_version(http_arena(q->http));
    api_v1_respond(q, body);
}

// The timeout is only validated, since no metric has to be waited for.
static int check_get_metrics(const struct api_v1_request *q, struct error *err)
{
    const Mesos__V1__DurationInfo *timeout =
        *(Mesos__V1__DurationInfo **)api_v1_member(q->body, "timeout");
    if (timeout != NULL && timeout->nanoseconds < 0)
        return error_set(err, -EINVAL, "'get_metrics.timeout' is negative");
    return 0;
}

static void get_metrics(struct api_v1_request *q)
{
    if (api_answer_metrics(q->api->common, q->http,
                           q->type == CONTENT_PROTOBUF ? METRICS_V1_PROTOBUF : METRICS_V1_JSON))
        return;
    Mesos__V1__Metric **metrics;
    size_t count = api_list_metrics(q->api->common, http_arena(q->http), &metrics);
    ProtobufCMessage *body = api_v1_make_body(q);
    api_v1_set_list(body, "metrics", metrics, count);
    api_v1_respond(q, body);
}

static void get_logging_level(struct api_v1_request *q)
{
    ProtobufCMessage *body = api_v1_make_body(q);
    *(uint32_t *)api_v1_member(body, "level") = (uint32_t)api_get_verbosity(q->api->common);
    api_v1_respond(q, body);
}

static int check_set_logging_level(const struct api_v1_request *q, struct error *err)
{
    uint32_t level = *(uint32_t *)api_v1_member(q->body, "level");
    const Mesos__V1__DurationInfo *duration =
        *(Mesos__V1__DurationInfo **)api_v1_member(q->body, "duration");
    if (level > INT32_MAX)
        return error_set(err, -EINVAL, "Invalid 'set_logging_level.level' %u", level);
    if (duration->nanoseconds < 0)
        return error_set(err, -EINVAL, "'set_logging_level.duration' is negative");
    return 0;
}

static void set_logging_level(struct api_v1_request *q)
{
    const Mesos__V1__DurationInfo *duration =
        *(Mesos__V1__DurationInfo **)api_v1_member(q->body, "duration");
    api_set_verbosity(q->api->common, (int)*(uint32_t *)api_v1_member(q->body, "level"),
                      duration->nanoseconds);
    api_v1_respond_ok(q);
}

static void tell_files(struct api_file_look *l)
{
    struct api_v1_request *q = l->ctx;
    if (l->status > 0) {
        api_v1_refuse(q, l->status, &l->err);
        return;
    }
    ProtobufCMessage *body = api_v1_make_body(q);
    api_v1_set_list(body, "file_infos", l->files, l->file_count);
    api_v1_respond(q, body);
}

static void list_files(struct api_v1_request *q)
{
    api_files_list(q->api->common, q->http, *(char **)api_v1_member(q->body, "path"), tell_files,
                   q);
}

static int check_read_file(const struct api_v1_request *q, struct error *err)
{
    if (*(uint64_t *)api_v1_member(q->body, "offset") > INT64_MAX)
        return error_set(err, -EINVAL, "'read_file.offset' is too large");
    return 0;
}

static void tell_piece(struct api_file_look *l)
{
    struct api_v1_request *q = l->ctx;
    if (l->status > 0) {
        api_v1_refuse(q, l->status, &l->err);
        return;
    }
    ProtobufCMessage *body = api_v1_make_body(q);
    *(uint64_t *)api_v1_member(body, "size") = (uint64_t)l->file_size;
    *(ProtobufCBinaryData *)api_v1_member(body, "data") =
        (ProtobufCBinaryData){.data = (uint8_t *)l->data, .len = l->size};
    api_v1_respond(q, body);
}

static int64_t size_member(const struct api_v1_request *q, const char *name)
{
    uint64_t value = *(uint64_t *)api_v1_member(q->body, name);
    return value > INT64_MAX ? INT64_MAX : (int64_t)value;
}

void api_v1_read(struct api_v1_request *q, const char *path, const char *offset,
                 void (*tell)(struct api_file_look *l))
{
    api_files_read_piece(q->api->common, q->http, path, size_member(q, offset),
                         api_v1_has(q->body, "length") ? size_member(q, "length") : -1,
                         tell != NULL ? tell : tell_piece, q);
}

static void read_file(struct api_v1_request *q)
{
    api_v1_read(q, *(char **)api_v1_member(q->body, "path"), "offset", NULL);
}

const struct api_v1_row api_v1_common_rows[] = {
    {"GET_HEALTH", ACTION_ANY_PRINCIPAL, get_health, NULL, 0},
    {"GET_FLAGS", ACTION_VIEW_FLAGS, get_flags, NULL, 0},
    {"GET_VERSION", ACTION_ANY_PRINCIPAL, get_version, NULL, 0},
    {"GET_METRICS", ACTION_ANY_PRINCIPAL, get_metrics, check_get_metrics, 0},
    {"GET_LOGGING_LEVEL", ACTION_ANY_PRINCIPAL, get_logging_level, NULL, 0},
    {"SET_LOGGING_LEVEL", ACTION_SET_LOG_LEVEL, set_logging_level, check_set_logging_level, 0},
    {"LIST_FILES", ACTION_BY_CALL, list_files, NULL, 0},
    {"READ_FILE", ACTION_BY_CALL, read_file, check_read_file, 0},
    {0},
};
