// SPDX-License-Identifier: Apache-2.0
//
// Only what is known to be safe passes. tests/unit/auth/test_privileges.c fails when one of these
// messages gets a new field.
//
// These need no check here:
// - URIs are fetched as the user, and each user has her own cache.
// - Executors, checks and variables run as the user. The helpers of root get no variables.
// - Resources and persistent volumes come from offers for the framework's roles.
// - The agent mounts a named volume only for its owner or root.
// - Root joins no namespace that a task has made (contain_open_namespace).
// - With OciInfo, each user of the image is the owner or an id of her range. The master overwrites
//   `first_id`.
// - Ids are validated before they become paths.
// - Images, the host's name and mounts cannot mislead a setuid program. The agent of a secure
//   cluster sets no_new_privs for them, and takes users from the machine, never from an image.

#include "auth/privileges.h"

#include <stdbool.h>
#include <string.h>

#include "base/text.h"
#include "model/bridge.h"
#include "model/overlay.h"
#include "model/published_port.h"
#include "model/stored_secret.h"

#define SOURCE(name) MESOS__V1__VOLUME__SOURCE__TYPE__##name
#define RLIMIT(name) MESOS__V1__RLIMIT_INFO__RLIMIT__TYPE__RLMT_##name

enum { OPEN_FILES_MAX = 524288 };  // the hard limit that systemd gives to a login
enum { MAPPING_COUNT_MAX = 2000 }; // an app's most ports, each with two protocols

// Refuses a reference to the node's resolver, which works with the agent's rights. A stored secret
// is allowed, since it always belongs to the task's user.
static const char *find_in_secret(const Mesos__V1__Secret *secret)
{
    if (secret == NULL || stored_secret_name(secret) != NULL)
        return NULL;
    if (secret->type != MESOS__V1__SECRET__TYPE__VALUE || secret->reference != NULL)
        return "a secret by reference to a node's resolver (use `mesos secret set`, and no "
               "`secrets`)";
    return NULL;
}

// ---- commands ----

// Whether the agent acts on this variable: it mounts the CAs' files, and connects to the endpoint.
static bool is_read_by_agent(const char *variable)
{
    return text_starts_with(variable, "MESOS_EXECUTOR_SSL_CA_") ||
           strcmp(variable, "MESOS_AGENT_ENDPOINT") == 0;
}

const char *privileges_find_in_command(const Mesos__V1__CommandInfo *command, const char *user)
{
    if (command == NULL)
        return NULL;
    if (command->user != NULL && !text_is_equal(command->user, user))
        return "another user's account";
    size_t count = command->environment != NULL ? command->environment->n_variables : 0;
    for (size_t i = 0; i < count; i++) {
        const Mesos__V1__Environment__Variable *variable = command->environment->variables[i];
        if (is_read_by_agent(variable->name))
            return "a variable that the agent sets (MESOS_EXECUTOR_SSL_CA_* or "
                   "MESOS_AGENT_ENDPOINT)";
        const char *found = find_in_secret(variable->secret);
        if (found != NULL)
            return found;
    }
    return NULL;
}

// ---- containers ----

static const char *find_in_image(const Mesos__V1__Image *image)
{
    if (image == NULL)
        return NULL;
    if (image->type != MESOS__V1__IMAGE__TYPE__DOCKER || image->docker == NULL)
        return "an image that is not of the type DOCKER";
    return find_in_secret(image->docker->config);
}

static const char *find_in_source(const Mesos__V1__Volume__Source *source, bool is_oci)
{
    if (source == NULL)
        return NULL;
    if (!is_oci && (source->host_path != NULL || source->type == SOURCE(HOST_PATH)))
        return "a volume of a host's path";
    if (source->host_path != NULL && source->host_path->mount_propagation != NULL)
        return "mount propagation";
    if (source->docker_volume != NULL || source->csi_volume != NULL)
        return "an external volume";
    if (source->type != SOURCE(HOST_PATH) && source->type != SOURCE(SANDBOX_PATH) &&
        source->type != SOURCE(SECRET) && source->type != SOURCE(NAMED_VOLUME))
        return "an external volume";
    return find_in_secret(source->secret);
}

