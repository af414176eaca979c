// SPDX-License-Identifier: Apache-2.0
//
// Builds a task's environment. An app's own variables override the generated ones.

#include <string.h>

#include "marathon/definition/runtime.h"
#include "marathon/definition/secret.h"
#include "marathon/instances/owner.h"
#include "marathon/scheduler/task.h"
#include "model/task_wishes.h"

enum { LABEL_NAME_MAX = 493, LABEL_VALUE_MAX = 512 }; // longer ones are left out

struct variables {
    struct arena *arena;
    const char *prefix;
    struct map found;   // name -> value
    struct map secrets; // name -> the name of its secret; not in `found`
};

void variables_set(struct variables *v, const char *name, const char *value)
{
    map_put(&v->found, name, arena_strdup(v->arena, value));
    map_remove(&v->secrets, name);
}

void variables_set_count(struct variables *v, const char *name, int64_t count)
{
    variables_set(v, name, arena_printf(v->arena, "%lld", (long long)count));
}

void variables_set_amount(struct variables *v, const char *name, double amount)
{
    variables_set(v, name, doc_format(v->arena, amount));
}

// Sets the variables of a definition.
static void set_given(struct variables *v, Marathon__VariableEntry *const *given, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (given[i]->value->text != NULL) {
            variables_set(v, given[i]->key, given[i]->value->text);
        } else {
            map_remove(&v->found, given[i]->key);
            map_put(&v->secrets, given[i]->key, given[i]->value->secret);
        }
    }
}

// Converts to upper case. With `all`, every character but letters and digits becomes "_".
static char *to_capitals(struct arena *arena, const char *text, bool all)
{
    char *capitals = arena_strdup(arena, text);
    for (char *at = capitals; *at != '\0'; at++)
        if (*at >= 'a' && *at <= 'z')
            *at = (char)(*at - 'a' + 'A');
        else if (all && !(*at >= 'A' && *at <= 'Z') && !(*at >= '0' && *at <= '9'))
            *at = '_';
    return capitals;
}

// No shell can read Marathon's PORT_HTTP-API, so PORT_HTTP_API is set too. Another port that really
// has the second name keeps it.
static void set_named_port(struct variables *v, const char *name, const char *value)
{
    struct arena *arena = v->arena;
    char *plain = arena_printf(arena, "%sPORT_%s", v->prefix, to_capitals(arena, name, true));
    variables_set(v, arena_printf(arena, "%sPORT_%s", v->prefix, to_capitals(arena, name, false)),
                  value);
    if (!map_has(&v->found, plain))
        variables_set(v, plain, value);
}

static void set_ports(struct variables *v, const struct launch *l)
{
    const struct spec *spec = &l->version->spec;
    AUTO_BUF struct buf all = BUF_INIT;
    struct arena *arena = v->arena;
    for (size_t at = 0; at < spec->port_count && at < l->instance->port_count; at++) {
        const struct spec_port *port = &spec->ports[at];
        int32_t number = l->instance->ports[at] > 0 ? l->instance->ports[at] : port->container_port;
        int32_t known = spec->mode == NETWORK_HOST ? port->service_port : port->container_port;
        const char *value = arena_printf(arena, "%d", number);
        if (at == 0)
            variables_set(v, arena_printf(arena, "%sPORT", v->prefix), value);
        variables_set(v, arena_printf(arena, "%sPORT%zu", v->prefix, at), value);
        variables_set(v, arena_printf(arena, "%sPORT_%d", v->prefix, known > 0 ? known : number),
                      value);
        if (port->name != NULL)
            set_named_port(v, port->name, value);
        buf_printf(&all, "%s%s", at > 0 ? "," : "", value);
    }
    if (all.size > 0)
        variables_set(v, arena_printf(arena, "%sPORTS", v->prefix), all.data);
}

