// SPDX-License-Identifier: Apache-2.0
//
// Every key of the Compose specification, with its form, and whether it is supported, a hint or
// refused. docs/reference/compose.md lists the same.

#include "compose/keys.h"

#define STRING .form = FORM_TEXT
#define STRINGS .shape = SHAPE_LIST
#define STRING_OR_LIST .shape = SHAPE_LIST, .expand = compose_expand_list
#define PAIRS .form = FORM_VALUE, .shape = SHAPE_MAP, .expand = compose_expand_pairs
#define COMMAND .shape = SHAPE_LIST, .is_sequence = true, .expand = compose_expand_command
#define OBJECT(table) .form = FORM_OBJECT, .keys = (table)
#define LIST_OF(table) OBJECT(table), .shape = SHAPE_LIST
#define MAP_OF(table) OBJECT(table), .shape = SHAPE_MAP

#define REMOVE "Remove it"
#define HOST_RIGHTS                                                                                \
    "Containers get no privileges on their nodes. Remove it, or run this service outside the "     \
    "cluster"
#define OWN_NAMESPACES "Each container has its own namespaces. Remove it"
#define NODES_DNS "Containers use their node's name servers. Remove it"
#define USE_NAMES "The cluster chooses addresses. Remove it, and use the service's name"
#define USE_CPUS "Limit the service by 'cpus'"
#define USE_STEP "Run the command in the entry point, or in a one-time service"
#define LOCAL_VOLUMES "A volume is a directory on a node. Remove it, or mount a path of the nodes"
#define USE_STORE "Store the value by `mesos secret set`, and write 'external: true'"
#define BY_NODE "the node decides"
#define BY_CLUSTER "the cluster sets up private networks"
#define OWN_PACE "the cluster has its own timing"
#define NO_LABELS "only services have labels"

// ---- parts of a service ----

// Nothing is built. These rows serve only the model.
static const struct compose_key build_keys[] = {
    {"context", .form = FORM_PATH, .fallback = "."},
    {"dockerfile", .fallback = "Dockerfile"},
    {"args", PAIRS},
    {"labels", PAIRS},
    {"*", .form = FORM_ANY},
    {0},
};

static const struct compose_key dependency_keys[] = {
    {"condition", .words = "service_started service_healthy service_completed_successfully",
     .fallback = "service_started"},
    {"required", .form = FORM_BOOL, .fallback = "true"},
    {"restart", .form = FORM_BOOL},
    {0},
};

static const struct compose_key gpu_keys[] = {
    {"capabilities", STRINGS},
    {"count", .form = FORM_INTEGER, .expand = compose_expand_count},
    {"device_ids", STRINGS, .refusal = "The cluster chooses the GPUs. Give a 'count'"},
    {"driver", .refusal = "Only GPUs can be reserved", .harmless = "nvidia"},
    {"options", PAIRS, .refusal = REMOVE},
    {0},
};

static const struct compose_key reservation_keys[] = {
    {"cpus", .form = FORM_NUMBER},
    {"devices", LIST_OF(gpu_keys)},
    {"generic_resources", .form = FORM_ANY, .refusal = "Ask for GPUs by 'devices'"},
    {"memory", .form = FORM_BYTES},
    {0},
};

static const struct compose_key limit_keys[] = {
    {"cpus", .form = FORM_NUMBER},
    {"memory", .form = FORM_BYTES},
    {"pids", .form = FORM_INTEGER, .hint = BY_NODE},
    {0},
};

static const struct compose_key resources_keys[] = {
    {"limits", OBJECT(limit_keys)},
    {"reservations", OBJECT(reservation_keys)},
    {0},
};

static const struct compose_key placement_keys[] = {
    {"constraints", STRINGS},
    {"max_replicas_per_node", .form = FORM_INTEGER},
    {"preferences", .form = FORM_ANY, .hint = "replicas are spread over the nodes"},
    {0},
};

static const struct compose_key restart_keys[] = {
    {"condition", STRING},
    {"delay", .form = FORM_DURATION},
    {"max_attempts", .form = FORM_INTEGER},
    {"window", .form = FORM_DURATION, .hint = OWN_PACE},
    {0},
};

