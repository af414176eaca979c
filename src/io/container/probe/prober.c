// SPDX-License-Identifier: Apache-2.0

#include "container/probe/prober.h"

#include <arpa/inet.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "container/container.h"
#include "container/network/networks.h"
#include "env/program.h"
#include "model/bridge.h"
#include "model/overlay.h"
#include "model/probe.h"
#include "wire/shape.h"
#include "wire/wire.h"

#define INTERVAL_NS (15 * NS_PER_S)
#define RETRY_NS (2 * NS_PER_S) // after a first failure, which is no fault yet
#define TIMEOUT_NS (120 * NS_PER_S)
#define LEAVE_NS (10 * NS_PER_S)

enum { ROUNDS_TO_FAIL = 2, ENDPOINT_SIZE = 64 };

// One of the two probes.
struct round {
    struct prober *prober;
    const char *verb; // of mesos-network
    char *id;         // as a container has; it is new at each start of the agent
    struct timer timer;
    struct program *program;       // NULL: none is running
    struct arena *arena;           // owns `found`
    Meseta__Overlay__Probe *found; // the last result that counts
    unsigned failures;             // of rounds in a row
};

struct prober {
    struct containerizer *owner;
    char agent[ENDPOINT_SIZE], master[ENDPOINT_SIZE];
    uint32_t address;
    bool needs_port;
    prober_send_fn *send;
    void *ctx;
    bool is_wanted; // the master takes reports
    struct round bridge, beacons;
    struct arena *arena;                      // owns `peers`
    Meseta__Overlay__Peers *peers;            // NULL: this master has named none yet
    bool has_new_peers;                       // the master knows nothing of their beacons yet
    bool had_default_route, had_name_servers; // in any round since the agent's start
    char *summary;                            // the content of PROBE_FILE
};

// ---- reports ----

static size_t count_full(const Meseta__Overlay__Probe *found)
{
    size_t count = 0;
    WIRE_FOREACH (found, peers, peer)
        count += peer->is_full;
    return count;
}

// Returns NULL while a first result is outstanding.
static char *summarize(const struct prober *p)
{
    const Meseta__Overlay__Probe *bridge = p->bridge.found, *beacons = p->beacons.found;
    if (probe_name_unreached(bridge->bridge) != NULL)
        return mem_printf(
            "failed Containers cannot reach %s. `mesos status` has the command for %s",
            probe_name_unreached(bridge->bridge),
            bridge->firewall != NULL ? bridge->firewall : "the firewall");
    if (bridge->failure != NULL || beacons->failure != NULL)
        return mem_printf("failed %s", (bridge->failure != NULL ? bridge : beacons)->failure);
    bool awaits_peers = p->is_wanted && containerizer_has_overlay(p->owner) &&
                        (p->peers == NULL || p->peers->n_peers != beacons->n_peers);
    if (bridge->bridge == PROBE_BRIDGE(UNTRIED) || awaits_peers)
        return NULL;
    if (beacons->n_peers > 0 && count_full(beacons) == 0)
        return mem_strdup("failed No full-size packet arrives from other nodes at UDP port 789. "
                          "`mesos status` will name the cause");
    return mem_printf("passed containers reach their agent%s%s%s",
                      features_find(p->owner, FEATURE_DNS)->state == FEATURE_ON ? ", DNS" : "",
                      bridge->bridge == PROBE_BRIDGE(PASSED) ? ", other machines" : "",
                      beacons->n_peers > 0 ? ", private networks" : "");
}

static void note_summary(struct prober *p)
{
    AUTO_FREE char *summary = summarize(p);
    if (summary == NULL || text_is_equal(summary, p->summary))
        return;
    AUTO_FREE char *path = mem_printf("%s/" PROBE_FILE, p->owner->options.runtime_dir);
    AUTO_FREE char *line = mem_printf("probe %s\n", summary);
    log_info("The probe of this node's network: %s", summary);
    (void)file_write(path, line, strlen(line), NULL);
    mem_free(p->summary);
    p->summary = TAKE_PTR(summary);
}

// The master counts the reports of a miss, so only the end of a round of beacons lists the peers.
static void report(struct prober *p, bool lists_peers)
{
    Meseta__Overlay__Probe all = *p->beacons.found;
    WIRE_SET(&all, bridge, p->bridge.found->bridge);
    WIRE_SET(&all, stops_launches,
             all.bridge == PROBE_BRIDGE(NO_JOIN) ||
                 (all.bridge == PROBE_BRIDGE(NO_AGENT) && p->needs_port));
    if (p->bridge.found->failure != NULL)
        all.failure = p->bridge.found->failure;
    all.firewall = p->bridge.found->firewall;
    note_summary(p);
    if (!lists_peers)
        WIRE_CLEAR(&all, peers);
    if (p->is_wanted)
        p->send(p->ctx, &all);
}

// ---- rounds ----

