// SPDX-License-Identifier: Apache-2.0
//
// POST /api/v1/scheduler. The checks that need no cluster state are made here, in Mesos' order; the
// core makes the others. The response to SUBSCRIBE is the event stream, with one record per chunk.

#include <errno.h>
#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "masterd/internal.h"
#include "model/framework.h"
#include "model/validate.h"
#include "net/goodbye.h"
#include "net/http_origin.h"
#include "net/launch_ports.h"

struct scheduler_stream {
    struct master_listener base;
    struct master_server *server;
    struct http_stream *http;
    enum content_type type;
    struct list link;
};

static void stream_free(struct scheduler_stream *stream)
{
    list_remove(&stream->link);
    mem_free(stream);
}

static void stream_send(struct master_listener *listener, const Mesos__V1__Scheduler__Event *event)
{
    struct scheduler_stream *stream = CONTAINER_OF(listener, struct scheduler_stream, base);
    api_stream_send(stream->http, stream->type, &event->base);
}

static size_t stream_count_waiting(const struct master_listener *listener)
{
    return http_stream_queued(CONTAINER_OF(listener, struct scheduler_stream, base)->http);
}

static void stream_close(struct master_listener *listener)
{
    struct scheduler_stream *stream = CONTAINER_OF(listener, struct scheduler_stream, base);
    http_stream_close(stream->http);
    stream_free(stream);
}

static const struct master_listener_ways stream_ways = {
    .send = stream_send,
    .count_waiting = stream_count_waiting,
    .close = stream_close,
};

static void on_stream_closed(void *ctx, struct http_stream *http)
{
    struct scheduler_stream *stream = ctx;
    struct master_server *server = stream->server;
    if (http_stream_overflowed(http)) {
        const struct framework *f = stream->base.base.framework;
        server->slow_streams_closed++;
        log_error("Disconnecting framework %s (%s): it does not read its events, and more than "
                  "--max_event_stream_size=%zuB of them wait",
                  f != NULL ? f->id : "?", f != NULL ? f->info->name : "not subscribed",
                  server->event_stream_size_max);
    }
    bool lost_its_door = http_stream_lacks_goodbye(http) && !http_stream_overflowed(http);
    if (http_stream_was_cut(http) || lost_its_door)
        master_subscriber_cut(server->core, &stream->base.base, env_now(server->env));
    else
        master_subscriber_closed(server->core, &stream->base.base, env_now(server->env));
    stream_free(stream);
    master_server_touch(server);
}

void master_scheduler_free_all(struct master_server *server)
{
    LIST_FOREACH (&server->streams, struct scheduler_stream, link, stream) {
        http_stream_close(stream->http);
        stream_free(stream);
    }
}

void master_make_stream_id(char ret_id[UUID_TEXT_SIZE])
{
    struct prng prng;
    prng_seed(&prng, env_random_u64());
    struct uuid uuid = uuid_random(&prng);
    uuid_text(&uuid, ret_id);
}

static void subscribe(struct master_server *server, struct http_request *r,
                      Mesos__V1__Scheduler__Call *call, enum content_type request_type)
{
    enum content_type type;
    bool recordio;
    // Mesos accepts JSON and protobuf here, and its error text names only those. We accept RecordIO
    // too.
    if (!api_accepts(r, "Accept", CONTENT_RECORDIO_NAME) &&
        !api_response_type(r, request_type, false, &type, &recordio))
        return;
    if (!api_response_type(r, request_type, true, &type, &recordio))
        return;
    if (http_get_common_header(r, HTTP_MESOS_STREAM_ID) != NULL) {
        http_respond_text(r, 400,
                          "Subscribe calls should not include the 'Mesos-Stream-Id' header");
        return;
    }
    if (!master_require_own_cluster(server, r))
        return;
    char id[UUID_TEXT_SIZE];
    master_make_stream_id(id);
    struct scheduler_stream *stream = mem_zalloc(sizeof(*stream));
    stream->base.ways = &stream_ways;
    stream->base.base.takes_use = type == CONTENT_PROTOBUF;
    stream->server = server;
    stream->type = type;
    list_append(&server->streams, &stream->link);
    const struct http_header headers[] = {{"Mesos-Stream-Id", id},
                                          {LAUNCH_PORTS_HEADER, server->launch_ports}};
    size_t count = ARRAY_COUNT(headers) - (server->launch_ports == NULL);
    master_leader_add_header(server, r);
    stream->http = api_respond_stream(r, type, recordio, headers, count, on_stream_closed, stream);
    master_subscribe(server->core, call->subscribe, &stream->base.base, id, env_now(server->env));
    master_server_touch(server);
}

