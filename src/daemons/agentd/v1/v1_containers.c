// SPDX-License-Identifier: Apache-2.0
//
// LAUNCH, WAIT, KILL and REMOVE of nested and standalone containers, under both the older names
// (..._NESTED_CONTAINER) and the newer ones. A launch is answered when the container runs or has
// failed to start. A wait is answered when it has ended, and so is the removal of one that is
// ending.

#include <errno.h>
#include <signal.h>
#include <string.h>

#include "agentd/v1/v1.h"
#include "base/codes.h"
#include "base/list.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "model/resources.h"
#include "model/validate.h"
#include "wire/wire.h"

// Requests that wait for one container.
struct agent_v1_waiters {
    struct list launches; // struct waiter
    struct list waits, removals;
};

struct waiter {
    struct list link;
    struct api_v1_request *q;
    char *container_id;
    bool is_session; // to be answered with its output
};

// ---- waiting ----

enum wait_kind { WAITS_FOR_LAUNCH, WAITS_FOR_END, WAITS_TO_REMOVE };

static void remove_now(struct api_v1_request *q, const char *container_id);

static void waiter_free(struct waiter *waiter)
{
    list_remove(&waiter->link);
    mem_free(waiter->container_id);
    mem_free(waiter);
}

static void drop_if_empty(struct agent_daemon *d, const char *container_id)
{
    struct agent_v1_waiters *waiters = map_get(&d->v1_waiters, container_id);
    if (waiters != NULL && list_is_empty(&waiters->launches) && list_is_empty(&waiters->waits) &&
        list_is_empty(&waiters->removals)) {
        map_remove(&d->v1_waiters, container_id);
        mem_free(waiters);
    }
}

// The client has disconnected.
static void on_abort(void *ctx, struct http_request *)
{
    struct waiter *waiter = ctx;
    struct agent_daemon *d = waiter->q->ctx;
    AUTO_FREE char *container_id = mem_strdup(waiter->container_id);
    if (waiter->is_session)
        containerizer_destroy(d->containerizer, container_id);
    waiter_free(waiter);
    drop_if_empty(d, container_id);
}

static struct waiter *wait_for(struct api_v1_request *q, const char *container_id,
                               enum wait_kind kind)
{
    struct agent_daemon *d = q->ctx;
    struct agent_v1_waiters *waiters = map_get(&d->v1_waiters, container_id);
    if (waiters == NULL) {
        waiters = mem_zalloc(sizeof(*waiters));
        list_init(&waiters->launches);
        list_init(&waiters->waits);
        list_init(&waiters->removals);
        map_put(&d->v1_waiters, container_id, waiters);
    }
    struct waiter *waiter = mem_zalloc(sizeof(*waiter));
    waiter->q = q;
    waiter->container_id = mem_strdup(container_id);
    struct list *lists[] = {&waiters->launches, &waiters->waits, &waiters->removals};
    list_append(lists[kind], &waiter->link);
    http_on_abort(q->http, on_abort, waiter);
    return waiter;
}

static struct api_v1_request *take(struct list *waiters, bool *ret_is_session)
{
    if (list_is_empty(waiters))
        return NULL;
    struct waiter *waiter = LIST_ENTRY(waiters->next, struct waiter, link);
    struct api_v1_request *q = waiter->q;
    *ret_is_session = waiter->is_session;
    http_on_abort(q->http, NULL, NULL);
    waiter_free(waiter);
    return q;
}

void agent_v1_container_launched(struct agent_daemon *d, const char *container_id)
{
    struct agent_v1_waiters *waiters = map_get(&d->v1_waiters, container_id);
    struct api_v1_request *q;
    bool is_session;
    while (waiters != NULL && (q = take(&waiters->launches, &is_session)) != NULL)
        if (is_session)
            agent_v1_begin_output(q, container_id, true);
        else
            api_v1_respond_ok(q);
    drop_if_empty(d, container_id);
}

