// SPDX-License-Identifier: Apache-2.0
//
// POST /api/v1 of the agent: the operator API, which the executor of task groups uses as well.

#include "agentd/v1/v1.h"

static bool is_ready(void *ctx, struct http_request *r)
{
    const struct agent_daemon *d = ctx;
    if (d->agent->is_recovering) {
        http_respond_text(r, 503, "Agent has not finished recovery");
        return false;
    }
    return true;
}

// The Message-* headers are allowed only on streams, as in Mesos.
static bool check_headers(struct http_request *r)
{
    if (http_get_header(r, "Message-Content-Type") != NULL) {
        http_respond_text(
            r, 415, "Expecting 'Message-Content-Type' to be not set for non-streaming requests");
        return false;
    }
    if (http_get_header(r, "Message-Accept") != NULL &&
        (api_accepts(r, "Accept", CONTENT_JSON_NAME) ||
         api_accepts(r, "Accept", CONTENT_PROTOBUF_NAME))) {
        http_respond_text(r, 406,
                          "Expecting 'Message-Accept' to be not set for non-streaming responses");
        return false;
    }
    return true;
}

static void handle(void *ctx, struct http_request *r)
{
    struct agent_daemon *d = ctx;
    if (!http_is_in_parts(r))
        api_v1_handle(d->v1, r);
    else if (is_ready(ctx, r) && api_pass(r, ACTION_ATTACH_CONTAINER_INPUT) &&
             api_pass_on(r, ACTION_ATTACH_CONTAINER_INPUT, NULL, 0))
        agent_v1_take_input(d, r); // checks the ACLs once it knows the container
    agent_daemon_touch(d);
}

void agent_v1_add_routes(struct agent_daemon *d)
{
    static const struct api_route routes[] = {
        {"/api/v1", ACTION_BY_CALL, NULL, handle,
         "The operator API: calls about the agent and its containers, in JSON or protobuf."},
        {0},
    };
    static const struct api_v1_row *const tables[] = {
        agent_v1_look_rows,
        agent_v1_container_rows,
        agent_v1_session_rows,
        agent_v1_refuse_rows,
        agent_v1_clusterd_rows,
        api_v1_common_rows,
        NULL,
    };
    struct api_v1 *api = arena_calloc(d->arena, 1, sizeof(*api));
    *api = (struct api_v1){
        .call_name = "agent::Call",
        .call = &mesos__v1__agent__call__descriptor,
        .response = &mesos__v1__agent__response__descriptor,
        .tables = tables,
        .common = d->common,
        .is_ready = is_ready,
        .check_headers = check_headers,
        .admits = d->flags->serve_only_executors ? agent_admits_call : NULL,
        .ctx = d,
    };
    d->v1 = api;
    api_router_add(d->router, routes, d);
    api_router_add_calls(d->router, "/api/v1", api_v1_list, api);
}
