// SPDX-License-Identifier: Apache-2.0

#include "container/network/network.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/text_file.h"
#include "container/network/cni_config.h"
#include "container/network/cni_result.h"
#include "container/network/cni_run.h"
#include "container/network/firewall.h"
#include "container/network/port_hold.h"
#include "container/network/repair.h"
#include "container/overlay/name_server.h"
#include "container/overlay/tunnel.h"
#include "env/repeated_keys.h"
#include "model/bridge.h"
#include "model/overlay.h"
#include "wire/shape.h"
#include "wire/wire.h"

enum {
    NSFS_MAGIC_NUMBER = 0x6e736673,
    KEPT_SIZE_MAX = 64 << 20, // for a file that we saved
    DELETE_TRIES = 3,         // another process may hold the iptables lock
    DELETE_PAUSE_MS = 500,
};

// -ENOENT: another process has removed the folder meanwhile.
static int lock_folder(const char *folder, int *ret_fd, struct error *err)
{
    struct stat locked;
    AUTO_CLOSE int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || flock(fd, LOCK_EX) < 0 || fstat(fd, &locked) < 0)
        return error_errno(err, -errno, "Failed to lock '%s'", folder);
    if (locked.st_nlink == 0 || access(folder, F_OK) < 0)
        return error_set(err, -ENOENT, "'%s' was removed", folder);
    *ret_fd = TAKE_FD(fd);
    return 0;
}

// ---- configurations ----

struct config_search {
    const char *wanted;
    struct arena *arena;
    struct cni_network *found;
    struct buf problem; // the first error
};

static void look_into(struct config_search *search, const char *path)
{
    AUTO_FREE char *text = NULL;
    struct error err = {0};
    struct stat there;
    struct cni_network *network;
    if (stat(path, &there) == 0 && !S_ISREG(there.st_mode))
        return;
    int r = text_file_read_whole(path, CNI_CONFIG_SIZE_MAX, &text, &err);
    if (r == 0)
        r = cni_config_read(text, strlen(text), search->arena, &network, &err);
    if (r != 0) {
        log_warning("The network configuration '%s' is left out: %s", path, err.text);
        if (search->problem.size == 0)
            buf_printf(&search->problem, ". Left out was '%s': %s", path, err.text);
        return;
    }
    if (strcmp(network->name, search->wanted) != 0)
        return;
    repeated_keys_check("network_cni_config_dir", path, text);
    if (search->found == NULL)
        search->found = network;
    else
        log_warning("The network configuration '%s' is left out: '%s' is in another file too", path,
                    network->name);
}

// Reads the files in the order of their names, whatever their suffixes.
static int find_config(const char *folder, const char *name, struct arena *arena,
                       struct cni_network **ret_network, struct error *err)
{
    struct config_search search = {.wanted = name, .arena = arena};
    struct dirent **entries;
    int count = scandir(folder, &entries, NULL, alphasort);
    if (count < 0)
        return error_errno(err, -errno, "Failed to read '%s' (--network_cni_config_dir)", folder);
    for (int i = 0; i < count; i++) {
        AUTO_FREE char *path = mem_printf("%s/%s", folder, entries[i]->d_name);
        if (entries[i]->d_name[0] != '.')
            look_into(&search, path);
        free(entries[i]);
    }
    free(entries);
    int r = search.found != NULL
                ? 0
                : error_set(err, -ENOENT, "Unknown CNI network '%s'%s", name,
                            search.problem.data != NULL ? search.problem.data : "");
    buf_free(&search.problem);
    if (r == 0)
        *ret_network = search.found;
    return r;
}

// ---- joining ----

// The state while joining one network.
struct joining {
    const Meseta__NetworkOrder *order;
    struct arena *arena;
    const char *ns;
    char interface[24];
    struct cni_network *network;
    Meseta__CniResult *result; // of the last plugin
    const char *answer;        // that result as text
    const char *version;       // that plugin's CNI version
};