static const struct compose_key update_keys[] = {
    {"delay", .form = FORM_DURATION, .hint = OWN_PACE},
    {"failure_action", .hint = "a failing update waits for `mesos app rollback`",
     .harmless = "pause rollback"},
    {"max_failure_ratio", .form = FORM_NUMBER, .hint = "an update waits for all replicas"},
    {"monitor", .form = FORM_DURATION},
    {"order", .words = "start-first stop-first"},
    {"parallelism", .form = FORM_INTEGER, .hint = OWN_PACE},
    {0},
};

static const struct compose_key deploy_keys[] = {
    {"endpoint_mode", .hint = "a name has one address for all replicas", .harmless = "vip"},
    {"labels", PAIRS},
    {"mode", .refusal = "Write replicated or global", .harmless = "replicated global"},
    {"placement", OBJECT(placement_keys)},
    {"replicas", .form = FORM_INTEGER},
    {"resources", OBJECT(resources_keys)},
    {"restart_policy", OBJECT(restart_keys)},
    {"rollback_config", OBJECT(update_keys), .hint = "a rollback runs like an update"},
    {"update_config", OBJECT(update_keys)},
    {0},
};

static const struct compose_key env_file_keys[] = {
    {"format", .words = "raw"},
    {"path", .form = FORM_PATH, .is_required = true},
    {"required", .form = FORM_BOOL, .fallback = "true"},
    {0},
};

static const struct compose_key extends_keys[] = {
    {"file", .form = FORM_PATH},
    {"service", .is_required = true},
    {0},
};

// A service's use of a secret or config.
static const struct compose_key grant_keys[] = {
    {"gid", .hint = "all users of the container can read the file"},
    {"mode", .form = FORM_MODE},
    {"source", .is_required = true},
    {"target", STRING},
    {"uid", .hint = "all users of the container can read the file"},
    {0},
};

static const struct compose_key health_keys[] = {
    {"disable", .form = FORM_BOOL},
    {"interval", .form = FORM_DURATION},
    {"retries", .form = FORM_INTEGER},
    {"start_interval", .form = FORM_DURATION},
    {"start_period", .form = FORM_DURATION},
    {"test", STRINGS, .is_sequence = true, .expand = compose_expand_test},
    {"timeout", .form = FORM_DURATION},
    {0},
};

static const struct compose_key logging_keys[] = {
    {"driver", STRING},
    {"options", PAIRS},
    {0},
};

// A service's use of a network.
static const struct compose_key attachment_keys[] = {
    {"aliases", STRINGS},
    {"driver_opts", PAIRS, .hint = BY_CLUSTER},
    {"gw_priority", .form = FORM_INTEGER, .hint = BY_CLUSTER},
    {"interface_name", .refusal = REMOVE},
    {"ipv4_address", .refusal = USE_NAMES},
    {"ipv6_address", .refusal = USE_NAMES},
    {"link_local_ips", STRINGS, .refusal = USE_NAMES},
    {"mac_address", .refusal = USE_NAMES},
    {"priority", .form = FORM_INTEGER, .hint = BY_CLUSTER},
    {0},
};

static const struct compose_key port_keys[] = {
    {"app_protocol", .hint = "a port passes on any protocol"},
    {"host_ip", .refusal = "The service may run on any node. Remove the address",
     .harmless = "0.0.0.0 :: 127.0.0.1 ::1"},
    {"mode", .words = "ingress host", .fallback = "ingress"},
    {"name", .hint = "ports are shown by their numbers"},
    {"protocol", .fallback = "tcp", .refusal = "Use tcp or udp", .harmless = "tcp udp"},
    {"published", STRING},
    {"target", .form = FORM_INTEGER, .is_required = true},
    {0},
};

static const struct compose_key ulimit_keys[] = {
    {"hard", .form = FORM_INTEGER, .is_required = true},
    {"soft", .form = FORM_INTEGER, .is_required = true},
    {0},
};

static const struct compose_key bind_keys[] = {
    {"create_host_path", .form = FORM_BOOL},
    {"propagation", .refusal = HOST_RIGHTS, .harmless = "private rprivate"},
    {"recursive", .refusal = REMOVE, .harmless = "enabled"},
    {"selinux", .hint = "files are not relabelled"},
    {0},
};

static const struct compose_key tmpfs_keys[] = {
    {"mode", .form = FORM_INTEGER},
    {"size", .form = FORM_BYTES},
    {0},
};

