// SPDX-License-Identifier: Apache-2.0
//
// The network mesos-bridge, which apps with the mode container/bridge join. Each node has its own,
// with the same subnet: traffic that leaves the node gets the node's address. The overlay of
// private networks (../overlay) comes with the bridge.

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <linux/sockios.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/container.h"
#include "container/features/features.h"
#include "container/network/mtu.h"
#include "container/overlay/members.h"
#include "container/overlay/plan.h"
#include "container/parts.h"
#include "env/program.h"
#include "model/bridge.h"

#define DEVICE "mesos-bridge"
#define USUAL_PLUGINS_DIRS "/usr/lib/cni:/usr/libexec/cni:/opt/cni/bin"

enum { PREFIX_MIN = 16, PREFIX_MAX = 28, ROUTES_SIZE_MAX = 16 << 20 };
enum { PRIVATE_PREFIX_MIN = 8, PRIVATE_PREFIX_MAX = 20 }; // half of it must hold OVERLAY_NAMES_MAX

struct subnet {
    uint32_t address, mask; // in the machine's byte order
};

static bool parse_subnet(const char *text, struct subnet *ret_subnet)
{
    AUTO_FREE char *copy = mem_strdup(text);
    char *slash = strchr(copy, '/');
    struct in_addr address;
    uint64_t prefix;
    if (slash == NULL)
        return false;
    *slash = '\0';
    if (inet_pton(AF_INET, copy, &address) != 1 || text_parse_u64(slash + 1, &prefix, NULL) < 0 ||
        prefix < PRIVATE_PREFIX_MIN || prefix > PREFIX_MAX)
        return false;
    *ret_subnet = (struct subnet){ntohl(address.s_addr), UINT32_MAX << (32 - prefix)};
    return (ret_subnet->address & ~ret_subnet->mask) == 0;
}

static int check_subnet(const char *flag, const char *text, int prefix_min, int prefix_max,
                        const char *example, struct error *err)
{
    struct subnet subnet;
    int prefix = parse_subnet(text, &subnet) ? __builtin_popcount(subnet.mask) : 0;
    if (prefix >= prefix_min && prefix <= prefix_max)
        return 0;
    return error_set(err, -EINVAL,
                     "Flag '%s' must be an IPv4 network from /%d to /%d, such as %s, not '%s'",
                     flag, prefix_min, prefix_max, example, text);
}

int bridge_check_subnets(const struct containerizer_options *options, struct error *err)
{
    int code = check_subnet("bridge_subnet", options->bridge_subnet, PREFIX_MIN, PREFIX_MAX,
                            "10.213.0.0/22", err);
    if (code < 0)
        return code;
    return check_subnet("private_subnet", options->private_subnet, PRIVATE_PREFIX_MIN,
                        PRIVATE_PREFIX_MAX, "10.214.0.0/15", err);
}

// ---- what the node must have ----

// Refuses a subnet that overlaps a route. Routes of /2 or wider count as default routes.
static int check_routes(const char *text, struct subnet subnet, const char *setting,
                        struct error *what)
{
    enum { DEVICE_COLUMN = 0, ADDRESS_COLUMN = 1, MASK_COLUMN = 7, COLUMNS, WIDE_PREFIX = 2 };
    AUTO_FREE char *routes = NULL;
    if (file_read("/proc/net/route", ROUTES_SIZE_MAX, &routes, NULL, NULL) < 0)
        return 0;
    char *rest = routes;
    (void)strsep(&rest, "\n"); // the names of the columns
    for (char *line; (line = strsep(&rest, "\n")) != NULL;) {
        const char *columns[COLUMNS];
        for (size_t i = 0; i < COLUMNS; i++)
            columns[i] = strsep(&line, "\t");
        if (columns[MASK_COLUMN] == NULL || strcmp(columns[DEVICE_COLUMN], DEVICE) == 0)
            continue;
        uint32_t address = ntohl((uint32_t)strtoul(columns[ADDRESS_COLUMN], NULL, 16));
        uint32_t mask = ntohl((uint32_t)strtoul(columns[MASK_COLUMN], NULL, 16));
        if (__builtin_popcount(mask) > WIDE_PREFIX &&
            ((address ^ subnet.address) & mask & subnet.mask) == 0)
            return error_set(what, -EADDRINUSE,
                             "The subnet %s overlaps a route of %s. Choose another: mesos cluster "
                             "set %s",
                             text, columns[DEVICE_COLUMN], setting);
    }
    return 0;
}

