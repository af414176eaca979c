// SPDX-License-Identifier: Apache-2.0
//
// Tells the master what each executor's container uses, when it asks for its dashboard. The agent
// measures only then. Processor time is a sum, so a rate needs two samples: if the earlier one is
// missing, a second report follows the first.

#include "agentd/daemon.h"
#include "base/mem.h"
#include "wire/wire.h"

#define SECOND_SAMPLE_NS NS_PER_S
#define SAMPLE_AGE_MAX_NS (120 * NS_PER_S)

struct agent_measured {
    struct agent_daemon *daemon;
    struct usage_wait wait;
    bool is_measuring;
    bool is_second;      // this measurement completes the one before
    struct timer second; // starts it
    uint64_t connection; // over which the master asked
    struct arena *arena; // of `samples`
    struct map samples;  // container id -> struct sample
};

struct sample {
    double cpu_seconds;
    int64_t at; // monotonic
};

// Adds the container's new sample to `u`. Returns false if its rate needs another one.
static bool put_cpus(struct agent_measured *u, const struct map *former, const char *id,
                     const Mesos__V1__ResourceStatistics *s,
                     Meseta__Link__ToMaster__Usage__Container *c)
{
    if (!s->has_cpus_user_time_secs)
        return true;
    struct sample now = {s->cpus_user_time_secs + s->cpus_system_time_secs,
                         env_now(u->daemon->env).mono};
    const struct sample *before = map_get(former, id);
    map_put(&u->samples, id, arena_dup(u->arena, &now, sizeof(now)));
    if (before == NULL || now.at <= before->at || now.at - before->at > SAMPLE_AGE_MAX_NS)
        return false;
    double rate = (now.cpu_seconds - before->cpu_seconds) * 1e9 / (double)(now.at - before->at);
    c->has_millicpus = true;
    c->millicpus = rate > 0 && rate < 1e6 ? (uint32_t)(1000 * rate + 0.5) : 0;
    return true;
}

static void on_measured(struct usage_wait *wait)
{
    struct agent_measured *u = CONTAINER_OF(wait, struct agent_measured, wait);
    struct agent_daemon *d = u->daemon;
    AUTO_ARENA struct arena *arena = u->arena; // holds the former samples, and the message
    struct map former = u->samples;
    u->arena = arena_new(0, 0);
    u->samples = MAP_INIT;
    u->is_measuring = false;
    Meseta__Link__ToMaster__Usage usage = MESETA__LINK__TO_MASTER__USAGE__INIT;
    usage.containers =
        arena_calloc(arena, d->agent->containers.count + 1, sizeof(*usage.containers));
    bool is_complete = true;
    MAP_FOREACH (&d->agent->containers, entry) {
        const struct agent_executor *executor = entry->value;
        Mesos__V1__ResourceStatistics *s;
        if (containerizer_usage(d->containerizer, entry->key, arena, &s, NULL) < 0)
            continue;
        Meseta__Link__ToMaster__Usage__Container *c =
            WIRE_NEW(arena, Meseta__Link__ToMaster__Usage__Container,
                     meseta__link__to_master__usage__container);
        c->framework_id = arena_strdup(arena, executor->framework->id);
        c->executor_id = arena_strdup(arena, executor->id);
        c->has_mem_kib = s->has_mem_rss_bytes || s->has_mem_total_bytes;
        c->mem_kib = (s->has_mem_rss_bytes ? s->mem_rss_bytes : s->mem_total_bytes) / 1024;
        is_complete &= put_cpus(u, &former, entry->key, s, c);
        usage.containers[usage.n_containers++] = c;
    }
    map_free(&former);
    if (agent_link_connection(d->link) != u->connection)
        return;
    Meseta__Link__ToMaster message = MESETA__LINK__TO_MASTER__INIT;
    message.type = MESETA__LINK__TO_MASTER__TYPE__USAGE;
    message.usage = &usage;
    agent_link_send(d->link, &message);
    if (!is_complete && !u->is_second)
        env_timer_set(d->env, &u->second, SECOND_SAMPLE_NS);
}

static void measure(struct agent_measured *u, bool is_second)
{
    u->is_measuring = true;
    u->is_second = is_second;
    containerizer_measure(u->daemon->containerizer, &u->wait);
}

static void on_second_due(struct timer *timer, struct instant)
{
    measure(CONTAINER_OF(timer, struct agent_measured, second), true);
}

void agent_measured_report(struct agent_daemon *d)
{
    if (d->usage == NULL) {
        d->usage = mem_alloc(sizeof(*d->usage));
        *d->usage = (struct agent_measured){.daemon = d,
                                            .wait = {.wants_all = true, .on_measured = on_measured},
                                            .second.run = on_second_due,
                                            .arena = arena_new(0, 0)};
    }
    d->usage->connection = agent_link_connection(d->link);
    if (!d->usage->is_measuring && !timer_is_set(&d->usage->second))
        measure(d->usage, false);
}

void agent_measured_free(struct agent_daemon *d)
{
    struct agent_measured *u = TAKE_PTR(d->usage);
    if (u == NULL)
        return;
    if (u->is_measuring)
        list_remove(&u->wait.link);
    env_timer_cancel(d->env, &u->second);
    map_free(&u->samples);
    arena_free(u->arena);
    mem_free(u);
}