static const struct compose_key volume_use_keys[] = {
    {"labels", PAIRS, .hint = NO_LABELS},
    {"nocopy", .form = FORM_BOOL},
    {"subpath", STRING},
    {0},
};

static const struct compose_key mount_keys[] = {
    {"bind", OBJECT(bind_keys)},
    {"consistency", .hint = "it is for Docker Desktop"},
    {"image", .form = FORM_ANY, .refusal = "Copy the files into the service's image"},
    {"read_only", .form = FORM_BOOL},
    {"source", STRING},
    {"target", .is_required = true},
    {"tmpfs", OBJECT(tmpfs_keys)},
    {"type", .is_required = true, .refusal = "Use volume, bind or tmpfs",
     .harmless = "volume bind tmpfs"},
    {"volume", OBJECT(volume_use_keys)},
    {0},
};

static const struct compose_key route_keys[] = {
    {"certificate", STRING},
    {"host", STRING},
    {"path", STRING},
    {"port", .form = FORM_INTEGER},
    {"redirect", STRING},
    {"sticky", .form = FORM_BOOL},
    {"timeout", .form = FORM_DURATION},
    {"tls", .form = FORM_BOOL},
    {0},
};

static const struct compose_key cron_keys[] = {
    {"cron", STRING, .is_required = true},
    {"timezone", STRING},
    {0},
};

// ---- a service ----

