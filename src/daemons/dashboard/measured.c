// SPDX-License-Identifier: Apache-2.0
//
// A request for measured use starts *rounds*. In a round the master asks each agent that has tasks,
// over its link and a few in each tick. The agent measures, and sends one small report. Rounds end
// soon after the last request, and reports expire. So a cluster that nobody looks at pays nothing.
//
// A request never waits for agents. It gets the figures that are there, and the page asks again.

#include "dashboard/measured.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "masterd/views/sight.h"
#include "model/task_state.h"

#define TICK_NS (100 * NS_PER_MS)
#define ROUND_MIN_NS (3 * NS_PER_S) // between the starts of two rounds
#define ASK_GAP_NS (2 * NS_PER_S)   // between two questions to one agent
#define WANTED_NS (15 * NS_PER_S)   // how long rounds go on after a request
#define KEPT_NS (120 * NS_PER_S)    // after the question that a report answers

enum {
    ASKS_PER_TICK = 25,
    ROUND_TICKS_MAX = 400, // a larger cluster gets more questions per tick
    ASK_COST = 8,          // against 1 for an agent without figures: the first round is faster
    EXPIRIES_PER_TICK = 500,
    CONTAINERS_MAX = 10000, // of one agent
};

struct sum {
    int64_t millicpus, mem_kib;
    size_t cpus_count, mem_count; // containers that have each figure
};

struct framework_sum {
    struct sum sum;
    size_t containers;
    char id[];
};

struct container_use {
    uint64_t key; // see key_of
    struct framework_sum *framework;
    struct measured use;
};

struct report {
    struct list link; // usage->by_age
    int64_t asked;    // monotonic
    bool is_answered; // since `asked`
    struct sum sum;
    struct container_use *containers; // sorted by key
    size_t count;
    char agent_id[];
};

struct dashboard_measured {
    struct master_server *server;
    struct map reports;    // agent id -> struct report
    struct list by_age;    // the same, the one asked longest ago first
    struct map frameworks; // id -> struct framework_sum
    struct sum sum;
    struct timer tick; // set while figures are wanted or kept
    int64_t wanted_until, next_round;
    bool is_in_round;
    size_t position; // of the round, in master->agents
};

// ---- reports ----

// FNV-1a of both ids. A hash keeps a container's entry at 32 bytes.
static uint64_t key_of(const char *framework_id, const char *executor_id)
{
    uint64_t hash = UINT64_C(0xcbf29ce484222325);
    const char *const ids[] = {framework_id, "/", executor_id};
    for (size_t i = 0; i < ARRAY_COUNT(ids); i++)
        for (const char *at = ids[i]; *at != '\0'; at++)
            hash = (hash ^ (unsigned char)*at) * UINT64_C(0x100000001b3);
    return hash;
}

static int compare_keys(const void *left, const void *right)
{
    uint64_t x = ((const struct container_use *)left)->key;
    uint64_t y = ((const struct container_use *)right)->key;
    return x < y ? -1 : x > y;
}

// Adds the container to all its sums. With `sign` -1, takes it out.
static void count(struct dashboard_measured *u, struct report *report,
                  const struct container_use *c, int sign)
{
    struct sum *sums[] = {&u->sum, &report->sum, &c->framework->sum};
    for (size_t i = 0; i < ARRAY_COUNT(sums); i++) {
        if (c->use.millicpus >= 0) {
            sums[i]->millicpus += sign * c->use.millicpus;
            sums[i]->cpus_count += (size_t)sign;
        }
        if (c->use.mem_kib >= 0) {
            sums[i]->mem_kib += sign * c->use.mem_kib;
            sums[i]->mem_count += (size_t)sign;
        }
    }
    c->framework->containers += (size_t)sign;
    if (c->framework->containers == 0)
        mem_free(map_remove(&u->frameworks, c->framework->id));
}

static void clear_report(struct dashboard_measured *u, struct report *report)
{
    while (report->count > 0)
        count(u, report, &report->containers[--report->count], -1);
    mem_free(TAKE_PTR(report->containers));
}

static void drop_report(struct dashboard_measured *u, struct report *report)
{
    clear_report(u, report);
    list_remove(&report->link);
    mem_free(map_remove(&u->reports, report->agent_id));
}

static struct framework_sum *get_framework(struct dashboard_measured *u, const char *id)
{
    struct framework_sum *f = map_get(&u->frameworks, id);
    if (f == NULL) {
        f = mem_zalloc(sizeof(*f) + strlen(id) + 1);
        memcpy(f->id, id, strlen(id) + 1);
        map_add_borrowed(&u->frameworks, f->id, f);
    }
    return f;
}

