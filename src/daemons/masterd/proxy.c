// SPDX-License-Identifier: Apache-2.0
//
// GET /agent/AGENT_ID/...: an agent's sandboxes and other views, for clients that reach only the
// master. The request is forwarded with its query (api/relay.h). Only the paths in the
// table are forwarded. The master's ACLs apply: what they hide is left out of the agent's lists.
//
// POST /agent/AGENT_ID/api/v1 forwards only KILL_CONTAINER. The dashboard needs it: the master has
// no call that kills a task, and the agent refuses calls from the master's page. The router has
// already checked the page's origin.

#include <stdio.h>
#include <string.h>

#include "api/file_volumes.h"
#include "api/relay.h"
#include "base/mem.h"
#include "base/text.h"
#include "masterd/owners.h"
#include "masterd/views/sight.h"
#include "proto/agent.pb-c.h"
#include "wire/json_tree.h"

// The actions are those of the agent's own rows.
static const struct target {
    const char *path;
    enum action action;
    bool lists_executors;
    bool is_only_ours; // agents of Apache Mesos lack it
} targets[] = {
    {"files/browse", ACTION_ACCESS_SANDBOX, false, false},
    {"files/read", ACTION_ACCESS_SANDBOX, false, false},
    {"files/download", ACTION_ACCESS_SANDBOX, false, false},
    {"files/debug", ACTION_GET_ENDPOINT_WITH_PATH, true, false},
    {"state", ACTION_VIEW_FRAMEWORK, false, false},
    {"containers", ACTION_GET_ENDPOINT_WITH_PATH, true, false},
    {"monitor/statistics", ACTION_GET_ENDPOINT_WITH_PATH, true, false},
    {"task-command", ACTION_VIEW_TASK, false, true},
    {"images", ACTION_GET_ENDPOINT_WITH_PATH, false, true},
    {"version", ACTION_VIEW_FRAMEWORK, false, false},
};

static const char call_path[] = "/api/v1";

// ---- asking ----

// The address in "slave(1)@127.0.0.1:5051", in the arena; false when it holds none.
static bool find_address(struct arena *arena, const char *pid, const char **ret_host,
                         uint16_t *ret_port)
{
    const char *at = strchr(pid, '@');
    const char *colon = at != NULL ? strrchr(at, ':') : NULL;
    int64_t port;
    if (colon == NULL || colon == at + 1 || text_parse_i64(colon + 1, &port, NULL) < 0 ||
        port < 1 || port > UINT16_MAX)
        return false;
    const char *host = at + 1;
    size_t size = (size_t)(colon - host);
    if (size > 2 && host[0] == '[' && host[size - 1] == ']') {
        host++;
        size -= 2;
    }
    *ret_host = arena_strndup(arena, host, size);
    *ret_port = (uint16_t)port;
    return true;
}

// Finds the agent's address. Responds with the reason when it returns false.
static bool locate(struct master_server *server, struct http_request *r, const char *id,
                   const char **ret_host, uint16_t *ret_port)
{
    const struct master *m = server->core;
    const struct agent *a = map_get(&m->agents, id);
    if (a != NULL && find_address(http_arena(r), a->pid, ret_host, ret_port))
        return true;
    if (a != NULL)
        http_respond_text(r, 502, "Agent %s: its address '%s' cannot be used\n", id, a->pid);
    else if (map_get(&m->recovered, id) != NULL)
        http_respond_text(r, 502,
                          "Agent %s: it has not reregistered since the master was elected\n", id);
    else if (map_get(&m->unreachable, id) != NULL)
        http_respond_text(r, 502, "Agent %s: it is unreachable\n", id);
    else if (map_get(&m->gone, id) != NULL)
        http_respond_text(r, 502, "Agent %s: it is gone\n", id);
    else
        http_respond_text(r, 404, "There is no agent '%s'\n", id);
    return false;
}