static const struct compose_key service_keys[] = {
    {"build", OBJECT(build_keys), .expand = compose_expand_build},
    {"cap_add", STRINGS},
    {"cap_drop", STRINGS},
    {"command", COMMAND},
    {"configs", LIST_OF(grant_keys), .expand = compose_expand_grants, .identity = "target"},
    {"container_name", STRING},
    {"cpus", .form = FORM_NUMBER},
    {"depends_on", MAP_OF(dependency_keys), .expand = compose_expand_dependencies},
    {"deploy", OBJECT(deploy_keys)},
    {"entrypoint", COMMAND},
    {"env_file", LIST_OF(env_file_keys), .expand = compose_expand_paths, .identity = "path"},
    {"environment", PAIRS},
    {"expose", STRINGS},
    {"extends", OBJECT(extends_keys), .expand = compose_expand_extends},
    {"gpus", LIST_OF(gpu_keys), .expand = compose_expand_gpus},
    {"healthcheck", OBJECT(health_keys)},
    {"hostname", STRING},
    {"image", STRING},
    {"init", .form = FORM_BOOL},
    {"labels", PAIRS},
    {"links", STRINGS},
    {"mem_limit", .form = FORM_BYTES},
    {"mem_reservation", .form = FORM_BYTES},
    {"networks", MAP_OF(attachment_keys), .expand = compose_expand_pairs},
    {"ports", LIST_OF(port_keys), .expand = compose_expand_ports,
     .identity = "host_ip published target protocol"},
    {"profiles", STRINGS},
    {"pull_policy", STRING},
    {"read_only", .form = FORM_BOOL},
    {"restart", STRING},
    {"scale", .form = FORM_INTEGER},
    {"secrets", LIST_OF(grant_keys), .expand = compose_expand_grants, .identity = "target"},
    {"security_opt", STRINGS},
    {"shm_size", .form = FORM_BYTES},
    {"stop_grace_period", .form = FORM_DURATION},
    {"stop_signal", STRING},
    {"tmpfs", STRING_OR_LIST},
    {"tty", .form = FORM_BOOL},
    {"ulimits", .form = FORM_INTEGER, .shape = SHAPE_MAP, .keys = ulimit_keys},
    {"user", STRING},
    {"volumes", LIST_OF(mount_keys), .expand = compose_expand_volumes, .identity = "target"},
    {"working_dir", STRING},
    {"x-backup", .form = FORM_ANY}, // other tools have this key too
    {"x-cron", STRING, .keys = cron_keys},
    {"x-ingress", LIST_OF(route_keys), .expand = compose_expand_routes, .is_sequence = true},
    {"x-once", .form = FORM_BOOL},
    {"x-secrets", PAIRS},
    {"x-stand-in", .form = FORM_BOOL},

    {"annotations", PAIRS, .hint = "use 'labels'"},
    {"attach", .form = FORM_BOOL, .hint = "read the output by `mesos app logs`"},
    {"blkio_config", .form = FORM_ANY, .hint = BY_NODE},
    {"cpu_shares", .form = FORM_INTEGER, .hint = "the reserved CPUs are a service's weight"},
    {"develop", .form = FORM_ANY, .hint = "it is for `docker compose watch`"},
    {"isolation", .hint = "it is for Windows"},
    {"logging", OBJECT(logging_keys), .hint = "the node keeps the output, for `mesos app logs`"},
    {"mem_swappiness", .form = FORM_BYTES, .hint = BY_NODE},
    {"memswap_limit", .form = FORM_BYTES, .hint = BY_NODE},
    {"oom_score_adj", .form = FORM_INTEGER, .hint = BY_NODE},
    {"pids_limit", .form = FORM_INTEGER, .hint = BY_NODE},
    {"platform", .hint = "each node pulls the image for its own processor"},
    {"pull_refresh_after", .hint = "`mesos app restart` runs a newer push"},
    {"stdin_open", .form = FORM_BOOL, .hint = "run commands by `mesos app exec`"},
    {"storage_opt", PAIRS, .hint = BY_NODE},

    {"cgroup", .refusal = OWN_NAMESPACES, .harmless = "private"},
    {"cgroup_parent", .refusal = HOST_RIGHTS},
    {"cpu_count", .form = FORM_INTEGER, .refusal = USE_CPUS},
    {"cpu_percent", .form = FORM_NUMBER, .refusal = USE_CPUS},
    {"cpu_period", .form = FORM_INTEGER, .refusal = USE_CPUS},
    {"cpu_quota", .form = FORM_INTEGER, .refusal = USE_CPUS},
    {"cpu_rt_period", .refusal = HOST_RIGHTS},
    {"cpu_rt_runtime", .refusal = HOST_RIGHTS},
    {"cpuset", .refusal = USE_CPUS, .harmless = ""},
    {"credential_spec", .form = FORM_ANY, .refusal = "It is for Windows. Remove it"},
    {"device_cgroup_rules", STRINGS, .refusal = HOST_RIGHTS},
    {"devices", .form = FORM_ANY, .shape = SHAPE_LIST, .expand = compose_expand_devices,
     .refusal = HOST_RIGHTS},
    {"dns", STRING_OR_LIST, .refusal = NODES_DNS},
    {"dns_opt", STRINGS, .refusal = NODES_DNS},
    {"dns_search", STRING_OR_LIST, .refusal = NODES_DNS},
    {"domainname", .refusal = "Put the whole name into 'hostname'"},
    {"external_links", STRINGS, .refusal = "Let both stacks join a network with the same 'name'"},
    {"extra_hosts", STRINGS, .expand = compose_expand_hosts,
     .refusal = "Use the host's name in DNS or its address, or give a service 'aliases'"},
    {"group_add", STRINGS, .refusal = "Name the group in 'user', as in 1000:44"},
    {"ipc", .refusal = OWN_NAMESPACES ", and set 'shm_size'", .harmless = "private shareable"},
    {"label_file", STRING_OR_LIST, .refusal = "Use 'labels'"},
    {"mac_address", .refusal = USE_NAMES},
    {"models", .form = FORM_ANY, .refusal = "Run the model's server as a service"},
    {"network_mode", .harmless = "bridge default",
     .refusal = "Remove it, publish 'ports', and reach other services by their names"},
    {"oom_kill_disable", .form = FORM_BOOL, .refusal = "Remove it, and set 'mem_limit'"},
    {"pid", .refusal = OWN_NAMESPACES},
    {"post_start", .form = FORM_ANY, .refusal = USE_STEP},
    {"pre_start", .form = FORM_ANY, .refusal = USE_STEP},
    {"pre_stop", .form = FORM_ANY, .refusal = "Let the entry point run the command at SIGTERM"},
    {"privileged", .form = FORM_BOOL, .refusal = HOST_RIGHTS},
    {"provider", .form = FORM_ANY, .refusal = "Give the service an 'image'"},
    {"runtime", .refusal = "Remove it. For a GPU, write 'gpus: 1'", .harmless = "runc"},
    {"sysctls", PAIRS, .refusal = "Containers cannot change the kernel's settings. Remove it"},
    {"use_api_socket", .form = FORM_BOOL, .refusal = HOST_RIGHTS},
    {"userns_mode", .refusal = OWN_NAMESPACES},
    {"uts", .refusal = OWN_NAMESPACES},
    {"volumes_from", STRINGS, .refusal = "Mount the same named volumes in both services"},
    {0},
};

