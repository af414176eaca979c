// SPDX-License-Identifier: Apache-2.0
//
// `--outages`: a cluster with the settings of `mesos cluster init` loses nodes, and must recover
// within deadlines. The first three nodes also have a master each. The checks count what runs on
// the agents, whatever the service believes.
//
// The services have no group here. The one service dies with the leading master, and starts again
// on its disk after the time of an election.

#include <string.h>

#include "base/text.h"
#include "sim/container.h"
#include "sim/services.h"

#define ENDLESS_TASK "'cmd':'run 1','user':'joe','cpus':0.01,'mem':1"
#define WEB "web."
#define DATABASE "db."
#define PATIENT "patient."
#define JOB "Run."
#define UNIQUE "unique."

enum { MASTERS = 3, DEADLINE_S = 30, OUTAGE_S = 45, NOWHERE = AGENTS_MAX };

void outages_configure(struct sim *sim)
{
    struct master_options usual;
    master_options_init(&usual);
    sim->config = (struct config){
        .is_scripted = true,
        .has_group = true,
        .master_count = MASTERS,
        .agent_count = MASTERS + sim->seed % 3,
        .silence_timeout_ns = 10 * NS_PER_S,
        .ping_timeout_ns = usual.agent_ping_timeout_ns,
        .max_ping_timeouts = usual.max_agent_ping_timeouts,
        .reregister_timeout_ns = usual.agent_reregister_timeout_ns,
        .max_completed_frameworks = usual.max_completed_frameworks,
        .max_completed_tasks = usual.max_completed_tasks_per_framework,
        .max_unreachable_tasks = usual.max_unreachable_tasks_per_framework,
        .recovery_timeout_ns = 15 * NS_PER_MIN,
        .session_timeout_ns = 10 * NS_PER_S,
        .fault_mean_ns = NS_PER_MIN,
    };
    sim->config.delay_ns = draw_spread(sim, 10 * NS_PER_US, 5 * NS_PER_MS);
    sim->config.disk_ns = draw_spread(sim, NS_PER_MS, 50 * NS_PER_MS);
}

// ---- looking ----

// Counts the running tasks with that prefix on all nodes but one. Appends their ids, unless `ids`
// is NULL.
static size_t list_tasks(struct sim *sim, const char *prefix, size_t but, struct buf *ids)
{
    size_t count = 0;
    for (size_t i = 0; i < sim->config.agent_count; i++) {
        LIST_FOREACH (&sim->agents[i].containers, struct container, link, c) {
            LIST_FOREACH (&c->tasks, struct exec_task, link, task) {
                if (i == but || c->has_ended || task->has_ended ||
                    !text_starts_with(task->id, prefix))
                    continue;
                count++;
                if (ids != NULL)
                    buf_printf(ids, "%s ", task->id);
            }
        }
    }
    return count;
}

static size_t count_tasks(struct sim *sim, const char *prefix, size_t but)
{
    return list_tasks(sim, prefix, but, NULL);
}

// Returns the ids of the tasks that no short outage may end or repeat. The caller frees them.
static char *list_patient_tasks(struct sim *sim)
{
    AUTO_BUF struct buf ids = BUF_INIT;
    buf_puts(&ids, " ");
    list_tasks(sim, DATABASE, NOWHERE, &ids);
    list_tasks(sim, PATIENT, NOWHERE, &ids);
    list_tasks(sim, JOB, NOWHERE, &ids);
    return buf_take(&ids);
}

static void expect_unique(struct sim *sim)
{
    size_t all = count_tasks(sim, UNIQUE, NOWHERE);
    for (size_t i = 0; i < sim->config.agent_count; i++)
        REQUIRE(sim, all - count_tasks(sim, UNIQUE, i) <= 1,
                "node %zu has a second instance despite hostname UNIQUE", i);
}

// Lets time pass. Unless `kept` is NULL, exactly those patient tasks must run all the while.
static void pass(struct sim *sim, unsigned seconds, const char *kept)
{
    for (; seconds > 0; seconds--) {
        for (int tenth = 0; tenth < 10; tenth++) {
            sim_run_until(sim, sim->now.mono + NS_PER_S / 10);
            expect_unique(sim);
        }
        AUTO_FREE char *now = list_patient_tasks(sim);
        REQUIRE(sim, kept == NULL || strcmp(kept, now) == 0, "an outage has turned%sinto%s", kept,
                now);
        REQUIRE(sim, count_tasks(sim, DATABASE, NOWHERE) <= 1, "the database runs twice");
    }
}

static void expect_web(struct sim *sim, size_t but, const char *when)
{
    size_t count = count_tasks(sim, WEB, but);
    REQUIRE(sim, count == sim->config.agent_count, "%zu of %zu stateless instances run %s", count,
            sim->config.agent_count, when);
}

static void expect_spread(struct sim *sim)
{
    for (size_t i = 0; i < sim->config.agent_count; i++)
        REQUIRE(sim, count_tasks(sim, WEB, i) == sim->config.agent_count - 1,
                "node %zu has not exactly one instance", i);
}

// ---- acting ----

