// SPDX-License-Identifier: Apache-2.0
//
// Counts the failures on each agent, and decides on quarantines. An agent is quarantined for one
// work that it keeps failing, or for all work when it fails many different programs. One user's
// programs may all be broken, so their failures keep only that user's work away.

#include "base/log.h"
#include "base/utf8.h"
#include "marathon/agents/nodes.h"
#include "marathon/agents/quarantine_parts.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/outcome.h"
#include "marathon/instances/queue.h"
#include "model/node_name.h"
#include "model/task_state.h"
#include "model/value.h"

#define LONG_LIFE_NS (60 * NS_PER_S)     // a failure after so long is not the agent's fault
#define PROOF_NS (5 * NS_PER_S)          // a witness outlives twice the failed tasks' life by this
#define FIRST_PAUSE_NS (60 * NS_PER_S)   // before a quarantined agent is tried again
#define WITNESS_NS (600 * NS_PER_S)      // a finished task is a witness for so long
#define MEMORY_NS (1800 * NS_PER_S)      // failures are forgotten after so long without another
#define UNSEEN_NS (24 * 3600 * NS_PER_S) // an agent without offers or tasks is forgotten
#define REVIEW_NS NS_PER_S               // between two reviews, soon after a failure
#define SLOW_REVIEW_NS (15 * NS_PER_S)   // later
#define REVIEW_COST_NS (NS_PER_MS / 20)  // is added for each instance

enum {
    STREAK_MIN = 3,        // failures of one work in a row, for a quarantine
    MIXED_STREAK_MIN = 10, // the same, if that work has also succeeded on the agent
    PROGRAMS_MIN = 5,      // different programs in a row, for a quarantine from all work
    USERS_MIN = 3,         // users with failures, before that quarantine holds for everybody
    STARTS_MIN = 3,        // failed starts, before work without another agent is given up
    STARTS_MAX = 20,       // the same while other agents are untried
    WAITS_MAX = 150,       // the same while other agents are full; with the pauses, a day
    WORKS_MAX = 10000,
    MESSAGE_SIZE_MAX = 500,
};

// ---- streaks ----

static void streak_add(struct streak *s, int64_t now, int64_t life_ns, const char *task_id,
                       const char *message)
{
    if (s->count++ == 0)
        s->first_at = now;
    s->last_at = now;
    s->longest_ns = life_ns > s->longest_ns ? life_ns : s->longest_ns;
    mem_free(s->task_id);
    mem_free(s->message);
    s->task_id = mem_strdup(task_id);
    s->message = mem_strndup(message, utf8_whole_size(message, strnlen(message, MESSAGE_SIZE_MAX)));
}

static void streak_set_user(struct streak *s, const char *user)
{
    mem_free(s->user);
    s->user = mem_strdup(user);
}

static void streak_pause(struct streak *s, int64_t now)
{
    if (s->try_at != 0)
        return;
    s->pause_ns = FIRST_PAUSE_NS;
    s->try_at = now + s->pause_ns;
}

static void streak_clear(struct streak *s)
{
    mem_free(s->task_id);
    mem_free(s->message);
    mem_free(s->user);
    *s = (struct streak){0};
}

static const char *host_of(const struct quarantine *all, const char *agent_id)
{
    const struct known_agent *agent = map_get(&all->agents, agent_id);
    return agent != NULL ? agent->host : agent_id;
}

void quarantine_keep(struct quarantine *all)
{
    marathon_keep(all->marathon, &stored_rests, "");
}

// `what` is an app's id, or "all work".
static void begin_quarantine(struct quarantine *all, struct streak *s, const char *agent_id,
                             const char *what)
{
    s->quarantined_ms = marathon_now_ms(all->marathon);
    quarantine_keep(all);
    log_warning("The agent %s (%s) is quarantined for %s: %u tasks in a row have failed there. The "
                "last was %s: %s",
                host_of(all, agent_id), agent_id, what, s->count, s->task_id, s->message);
}

