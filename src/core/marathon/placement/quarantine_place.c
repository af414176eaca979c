// SPDX-License-Identifier: Apache-2.0
//
// Chooses among offers when the work has failed on some agents. Apps only prefer the other agents,
// and never wait: they have unlimited attempts, and a service that is down is worse than one more
// failure. Jobs have few attempts, so they wait for a better agent if there is one.

#include "marathon/placement/quarantine_place.h"
#include "marathon/agents/quarantine_parts.h"
#include "marathon/instances/owner.h"
#include "marathon/instances/queue.h"
#include "model/value.h"

#define PAUSE_MAX_NS (600 * NS_PER_S) // between two tries of a quarantined agent
#define ASK_AGAIN_NS (5 * NS_PER_S)   // for the offers that were refused
#define PACE_NS (30 * NS_PER_S)       // between two of a user's jobs on a paced agent

enum { REFUSERS_MIN = 3 }; // agents that did not start a work, before they can outvote the others

// How much an agent is suspected. The lowest value wins.
enum suspicion {
    DOUBT_NONE,
    DOUBT_FAILED, // it has just failed this retry, or has not started this work
    DOUBT_BAD,    // it keeps failing this work, or all work
};

static struct work *work_of(const struct placing *p)
{
    return quarantine_find_work(p->app, p->version->configured_at);
}

static struct score *score_of(const struct placing *p, const char *agent_id)
{
    const struct work *work = work_of(p);
    return work != NULL ? map_get(&work->scores, agent_id) : NULL;
}

// Returns the agent's streak if it is quarantined for all work of that user, or else NULL.
static struct streak *find_full_quarantine(const struct placing *p, const char *agent_id)
{
    const struct quarantine *all = p->marathon->quarantine;
    struct known_agent *agent = all->quarantined_count > 0 ? map_get(&all->agents, agent_id) : NULL;
    if (agent == NULL || agent->streak.quarantined_ms == 0)
        return NULL;
    return quarantine_holds_for(agent, p->app) ? &agent->streak : NULL;
}

static enum suspicion find_doubt(const struct placing *p, const char *agent_id)
{
    const struct score *score = score_of(p, agent_id);
    if (score_is_bad(score) || find_full_quarantine(p, agent_id) != NULL)
        return DOUBT_BAD;
    if (pace_find(p->app, agent_id) != NULL)
        return DOUBT_BAD;
    if (text_is_equal(p->failed_on, agent_id))
        return DOUBT_FAILED;
    if (score != NULL && score->has_failed_start)
        return DOUBT_FAILED;
    if (score != NULL && score->streak.count > 0 && p->is_of_several)
        return DOUBT_FAILED;
    return DOUBT_NONE;
}

bool quarantine_has_doubts(const struct placing *p)
{
    return p->failed_on != NULL || p->marathon->quarantine->quarantined_count > 0 ||
           work_of(p) != NULL || pace_find(p->app, NULL) != NULL;
}

bool quarantine_doubts(const struct placing *p, const struct offer *o)
{
    return find_doubt(p, o->offer->agent_id->value) != DOUBT_NONE;
}

bool quarantine_applies(const struct placing *p, const char *agent_id)
{
    const struct score *score = score_of(p, agent_id);
    if (score != NULL && score->streak.quarantined_ms != 0)
        return true;
    return find_full_quarantine(p, agent_id) != NULL;
}

// ---- is there another agent ----

static void look_at_offers(struct placing *p)
{
    struct quarantine *all = p->marathon->quarantine;
    all->looks++;
    LIST_FOREACH (offers_of_round(p->marathon), struct offer, link, o) {
        struct known_agent *agent = map_get(&all->agents, o->offer->agent_id->value);
        enum why why = placing_look(p, o);
        if (agent == NULL)
            continue;
        agent->look = all->looks;
        agent->may_fit = why == WHY_NOT || why == WHY_CPUS || why == WHY_MEMORY || why == WHY_GPUS;
    }
    // An agent that runs the work meets its constraints.
    LIST_FOREACH (&p->app->instances, struct instance, in_app, i) {
        struct known_agent *agent = i->agent_id != NULL ? map_get(&all->agents, i->agent_id) : NULL;
        if (agent == NULL)
            continue;
        agent->look = all->looks;
        agent->may_fit = i->state <= INSTANCE_RUNNING;
    }
    p->has_looked = true;
}