static void post(struct sim *sim, const char *path, const char *body)
{
    struct service_host *host = service_leading(sim->services);
    REQUIRE(sim, host != NULL, "no service leads");
    work_ask(host, "POST", path, body, 0);
}

static void start_work(struct sim *sim)
{
    size_t nodes = sim->config.agent_count;
    post(sim, "/v2/apps",
         arena_printf(sim->scratch, "{'id':'web','ports':[],'instances':%zu," ENDLESS_TASK "}",
                      nodes));
    post(sim, "/v2/apps",
         "{'id':'db','ports':[]," ENDLESS_TASK
         ",'container':{'type':'MESOS','volumes':[{'containerPath':'data'"
         ",'persistent':{'size':1}}]}}");
    post(sim, "/v2/apps",
         "{'id':'patient','ports':[]," ENDLESS_TASK
         ",'unreachableStrategy':{'inactiveAfterSeconds':60,'expungeAfterSeconds':600}}");
    post(sim, "/v2/apps",
         arena_printf(sim->scratch,
                      "{'id':'unique','ports':[],'instances':%zu," ENDLESS_TASK
                      ",'constraints':[['hostname','UNIQUE']]}",
                      nodes));
    post(sim, "/v1/runs", "{'run':{" ENDLESS_TASK "}}");
    pass(sim, DEADLINE_S, NULL);
    size_t count = count_tasks(sim, "", NOWHERE);
    REQUIRE(sim, count == 2 * nodes + 3, "only %zu tasks have started", count);
    expect_spread(sim);
}

// The node's packets are dropped, so nobody's connection closes.
static void disconnect(struct sim *sim, size_t node, unsigned seconds)
{
    const struct master_host *leader = master_leading(sim);
    TRACE(sim, "==== node %zu falls silent for %u s ====", node, seconds);
    faults_cut_off(sim, host_of_agent(sim, node), 0, HOSTS_MAX, seconds * NS_PER_S);
    if (node < MASTERS)
        faults_cut_off(sim, host_of_master(node), 0, HOSTS_MAX, seconds * NS_PER_S);
    if (leader == NULL || leader->index != node)
        return;
    struct service_host *service = &sim->services->hosts[0];
    service_host_crash(service);
    after(sim, &service->start, draw_between(sim, 2 * NS_PER_S, 3 * NS_PER_S));
}

// ---- the scenes ----

static void play_network_outage(struct sim *sim, size_t node)
{
    AUTO_FREE char *kept = list_patient_tasks(sim);
    disconnect(sim, node, OUTAGE_S);
    pass(sim, DEADLINE_S, kept);
    expect_web(sim, node, "beside a node without a network");
    pass(sim, OUTAGE_S + 60, kept);
    expect_web(sim, NOWHERE, "after the node's return");
    expect_spread(sim);
}

static void play_loss_of_most(struct sim *sim)
{
    AUTO_FREE char *kept = list_patient_tasks(sim);
    TRACE(sim, "==== most agents lose the masters ====");
    for (size_t i = 1; i < sim->config.agent_count; i++)
        faults_cut_off(sim, host_of_agent(sim, i), 0, MASTERS, (OUTAGE_S + (int64_t)i) * NS_PER_S);
    for (unsigned second = 0; second < 2 * OUTAGE_S; second++) {
        pass(sim, 1, kept);
        expect_web(sim, NOWHERE, "while most agents are silent");
    }
}

static void play_power_cut(struct sim *sim, size_t node)
{
    unsigned seconds = DEADLINE_S + (unsigned)draw(sim, 90);
    disconnect(sim, node, seconds);
    agent_host_reboot(&sim->agents[node], seconds * NS_PER_S);
    if (node < MASTERS)
        master_host_crash(&sim->masters[node]);
    pass(sim, DEADLINE_S, NULL);
    expect_web(sim, node, "after a power cut");
    pass(sim, seconds - DEADLINE_S, NULL);
    if (node < MASTERS)
        master_host_start(&sim->masters[node]);
    pass(sim, 60, NULL);
    expect_web(sim, NOWHERE, "after the node's reboot");
    REQUIRE(sim, count_tasks(sim, DATABASE, NOWHERE) == 1, "the database has not come back");
    post(sim, "/v2/apps/web/restart", "");
    pass(sim, 60, NULL);
    expect_spread(sim);
}

// The leader's node goes first.
static void play_on_each_node(struct sim *sim, void (*play)(struct sim *sim, size_t node))
{
    const struct master_host *leader = master_leading(sim);
    REQUIRE(sim, leader != NULL, "no master leads");
    for (size_t i = 0; i < sim->config.agent_count; i++) {
        sim_run_until(sim, sim->now.mono + draw_between(sim, 0, 5 * NS_PER_S));
        play(sim, (leader->index + i) % sim->config.agent_count);
    }
}

void outages_play(struct sim *sim)
{
    faults_end(sim);
    pass(sim, DEADLINE_S, NULL);
    start_work(sim);
    play_on_each_node(sim, play_network_outage);
    play_loss_of_most(sim);
    play_on_each_node(sim, play_power_cut);
}