static int add_plugin(struct joining *j, const struct cni_plugin *plugin, struct error *err)
{
    const struct cni_call call = {
        .command = "ADD",
        .container_id = j->order->container_id,
        .ns = j->ns,
        .interface = j->interface,
        .path = j->order->plugins_dir,
        .patience_ms = j->order->patience_ms,
    };
    AUTO_BUF struct buf previous = BUF_INIT;
    AUTO_BUF struct buf answer = BUF_INIT;
    if (j->result != NULL && text_is_equal(j->version, plugin->version))
        buf_puts(&previous, j->answer);
    else if (j->result != NULL)
        cni_result_put(j->result, j->interface, j->ns, &previous);
    int r = cni_run(&call, plugin, previous.data, &answer, err);
    if (r != 0)
        return r;
    j->answer = arena_strdup(j->arena, answer.data != NULL ? answer.data : "");
    j->version = plugin->version;
    r = cni_result_read(j->answer, strlen(j->answer), j->arena, &j->result, err);
    return r != 0 ? error_wrap(err, r, "The CNI plugin '%s' did not answer with a result",
                               plugin->type)
                  : 0;
}

// Writes the file atomically. It is not synced, because it need not survive a reboot.
static int write_file(const char *folder, const char *name, const char *text, struct error *err)
{
    AUTO_FREE char *path = mem_printf("%s/%s", folder, name);
    AUTO_FREE char *beside = mem_printf("%s.new", path);
    int r = file_write(beside, text, strlen(text), err);
    return r == 0 && rename(beside, path) < 0
               ? error_errno(err, -errno, "Failed to write '%s'", path)
               : r;
}

// Saves a file that leaving needs, for the whole network or for this interface.
static int save(const struct joining *j, bool is_of_interface, const char *name, const char *text,
                struct error *err)
{
    const char *const places[] = {j->order->folder, j->order->lasting_folder};
    int r = 0;
    for (size_t i = 0; i < ARRAY_COUNT(places) && places[i] != NULL && r == 0; i++) {
        const char *folder = arena_printf(j->arena, "%s/%s", places[i], j->network->name);
        const char *inner = arena_printf(j->arena, "%s/%s", folder, j->interface);
        r = path_make_directories(inner, 0700, err);
        if (r == 0)
            r = write_file(is_of_interface ? inner : folder, name, text, err);
    }
    return r;
}

static int call_plugins(struct joining *j, struct error *err)
{
    AUTO_BUF struct buf config = BUF_INIT;
    cni_config_put(j->network, j->order->plugins_dir, &config);
    int r = save(j, false, "network.conf", config.data, err);
    for (size_t i = 0; i < j->network->count && r == 0; i++)
        r = add_plugin(j, &j->network->plugins[i], err);
    return r == 0 ? save(j, true, "network.info", j->answer, err) : r;
}

// Most nodes pass the traffic without these rules, so the container starts even if they fail.
static int open_firewall(const struct joining *j, const char *address, struct error *err)
{
    AUTO_BUF struct buf rules = BUF_INIT;
    struct error why;
    firewall_put_rules(j->order, address, &rules);
    int r = save(j, true, "firewall", rules.data, err);
    if (r == 0 && firewall_add(j->order, rules.data, &why) < 0)
        log_warning("A firewall may block container %s: %s", j->order->container_id, why.text);
    return r;
}

// The supervisor holds the ports only later, and a mapping must not take a program's traffic until
// then.
static int check_ports(const Mesos__V1__NetworkInfo *info, struct error *err)
{
    for (size_t i = 0; i < info->n_port_mappings; i++) {
        const Mesos__V1__NetworkInfo__PortMapping *one = info->port_mappings[i];
        bool is_udp = one->protocol != NULL && text_is_equal_nocase(one->protocol, "udp");
        int fds[PORT_HOLD_SOCKETS];
        int r = port_hold((int)one->host_port, is_udp, fds);
        if (r != 0)
            return error_set(err, r, "Failed to map the node's port '%u/%s': %s", one->host_port,
                             is_udp ? "udp" : "tcp", strerror(-r));
        for (size_t at = 0; at < PORT_HOLD_SOCKETS; at++)
            fd_close_at(&fds[at]);
    }
    return 0;
}

static const char *find_first_address(const Meseta__CniResult *result)
{
    const char *address = result != NULL && result->n_ips > 0 ? result->ips[0]->address : NULL;
    return address != NULL ? address : "";
}

