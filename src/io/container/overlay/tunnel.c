// SPDX-License-Identifier: Apache-2.0

#include "container/overlay/tunnel.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/network/cni_run.h"
#include "container/network/mtu.h"
#include "container/network/network.h"
#include "container/order.h"
#include "container/overlay/members.h"
#include "container/overlay/name_server.h"
#include "container/overlay/plan.h"
#include "env/program.h"
#include "wire/shape.h"
#include "wire/wire.h"

#define WORDS(...) ((const char *[]){__VA_ARGS__, NULL})
#define ON_DEVICE " dev " OVERLAY_DEVICE

enum { OUTPUT_SIZE_MAX = 16 << 20 };

struct tunnel {
    const Meseta__NetworkOrder *order;
    struct arena *arena;
    const struct overlay_plan *plan;
    const struct overlay_plan *former; // It is empty, and has no view, for a new container.
};

int overlay_run(const Meseta__NetworkOrder *order, const char *const *words, const char *input,
                struct error *err)
{
    if (input == NULL)
        return 0;
    const char *path = getenv("PATH");
    AUTO_FREE char *file = cni_find_program(path != NULL ? path : ORDER_PATH_DEFAULT, words[0]);
    if (file == NULL)
        return error_set(err, -ENOENT, "There is no %s in the agent's PATH", words[0]);
    const struct program_order program = {
        .file = file,
        .arguments = words,
        .input = input,
        .input_size = strlen(input),
        .timeout_ns = order->patience_ms * NS_PER_MS + 1, // never 0, which would mean none
        .output_size_max = OUTPUT_SIZE_MAX,
    };
    AUTO_PROGRAM_RESULT struct program_result result = {0};
    if (program_run(&program, &result, err) < 0)
        return error_wrap(err, -EIO, "%s", words[0]);
    if (result.end == PROGRAM_TIMED_OUT)
        return error_set(err, -ETIMEDOUT, "%s did not end within --network_cni_timeout", words[0]);
    if (result.end == PROGRAM_SUCCEEDED)
        return 0;
    const char *why = text_trim(result.errors); // Further lines may quote the secrets.
    return error_set(err, -EIO, "%s has failed: %.*s", words[0], (int)strcspn(why, "\n"), why);
}

// ---- the device ----

// Creates the device from the node's namespace, which keeps its socket but never shows the device.
static int create_device(const struct tunnel *t, const char *ns, struct error *err)
{
    const Meseta__Overlay__Endpoint *self = t->plan->view->self;
    AUTO_CLOSE int fd = open(ns, O_RDONLY | O_CLOEXEC); // ip cannot read every path
    if (fd < 0)
        return error_errno(err, -errno, "Failed to open '%s'", ns);
    // On a narrower path, the kernel lowers the MTU or fragments the outer packets.
    int mtu = mtu_of_uplink() - MTU_VXLAN_OVERHEAD;
    const char *line = arena_printf(
        t->arena,
        "link add " OVERLAY_DEVICE " netns /proc/%d/fd/%d address %s mtu %d "
        "type vxlan id %u dstport %d nolearning\n",
        (int)getpid(), fd, overlay_mac_text(t->arena, self), mtu, self->vni, OVERLAY_PORT);
    return overlay_run(t->order, WORDS("ip", "-batch", "-"), line, err);
}

static int set_kernel_options(struct error *err)
{
    // A namespace inherits the node's forwarding, and would be a router into the overlay.
    int r = file_write("/proc/sys/net/ipv4/ip_forward", "0", 1, err);
    if (r == 0)
        r = file_write("/proc/sys/net/netfilter/nf_conntrack_tcp_timeout_syn_sent", "1", 1, err);
    // A link-local address would show the MAC in /proc, and pass by the rules. A device with an MTU
    // below 1280 has no IPv6.
    if (r == 0 && access("/proc/sys/net/ipv6/conf/" OVERLAY_DEVICE, F_OK) == 0)
        r = file_write("/proc/sys/net/ipv6/conf/" OVERLAY_DEVICE "/disable_ipv6", "1", 1, err);
    return r;
}