static void end_quarantine(struct quarantine *all, struct streak *s, const char *agent_id,
                           const char *what, const char *why)
{
    if (s->quarantined_ms == 0)
        return;
    s->quarantined_ms = 0;
    quarantine_keep(all);
    log_info("The agent %s (%s) is no longer quarantined for %s: %s", host_of(all, agent_id),
             agent_id, what, why);
    queue_want_offers(all->marathon);
}

// ---- agents ----

static void clear_agent(struct quarantine *all, struct known_agent *agent, const char *why)
{
    all->quarantined_count -= agent->streak.quarantined_ms != 0;
    end_quarantine(all, &agent->streak, agent->id, "all work", why);
    streak_clear(&agent->streak);
    map_clear(&agent->programs);
    map_clear(&agent->users);
    pace_forget_agent(all, agent);
}

static void free_agent(struct quarantine *all, struct known_agent *agent)
{
    all->quarantined_count -= agent->streak.quarantined_ms != 0;
    map_remove(&all->agents, agent->id);
    pace_forget_agent(all, agent);
    streak_clear(&agent->streak);
    map_free(&agent->programs);
    map_free(&agent->users);
    mem_free(agent->id);
    mem_free(agent->host);
    mem_free(agent);
}

struct known_agent *quarantine_see_agent(struct quarantine *all, const char *id, const char *host)
{
    struct known_agent *agent = map_get(&all->agents, id);
    if (agent == NULL) {
        agent = mem_zalloc(sizeof(*agent));
        agent->id = mem_strdup(id);
        agent->host = mem_strdup(host != NULL ? host : id);
        map_put(&all->agents, id, agent);
    }
    agent->seen_at = all->marathon->now.mono;
    return agent;
}

const char *quarantine_user_of(const struct app *app)
{
    const char *user = doc_filled(app->current.definition->user);
    if (user == NULL)
        user = app->marathon->options.user;
    return user != NULL ? user : "";
}

bool quarantine_holds_for_all(const struct known_agent *agent)
{
    return agent->users.count >= USERS_MIN;
}

bool quarantine_holds_for(const struct known_agent *agent, const struct app *app)
{
    return quarantine_holds_for_all(agent) || map_has(&agent->users, quarantine_user_of(app));
}

static void raise_to(int64_t *most, int64_t value)
{
    *most = value > *most ? value : *most;
}

void quarantine_note_offer(struct marathon *m, const Mesos__V1__Offer *offer,
                           const struct resources *plain)
{
    struct known_agent *agent =
        quarantine_see_agent(m->quarantine, offer->agent_id->value, node_name_of_offer(offer));
    raise_to(&agent->cpus, resources_scalar_of(plain, "cpus", false));
    raise_to(&agent->mem, resources_scalar_of(plain, "mem", false));
    raise_to(&agent->gpus, resources_scalar_of(plain, "gpus", false));
}

// Learns an agent from its task. A full agent makes no offer, so a new leader has no other source.
static struct known_agent *see_task(struct quarantine *all, const struct instance *i)
{
    struct known_agent *agent = quarantine_see_agent(all, i->agent_id, instance_node_name(i));
    const struct spec *spec = &i->app->current.spec;
    if (instance_is_outdated(i))
        return agent;
    raise_to(&agent->cpus, scalar_from_double(spec->cpus));
    raise_to(&agent->mem, scalar_from_double(spec->mem));
    raise_to(&agent->gpus, scalar_from_double(spec->gpus));
    return agent;
}

// ---- works ----

static void free_score(struct score *score)
{
    if (score != NULL)
        streak_clear(&score->streak);
    mem_free(score);
}

static void free_work(struct quarantine *all, struct work *work)
{
    MAP_FOREACH (&work->scores, entry)
        free_score(entry->value);
    map_free(&work->scores);
    map_remove(&all->works, work->id);
    mem_free(work->id);
    mem_free(work);
}

static void end_quarantines(struct quarantine *all, struct work *work, const char *why)
{
    MAP_FOREACH (&work->scores, entry)
        end_quarantine(all, &((struct score *)entry->value)->streak, entry->key, work->id, why);
}

