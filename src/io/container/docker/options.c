// SPDX-License-Identifier: Apache-2.0

#include "container/docker/options.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/utf8.h"
#include "container/process.h"
#include "model/find.h"
#include "model/volume_labels.h"
#include "model/volume_path.h"
#include "proto/network.pb-c.h"
#include "wire/wire.h"

enum {
    SHARES_OF_CPU = 1024,
    SHARES_MIN = 2,
    QUOTA_OF_CPU_US = 100 * 1000, // in the kernel's period of 100 ms
    QUOTA_MIN_US = 1000,
    LINE_SIZE_MAX = 32 * 1024, // in an --env-file; Docker reads up to 64 KiB
};
#define MEM_MIN (UINT64_C(32) << 20)

typedef Mesos__V1__ContainerInfo__DockerInfo DockerInfo;
#define NETWORK(name) MESOS__V1__CONTAINER_INFO__DOCKER_INFO__NETWORK__##name
#define MODE(name) MESETA__CONTAINER_DNS__OF_DOCKER__NETWORK_MODE__##name

struct words {
    struct arena *arena;
    char **words;
    size_t count, capacity;
};

static void put(struct words *w, char *word)
{
    if (w->count + 1 >= w->capacity) {
        size_t capacity = w->capacity == 0 ? 64 : w->capacity * 2;
        char **words = arena_calloc(w->arena, capacity, sizeof(*words));
        if (w->count > 0)
            memcpy(words, w->words, w->count * sizeof(*words));
        w->words = words;
        w->capacity = capacity;
    }
    w->words[w->count++] = word;
    w->words[w->count] = NULL;
}

static void put_text(struct words *w, const char *text)
{
    put(w, arena_strdup(w->arena, text));
}

#define PUT(w, ...) put((w), arena_printf((w)->arena, __VA_ARGS__))
#define PUT_OPTION(w, option, ...) (put_text(w, option), PUT(w, __VA_ARGS__))

static void put_pair(struct words *w, const char *option, const char *value)
{
    put_text(w, option);
    put_text(w, value);
}

// ---- limits ----

static uint64_t at_least(uint64_t number, uint64_t least)
{
    return number < least ? least : number;
}

static void put_cpus(struct words *w, const struct docker_options *o)
{
    const struct container_limits *limits = &o->limits;
    if (limits->cpus > 0)
        PUT_OPTION(w, "--cpu-shares", "%llu",
                   (unsigned long long)at_least((uint64_t)limits->cpus * SHARES_OF_CPU / 1000,
                                                SHARES_MIN));
    int64_t most = limits->cpus_max != 0   ? limits->cpus_max
                   : o->order->enables_cfs ? limits->cpus
                                           : INT64_MAX;
    if (most > 0 && most < INT64_MAX / QUOTA_OF_CPU_US)
        PUT_OPTION(
            w, "--cpu-quota", "%llu",
            (unsigned long long)at_least((uint64_t)most * QUOTA_OF_CPU_US / 1000, QUOTA_MIN_US));
}

// The request is the limit, unless a separate limit is given. Then the request becomes a
// reservation, which the kernel protects when memory is scarce.
static void put_mem(struct words *w, const struct docker_options *o)
{
    const struct container_limits *limits = &o->limits;
    uint64_t asked = limits->mem_bytes > 0 ? at_least(limits->mem_bytes, MEM_MIN) : 0;
    uint64_t most = limits->mem_max_bytes == 0 ? asked : at_least(limits->mem_max_bytes, MEM_MIN);
    if (limits->mem_max_bytes != 0 && asked > 0)
        PUT_OPTION(w, "--memory-reservation", "%llu", (unsigned long long)asked);
    if (most > 0 && most != UINT64_MAX)
        PUT_OPTION(w, "--memory", "%llu", (unsigned long long)most);
    if (limits->mem_max_bytes > limits->mem_bytes && asked > 0 && o->machine_mem_bytes > asked)
        PUT_OPTION(w, "--oom-score-adj", "%d",
                   1000 - (int)((double)asked * 1000 / (double)o->machine_mem_bytes));
}