// The kernel takes a shortcut between two devices of one node, which loses packets that change
// their namespace. It skips the shortcut if the route has an `encap`, whose values it ignores.
static void put_start(const struct tunnel *t, struct buf *ip)
{
    const Meseta__Overlay__View *view = t->plan->view;
    buf_puts(ip, "link set " OVERLAY_DEVICE " arp off multicast off up\n");
    buf_printf(ip, "address add %s/32" ON_DEVICE "\n",
               overlay_address_text(t->arena, view->self->address));
    buf_printf(ip, "route add %s/%u encap ip id 0" ON_DEVICE "\n",
               overlay_address_text(t->arena, view->subnet), view->prefix);
}

// ---- peers ----

// `noarp` hides an entry from /proc/PID/net/arp, and `extern_learn` keeps it from expiring.
static int add_peers(const struct tunnel *t, struct error *err)
{
    AUTO_BUF struct buf ip = BUF_INIT;
    AUTO_BUF struct buf bridge = BUF_INIT;
    if (t->former->view == NULL)
        put_start(t, &ip);
    MAP_FOREACH (&t->plan->peers, entry) {
        const struct overlay_peer *peer = entry->value;
        buf_printf(&ip, "neighbour replace %s lladdr %s" ON_DEVICE " nud noarp extern_learn\n",
                   peer->address, peer->mac);
        buf_printf(&bridge, "fdb replace %s" ON_DEVICE " dst %s vni %u self permanent\n", peer->mac,
                   overlay_address_text(t->arena, peer->node->address), peer->endpoint->vni);
    }
    int r = overlay_run(t->order, WORDS("ip", "-batch", "-"), ip.data, err);
    return r < 0 ? r : overlay_run(t->order, WORDS("bridge", "-batch", "-"), bridge.data, err);
}

// A flow without its tracking entry is translated anew. So UDP moves to another instance, and TCP
// gets a reset. These programs fail if there is nothing to delete.
static void remove_peers(const struct tunnel *t)
{
    AUTO_BUF struct buf ip = BUF_INIT;
    AUTO_BUF struct buf bridge = BUF_INIT;
    MAP_FOREACH (&t->former->peers, entry) {
        const struct overlay_peer *was = entry->value, *is = map_get(&t->plan->peers, entry->key);
        if (is == NULL)
            buf_printf(&ip, "neighbour delete %s" ON_DEVICE "\n", was->address);
        if (is == NULL || is->endpoint->mac != was->endpoint->mac)
            buf_printf(&bridge, "fdb delete %s" ON_DEVICE " self\n", was->mac);
        bool is_replaced = is != NULL && was->is_target && !is->is_target;
        if ((is == NULL && was->is_named) || (is_replaced && is->node->is_silent))
            (void)overlay_run(t->order, WORDS("conntrack", "-D", "--reply-src", was->address), "",
                              NULL);
        else if (is_replaced)
            (void)overlay_run(t->order,
                              WORDS("conntrack", "-D", "-p", "udp", "--reply-src", was->address),
                              "", NULL);
    }
    (void)overlay_run(t->order, WORDS("ip", "-force", "-batch", "-"), ip.data, NULL);
    (void)overlay_run(t->order, WORDS("bridge", "-force", "-batch", "-"), bridge.data, NULL);
}

static int load_rules(const struct tunnel *t, struct error *err)
{
    AUTO_BUF struct buf rules = BUF_INIT;
    overlay_put_rules(t->plan, &rules);
    return overlay_run(t->order, WORDS("nft", "-f", "-"), rules.data, err);
}

// Sets a new device up. Its rules are loaded before it comes up.
static int start_inside(const struct tunnel *t, struct error *err)
{
    int r = load_rules(t, err);
    if (r == 0)
        r = set_kernel_options(err);
    return r < 0 ? r : add_peers(t, err);
}

// Updates in this order so that the rules lead to a peer only while that peer can be reached.
static int update_inside(const struct tunnel *t, struct error *err)
{
    int r = add_peers(t, err);
    if (r == 0)
        r = load_rules(t, err);
    if (r == 0)
        remove_peers(t);
    return r;
}

// ---- files ----

// Appends a line of /etc/hosts for each name that `known` lacks.
static void put_names(const struct tunnel *t, const struct overlay_plan *known, struct buf *out)
{
    const char *own = overlay_address_text(t->arena, t->plan->view->self->address);
    MAP_FOREACH (&t->plan->own_names, entry)
        if (known->view == NULL && !text_is_equal(entry->key, t->order->hostname))
            buf_printf(out, "%s %s\n", own, entry->key);
    MAP_FOREACH (&t->plan->services, entry) {
        const struct overlay_service *service = entry->value;
        if (!map_has(&known->services, entry->key))
            buf_printf(out, "%s %s\n", service->address, entry->key);
    }
}