static void drop_work(struct quarantine *all, struct work *work, const char *why)
{
    end_quarantines(all, work, why);
    free_work(all, work);
}

struct work *quarantine_find_work(const struct app *app, int64_t configured_at)
{
    const struct map *works = &app->marathon->quarantine->works;
    struct work *work = works->count > 0 ? map_get(works, app->id) : NULL;
    return work != NULL && work->configured_at == configured_at ? work : NULL;
}

struct work *quarantine_add_work(struct quarantine *all, const char *id, int64_t configured_at,
                                 bool has_attempts)
{
    struct work *work = mem_zalloc(sizeof(*work));
    work->id = mem_strdup(id);
    work->configured_at = configured_at;
    work->has_attempts = has_attempts;
    map_put(&all->works, id, work);
    return work;
}

// Returns NULL for a configuration that is older than the one on record.
static struct work *open_work(struct quarantine *all, const struct app *app, int64_t configured_at)
{
    struct work *work = map_get(&all->works, app->id);
    if (work != NULL && work->configured_at != configured_at) {
        if (configured_at != app->current.configured_at)
            return NULL;
        drop_work(all, TAKE_PTR(work), "its definition has changed");
    }
    if (work == NULL && all->works.count == WORKS_MAX)
        drop_work(all, map_next(&all->works, &(size_t){0})->value, "it has not failed lately");
    if (work == NULL)
        return quarantine_add_work(all, app->id, configured_at, app->owner->name_program != NULL);
    map_remove(&all->works, work->id);
    map_put(&all->works, work->id, work);
    return work;
}

struct score *work_open_score(struct work *work, const char *agent_id)
{
    struct score *score = map_get(&work->scores, agent_id);
    if (score == NULL) {
        score = mem_zalloc(sizeof(*score));
        map_put(&work->scores, agent_id, score);
    }
    return score;
}

bool score_is_bad(const struct score *score)
{
    return score != NULL &&
           score->streak.count >= (score->successes > 0 ? MIXED_STREAK_MIN : STREAK_MIN);
}

size_t work_count_refusers(const struct work *work)
{
    size_t count = 0;
    MAP_FOREACH (&work->scores, entry)
        count += ((const struct score *)entry->value)->has_failed_start;
    return count;
}

// Returns whether the work's tasks on that agent can be witnesses.
static bool is_trusted(const struct score *score)
{
    if (score == NULL)
        return true;
    return score->streak.count < STREAK_MIN && score->successes >= score->failures;
}

const char *work_find_finisher(const struct work *work, int64_t now)
{
    MAP_FOREACH (&work->scores, entry) {
        const struct score *score = entry->value;
        if (score->finished_at != 0 && now - score->finished_at < WITNESS_NS && is_trusted(score))
            return entry->key;
    }
    return NULL;
}

static bool may_witness(const struct work *work, const struct instance *i)
{
    if (i->state == INSTANCE_SCHEDULED || i->state > INSTANCE_RUNNING || i->is_killing)
        return false;
    if (i->state < INSTANCE_RUNNING && !list_is_empty(&i->ranks))
        return false; // it may only wait for the rank that fails
    return i->configured_at == work->configured_at &&
           is_trusted(map_get(&work->scores, i->agent_id));
}

bool work_has_witness(const struct work *work, const struct app *app)
{
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i)
        if (may_witness(work, i))
            return true;
    return work_find_finisher(work, app->marathon->now.mono) != NULL;
}

// ---- successes ----

static int64_t launch_time(const struct instance *i)
{
    const struct marathon *m = i->marathon;
    int64_t age_ms = marathon_now_ms(m) - i->staged_at;
    return m->now.mono - time_from_ns(age_ms > 0 ? (double)age_ms * NS_PER_MS : 0);
}