// Serves WAIT_CONTAINER and WAIT_NESTED_CONTAINER, whose responses have fields of the same names.
// A standalone container's end is kept only until somebody has heard of it.
static void respond_end(struct api_v1_request *q, const char *container_id,
                        const struct container_termination *termination)
{
    struct agent_daemon *d = q->ctx;
    struct arena *arena = http_arena(q->http);
    ProtobufCMessage *body = api_v1_make_body(q);
    if (termination->has_status) {
        api_v1_set_has(body, "exit_status");
        *(int32_t *)api_v1_member(body, "exit_status") = termination->status;
    }
    if (termination->has_reason) {
        // A reason means that an isolator or the launcher failed the container. Mesos reports that
        // as TASK_FAILED.
        api_v1_set_has(body, "state");
        *(Mesos__V1__TaskState *)api_v1_member(body, "state") = MESOS__V1__TASK_STATE__TASK_FAILED;
        api_v1_set_has(body, "reason");
        *(Mesos__V1__TaskStatus__Reason *)api_v1_member(body, "reason") = termination->reason;
    }
    *(char **)api_v1_member(body, "message") = arena_strdup(arena, termination->message);
    if (termination->limited != NULL) {
        Mesos__V1__TaskResourceLimitation *limitation =
            WIRE_NEW(arena, Mesos__V1__TaskResourceLimitation, mesos__v1__task_resource_limitation);
        limitation->n_resources = resources_to_proto(
            termination->limited, arena, RESOURCES_NEW_FORM, false, &limitation->resources);
        *(Mesos__V1__TaskResourceLimitation **)api_v1_member(body, "limitation") = limitation;
    }
    containerizer_drop_end(d->containerizer, container_id);
    api_v1_respond(q, body);
}

// An executor removes no check whose launch was refused, and tries again at each interval.
static void remove_refused(struct agent_daemon *d, const char *container_id)
{
    AUTO_FREE char *sandbox = NULL;
    if (containerizer_remove(d->containerizer, container_id, &sandbox, NULL) == 0)
        agent_sandbox_remove_container(d, sandbox, container_id, NULL, NULL);
}

void agent_v1_container_terminated(struct agent_daemon *d, const char *container_id,
                                   const struct container_termination *termination)
{
    struct agent_v1_waiters *waiters = map_get(&d->v1_waiters, container_id);
    struct api_v1_request *q;
    bool is_session;
    const char *why =
        termination->message != NULL ? termination->message : "Container destroyed while launching";
    // This refusal says nothing of a task's health. After 503, an executor counts no failed check.
    bool is_guarded = termination->cause == CODE_NAMESPACE_REFUSED;
    bool is_refused_session = false;
    while (waiters != NULL && (q = take(&waiters->launches, &is_session)) != NULL) {
        is_refused_session = is_session && is_guarded;
        http_respond_text(q->http, is_refused_session ? 503 : 400, "%s", why);
    }
    while (waiters != NULL && (q = take(&waiters->waits, &is_session)) != NULL)
        respond_end(q, container_id, termination);
    while (waiters != NULL && (q = take(&waiters->removals, &is_session)) != NULL)
        remove_now(q, container_id);
    if (is_refused_session)
        remove_refused(d, container_id);
    drop_if_empty(d, container_id);
}

void agent_v1_containers_free(struct agent_daemon *d)
{
    MAP_FOREACH (&d->v1_waiters, entry) {
        struct agent_v1_waiters *waiters = entry->value;
        bool is_session;
        while (take(&waiters->launches, &is_session) != NULL ||
               take(&waiters->waits, &is_session) != NULL ||
               take(&waiters->removals, &is_session) != NULL) {
        }
        mem_free(waiters);
    }
    map_free(&d->v1_waiters);
}

// ---- checks ----

// The call's field name, such as "launch_container", for error messages.
static const char *member_name(const struct api_v1_request *q)
{
    return text_lower(arena_strdup(http_arena(q->http), q->name));
}

static const Mesos__V1__ContainerID *id_of(const struct api_v1_request *q)
{
    return *(Mesos__V1__ContainerID **)api_v1_member(q->body, "container_id");
}

static const Mesos__V1__CommandInfo *command_of(const struct api_v1_request *q)
{
    return *(Mesos__V1__CommandInfo **)api_v1_member(q->body, "command");
}

static const Mesos__V1__ContainerInfo *container_of(const struct api_v1_request *q)
{
    return *(Mesos__V1__ContainerInfo **)api_v1_member(q->body, "container");
}

