// SPDX-License-Identifier: Apache-2.0
//
// The agent's troubles: a survey each second, /troubles, and the report to the master. A report
// does not wait for checkpoints, since it may be about their disk.

#include "agentd/troubles.h"

#include "agent/shortage.h"
#include "agentd/floor/defence.h"
#include "agentd/health/gpus.h"
#include "agentd/health/health.h"
#include "agentd/port_guard.h"
#include "api/checkup.h"
#include "api/locking.h"
#include "api/router.h"
#include "base/codes.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/features/features.h"
#include "container/isolators/gpus.h"
#include "container/parts.h"

#define SURVEY_NS NS_PER_S
#define MASTER_WAIT_NS (10 * NS_PER_S) // a failover is over by then
#define CLOCK_WAIT_NS (20 * NS_PER_S)  // a later ping has come by then, by default

struct agent_troubles {
    struct agent_daemon *daemon;
    struct troubles *set;
    struct checkup *checkup;
    struct timer survey;
    bool is_new;         // it has not got one yet
    uint64_t changes;    // of the set, at the last report
    bool has_clock;      // that master has told its time
    int64_t away_since;  // monotonic; 0: it is registered, or its absence is planned
    int64_t masters_lag; // its wall clock minus our monotonic one
};

static void judge_link(struct agent_troubles *t, const char *host, struct instant now)
{
    const struct agent *agent = t->daemon->agent;
    if (agent->state == AGENT_REGISTERED) {
        t->away_since = 0;
        if (t->has_clock)
            trouble_judge_clock(t->set, TROUBLE_CLOCKS_APART, host,
                                time_add(now.wall - now.mono, -t->masters_lag), CLOCK_WAIT_NS, now);
        return;
    }
    if (agent->state == AGENT_TERMINATING)
        return;
    const char *refusal =
        agent->refusal != NULL ? agent->refusal : agent_link_refusal(t->daemon->link);
    if (agent->refusal != NULL && agent->refusal_cause == CODE_MACHINE_DOWN) {
        t->away_since = 0;
        return;
    }
    // Both kinds share one wait, since they may take turns.
    if (t->away_since == 0)
        t->away_since = now.mono;
    if (now.mono - t->away_since < MASTER_WAIT_NS)
        return;
    const struct trouble trouble = {
        .kind = refusal != NULL ? TROUBLE_AGENT_REFUSED : TROUBLE_AGENT_NOT_REGISTERED,
        .subject = host,
        .key = "self",
        .values = {refusal},
        .since_ns = now.wall - (now.mono - t->away_since),
    };
    troubles_raise(t->set, &trouble, now);
}

static void judge_parts(struct agent_troubles *t, const char *host, struct instant now)
{
    MAP_FOREACH (parts_broken(t->daemon->containerizer), entry) {
        const struct broken_part *part = entry->value;
        const struct trouble trouble = {TROUBLE_AGENT_PART_BROKEN, host, entry->key,
                                        .values = {entry->key, part->why.text}};
        troubles_raise(t->set, &trouble, now);
    }
    MAP_FOREACH (&t->daemon->open_disks, entry) {
        const struct trouble trouble = {TROUBLE_AGENT_DISK_OPEN, host, entry->key,
                                        .values = {entry->key}};
        troubles_raise(t->set, &trouble, now);
    }
    for (enum feature one = 0; one < FEATURE_COUNT; one++) {
        const struct feature_finding *finding = features_find(t->daemon->containerizer, one);
        const struct trouble trouble = {TROUBLE_FEATURE_LOST, host, feature_name(one),
                                        .values = {feature_name(one), finding->what.text}};
        if (finding->is_lost)
            troubles_raise(t->set, &trouble, now);
    }
}

static void judge_health(struct agent_troubles *t, const char *host, struct instant now)
{
    const char *failure = agent_health_failure(t->daemon->health);
    if (failure != NULL)
        troubles_raise(t->set,
                       &(struct trouble){TROUBLE_AGENT_UNHEALTHY, host, .values = {failure}}, now);
}

static void judge_isolation(struct agent_troubles *t, const char *host, struct instant now)
{
    size_t count = gpus_count_unisolated(t->daemon->containerizer);
    char text[24];
    text_format(text, sizeof(text), "%zu", count);
    if (count > 0)
        troubles_raise(t->set, &(struct trouble){TROUBLE_GPUS_SHARED, host, .values = {text}}, now);
}

static bool may_be_root(const void *acls, const char *login)
{
    return acls_allow_any(acls, login, ACTION_LAUNCH_STANDALONE_CONTAINER);
}

