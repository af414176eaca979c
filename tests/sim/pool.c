// SPDX-License-Identifier: Apache-2.0
//
// `--pools`: apps on a cluster that jobs keep full, in two roles and with scavengers. The seed
// chooses the sizes and the order of the scenes. The checks count what runs on the agents.
// work_preempt.c and pool_table.c check the service's calls and its table meanwhile.

#include <string.h>

#include "base/text.h"
#include "marathon/definition/times.h"
#include "sim/container.h"
#include "sim/services.h"
#include "wire/shape.h"

#define APP "app"
#define LARGE "large."
#define JOB "Run."
#define BACKLOG "'array':'1-2000'"

enum {
    NODE_CPUS = 8,
    APPS_MAX = 4,
    DEADLINE_S = 30,
    UPDATE_S = 90,      // for three instances, each of which may wait for scavengers
    LIMIT_MIN_S = 2400, // of jobs; the first scenes are over before any job ends
    LIMIT_MAX_S = 3000,
    PAUSE_S = 330, // the longest time for which a node takes no scavengers
    NOWHERE = AGENTS_MAX,
};

struct pool {
    struct sim *sim;
    size_t app_count, instance_count;
    unsigned release;
    unsigned preempting_s; // since a scavenger was preempted and no other work has started
    bool has_scavengers;
};

// The tasks of one node that have some prefix.
struct use {
    size_t count, exclusive_count;
    int64_t cpus; // thousandths
};

void pool_configure(struct sim *sim)
{
    outages_configure(sim);
    sim->config.agent_count = AGENTS_MAX;
    sim->config.is_pool = sim->config.has_scavengers = true;
}

// ---- looking ----

static void add_task(struct sim *sim, const struct exec_task *task, struct use *use)
{
    ProtobufCMessage *message;
    CHECK(wire_decode(&mesos__v1__task_info__descriptor, sim->scratch, task->info.data,
                      task->info.size, &message, NULL) == 0);
    const Mesos__V1__TaskInfo *info = (const void *)message;
    WIRE_FOREACH (info, resources, one)
        if (strcmp(one->name, "cpus") == 0)
            use->cpus += (int64_t)(one->scalar->value * 1000);
    use->exclusive_count += work_variable(info, WORK_EXCLUSIVE) != NULL;
    use->count++;
}

static struct use find_use(struct sim *sim, size_t node, const char *prefix)
{
    struct use use = {0};
    LIST_FOREACH (&sim->agents[node].containers, struct container, link, c)
        LIST_FOREACH (&c->tasks, struct exec_task, link, task)
            if (!c->has_ended && !task->has_ended && text_starts_with(task->id, prefix))
                add_task(sim, task, &use);
    return use;
}

static size_t count_tasks(struct sim *sim, const char *prefix, size_t but)
{
    size_t count = 0;
    for (size_t node = 0; node < AGENTS_MAX; node++)
        count += node != but ? find_use(sim, node, prefix).count : 0;
    return count;
}

static const struct json_tree *get(struct pool *p, const char *path, const char *query)
{
    return service_get(service_leading(p->sim->services), path, query);
}

static void trace_nodes(struct pool *p)
{
    if (!p->sim->trace || service_leading(p->sim->services) == NULL)
        return;
    JSON_TREE_FOREACH (json_tree_get(get(p, "/v1/queue/nodes", NULL), "nodes"), node)
        TRACE(p->sim, "pool: %s has %g CPUs of apps, %g of jobs, and %g of headroom",
              json_tree_text(node, "name"),
              json_tree_number(json_tree_get(node, "byServices"), "cpus"),
              json_tree_number(json_tree_get(node, "byRuns"), "cpus"),
              json_tree_number(json_tree_get(node, "headroom"), "cpus"));
}

static void pass(struct pool *p, unsigned seconds)
{
    enum { STEP_S = 5 };
    struct sim *sim = p->sim;
    for (unsigned second = 0; second < seconds; second += STEP_S) {
        sim_run_until(sim, sim->now.mono + STEP_S * NS_PER_S);
        p->preempting_s = sim->services->preempted.count > 0 ? p->preempting_s + STEP_S : 0;
        REQUIRE(sim, p->preempting_s <= DEADLINE_S, "a scavenger was preempted in vain");
    }
    trace_nodes(p);
}

static void expect_whole(struct pool *p, size_t but, const char *when)
{
    size_t count = count_tasks(p->sim, APP, but);
    REQUIRE(p->sim, count == p->instance_count, "%zu of %zu instances run %s", count,
            p->instance_count, when);
}

// ---- acting ----

static void ask(struct pool *p, const char *method, const char *path, const char *body)
{
    struct service_host *host = service_leading(p->sim->services);
    REQUIRE(p->sim, host != NULL, "no service leads");
    work_ask(host, method, path, body, 0);
}

