// SPDX-License-Identifier: Apache-2.0
//
// No message of ours may reach the other leader, so that one needs no core. And its claims must
// make no agent leave its own leader, which would end the tasks without checkpoints.

#include "sim/other_cluster.h"

#include <string.h>

#include "master/cluster.h"

struct other_cluster {
    struct sim *sim;
    struct prng prng;
    struct cluster_claim claim; // of the other leader
    struct timer install;       // sets that leader up anew
    char own[CLUSTER_ID_SIZE];  // our id, once a master has served with it
};

// ---- the other leader ----

static void check_agent_stays(const struct other_cluster *o, const struct agent_host *a)
{
    if (a->core == NULL || !a->has_joined)
        return;
    REQUIRE(o->sim, cluster_is_foreign(agent_cluster_id(a->core), &o->claim),
            "agent %zu of the cluster %s would leave its leader for that of %s", a->index, o->own,
            o->claim.id);
}

// It begins with an empty registry, on a disk or in memory, and claims the lead.
static void install(struct timer *timer, struct instant now)
{
    (void)now;
    struct other_cluster *o = CONTAINER_OF(timer, struct other_cluster, install);
    struct master_cluster_options options = {.seed = prng_u64(&o->prng)};
    options.is_in_memory = prng_below(&o->prng, 4) == 0;
    CHECK(master_cluster_settle(NULL, 0, &options, &o->claim, NULL) == MASTER_CLUSTER_IS_NEW);
    TRACE(o->sim, "another master leads the cluster %s", o->claim.id);
    o->sim->net.has_listener[host_of_master(OTHER_MASTER)] = true;
    for (size_t i = 0; i < o->sim->config.agent_count; i++)
        check_agent_stays(o, &o->sim->agents[i]);
    if (!o->sim->calm)
        after(o->sim, timer, NS_PER_S * (int64_t)(1 + prng_below(&o->prng, 120)));
}

static void on_frame(void *ctx, const void *data, size_t size)
{
    const struct other_cluster *o = ctx;
    CHECK(size > 0);
    sim_fail(o->sim, "%s of the cluster %s goes to the leader of %s",
             *(const char *)data == 'A' ? "an agent" : "a service", o->own, o->claim.id);
}

static void on_closed(void *ctx)
{
    (void)ctx;
}

bool other_cluster_accept(struct sim *sim, size_t host, struct end *end)
{
    static const struct end_ops ops = {.frame = on_frame, .closed = on_closed};
    if (sim->other == NULL || host != host_of_master(OTHER_MASTER))
        return false;
    mark(sim, MARK_OTHER_CLUSTER_MET);
    end->ops = &ops;
    end->ctx = sim->other;
    return true;
}

// ---- our masters ----

static bool was_registry_lost(const struct sim *sim)
{
    return sim->registry.forgot_at > 0;
}

// Returns whether the master may serve.
static bool check_id(struct master_host *host)
{
    struct sim *sim = host->sim;
    struct other_cluster *o = sim->other;
    if (o->own[0] == '\0')
        memcpy(o->own, host->claim.id, sizeof(o->own));
    if (strcmp(o->own, host->claim.id) == 0)
        return true;
    REQUIRE(sim, was_registry_lost(sim), "master %zu calls the cluster %s, which was %s",
            host->index, host->claim.id, o->own);
    master_host_give_up(host, "an operator restarts it with --cluster_id");
    return false;
}

bool other_cluster_settle(struct master_host *host, const struct master_item *items, size_t count)
{
    struct sim *sim = host->sim;
    struct other_cluster *o = sim->other;
    if (o == NULL)
        return true;
    struct master_cluster_options options = {.seed = prng_u64(&o->prng)};
    if (was_registry_lost(sim) && o->own[0] != '\0')
        options.given = o->own; // as the agents' logs tell the operator
    struct error err;
    int r = master_cluster_settle(items, count, &options, &host->claim, &err);
    REQUIRE(sim, r >= 0, "%s", err.text);
    if (r != MASTER_CLUSTER_IS_NEW)
        return check_id(host);
    AUTO_BUF struct buf value = BUF_INIT;
    cluster_entry_encode(&host->claim, &value);
    master_host_apply(host, &(struct master_item){CLUSTER_KEY, value.data, value.size}, 1,
                      CLUSTER_TOKEN);
    return false;
}

void other_cluster_stored(struct master_host *host)
{
    if (check_id(host))
        host->sim->net.has_listener[host_of_master(host->index)] = true;
}

// ---- our agents and services ----

size_t other_cluster_mislead(struct sim *sim, size_t leader, bool has_joined)
{
    if (sim->other == NULL || sim->calm || !has_joined)
        return leader;
    return prng_below(&sim->other->prng, 3) == 0 ? OTHER_MASTER : leader;
}

const struct cluster_claim *other_cluster_claim(const struct sim *sim, size_t master)
{
    bool is_other = sim->other != NULL && master == OTHER_MASTER;
    return is_other ? &sim->other->claim : &sim->masters[master].claim;
}

void other_cluster_note_agent(struct agent_host *a)
{
    if (a->sim->other != NULL && agent_host_is_registered(a))
        a->has_joined = true;
}

// ---- life ----

// By the seed, so that the stored seeds keep their course.
void other_cluster_begin(struct sim *sim)
{
    if (sim->seed / 16 % 9 != 5 || sim->config.is_large || sim->config.master_count == MASTERS_MAX)
        return;
    struct other_cluster *o = sim->other = mem_zalloc(sizeof(*o));
    o->sim = sim;
    prng_seed(&o->prng, ~sim->seed);
    o->install.run = install;
    after(sim, &o->install, 0);
}

void other_cluster_free(struct sim *sim)
{
    if (sim->other == NULL)
        return;
    timer_cancel(&sim->timers, &sim->other->install);
    mem_free(TAKE_PTR(sim->other));
}