static int check_id(const struct api_v1_request *q, struct error *err)
{
    const char *name = member_name(q);
    int r = agent_v1_check_id(id_of(q), err);
    if (r < 0)
        return error_wrap(err, r, "'%s.container_id' is invalid", name);
    // Only the newer calls accept standalone containers.
    if (id_of(q)->parent == NULL && strstr(name, "_nested_") != NULL)
        return error_set(err, -EINVAL, "Expecting '%s.container_id.parent' to be present", name);
    return 0;
}

static int check_launch_parts(const struct api_v1_request *q, struct error *err)
{
    const char *name = member_name(q);
    const Mesos__V1__CommandInfo *command = command_of(q);
    const Mesos__V1__ContainerInfo *container = container_of(q);
    struct error why;
    if (command != NULL && validate_command(command, &why) < 0)
        return error_set(err, -EINVAL, "'%s.command' is invalid: %s", name, why.text);
    if (container != NULL && validate_container(container, &why) < 0)
        return error_set(err, -EINVAL, "'%s.container' is invalid: %s", name, why.text);
    if (id_of(q)->parent != NULL && id_of(q)->parent->parent != NULL &&
        !validate_shares_cgroups(container)) {
        return error_set(err, -EINVAL,
                         "'%s' is invalid: containers nested at the second level or greater cannot "
                         "set 'share_cgroups' to 'false'",
                         name);
    }
    return 0;
}

static int check_launch_nested(const struct api_v1_request *q, struct error *err)
{
    int r = check_id(q, err);
    return r < 0 ? r : check_launch_parts(q, err);
}

// A standalone container bypasses the master, so it may not use reservations, volumes or revocable
// resources.
static int check_standalone_resources(Mesos__V1__Resource *const *messages, size_t count,
                                      struct error *err)
{
    for (size_t i = 0; i < count; i++) {
        const Mesos__V1__Resource *resource = messages[i];
        if (resource->n_reservations > 0 || resource->reservation != NULL ||
            (resource->role != NULL && strcmp(resource->role, "*") != 0)) {
            return error_set(err, -EINVAL, "'launch_container.resources' must be unreserved");
        }
        if (resource->disk != NULL && resource->disk->persistence != NULL) {
            return error_set(err, -EINVAL,
                             "'launch_container.resources' may not use persistent volumes");
        }
        if (resource->revocable != NULL)
            return error_set(err, -EINVAL, "'launch_container.resources' must be non-revocable");
    }
    return 0;
}

static int check_launch_amounts(const Mesos__V1__Agent__Call__LaunchContainer *body,
                                struct error *err)
{
    const Mesos__V1__ContainerID *parent = body->container_id->parent;
    if (parent != NULL && parent->parent != NULL && (body->n_resources > 0 || body->n_limits > 0)) {
        return error_set(err, -EINVAL,
                         "'launch_container' is invalid: containers nested at the second level or "
                         "greater cannot specify %s",
                         body->n_resources > 0 ? "resources" : "resource limits");
    }
    const Mesos__V1__LinuxInfo *info = body->container != NULL ? body->container->linux_info : NULL;
    if (parent == NULL && info != NULL && info->has_share_cgroups && info->share_cgroups) {
        return error_set(err, -EINVAL,
                         "'launch_container' is invalid: containers without a parent cannot set "
                         "'share_cgroups' to 'true'");
    }
    return 0;
}

static int check_launch(const struct api_v1_request *q, struct error *err)
{
    const Mesos__V1__Agent__Call__LaunchContainer *body = (const void *)q->body;
    int r = check_id(q, err);
    struct error why;
    if (r == 0 && validate_resources(body->resources, body->n_resources, &why) < 0)
        r = error_set(err, -EINVAL, "Invalid resources: %s", why.text);
    if (r == 0 && id_of(q)->parent == NULL)
        r = check_standalone_resources(body->resources, body->n_resources, err);
    if (r == 0)
        r = check_launch_parts(q, err);
    return r < 0 ? r : check_launch_amounts(body, err);
}

// ---- the calls ----

static void not_found(struct api_v1_request *q, const char *container_id)
{
    http_respond_text(q->http, 404, "Container %s cannot be found", container_id);
}

