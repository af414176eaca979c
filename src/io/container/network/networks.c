// SPDX-License-Identifier: Apache-2.0

#include "container/network/networks.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/container.h"
#include "container/features/resolver.h"
#include "container/network/port_aliases.h"
#include "container/overlay/members.h"
#include "container/scope.h"
#include "wire/shape.h"
#include "wire/wire.h"

enum {
    REPORT_SIZE_MAX = 16 << 20,
    PROGRAMS_MAX = 16, // concurrent joins, and as many concurrent leaves
};

// ---- flags ----

static int check_dns(const Meseta__ContainerDns *dns, struct error *err)
{
    for (size_t i = 0; i < dns->n_mesos; i++) {
        const Meseta__ContainerDns__OfMesos *one = dns->mesos[i];
        if (!one->has_network_mode ||
            one->network_mode != MESETA__CONTAINER_DNS__OF_MESOS__NETWORK_MODE__CNI)
            return error_set(err, -EINVAL, "The 'network_mode' of 'mesos' must be 'CNI'");
        for (size_t j = 0; j < i; j++) {
            if (text_is_equal(one->network_name, dns->mesos[j]->network_name)) {
                return error_set(err, -EINVAL, "There are two entries for %s%s",
                                 one->network_name != NULL ? "the network " : "all other networks",
                                 one->network_name != NULL ? one->network_name : "");
            }
        }
    }
    return 0;
}

static int read_dns(struct networks *networks, struct error *err)
{
    const char *text = networks->options->default_container_dns;
    ProtobufCMessage *message;
    if (text == NULL)
        return 0;
    int r = wire_json_decode(&meseta__container_dns__descriptor, networks->arena, text,
                             strlen(text), &message, err);
    if (r == 0)
        r = check_dns((const void *)message, err);
    if (r != 0)
        return error_wrap(err, -EINVAL, "Flag 'default_container_dns'");
    networks->dns = (const void *)message;
    return 0;
}

// The two CNI directories must be given together or not at all.
static int check_folders(const struct containerizer_options *o, struct error *err)
{
    const char *folder = o->network_cni_config_dir;
    if ((folder == NULL) != (o->network_cni_plugins_dir == NULL)) {
        return error_set(err, -EINVAL, "Missing required '--%s' flag",
                         folder == NULL ? "network_cni_config_dir" : "network_cni_plugins_dir");
    }
    if (folder == NULL)
        return 0;
    if (geteuid() != 0)
        return error_set(err, -EPERM, "The 'network/cni' isolator requires root permissions");
    return 0;
}

int networks_find_configs(struct containerizer *c, struct error *err)
{
    struct stat there;
    const char *folder = c->options.network_cni_config_dir;
    if (folder != NULL && (stat(folder, &there) < 0 || !S_ISDIR(there.st_mode))) {
        return error_set(err, -ENOENT,
                         "The CNI network configuration directory '%s' does not exist", folder);
    }
    return 0;
}

int networks_new(const struct containerizer_options *options, struct networks **ret_networks,
                 struct error *err)
{
    struct networks *networks = mem_zalloc(sizeof(*networks));
    networks->options = options;
    networks->arena = arena_new(0, 0);
    list_init(&networks->waiting);
    networks->runtime_folder = mem_printf("%s/isolators/network/cni", options->runtime_dir);
    networks->lasting_folder = mem_printf("%s/isolators/network/cni", options->work_dir);
    networks->folder =
        options->network_cni_root_dir_persist ? networks->lasting_folder : networks->runtime_folder;
    int r = check_folders(options, err);
    if (r == 0)
        r = read_dns(networks, err);
    if (r < 0) {
        networks_free(networks);
        return r;
    }
    *ret_networks = networks;
    return 0;
}

struct networks *networks_free(struct networks *networks)
{
    if (networks != NULL) {
        overlay_free(networks->overlay);
        mem_free(networks->runtime_folder);
        mem_free(networks->lasting_folder);
        arena_free(networks->arena);
        mem_free(networks);
    }
    return NULL;
}

// ---- a container's networks ----

