// SPDX-License-Identifier: Apache-2.0
//
// The master's v1 operator API: its endpoint, and the calls about the master and about taking
// agents out of service. Other calls have their handler and their row in the file of their subject.

#include "masterd/v1.h"

#include <errno.h>

#include "base/codes.h"
#include "proto/master.pb-c.h"
#include "wire/wire.h"

static void get_master(struct api_v1_request *q)
{
    struct master_server *server = q->ctx;
    Mesos__V1__Master__Response__GetMaster *body =
        (Mesos__V1__Master__Response__GetMaster *)api_v1_make_body(q);
    body->master_info = (Mesos__V1__MasterInfo *)(uintptr_t)master_info(server->core);
    body->has_start_time = true;
    body->start_time = (double)server->started.wall / (double)NS_PER_S;
    body->has_elected_time = true;
    body->elected_time = (double)server->elected.wall / (double)NS_PER_S;
    api_v1_respond(q, &body->base);
}

static void teardown(struct api_v1_request *q)
{
    const Mesos__V1__Master__Call__Teardown *body =
        (const Mesos__V1__Master__Call__Teardown *)q->body;
    master_teardown_for(q->ctx, q->http, body->framework_id->value);
}

// ---- agents out of service ----

void master_v1_answer(void *, void *waiter, int status, const char *text)
{
    if (text != NULL)
        http_respond_text(waiter, status, "%s", text);
    else
        http_respond_status(waiter, status);
}

void master_v1_finish(struct master_server *server, struct http_request *r, int status,
                      const struct error *err)
{
    if (status >= 400 && err->cause != CODE_NONE)
        http_add_answer_header(r, CODE_HEADER, code_name(err->cause));
    if (status > 0)
        master_v1_answer(server, r, status, status == 200 ? NULL : err->text);
    master_server_touch(server);
}

// Each of these calls names an agent and nothing else.
static void change_agent(struct api_v1_request *q,
                         int (*change)(struct master *m, const char *agent_id, void *waiter,
                                       struct instant now, struct error *err))
{
    struct master_server *server = q->ctx;
    const Mesos__V1__AgentID *id = *(Mesos__V1__AgentID **)api_v1_member(q->body, "agent_id");
    struct error err;
    int status = change(server->core, id->value, q->http, env_now(server->env), &err);
    master_v1_finish(server, q->http, status, &err);
}

static void mark_agent_gone(struct api_v1_request *q)
{
    change_agent(q, master_mark_agent_gone);
}

static void deactivate_agent(struct api_v1_request *q)
{
    change_agent(q, master_deactivate_agent);
}

static void reactivate_agent(struct api_v1_request *q)
{
    change_agent(q, master_reactivate_agent);
}

// The grace period must fit into 64 bits of nanoseconds.
static int check_drain_agent(const struct api_v1_request *q, struct error *err)
{
    const Mesos__V1__Master__Call__DrainAgent *body =
        (const Mesos__V1__Master__Call__DrainAgent *)q->body;
    const Google__Protobuf__Duration *grace = body->max_grace_period;
    if (grace == NULL)
        return 0;
    if (grace->seconds < 0 || grace->nanos < 0)
        return error_set(err, -EINVAL, "'drain_agent.max_grace_period' is negative");
    if (grace->nanos >= NS_PER_S || grace->seconds >= INT64_MAX / NS_PER_S)
        return error_set(err, -EINVAL, "'drain_agent.max_grace_period' is not a valid duration");
    return 0;
}

static void drain_agent(struct api_v1_request *q)
{
    struct master_server *server = q->ctx;
    const Mesos__V1__Master__Call__DrainAgent *body =
        (const Mesos__V1__Master__Call__DrainAgent *)q->body;
    struct master_drain_options options = {.mark_gone = body->has_mark_gone && body->mark_gone};
    const Google__Protobuf__Duration *grace = body->max_grace_period;
    if (options.mark_gone && !api_pass(q->http, ACTION_MARK_AGENT_GONE))
        return;
    if (grace != NULL) {
        options.has_grace_period = true;
        options.grace_period_ns = grace->seconds * NS_PER_S + grace->nanos;
    }
    struct error err;
    int status = master_drain_agent(server->core, body->agent_id->value, &options, q->http,
                                    env_now(server->env), &err);
    master_v1_finish(server, q->http, status, &err);
}

static void read_log(struct api_v1_request *q)
{
    api_v1_read(q, "/master/log", "offset", NULL);
}

static const struct api_v1_row rows[] = {
    {"READ_LOG", ACTION_ACCESS_MESOS_LOG, read_log, NULL, 0},
    {"MARK_AGENT_GONE", ACTION_MARK_AGENT_GONE, mark_agent_gone, NULL, 0},
    {"DEACTIVATE_AGENT", ACTION_DEACTIVATE_AGENT, deactivate_agent, NULL, 0},
    {"REACTIVATE_AGENT", ACTION_REACTIVATE_AGENT, reactivate_agent, NULL, 0},
    {"DRAIN_AGENT", ACTION_DRAIN_AGENT, drain_agent, check_drain_agent, 0},
    {"GET_MASTER", ACTION_ANY_PRINCIPAL, get_master, NULL, 0},
    {"TEARDOWN", ACTION_TEARDOWN_FRAMEWORK, teardown, NULL, 0},
    {0},
};

static bool is_ready(void *ctx, struct http_request *r)
{
    return master_require_recovery(ctx, r);
}

static void handle(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    api_v1_handle(&server->v1, r);
}

static const struct api_route routes[] = {
    {"/api/v1", ACTION_BY_CALL, NULL, handle,
     "The operator API: calls about the cluster, in JSON or protobuf."},
    {0},
};

void master_v1_add_routes(struct master_server *server)
{
    static const struct api_v1_row *const tables[] = {
        master_state_calls,     master_roles_calls,
        master_events_calls,    master_operations_calls,
        master_quota_calls,     master_maintenance_calls,
        master_allocator_calls, rows,
        api_v1_common_rows,     NULL};
    server->v1 = (struct api_v1){
        .call_name = "master::Call",
        .call = &mesos__v1__master__call__descriptor,
        .response = &mesos__v1__master__response__descriptor,
        .tables = tables,
        .common = server->common,
        .is_ready = is_ready,
        .ctx = server,
    };
    api_router_add(server->router, routes, server);
    api_router_add_calls(server->router, "/api/v1", api_v1_list, &server->v1);
}