static void set_labels(struct variables *v, Marathon__TextEntry *const *labels, size_t count,
                       struct buf *names)
{
    for (size_t i = 0; i < count; i++) {
        const Marathon__TextEntry *label = labels[i];
        if (strlen(label->key) >= LABEL_NAME_MAX || strlen(label->value) >= LABEL_VALUE_MAX)
            continue;
        const char *name = to_capitals(v->arena, label->key, true);
        variables_set(v, arena_printf(v->arena, "MARATHON_APP_LABEL_%s", name), label->value);
        buf_printf(names, "%s%s", names->size > 0 ? " " : "", name);
    }
    variables_set(v, "MARATHON_APP_LABELS", names->size > 0 ? names->data : "");
}

static void set_own(struct variables *v, const struct launch *l, const char *task_id)
{
    const Marathon__App *app = l->version->definition;
    const Marathon__Docker *docker = WIRE_GET(app->container, docker);
    AUTO_BUF struct buf labels = BUF_INIT;
    char time[TIME_TEXT_SIZE];
    variables_set(v, "MESOS_TASK_ID", task_id);
    variables_set(v, "MARATHON_APP_ID", l->instance->app->id);
    variables_set(v, "MARATHON_APP_VERSION", marathon_time(l->instance->version, time));
    if (doc_filled(WIRE_GET(docker, image)) != NULL)
        variables_set(v, "MARATHON_APP_DOCKER_IMAGE", docker->image);
    variables_set_amount(v, "MARATHON_APP_RESOURCE_CPUS", app->cpus);
    variables_set_amount(v, "MARATHON_APP_RESOURCE_MEM", app->mem);
    variables_set_amount(v, "MARATHON_APP_RESOURCE_DISK", app->disk);
    variables_set_count(v, "MARATHON_APP_RESOURCE_GPUS", app->gpus);
    variables_set(v, "MARATHON_APP_ENFORCE_GROUP_ROLE",
                  definition_enforces_role(&l->instance->marathon->rules, l->instance->app->id)
                      ? "TRUE"
                      : "FALSE");
    set_labels(v, app->labels, app->n_labels, &labels);
}

// Sets the variables that ask the agent for log rotation and DNS names. Packages get no DNS
// names: they need none, and Kubernetes needs the node's own resolver.
static void set_wishes(struct variables *v, const struct launch *l)
{
    const struct marathon_options *options = &l->instance->marathon->options;
    const Marathon__App *app = l->version->definition;
    if (!l->instance->app->owner->is_lasting)
        return;
    if (options->app_log_size > 0) {
        AUTO_BUF struct buf size = BUF_INIT;
        text_put_bytes(&size, options->app_log_size);
        variables_set(v, TASK_LOG_SIZE_VARIABLE, size.data);
    }
    if (options->serves_names &&
        definition_find_text(app->labels, app->n_labels, "MESOS_PACKAGE") == NULL)
        variables_set(v, TASK_DNS_VARIABLE, "1");
}

static Mesos__V1__Environment__Variable *add_variable(Mesos__V1__Environment *to, const char *name,
                                                      struct arena *arena)
{
    Mesos__V1__Environment__Variable *variable =
        WIRE_NEW(arena, Mesos__V1__Environment__Variable, mesos__v1__environment__variable);
    variable->name = arena_strdup(arena, name);
    return WIRE_PUSH(to, variables, variable);
}

// `definition` has the secrets.
static Mesos__V1__Environment *make(struct variables *v, const Marathon__App *definition)
{
    struct arena *arena = v->arena;
    Mesos__V1__Environment *environment =
        WIRE_NEW(arena, Mesos__V1__Environment, mesos__v1__environment);
    WIRE_RESERVE(arena, environment, variables, v->found.count + v->secrets.count);
    MAP_FOREACH (&v->secrets, entry) {
        Mesos__V1__Environment__Variable *variable = add_variable(environment, entry->key, arena);
        WIRE_SET(variable, type, MESOS__V1__ENVIRONMENT__VARIABLE__TYPE__SECRET);
        variable->secret = secret_make(definition, entry->value, arena);
    }
    MAP_FOREACH (&v->found, entry)
        add_variable(environment, entry->key, arena)->value = entry->value;
    map_free(&v->found);
    map_free(&v->secrets);
    return environment;
}