void dashboard_measured_take(struct dashboard_measured *u, const struct agent *a,
                             const Meseta__Link__ToMaster__Usage *usage)
{
    struct report *report = map_get(&u->reports, a->id);
    if (report == NULL)
        return; // it was not asked
    if (usage == NULL) {
        drop_report(u, report);
        return;
    }
    clear_report(u, report);
    size_t given = usage->n_containers < CONTAINERS_MAX ? usage->n_containers : CONTAINERS_MAX;
    report->is_answered = true;
    report->containers = mem_calloc(given + 1, sizeof(*report->containers));
    for (size_t i = 0; i < given; i++) {
        const Meseta__Link__ToMaster__Usage__Container *from = usage->containers[i];
        if (!map_has(&a->uses, from->framework_id))
            continue;
        struct container_use *c = &report->containers[report->count++];
        c->key = key_of(from->framework_id, from->executor_id);
        c->framework = get_framework(u, from->framework_id);
        c->use.millicpus = from->has_millicpus ? (int64_t)from->millicpus : -1;
        c->use.mem_kib =
            from->has_mem_kib && from->mem_kib >> 40 == 0 ? (int64_t)from->mem_kib : -1;
        count(u, report, c, 1);
    }
    qsort(report->containers, report->count, sizeof(*report->containers), compare_keys);
}

// ---- asking ----

// Returns the cost for the tick's budget.
static size_t ask(struct dashboard_measured *u, const struct agent *a, int64_t now)
{
    struct report *report = map_get(&u->reports, a->id);
    size_t cost = report != NULL ? ASK_COST : 1;
    if (a->channel == NULL || a->uses.count == 0) {
        dashboard_measured_take(u, a, NULL);
        return 1;
    }
    if (report == NULL) {
        report = mem_zalloc(sizeof(*report) + strlen(a->id) + 1);
        memcpy(report->agent_id, a->id, strlen(a->id) + 1);
        map_add_borrowed(&u->reports, report->agent_id, report);
        list_init(&report->link);
    } else if (now - report->asked < ASK_GAP_NS) {
        return 1;
    } else if (!report->is_answered) {
        clear_report(u, report); // the figures of a silent agent must not look current
    }
    report->asked = now;
    report->is_answered = false;
    list_remove(&report->link);
    list_append(&u->by_age, &report->link);
    Meseta__Link__ToAgent__Ping ping = MESETA__LINK__TO_AGENT__PING__INIT;
    Meseta__Link__ToAgent message = MESETA__LINK__TO_AGENT__INIT;
    ping.has_wants_usage = ping.wants_usage = true;
    message.type = MESETA__LINK__TO_AGENT__TYPE__PING;
    message.ping = &ping;
    master_link_send(u->server, a->channel, &message);
    return cost;
}

// If agents come and go meanwhile, a round may miss some. The next one finds them.
static void continue_round(struct dashboard_measured *u, int64_t now)
{
    const struct map *agents = &u->server->core->agents;
    if (!u->is_in_round && now < u->next_round)
        return;
    if (!u->is_in_round) {
        u->next_round = now + ROUND_MIN_NS;
        u->position = 0;
        u->is_in_round = true;
    }
    size_t asks = agents->count / ROUND_TICKS_MAX;
    size_t budget = ASK_COST * (asks > ASKS_PER_TICK ? asks : ASKS_PER_TICK);
    for (size_t spent = 0; u->is_in_round && spent < budget;) {
        const struct map_entry *entry = map_next(agents, &u->position);
        u->is_in_round = entry != NULL;
        spent += entry != NULL ? ask(u, entry->value, now) : 0;
    }
}

static struct report *oldest(const struct dashboard_measured *u)
{
    return list_is_empty(&u->by_age) ? NULL : LIST_ENTRY(u->by_age.next, struct report, link);
}

static void on_tick(struct timer *timer, struct instant now)
{
    struct dashboard_measured *u = CONTAINER_OF(timer, struct dashboard_measured, tick);
    bool is_wanted = now.mono < u->wanted_until;
    struct report *report = oldest(u);
    for (int i = 0; i < EXPIRIES_PER_TICK && report != NULL && now.mono - report->asked >= KEPT_NS;
         i++, report = oldest(u))
        drop_report(u, report);
    // A master that is behind holds offers back, and has no time for this either.
    if (is_wanted && !u->server->core->holds_offers)
        continue_round(u, now.mono);
    int64_t left = !is_wanted && report != NULL ? report->asked + KEPT_NS - now.mono : 0;
    if (is_wanted || report != NULL)
        env_timer_set(u->server->env, timer, left > TICK_NS ? left : TICK_NS);
}

