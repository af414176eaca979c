// SPDX-License-Identifier: Apache-2.0
//
// --serve_only_executors: for an agent that only ends its tasks, and whose locks may be outdated.

#include "agentd/daemon.h"
#include "base/text.h"

static bool refuse(struct http_request *r)
{
    http_respond_text(r, 503, "This agent only ends its tasks (--serve_only_executors)");
    return false;
}

bool agent_admits_route(void *ctx, struct http_request *r)
{
    (void)ctx;
    enum action action = api_route_of(r)->action;
    if (action == ACTION_AS_EXECUTOR)
        return true;
    if (action == ACTION_BY_CALL && !http_is_in_parts(r)) // a container's input comes in parts
        return true;
    return refuse(r);
}

bool agent_admits_call(struct http_request *r, const char *name)
{
    return text_starts_with(name, "WAIT_") || text_starts_with(name, "KILL_") || refuse(r);
}