static bool may_take(const struct placing *p, const struct known_agent *agent)
{
    const struct spec *spec = &p->version->spec;
    if (agent->cpus < scalar_from_double(spec->cpus) || agent->mem < scalar_from_double(spec->mem))
        return false;
    if (agent->gpus < scalar_from_double(spec->gpus))
        return false;
    if (agent->look == p->marathon->quarantine->looks)
        return agent->may_fit;
    return spec->constraint_count == 0; // only an offer would tell its attributes
}

static bool may_take_by_owner(const struct placing *p, const struct known_agent *agent)
{
    if (agent->look == p->marathon->quarantine->looks && !agent->may_fit)
        return false;
    return p->may_use(p, agent->id);
}

// Returns whether so many agents are in no doubt, and could take the work once they have room.
static bool has_others(struct placing *p, size_t needed)
{
    if (!p->has_looked)
        look_at_offers(p);
    // Without another agent, what could not start is given up. So even a slight chance counts then.
    const struct work *work = work_of(p);
    bool has_refusers = work != NULL && work_count_refusers(work) > 0;
    bool asks_owner = p->may_use != NULL && (has_refusers || pace_find(p->app, NULL) != NULL);
    MAP_FOREACH (&p->marathon->quarantine->agents, entry) {
        bool may = asks_owner ? may_take_by_owner(p, entry->value) : may_take(p, entry->value);
        if (may && find_doubt(p, entry->key) == DOUBT_NONE && --needed == 0)
            return true;
    }
    return false;
}

// Returns whether most agents have failed to start the work, so that the fault is probably its own.
static bool is_outvoted(const struct placing *p, const struct work *work)
{
    size_t count = work_count_refusers(work);
    if (count < REFUSERS_MIN || 2 * count <= p->marathon->quarantine->agents.count)
        return false;
    return !work_has_witness(work, p->app);
}

// ---- waiting ----

// Whether to avoid an agent that cannot start the work. It always has room, unlike the good agents.
static bool avoids_refuser(struct placing *p, const struct score *score, size_t needed)
{
    if (!score_is_bad(score) || !score->has_failed_start)
        return false;
    struct work *work = work_of(p);
    work->awaits_others = has_others(p, needed) && !is_outvoted(p, work);
    return work->awaits_others && p->marathon->now.mono < score->streak.try_at;
}

bool quarantine_awaits_others(const struct app *app)
{
    const struct work *work =
        app != NULL ? quarantine_find_work(app, app->current.configured_at) : NULL;
    return work != NULL && work->awaits_others;
}

bool quarantine_shuns(struct app *app, const char *agent_id)
{
    if (!quarantine_awaits_others(app))
        return false;
    const struct placing p = {.marathon = app->marathon, .app = app, .version = &app->current};
    return find_doubt(&p, agent_id) != DOUBT_NONE;
}

static bool is_patient(const struct placing *p)
{
    int64_t age_ms = marathon_now_ms(p->marathon) - p->failed_at;
    return p->failed_on != NULL && age_ms >= 0 && age_ms < QUARANTINE_PATIENCE_MS;
}

// Whether the user's job must wait here. Work that keeps failing waits longer, so others get turns.
static bool is_paced(const struct placing *p, const char *agent_id)
{
    int64_t now = p->marathon->now.mono;
    const struct pace *pace = pace_find(p->app, agent_id);
    const struct score *score = score_of(p, agent_id);
    if (pace == NULL)
        return false;
    return now - pace->last_at < PACE_NS || (score_is_bad(score) && now < score->streak.try_at);
}

static bool should_wait(struct placing *p, const char *agent_id, size_t needed)
{
    int64_t now = p->marathon->now.mono;
    const struct score *score = score_of(p, agent_id);
    const struct streak *full = find_full_quarantine(p, agent_id);
    if (!p->may_wait || find_doubt(p, agent_id) == DOUBT_NONE)
        return false;
    if (avoids_refuser(p, score, needed))
        return true;
    // Only a first attempt tries a quarantined agent, so that no task loses all attempts there.
    if (needed == 1 && score_is_bad(score) &&
        (p->failed_on != NULL || now < score->streak.try_at) &&
        work_has_witness(work_of(p), p->app))
        return true;
    if ((full != NULL && now < full->try_at) || is_paced(p, agent_id))
        return has_others(p, needed);
    return is_patient(p) && has_others(p, needed);
}