// The command's variables, except secrets: the containerizer adds those.
static char **make_environment(const Mesos__V1__CommandInfo *command, struct arena *arena)
{
    size_t count = command->environment != NULL ? command->environment->n_variables : 0, kept = 0;
    char **environment = arena_calloc(arena, count + 1, sizeof(environment[0]));
    for (size_t i = 0; i < count; i++) {
        const Mesos__V1__Environment__Variable *v = command->environment->variables[i];
        if (v->type == MESOS__V1__ENVIRONMENT__VARIABLE__TYPE__VALUE)
            environment[kept++] =
                arena_printf(arena, "%s=%s", v->name, v->value != NULL ? v->value : "");
    }
    return environment;
}

static int read_limits(const struct api_v1_request *q, struct container_limits *ret_limits,
                       struct error *err)
{
    const struct agent_daemon *d = q->ctx;
    if (strcmp(q->name, "LAUNCH_CONTAINER") != 0)
        return 0;
    const Mesos__V1__Agent__Call__LaunchContainer *body = (const void *)q->body;
    AUTO_RESOURCES struct resources *resources = NULL;
    int r = resources_from_proto(body->resources, body->n_resources, &resources, err);
    if (r < 0)
        return r;
    struct hard_limits limits = {0};
    for (size_t i = 0; i < body->n_limits; i++)
        hard_limits_note(&limits, body->limits[i]->key, body->limits[i]->value);
    if ((limits.cpus != HARD_LIMIT_UNSET &&
         !containerizer_isolates(d->containerizer, "cgroups/cpu")) ||
        (limits.mem != HARD_LIMIT_UNSET &&
         !containerizer_isolates(d->containerizer, "cgroups/mem"))) {
        return error_set(err, -ENOTSUP,
                         "Resource limits can only be set when the agent has loaded the isolators "
                         "'cgroups/cpu' and 'cgroups/mem'");
    }
    *ret_limits = container_limits_make(resources, &limits);
    return 0;
}

static int describe(const struct api_v1_request *q, struct container_spec *spec, struct error *err)
{
    const struct agent_daemon *d = q->ctx;
    const Mesos__V1__CommandInfo *command = command_of(q);
    const Mesos__V1__ContainerInfo *info = container_of(q);
    if ((command == NULL || command->value == NULL) && container_image_of(info) == NULL) {
        return error_set(err, -EINVAL,
                         "A container needs a command, or an image that says what to execute");
    }
    Mesos__V1__CommandInfo own = MESOS__V1__COMMAND_INFO__INIT; // runs the image's entry point
    own.has_shell = true;
    own.shell = false;
    command = command != NULL ? command : &own;
    spec->command = WIRE_COPY(spec->arena, Mesos__V1__CommandInfo, command);
    spec->user = spec->command->user;
    if (info != NULL)
        spec->info = WIRE_COPY(spec->arena, Mesos__V1__ContainerInfo, info);
    if (id_of(q)->parent == NULL) {
        AUTO_FREE char *sandbox = containerizer_standalone_sandbox(d->containerizer, spec->id);
        spec->sandbox = arena_strdup(spec->arena, sandbox);
        spec->is_standalone = true;
    }
    spec->environment = make_environment(command, spec->arena);
    return read_limits(q, &spec->limits, err);
}

// The default executor repeats a launch whose response was lost. Its task must not run twice, even
// if it has ended meanwhile.
static bool is_task_of_pod(const struct api_v1_request *q)
{
    const struct agent_daemon *d = q->ctx;
    const Mesos__V1__ContainerID *parent = id_of(q)->parent;
    if (parent == NULL || parent->parent != NULL || strcmp(q->name, "LAUNCH_CONTAINER") != 0)
        return false;
    const struct agent_executor *e = map_get(&d->agent->containers, parent->value);
    return e != NULL && e->info->type == MESOS__V1__EXECUTOR_INFO__TYPE__DEFAULT;
}

static void warn_of_limits(const struct agent_daemon *d, const struct container_spec *spec)
{
    if (spec->is_standalone && spec->limits.mem_bytes == 0 && spec->limits.mem_max_bytes == 0 &&
        containerizer_isolates(d->containerizer, "cgroups/mem"))
        log_warning("Container %s asks for no memory, so it is limited to 32MB", spec->id);
}

