// SPDX-License-Identifier: Apache-2.0

#include "master/probes.h"

#include "master/internal.h"
#include "master/labels.h"
#include "model/broken_parts.h"
#include "model/firewalls.h"
#include "model/overlay.h"
#include "model/probe.h"
#include "wire/shape.h"

#define LATE_NS (2 * NS_PER_S)       // a ping that is open for longer casts doubt on the peer
#define PATH_WAIT_NS (20 * NS_PER_S) // by then a node's other paths have failed too, if they will
#define PORT_PAUSE_NS (5 * NS_PER_S)

enum { REPORTS_TO_FAIL = 2, DEVICE_SIZE = 16 };
#define NO_FAULT UINT32_MAX

// The beacons from one peer to one agent.
struct path {
    struct probed *sender;
    uint32_t received;    // the size of the largest beacon in the last report; 0: none
    bool is_full;         // that beacon had the full size
    int64_t missed_since; // on the listening clock; 0: nothing is missed
    unsigned misses;      // reports since then, at which the sender was known to be alive
};

struct probed {
    struct agent *agent;
    struct probed *before, *after; // in the line
    uint32_t address, port;
    uint32_t mtu; // 0: it is not in the line
    struct path paths[PROBE_PEERS_MAX];
    size_t path_count;
    struct path own_port; // the master's connections to the agent count like beacons from it
    struct list in_ports;
    int64_t port_tried_at; // monotonic
    Meseta__Overlay__Probe__Bridge bridge;
    bool stops_launches;
    bool proves_bridge, proves_overlay; // as the master's counts have it
    const char *firewall;
    char device[DEVICE_SIZE], failure[ERROR_TEXT_SIZE];
};

// ---- the line ----

static size_t list_peers(const struct probed *p, struct probed *ret_peers[PROBE_PEERS_MAX])
{
    size_t count = 0;
    struct probed *before = p->before, *after = p->after;
    for (size_t step = 0; step < PROBE_PEERS_MAX / 2; step++) {
        if (before != NULL)
            ret_peers[count++] = before;
        if (after != NULL)
            ret_peers[count++] = after;
        before = before != NULL ? before->before : NULL;
        after = after != NULL ? after->after : NULL;
    }
    return count;
}

// Returns a path without beacons if the two are no peers.
static struct path find_path(const struct probed *receiver, struct probed *sender)
{
    for (size_t i = 0; i < receiver->path_count; i++)
        if (receiver->paths[i].sender == sender)
            return receiver->paths[i];
    return (struct path){.sender = sender};
}

// Tells the agent its peers. What is known of those that stay is kept.
static void assign_peers(struct probed *p)
{
    const struct probed former = *p;
    struct probed *peers[PROBE_PEERS_MAX];
    Meseta__Overlay__Peer items[PROBE_PEERS_MAX], *pointers[PROBE_PEERS_MAX];
    Meseta__Overlay__Peers list = MESETA__OVERLAY__PEERS__INIT;
    list.peers = pointers;
    size_t count = p->path_count = list_peers(p, peers);
    for (size_t i = 0; i < count; i++) {
        p->paths[i] = find_path(&former, peers[i]);
        meseta__overlay__peer__init(&items[i]);
        items[i].address = peers[i]->address;
        WIRE_SET(&items[i], port, peers[i]->port);
        WIRE_SET(&items[i], mtu, peers[i]->mtu);
        if (peers[i]->address != p->address) // behind one NAT
            WIRE_PUSH(&list, peers, &items[i]);
    }
    Meseta__Link__ToAgent message = MESETA__LINK__TO_AGENT__INIT;
    message.type = TO_AGENT(PROBE_PEERS);
    message.probe_peers = &list;
    master_agent_send(p->agent, &message);
}

static void leave_line(struct probed *p)
{
    if (p->before != NULL)
        p->before->after = p->after;
    *(p->after != NULL ? &p->after->before : &p->agent->master->last_probed) = p->before;
    p->before = p->after = NULL;
}

static void join_line(struct probed *p)
{
    p->before = p->agent->master->last_probed;
    if (p->before != NULL)
        p->before->after = p;
    p->agent->master->last_probed = p;
}

// An agent is in the line while it has an MTU, which its peers must know.
static void set_mtu(struct probed *p, uint32_t mtu)
{
    struct probed *peers[PROBE_PEERS_MAX];
    if (p->mtu == mtu)
        return;
    if (p->mtu == 0)
        join_line(p);
    size_t count = list_peers(p, peers);
    if (mtu == 0)
        leave_line(p);
    p->mtu = mtu;
    for (size_t i = 0; i < count; i++)
        assign_peers(peers[i]);
    assign_peers(p);
}

