// SPDX-License-Identifier: Apache-2.0
//
// A firewall may flush the tables `filter` and `nat` separately. A container's rules in `nat` are
// intact if a rule masquerades its address. A repair adds that rule last.

#include "container/network/repair.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "container/network/cni_result.h"
#include "container/network/cni_run.h"
#include "container/network/firewall.h"
#include "container/order.h"
#include "container/overlay/name_server.h"
#include "container/overlay/tunnel.h"
#include "env/program.h"
#include "model/bridge.h"

#define INTERFACE "eth0"
#define INNER BRIDGE_NETWORK "/" INTERFACE
#define MARK_FILE "masqueraded" // has the address for which a repair has added the rule

enum { TEXT_SIZE_MAX = 64 << 20 };

struct repair {
    const Meseta__NetworkOrder *order;
    struct arena *arena;
    const char *nat, *filter; // the last listings; `filter` is NULL if that table cannot be used
};

static const char *read_saved(struct arena *arena, const char *directory, const char *name)
{
    AUTO_FREE char *text = NULL;
    (void)file_read(arena_printf(arena, "%s/%s", directory, name), TEXT_SIZE_MAX, &text, NULL,
                    NULL);
    return arena_strdup(arena, text);
}

// Sets `*ret_output`, if that is not NULL. The first word is replaced by the program's path.
static int run_iptables(const struct repair *repair, const char **words, const char **ret_output,
                        struct error *err)
{
    const char *path = getenv("PATH");
    AUTO_FREE char *file = cni_find_program(path != NULL ? path : ORDER_PATH_DEFAULT, "iptables");
    if (file == NULL)
        return error_set(err, -ENOENT, "There is no iptables in the agent's PATH");
    words[0] = file;
    const struct program_order program = {
        .arguments = words,
        .timeout_ns = repair->order->patience_ms * NS_PER_MS + 1,
        .output_size_max = TEXT_SIZE_MAX,
    };
    AUTO_PROGRAM_RESULT struct program_result result = {0};
    int r = program_run(&program, &result, err);
    if (r < 0)
        return r;
    if (ret_output != NULL)
        *ret_output = arena_strdup(repair->arena, result.output);
    return result.end == PROGRAM_SUCCEEDED
               ? 0
               : error_set(err, -EIO, "iptables has failed: %s", text_trim(result.errors));
}

static int change_masquerading(const struct repair *repair, const char *action, const char *address,
                               struct error *err)
{
    const char *words[] = {"iptables", "--wait", "-t", "nat",          action, "POSTROUTING", "-s",
                           address,    "!",      "-o", BRIDGE_NETWORK, "-j",   "MASQUERADE",  NULL};
    return run_iptables(repair, words, NULL, err);
}

static bool is_masqueraded(const struct repair *repair, const char *address)
{
    return strstr(repair->nat, arena_printf(repair->arena, " -s %s/32 ", address)) != NULL;
}

// Whether each chain that the container's `rules` name has a rule for its address.
static bool is_let_through(const struct repair *repair, const char *address, const char *rules)
{
    static const char *const chains[] = {"FORWARD", "INPUT"};
    for (size_t i = 0; i < ARRAY_COUNT(chains); i++) {
        const char *rule = arena_printf(repair->arena, "-A %s -s %s/32 ", chains[i], address);
        if (strstr(rules, chains[i]) != NULL && strstr(repair->filter, rule) == NULL)
            return false;
    }
    return true;
}

static const char *find_address(const char *answer, struct arena *arena)
{
    Mesos__V1__NetworkInfo info = MESOS__V1__NETWORK_INFO__INIT;
    Meseta__CniResult *result;
    if (answer != NULL && cni_result_read(answer, strlen(answer), arena, &result, NULL) == 0)
        cni_result_take_addresses(result, &info, arena);
    return info.n_ip_addresses > 0 ? info.ip_addresses[0]->ip_address : NULL;
}

// Maps the ports again. Unlike the plugin `bridge`, `portmap` can be called twice.
static int map_ports(const struct repair *repair, const char *id, const char *directory,
                     const char *answer, struct error *err)
{
    const char *config = read_saved(repair->arena, directory, BRIDGE_NETWORK "/network.conf");
    struct cni_network *network;
    if (config == NULL)
        return 0;
    int r = cni_config_read(config, strlen(config), repair->arena, &network, err);
    for (size_t i = 0; r == 0 && i < network->count; i++) {
        AUTO_BUF struct buf output = BUF_INIT;
        const struct cni_call call = {
            .command = "ADD",
            .container_id = id,
            .ns = arena_printf(repair->arena, "%s/ns", directory),
            .interface = INTERFACE,
            .path = repair->order->plugins_dir,
            .patience_ms = repair->order->patience_ms,
        };
        if (strcmp(network->plugins[i].type, "portmap") == 0)
            r = cni_run(&call, &network->plugins[i], answer, &output, err);
    }
    return r;
}

