// SPDX-License-Identifier: Apache-2.0
//
// --serve_only_executors: for an agent that only ends its tasks, and whose locks may be outdated.

#include "agentd/daemon.h"
#include "base/text.h"

bool agent_is_last(const struct agent_daemon *d)
{
    return text_is_equal(d->flags->recover, "end_tasks") || d->flags->serve_only_executors;
}

static bool refuse(struct http_request *r, int status)
{
    http_respond_text(r, status, "This agent only ends its tasks (--serve_only_executors)");
    return false;
}

bool agent_admits_route(void *, struct http_request *r)
{
    enum action action = api_route_of(r)->action;
    if (action == ACTION_AS_EXECUTOR)
        return true;
    if (action == ACTION_BY_CALL && !http_is_in_parts(r)) // a container's input comes in parts
        return true;
    return refuse(r, 503);
}

bool agent_admits_call(struct http_request *r, const char *name)
{
    if (text_is_equal(name, "LAUNCH_CONTAINER") || text_is_equal(name, "LAUNCH_NESTED_CONTAINER"))
        return true; // it may be a repeat; see agent_admits_launch
    return text_starts_with(name, "WAIT_") || text_starts_with(name, "KILL_") || refuse(r, 503);
}

bool agent_admits_caller(const struct agent_daemon *d, struct http_request *r,
                         const struct agent_executor *e)
{
    if (!d->flags->serve_only_executors || (e != NULL && !agent_is_stranger(d, r, e)))
        return true;
    api_audit(r, e != NULL ? e->id : "", "it does not come from the container's executor");
    return refuse(r, 403);
}

// Refuses with 403. After a 503, a pod's executor would repeat the launch, and never end.
bool agent_admits_launch(const struct agent_daemon *d, struct http_request *r)
{
    return !d->flags->serve_only_executors || refuse(r, 403);
}