static void deploy_apps(struct pool *p)
{
    struct sim *sim = p->sim;
    p->app_count = 1 + (size_t)draw(sim, APPS_MAX);
    for (size_t app = 0; app < p->app_count; app++) {
        size_t instances = 1 + (size_t)draw(sim, 3);
        double cpus = chance(sim, 0.5) ? 0.5 : 1;
        p->instance_count += instances;
        ask(p, "POST", "/v2/apps",
            arena_printf(sim->scratch,
                         "{'id':'" APP "%zu','ports':[],'instances':%zu,'cmd':'run 0','user':'joe',"
                         "'cpus':%g,'mem':1,'backoffSeconds':5}",
                         app, instances, cpus));
    }
    pass(p, DEADLINE_S);
    expect_whole(p, NOWHERE, "on an idle cluster");
}

// Its tasks end at their limit.
static void submit(struct pool *p, const char *user, unsigned cpus, const char *more,
                   const char *variable)
{
    long long limit_s = draw_between(p->sim, LIMIT_MIN_S, LIMIT_MAX_S);
    ask(p, "POST", "/v1/runs",
        arena_printf(p->sim->scratch,
                     "{%s,'run':{'cmd':'" WORK_COMMAND "%lld','user':'%s','cpus':%u,'mem':1,"
                     "'maxCompletionTime':%lld,'env':{'%s':'1'}}}",
                     more, limit_s * NS_PER_S, user, cpus, limit_s, variable));
}

static void submit_backlog(struct pool *p)
{
    struct sim *sim = p->sim;
    if (chance(sim, 0.5))
        submit(p, "eve", 1 + (unsigned)draw(sim, 3), "'array':'1-3'," WORK_EXCLUSIVE_LABEL,
               WORK_EXCLUSIVE);
    submit(p, "ann", 1 + (unsigned)draw(sim, 3), BACKLOG, "ORDINARY");
    submit(p, "bob", 1, BACKLOG ",'role':'batch'", "ORDINARY");
    p->has_scavengers = chance(sim, 0.6);
    if (p->has_scavengers)
        submit(p, "sam", 1, BACKLOG ",'qos':'scavenger','yieldSeconds':5", WORK_SCAVENGER);
    pass(p, DEADLINE_S);
}

// ---- scenes in which no job ends ----

static void play_update(struct pool *p)
{
    const char *path =
        arena_printf(p->sim->scratch, "/v2/apps/" APP "%zu", (size_t)draw(p->sim, p->app_count));
    ask(p, "PUT", path, arena_printf(p->sim->scratch, "{'cmd':'run %u'}", ++p->release));
    pass(p, UPDATE_S);
    REQUIRE(p->sim, get(p, "/v2/deployments", NULL)->count == 0, "an update has not ended");
    expect_whole(p, NOWHERE, "after an update");
    mark(p->sim, MARK_POOL_UPDATED);
}

static void play_crash(struct pool *p)
{
    uint64_t skip = draw(p->sim, p->instance_count);
    for (size_t node = 0; node < AGENTS_MAX; node++)
        LIST_FOREACH (&p->sim->agents[node].containers, struct container, link, c)
            if (!c->has_ended && text_starts_with(c->executor_id, APP) && skip-- == 0)
                container_die(c, 9);
    pass(p, DEADLINE_S);
    expect_whole(p, NOWHERE, "after a crash");
}

static void play_command(struct pool *p)
{
    ask(p, "POST", "/v1/runs",
        "{'name':'/" APP "0','run':{'cmd':'" WORK_COMMAND "1','user':'joe','cpus':0.5,'mem':1}}");
    pass(p, DEADLINE_S);
    JSON_TREE_FOREACH (json_tree_get(get(p, "/v1/runs", "name=/" APP "0"), "runs"), run)
        REQUIRE(p->sim, strcmp(json_tree_text(run, "state"), "COMPLETED") == 0,
                "an app's command is %s", json_tree_text(run, "state"));
}

static void play_failover(struct pool *p)
{
    struct service_host *service = &p->sim->services->hosts[0];
    service_host_crash(service);
    after(p->sim, &service->start, NS_PER_S);
    p->preempting_s = 0;
    pass(p, DEADLINE_S);
}

static void play_power_cut(struct pool *p)
{
    struct sim *sim = p->sim;
    size_t node = (size_t)draw(sim, AGENTS_MAX);
    TRACE(sim, "==== node %zu loses its power ====", node);
    faults_cut_off(sim, host_of_agent(sim, node), 0, HOSTS_MAX, 2 * NS_PER_S * DEADLINE_S);
    agent_host_reboot(&sim->agents[node], 2 * NS_PER_S * DEADLINE_S);
    pass(p, DEADLINE_S);
    expect_whole(p, node, "after a power cut");
    map_clear(&sim->services->preempted); // the room may have been freed on that node
    pass(p, 3 * DEADLINE_S);
    expect_whole(p, NOWHERE, "after the node's reboot");
    mark(sim, MARK_POOL_LOST_NODE);
}

