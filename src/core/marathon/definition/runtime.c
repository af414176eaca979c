// SPDX-License-Identifier: Apache-2.0

#include "marathon/definition/runtime.h"
#include "marathon/definition/private_networks.h"
#include "model/project.h"

bool runtime_is_oci(const Marathon__Container *container)
{
    return text_is_equal(WIRE_GET(container, runtime), RUNTIME_OCI);
}

bool runtime_has_tag(const Marathon__Container *container)
{
    const char *image = runtime_is_oci(container) ? WIRE_GET(container->docker, image) : NULL;
    return image != NULL && strchr(image, '@') == NULL;
}

static bool has_type(const Marathon__Container *container)
{
    return container->type != marathon__container__type__default_value;
}

static bool asks_for_engine(const Marathon__Container *container)
{
    if (has_type(container))
        return strcmp(container->type, "DOCKER") == 0;
    return container->docker->privileged || container->docker->n_parameters > 0;
}

bool runtime_publishes(const Marathon__Container *container)
{
    WIRE_FOREACH (container, port_mappings, one)
        if (one->host_port > 0 || one->has_published_port)
            return runtime_is_oci(container);
    return false;
}

void runtime_choose(Marathon__Container *container, const Marathon__Container *former,
                    bool prefers_oci)
{
    if (WIRE_GET(container, docker) == NULL || container->runtime != NULL ||
        asks_for_engine(container))
        return;
    if (WIRE_GET(former, docker) != NULL)
        container->runtime = former->runtime;
    else if (prefers_oci)
        container->runtime = TEXT(RUNTIME_OCI);
}

static bool wants_bridge(const Marathon__App *app, const struct definition_order *order,
                         bool prefers_oci)
{
    if (!runtime_is_oci(app->container) || app->n_networks > 0 || app->n_port_definitions > 0 ||
        app->n_ports > 0)
        return false;
    bool needs_bridge = app->container->n_port_mappings + app->container->n_private_networks > 0;
    if (order->former != NULL)
        return needs_bridge && definition_mode(order->former) == NETWORK_HOST;
    return needs_bridge || prefers_oci ||
           (order->stored != NULL && runtime_is_oci(order->stored->container) &&
            definition_mode(order->stored) == NETWORK_BRIDGE);
}

void runtime_choose_network(struct arena *arena, Marathon__App *app,
                            const struct definition_order *order, bool prefers_oci)
{
    if (!wants_bridge(app, order, prefers_oci))
        return;
    WIRE_RESERVE(arena, app, networks, 1);
    WIRE_PUSH(app, networks, WIRE_NEW(arena, Marathon__Network, marathon__network));
    app->networks[0]->mode = TEXT("container/bridge");
    // An empty list of ports asks for no port, not for the default port.
    if (app->container->port_mappings == NULL &&
        (app->port_definitions != NULL || app->ports != NULL))
        app->container->port_mappings = (void *)shape_empty_list;
}

void runtime_fit(struct arena *arena, Marathon__Container *container)
{
    if (WIRE_GET(container, docker) != NULL && !has_type(container))
        container->type = TEXT(container->runtime != NULL ? "MESOS" : "DOCKER");
    if (WIRE_GET(container, entrypoint) != NULL && container->n_entrypoint == 0) {
        WIRE_RESERVE(arena, container, entrypoint, 1); // an empty list would not be stored
        WIRE_PUSH(container, entrypoint, TEXT(""));
    }
}

// ---- checking ----

static void refuse_oci_fields(struct problems *p, const Marathon__Container *container,
                              const struct place *at)
{
    const char *field = container->user != NULL          ? "user"
                        : container->working_dir != NULL ? "workingDir"
                        : container->n_entrypoint > 0    ? "entrypoint"
                                                         : NULL;
    if (field != NULL)
        problem_add_member(p, at, field, "needs \"runtime\": \"oci\" beside it");
}

// USER or USER:GROUP, each a name or a number. "" is the image's USER, also for a job.
static bool is_image_user(const char *text)
{
    const char *colon = strchr(text, ':');
    if (strlen(text) > 256 || strpbrk(text, " \t\r\n") != NULL)
        return false;
    return colon == NULL || (colon != text && colon[1] != '\0' && strchr(colon + 1, ':') == NULL);
}