static int resolve_named(const struct agent_daemon *d, const char *user,
                         struct container_spec *spec, struct error *err)
{
    AUTO_FREE char *outermost = mem_strndup(spec->id, strcspn(spec->id, "."));
    return agent_resolve_named(d->agent, map_get(&d->agent->containers, outermost), user, spec,
                               err);
}

static bool has_range(const struct list *tasks, const struct agent_executor *executor,
                      const char *user, uint32_t first_id)
{
    LIST_FOREACH (tasks, struct agent_task, link, task) {
        const Mesos__V1__OciInfo *oci = container_oci_of(task->info->container);
        if (oci != NULL && oci->first_id == first_id &&
            text_is_equal(user,
                          agent_task_user(task->info, executor->info, executor->framework->info)))
            return true;
    }
    return false;
}

// Only the master gives out ranges of ids. With another one, a caller would get another's files.
static int check_range(const struct agent_daemon *d, const char *user,
                       const struct container_spec *spec, struct error *err)
{
    const Mesos__V1__OciInfo *oci = container_oci_of(spec->info);
    AUTO_FREE char *outermost = mem_strndup(spec->id, strcspn(spec->id, "."));
    const struct agent_executor *e = map_get(&d->agent->containers, outermost);
    if (oci == NULL || spec->is_session ||
        (e != NULL && has_range(&e->launched, e, user, oci->first_id)))
        return 0;
    return error_set(err, -EPERM,
                     "The runtime 'oci' is only for the containers of tasks that ask for it, with "
                     "their user and their range of ids");
}

static void launch(struct api_v1_request *q)
{
    bool is_session = strcmp(q->name, "LAUNCH_NESTED_CONTAINER_SESSION") == 0;
    if (!agent_v1_pass_launch(q, id_of(q), command_of(q), container_of(q), is_session))
        return;
    struct agent_daemon *d = q->ctx;
    const char *container_id = agent_container_id_text(id_of(q), http_arena(q->http));
    struct error err;
    const struct container_termination *end;
    int r = containerizer_nested_end(d->containerizer, container_id, &end);
    if (r > 0 || (r == 0 && is_task_of_pod(q))) {
        // A client that lost the response to its first call can go on to WAIT.
        http_respond_status(q->http, 202);
        return;
    }
    if (!agent_admits_launch(d, q->http))
        return;
    struct container_spec *spec = container_spec_new(container_id);
    spec->is_session = is_session;
    spec->is_among_strangers = acls_has_roster(d->agent->options.acls);
    r = describe(q, spec, &err);
    if (r == 0) {
        const char *user = spec->user != NULL ? spec->user : agent_v1_user(d, id_of(q));
        spec->is_of_member = agent_is_members_user(d->agent, user);
        spec->first_id = agent_find_first_id(d->agent, user);
        r = check_range(d, user, spec, &err);
        if (r == 0)
            r = resolve_named(d, user, spec, &err);
    }
    if (r == 0) {
        warn_of_limits(d, spec);
        r = containerizer_launch(d->containerizer, spec, &err);
    } else {
        container_spec_free(spec);
    }
    if (r < 0) {
        log_warning("Failed to launch container %s: %s", container_id, err.text);
        // -EEXIST: an interrupted launch of that id is still being cleaned up, so the client should
        // retry.
        http_respond_text(q->http, r == -EEXIST ? 503 : 400, "%s", err.text);
        return;
    }
    log_info("Launching container %s", container_id);
    wait_for(q, container_id, WAITS_FOR_LAUNCH)->is_session = is_session;
}

static int check_launch_session(const struct api_v1_request *q, struct error *err)
{
    int r = check_launch_nested(q, err);
    const Mesos__V1__Agent__Call__LaunchNestedContainerSession *body = (const void *)q->body;
    if (r == 0 && body->container != NULL && !validate_shares_cgroups(body->container)) {
        r = error_set(err, -EINVAL,
                      "'launch_nested_container_session.container.linux_info' is invalid: "
                      "'share_cgroups' cannot be set to 'false' for nested container sessions");
    }
    return r;
}