// ---- the environment ----

// Whether the variable can be written as one line of an --env-file.
static bool fits_file(const char *variable)
{
    size_t name_size = strcspn(variable, "=");
    return variable[0] != '#' && strpbrk(variable, "\r\n") == NULL &&
           strcspn(variable, " \t\v\f") >= name_size && strlen(variable) < LINE_SIZE_MAX &&
           utf8_is_valid(variable, strlen(variable));
}

void docker_options_put_file(char *const *environment, struct buf *out)
{
    for (; *environment != NULL; environment++)
        if (fits_file(*environment))
            buf_printf(out, "%s\n", *environment);
}

// Whether the container inherits this variable from the executor. The host's paths are not passed.
static bool is_inherited(const char *variable)
{
    static const char *const own[] = {DOCKER_ORDER_VARIABLE "=", "HOME=", "PATH="};
    for (size_t i = 0; i < ARRAY_COUNT(own); i++)
        if (text_starts_with(variable, own[i]))
            return false;
    return true;
}

char **docker_options_environment(const Meseta__DockerOrder *order,
                                  const Mesos__V1__CommandInfo *command, char *const *base,
                                  struct arena *arena)
{
    const Mesos__V1__Environment *own = command->environment;
    size_t count = 0, capacity = 4 + variables_count(base) + (own != NULL ? own->n_variables : 0);
    char **all = arena_calloc(arena, capacity, sizeof(*all));
    for (char *const *v = base; v != NULL && *v != NULL; v++)
        if (is_inherited(*v))
            all[count++] = arena_strdup(arena, *v);
    for (size_t i = 0; own != NULL && i < own->n_variables; i++) {
        const Mesos__V1__Environment__Variable *v = own->variables[i];
        bool is_secret = v->type == MESOS__V1__ENVIRONMENT__VARIABLE__TYPE__SECRET;
        const char *value = is_secret ? getenv(v->name) : v->value;
        all[count++] = arena_printf(arena, "%s=%s", v->name, value != NULL ? value : "");
    }
    all[count++] = arena_printf(arena, "MESOS_SANDBOX=%s", order->sandbox_directory);
    all[count++] = arena_printf(arena, "MESOS_CONTAINER_NAME=%s", order->name);
    const char *role = getenv("MESOS_ALLOCATION_ROLE");
    if (role != NULL)
        all[count++] = arena_printf(arena, "MESOS_ALLOCATION_ROLE=%s", role);
    return variables_merge(arena, NULL, all); // of a repeated name, the last value counts
}

static void put_environment(struct words *w, const struct docker_options *o)
{
    if (o->environment_file != NULL)
        put_pair(w, "--env-file", o->environment_file);
    for (char *const *v = o->environment; v != NULL && *v != NULL; v++)
        if (o->environment_file == NULL || !fits_file(*v))
            put_pair(w, "-e", *v);
}

// ---- volumes ----

// Returns the host's path for a path in the sandbox. Persistent volumes are in the sandbox only
// inside the container, so a path in one of them leads to its own directory.
static const char *find_in_sandbox(const Meseta__DockerOrder *order, const char *path,
                                   bool *is_read_only, struct arena *arena)
{
    const char *clean = volume_path_clean(arena, path);
    const Meseta__DockerVolume *found = NULL;
    for (size_t i = 0; i < order->n_volumes; i++)
        if (volume_path_below(clean, order->volumes[i]->target) != NULL &&
            (found == NULL || strlen(order->volumes[i]->target) > strlen(found->target)))
            found = order->volumes[i];
    if (found == NULL)
        return arena_printf(arena, "%s/%s", order->sandbox, path);
    *is_read_only |= found->is_read_only;
    return arena_printf(arena, "%s%s", found->source, clean + strlen(found->target));
}

static const char *find_named(const Meseta__DockerOrder *order, const char *id, struct error *err)
{
    for (size_t i = 0; i < order->n_named_volumes; i++)
        if (strcmp(order->named_volumes[i]->target, id) == 0)
            return order->named_volumes[i]->source;
    error_set(err, -ENOENT, "The agent has not given this container the volume '%s'", id);
    return NULL;
}