void container_network_new(struct container *container, const char *hostname)
{
    struct container_network *network = mem_zalloc(sizeof(*network));
    network->container = container;
    network->hostname = arena_strdup(container->spec->arena, hostname);
    network->folder = mem_printf("%s/%s", container->owner->networks->folder, container->id);
    list_init(&network->link);
    network->arena = arena_new(512, 0);
    network->status =
        WIRE_NEW(network->arena, Mesos__V1__ContainerStatus, mesos__v1__container_status);
    container->network = network;
}

// Frees this container's slot among the running programs, and lets the next one join.
static void end_program(struct container_network *network)
{
    struct networks *networks = network->container->owner->networks;
    if (network->count == NULL)
        return;
    (*network->count)--;
    network->count = NULL;
    while (networks->joining < PROGRAMS_MAX && !list_is_empty(&networks->waiting)) {
        struct container_network *next =
            LIST_ENTRY(networks->waiting.next, struct container_network, link);
        list_remove(&next->link);
        if (next->container->state == CONTAINER_QUEUED) {
            container_enqueue(next->container);
            return;
        }
    }
}

struct container_network *container_network_free(struct container_network *network)
{
    if (network == NULL)
        return NULL;
    overlay_leave(network->container);
    list_remove(&network->link);
    end_program(network);
    // A running program goes on; the next agent finds what it leaves behind.
    program_detach(network->program);
    mem_free(network->folder);
    arena_free(network->arena);
    mem_free(network);
    return NULL;
}

const struct container_network *container_find_network(const struct container *container)
{
    for (; container != NULL; container = container->parent)
        if (container->network != NULL)
            return container->network;
    return NULL;
}

// Returns 0 if the container maps none of the ports. A recovered one may lack its ContainerInfo.
static uint32_t find_mapped_port(const struct container *container,
                                 const Mesos__V1__Value__Ranges *ports)
{
    const Mesos__V1__ContainerStatus *status = container->network->status;
    const Mesos__V1__ContainerInfo *info = container->spec->info;
    bool is_joined = status->n_network_infos > 0 || info == NULL;
    Mesos__V1__NetworkInfo *const *networks =
        is_joined ? status->network_infos : info->network_infos;
    size_t count = is_joined ? status->n_network_infos : info->n_network_infos;
    for (size_t i = 0; i < count; i++)
        WIRE_FOREACH (networks[i], port_mappings, mapping)
            WIRE_FOREACH (ports, range, range)
                if (range->begin <= mapping->host_port && mapping->host_port <= range->end)
                    return mapping->host_port;
    return 0;
}

void containerizer_end_mappings(struct containerizer *c, const Mesos__V1__Value__Ranges *ports,
                                mapping_check_fn *is_allowed, void *ctx)
{
    MAP_FOREACH (&c->containers, entry) {
        struct container *container = entry->value;
        if (!container->is_oci || container->network == NULL ||
            container->state == CONTAINER_DESTROYING)
            continue;
        uint32_t port = find_mapped_port(container, ports);
        if (port == 0 || is_allowed(ctx, container->id, port))
            continue;
        log_info("Destroying container %s, because a new task has its mapped port %u",
                 container->id, port);
        container_begin_destroy(container);
    }
}

// ---- mesos-network ----

void networks_take_lines(const char *errors, struct error *err)
{
    AUTO_FREE char *lines = mem_strdup(errors);
    char *save = NULL;
    for (char *line = strtok_r(lines, "\n", &save); line != NULL;
         line = strtok_r(NULL, "\n", &save)) {
        if (line[0] == 'I')
            log_info("%s", line + 1);
        else if (line[0] == 'W')
            log_warning("%s", line + 1);
        else
            error_set(err, -EIO, "%s", line + 1);
    }
}

static void take_status(struct container_network *network, const char *text)
{
    ProtobufCMessage *message;
    if (wire_json_decode(&mesos__v1__container_status__descriptor, network->arena, text,
                         strlen(text), &message, NULL) == 0)
        network->status = (const void *)message;
}

static void on_attached(struct container_network *network, const struct program_result *result)
{
    struct container *container = network->container;
    struct error err = {.text = "mesos-network has ended"};
    network->state = NETWORK_ATTACHED;
    networks_take_lines(result->errors, &err);
    if (container->state == CONTAINER_DESTROYING)
        return;
    if (result->end != PROGRAM_SUCCEEDED) {
        log_warning("Container %s did not join its networks: %s", container->id, err.text);
        container_fail(container, "%s", err.text);
        return;
    }
    take_status(network, result->output);
    overlay_end_attach(container);
    container_enqueue(container);
}