Mesos__V1__Environment *task_environment(const struct launch *l, const char *task_id,
                                         struct arena *arena)
{
    struct variables v = {
        .arena = arena,
        .prefix = l->instance->marathon->options.env_prefix != NULL
                      ? l->instance->marathon->options.env_prefix
                      : "",
    };
    // Many images listen on $HOST and $PORT, and a Compose file expects their defaults.
    if (!definition_is_of_stack(l->version->definition)) {
        variables_set(&v, arena_printf(arena, "%sHOST", v.prefix), l->instance->host);
        set_ports(&v, l);
    }
    set_own(&v, l, task_id);
    set_wishes(&v, l);
    if (l->instance->app->owner->set_variables != NULL)
        l->instance->app->owner->set_variables(l->instance, &v);
    set_given(&v, l->version->definition->env, l->version->definition->n_env);
    return make(&v, l->version->definition);
}

// ---- pods ----

// Every container gets the endpoints of the whole pod.
static void set_endpoints(struct variables *v, const struct launch *l)
{
    const struct spec *spec = &l->version->spec;
    struct arena *arena = v->arena;
    for (size_t at = 0; at < spec->port_count && at < l->instance->port_count; at++) {
        const char *name = to_capitals(arena, spec->ports[at].name, true);
        int32_t inner = spec->ports[at].container_port;
        variables_set(
            v, arena_printf(arena, "%sENDPOINT_%s", v->prefix, name),
            arena_printf(arena, "%d", spec->mode == NETWORK_HOST ? l->instance->ports[at] : inner));
        if (l->instance->ports[at] > 0)
            variables_set(v, arena_printf(arena, "%sEP_HOST_%s", v->prefix, name),
                          arena_printf(arena, "%d", l->instance->ports[at]));
        if (inner > 0)
            variables_set(v, arena_printf(arena, "%sEP_CONTAINER_%s", v->prefix, name),
                          arena_printf(arena, "%d", inner));
    }
}

Mesos__V1__Environment *task_pod_environment(const struct launch *l,
                                             const Marathon__PodContainer *container,
                                             const char *task_id, const char *executor_id,
                                             struct arena *arena)
{
    const Marathon__Resources *resources = container->resources;
    AUTO_BUF struct buf labels = BUF_INIT;
    char time[TIME_TEXT_SIZE];
    struct variables v = {
        .arena = arena,
        .prefix = l->instance->marathon->options.env_prefix != NULL
                      ? l->instance->marathon->options.env_prefix
                      : "",
    };
    set_wishes(&v, l);
    set_given(&v, l->version->definition->env, l->version->definition->n_env);
    set_given(&v, container->environment, container->n_environment);
    // In a pod, unlike in an app, the generated variables override the user's.
    variables_set(&v, "HOST", l->instance->host);
    variables_set(&v, "MESOS_TASK_ID", task_id);
    variables_set(&v, "MESOS_EXECUTOR_ID", executor_id);
    variables_set(&v, "MARATHON_APP_ID", l->instance->app->id);
    variables_set(&v, "MARATHON_APP_VERSION", marathon_time(l->instance->version, time));
    variables_set(&v, "MARATHON_CONTAINER_ID", container->name);
    variables_set_amount(&v, "MARATHON_CONTAINER_RESOURCE_CPUS", resources->cpus);
    variables_set_amount(&v, "MARATHON_CONTAINER_RESOURCE_MEM", resources->mem);
    variables_set_amount(&v, "MARATHON_CONTAINER_RESOURCE_DISK", resources->disk);
    variables_set_count(&v, "MARATHON_CONTAINER_RESOURCE_GPUS", resources->gpus);
    set_labels(&v, l->version->definition->labels, l->version->definition->n_labels, &labels);
    set_labels(&v, container->labels, container->n_labels, &labels);
    set_endpoints(&v, l);
    return make(&v, l->version->definition);
}
