// SPDX-License-Identifier: Apache-2.0
//
// Worlds in which runs compete for the agents, so that the service makes plans and fills gaps. The
// runs have several users, sizes and limits. An admin reserves hosts and limits users, and takes
// all that back after the faults. No run may start against a reservation or a window.

#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "sim/process.h"
#include "sim/services.h"

#define ENDLESS_MS (INT64_C(24) * 3600 * 1000) // a run without a limit counts as so long

static const char *const users[] = {"joe", "ann", "bob"};

// What a run was submitted with.
struct demand {
    int64_t cpus;    // thousandths
    int64_t limit_s; // 0: none
    int reservation; // -1: none
};

void work_queue_free(struct services *s)
{
    MAP_FOREACH (&s->demands, entry)
        mem_free(entry->value);
    map_free(&s->demands);
}

// ---- the admin ----

void work_queue_read(struct service_host *host)
{
    memset(host->reserved, 0, sizeof(host->reserved));
    if (!host->all->has_queue)
        return;
    const struct json_tree *all = service_get(host, "/v1/queue/reservations", NULL);
    JSON_TREE_FOREACH (json_tree_get(all, "reservations"), one) {
        struct reserved_host *reserved = &host->reserved[json_tree_text(one, "name")[1] - '0'];
        snprintf(reserved->name, sizeof(reserved->name), "%s",
                 json_tree_get(one, "hosts")->first->text);
        reserved->start = json_tree_integer(one, "start");
        reserved->end = json_tree_integer(one, "end");
    }
}

static const char *path_of_reservation(struct services *s, size_t index)
{
    return arena_printf(s->sim->scratch, "/v1/queue/reservations/r%zu", index);
}

static const char *path_of_user(struct services *s, size_t index)
{
    return arena_printf(s->sim->scratch, "/v1/queue/users/%s", users[index]);
}

// It is refused if the host is in the other reservation, or has no agent just now.
static void reserve(struct services *s, struct service_host *host)
{
    const char *path = path_of_reservation(s, (size_t)service_draw(s, WORK_RESERVATIONS));
    long long start = (s->sim->now.wall + service_spread(s, NS_PER_S, 20 * NS_PER_MIN)) / NS_PER_MS;
    long long end = start + service_spread(s, NS_PER_MIN, 60 * NS_PER_MIN) / NS_PER_MS;
    const char *body =
        arena_printf(s->sim->scratch,
                     "{'start':%lld,'end':%lld,'hosts':['agent-%u'],'users':['joe','ann','bob']}",
                     start, end, (unsigned)service_draw(s, s->sim->config.agent_count));
    if (service_chance(s, 0.2))
        work_ask(host, "DELETE", path, "", 404);
    else
        work_ask(host, "PUT", path, body, 422);
}

static void set_terms(struct services *s, struct service_host *host)
{
    static const char *const terms[] = {"{'weight':3}", "{'maxRunning':1}", "{'maxCpus':2}"};
    const char *path = path_of_user(s, (size_t)service_draw(s, ARRAY_COUNT(users)));
    work_ask(host, "PUT", path, terms[service_draw(s, ARRAY_COUNT(terms))], 0);
}

static void take_all_back(struct services *s, struct service_host *host)
{
    for (size_t i = 0; i < WORK_RESERVATIONS; i++)
        if (host->reserved[i].name[0] != '\0')
            work_ask(host, "DELETE", path_of_reservation(s, i), "", 0);
    for (size_t i = 0; i < ARRAY_COUNT(users); i++)
        work_ask(host, "DELETE", path_of_user(s, i), "", 404);
}

// A user looks at the queue, which makes a forecast.
static void look(struct services *s, struct service_host *host)
{
    const struct json_tree *all = service_get(host, "/v1/runs", "state=active&embed=elements");
    JSON_TREE_FOREACH (json_tree_get(all, "runs"), run) {
        JSON_TREE_FOREACH (json_tree_get(run, "elements"), one) {
            const char *reason = json_tree_text(one, "reason");
            if (json_tree_integer(one, "expectedStart") > s->sim->now.wall / NS_PER_MS)
                mark(s->sim, MARK_RUN_HAS_START);
            if (strcmp(reason, "Priority") == 0)
                mark(s->sim, MARK_RUN_BEHIND_OTHERS);
            if (strcmp(reason, "Maintenance") == 0)
                mark(s->sim, MARK_RUN_KEPT_BY_WINDOW);
            if (strcmp(reason, "Reservation") == 0)
                mark(s->sim, MARK_RUN_KEPT_BY_RESERVATION);
        }
    }
}

void work_queue_act(struct service_host *host)
{
    struct services *s = host->all;
    uint64_t choice = service_draw(s, 20);
    if (s->sim->calm)
        take_all_back(s, host);
    else if (choice < 2)
        reserve(s, host);
    else if (choice < 3)
        set_terms(s, host);
    else if (choice < 10)
        look(s, host);
    work_queue_read(host);
}

// ---- the runs ----