// Refuses a host path, since root would open it past directories that are closed to the user. Only
// the runtime `oci` opens the path with the user's rights.
static const char *find_in_volume(const Mesos__V1__Volume *volume, bool has_image, bool is_oci)
{
    if (!is_oci && volume->host_path != NULL && volume->host_path[0] == '/')
        return "a volume of a host's path";
    const char *found = find_in_source(volume->source, is_oci);
    if (found == NULL)
        found = find_in_image(volume->image);
    if (found == NULL && !has_image && volume->container_path[0] == '/')
        return "a volume at an absolute path, without an image (a relative path is fine)";
    return found;
}

static bool has_capabilities(const Mesos__V1__CapabilityInfo *info)
{
    return info != NULL && info->n_capabilities > 0;
}

// Allows a bounding set, which only removes rights, and the node's pids and IPC, as ssh does.
static const char *find_in_linux_info(const Mesos__V1__LinuxInfo *info)
{
    if (info == NULL)
        return NULL;
    if (has_capabilities(info->capability_info) || has_capabilities(info->effective_capabilities))
        return "capabilities";
    if (info->seccomp != NULL && (info->seccomp->unconfined || info->seccomp->profile_name != NULL))
        return "another seccomp profile than the agent's";
    return NULL;
}

// Whether a member may ask for this limit. Root sets the limits, and so could raise them.
static bool is_ordinary_rlimit(const Mesos__V1__RLimitInfo__RLimit *limit)
{
    switch (limit->type) {
    case RLIMIT(AS):
    case RLIMIT(CORE):
    case RLIMIT(CPU):
    case RLIMIT(DATA):
    case RLIMIT(FSIZE):
    case RLIMIT(LOCKS):
    case RLIMIT(RSS):
    case RLIMIT(STACK):
        return true;
    case RLIMIT(NOFILE):
        return limit->has_hard && limit->hard <= OPEN_FILES_MAX;
    default:
        return false;
    }
}

static const char *find_in_rlimits(const Mesos__V1__RLimitInfo *info)
{
    for (size_t i = 0; info != NULL && i < info->n_rlimits; i++)
        if (!is_ordinary_rlimit(info->rlimits[i]))
            return "an rlimit that only root may raise";
    return NULL;
}

static bool has_port(const Mesos__V1__TaskInfo *task, uint32_t port)
{
    for (size_t i = 0; i < task->n_resources; i++) {
        const Mesos__V1__Resource *one = task->resources[i];
        if (!text_is_equal(one->name, "ports") || one->type != MESOS__V1__VALUE__TYPE__RANGES)
            continue;
        for (size_t j = 0; one->ranges != NULL && j < one->ranges->n_range; j++)
            if (one->ranges->range[j]->begin <= port && port <= one->ranges->range[j]->end)
                return true;
    }
    return false;
}

static const char *find_in_mapping(const Mesos__V1__NetworkInfo__PortMapping *mapping,
                                   const Mesos__V1__TaskInfo *task)
{
    if (mapping->protocol != NULL && !text_is_equal_nocase(mapping->protocol, "tcp") &&
        !text_is_equal_nocase(mapping->protocol, "udp"))
        return "a port mapping with another protocol than tcp or udp";
    return has_port(task, mapping->host_port)
               ? NULL
               : "a port mapping of a host port that is not among the task's resources";
}

static bool has_labels_for_plugins(const Mesos__V1__NetworkInfo *network)
{
    for (size_t i = 0; network->labels != NULL && i < network->labels->n_labels; i++)
        if (i >= network->n_port_mappings ||
            strcmp(network->labels->labels[i]->key, PUBLISHED_LABEL_LOCAL) != 0)
            return true;
    return false;
}

