// SPDX-License-Identifier: Apache-2.0
//
// Each second, a node sends each peer a full-size beacon and a small beacon. A node that gets only
// small beacons says so in its own, and the peer then tries the usual MTUs.

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netpacket/packet.h>
#include <sys/time.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "container/network/mtu.h"
#include "container/overlay/plan.h"
#include "container/overlay/tunnel.h"
#include "container/probe/probe.h"
#include "model/overlay.h"
#include "model/probe.h"
#include "wire/shape.h"
#include "wire/wire.h"

enum { SECONDS = 5, ETHER_TYPE = 0x88b5 }; // IEEE leaves this type to local use

// The start of a frame's payload. Zeros fill the rest.
struct beacon {
    uint32_t sender; // its node's address, in the network's byte order
    uint8_t is_full;
    uint8_t wants_sizes;
};

struct exchange {
    const Meseta__NetworkOrder *order;
    Meseta__Overlay__Probe *found;
    int fd, device;                       // a packet socket, and the index of the VXLAN device
    bool has_sent_sizes[PROBE_PEERS_MAX]; // in this second
};

// ---- the device ----

static int create_device(const Meseta__NetworkOrder *order, const char *ns, struct arena *arena,
                         struct error *err)
{
    (void)network_detach(order, NULL);
    int r = path_make_directories(order->folder, 0700, err);
    if (r < 0 || (r = network_make_namespace(ns, err)) < 0)
        return r;
    AUTO_CLOSE int fd = open(ns, O_RDONLY | O_CLOEXEC);
    const char *line =
        arena_printf(arena,
                     "link add " OVERLAY_DEVICE
                     " netns /proc/%d/fd/%d up mtu %d type vxlan id 0 dstport %d nolearning\n",
                     (int)getpid(), fd, PROBE_MTU_MAX - MTU_VXLAN_OVERHEAD, OVERLAY_PORT);
    return overlay_run(order, (const char *[]){"ip", "-batch", "-", NULL}, line, err);
}

// Fails with -ENODEV until there is a device. A frame's destination is the peer's index.
static int open_socket(struct exchange *x, const char *ns, struct arena *arena, struct error *err)
{
    AUTO_CLOSE int home = -1;
    AUTO_BUF struct buf entries = BUF_INIT;
    if (network_enter_path(ns, &home, err) < 0)
        return -ENODEV;
    for (size_t i = 0; i < x->found->n_peers; i++)
        buf_printf(&entries,
                   "fdb replace 02:00:00:00:00:%02zx dev " OVERLAY_DEVICE
                   " dst %s self permanent\n",
                   i, overlay_address_text(arena, x->order->peers[i]->address));
    int r = 0;
    if ((x->device = (int)if_nametoindex(OVERLAY_DEVICE)) == 0)
        r = error_set(err, -ENODEV, "The probe's VXLAN device is missing");
    else if ((x->fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC,
                             htons(ETHER_TYPE))) < 0)
        r = error_errno(err, -errno, "Failed to open a packet socket");
    else
        r = overlay_run(x->order, (const char *[]){"bridge", "-batch", "-", NULL}, entries.data,
                        err);
    network_go_home(home);
    return r;
}

static char *find_device(uint32_t address, struct arena *arena)
{
    struct ifaddrs *all;
    char *name = NULL;
    if (getifaddrs(&all) < 0)
        return NULL;
    for (const struct ifaddrs *one = all; one != NULL; one = one->ifa_next) {
        const struct sockaddr_in *own = (const void *)one->ifa_addr;
        if (own != NULL && own->sin_family == AF_INET && own->sin_addr.s_addr == htonl(address))
            name = arena_strndup(arena, one->ifa_name, strcspn(one->ifa_name, ":"));
    }
    freeifaddrs(all);
    return name;
}

// ---- beacons ----

static uint32_t find_full_size(const struct exchange *x, size_t peer)
{
    uint32_t theirs = x->order->peers[peer]->mtu;
    return theirs > PROBE_SMALL_SIZE && theirs < x->found->mtu ? theirs : x->found->mtu;
}