static void put_order(const struct round *round, struct buf *out)
{
    const struct prober *p = round->prober;
    const struct containerizer *c = p->owner;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Meseta__NetworkOrder order = networks_begin_order(c, arena);
    Mesos__V1__NetworkInfo bridge = MESOS__V1__NETWORK_INFO__INIT;
    bridge.name = arena_strdup(arena, BRIDGE_NETWORK);
    WIRE_SET(&order, is_probe, true);
    WIRE_SET(&order, asks_outside, p->summary != NULL); // `join` waits for the first result
    WIRE_SET(&order, address, p->address);
    order.container_id = order.hostname = round->id;
    order.folder = arena_printf(arena, "%s/%s", c->networks->folder, round->id);
    if (c->networks->folder != c->networks->lasting_folder)
        order.lasting_folder = arena_printf(arena, "%s/%s", c->networks->lasting_folder, round->id);
    order.config_dir = arena_strdup(arena, c->options.network_cni_config_dir);
    order.own_config_dir = arena_strdup(arena, c->features.networks_dir);
    order.agent = arena_strdup(arena, p->agent);
    if (features_find(c, FEATURE_DNS)->state == FEATURE_ON)
        order.name_server = arena_strdup(arena, c->features.bridge_address);
    WIRE_RESERVE(arena, &order, networks, 1);
    if (round == &p->bridge)
        WIRE_PUSH(&order, networks, &bridge);
    WIRE_RESERVE(arena, &order, targets, 1 + WIRE_GET(p->peers, n_peers));
    WIRE_FOREACH (p->peers, peers, peer)
        WIRE_PUSH(
            &order, targets,
            arena_printf(arena, "%s:%u", overlay_address_text(arena, peer->address), peer->port));
    WIRE_PUSH(&order, targets, arena_strdup(arena, p->master)); // last, since all nodes have it
    if (p->peers != NULL)
        WIRE_SHARE(&order, peers, p->peers, peers);
    wire_json_encode(&order.base, out);
}

// NULL stands for an empty result. Returns whether the result is news.
static bool keep_result(struct round *round, const Meseta__Overlay__Probe *found)
{
    if (found != NULL && wire_is_equal(&found->base, &round->found->base))
        return false;
    arena_reset(round->arena);
    round->found = found != NULL
                       ? WIRE_COPY(round->arena, Meseta__Overlay__Probe, found)
                       : WIRE_NEW(round->arena, Meseta__Overlay__Probe, meseta__overlay__probe);
    return true;
}

static void end_bridge_round(struct prober *p, const Meseta__Overlay__Probe *found)
{
    struct round *round = &p->bridge;
    bool is_doubtful = round->failures > 0 && round->failures < ROUNDS_TO_FAIL;
    env_timer_set(p->owner->env, &round->timer, is_doubtful ? RETRY_NS : INTERVAL_NS);
    if (is_doubtful && found != NULL) // a fault of the beacons may need the name meanwhile
        round->found->firewall = arena_strdup(round->arena, found->firewall);
    // A fault is repeated, since the master weighs it against the other nodes' results.
    if (!is_doubtful && (keep_result(round, found) || round->failures > 0))
        report(p, false);
}

static void end_beacon_round(struct prober *p, const Meseta__Overlay__Probe *found)
{
    struct round *round = &p->beacons;
    bool is_news = keep_result(round, found) || p->has_new_peers;
    p->has_new_peers = false;
    int64_t pause_ns = round->failures == 1 ? RETRY_NS : INTERVAL_NS;
    env_timer_set(p->owner->env, &round->timer, round->found->n_peers > 0 ? 0 : pause_ns);
    bool misses = count_full(round->found) < round->found->n_peers;
    if (is_news && misses && p->bridge.program == NULL) // a firewall may be new
        env_timer_set(p->owner->env, &p->bridge.timer, 0);
    if (is_news || misses)
        report(p, true);
}

// Returns what the node had and has lost, or NULL. A node may well never have a way to the outside.
static const char *name_loss(struct prober *p, const Meseta__Overlay__Probe *found)
{
    p->had_default_route |= found->routes_out;
    p->had_name_servers |= found->resolves_names;
    if (p->had_default_route && !found->routes_out)
        return "Its default route is gone. Restore it, or restart the agent if that is deliberate";
    if (p->had_name_servers && !found->resolves_names)
        return "The name servers in its /etc/resolv.conf no longer answer";
    return NULL;
}

// `found` is NULL if the probe could not run, and `err` then says why.
static void end_round(struct round *round, const Meseta__Overlay__Probe *found,
                      const struct error *err)
{
    AUTO_FREE char *text = mem_printf("The probe cannot run: %s", err->text);
    Meseta__Overlay__Probe failed = MESETA__OVERLAY__PROBE__INIT;
    failed.failure = text;
    bool has_failed = found == NULL || probe_has_failed(found->bridge) || found->failure != NULL;
    round->failures = has_failed ? round->failures + 1 : 0;
    if (found == NULL && round->failures >= ROUNDS_TO_FAIL)
        found = &failed;
    (round == &round->prober->bridge ? end_bridge_round : end_beacon_round)(round->prober, found);
}