// Refuses CNI networks, whose plugins run as root, and port mappings that could take any port of
// the node. `oci_task` is the container's task, if the task has the runtime `oci`.
static const char *find_in_network(const Mesos__V1__NetworkInfo *network,
                                   const Mesos__V1__TaskInfo *oci_task)
{
    for (size_t i = 0; i < network->n_groups; i++)
        if (strcmp(network->groups[i], OVERLAY_PROXY) == 0)
            return "the ingress' access to other owners' ports";
    if (network->name == NULL && network->n_port_mappings == 0)
        return NULL;
    if (oci_task == NULL)
        return network->n_port_mappings > 0
                   ? "a port mapping, except for a task with the runtime oci"
                   : "another network than the host's, except for a task with the runtime oci";
    if (!bridge_is_named(network))
        return "another network than the host's or " BRIDGE_NETWORK;
    if (network->n_ip_addresses > 0 || !overlay_are_groups(network->groups, network->n_groups) ||
        has_labels_for_plugins(network))
        return "a network's labels, groups or addresses";
    if (network->n_port_mappings > MAPPING_COUNT_MAX)
        return "more than 2000 port mappings";
    const char *found = NULL;
    for (size_t i = 0; found == NULL && i < network->n_port_mappings; i++)
        found = find_in_mapping(network->port_mappings[i], oci_task);
    return found;
}

// `task` is NULL for the container of an executor, and for a nested container.
static const char *find_in_container(const Mesos__V1__ContainerInfo *container,
                                     const Mesos__V1__TaskInfo *task)
{
    if (container == NULL)
        return NULL;
    if (container->type != MESOS__V1__CONTAINER_INFO__TYPE__MESOS || container->docker != NULL)
        return "the Docker engine (a container of the type MESOS runs the same images)";
    const Mesos__V1__Image *image = container->mesos != NULL ? container->mesos->image : NULL;
    bool is_oci = image != NULL && container->oci != NULL;
    const char *found = find_in_image(image);
    for (size_t i = 0; found == NULL && i < container->n_volumes; i++)
        found = find_in_volume(container->volumes[i], image != NULL, is_oci);
    for (size_t i = 0; found == NULL && i < container->n_network_infos; i++)
        found = find_in_network(container->network_infos[i], is_oci ? task : NULL);
    if (found == NULL)
        found = find_in_linux_info(container->linux_info);
    return found != NULL ? found : find_in_rlimits(container->rlimit_info);
}

const char *privileges_find_in_container(const Mesos__V1__ContainerInfo *container)
{
    return find_in_container(container, NULL);
}

// ---- executors and tasks ----

const char *privileges_find_in_executor(const Mesos__V1__ExecutorInfo *executor, const char *user)
{
    if (executor == NULL)
        return NULL;
    const char *found = privileges_find_in_command(executor->command, user);
    return found != NULL ? found : privileges_find_in_container(executor->container);
}

const char *privileges_find_in_task(const Mesos__V1__TaskInfo *task, const char *user)
{
    if (task == NULL)
        return NULL;
    const char *found = privileges_find_in_command(task->command, user);
    if (found == NULL)
        found = find_in_container(task->container, task);
    if (found == NULL)
        found = privileges_find_in_executor(task->executor, user);
    if (found == NULL && task->health_check != NULL)
        found = privileges_find_in_command(task->health_check->command, user);
    if (found == NULL && task->check != NULL && task->check->command != NULL)
        found = privileges_find_in_command(task->check->command->command, user);
    return found;
}

const char *privileges_find_in_limits(const Mesos__V1__TaskInfo *task)
{
    if (task == NULL || task->n_limits == 0)
        return NULL;
    double requested = 0.001; // resources are rounded to this
    for (size_t i = 0; i < task->n_resources; i++)
        if (text_is_equal(task->resources[i]->name, "mem") && task->resources[i]->scalar != NULL)
            requested += task->resources[i]->scalar->value;
    for (size_t i = 0; i < task->n_limits; i++) {
        const Mesos__V1__Value__Scalar *limit = task->limits[i]->value;
        if (text_is_equal(task->limits[i]->key, "mem") && limit != NULL && limit->value > requested)
            return PRIVILEGE_OF_MEMORY;
    }
    return NULL;
}