static void check_oci(struct problems *p, const Marathon__App *app, const struct place *at)
{
    const Marathon__Container *container = app->container;
    if (container->user != NULL && !is_image_user(container->user))
        problem_add_member(p, at, "user",
                           "must be a name or a number, with or without a group: postgres, "
                           "1000:1000");
    if (container->working_dir != NULL && container->working_dir[0] != '/')
        problem_add_member(p, at, "workingDir", "must be an absolute path");
    if (container->n_entrypoint == 0 || container->entrypoint[0][0] != '\0')
        return;
    if (container->n_entrypoint > 1)
        problem_add_member(p, at, "entrypoint", "must begin with a program");
    else if (app->n_args == 0 && doc_filled(app->cmd) == NULL)
        problem_add_member(p, at, "entrypoint", "is empty, so 'args' or 'cmd' must name a program");
}

void runtime_check_owner(struct problems *p, const Marathon__App *app, const struct place *at)
{
    const char *user = runtime_is_oci(app->container) ? doc_filled(app->user) : NULL;
    if (user != NULL && !owner_is_project(user) &&
        (user[strspn(user, "0123456789")] == '\0' || strchr(user, ':') != NULL))
        problem_add_member(p, at, "user",
                           "must name the owner's account on the nodes. The user inside the image "
                           "is 'container.user'");
}

static void check_mappings(struct problems *p, const Marathon__App *app, const struct place *at)
{
    bool is_bridged = runtime_is_oci(app->container) && definition_mode(app) == NETWORK_BRIDGE;
    WIRE_FOREACH (app->container, port_mappings, one) {
        const struct place *item = PLACE_ITEM(at, "portMappings", one_index);
        if (!is_bridged && (one->has_published_port || one->host_ip != NULL))
            problem_add_member(p, item, one->has_published_port ? "publishedPort" : "hostIp",
                               "needs the runtime oci and the network mode container/bridge");
        else if (one->has_published_port && one->container_port == 0)
            problem_add_member(p, item, "publishedPort", "needs a 'containerPort'");
    }
}

void runtime_check(struct problems *p, const Marathon__App *app, const struct place *at)
{
    const Marathon__Container *container = app->container;
    const struct place *inner = PLACE(at, "container");
    if (container == NULL)
        return;
    check_mappings(p, app, inner);
    private_networks_check(p, app, inner);
    if (container->runtime != NULL && definition_is_docker(app))
        problem_add_member(p, inner, "runtime",
                           "is for containers of type MESOS; leave 'type' out, since DOCKER asks "
                           "for the Docker engine");
    if (!runtime_is_oci(container))
        refuse_oci_fields(p, container, inner);
    else if (doc_filled(WIRE_GET(container->docker, image)) == NULL)
        problem_add_member(p, inner, "runtime", "'oci' needs an image, in 'docker.image'");
    else
        check_oci(p, app, inner);
}

// ---- jobs ----

bool runtime_run_has_image(const Marathon__Run *run)
{
    return run->docker != NULL || run->ucr != NULL || WIRE_GET(run->container, docker) != NULL;
}

void runtime_choose_for_run(struct arena *arena, Marathon__Run *run, const Marathon__Run *former,
                            bool prefers_oci)
{
    if (run == NULL)
        return;
    if (former != NULL && runtime_run_has_image(former))
        prefers_oci = runtime_is_oci(former->container);
    prefers_oci |= owner_is_project(run->user);
    const Marathon__JobImage *image = WIRE_GET(run->ucr, image);
    if (prefers_oci && image != NULL && !run->ucr->privileged && run->container == NULL) {
        run->container = WIRE_NEW(arena, Marathon__Container, marathon__container);
        run->container->docker = WIRE_NEW(arena, Marathon__Docker, marathon__docker);
        run->container->docker->image = image->id;
        WIRE_SET(run->container->docker, force_pull_image, image->force_pull);
        run->ucr = NULL;
    }
    runtime_choose(run->container, NULL, prefers_oci);
}

void runtime_fit_run(struct problems *p, Marathon__Run *run)
{
    Marathon__Container *container = WIRE_GET(run, container);
    const struct place *at = PLACE(NULL, "run/container");
    if (container == NULL)
        return;
    if (run->docker != NULL || run->ucr != NULL)
        problem_add(p, at, "cannot be given together with 'docker' or 'ucr'");
    if (text_is_equal(container->type, "DOCKER"))
        problem_add_member(p, at, "type", "must be MESOS; 'run.docker' asks for the Docker engine");
    if (container->n_port_mappings > 0)
        problem_add_member(p, at, "portMappings", "are for apps");
    container->type = TEXT("MESOS");
    runtime_fit(p->arena, container);
    if (container->n_volumes > 0)
        WIRE_RESERVE(p->arena, run, volumes, container->n_volumes);
    WIRE_FOREACH (container, volumes, one)
        WIRE_PUSH(run, volumes, one);
    WIRE_CLEAR(container, volumes);
}