// Joins one network, and puts the container's addresses into `info`.
static int join(const Meseta__NetworkOrder *order, size_t number, const char *ns,
                Mesos__V1__NetworkInfo *info, struct network_names *names, struct arena *arena,
                struct error *err)
{
    struct joining j = {.order = order, .arena = arena, .ns = ns};
    bool maps_ports = false;
    snprintf(j.interface, sizeof(j.interface), "eth%zu", number);
    int r = find_config(order->config_dir, info->name, arena, &j.network, err);
    bool is_own = text_is_equal(order->config_dir, order->own_config_dir);
    if (r == -ENOENT && order->own_config_dir != NULL &&
        find_config(order->own_config_dir, info->name, arena, &j.network, NULL) == 0) {
        is_own = true;
        r = 0;
    }
    if (r == 0)
        r = cni_config_complete(j.network, info, arena, &maps_ports, err);
    if (r == 0 && !maps_ports) {
        log_warning("The CNI network '%s' maps no ports by itself: none of its plugins has the "
                    "capability 'portMappings'",
                    info->name);
    }
    if (r == 0 && order->is_closed)
        r = check_ports(info, err);
    if (r == 0)
        r = call_plugins(&j, err);
    if (r == 0 && order->is_closed && bridge_is_named(info))
        r = firewall_close(order, ns, j.interface, find_first_address(j.result), info, err);
    if (r != 0) {
        return r == -ENOENT && j.network == NULL
                   ? r
                   : error_wrap(err, r, "Failed to join the CNI network '%s'", info->name);
    }
    cni_result_take_addresses(j.result, info, arena);
    network_add_dns(&names->dns, j.result->dns, info->name, order->dns, arena);
    for (size_t i = 0; i < info->n_ip_addresses; i++) {
        if (!order->is_probe)
            log_info("Container %s has the address %s in the CNI network '%s'", order->container_id,
                     info->ip_addresses[i]->ip_address, info->name);
        if (names->address == NULL)
            names->address = info->ip_addresses[i]->ip_address;
    }
    return is_own && info->n_ip_addresses > 0
               ? open_firewall(&j, info->ip_addresses[0]->ip_address, err)
               : 0;
}

static int join_all(const Meseta__NetworkOrder *order, Mesos__V1__ContainerStatus *status,
                    struct network_names *names, struct arena *arena, struct error *err)
{
    const char *ns = arena_printf(arena, "%s/ns", order->folder);
    int r = network_make_namespace(ns, err);
    status->network_infos = arena_calloc(arena, order->n_networks, sizeof(*status->network_infos));
    for (size_t i = 0; i < order->n_networks && r == 0; i++) {
        Mesos__V1__NetworkInfo *info = WIRE_COPY(arena, Mesos__V1__NetworkInfo, order->networks[i]);
        r = join(order, i, ns, info, names, arena, err);
        if (r == 0)
            status->network_infos[status->n_network_infos++] = info;
    }
    if (r == 0 && order->agent != NULL && !order->is_probe) {
        r = network_reach(ns, order->agent, err);
        if (r != 0) {
            r = error_wrap(err, r,
                           "The executor cannot reach this agent at %s from the CNI network '%s' "
                           "(--ip, --http_executor_domain_sockets)",
                           order->agent, order->networks[0]->name);
        }
    }
    return r;
}

// The host name gets the address in the overlay, since programs tell that address to their peers.
static void add_overlay_address(const Meseta__Overlay__View *view,
                                Mesos__V1__ContainerStatus *status, struct network_names *names,
                                struct arena *arena)
{
    Mesos__V1__NetworkInfo *info = WIRE_NEW(arena, Mesos__V1__NetworkInfo, mesos__v1__network_info);
    Mesos__V1__NetworkInfo__IPAddress *address =
        WIRE_NEW(arena, Mesos__V1__NetworkInfo__IPAddress, mesos__v1__network_info__ipaddress);
    names->address = address->ip_address = overlay_address_text(arena, view->self->address);
    info->name = arena_strdup(arena, OVERLAY_NETWORK);
    WIRE_RESERVE(arena, info, ip_addresses, 1);
    WIRE_PUSH(info, ip_addresses, address);
    WIRE_RESERVE(arena, status, network_infos, 1);
    WIRE_PUSH(status, network_infos, info);
}