// `size` is that of the packet between the nodes.
static void send_beacon(const struct exchange *x, size_t peer, uint32_t size)
{
    const Meseta__Overlay__Peer *heard = x->found->peers[peer];
    const struct sockaddr_ll to = {.sll_family = AF_PACKET,
                                   .sll_protocol = htons(ETHER_TYPE),
                                   .sll_ifindex = x->device,
                                   .sll_halen = 6,
                                   .sll_addr = {2, 0, 0, 0, 0, (uint8_t)peer}};
    static struct {
        struct beacon beacon;
        char zeros[PROBE_MTU_MAX];
    } frame;
    frame.beacon.sender = htonl(x->order->address);
    frame.beacon.is_full = size == find_full_size(x, peer);
    frame.beacon.wants_sizes = size == PROBE_SMALL_SIZE && heard->received > 0 && !heard->is_full;
    (void)sendto(x->fd, &frame, size - MTU_VXLAN_OVERHEAD, 0, (const struct sockaddr *)&to,
                 sizeof(to));
}

static void receive_beacon(struct exchange *x)
{
    static const uint32_t usual_mtus[] = {1492, 1480, 1460, 1450, 1442,
                                          1420, 1400, 1360, 1280, 1000};
    struct beacon beacon;
    ssize_t size = recv(x->fd, &beacon, sizeof(beacon), MSG_TRUNC);
    for (size_t i = 0; i < x->found->n_peers && size >= (ssize_t)sizeof(beacon); i++) {
        Meseta__Overlay__Peer *heard = x->found->peers[i];
        if (heard->address != ntohl(beacon.sender))
            continue;
        if ((uint32_t)size + MTU_VXLAN_OVERHEAD > heard->received)
            WIRE_SET(heard, received, (uint32_t)size + MTU_VXLAN_OVERHEAD);
        if (beacon.is_full)
            WIRE_SET(heard, is_full, true);
        if (!beacon.wants_sizes || x->has_sent_sizes[i])
            continue;
        x->has_sent_sizes[i] = true;
        for (size_t at = 0; at < ARRAY_COUNT(usual_mtus); at++)
            if (usual_mtus[at] < find_full_size(x, i))
                send_beacon(x, i, usual_mtus[at]);
    }
}

static void exchange_for_a_second(struct exchange *x)
{
    for (size_t i = 0; i < x->found->n_peers; i++) {
        x->has_sent_sizes[i] = false;
        send_beacon(x, i, find_full_size(x, i));
        send_beacon(x, i, PROBE_SMALL_SIZE);
    }
    struct timeval left = {.tv_sec = 1}; // Linux's select subtracts the time that it has waited
    fd_set readable;
    FD_ZERO(&readable);
    FD_SET(x->fd, &readable);
    while (timerisset(&left) && select(x->fd + 1, &readable, NULL, NULL, &left) > 0)
        receive_beacon(x);
}

int probe_exchange_beacons(const Meseta__NetworkOrder *order, struct arena *arena,
                           Meseta__Overlay__Probe *found, struct error *err)
{
    const char *ns = arena_printf(arena, "%s/ns", order->folder);
    struct exchange x = {.order = order, .found = found, .fd = -1};
    found->device = find_device(order->address, arena);
    WIRE_SET(found, mtu, (uint32_t)mtu_of_uplink());
    WIRE_RESERVE(arena, found, peers, PROBE_PEERS_MAX);
    for (size_t i = 0; i < order->n_peers && i < PROBE_PEERS_MAX; i++) {
        WIRE_PUSH(found, peers, WIRE_NEW(arena, Meseta__Overlay__Peer, meseta__overlay__peer));
        found->peers[i]->address = order->peers[i]->address;
    }
    int r = open_socket(&x, ns, arena, err);
    if (r == -ENODEV && (r = create_device(order, ns, arena, err)) == 0)
        r = open_socket(&x, ns, arena, err);
    for (int i = 0; i < SECONDS && r == 0 && found->n_peers > 0; i++)
        exchange_for_a_second(&x);
    fd_close_at(&x.fd);
    return r;
}