static void on_detached(struct container_network *network, const char *errors)
{
    struct error err = {0};
    network->state = NETWORK_LEFT;
    networks_take_lines(errors, &err);
    if (err.code != 0) {
        log_error(
            "Container %s did not leave its networks in good order, which is tried again when "
            "the agent starts anew: %s",
            network->container->id, err.text);
    }
}

static void on_program_end(void *ctx, struct program_result *result)
{
    struct container_network *network = ctx;
    struct container *container = network->container;
    network->program = NULL;
    end_program(network);
    if (network->state == NETWORK_ATTACHING)
        on_attached(network, result);
    else if (network->state == NETWORK_DETACHING)
        on_detached(network, result->errors);
    if (container->state == CONTAINER_DESTROYING)
        env_timer_set(container->owner->env, &container->step_timer, 0);
}

Meseta__NetworkOrder networks_begin_order(const struct containerizer *c, struct arena *arena)
{
    Meseta__NetworkOrder order = MESETA__NETWORK_ORDER__INIT;
    const char *files[SCOPE_FILES_MAX];
    order.plugins_dir = arena_strdup(arena, c->options.network_cni_plugins_dir);
    order.patience_ms = c->options.network_cni_timeout_ns / NS_PER_MS;
    order.names_dir = arena_printf(arena, "%s/names", c->options.runtime_dir);
    WIRE_RESERVE(arena, &order, scope_files, SCOPE_FILES_MAX);
    for (size_t i = scope_list_files(c->scope, true, files); i > 0; i--)
        WIRE_PUSH(&order, scope_files, arena_strdup(arena, files[i - 1]));
    return order;
}

static void put_order(const struct container_network *network, struct buf *out)
{
    const struct container *container = network->container;
    const struct networks *networks = container->owner->networks;
    const struct containerizer_options *o = networks->options;
    const Mesos__V1__ContainerInfo *info = container->spec->info;
    char *const *environment = container->spec->environment;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Meseta__NetworkOrder order = networks_begin_order(container->owner, arena);
    order.container_id = arena_strdup(arena, container->id);
    order.folder = network->folder;
    char *lasting = arena_printf(arena, "%s/%s", networks->lasting_folder, container->id);
    order.lasting_folder = strcmp(lasting, network->folder) != 0 ? lasting : NULL;
    order.config_dir = arena_strdup(arena, o->network_cni_config_dir);
    order.own_config_dir = arena_strdup(arena, container->owner->features.networks_dir);
    order.name_server = arena_strdup(arena, resolver_address_for(container));
    order.hostname = arena_strdup(arena, network->hostname);
    order.dns = (Meseta__ContainerDns *)(uintptr_t)networks->dns;
    order.has_is_closed = order.is_closed = container->is_oci;
    order.overlay = overlay_begin_attach(container, arena);
    order.networks =
        arena_calloc(arena, info != NULL ? info->n_network_infos + 1 : 1, sizeof(*order.networks));
    for (size_t i = 0; info != NULL && i < info->n_network_infos; i++)
        if (info->network_infos[i]->name != NULL)
            order.networks[order.n_networks++] =
                port_aliases_apply(networks->aliases, info->network_infos[i], arena);
    // An executor without a domain socket must be able to reach the agent from its network.
    if (order.n_networks > 0 && variables_get(environment, "MESOS_DOMAIN_SOCKET") == NULL)
        order.agent = arena_strdup(arena, variables_get(environment, "MESOS_AGENT_ENDPOINT"));
    wire_json_encode(&order.base, out);
}

static int start(struct container_network *network, const char *what, size_t *count,
                 struct error *err)
{
    const struct container *container = network->container;
    AUTO_BUF struct buf input = BUF_INIT;
    put_order(network, &input);
    AUTO_FREE char *file = mem_printf("%s/mesos-network", container->owner->options.launcher_dir);
    const struct program_order order = {
        .arguments = (const char *[]){file, what, NULL},
        .input = input.data,
        .input_size = input.size,
    };
    int r = program_start(container->owner->env, &order, on_program_end, network, &network->program,
                          err);
    if (r == 0) {
        network->count = count;
        (*count)++;
    }
    return r;
}