// The simulated executors know no limits, so some tasks outlast theirs.
void work_queue_put_run(struct service_host *host, unsigned name, struct buf *body)
{
    static const int64_t sizes[] = {10, 10, 300, 600, 900, 1500};
    struct services *s = host->all;
    struct demand *demand = mem_zalloc(sizeof(*demand));
    long long ns = service_spread(s, 5 * NS_PER_S, 10 * NS_PER_MIN);
    size_t user = s->sim->acls == NULL ? (size_t)service_draw(s, ARRAY_COUNT(users)) : 0;
    int wished = (int)service_draw(s, 2 * (uint64_t)WORK_RESERVATIONS);
    bool is_reserved =
        wished < WORK_RESERVATIONS && host->reserved[wished].end > s->sim->now.wall / NS_PER_MS;
    map_put(&s->demands, arena_printf(s->sim->scratch, "%u", name), demand);
    demand->cpus = sizes[service_draw(s, ARRAY_COUNT(sizes))];
    demand->reservation = is_reserved ? wished : -1;
    if (service_chance(s, 0.8))
        demand->limit_s = ns * (int64_t)(2 + service_draw(s, 6)) / 3 / NS_PER_S;
    bool is_scavenger = s->sim->config.has_scavengers && service_chance(s, 0.5);
    if (s->sim->config.has_scavengers) // so that the agents are often full
        demand->cpus = 500 * (int64_t)(3 + service_draw(s, 5));
    if (is_scavenger) {
        ns += 10 * NS_PER_MIN;
        buf_printf(body, "'qos':'scavenger','yieldSeconds':%u,", (unsigned)service_draw(s, 60));
    }
    if (is_scavenger && service_chance(s, 0.1))
        buf_puts(body, "'requeue':false,");
    bool is_exclusive = s->sim->config.has_scavengers && service_chance(s, 0.15);
    if (is_exclusive)
        buf_puts(body, WORK_EXCLUSIVE_LABEL ",");
    if (s->sim->config.has_scavengers && service_chance(s, 0.3))
        buf_puts(body, "'role':'batch',");
    if (is_reserved)
        buf_printf(body, "'reservation':'r%d',", wished);
    buf_printf(body, "'run':{'cmd':'" WORK_COMMAND "%lld','user':'%s','cpus':%.2f,'mem':1", ns,
               users[user], (double)demand->cpus / 1000);
    if (is_scavenger || is_exclusive)
        buf_printf(body, ",'env':{'%s':'1','%s':'1'}", is_scavenger ? WORK_SCAVENGER : "ORDINARY",
                   is_exclusive ? WORK_EXCLUSIVE : "SHARING");
    if (demand->limit_s > 0)
        buf_printf(body, ",'maxCompletionTime':%lld", (long long)demand->limit_s);
    if (service_chance(s, 0.4))
        buf_puts(body, ",'restart':{'policy':'ON_FAILURE','retries':2}");
    buf_putc(body, '}');
}

// Its reservation is gone, or the tasks of others leave too few agents. The master tells that.
bool work_queue_is_hopeless(struct service_host *host, const struct json_tree *run)
{
    const struct demand *demand = map_get(&host->all->demands, json_tree_text(run, "name"));
    if (demand == NULL)
        return false;
    return demand->reservation >= 0 || master_count_agents_with(host->all->sim, demand->cpus) <
                                           (size_t)json_tree_integer(run, "nodes");
}

// ---- checks ----

static void check_own_reservation(struct sim *sim, const struct reserved_host *own,
                                  const char *hostname, int64_t limit_s, const char *task_id)
{
    int64_t now_ms = sim->now.wall / NS_PER_MS;
    mark(sim, MARK_RUN_IN_RESERVATION);
    REQUIRE(sim, strcmp(own->name, hostname) == 0, "task %s starts on %s, outside its reservation",
            task_id, hostname);
    REQUIRE(sim, now_ms >= own->start && now_ms + 1000 * limit_s <= own->end,
            "task %s does not fit into the time of its reservation", task_id);
}

void work_queue_check_launch(struct service_host *host, const Mesos__V1__TaskInfo *info)
{
    struct sim *sim = host->all->sim;
    const struct demand *demand = map_get(&host->all->demands, info->name);
    const char *id = info->task_id->value, *hostname = work_variable(info, "HOST");
    if (demand == NULL)
        return;
    int64_t now_ms = sim->now.wall / NS_PER_MS;
    int64_t length_ms = demand->limit_s > 0 ? 1000 * demand->limit_s : ENDLESS_MS;
    REQUIRE(sim, !service_moves_meets_window(host, info->agent_id->value, length_ms),
            "task %s may run into a window", id);
    for (int i = 0; i < WORK_RESERVATIONS; i++) {
        const struct reserved_host *reserved = &host->reserved[i];
        if (i == demand->reservation) {
            check_own_reservation(sim, reserved, hostname, demand->limit_s, id);
        } else if (strcmp(reserved->name, hostname) == 0 && now_ms < reserved->end) {
            mark(sim, MARK_RUN_BEFORE_RESERVATION);
            REQUIRE(sim, now_ms + length_ms <= reserved->start,
                    "task %s may run into the reservation of %s", id, hostname);
        }
    }
}