bool dashboard_measured_want(struct dashboard_measured *u, struct http_request *r,
                             const char *agent_id)
{
    struct master_server *server = u->server;
    // The same rule guards these figures at /agent/ID/containers.
    if (!text_is_equal(http_query(r, "measure"), "true") ||
        !acls_allow(api_router_acls(server->router), api_principal(r)->name,
                    ACTION_GET_ENDPOINT_WITH_PATH, "/containers", NULL))
        return false;
    int64_t now = env_now(server->env).mono;
    const struct agent *a = agent_id != NULL ? map_get(&server->core->agents, agent_id) : NULL;
    bool was_wanted = now < u->wanted_until;
    if (a != NULL)
        ask(u, a, now);
    if (agent_id == NULL)
        u->wanted_until = now + WANTED_NS;
    if (!was_wanted)
        env_timer_set(server->env, &u->tick, 0);
    return true;
}

// ---- figures ----

static struct measured measured_of(const struct sum *sum)
{
    return (struct measured){sum->cpus_count > 0 ? sum->millicpus : -1,
                             sum->mem_count > 0 ? sum->mem_kib : -1};
}

struct measured dashboard_measured_of_task(const struct dashboard_measured *u,
                                           const struct principal *who, const struct task *t)
{
    bool runs = t->place == TASK_ON_AGENT && !task_state_is_terminal(t->state);
    const struct report *report = runs ? map_get(&u->reports, t->agent_id) : NULL;
    if (report == NULL || report->count == 0)
        return NOT_MEASURED;
    AUTO_FREE char *user = who->acls != NULL ? master_task_user(t) : NULL;
    struct container_use wanted = {
        .key = key_of(t->framework->id, t->executor_id != NULL ? t->executor_id : t->id)};
    const struct container_use *c =
        bsearch(&wanted, report->containers, report->count, sizeof(wanted), compare_keys);
    return c != NULL && principal_sees(who, ACTION_VIEW_CONTAINER, user) ? c->use : NOT_MEASURED;
}

struct measured dashboard_measured_of_framework(const struct dashboard_measured *u,
                                                const struct principal *who,
                                                const struct framework *f)
{
    const struct framework_sum *found = f->tasks.count > 0 ? map_get(&u->frameworks, f->id) : NULL;
    return found != NULL && principal_sees(who, ACTION_VIEW_CONTAINER, f->info->user)
               ? measured_of(&found->sum)
               : NOT_MEASURED;
}

struct measured dashboard_measured_of_agent(const struct dashboard_measured *u, const char *id)
{
    const struct report *report = map_get(&u->reports, id);
    return report != NULL ? measured_of(&report->sum) : NOT_MEASURED;
}

struct measured dashboard_measured_of_cluster(const struct dashboard_measured *u)
{
    return measured_of(&u->sum);
}

void measured_add(struct measured *sum, struct measured more)
{
    if (more.millicpus >= 0)
        sum->millicpus = more.millicpus + (sum->millicpus > 0 ? sum->millicpus : 0);
    if (more.mem_kib >= 0)
        sum->mem_kib = more.mem_kib + (sum->mem_kib > 0 ? sum->mem_kib : 0);
}

void measured_put(struct json_writer *w, struct measured m)
{
    if (m.millicpus < 0 && m.mem_kib < 0)
        return;
    json_key(w, "measured");
    json_object_open(w);
    if (m.millicpus >= 0)
        json_key_double(w, "cpus", (double)m.millicpus / 1000);
    if (m.mem_kib >= 0)
        json_key_double(w, "mem", (double)m.mem_kib / 1024);
    json_object_close(w);
}

// ---- life ----

struct dashboard_measured *dashboard_measured_new(struct master_server *server)
{
    struct dashboard_measured *u = mem_zalloc(sizeof(*u));
    u->server = server;
    u->tick.run = on_tick;
    list_init(&u->by_age);
    return u;
}

void dashboard_measured_free(struct dashboard_measured *u)
{
    LIST_FOREACH (&u->by_age, struct report, link, report)
        drop_report(u, report);
    env_timer_cancel(u->server->env, &u->tick);
    map_free(&u->reports);
    map_free(&u->frameworks);
    mem_free(u);
}