static Mesos__V1__FrameworkInfo *find_info(const Mesos__V1__Scheduler__Call *call)
{
    if (call->subscribe != NULL)
        return call->subscribe->framework_info;
    return call->update_framework != NULL ? call->update_framework->framework_info : NULL;
}

// An admin may act for any framework. If she names no principal, a framework keeps the one it has.
static void keep_principal(struct http_request *r, const struct framework *f,
                           Mesos__V1__FrameworkInfo *info)
{
    if (info != NULL && info->principal == NULL && f != NULL && !master_framework_is_unsettled(f))
        info->principal = arena_strdup(http_arena(r), f->info->principal);
}

// Whether `principal` is "ann:member", and `named` is "ann".
static bool is_capped_form(const char *principal, const char *named)
{
    return named != NULL && text_starts_with(principal, named) &&
           strcmp(principal + strlen(named), PRINCIPAL_MEMBER_SUFFIX) == 0;
}

// A framework that has logged in must use that principal in every call. Returns 0 or -EINVAL.
static int check_principal(const struct master_server *server, struct http_request *r,
                           const Mesos__V1__Scheduler__Call *call, struct error *err)
{
    const char *principal = api_principal(r)->name;
    if (principal == NULL)
        return 0;
    Mesos__V1__FrameworkInfo *info = find_info(call);
    bool subscribes = call->type == MESOS__V1__SCHEDULER__CALL__TYPE__SUBSCRIBE;
    const Mesos__V1__FrameworkID *id = subscribes && info != NULL ? info->id : call->framework_id;
    const struct framework *f = id != NULL ? map_get(&server->core->frameworks, id->value) : NULL;
    const struct acls *acls = api_router_acls(server->router);
    enum rank rank = acls_find_standing(acls, principal).rank;
    if (rank == RANK_ADMIN) {
        keep_principal(r, f, info);
        return 0;
    }
    if (rank == RANK_MEMBER && info != NULL && is_capped_form(principal, info->principal))
        info->principal = NULL;
    const char *other = info != NULL && info->principal != NULL ? info->principal : principal;
    if (f != NULL && !subscribes)
        other = f->info->principal;
    if (rank == RANK_MEMBER && other != NULL && is_capped_form(other, principal) && info == NULL)
        other = principal; // she was an admin when she subscribed
    // The core would take a login of a file for an admin.
    if (f != NULL && rank == RANK_UNLISTED && acls_has_roster(acls) &&
        (master_framework_is_unsettled(f) || framework_is_service(f->info)) &&
        text_is_equal(principal, other))
        other = f->info->principal;
    if (!text_is_equal(principal, other))
        return error_set(err, -EINVAL,
                         "Authenticated principal '%s' does not match principal '%s' set in "
                         "`FrameworkInfo`",
                         principal, other != NULL ? other : "");
    if (info != NULL && info->principal == NULL)
        info->principal = (char *)(uintptr_t)principal;
    return 0;
}

// The id of what the call ends, or NULL. No ACL covers these calls, so they are audited here.
static const char *ended_by(const Mesos__V1__Scheduler__Call *call)
{
    switch (call->type) {
    case MESOS__V1__SCHEDULER__CALL__TYPE__TEARDOWN:
        return call->framework_id->value;
    case MESOS__V1__SCHEDULER__CALL__TYPE__KILL:
        return call->kill->task_id->value;
    case MESOS__V1__SCHEDULER__CALL__TYPE__SHUTDOWN:
        return call->shutdown->executor_id->value;
    default:
        return NULL;
    }
}

