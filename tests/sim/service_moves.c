// SPDX-License-Identifier: Apache-2.0
//
// Drains, maintenance windows, releases that crash, and a constraint, in some worlds with services.
// The checks say that an app stays up through them. An operator drains agents at the service, and
// forgets some drains. The numbers for that come from a stream of their own.

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "sim/process.h"
#include "sim/services.h"

#define DRAIN_NS (60 * NS_PER_S)  // a drain lasts so long after a request
#define TRIAL_MS 3000             // a new instance counts after that
#define CROWDED_NS (5 * NS_PER_S) // an update waits so long before it breaks a constraint
#define DRAINING_MS 300000

// What a process of the service was told about an agent.
struct notice {
    int64_t drained_until; // monotonic
    int64_t start, end;    // ms since 1970: the window in its last offer; an `end` of 0: none
};

static struct notice *notice_of(struct service_host *host, const char *agent_id)
{
    struct notice *notice = map_get(&host->notices, agent_id);
    if (notice == NULL)
        map_put(&host->notices, agent_id, notice = mem_zalloc(sizeof(*notice)));
    return notice;
}

void service_moves_clear(struct service_host *host)
{
    MAP_FOREACH (&host->notices, entry)
        mem_free(entry->value);
    map_free(&host->notices);
    host->notices = MAP_INIT;
}

static size_t least_of(const struct app_wish *wish)
{
    return (size_t)ceil(wish->instances * service_fractions[wish->least]);
}

// ---- the operator ----

static size_t count_ready_elsewhere(struct service_host *host, size_t app, const char *agent_id)
{
    size_t count = 0;
    MAP_FOREACH (&host->beliefs, entry) {
        const struct belief *belief = entry->value;
        if (belief->app == app && belief->is_ready && !belief->is_killed)
            count += strcmp(belief->agent_id, agent_id) != 0;
    }
    return count;
}

// The command has the master end the instances of an app that the service calls spare.
static void check_verdicts(struct service_host *host, const char *agent_id, const char *path)
{
    struct sim *sim = host->all->sim;
    JSON_TREE_FOREACH (json_tree_get(service_get(host, path, NULL), "apps"), one) {
        size_t app = 0;
        while (app < SERVICE_APPS && strcmp(service_app_id(app), json_tree_text(one, "id")) != 0)
            app++;
        if (app == SERVICE_APPS || strcmp(json_tree_text(one, "state"), "spare") != 0)
            continue;
        const struct app_wish *wish = &host->wishes.of[app];
        if (!wish->is_there || wish->instances == 0)
            continue;
        size_t left = count_ready_elsewhere(host, app, agent_id);
        mark(sim, MARK_SERVICE_SPARED);
        REQUIRE(sim, left > 0 && left >= least_of(wish),
                "a drain of %s may leave app %s with %zu instances that serve, of %u", agent_id,
                service_app_id(app), left, wish->instances);
    }
}

static void ask(struct service_host *host, const char *agent_id, bool is_end)
{
    struct sim *sim = host->all->sim;
    struct marathon_request request = {.method = is_end ? "DELETE" : "PUT",
                                       .path =
                                           arena_printf(sim->scratch, "/v2/drains/%s", agent_id)};
    struct marathon_answer answer;
    marathon_request(host->core, &request, &answer, sim->now);
    TRACE(sim, "an operator asks service %zu for %s %s: %s", host->index, request.method,
          request.path, answer.body.size > 0 ? answer.body.data : "");
    REQUIRE(sim, answer.status == (is_end ? 204 : 200), "%s %s: %d", request.method, request.path,
            answer.status);
    marathon_answer_free(&answer);
    notice_of(host, agent_id)->drained_until = is_end ? 0 : sim->now.mono + DRAIN_NS;
    if (!is_end)
        check_verdicts(host, agent_id, request.path);
    service_host_touch(host);
}

static void act(struct timer *timer, struct instant now)
{
    (void)now;
    struct services *s = CONTAINER_OF(timer, struct services, drainer);
    struct service_host *host = service_leading(s);
    if (s->sim->calm)
        return; // the last drain runs out by itself
    uint64_t choice = prng_below(&s->moves_prng, 16);
    const char *agent_id = s->sim->agents[s->drained].id;
    if (host != NULL && agent_id != NULL && agent_id[0] != '\0' && choice != 0)
        ask(host, agent_id, choice == 1);
    int64_t pause_s = 1 + (int64_t)prng_below(&s->moves_prng, choice < 2 ? 200 : 10);
    if (choice < 2)
        s->drained = (size_t)prng_below(&s->moves_prng, s->sim->config.agent_count);
    after(s->sim, timer, pause_s * NS_PER_S);
}