bool quarantine_refuses(struct placing *p, const struct offer *o, size_t needed)
{
    struct marathon *m = p->marathon;
    struct work *work = work_of(p);
    if (work != NULL)
        work->has_ended = false;
    if (!should_wait(p, o->offer->agent_id->value, needed))
        return false;
    p->has_refused = true;
    const struct score *score = score_of(p, o->offer->agent_id->value);
    p->has_met_quarantine |= find_doubt(p, o->offer->agent_id->value) == DOUBT_BAD;
    p->has_met_quarantine |= score != NULL && score->has_failed_start;
    // The better agent's offer may have been declined before the failure.
    if (work != NULL && work->has_news)
        queue_want_offers(m);
    if (work != NULL)
        work->has_news = false;
    if (!timer_is_set(&m->quarantine->offer_timer))
        timer_set(&m->timers, &m->quarantine->offer_timer, m->now.mono + ASK_AGAIN_NS);
    return true;
}

// ---- choosing ----

static int64_t last_failure(const struct placing *p, const struct offer *o)
{
    const struct score *score = score_of(p, o->offer->agent_id->value);
    return score != NULL && score->streak.count > 0 ? score->streak.last_at : INT64_MIN;
}

static bool is_better(const struct placing *p, struct offer *a, struct offer *b)
{
    enum suspicion x = find_doubt(p, a->offer->agent_id->value);
    enum suspicion y = find_doubt(p, b->offer->agent_id->value);
    if (x != y)
        return x < y;
    // Packing alone would send each task of a run to the node on which the last task has failed.
    if (p->app->owner->is_planned && a->has_gpus == b->has_gpus &&
        last_failure(p, a) != last_failure(p, b))
        return last_failure(p, a) < last_failure(p, b);
    int order = placing_compare(p, a, b);
    return order != 0 ? order < 0 : last_failure(p, a) < last_failure(p, b);
}

struct offer *quarantine_choose(struct placing *p)
{
    struct offer *best = NULL;
    LIST_FOREACH (offers_of_round(p->marathon), struct offer, link, o)
        if (placing_may_take(p, o) && (best == NULL || is_better(p, o, best)) &&
            placing_look(p, o) == WHY_NOT)
            best = o;
    return best == NULL || quarantine_refuses(p, best, 1) ? NULL : best;
}

// Counts the launch as the one try of a quarantined agent, and doubles the pause before the next.
static void use_try(struct quarantine *all, struct streak *s)
{
    int64_t now = all->marathon->now.mono;
    if (s == NULL || s->try_at == 0 || now < s->try_at)
        return;
    s->pause_ns = 2 * s->pause_ns < PAUSE_MAX_NS ? 2 * s->pause_ns : PAUSE_MAX_NS;
    s->try_at = now + s->pause_ns;
    if (s->quarantined_ms != 0)
        quarantine_keep(all);
}

void quarantine_note_launch(struct placing *p, const struct offer *o)
{
    const char *agent_id = o->offer->agent_id->value;
    struct work *work = work_of(p);
    struct score *score = score_of(p, agent_id);
    use_try(p->marathon->quarantine, find_full_quarantine(p, agent_id));
    use_try(p->marathon->quarantine, score != NULL ? &score->streak : NULL);
    struct pace *pace = pace_find(p->app, agent_id);
    if (pace != NULL)
        pace->last_at = p->marathon->now.mono;
    if (work == NULL || !work->has_attempts)
        return;
    work->has_ended = false;
    work->knows_others = p->may_use != NULL;
    if (quarantine_doubts(p, o))
        work->is_cornered =
            !has_others(p, p->is_of_several ? p->agents_needed : 1) || is_outvoted(p, work);
    else if (!p->is_of_several)
        work->is_cornered = false;
    if (work->is_cornered)
        work->awaits_others = false;
}