// ---- who may ask ----

// An agent of a secure cluster applies the client's rank itself. So the master may leave a question
// to it, unless the master's own rules hide something.
static bool leaves_to_agent(struct http_request *r, enum action action)
{
    static const enum action views[] = {ACTION_VIEW_FRAMEWORK, ACTION_VIEW_TASK,
                                        ACTION_VIEW_EXECUTOR, ACTION_VIEW_ROLE};
    const struct principal *who = api_principal(r);
    enum rank rank = acls_find_standing(who->acls, who->name).rank;
    if (!rank_is_member_or_viewer(rank))
        return false;
    for (size_t i = 0; i < ARRAY_COUNT(views); i++)
        if (!acls_rules_allow_all(who->acls, who->name, views[i]))
            return false;
    if (!acls_allow_any(who->acls, who->name, action) ||
        !acls_rules_allow_all(who->acls, who->name, action))
        return false;
    api_let(r, action, NULL);
    return true;
}

// A sandbox whose user the master does not know is open only to those who may read every user's.
static bool may_read_sandbox(const struct master_server *server, struct http_request *r,
                             const char *agent_id)
{
    const struct principal *who = api_principal(r);
    const char *path = http_query(r, "path"), *framework_id, *executor_id;
    bool is_sandbox =
        path != NULL && api_files_owner(http_arena(r), path, &framework_id, &executor_id);
    if (!is_sandbox && (path == NULL || strstr(path, "..") == NULL))
        return api_pass_on(r, ACTION_ACCESS_SANDBOX, (const char *[]){NULL}, 1);
    AUTO_OWNERS struct owners owners = {
        .master = server->core, .who = who, .agent_id = agent_id, .arena = http_arena(r)};
    const struct owner *owner = is_sandbox ? owners_find(&owners, framework_id, executor_id) : NULL;
    if (owner != NULL)
        return api_pass_on(r, ACTION_ACCESS_SANDBOX, owner->users, owner->user_count);
    if (leaves_to_agent(r, ACTION_ACCESS_SANDBOX))
        return true;
    if (acls_allow_all(api_router_acls(server->router), who->name, ACTION_ACCESS_SANDBOX))
        return api_pass_on(r, ACTION_ACCESS_SANDBOX, (const char *[]){NULL}, 1);
    api_audit(r, path, "the master does not know the user of that sandbox");
    api_forbid(r, ACTION_ACCESS_SANDBOX);
    return false;
}

// The user as whom the task runs. NULL if the task is unknown, or its framework is hidden.
static const char *task_user(const struct master_server *server, struct http_request *r)
{
    const char *framework_id = http_query(r, "framework_id"), *id = http_query(r, "task_id");
    if (framework_id == NULL || id == NULL)
        return NULL;
    const struct framework *f = master_any_framework(server->core, framework_id);
    if (f == NULL || !master_sees(api_principal(r), RECORD_FRAMEWORK, f))
        return NULL;
    const struct task *t = map_get(&f->tasks, id);
    LIST_FOREACH ((struct list *)(uintptr_t)&f->completed_tasks, const struct task, by_place, ended)
        if (t == NULL && strcmp(ended->id, id) == 0)
            t = ended;
    AUTO_FREE char *user = t != NULL ? master_task_user(t) : NULL;
    return user != NULL ? arena_strdup(http_arena(r), user) : NULL;
}

static bool may_look(const struct master_server *server, struct http_request *r,
                     const struct target *target, const char *agent_id)
{
    const char *object = NULL;
    if (target->action == ACTION_GET_ENDPOINT_WITH_PATH)
        object = arena_printf(http_arena(r), "/%s", target->path);
    else if (target->action == ACTION_ACCESS_SANDBOX)
        return may_read_sandbox(server, r, agent_id);
    else if (target->action == ACTION_VIEW_TASK)
        object = task_user(server, r);
    else
        return leaves_to_agent(r, target->action) || api_pass(r, target->action);
    return api_pass_on(r, target->action, &object, 1);
}

