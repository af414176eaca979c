// SPDX-License-Identifier: Apache-2.0
//
// Derives what the core needs from the flags, the environment and the machine: resources,
// attributes, address, host name, and the environment of executors.

#include <errno.h>
#include <netdb.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agentd/daemon.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/settings.h"
#include "base/text.h"
#include "container/order.h"
#include "model/attributes.h"
#include "wire/wire.h"

// ---- resources ----

// Whether the text names this resource, even with an amount of zero ("cpus:0").
static bool text_names(const char *text, const char *name)
{
    AUTO_FREE char *copy = mem_strdup(text);
    for (char *rest = copy, *item; (item = settings_next(&rest, ";")) != NULL;)
        if (text_starts_with(item, name) && strchr(":( \t", item[strlen(name)]) != NULL)
            return true;
    return false;
}

// Whether --resources names it: `list` has the resources of a JSON text, and is NULL for plain
// text.
static bool flag_names(const char *text, ProtobufCMessage *const *list, size_t count,
                       const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(((const Mesos__V1__Resource *)(const void *)list[i])->name, name) == 0)
            return true;
    return list == NULL && text_names(text, name);
}

// A text that cannot be parsed names nothing here. set_resources refuses it.
bool agent_setup_names_resource(const struct agent_flags *flags, const char *name)
{
    struct arena *arena AUTO_ARENA = arena_new(0, 0);
    const char *text = flags->resources != NULL ? flags->resources : "";
    ProtobufCMessage **messages = NULL;
    size_t count = 0;
    if (text[strspn(text, " \t\r\n")] == '[')
        (void)wire_json_decode_list(&mesos__v1__resource__descriptor, arena, text, strlen(text),
                                    &messages, &count, NULL);
    return flag_names(text, messages, count, name);
}

// takeover.c asks before there is a containerizer.
static size_t count_gpus(const struct agent_daemon *d)
{
    return d->containerizer != NULL ? containerizer_gpu_count(d->containerizer) : 0;
}

// Returns the whole machine's amount of a resource if a cgroup allows less, and else 0.
static int64_t find_unlimited(const struct resources *limited, const struct resources *whole,
                              const char *name)
{
    int64_t amount = resources_scalar(whole, name);
    return resources_scalar(limited, name) < amount ? amount : 0;
}

// Adds the machine's own amount, in the default role, for each resource that --resources does not
// name.
static int add_machine(struct agent_daemon *d, struct resources *total, struct error *err)
{
    struct arena *arena AUTO_ARENA = arena_new(0, 0);
    const char *text = d->flags->resources != NULL ? d->flags->resources : "";
    ProtobufCMessage **messages = NULL;
    size_t count = 0;
    if (text[strspn(text, " \t\r\n")] == '[') {
        int r = wire_json_decode_list(&mesos__v1__resource__descriptor, arena, text, strlen(text),
                                      &messages, &count, err);
        if (r < 0)
            return r;
    }
    struct resources *machine AUTO_RESOURCES = NULL;
    struct resources *whole AUTO_RESOURCES = NULL;
    int r = containerizer_machine_resources(d->work_dir, &d->flags->container, &machine, err);
    if (r < 0 || (r = containerizer_machine_resources(d->work_dir, NULL, &whole, err)) < 0)
        return r;
    if (!flag_names(text, messages, count, "cpus"))
        d->unlimited.cpus = find_unlimited(machine, whole, "cpus");
    if (!flag_names(text, messages, count, "mem"))
        d->unlimited.mem = find_unlimited(machine, whole, "mem");
    struct buf missing AUTO_BUF = BUF_INIT;
    static const char *const names[] = {"cpus", "mem", "disk", "ports"};
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        if (flag_names(text, messages, count, names[i]))
            continue;
        buf_printf(&missing, "%s:", names[i]);
        if (i < 3) {
            buf_printf(&missing, "%.3f;", (double)resources_scalar(machine, names[i]) / 1000);
        } else {
            resources_put_ranges_text(machine, names[i], &missing);
            buf_putc(&missing, ';');
        }
    }
    size_t gpus = count_gpus(d);
    d->detects_gpus = d->containerizer != NULL &&
                      containerizer_isolates(d->containerizer, "gpu/nvidia") &&
                      !flag_names(text, messages, count, "gpus");
    if (gpus > 0 && d->detects_gpus)
        buf_printf(&missing, "gpus:%zu;", gpus);
    if (missing.size == 0)
        return 0;
    struct resources *parsed AUTO_RESOURCES = NULL;
    r = resources_parse(missing.data, d->flags->default_role, &parsed, err);
    if (r == 0)
        resources_add(total, parsed);
    return r;
}

// Warns of names that look like a typo. That is no error: an agent may have run with such a
// resource for a long time, and refusing to restart would end its tasks.
static void warn_of_names(const struct resources *total)
{
    for (size_t i = 0; i < resources_count(total); i++) {
        const char *name = resources_amount(total, i).name;
        const char *meant = resource_name_meant(name);
        if (meant != NULL) {
            log_warning("Flag 'resources': '%s' is a resource of its own here, beside '%s', which "
                        "frameworks ask for. If '%s' is meant, name it so",
                        name, meant, meant);
        }
    }
}

static int set_resources(struct agent_daemon *d, Mesos__V1__AgentInfo *info, struct error *err)
{
    struct resources *total AUTO_RESOURCES = NULL;
    const char *text = d->flags->resources != NULL ? d->flags->resources : "";
    int r = resources_parse(text, d->flags->default_role, &total, err);
    if (r == 0)
        r = add_machine(d, total, err);
    if (r == 0 && d->containerizer != NULL)
        r = containerizer_set_size(d->containerizer, total, err);
    if (r < 0)
        return error_wrap(err, r, "Failed to determine agent resources");
    warn_of_names(total);
    info->n_resources =
        resources_to_proto(total, d->arena, RESOURCES_NEW_FORM, false, &info->resources);
    return 0;
}