// ---- steps ----

int container_join_networks(struct container *container, struct error *err)
{
    struct container_network *network = container->network;
    container->has_mounts |= container_find_network(container) != NULL; // for the files in /etc
    if (network == NULL || network->state != NETWORK_WANTED)
        return network != NULL && network->state == NETWORK_ATTACHING;
    struct networks *networks = container->owner->networks;
    int r = overlay_join(container, err);
    if (r != 0)
        return r;
    if (networks->joining >= PROGRAMS_MAX) {
        list_append(&networks->waiting, &network->link);
        return 1;
    }
    // Make the folder before the program starts, so that a later agent finds the container.
    r = path_make_directories(network->folder, 0700, err);
    if (r < 0)
        return r;
    r = start(network, "attach", &networks->joining, err);
    network->state = r == 0 ? NETWORK_ATTACHING : NETWORK_LEFT;
    if (r < 0)
        (void)rmdir(network->folder);
    return r < 0 ? r : 1;
}

// Whether the program has ended. Works without the loop, and does not reap it.
static bool has_ended(const struct container_network *network)
{
    siginfo_t info = {.si_pid = 0};
    return waitid(P_PID, (id_t)program_pid(network->program), &info, WEXITED | WNOHANG | WNOWAIT) <
               0 ||
           info.si_pid != 0;
}

int container_leave_networks(struct container *container, struct error *err)
{
    struct container_network *network = container->network;
    struct networks *networks = container->owner->networks;
    overlay_leave(container);
    if (network == NULL || network->state == NETWORK_WANTED || network->state == NETWORK_LEFT)
        return 0;
    if (network->state == NETWORK_ATTACHED) {
        if (networks->leaving >= PROGRAMS_MAX)
            return 1;
        int r = start(network, "detach", &networks->leaving, err);
        if (r == 0)
            network->state = NETWORK_DETACHING;
        return r < 0 ? r : 1;
    }
    if (!has_ended(network)) {
        if (network->state == NETWORK_ATTACHING && !network->is_told_to_end)
            (void)kill(program_pid(network->program), SIGTERM);
        network->is_told_to_end = true;
        return 1;
    }
    if (network->state == NETWORK_ATTACHING)
        network->state = NETWORK_ATTACHED;
    else
        on_detached(network, program_errors(network->program));
    network->program = program_detach(network->program);
    end_program(network);
    return network->state == NETWORK_ATTACHED;
}

// ---- recovery ----

static void take_over(struct container *container, const char *folder)
{
    AUTO_FREE char *status_path = mem_printf("%s/%s/status", folder, container->id);
    AUTO_FREE char *name_path = mem_printf("%s/%s/hostname", folder, container->id);
    AUTO_FREE char *status = NULL;
    AUTO_FREE char *name = NULL;
    size_t size;
    bool is_whole = file_read(status_path, REPORT_SIZE_MAX, &status, &size, NULL) == 0 &&
                    file_read(name_path, 1024, &name, &size, NULL) == 0;
    container_network_new(container, is_whole ? text_trim(name) : "");
    struct container_network *network = container->network;
    mem_free(network->folder);
    network->folder = mem_printf("%s/%s", folder, container->id);
    network->state = NETWORK_ATTACHED;
    if (is_whole)
        take_status(network, status);
    overlay_recover(container);
}

static void recover_folder(struct containerizer *c, const char *folder)
{
    AUTO_DIR DIR *dir = opendir(folder);
    DIRECTORY_FOREACH (dir, entry) {
        if (entry->d_name[0] == '.')
            continue;
        struct container *container = map_get(&c->containers, entry->d_name);
        if (container == NULL) {
            log_info("Taking the orphaned container %s out of its networks", entry->d_name);
            container = container_new(c, container_spec_new(entry->d_name));
            container->is_orphan = true;
            container_begin_destroy(container);
        }
        if (container->network == NULL)
            take_over(container, folder);
    }
}

void networks_recover(struct containerizer *c)
{
    recover_folder(c, c->networks->runtime_folder);
    recover_folder(c, c->networks->lasting_folder); // a copy counts only without its original
}