// Returns the volume's source as the engine needs it, or NULL with an error.
static const char *find_source(const struct docker_options *o, const Mesos__V1__Volume *volume,
                               const char **driver, bool *is_read_only, struct arena *arena,
                               struct error *err)
{
    const Mesos__V1__Volume__Source *source = volume->source;
    const char *path = volume->host_path;
    if (path == NULL && source == NULL) {
        error_set(err, -EINVAL, "A volume needs a host_path or a source");
        return NULL;
    }
    if (volume_find_named_id(volume) != NULL)
        return find_named(o->order, volume_find_named_id(volume), err);
    if (path == NULL) {
        switch (source->type) {
        case MESOS__V1__VOLUME__SOURCE__TYPE__DOCKER_VOLUME:
            if (source->docker_volume->driver != NULL) {
                if (*driver != NULL && strcmp(*driver, source->docker_volume->driver) != 0) {
                    error_set(err, -EINVAL, "Only one volume driver is supported");
                    return NULL;
                }
                *driver = source->docker_volume->driver;
            }
            return source->docker_volume->name;
        case MESOS__V1__VOLUME__SOURCE__TYPE__HOST_PATH:
            path = source->host_path->path;
            break;
        case MESOS__V1__VOLUME__SOURCE__TYPE__SANDBOX_PATH:
            if (source->sandbox_path->type != MESOS__V1__VOLUME__SOURCE__SANDBOX_PATH__TYPE__PARENT)
                return find_in_sandbox(o->order, source->sandbox_path->path, is_read_only, arena);
            // fall through
        default:
            error_set(
                err, -EINVAL,
                "Containers of type DOCKER have no volumes of type %s: type MESOS has them",
                wire_enum_name(&mesos__v1__volume__source__type__descriptor, (int)source->type));
            return NULL;
        }
    }
    if (path[0] != '/' && volume->container_path[0] != '/') {
        error_set(err, -EINVAL,
                  "Both host_path '%s' and container_path '%s' of a volume are relative", path,
                  volume->container_path);
        return NULL;
    }
    // With a volume driver, a relative path is the volume's name.
    bool is_inner = path[0] != '/' && o->container->docker->volume_driver == NULL;
    return is_inner ? find_in_sandbox(o->order, path, is_read_only, arena) : path;
}

// Appends a field to the value of `--mount`, which is a line of CSV.
static void put_field(struct buf *out, const char *name, const char *key, const char *value)
{
    buf_printf(out, "%s\"%s=%s%s", out->size > 0 ? "," : "", name, key, *key != '\0' ? "=" : "");
    for (; *value != '\0'; value++) {
        if (*value == '"')
            buf_putc(out, '"');
        buf_putc(out, *value);
    }
    buf_putc(out, '"');
}

// Adds `--mount` for a volume with driver options. Returns false if `-v` is enough.
static bool put_mount(struct words *w, const Mesos__V1__Volume *volume, const char *target)
{
    const Mesos__V1__Volume__Source__DockerVolume *of =
        volume->source != NULL && volume->host_path == NULL ? volume->source->docker_volume : NULL;
    if (of == NULL || of->driver_options == NULL || of->driver_options->n_parameter == 0)
        return false;
    AUTO_BUF struct buf text = BUF_INIT;
    put_field(&text, "type", "", "volume");
    put_field(&text, "source", "", of->name);
    put_field(&text, "target", "", target);
    if (of->driver != NULL)
        put_field(&text, "volume-driver", "", of->driver);
    for (size_t i = 0; i < of->driver_options->n_parameter; i++) {
        const Mesos__V1__Parameter *option = of->driver_options->parameter[i];
        put_field(&text, "volume-opt", option->key, option->value);
    }
    if (volume->mode == MESOS__V1__VOLUME__MODE__RO)
        buf_puts(&text, ",readonly");
    put_pair(w, "--mount", text.data);
    return true;
}