static int64_t life_of(const struct instance *i)
{
    int64_t age_ms = i->started_at != 0 ? marathon_now_ms(i->marathon) - i->started_at : 0;
    return time_from_ns(age_ms > 0 ? (double)age_ms * NS_PER_MS : 0);
}

static void add_success(struct quarantine *all, struct work *work, const char *agent_id)
{
    struct score *score = work_open_score(work, agent_id);
    end_quarantine(all, &score->streak, agent_id, work->id, "a task has gone well there");
    streak_clear(&score->streak);
    score->has_failed_start = false;
    score->successes++;
    work->was_given_up = false;
}

static void note_finish(struct quarantine *all, const struct instance *i)
{
    struct work *work = quarantine_find_work(i->app, i->configured_at);
    struct known_agent *agent = map_get(&all->agents, i->agent_id);
    if (agent != NULL && agent->streak.count > 0)
        clear_agent(all, agent, "a task has gone well there");
    raise_to(&all->proven_at, launch_time(i));
    if (work == NULL)
        return;
    add_success(all, work, i->agent_id);
    work_open_score(work, i->agent_id)->finished_at = all->marathon->now.mono;
}

// ---- reviews ----

static bool is_launched(const struct instance *i)
{
    return i->state != INSTANCE_SCHEDULED && i->state <= INSTANCE_RUNNING;
}

static bool outlives(const struct instance *i, int64_t failed_life_ns)
{
    return life_of(i) >= 2 * failed_life_ns + PROOF_NS;
}

static bool disproves(const struct instance *i, const struct streak *s)
{
    return s->count > 0 && launch_time(i) >= s->last_at && outlives(i, s->longest_ns);
}

// Counts a task that has run long enough as a success. No event reports that, so reviews poll.
static void review_task(struct quarantine *all, const struct instance *i)
{
    struct known_agent *agent = see_task(all, i);
    if (!instance_is_ready(i))
        return;
    if (disproves(i, &agent->streak))
        clear_agent(all, agent, "a task has gone well there");
    if (agent->streak.count == 0 && outlives(i, PROOF_NS))
        raise_to(&all->proven_at, launch_time(i));
    struct work *work = quarantine_find_work(i->app, i->configured_at);
    if (work == NULL)
        return;
    const struct score *score = map_get(&work->scores, i->agent_id);
    if (score != NULL && disproves(i, &score->streak))
        add_success(all, work, i->agent_id);
    if (may_witness(work, i) && outlives(i, work->longest_ns))
        raise_to(&work->proven_at, launch_time(i));
}

static bool is_proven(const struct work *work, const struct streak *s)
{
    if (work->proven_at == INT64_MIN)
        return false;
    // An app's old instance may run on although none could start now, as after a password's change.
    return work->has_attempts || work->proven_at >= s->first_at - LONG_LIFE_NS;
}

static void review_work(struct quarantine *all, struct work *work)
{
    int64_t now = all->marathon->now.mono;
    if (now - work->failed_at >= MEMORY_NS) {
        drop_work(all, work, "it has not failed lately");
        return;
    }
    if (work->has_ended)
        return;
    bool has_finished = work_find_finisher(work, now) != NULL;
    MAP_FOREACH (&work->scores, entry) {
        struct score *score = entry->value;
        struct streak *s = &score->streak;
        bool is_avoided = score->has_failed_start && work->awaits_others;
        if (!score_is_bad(score) || !(has_finished || is_avoided || is_proven(work, s)))
            end_quarantine(all, s, entry->key, work->id,
                           "that work does not go well elsewhere now");
        else if (s->quarantined_ms == 0)
            begin_quarantine(all, s, entry->key, work->id);
    }
}

static void review_agent(struct quarantine *all, struct known_agent *agent)
{
    int64_t now = all->marathon->now.mono;
    struct streak *s = &agent->streak;
    if (s->count > 0 && now - s->last_at >= MEMORY_NS)
        clear_agent(all, agent, "nothing has failed there lately");
    if (s->quarantined_ms != 0 && agent->programs.count < PROGRAMS_MIN)
        clear_agent(all, agent, "the same programs fail elsewhere");
    if (s->quarantined_ms == 0 && agent->programs.count >= PROGRAMS_MIN &&
        all->proven_at >= s->first_at) {
        all->quarantined_count++;
        streak_pause(s, now);
        begin_quarantine(all, s, agent->id, "all work");
    }
    if (now - agent->seen_at >= UNSEEN_NS)
        free_agent(all, agent);
}