// ---- whose fault it is ----

// A miss counts only if the sender has answered a later ping, so a dead peer is nobody's fault.
static void note_beacons(struct path *path, const Meseta__Overlay__Peer *report, int64_t now)
{
    const struct agent *sender = path->sender->agent;
    bool is_late = sender->ping_open && now - sender->ping_opened > LATE_NS;
    bool is_new = path->missed_since == 0 || (path->received == 0) != (report->received == 0);
    path->received = report->received < PROBE_MTU_MAX ? report->received : PROBE_MTU_MAX;
    path->is_full = report->is_full;
    if (path->is_full || is_late || is_new) {
        path->missed_since = path->is_full ? 0 : now;
        path->misses = 0;
    } else if (!sender->ping_open && sender->ping_opened > path->missed_since) {
        path->misses++;
    }
}

static bool has_failed(const struct path *path)
{
    return path->misses >= REPORTS_TO_FAIL;
}

// Returns the size of the largest beacon that reaches the node, or that arrives from the node.
static uint32_t find_largest(struct probed *p, bool is_incoming)
{
    uint32_t largest = 0;
    for (size_t i = 0; i < p->path_count; i++) {
        uint32_t size =
            is_incoming ? p->paths[i].received : find_path(p->paths[i].sender, p).received;
        largest = size > largest ? size : largest;
    }
    return largest;
}

// Returns the node to blame for a failed path: the receiver if no peer gets more through to it, or
// else the sender if it gets no more through to any peer. NULL: the fault lies between the two.
static struct probed *find_culprit(struct probed *receiver, const struct path *path)
{
    if (find_largest(receiver, true) <= path->received)
        return receiver;
    return find_largest(path->sender, false) <= path->received ? path->sender : NULL;
}

// Returns the largest size that passes on a path that fails by this node's fault, or NO_FAULT.
static uint32_t find_fault(struct probed *p)
{
    uint32_t least = NO_FAULT;
    for (size_t i = 0; i < p->path_count; i++) {
        const struct path *in = &p->paths[i], out = find_path(in->sender, p);
        if (has_failed(in) && in->received < least && find_culprit(p, in) == p)
            least = in->received;
        if (has_failed(&out) && out.received < least && find_culprit(in->sender, &out) == p)
            least = out.received;
    }
    return least;
}

// ---- keeping work away ----

static void count_proof(bool *proves, bool proves_now, size_t *count)
{
    *count = *count + proves_now - *proves;
    *proves = proves_now;
}

static void count_proofs(struct probed *p)
{
    struct master *m = p->agent->master;
    bool has_pair = false;
    for (size_t i = 0; i < p->path_count; i++)
        has_pair = has_pair || (p->paths[i].is_full && find_path(p->paths[i].sender, p).is_full);
    count_proof(&p->proves_overlay, has_pair, &m->proven_overlays);
    count_proof(&p->proves_bridge, p->bridge == PROBE_BRIDGE(PASSED), &m->proven_bridges);
}

static void withhold(struct probed *p)
{
    struct agent *a = p->agent;
    struct master *m = a->master;
    unsigned parts = a->broken_parts & ~(unsigned)AGENT_PARTS_PROBED;
    if (probe_has_failed(p->bridge) && (p->stops_launches || m->proven_bridges > 0))
        parts |= p->stops_launches ? AGENT_PART_BRIDGE_LAUNCH : AGENT_PART_BRIDGE_TRAFFIC;
    if (m->proven_overlays > 0 && find_fault(p) != NO_FAULT)
        parts |= AGENT_PART_OVERLAY_TRAFFIC;
    if (parts == a->broken_parts)
        return;
    master_before_agent(a);
    a->broken_parts = (uint16_t)parts;
    master_agent_rescind_offers(a);
    allocator_forget_filters(m->allocator, a->id);
}

// ---- reports ----