// Checks that the call is KILL_CONTAINER and is allowed. Responds when it returns false.
static bool may_kill(struct http_request *r)
{
    enum content_type type;
    ProtobufCMessage *message;
    if (!api_call_type(r, &type) ||
        !api_request_message(r, type, &mesos__v1__agent__call__descriptor, &message))
        return false;
    const Mesos__V1__Agent__Call *call = (const void *)message;
    const Mesos__V1__Agent__Call__KillContainer *kill = call->kill_container;
    if (call->type == MESOS__V1__AGENT__CALL__TYPE__KILL_CONTAINER) {
        // Only the agent knows the container's user; it checks its own ACLs.
        bool is_nested = kill != NULL && kill->container_id->parent != NULL;
        if (leaves_to_agent(r, ACTION_KILL_NESTED_CONTAINER))
            return true;
        return is_nested ? api_pass_on(r, ACTION_KILL_NESTED_CONTAINER, (const char *[]){NULL}, 1)
                         : api_pass(r, ACTION_KILL_STANDALONE_CONTAINER);
    }
    http_respond_text(r, 403, "Of an agent's calls only KILL_CONTAINER goes through the master\n");
    return false;
}

// ---- what the client may see ----

struct filter {
    const struct master_server *server;
    const char *agent_id;
};

// `item` is an element of a list of containers, or a path in files/debug.
static bool is_seen(struct owners *owners, const struct json_tree *item)
{
    const char *framework_id = json_tree_text(item, "framework_id");
    const char *executor_id = json_tree_text(item, "executor_id");
    if (item->key != NULL &&
        !api_files_owner(owners->arena, item->key, &framework_id, &executor_id))
        return true;
    const struct principal *who = owners->who;
    const struct owner *owner = owners_find(owners, framework_id, executor_id);
    static const enum action views[] = {ACTION_VIEW_FRAMEWORK, ACTION_VIEW_TASK,
                                        ACTION_VIEW_EXECUTOR, ACTION_VIEW_CONTAINER};
    bool sees = owner == NULL || !owner->is_hidden;
    for (size_t i = 0; owner == NULL && i < ARRAY_COUNT(views); i++)
        sees &= acls_allow_all(who->acls, who->name, views[i]);
    for (size_t i = 0; owner != NULL && item->key == NULL && i < owner->user_count; i++)
        sees &= principal_sees(who, ACTION_VIEW_CONTAINER, owner->users[i]);
    return sees;
}

static void respond_filtered(void *ctx, struct http_request *r, const struct buf *body)
{
    const struct filter *filter = ctx;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *all;
    struct error err;
    if (json_tree_read(arena, body->size > 0 ? body->data : "", body->size, &all, &err) < 0) {
        http_respond_text(r, 502, "Agent %s: its answer cannot be read: %s\n", filter->agent_id,
                          err.text);
        return;
    }
    AUTO_OWNERS struct owners owners = {.master = filter->server->core,
                                        .who = api_principal(r),
                                        .agent_id = filter->agent_id,
                                        .arena = arena};
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    bool is_object = all->type == JSON_TREE_OBJECT;
    json_begin(&w, &text);
    (is_object ? json_object_open : json_array_open)(&w);
    JSON_TREE_FOREACH (all, item) {
        if (!is_seen(&owners, item))
            continue;
        if (is_object)
            json_key(&w, item->key);
        json_tree_put(&w, item);
    }
    (is_object ? json_object_close : json_array_close)(&w);
    api_respond_json(r, &text);
}

// The master adds the padding itself, after it has filtered the JSON.
static const char *without_jsonp(struct arena *arena, const char *query)
{
    AUTO_BUF struct buf kept = BUF_INIT;
    for (const char *at = query; *at != '\0';) {
        size_t size = strcspn(++at, "&");
        if (!text_starts_with(at, "jsonp="))
            buf_printf(&kept, "%c%.*s", kept.size == 0 ? '?' : '&', (int)size, at);
        at += size;
    }
    return arena_strdup(arena, kept.data);
}