// ---- scenes that wait for the ends of jobs ----

// Returns the large app's expected start in ms, or 0.
static int64_t find_expected_start(struct pool *p)
{
    const struct json_tree *item = json_tree_get(get(p, "/v2/queue", NULL), "queue")->first;
    const char *text = json_tree_get(item, "expectedStart")->text;
    int64_t ms = 0;
    CHECK(text == NULL || marathon_parse_time(text, &ms) == 0);
    return ms;
}

// The app needs all that the other apps leave of the emptiest node.
static void play_large_app(struct pool *p)
{
    struct sim *sim = p->sim;
    int64_t most = 0;
    for (size_t node = 0; node < AGENTS_MAX; node++) {
        int64_t left = INT64_C(1000) * NODE_CPUS - find_use(sim, node, APP).cpus;
        most = left > most ? left : most;
    }
    ask(p, "POST", "/v2/apps",
        arena_printf(sim->scratch,
                     "{'id':'large','ports':[],'cmd':'run 0','user':'joe','cpus':%g,'mem':1}",
                     (double)most / 1000));
    pass(p, DEADLINE_S);
    if (count_tasks(sim, LARGE, NOWHERE) > 0)
        return;
    int64_t expected_ms = find_expected_start(p);
    REQUIRE(sim, expected_ms != 0, "the large app has no expected start");
    play_failover(p);
    int64_t again_ms = find_expected_start(p);
    REQUIRE(sim, count_tasks(sim, LARGE, NOWHERE) > 0 || (again_ms != 0 && again_ms <= expected_ms),
            "a new leader expects the large app later, or never");
    while (count_tasks(sim, LARGE, NOWHERE) == 0) {
        REQUIRE(sim, sim->now.wall / NS_PER_MS < expected_ms + INT64_C(1000) * DEADLINE_S,
                "the large app has not started when it was expected");
        pass(p, DEADLINE_S);
    }
    mark(sim, MARK_POOL_APP_WAITED);
}

static void expect_no_idle_cpu(struct pool *p, const char *who)
{
    for (size_t node = 0; node < AGENTS_MAX; node++) {
        const struct use use = find_use(p->sim, node, "");
        REQUIRE(p->sim, use.exclusive_count > 0 || use.cpus > INT64_C(1000) * (NODE_CPUS - 1),
                "%s wait, and node %zu runs only %lld thousandths of CPUs", who, node,
                (long long)use.cpus);
    }
}

// No plan and no hold needs any room then.
static void play_small_jobs_alone(struct pool *p)
{
    const struct json_tree *runs = json_tree_get(get(p, "/v1/runs", "state=active"), "runs");
    JSON_TREE_FOREACH (runs, run) {
        work_preempt_excuse(p->sim->services, json_tree_integer(run, "number"));
        ask(p, "POST",
            arena_printf(p->sim->scratch, "/v1/runs/%s/actions/cancel",
                         json_tree_get(run, "number")->text),
            "");
    }
    ask(p, "DELETE", "/v2/apps/large", "");
    submit(p, "ann", 1, BACKLOG, "ORDINARY");
    pass(p, 5 * DEADLINE_S);
    size_t idle = 0;
    for (size_t node = 0; node < AGENTS_MAX; node++)
        idle += NODE_CPUS - (size_t)(find_use(p->sim, node, "").cpus + 999) / 1000;
    REQUIRE(p->sim, idle <= NODE_CPUS * AGENTS_MAX / 5, "jobs leave %zu CPUs idle", idle);
    for (size_t app = 0; app < p->app_count; app++)
        ask(p, "DELETE", arena_printf(p->sim->scratch, "/v2/apps/" APP "%zu", app), "");
    pass(p, DEADLINE_S);
    expect_no_idle_cpu(p, "without apps, jobs");
}

void pool_play(struct sim *sim)
{
    static void (*const scenes[])(struct pool *p) = {play_update, play_crash, play_command,
                                                     play_failover, play_power_cut};
    struct pool p = {.sim = sim};
    for (size_t node = 0; node < AGENTS_MAX; node++)
        sim->agents[node].resources = "cpus:8;mem:8192;disk:1000";
    faults_end(sim);
    pass(&p, DEADLINE_S);
    deploy_apps(&p);
    submit_backlog(&p);
    for (int count = 0; count < 6; count++) {
        size_t scene = (size_t)draw(sim, ARRAY_COUNT(scenes));
        scenes[scene](&p);
    }
    if (p.has_scavengers) {
        pass(&p, PAUSE_S);
        expect_no_idle_cpu(&p, "scavengers");
    }
    play_large_app(&p);
    play_small_jobs_alone(&p);
}