static int put_volumes(struct words *w, const struct docker_options *o, struct error *err)
{
    const char *inside = o->order->sandbox_directory;
    const char *driver = o->container->docker->volume_driver;
    for (size_t i = 0; i < o->container->n_volumes; i++) {
        const Mesos__V1__Volume *volume = o->container->volumes[i];
        const char *target = volume->container_path[0] == '/'
                                 ? volume->container_path
                                 : arena_printf(w->arena, "%s/%s", inside, volume->container_path);
        if (put_mount(w, volume, target))
            continue;
        bool is_read_only = volume->mode == MESOS__V1__VOLUME__MODE__RO;
        const char *source = find_source(o, volume, &driver, &is_read_only, w->arena, err);
        if (source == NULL)
            return -EINVAL;
        PUT_OPTION(w, "-v", "%s:%s:%s", source, target, is_read_only ? "ro" : "rw");
    }
    PUT_OPTION(w, "-v", "%s:%s", o->order->sandbox, inside);
    for (size_t i = 0; i < o->order->n_volumes; i++) {
        const Meseta__DockerVolume *volume = o->order->volumes[i];
        PUT_OPTION(w, "-v", "%s:%s/%s:%s", volume->source, inside, volume->target,
                   volume->is_read_only ? "ro" : "rw");
    }
    if (driver != NULL)
        PUT(w, "--volume-driver=%s", driver);
    return 0;
}

// ---- the network ----

static const char *find_network(const Mesos__V1__ContainerInfo *info, struct error *err)
{
    switch (info->docker->has_network ? info->docker->network : NETWORK(HOST)) {
    case NETWORK(BRIDGE):
        return "bridge";
    case NETWORK(NONE):
        return "none";
    case NETWORK(USER):
        if (info->n_network_infos == 0)
            error_set(err, -EINVAL, "No network info found in container info");
        else if (info->n_network_infos > 1)
            error_set(err, -EINVAL, "Only a single network can be defined in Docker run");
        else if (info->network_infos[0]->name == NULL)
            error_set(err, -EINVAL, "No network name found in network info");
        else
            return info->network_infos[0]->name;
        return NULL;
    default:
        return "host";
    }
}

static int put_ports(struct words *w, const struct docker_options *o, struct error *err)
{
    const DockerInfo *docker = o->container->docker;
    for (size_t i = 0; i < docker->n_port_mappings; i++) {
        const Mesos__V1__ContainerInfo__DockerInfo__PortMapping *mapping = docker->port_mappings[i];
        if (o->task != NULL && !resources_list_has_port(o->task->resources, o->task->n_resources,
                                                        mapping->host_port)) {
            return error_set(err, -EINVAL, "Port [%u] not included in resources",
                             mapping->host_port);
        }
        AUTO_FREE char *protocol = mem_strdup(mapping->protocol != NULL ? mapping->protocol : "");
        PUT_OPTION(w, "-p", "%u:%u%s%s", mapping->host_port, mapping->container_port,
                   protocol[0] != '\0' ? "/" : "", text_lower(protocol));
    }
    return 0;
}

static bool names_dns(const DockerInfo *docker)
{
    for (size_t i = 0; i < docker->n_parameters; i++) {
        const char *key = docker->parameters[i]->key;
        if (strcmp(key, "dns") == 0 || strcmp(key, "dns-search") == 0 ||
            strcmp(key, "dns-opt") == 0 || strcmp(key, "dns-option") == 0) {
            return true;
        }
    }
    return false;
}

// Returns the entry for that network, or else the default entry for its mode.
static const Meseta__CniDns *find_dns(const Meseta__ContainerDns *dns, const char *network,
                                      bool is_bridge)
{
    const Meseta__CniDns *found = NULL;
    for (size_t i = 0; i < dns->n_docker; i++) {
        const Meseta__ContainerDns__OfDocker *entry = dns->docker[i];
        if (entry->network_mode != (is_bridge ? MODE(BRIDGE) : MODE(USER)))
            continue;
        if (is_bridge || text_is_equal(entry->network_name, network))
            return entry->dns;
        if (entry->network_name == NULL)
            found = entry->dns;
    }
    return found;
}