// ---- forwarding ----

// Forward a login only if agents must log in to this master. Otherwise anybody could add an agent
// and collect passwords. A login that the master did not ask for is meant for the agent.
static const char *authorization_for_agent(const struct master_server *server,
                                           const struct http_request *r)
{
    return api_principal(r)->name == NULL || server->knows_agents
               ? http_get_header(r, "Authorization")
               : NULL;
}

// Only in a secure cluster does the agent always learn who asks. Elsewhere it may rely on a
// firewall and on the master's rules.
static bool hides_volumes(const struct master_server *server, const struct http_request *r)
{
    return api_router_roster(server->router) == NULL &&
           !api_volumes_may_exec(server->router, r, NULL);
}

static void forward(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    if (!master_require_recovery(server, r))
        return;
    const char *path = http_path(r);
    const char *id = strstr(path, "/agent/");
    id = id != NULL ? id + strlen("/agent/") : "";
    const char *slash = strchr(id, '/');
    bool is_call = slash != NULL && strcmp(slash, call_path) == 0 && !api_is_get(r);
    if (!is_call && !api_require_method(r, "GET"))
        return;
    const struct target *target = NULL;
    for (size_t i = 0; slash != NULL && i < ARRAY_COUNT(targets); i++)
        if (strcmp(slash + 1, targets[i].path) == 0)
            target = &targets[i];
    if (target == NULL && !is_call) {
        http_respond_text(r, 404, "There is nothing at '%s'\n", path);
        return;
    }
    id = arena_strndup(http_arena(r), id, (size_t)(slash - id));
    if (is_call ? !may_kill(r) : !may_look(server, r, target, id))
        return;
    const char *host;
    uint16_t port;
    if (!locate(server, r, id, &host, &port))
        return;
    const struct agent *a = map_get(&server->core->agents, id);
    if (!is_call && target->is_only_ours && a->is_mesos) {
        http_respond_text(r, 404, "Agent %s is one of Apache Mesos, which does not show this\n",
                          id);
        return;
    }
    bool is_filtered = !is_call && target->lists_executors && api_principal(r)->acls != NULL;
    const char *query = strchr(http_raw_target(r), '?');
    if (is_filtered && query != NULL)
        query = without_jsonp(http_arena(r), query);
    if (!is_call && target->action == ACTION_ACCESS_SANDBOX && query != NULL &&
        hides_volumes(server, r))
        query = arena_printf(http_arena(r), "?" API_NO_VOLUMES "=1&%s", query + 1);
    struct relay_order order = {
        .host = host,
        .port = port,
        .name = arena_printf(http_arena(r), "Agent %s", id),
        .target = arena_printf(http_arena(r), "/%s%s", is_call ? call_path + 1 : target->path,
                               query != NULL ? query : ""),
        .is_agent = true,
        .machine = master_agent_owner(server->core, id),
        .authorization = authorization_for_agent(server, r),
    };
    if (is_filtered) {
        order.rewrite = respond_filtered;
        order.ctx = arena_dup(http_arena(r), &(struct filter){server, id}, sizeof(struct filter));
    }
    relay_request(&server->relays, r, &order);
}

const struct api_route master_proxy_routes[] = {
    {"/agent", ACTION_BY_TARGET, "GET,POST", forward,
     "An agent's `files/browse`, `files/read`, `files/download`, `files/debug`, `state`, "
     "`containers`, `monitor/statistics`, `task-command`, `images` and `version`, at "
     "/agent/AGENT_ID/..., through the master; and its call KILL_CONTAINER, POSTed to "
     "/agent/AGENT_ID/api/v1."},
    {0},
};