static void on_round_end(void *ctx, struct program_result *result)
{
    struct round *round = ctx;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct error err = {.text = "mesos-network has crashed or timed out"};
    ProtobufCMessage *found = NULL;
    round->program = NULL;
    if (result->end != PROGRAM_SUCCEEDED || round->failures < ROUNDS_TO_FAIL)
        networks_take_lines(result->errors, &err); // a lasting fault would fill the log
    if (result->end == PROGRAM_SUCCEEDED)
        (void)wire_json_decode(&meseta__overlay__probe__descriptor, arena, result->output,
                               result->output_size, &found, &err);
    Meseta__Overlay__Probe *probe = (void *)found;
    if (probe != NULL && round == &round->prober->bridge && !probe_has_failed(probe->bridge))
        probe->failure = arena_strdup(arena, name_loss(round->prober, probe));
    end_round(round, probe, &err);
}

// Starts the round's program, or with `leaves` removes its namespace and waits for that.
static int run(struct round *round, bool leaves, struct error *err)
{
    const struct containerizer *c = round->prober->owner;
    AUTO_FREE char *file = mem_printf("%s/mesos-network", c->options.launcher_dir);
    AUTO_BUF struct buf input = BUF_INIT;
    AUTO_PROGRAM_RESULT struct program_result result = {0};
    put_order(round, &input);
    const struct program_order order = {
        .arguments = (const char *[]){file, leaves ? "detach" : round->verb, NULL},
        .input = input.data,
        .input_size = input.size,
        .timeout_ns = leaves ? LEAVE_NS : TIMEOUT_NS};
    return leaves ? program_run(&order, &result, err)
                  : program_start(c->env, &order, on_round_end, round, &round->program, err);
}

static void on_round_due(struct timer *timer, struct instant)
{
    struct round *round = CONTAINER_OF(timer, struct round, timer);
    struct error err;
    if (run(round, false, &err) < 0)
        end_round(round, NULL, &err);
}

// ---- life cycle ----

static void round_init(struct round *round, struct prober *p, const char *verb)
{
    *round =
        (struct round){.prober = p,
                       .verb = verb,
                       .id = mem_printf("%s-%016llx", verb, (unsigned long long)env_random_u64()),
                       .timer.run = on_round_due,
                       .arena = arena_new(0, 0)};
    keep_result(round, NULL);
}

static void round_free(struct round *round)
{
    env_timer_cancel(round->prober->owner->env, &round->timer);
    program_cancel(round->program);
    (void)run(round, true, NULL); // or else the next agent finds an orphan
    arena_free(round->arena);
    mem_free(round->id);
}

struct prober *prober_new(struct containerizer *c, const char *agent, bool needs_port,
                          prober_send_fn *send, void *ctx)
{
    struct sockaddr_in own;
    if (!c->options.probe_network || !containerizer_has_bridge(c) ||
        text_starts_with(agent, "127.") || !overlay_parse_endpoint(agent, &own))
        return NULL;
    AUTO_FREE char *path = mem_printf("%s/" PROBE_FILE, c->options.runtime_dir);
    struct prober *p = mem_alloc(sizeof(*p));
    *p = (struct prober){.owner = c,
                         .address = ntohl(own.sin_addr.s_addr),
                         .needs_port = needs_port,
                         .send = send,
                         .ctx = ctx,
                         .arena = arena_new(0, 0)};
    text_format(p->agent, sizeof(p->agent), "%s", agent);
    round_init(&p->bridge, p, "probe");
    round_init(&p->beacons, p, "beacons");
    (void)file_write(path, "", 0, NULL);
    env_timer_set(c->env, &p->bridge.timer, 0);
    if (containerizer_has_overlay(c))
        env_timer_set(c->env, &p->beacons.timer, 0);
    return p;
}

void prober_free(struct prober *p)
{
    if (p == NULL)
        return;
    AUTO_FREE char *path = mem_printf("%s/" PROBE_FILE, p->owner->options.runtime_dir);
    (void)unlink(path);
    round_free(&p->beacons);
    round_free(&p->bridge);
    arena_free(p->arena);
    mem_free(p->summary);
    mem_free(p);
}

void prober_connect(struct prober *p, const char *agent, const char *master, bool takes_probes)
{
    struct sockaddr_in own;
    if (p == NULL)
        return;
    if (overlay_parse_endpoint(agent, &own)) {
        p->address = ntohl(own.sin_addr.s_addr);
        text_format(p->agent, sizeof(p->agent), "%s", agent);
    }
    text_format(p->master, sizeof(p->master), "%s", master != NULL ? master : "");
    p->is_wanted = takes_probes;
    report(p, false);
}

void prober_disconnect(struct prober *p)
{
    if (p == NULL)
        return;
    p->is_wanted = false;
    p->peers = NULL;
}

void prober_set_peers(struct prober *p, const Meseta__Overlay__Peers *peers)
{
    if (p == NULL || !containerizer_has_overlay(p->owner))
        return;
    arena_reset(p->arena);
    p->peers = WIRE_COPY(p->arena, Meseta__Overlay__Peers, peers);
    p->has_new_peers = true;
    if (p->beacons.failures > 0)
        return;
    // The new peers listen from now on, so a new round starts at once.
    p->beacons.program = program_cancel(p->beacons.program);
    env_timer_set(p->owner->env, &p->beacons.timer, 0);
}