// network_attach calls this first, in case an earlier container with the same id left something.
static int leave_all(const Meseta__NetworkOrder *order, struct error *err);

int network_attach(const Meseta__NetworkOrder *order, struct arena *arena,
                   Mesos__V1__ContainerStatus **ret_status, struct error *err)
{
    AUTO_CLOSE int lock = -1;
    AUTO_BUF struct buf text = BUF_INIT;
    struct network_names names = {
        .hostname = order->hostname,
        .has_networks = order->n_networks > 0,
        .name_server = order->name_server,
        .dns = MESETA__CNI_DNS__INIT,
    };
    Mesos__V1__ContainerStatus *status =
        WIRE_NEW(arena, Mesos__V1__ContainerStatus, mesos__v1__container_status);
    int r = lock_folder(order->folder, &lock, err);
    if (r == 0)
        (void)leave_all(order, NULL);
    if (r == 0 && order->lasting_folder != NULL) {
        Meseta__NetworkOrder former = *order; // from before a reboot
        former.folder = TAKE_PTR(former.lasting_folder);
        (void)leave_all(&former, NULL);
    }
    if (r == 0 && order->n_networks > 0)
        r = join_all(order, status, &names, arena, err);
    else if (r == 0 && order->overlay != NULL) // see overlay_is_ingress
        r = network_make_namespace(arena_printf(arena, "%s/ns", order->folder), err);
    if (order->overlay != NULL && order->n_networks > 0)
        add_overlay_address(order->overlay, status, &names, arena);
    if (r == 0)
        r = network_write_files(order->folder, &names, err);
    if (r == 0 && order->overlay != NULL)
        r = overlay_apply(order, err);
    wire_json_encode(&status->base, &text);
    if (r == 0)
        r = write_file(order->folder, "status", text.data, err);
    if (r == 0)
        *ret_status = status;
    return r;
}

int network_update(const Meseta__NetworkOrder *order, struct error *err)
{
    AUTO_CLOSE int lock = -1;
    int r = lock_folder(order->folder, &lock, err);
    return r < 0 || order->overlay == NULL ? r : overlay_apply(order, err);
}

// ---- leaving ----

static bool is_namespace(const char *file)
{
    struct statfs fs;
    return statfs(file, &fs) == 0 && fs.f_type == NSFS_MAGIC_NUMBER;
}

static char *read_kept(const char *folder, const char *name, size_t size_max)
{
    AUTO_FREE char *path = mem_printf("%s/%s", folder, name);
    char *text = NULL;
    size_t size;
    return file_read(path, size_max, &text, &size, NULL) == 0 ? text : NULL;
}

static int delete_plugin(const struct cni_call *call, const struct cni_plugin *plugin,
                         const char *result, struct error *err)
{
    // A DEL gets the result of the ADD only since version 0.4.
    bool is_told = cni_version_number(plugin->version) >= CNI_VERSION(0, 4);
    int r = -EIO;
    for (int i = 0; i < DELETE_TRIES && r == -EIO; i++) {
        AUTO_BUF struct buf answer = BUF_INIT;
        if (i > 0)
            usleep(DELETE_PAUSE_MS * 1000);
        r = cni_run(call, plugin, is_told ? result : NULL, &answer, err);
    }
    return r;
}