// With these lines, most programs need no name server, and no search domain can hide a name. The
// container owns the file, and may keep others from writing it. Its name server then does the job.
static void append_hosts(const struct tunnel *t)
{
    AUTO_BUF struct buf lines = BUF_INIT;
    put_names(t, t->former, &lines);
    const char *path = arena_printf(t->arena, "%s/hosts", t->order->folder);
    AUTO_CLOSE int fd = open(path, O_WRONLY | O_APPEND | O_NONBLOCK | O_CLOEXEC);
    if (lines.size > 0 && (fd < 0 || write(fd, lines.data, lines.size) != (ssize_t)lines.size))
        log_info(
            "Container %s gets its new names only by DNS, since its /etc/hosts is not writable",
            t->order->container_id);
}

static int publish_names(const struct tunnel *t, struct error *err)
{
    AUTO_BUF struct buf lines = BUF_INIT;
    bool is_new = t->former->view == NULL;
    if (!is_new && t->plan->services.count == t->former->services.count)
        return 0;
    buf_printf(&lines, "127.0.0.1 localhost\n%s %s\n",
               overlay_address_text(t->arena, t->plan->view->self->address), t->order->hostname);
    put_names(t, &(struct overlay_plan){0}, &lines);
    int r = is_new ? name_server_configure(t->order, err) : 0;
    if (r < 0 || (r = name_server_set_names(t->order, lines.data, err)) < 0)
        return r;
    append_hosts(t);
    return is_new ? name_server_start(t->order, err) : 0;
}

static int save_view(const struct tunnel *t, const char *path, struct error *err)
{
    AUTO_BUF struct buf data = BUF_INIT;
    Meseta__Overlay__View view = *t->plan->view;
    WIRE_CLEAR(&view, names);
    WIRE_RESERVE(t->arena, &view, names, t->plan->services.count);
    MAP_FOREACH (&t->plan->services, entry)
        WIRE_PUSH(&view, names, entry->key);
    wire_encode(&view.base, &data);
    return file_replace(path, data.data, data.size, 0600, err);
}

// Leaves `plan` empty if there is no saved view.
static int load_plan(struct arena *arena, const char *path, struct overlay_plan *plan,
                     struct error *err)
{
    AUTO_FREE char *data = NULL;
    ProtobufCMessage *message;
    size_t size;
    int r = file_read(path, WIRE_SIZE_MAX, &data, &size, err);
    if (r < 0)
        return r == -ENOENT ? 0 : r;
    r = wire_decode(&meseta__overlay__view__descriptor, arena, data, size, &message, err);
    if (r == 0)
        *plan = overlay_plan_make(arena, (const void *)message);
    return r;
}

int overlay_apply(const Meseta__NetworkOrder *order, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_OVERLAY_PLAN struct overlay_plan former = {0};
    AUTO_CLOSE int home = -1;
    const char *ns = arena_printf(arena, "%s/ns", order->folder);
    const char *path = arena_printf(arena, "%s/" OVERLAY_VIEW_FILE, order->folder);
    Meseta__Overlay__View view = *order->overlay;
    int r = load_plan(arena, path, &former, err);
    if (r < 0)
        return r;
    if (former.view != NULL)
        WIRE_SHARE(&view, names, former.view, names);
    AUTO_OVERLAY_PLAN struct overlay_plan plan = overlay_plan_make(arena, &view);
    const struct tunnel t = {.order = order, .arena = arena, .plan = &plan, .former = &former};
    if (plan.lacks_names)
        log_warning("Container %s has learned %d names, and learns no more until it is restarted",
                    order->container_id, OVERLAY_NAMES_MAX);
    if (former.view == NULL)
        r = create_device(&t, ns, err);
    if (r < 0 || (r = network_enter_path(ns, &home, err)) < 0)
        return r;
    r = former.view == NULL ? start_inside(&t, err) : update_inside(&t, err);
    network_go_home(home);
    if (r == 0 && plan.has_networks)
        r = publish_names(&t, err);
    return r < 0 ? r : save_view(&t, path, err);
}