static void on_review(struct timer *timer, struct instant now)
{
    struct quarantine *all = CONTAINER_OF(timer, struct quarantine, review_timer);
    struct marathon *m = all->marathon;
    m->now = now;
    MAP_FOREACH (&all->works, entry)
        ((struct work *)entry->value)->proven_at = INT64_MIN;
    MAP_FOREACH (&m->fleet->instances, entry)
        if (is_launched(entry->value))
            review_task(all, entry->value);
    MAP_FOREACH (&all->works, entry)
        review_work(all, entry->value);
    MAP_FOREACH (&all->agents, entry)
        review_agent(all, entry->value);
    int64_t quiet_ns = now.mono - all->failed_at;
    int64_t pause_ns = quiet_ns < LONG_LIFE_NS ? REVIEW_NS : SLOW_REVIEW_NS;
    if (quiet_ns < MEMORY_NS)
        timer_set(&m->timers, timer,
                  now.mono + pause_ns + (int64_t)m->fleet->instances.count * REVIEW_COST_NS);
}

static void review_soon(struct quarantine *all)
{
    struct marathon *m = all->marathon;
    bool was_quiet = m->now.mono - all->failed_at >= LONG_LIFE_NS;
    if (was_quiet || !timer_is_set(&all->review_timer))
        timer_set(&m->timers, &all->review_timer, m->now.mono);
    all->failed_at = m->now.mono;
}

void quarantine_resume(struct quarantine *all)
{
    struct marathon *m = all->marathon;
    MAP_FOREACH (&m->fleet->instances, entry)
        if (is_launched(entry->value))
            see_task(all, entry->value);
    all->failed_at = m->now.mono;
    // By then the master has told which witnesses run.
    timer_set(&m->timers, &all->review_timer, m->now.mono + SLOW_REVIEW_NS);
}

// ---- failures ----

struct failure {
    struct app *app;
    int64_t configured_at, life_ns;
    const char *task_id, *message;
    bool is_start;
};

// Only a program that is free to run elsewhere, and has failed nowhere else, counts against all of
// an agent's work.
static void count_program(struct quarantine *all, struct known_agent *agent,
                          const struct work *work, const struct app *app)
{
    const struct spec *spec = &app->current.spec;
    AUTO_FREE char *name =
        app->owner->name_program != NULL ? app->owner->name_program(app) : mem_strdup(app->id);
    bool is_only_here = true;
    MAP_FOREACH (&work->scores, entry) {
        struct known_agent *other = map_get(&all->agents, entry->key);
        if (other == agent || ((const struct score *)entry->value)->failures == 0)
            continue;
        is_only_here = false;
        if (other != NULL)
            map_remove(&other->programs, name);
    }
    if (!is_only_here || spec->constraint_count + spec->volume_count + spec->mount_count > 0)
        return;
    if (agent->programs.count < (size_t)2 * PROGRAMS_MIN)
        map_put(&agent->programs, name, agent);
}