// The seed decides, so that the stored seeds of other worlds keep their course.
void service_moves_begin(struct services *s)
{
    s->has_moves = s->sim->seed % 5 == 1;
    prng_seed(&s->moves_prng, s->sim->seed ^ UINT64_C(0x6d6f766573));
    s->drainer.run = act;
    if (s->has_moves)
        after(s->sim, &s->drainer, 30 * NS_PER_S);
}

bool service_release_crashes(const struct sim *sim, const char *command)
{
    unsigned number;
    if (sim->calm || sim->services == NULL || !sim->services->has_moves)
        return false;
    return command != NULL && sscanf(command, "run %u", &number) == 1 && number % 3 == 0;
}

// ---- checks ----

void service_moves_offers(struct service_host *host, const Mesos__V1__Scheduler__Event__Offers *all)
{
    for (size_t at = 0; at < all->n_offers; at++) {
        const Mesos__V1__Unavailability *window = all->offers[at]->unavailability;
        struct notice *notice = notice_of(host, all->offers[at]->agent_id->value);
        // The agent may have other offers, from before its window. Those are rescinded first.
        notice->start = notice->end = 0;
        if (window == NULL)
            continue;
        notice->start = window->start->nanoseconds / NS_PER_MS;
        notice->end = window->duration == NULL
                          ? INT64_MAX / NS_PER_MS
                          : notice->start + window->duration->nanoseconds / NS_PER_MS;
    }
}

bool service_moves_meets_window(struct service_host *host, const char *agent_id, int64_t length_ms)
{
    const struct notice *notice = notice_of(host, agent_id);
    int64_t now_ms = host->all->sim->now.wall / NS_PER_MS;
    return host->all->has_moves && now_ms < notice->end && now_ms + length_ms > notice->start;
}

static size_t count_on(const struct service_host *host, size_t app, const char *agent_id)
{
    size_t count = 0;
    MAP_FOREACH (&host->beliefs, entry) {
        const struct belief *belief = entry->value;
        if (belief->app == app && belief->is_there && !belief->was_away)
            count += strcmp(belief->agent_id, agent_id) == 0;
    }
    return count;
}

void service_moves_launch(struct service_host *host, const struct belief *belief)
{
    struct sim *sim = host->all->sim;
    if (!host->all->has_moves)
        return;
    const struct notice *notice = notice_of(host, belief->agent_id);
    const struct app_bounds *bounds = &host->bounds[belief->app];
    int64_t now_ms = sim->now.wall / NS_PER_MS;
    REQUIRE(sim, sim->now.mono >= notice->drained_until, "task %s starts on a drained agent",
            belief->task_id);
    REQUIRE(sim, now_ms < notice->start - DRAINING_MS || now_ms >= notice->end,
            "task %s starts on a machine in or near its window", belief->task_id);
    if (bounds->changes == 1 && sim->now.mono < bounds->changed_at + CROWDED_NS)
        REQUIRE(sim, count_on(host, belief->app, belief->agent_id) <= SERVICE_PER_HOST_MAX,
                "task %s starts beside old ones, in spite of MAX_PER", belief->task_id);
}

static bool is_on_trial(const struct sim *sim, const struct belief *belief)
{
    int64_t age_ms = (sim->now.wall - belief->running_since.wall) / NS_PER_MS;
    if (sim->now.mono - belief->running_since.mono >= TRIAL_MS * NS_PER_MS)
        return false;
    return age_ms >= 0 && age_ms < TRIAL_MS - 1;
}

// An instance that served was killed. In a plain update, new ones count only after their trial.
void service_moves_kill(struct service_host *host, const struct belief *killed)
{
    struct sim *sim = host->all->sim;
    const struct app_wish *wish = &host->wishes.of[killed->app];
    size_t left = 0;
    if (host->all->has_moves && sim->now.mono < notice_of(host, killed->agent_id)->drained_until)
        mark(sim, MARK_SERVICE_MOVED);
    if (host->bounds[killed->app].changes != 1)
        return;
    if (killed->command == wish->command)
        return;
    MAP_FOREACH (&host->beliefs, entry) {
        const struct belief *belief = entry->value;
        if (belief->app == killed->app && belief->is_ready && !belief->is_killed)
            left += belief->command != wish->command || !is_on_trial(sim, belief);
    }
    REQUIRE(sim, left >= least_of(wish),
            "task %s is killed for new ones that have hardly run: %zu have, and %zu are the least",
            killed->task_id, left, least_of(wish));
}