// Returns the first directory of a list with colons that has the plugin, or NULL.
static const char *find_plugin(struct arena *arena, const char *directories, const char *name)
{
    for (char *rest = arena_strdup(arena, directories), *one; (one = strsep(&rest, ":")) != NULL;)
        if (access(arena_printf(arena, "%s/%s", one, name), X_OK) == 0)
            return one;
    return NULL;
}

static int check_programs(struct containerizer *c, const char *directories, struct error *what)
{
    static const char *const plugins[] = {"bridge", "host-local", "portmap"};
    bool has_plugins = true;
    bool has_iptables = features_find_program(c, "iptables") != NULL;
    for (size_t i = 0; i < ARRAY_COUNT(plugins); i++)
        has_plugins = has_plugins && find_plugin(c->arena, directories, plugins[i]) != NULL;
    if (has_plugins && has_iptables)
        return 0;
    return error_set(what, -ENOENT, "Install %s%s%s, and restart the agent",
                     has_plugins ? "" : "containernetworking-plugins",
                     has_plugins || has_iptables ? "" : " and ", has_iptables ? "" : "iptables");
}

// Tries to create a bridge in a new network namespace, which ends with the thread.
static int try_to_make_bridge(void)
{
    if (unshare(CLONE_NEWNET) < 0)
        return -errno;
    AUTO_CLOSE int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    char name[16] = "trial";
    return fd < 0 || ioctl(fd, SIOCBRADDBR, name) < 0 ? -errno : 0;
}

// ---- the overlay ----

static int try_to_make_tunnel(void)
{
    static const char lines[] = "link add trial up type vxlan id 1 dstport 1\n"
                                "route add default encap ip id 0 dev trial\n";
    static const char script[] =
        "ip -batch - && exec nft 'table ip trial { chain trial { "
        "type nat hook output priority 0; numgen inc mod 2 0 dnat to 127.0.0.1; reject; }; }'";
    const struct program_order order = {.arguments =
                                            (const char *[]){"/bin/sh", "-c", script, NULL},
                                        .input = lines,
                                        .input_size = sizeof(lines) - 1,
                                        .timeout_ns = 30 * NS_PER_S};
    AUTO_PROGRAM_RESULT struct program_result result = {0};
    if (unshare(CLONE_NEWNET) < 0 || program_run(&order, &result, NULL) < 0)
        return -ENOTSUP;
    return result.end == PROGRAM_SUCCEEDED ? 0 : -ENOTSUP;
}

static int try_overlay(struct containerizer *c, struct subnet bridge, struct error *what)
{
    static const char *const needs[][2] = {{"bridge", "iproute2"},
                                           {"nft", "nftables"},
                                           {"conntrack", "conntrack"},
                                           {"dnsmasq", "dnsmasq-base (RPM: dnsmasq)"}};
    const char *text = c->options.private_subnet, *setting = "private_subnet=ADDRESS/15";
    AUTO_BUF struct buf packages = BUF_INIT;
    struct subnet subnet = {0};
    (void)parse_subnet(text, &subnet);
    for (size_t i = 0; i < ARRAY_COUNT(needs); i++)
        if (features_find_program(c, needs[i][0]) == NULL)
            buf_printf(&packages, "%s%s", packages.size > 0 ? " and " : "", needs[i][1]);
    if (packages.size > 0)
        return error_set(what, -ENOENT, "Install %s", packages.data);
    if (((bridge.address ^ subnet.address) & bridge.mask & subnet.mask) == 0)
        return error_set(
            what, -EADDRINUSE,
            "The subnet %s overlaps the bridge's. Choose another: mesos cluster set %s", text,
            setting);
    int code = check_routes(text, subnet, setting, what);
    if (code < 0)
        return code;
    if ((code = features_try_on_thread(try_to_make_tunnel)) < 0)
        return error_set(what, code,
                         "The kernel needs VXLAN, CONFIG_LWTUNNEL, and nftables with NAT for IPv4");
    c->features.overlay_subnet = subnet.address;
    c->features.overlay_prefix = (uint32_t)__builtin_popcount(subnet.mask);
    return 0;
}

bool containerizer_has_overlay(const struct containerizer *c)
{
    return c->features.overlay_prefix != 0;
}

// ---- the MTU ----

// Returns a socket of the network namespace that is mounted at `path`, or -1.
static int open_socket_in(const char *path)
{
    AUTO_CLOSE int home = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
    AUTO_CLOSE int ns = open(path, O_RDONLY | O_CLOEXEC);
    if (home < 0 || ns < 0 || setns(ns, CLONE_NEWNET) < 0)
        return -1;
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    CHECK(setns(home, CLONE_NEWNET) == 0);
    return fd;
}