bool master_scheduler_check(struct master_server *server, struct http_request *r,
                            Mesos__V1__Scheduler__Call *call)
{
    struct error err;
    if (validate_scheduler_call(call, &err) < 0) {
        http_respond_text(r, 400, "Failed to validate scheduler::Call: %s", err.text);
        return false;
    }
    bool is_new = call->type == MESOS__V1__SCHEDULER__CALL__TYPE__SUBSCRIBE;
    if (check_principal(server, r, call, &err) < 0) {
        http_respond_text(r, 400, "%s%s", is_new ? "Failed to validate scheduler::Call: " : "",
                          err.text);
        return false;
    }
    api_tell_call(r, wire_enum_name(&mesos__v1__scheduler__call__type__descriptor, call->type));
    // The core asks the ACLs for each role.
    return (!is_new && call->type != MESOS__V1__SCHEDULER__CALL__TYPE__UPDATE_FRAMEWORK) ||
           (api_pass(r, ACTION_REGISTER_FRAMEWORK) &&
            api_pass_on(r, ACTION_REGISTER_FRAMEWORK, NULL, 0));
}

int master_scheduler_call(struct master_server *server, struct http_request *r,
                          Mesos__V1__Scheduler__Call *call, const char *stream_id,
                          struct error *err)
{
    const char *ended = ended_by(call);
    int status = master_call(server->core, call, stream_id, r, env_now(server->env), err);
    if (ended != NULL)
        api_audit(r, ended, status >= 400 ? err->text : NULL);
    return status;
}

// Drivers of libmesos do not come here, since they abort when they get another id. Returns false
// after it has responded.
static bool complete_ids(const struct master_server *server, struct http_request *r,
                         Mesos__V1__Scheduler__Call *call)
{
    const struct principal *who = api_principal(r);
    if (!acls_has_roster(who->acls))
        return true;
    const Mesos__V1__FrameworkInfo *info = find_info(call);
    Mesos__V1__FrameworkID *ids[] = {call->framework_id, info != NULL ? info->id : NULL};
    for (size_t i = 0; i < ARRAY_COUNT(ids); i++) {
        struct error err;
        if (master_complete_framework_id(server->core, who->name, http_arena(r), ids[i],
                                         env_now(server->env), &err) < 0) {
            http_respond_text(r, 503, "%s", err.text);
            return false;
        }
    }
    return true;
}

static void scheduler(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    if (!master_require_recovery(server, r))
        return;
    enum content_type type;
    ProtobufCMessage *message;
    if (!api_call_type(r, &type) ||
        !api_request_message_pinned(r, type, &mesos__v1__scheduler__call__descriptor,
                                    MASTER_CALL_PINNED, &message))
        return;
    Mesos__V1__Scheduler__Call *call = (Mesos__V1__Scheduler__Call *)message;
    if (!complete_ids(server, r, call) || !master_scheduler_check(server, r, call))
        return;
    if (call->type == MESOS__V1__SCHEDULER__CALL__TYPE__SUBSCRIBE) {
        subscribe(server, r, call, type);
        return;
    }
    enum content_type unused;
    bool recordio;
    if (call->type == MESOS__V1__SCHEDULER__CALL__TYPE__RECONCILE_OPERATIONS &&
        !api_response_type(r, type, false, &unused, &recordio))
        return;
    const char *stream_id = http_get_common_header(r, HTTP_MESOS_STREAM_ID);
    struct error err;
    int status = master_scheduler_call(server, r, call, stream_id, &err);
    master_server_touch(server);
    if (status != 0) // else the core responds later
        master_v1_answer(server, r, status, status >= 400 ? err.text : NULL);
}

const struct api_route master_scheduler_routes[] = {
    {"/api/v1/scheduler", ACTION_AS_FRAMEWORK, NULL, scheduler,
     "The scheduler API: what frameworks call."},
    {0},
};