// Runs DEL on a network's plugins in reverse order, even if some fail. But mesos-bridge keeps an
// address while a mapping to it is left, or the next container would get that traffic. Without a
// saved configuration no plugin was called, so there is nothing to undo.
static int leave(const Meseta__NetworkOrder *order, const char *folder, const char *interface,
                 struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_FREE char *ns = mem_printf("%s/ns", order->folder);
    AUTO_FREE char *config = read_kept(folder, "network.conf", KEPT_SIZE_MAX);
    AUTO_FREE char *inner = mem_printf("%s/%s", folder, interface);
    AUTO_FREE char *result = read_kept(inner, "network.info", CNI_ANSWER_SIZE_MAX);
    AUTO_FREE char *rules = read_kept(inner, "firewall", KEPT_SIZE_MAX);
    struct cni_network *network;
    network_undo_repair(order, inner);
    int r = rules != NULL ? firewall_delete(order, rules, err) : 0;
    if (config == NULL)
        return r;
    struct error unread = {0};
    if (cni_config_read(config, strlen(config), arena, &network, &unread) != 0) {
        log_warning("'%s/network.conf' is damaged, and forgotten: %s", folder, unread.text);
        return r;
    }
    const char *now = order->plugins_dir != NULL ? order->plugins_dir : "";
    const struct cni_call call = {
        .command = "DEL",
        .container_id = order->container_id,
        .ns = is_namespace(ns) ? ns : NULL,
        .interface = interface,
        .path = text_is_equal(now, network->path)
                    ? now
                    : arena_printf(arena, "%s:%s", now, network->path != NULL ? network->path : ""),
        .patience_ms = order->patience_ms,
    };
    for (size_t i = network->count; i > 0; i--) {
        struct error why = {0};
        int code = delete_plugin(&call, &network->plugins[i - 1], result, &why);
        if (code != 0) {
            log_warning("Container %s leaves the CNI network '%s': %s", order->container_id,
                        network->name, why.text);
            r = error_set(err, -EIO, "%s", why.text);
        }
        if (code != 0 && text_is_equal(network->name, BRIDGE_NETWORK))
            break;
    }
    return r;
}

// Lists the subdirectories of `folder`. The caller frees the entries and the list with free.
static int list_folders(const char *folder, struct dirent ***ret_entries)
{
    struct dirent **entries;
    int count = scandir(folder, &entries, NULL, alphasort);
    int kept = 0;
    for (int i = 0; i < count; i++) {
        AUTO_FREE char *path = mem_printf("%s/%s", folder, entries[i]->d_name);
        struct stat there;
        if (entries[i]->d_name[0] != '.' && lstat(path, &there) == 0 && S_ISDIR(there.st_mode))
            entries[kept++] = entries[i];
        else
            free(entries[i]);
    }
    if (count >= 0)
        *ret_entries = entries;
    return count < 0 ? 0 : kept;
}

static int leave_one(const Meseta__NetworkOrder *order, const char *name, struct error *err)
{
    AUTO_FREE char *folder = mem_printf("%s/%s", order->folder, name);
    struct dirent **interfaces = NULL;
    int count = list_folders(folder, &interfaces);
    int r = 0;
    for (int i = 0; i < count; i++) {
        int code = leave(order, folder, interfaces[i]->d_name, err);
        r = code != 0 ? code : r;
        free(interfaces[i]);
    }
    free(interfaces);
    if (r == 0 && order->lasting_folder != NULL) {
        AUTO_FREE char *copy = mem_printf("%s/%s", order->lasting_folder, name);
        r = path_remove_tree(copy, err);
    }
    return r != 0 ? r : path_remove_tree(folder, err);
}

static int leave_all(const Meseta__NetworkOrder *order, struct error *err)
{
    struct dirent **networks = NULL;
    int count = list_folders(order->folder, &networks);
    int r = 0;
    name_server_remove(order);
    for (int i = 0; i < count; i++) {
        int code = leave_one(order, networks[i]->d_name, err);
        r = code != 0 ? code : r;
        free(networks[i]);
    }
    free(networks);
    AUTO_FREE char *ns = mem_printf("%s/ns", order->folder);
    (void)umount2(ns, MNT_DETACH);
    // Unlinking also removes the mount from other mount namespaces that have a copy of it.
    if (unlink(ns) < 0 && errno != ENOENT)
        r = error_errno(err, -errno, "Failed to remove '%s'", ns);
    return r;
}

int network_detach(const Meseta__NetworkOrder *order, struct error *err)
{
    AUTO_CLOSE int lock = -1;
    int r = lock_folder(order->folder, &lock, err);
    if (r == 0)
        r = leave_all(order, err);
    else if (r == -ENOENT)
        return 0;
    if (r == 0 && order->lasting_folder != NULL)
        (void)rmdir(order->lasting_folder);
    return r == 0 ? path_remove_tree(order->folder, err) : r;
}