void master_probes_take(struct agent *a, const Meseta__Overlay__Probe *probe)
{
    struct sockaddr_in own;
    const char *at = strchr(a->pid, '@');
    if (!a->has_bridge || at == NULL || !overlay_parse_endpoint(at + 1, &own))
        return;
    if (a->probed == NULL) {
        a->probed = mem_alloc(sizeof(*a->probed));
        *a->probed = (struct probed){
            .agent = a, .address = be32toh(own.sin_addr.s_addr), .port = be16toh(own.sin_port)};
        a->probed->own_port.sender = a->probed;
        list_prepend(&a->master->probed_ports, &a->probed->in_ports);
    }
    struct probed *p = a->probed;
    p->bridge = probe->bridge;
    p->stops_launches = probe->stops_launches;
    p->firewall = firewalls_find_name(probe->firewall);
    text_format(p->device, sizeof(p->device), "%s", probe->device != NULL ? probe->device : "");
    text_format(p->failure, sizeof(p->failure), "%s", probe->failure != NULL ? probe->failure : "");
    set_mtu(p, a->has_overlay ? probe->mtu : 0);
    WIRE_FOREACH (probe, peers, peer)
        for (size_t i = 0; i < p->path_count; i++)
            if (p->paths[i].sender->address == peer->address)
                note_beacons(&p->paths[i], peer, time_listened(a->master->now));
    count_proofs(p);
    for (size_t i = 0; i < p->path_count; i++)
        count_proofs(p->paths[i].sender);
    withhold(p);
    for (size_t i = 0; i < p->path_count; i++)
        withhold(p->paths[i].sender);
}

void master_probes_forget(struct agent *a)
{
    AUTO_FREE struct probed *p = TAKE_PTR(a->probed);
    if (p == NULL)
        return;
    list_remove(&p->in_ports);
    set_mtu(p, 0);
    p->bridge = PROBE_BRIDGE(UNTRIED);
    count_proofs(p);
    master_before_agent(a);
    a->broken_parts &= (uint16_t)~AGENT_PARTS_PROBED;
}

// ---- the agent's port ----

const char *master_probes_next_port(struct master *m, struct sockaddr_in *ret_address)
{
    if (list_is_empty(&m->probed_ports))
        return NULL;
    struct probed *p = LIST_ENTRY(m->probed_ports.next, struct probed, in_ports);
    if (m->now.mono - p->port_tried_at < PORT_PAUSE_NS)
        return NULL;
    p->port_tried_at = m->now.mono;
    list_remove(&p->in_ports);
    list_append(&m->probed_ports, &p->in_ports);
    *ret_address = (struct sockaddr_in){.sin_family = AF_INET,
                                        .sin_port = htobe16((uint16_t)p->port),
                                        .sin_addr.s_addr = htobe32(p->address)};
    return p->agent->id;
}

void master_probes_take_port(struct master *m, const char *agent_id, bool is_open)
{
    const struct agent *a = map_get(&m->agents, agent_id);
    if (a == NULL || a->probed == NULL)
        return;
    const Meseta__Overlay__Peer report = {.is_full = is_open};
    note_beacons(&a->probed->own_port, &report, time_listened(m->now));
}

// ---- troubles ----

static void raise_trouble(const struct agent *a, struct trouble trouble)
{
    trouble.subject = master_node_name(a);
    trouble.key = a->id;
    troubles_raise(a->master->troubles, &trouble, a->master->now);
}

void master_probes_judge(const struct agent *a)
{
    struct probed *p = a->probed;
    char number[16];
    if (p == NULL)
        return;
    text_format(number, sizeof(number), "%u", p->port);
    if (has_failed(&p->own_port)) {
        AUTO_BUF struct buf ports = BUF_INIT;
        resources_put_ranges_text(a->total, "ports", &ports);
        raise_trouble(a, (struct trouble){TROUBLE_AGENT_PORT_CLOSED,
                                          .values = {p->firewall, number,
                                                     a->master->options.launch_ports, ports.data}});
    }
    if (probe_name_unreached(p->bridge) != NULL) {
        raise_trouble(
            a, (struct trouble){TROUBLE_BRIDGE_BLOCKED,
                                .values = {p->firewall, number, probe_name_unreached(p->bridge)}});
    }
    if (p->failure[0] != '\0')
        raise_trouble(a, (struct trouble){TROUBLE_BRIDGE_FAILS, .values = {p->failure}});
    uint32_t size = find_fault(p);
    if (size == 0) {
        raise_trouble(a, (struct trouble){TROUBLE_PRIVATE_PORT_CLOSED, .values = {p->firewall}});
    } else if (size != NO_FAULT) {
        text_format(number, sizeof(number), "%u", size);
        // Without the device there is no command. Nobody should set the small beacon's size.
        const char *device = size > PROBE_SMALL_SIZE ? p->device : "";
        raise_trouble(a, (struct trouble){TROUBLE_MTU_TOO_LARGE, .values = {number, device}});
    }
    for (size_t i = 0; i < p->path_count; i++) {
        const struct agent *sender = p->paths[i].sender->agent;
        if (has_failed(&p->paths[i]) && find_culprit(p, &p->paths[i]) == NULL) {
            raise_trouble(a, (struct trouble){TROUBLE_PRIVATE_PATH_BROKEN,
                                              .values = {master_node_name(sender)},
                                              .wait_ns = PATH_WAIT_NS});
            return;
        }
    }
}