static bool is_empty(const struct troubles *set)
{
    for (size_t kind = 0; kind < TROUBLE_KIND_COUNT; kind++)
        if (troubles_count(set, kind) > 0)
            return false;
    return true;
}

// Sends the troubles if they have changed. A healthy agent sends nothing, even after a failover.
static void report(struct agent_troubles *t)
{
    if (t->daemon->agent->state != AGENT_REGISTERED)
        return;
    bool is_due = t->is_new ? !is_empty(t->set) : t->changes != troubles_changes(t->set);
    t->is_new = false;
    t->changes = troubles_changes(t->set);
    if (!is_due)
        return;
    AUTO_BUF struct buf json = BUF_INIT;
    troubles_put_report(t->set, &json);
    Meseta__Link__ToMaster message = MESETA__LINK__TO_MASTER__INIT;
    message.type = MESETA__LINK__TO_MASTER__TYPE__TROUBLES;
    message.has_troubles = true;
    message.troubles = (ProtobufCBinaryData){json.size, (uint8_t *)json.data};
    agent_link_send(t->daemon->link, &message);
}

static void on_survey_due(struct timer *timer, struct instant now)
{
    struct agent_troubles *t = CONTAINER_OF(timer, struct agent_troubles, survey);
    struct agent_daemon *d = t->daemon;
    const char *host = d->agent->info->hostname;
    troubles_begin_survey(t->set);
    // The agent's own word for a full disk is its obstacle, which may come a moment later.
    checkup_raise(t->checkup, t->set, host, true);
    const char *obstacle =
        d->agent->obstacle != NULL ? d->agent->obstacle : agent_shortage_obstacle(d->agent);
    unsigned cause = d->agent->obstacle != NULL ? d->agent->obstacle_cause : CODE_NO_CONTAINERS;
    trouble_judge_obstacle(t->set, host, NULL, cause, obstacle, d->work_dir, now);
    agent_defence_judge(d->defence, t->set, host, now);
    judge_health(t, host, now);
    judge_parts(t, host, now);
    port_guard_judge(d->port_guard, t->set, host, now);
    agent_gpus_judge(d->gpus, t->set, host, now);
    judge_isolation(t, host, now);
    api_locking_judge_logins(d->router, may_be_root, d->router->acls, t->set, host, "mesos-agent");
    judge_link(t, host, now);
    troubles_end_survey(t->set);
    report(t);
    env_timer_set(d->env, timer, SURVEY_NS);
}

void agent_troubles_look_soon(struct agent_daemon *d)
{
    if (d->troubles != NULL)
        env_timer_set(d->env, &d->troubles->survey, 0);
}

void agent_troubles_hear(struct agent_daemon *d, const Meseta__Link__ToAgent *message)
{
    struct agent_troubles *t = d->troubles;
    if (message->registered != NULL) {
        t->has_clock = false;
        if (d->agent->state != AGENT_REGISTERED) // else it answers a repeated request
            t->is_new = true;
        agent_troubles_look_soon(d);
    }
    if (message->has_wall_ns && message->wall_ns > 0) {
        t->has_clock = true;
        t->masters_lag = message->wall_ns - env_now(d->env).mono;
    }
}

static void handle_troubles(void *ctx, struct http_request *r)
{
    checkup_respond(r, ((struct agent_troubles *)ctx)->set);
}

void agent_troubles_new(struct agent_daemon *d)
{
    static const struct api_route routes[] = {
        {"/troubles", ACTION_LOOK, "GET,HEAD", handle_troubles,
         "What is wrong with this agent, and what helps."},
        {0},
    };
    struct agent_troubles *t = mem_zalloc(sizeof(*t));
    t->daemon = d;
    t->set = troubles_new();
    t->checkup = checkup_new(&(struct checkup_options){.env = d->env,
                                                       .program = "mesos-agent",
                                                       .unit = "mesos-slave",
                                                       .work_dir = d->work_dir,
                                                       .watches_door = true});
    t->survey.run = on_survey_due;
    d->troubles = t;
    api_router_add(d->router, routes, t);
    agent_troubles_look_soon(d);
}

void agent_troubles_put_metrics(const struct agent_daemon *d, struct api_metric_sink *sink)
{
    checkup_put_metrics(d->troubles->checkup, d->troubles->set, sink);
}

void agent_troubles_free(struct agent_daemon *d)
{
    struct agent_troubles *t = TAKE_PTR(d->troubles);
    if (t == NULL)
        return;
    env_timer_cancel(d->env, &t->survey);
    checkup_free(t->checkup);
    troubles_free(t->set);
    mem_free(t);
}