// Lowers the MTU of the containers on the bridge. Each has a directory ID/mesos-bridge/INTERFACE.
static void narrow_containers(const char *runtime_dir, int mtu)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    glob_t found;
    (void)glob(
        arena_printf(arena, "%s/isolators/network/cni/*/" BRIDGE_NETWORK "/eth*", runtime_dir),
        GLOB_NOSORT, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        const char *path = found.gl_pathv[i];
        AUTO_CLOSE int fd = open_socket_in(arena_printf(arena, "%s/../../ns", path));
        bool is_private =
            access(arena_printf(arena, "%s/../../" OVERLAY_VIEW_FILE, path), F_OK) == 0;
        if (fd >= 0 && (!mtu_lower(fd, strrchr(path, '/') + 1, mtu) ||
                        (is_private && !mtu_lower(fd, OVERLAY_DEVICE, mtu - MTU_VXLAN_OVERHEAD))))
            log_warning("The MTU of %s stays too large until its task restarts: %s", path,
                        strerror(errno));
    }
    globfree(&found);
}

// Returns the MTU for new containers. A bridge drops what does not fit a port, so its containers
// need one MTU. A bridge that exists is therefore narrowed with them, and never widened.
static int settle_mtu(const char *runtime_dir)
{
    AUTO_CLOSE int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    int mtu = mtu_of_uplink(), present = mtu_of_device(fd, DEVICE);
    if (present > 0 && present < mtu)
        mtu = present;
    if (present > mtu && mtu < MTU_ETHERNET) {
        narrow_containers(runtime_dir, mtu);
        (void)mtu_lower(fd, DEVICE, mtu); // the next container's port would lower it too
    }
    return mtu;
}

// ---- the configuration ----

static int write_config(const char *directory, const char *subnet, int mtu, struct error *err)
{
    AUTO_FREE char *path = mem_printf("%s/" BRIDGE_NETWORK ".json", directory);
    AUTO_FREE char *text = mem_printf(
        "{\"cniVersion\": \"0.4.0\", \"name\": \"" BRIDGE_NETWORK "\", \"plugins\": [\n"
        "  {\"type\": \"bridge\", \"bridge\": \"" DEVICE "\", \"isDefaultGateway\": true,\n"
        "   \"forceAddress\": true, \"ipMasq\": true, \"hairpinMode\": true, \"mtu\": %d,\n"
        "   \"ipam\": {\"type\": \"host-local\", \"ranges\": [[{\"subnet\": \"%s\"}]]}},\n"
        "  {\"type\": \"portmap\", \"capabilities\": {\"portMappings\": true}}]}\n",
        mtu, subnet);
    int code = path_make_directories(directory, 0755, err);
    return code < 0 ? code : file_replace(path, text, strlen(text), 0644, err);
}

int bridge_try(struct containerizer *c, struct error *what)
{
    struct containerizer_options *o = &c->options;
    const char *plugins =
        o->network_cni_plugins_dir != NULL ? o->network_cni_plugins_dir : USUAL_PLUGINS_DIRS;
    const char *directory = arena_printf(c->arena, "%s/networks", o->runtime_dir);
    struct subnet subnet = {0};
    (void)parse_subnet(o->bridge_subnet, &subnet); // bridge_check_subnets has passed
    int code = check_programs(c, plugins, what);
    if (code < 0 ||
        (code = check_routes(o->bridge_subnet, subnet, "bridge_subnet=ADDRESS/22", what)) < 0)
        return code;
    if ((code = features_try_on_thread(try_to_make_bridge)) < 0)
        return error_set(what, code,
                         "The kernel makes no bridge (%s). Load the module 'bridge', give the "
                         "agent CAP_NET_ADMIN, and restart it",
                         strerror(-code));
    int mtu = settle_mtu(o->runtime_dir);
    if ((code = write_config(directory, o->bridge_subnet, mtu, what)) < 0)
        return code;
    char gateway[INET_ADDRSTRLEN];
    inet_ntop(AF_INET, &(struct in_addr){htonl(subnet.address + 1)}, gateway, sizeof(gateway));
    c->features.bridge_address = arena_strdup(c->arena, gateway);
    c->features.networks_dir = directory;
    o->network_cni_plugins_dir = plugins;
    if (o->network_cni_config_dir == NULL)
        o->network_cni_config_dir = directory;
    if (try_overlay(c, subnet, what) < 0)
        parts_set(c, "private networks", what);
    return error_set(what, 0, "the network " BRIDGE_NETWORK ", %s%s", o->bridge_subnet,
                     mtu < MTU_ETHERNET ? arena_printf(c->arena, ", MTU %d", mtu) : "");
}

bool containerizer_has_bridge(const struct containerizer *c)
{
    return c->features.networks_dir != NULL;
}