static void add_failure(struct quarantine *all, struct known_agent *agent, const struct failure *f)
{
    int64_t now = all->marathon->now.mono;
    struct work *work = open_work(all, f->app, f->configured_at);
    if (work == NULL)
        return;
    struct score *score = work_open_score(work, agent->id);
    work->failed_at = now;
    work->has_news = true;
    raise_to(&work->longest_ns, f->life_ns);
    if (score->failures++ == 0)
        count_program(all, agent, work, f->app);
    score->has_failed_start = score->has_failed_start || f->is_start;
    streak_add(&score->streak, now, f->life_ns, f->task_id, f->message);
    streak_add(&agent->streak, now, f->life_ns, f->task_id, f->message);
    streak_set_user(&score->streak, quarantine_user_of(f->app));
    streak_set_user(&agent->streak, quarantine_user_of(f->app));
    if (score_is_bad(score))
        streak_pause(&score->streak, now);
    if (work->has_attempts && !f->is_start) // what never started has lost nothing
        pace_note_failure(all, agent, f->app);
    if (!quarantine_holds_for_all(agent))
        map_put(&agent->users, quarantine_user_of(f->app), agent);
    if (score->streak.quarantined_ms != 0 || agent->streak.quarantined_ms != 0)
        quarantine_keep(all);
}

bool quarantine_suspects(const struct instance *i, const Mesos__V1__TaskStatus *status)
{
    const struct marathon *m = i->marathon;
    struct outcome outcome = outcome_of(i, status);
    if (outcome.is_unstartable)
        return true;
    if (i->is_condemned || (status->has_healthy && !status->healthy))
        return true;
    if (outcome.kind == OUTCOME_NEVER_RAN && i->is_killing && !i->is_stopping)
        return i->killed_at - i->staged_at >= m->options.launch_timeout_ns / NS_PER_MS;
    if (status->state != TASK(FAILED) || outcome.kind != OUTCOME_FAILED || outcome.is_lost)
        return false;
    return life_of(i) < LONG_LIFE_NS;
}

void quarantine_note_end(const struct instance *i, const Mesos__V1__TaskStatus *status)
{
    struct quarantine *all = i->marathon->quarantine;
    struct outcome outcome = outcome_of(i, status);
    // An app is not meant to finish.
    if (outcome.kind == OUTCOME_FINISHED && i->app->owner->name_program != NULL)
        note_finish(all, i);
    if (outcome.kind == OUTCOME_FINISHED)
        return;
    if (status->state == TASK(FAILED))
        review_soon(all); // its retry needs to know the other agents
    if (!quarantine_suspects(i, status))
        return;
    const struct failure f = {
        .app = i->app,
        .configured_at = i->configured_at,
        .life_ns = life_of(i),
        .task_id = status->task_id->value,
        .message = outcome.message[0] != '\0' ? outcome.message : task_state_name(status->state),
        .is_start = outcome.is_unstartable,
    };
    review_soon(all);
    add_failure(all, see_task(all, i), &f);
}

void quarantine_note_refusal(struct app *app, const char *agent_id, const char *id,
                             const char *message)
{
    struct quarantine *all = app->marathon->quarantine;
    const struct failure f = {
        .app = app,
        .configured_at = app->current.configured_at,
        .task_id = id,
        .message = message,
        .is_start = true,
    };
    review_soon(all);
    add_failure(all, quarantine_see_agent(all, agent_id, NULL), &f);
}

static bool has_succeeded(const struct work *work)
{
    MAP_FOREACH (&work->scores, entry)
        if (((const struct score *)entry->value)->successes > 0)
            return true;
    return false;
}

bool quarantine_is_hopeless(const struct instance *i, unsigned count)
{
    struct work *work = quarantine_find_work(i->app, i->configured_at);
    if (work == NULL)
        return count >= STARTS_MIN;
    // Give up at once, or each task of a large job array would repeat the same failed starts.
    if (work->was_given_up && work->is_cornered)
        return true;
    if (count < STARTS_MIN)
        return false;
    bool is_hopeless = work->is_cornered || work_count_refusers(work) >= STARTS_MAX ||
                       count >= (work->knows_others ? WAITS_MAX : STARTS_MAX);
    work->was_given_up = is_hopeless && i->start_marks != 0 && !has_succeeded(work);
    return is_hopeless;
}

bool quarantine_is_alone(const struct instance *i)
{
    const struct work *work = quarantine_find_work(i->app, i->app->current.configured_at);
    if (work == NULL)
        return true;
    const struct score *score = map_get(&work->scores, i->agent_id);
    size_t own = score != NULL && score->has_failed_start;
    return !work->is_cornered && work_count_refusers(work) == own;
}