static int put_dns(struct words *w, const struct docker_options *o, const char *network,
                   struct error *err)
{
    const DockerInfo *docker = o->container->docker;
    const char *text = o->order->default_dns;
    bool is_bridge = docker->has_network && docker->network == NETWORK(BRIDGE);
    bool is_user = docker->has_network && docker->network == NETWORK(USER);
    if (text == NULL || (!is_bridge && !is_user) || names_dns(docker))
        return 0;
    ProtobufCMessage *message;
    int r = wire_json_decode(&meseta__container_dns__descriptor, w->arena, text, strlen(text),
                             &message, err);
    if (r != 0)
        return error_wrap(err, r, "--default_container_dns of the agent");
    const Meseta__CniDns *dns =
        find_dns((const Meseta__ContainerDns *)(const void *)message, network, is_bridge);
    for (size_t i = 0; dns != NULL && i < dns->n_nameservers; i++)
        PUT(w, "--dns=%s", dns->nameservers[i]);
    for (size_t i = 0; dns != NULL && i < dns->n_search; i++)
        PUT(w, "--dns-search=%s", dns->search[i]);
    for (size_t i = 0; dns != NULL && i < dns->n_options; i++)
        PUT(w, "--dns-opt=%s", dns->options[i]);
    return 0;
}

static int put_network(struct words *w, const struct docker_options *o, struct error *err)
{
    const Mesos__V1__ContainerInfo *info = o->container;
    const char *network = find_network(info, err);
    if (network == NULL)
        return -EINVAL;
    put_pair(w, "--net", network);
    if (info->hostname != NULL) {
        if (strcmp(network, "host") == 0)
            return error_set(err, -EINVAL, "Unable to set hostname with host network mode");
        put_pair(w, "--hostname", info->hostname);
    }
    if (info->docker->n_port_mappings > 0 &&
        (strcmp(network, "host") == 0 || strcmp(network, "none") == 0)) {
        return error_set(err, -EINVAL,
                         "Port mappings are only supported for bridge and user-defined networks");
    }
    int r = put_dns(w, o, network, err);
    return r != 0 ? r : put_ports(w, o, err);
}

// ---- the command line ----

// Docker's --entrypoint takes only one word, so the shell's "-c" goes after the image.
static int put_command(struct words *w, const struct docker_options *o, struct error *err)
{
    const Mesos__V1__CommandInfo *command = o->command;
    if (command->shell && command->value == NULL)
        return error_set(err, -EINVAL, "Shell specified but no command value provided");
    put_text(w, o->container->docker->image);
    if (command->shell)
        put_text(w, "-c");
    if (command->value != NULL)
        put_text(w, command->value);
    for (size_t i = 0; !command->shell && i < command->n_arguments; i++)
        put_text(w, command->arguments[i]);
    return 0;
}

int docker_options_make(const struct docker_options *o, struct arena *arena, char ***ret_words,
                        struct error *err)
{
    struct words w = {.arena = arena};
    const DockerInfo *docker = o->container->docker;
    if (docker->image[0] == '-' || docker->image[0] == '\0')
        return error_set(err, -EINVAL, "'%s' is no name of an image", docker->image);
    put_text(&w, "run");
    if (o->container->tty_info != NULL) {
        put_text(&w, "-i");
        put_text(&w, "-t");
    }
    if (docker->privileged)
        put_text(&w, "--privileged");
    put_cpus(&w, o);
    put_mem(&w, o);
    put_environment(&w, o);
    int r = put_volumes(&w, o, err);
    if (r == 0)
        r = put_network(&w, o, err);
    if (r != 0)
        return r;
    if (o->command->shell)
        put_pair(&w, "--entrypoint", "/bin/sh");
    put_pair(&w, "--name", o->order->name);
    PUT_OPTION(&w, "--label", DOCKER_LABEL "=%s", o->order->agent);
    for (size_t i = 0; i < docker->n_parameters; i++)
        PUT(&w, "--%s=%s", docker->parameters[i]->key, docker->parameters[i]->value);
    r = put_command(&w, o, err);
    if (r == 0)
        *ret_words = w.words;
    return r;
}