// ---- the top level ----

static const struct compose_key external_keys[] = {{"name", STRING}, {0}};

static const struct compose_key network_keys[] = {
    {"attachable", .form = FORM_BOOL},
    {"driver", .refusal = "Remove it, and publish 'ports'", .harmless = "bridge overlay"},
    {"driver_opts", PAIRS, .hint = BY_CLUSTER},
    {"enable_ipv4", .form = FORM_BOOL, .refusal = REMOVE, .harmless = "true"},
    {"enable_ipv6", .form = FORM_BOOL, .refusal = "Private networks have only IPv4. Remove it"},
    {"external", .form = FORM_BOOL, .keys = external_keys},
    {"internal", .form = FORM_BOOL},
    {"ipam", .form = FORM_ANY, .hint = "the cluster chooses the addresses"},
    {"labels", PAIRS, .hint = NO_LABELS},
    {"name", STRING},
    {0},
};

static const struct compose_key volume_keys[] = {
    {"driver", .refusal = LOCAL_VOLUMES, .harmless = "local"},
    {"driver_opts", PAIRS, .refusal = LOCAL_VOLUMES},
    {"external", .form = FORM_BOOL, .keys = external_keys},
    {"labels", PAIRS, .hint = NO_LABELS},
    {"name", STRING},
    {"x-size", .form = FORM_BYTES},
    {0},
};

// Of a secret or config.
static const struct compose_key content_keys[] = {
    {"content", STRING},
    {"driver", .refusal = USE_STORE},
    {"driver_opts", PAIRS, .refusal = USE_STORE},
    {"environment", STRING},
    {"external", .form = FORM_BOOL, .keys = external_keys},
    {"file", .form = FORM_PATH},
    {"labels", PAIRS, .hint = NO_LABELS},
    {"name", STRING},
    {"template_driver", .refusal = "Use variables in 'content'"},
    {0},
};

static const struct compose_key include_keys[] = {
    {"env_file", STRING_OR_LIST, .form = FORM_PATH},
    {"path", STRING_OR_LIST, .form = FORM_PATH},
    {"project_directory", .form = FORM_PATH},
    {0},
};

static const struct compose_key file_keys[] = {
    {"configs", MAP_OF(content_keys)},
    {"include", LIST_OF(include_keys), .expand = compose_expand_paths},
    {"models", .form = FORM_ANY, .refusal = "Run the model's server as a service"},
    {"name", STRING},
    {"networks", MAP_OF(network_keys)},
    {"secrets", MAP_OF(content_keys)},
    {"services", MAP_OF(service_keys)},
    {"version", STRING},
    {"volumes", MAP_OF(volume_keys)},
    {0},
};

const struct compose_key compose_file_key = {"a Compose file", OBJECT(file_keys)};
const struct compose_key compose_service_key = {"a service", OBJECT(service_keys)};

const struct compose_key *compose_key_find(const struct compose_key *parent, const char *name)
{
    for (const struct compose_key *key = parent->keys; key != NULL && key->name != NULL; key++)
        if (strcmp(key->name, name) == 0 || key->name[0] == '*')
            return key;
    return NULL;
}

// ---- hints and refusals ----

static void report(struct compose *c, const struct compose_key *key, const struct json_tree *value)
{
    if (value->text != NULL
            ? words_have(key->harmless != NULL ? key->harmless : "false 0", value->text)
            : value->count == 0)
        return;
    const char *what = key->harmless != NULL && value->text != NULL
                           ? arena_printf(c->arena, "%s: %.100s", key->name, value->text)
                           : key->name;
    if (key->refusal != NULL)
        REFUSE(c, value, "'%s' is not supported. %s", what, key->refusal);
    else
        WARN(c, value, "'%s' has no effect: %s", what, key->hint);
}

void compose_audit(struct compose *c, const struct compose_key *key, const struct json_tree *object)
{
    JSON_TREE_FOREACH (object, value) {
        const struct compose_key *inner = compose_key_find(key, value->key);
        if (inner == NULL)
            continue;
        if (inner->hint != NULL || inner->refusal != NULL)
            report(c, inner, value);
        else if (inner->shape == SHAPE_ONE)
            compose_audit(c, inner, value);
        else
            JSON_TREE_FOREACH (value, entry)
                compose_audit(c, inner, entry);
    }
}