// A failure is no error, as at the container's start, since most nodes need none of these rules.
static void restore_filter(struct repair *repair, const char *id, const char *address,
                           const char *rules)
{
    if (repair->filter == NULL || is_let_through(repair, address, rules))
        return;
    if (run_iptables(repair, (const char *[]){"iptables", "--wait", "-S", NULL}, &repair->filter,
                     NULL) < 0)
        repair->filter = NULL;
    if (repair->filter == NULL || is_let_through(repair, address, rules))
        return;
    if (firewall_delete(repair->order, rules, NULL) == 0 &&
        firewall_add(repair->order, rules, NULL) == 0)
        log_info("Restored the filter rules of container %s", id);
    else
        repair->filter = NULL;
}

// Each table is listed again before a repair, since a listing from before the lock proves nothing.
static int restore_rules(struct repair *repair, const char *id, const char *directory,
                         struct error *err)
{
    struct arena *arena = repair->arena;
    const char *rules = read_saved(arena, directory, INNER "/firewall");
    const char *answer = read_saved(arena, directory, INNER "/network.info");
    const char *address = rules != NULL ? find_address(answer, arena) : NULL;
    if (address == NULL)
        return 0;
    restore_filter(repair, id, address, rules);
    if (is_masqueraded(repair, address))
        return 0;
    const char *words[] = {"iptables", "--wait", "-t", "nat", "-S", "POSTROUTING", NULL};
    int r = run_iptables(repair, words, &repair->nat, err);
    if (r < 0 || is_masqueraded(repair, address))
        return r;
    r = map_ports(repair, id, directory, answer, err);
    if (r == 0)
        r = file_write(arena_printf(arena, "%s/" INNER "/" MARK_FILE, directory), address,
                       strlen(address), err);
    if (r == 0)
        r = change_masquerading(repair, "-A", address, err);
    if (r == 0)
        log_info("Restored the firewall rules of container %s", id);
    return r;
}

// Connects the container to the bridge, if that was deleted and has been made anew.
static int reconnect(struct repair *repair, const char *id, const char *directory,
                     struct error *err)
{
    const char *answer = read_saved(repair->arena, directory, INNER "/network.info");
    Meseta__CniResult *result;
    // The plugin `bridge` lists the bridge, the node's end of the pair, and the container's end.
    if (answer == NULL ||
        cni_result_read(answer, strlen(answer), repair->arena, &result, NULL) != 0 ||
        result->n_interfaces != 3 || !text_is_equal(result->interfaces[0]->name, BRIDGE_NETWORK) ||
        result->interfaces[1]->name == NULL)
        return 0;
    const char *port = result->interfaces[1]->name;
    struct ifreq request = {.ifr_name = BRIDGE_NETWORK, .ifr_ifindex = (int)if_nametoindex(port)};
    AUTO_CLOSE int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (ioctl(fd, SIOCBRADDIF, &request) < 0)
        return 0; // usually it is connected
    log_info("Connected container %s to " BRIDGE_NETWORK " again", id);
    int r = overlay_run(repair->order,
                        (const char *[]){"ip", "link", "set", "dev", port, "type", "bridge_slave",
                                         "hairpin", "on", NULL},
                        "", err);
    return r < 0 ? r : map_ports(repair, id, directory, answer, err);
}

static int repair_container(struct repair *repair, const char *id, struct error *err)
{
    Meseta__NetworkOrder order = *repair->order;
    order.container_id = arena_strdup(repair->arena, id);
    order.folder = arena_printf(repair->arena, "%s/%s", repair->order->folder, id);
    AUTO_CLOSE int lock = open(order.folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (lock < 0 || flock(lock, LOCK_EX | LOCK_NB) < 0 || faccessat(lock, "ns", F_OK, 0) < 0)
        return 0; // it is joining or leaving
    int started = name_server_start(&order, err);
    int restored = restore_rules(repair, id, order.folder, err);
    if (restored == 0)
        restored = reconnect(repair, id, order.folder, err);
    return restored != 0 ? restored : started;
}

void network_restore_forwarding(void)
{
    static const char path[] = "/proc/sys/net/ipv4/ip_forward";
    AUTO_FREE char *value = NULL;
    if (file_read(path, 16, &value, NULL, NULL) == 0 && value[0] == '0' &&
        file_write(path, "1", 1, NULL) == 0)
        log_warning("Switched net.ipv4.ip_forward on, since " BRIDGE_NETWORK " needs it");
}

int network_repair(const Meseta__NetworkOrder *order, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct repair repair = {.order = order, .arena = arena, .nat = "", .filter = ""};
    AUTO_DIR DIR *all = opendir(order->folder);
    int r = 0;
    if (all == NULL)
        return 0;
    network_restore_forwarding();
    DIRECTORY_FOREACH (all, entry)
        if (entry->d_name[0] != '.' && repair_container(&repair, entry->d_name, err) != 0)
            r = -EIO;
    return r;
}

void network_undo_repair(const Meseta__NetworkOrder *order, const char *directory)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *address = read_saved(arena, directory, MARK_FILE);
    if (address != NULL) // after another flush, the rule is gone already
        (void)change_masquerading(&(struct repair){.order = order, .arena = arena}, "-D", address,
                                  NULL);
}