// ---- address ----

const char *agent_setup_ip(const struct agent_flags *flags)
{
    if (flags->daemon.advertise_ip != NULL)
        return flags->daemon.advertise_ip;
    const char *ip = flags->daemon.ip;
    return ip != NULL && strcmp(ip, "0.0.0.0") != 0 && strcmp(ip, "::") != 0 ? ip : NULL;
}

int agent_setup_info(struct agent_daemon *d, uint16_t port, Mesos__V1__AgentInfo **ret_info,
                     struct error *err)
{
    Mesos__V1__AgentInfo *info = WIRE_NEW(d->arena, Mesos__V1__AgentInfo, mesos__v1__agent_info);
    const char *ip = agent_setup_ip(d->flags);
    ip = ip != NULL ? ip : "127.0.0.1";
    const char *hostname = d->flags->daemon.hostname;
    char name[NI_MAXHOST];
    if (hostname == NULL)
        hostname =
            d->flags->daemon.hostname_lookup && env_wait_for_name(d->env, ip, name) ? name : ip;
    info->hostname = arena_strdup(d->arena, hostname);
    info->has_port = true;
    info->port =
        d->flags->daemon.advertise_port != 0 ? (int32_t)d->flags->daemon.advertise_port : port;
    int r = set_resources(d, info, err);
    if (r == 0)
        r = daemon_flags_domain(&d->flags->daemon, d->arena, &info->domain, err);
    if (r == 0 && d->flags->attributes != NULL) {
        r = attributes_parse(d->flags->attributes, d->arena, &info->attributes, &info->n_attributes,
                             err);
    }
    if (r == 0)
        *ret_info = info;
    return r;
}

// ---- environment ----

// Writes the variables of the JSON object `text` to `environment`, which has room for them.
static int read_environment(struct agent_daemon *d, const char *text, char **environment,
                            struct error *err)
{
    struct arena *arena AUTO_ARENA = arena_new(0, 0);
    struct json_reader *reader = json_reader_new(arena, text, strlen(text));
    enum json_token token = json_next(reader);
    if (token != JSON_OBJECT_OPEN) {
        return token == JSON_ERROR ? json_reader_error(reader, err)
                                   : error_set(err, -EINVAL, "Not a JSON object");
    }
    while ((token = json_next(reader)) == JSON_KEY) {
        size_t size;
        const char *name = json_text(reader, &size);
        AUTO_FREE char *copy = mem_strndup(name, size);
        if (json_next(reader) != JSON_STRING)
            return error_set(err, -EINVAL, "The value of '%s' is not a string", copy);
        if (size == 0 || strchr(copy, '=') != NULL || strlen(copy) != size)
            return error_set(err, -EINVAL, "'%s' is no name of a variable", copy);
        const char *value = json_text(reader, &size);
        *environment++ = arena_printf(d->arena, "%s=%.*s", copy, (int)size, value);
    }
    if (token != JSON_OBJECT_CLOSE || json_next(reader) != JSON_END)
        return json_reader_error(reader, err);
    return 0;
}

// Executors inherit only the location of libmesos. Any other variable of the agent may be a secret.
static bool is_passed_on(const char *variable)
{
    return text_starts_with(variable, "MESOS_NATIVE_LIBRARY=") ||
           text_starts_with(variable, "MESOS_NATIVE_JAVA_LIBRARY=");
}

struct tls_variables {
    struct arena *arena;
    char **at; // where the next variable goes
};

static void put_tls_variable(void *ctx, const char *name, const char *value)
{
    struct tls_variables *v = ctx;
    *v->at++ = arena_printf(v->arena, "%s=%s", name, value);
}

int agent_setup_environment(struct agent_daemon *d, const char *hostname, char ***ret_environment,
                            struct error *err)
{
    const char *text = d->flags->executor_environment_variables;
    size_t count = 0, own_count = 0;
    while (environ[own_count] != NULL)
        own_count++;
    // Each variable takes at least four characters of JSON.
    size_t capacity = own_count + (text != NULL ? strlen(text) / 4 : 0) + 6 + TLS_FLAG_COUNT;
    char **environment = arena_calloc(d->arena, capacity, sizeof(char *));
    environment[count++] = arena_strdup(d->arena, "PATH=" ORDER_PATH_DEFAULT);
    for (size_t i = 0; i < own_count; i++)
        if (is_passed_on(environ[i]))
            environment[count++] = arena_strdup(d->arena, environ[i]);
    // LIBPROCESS_IP tells drivers of Mesos' libmesos where to listen. Without it they resolve the
    // host name.
    const char *ip = d->flags->daemon.ip; // from --ip, or else from the agent's own LIBPROCESS_IP
    if (ip != NULL && strcmp(ip, "0.0.0.0") != 0 && strcmp(ip, "::") != 0)
        environment[count++] = arena_printf(d->arena, "LIBPROCESS_IP=%s", ip);
    struct tls_variables tls = {d->arena, environment + count};
    tls_tell_executor(&d->flags->daemon.tls, hostname, put_tls_variable, &tls);
    count = (size_t)(tls.at - environment);
    if (d->domain_socket != NULL)
        environment[count++] = arena_printf(d->arena, "MESOS_DOMAIN_SOCKET=%s", d->domain_socket);
    int r = text != NULL ? read_environment(d, text, environment + count, err) : 0;
    if (r < 0)
        return error_wrap(err, r, "Flag 'executor_environment_variables'");
    *ret_environment = environment;
    return 0;
}