static void wait_container(struct api_v1_request *q)
{
    if (!agent_v1_pass(q, id_of(q), ACTION_WAIT_NESTED_CONTAINER, ACTION_WAIT_STANDALONE_CONTAINER))
        return;
    struct agent_daemon *d = q->ctx;
    const char *container_id = agent_container_id_text(id_of(q), http_arena(q->http));
    const struct container_termination *end;
    int r = containerizer_nested_end(d->containerizer, container_id, &end);
    if (r < 0)
        not_found(q, container_id);
    else if (r == 0)
        respond_end(q, container_id, end);
    else
        wait_for(q, container_id, WAITS_FOR_END);
}

static void kill_container(struct api_v1_request *q)
{
    if (!agent_v1_pass(q, id_of(q), ACTION_KILL_NESTED_CONTAINER, ACTION_KILL_STANDALONE_CONTAINER))
        return;
    struct agent_daemon *d = q->ctx;
    const char *container_id = agent_container_id_text(id_of(q), http_arena(q->http));
    int signal =
        api_v1_has(q->body, "signal") ? *(int32_t *)api_v1_member(q->body, "signal") : SIGKILL;
    struct error err;
    int r = containerizer_kill(d->containerizer, container_id, signal, &err);
    if (r < 0)
        http_respond_text(q->http, r == -ENOENT ? 404 : 500, "%s", err.text);
    else
        api_v1_respond_ok(q);
}

static void on_sandbox_moved(void *ctx, bool was_there, const struct error *err)
{
    struct api_v1_request *q = ctx;
    if (err != NULL)
        http_respond_text(q->http, 500, "Failed to remove the sandbox directory: %s", err->text);
    else if (!was_there && id_of(q)->parent == NULL)
        not_found(q, id_of(q)->value);
    else
        api_v1_respond_ok(q);
}

static void remove_now(struct api_v1_request *q, const char *container_id)
{
    struct agent_daemon *d = q->ctx;
    AUTO_FREE char *sandbox = NULL;
    struct error err;
    if (containerizer_remove(d->containerizer, container_id, &sandbox, &err) < 0)
        http_respond_text(q->http, 500, "%s", err.text);
    else
        agent_sandbox_remove_container(d, sandbox, container_id, on_sandbox_moved, q);
}

static void remove_container(struct api_v1_request *q)
{
    if (!agent_v1_pass(q, id_of(q), ACTION_REMOVE_NESTED_CONTAINER,
                       ACTION_REMOVE_STANDALONE_CONTAINER))
        return;
    struct agent_daemon *d = q->ctx;
    const char *container_id = agent_container_id_text(id_of(q), http_arena(q->http));
    if (containerizer_is_ending(d->containerizer, container_id))
        wait_for(q, container_id, WAITS_TO_REMOVE);
    else
        remove_now(q, container_id);
}

const struct api_v1_row agent_v1_container_rows[] = {
    {"LAUNCH_NESTED_CONTAINER", ACTION_LAUNCH_NESTED_CONTAINER, launch, check_launch_nested, 0},
    {"WAIT_NESTED_CONTAINER", ACTION_BY_CALL, wait_container, check_id, 0},
    {"KILL_NESTED_CONTAINER", ACTION_BY_CALL, kill_container, check_id, 0},
    {"REMOVE_NESTED_CONTAINER", ACTION_BY_CALL, remove_container, check_id, 0},
    {"LAUNCH_NESTED_CONTAINER_SESSION", ACTION_LAUNCH_NESTED_CONTAINER_SESSION, launch,
     check_launch_session, API_V1_STREAM},
    {"LAUNCH_CONTAINER", ACTION_BY_CALL, launch, check_launch, 0},
    {"WAIT_CONTAINER", ACTION_BY_CALL, wait_container, check_id, 0},
    {"KILL_CONTAINER", ACTION_BY_CALL, kill_container, check_id, 0},
    {"REMOVE_CONTAINER", ACTION_BY_CALL, remove_container, check_id, 0},
    {"PRUNE_IMAGES", ACTION_PRUNE_IMAGES, agent_v1_prune_images, NULL, API_V1_BODY_OPTIONAL},
    {0},
};