const char *quarantine_find_failed_node(const struct marathon *m, const char *app_id)
{
    const struct work *work = map_get(&m->quarantine->works, app_id);
    if (work != NULL)
        MAP_FOREACH (&work->scores, entry) {
            const struct node *node = nodes_find(m, entry->key);
            if (((const struct score *)entry->value)->has_failed_start && node != NULL)
                return node->name;
        }
    return NULL;
}

void quarantine_start_elsewhere(struct instance *i)
{
    mem_free(i->failed_on);
    i->failed_on = mem_strdup(i->agent_id);
    i->failed_at = marathon_now_ms(i->marathon);
    instance_start_again(i);
}

// ---- forgetting ----

static void drop_scores(struct quarantine *all, const char *agent_id, const char *why)
{
    MAP_FOREACH (&all->works, entry) {
        struct work *work = entry->value;
        struct score *score = map_remove(&work->scores, agent_id);
        if (score != NULL)
            end_quarantine(all, &score->streak, agent_id, work->id, why);
        free_score(score);
    }
}

bool quarantine_lift(struct marathon *m, const char *agent_id)
{
    static const char why[] = "a user has ended the quarantine";
    struct quarantine *all = m->quarantine;
    struct known_agent *agent = map_get(&all->agents, agent_id);
    bool was_quarantined = agent != NULL && agent->streak.quarantined_ms != 0;
    MAP_FOREACH (&all->works, entry) {
        const struct score *score = map_get(&((struct work *)entry->value)->scores, agent_id);
        was_quarantined = was_quarantined || (score != NULL && score->streak.quarantined_ms != 0);
    }
    if (!was_quarantined)
        return false;
    if (agent != NULL)
        clear_agent(all, agent, why);
    drop_scores(all, agent_id, why);
    return true;
}

void quarantine_forget_agent(struct marathon *m, const char *agent_id)
{
    static const char why[] = "the master has lost it";
    struct known_agent *agent = map_get(&m->quarantine->agents, agent_id);
    if (agent == NULL)
        return;
    clear_agent(m->quarantine, agent, why);
    drop_scores(m->quarantine, agent_id, why);
    free_agent(m->quarantine, agent);
}

// Ends the work's quarantines. The scores stay, because a job is often requeued after its end.
void quarantine_forget_work(struct marathon *m, const char *app_id)
{
    struct work *work = map_get(&m->quarantine->works, app_id);
    if (work == NULL)
        return;
    work->has_ended = true;
    end_quarantines(m->quarantine, work, "that work has ended");
}

// Drops the scores of work that could start nowhere: they cannot tell good agents from bad agents.
void quarantine_note_requeue(struct marathon *m, const char *app_id, bool cannot_start)
{
    struct work *work = map_get(&m->quarantine->works, app_id);
    if (work != NULL && (work->was_given_up || cannot_start))
        drop_work(m->quarantine, work, "that work was requeued");
}

// ---- life cycle ----

static void on_offers_due(struct timer *timer, struct instant)
{
    queue_want_offers(CONTAINER_OF(timer, struct quarantine, offer_timer)->marathon);
}

void quarantine_begin(struct marathon *m)
{
    m->quarantine = arena_zalloc(m->arena, sizeof(*m->quarantine));
    *m->quarantine = (struct quarantine){
        .marathon = m,
        .proven_at = INT64_MIN,
        .review_timer.run = on_review,
        .offer_timer.run = on_offers_due,
    };
}

void quarantine_free(struct marathon *m)
{
    struct quarantine *all = m->quarantine;
    MAP_FOREACH (&all->works, entry)
        free_work(all, entry->value);
    MAP_FOREACH (&all->agents, entry)
        free_agent(all, entry->value);
    map_free(&all->works);
    map_free(&all->agents);
    map_free(&all->paces);
    timer_cancel(&m->timers, &all->review_timer);
    timer_cancel(&m->timers, &all->offer_timer);
}
