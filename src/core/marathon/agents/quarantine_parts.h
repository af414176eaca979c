// SPDX-License-Identifier: Apache-2.0
//
// Private to this directory: what is known of agents and of the work that they failed. All times
// are monotonic, except those that end in _ms.

#pragma once

#include "marathon/agents/quarantine.h"
#include "model/resources.h"

// Tasks that failed in a row on one agent, and the quarantine that may follow from them.
struct streak {
    uint32_t count;
    int64_t first_at, last_at;
    int64_t longest_ns;      // the longest life among these tasks
    char *task_id, *message; // of the last one
    char *user;              // likewise; NULL: not known
    int64_t pause_ns;        // between two tasks that may try the agent again
    int64_t try_at;          // of the next such task; 0: too few failures for a quarantine
    int64_t quarantined_ms;  // when the quarantine began; 0: there is none
};

struct known_agent {
    char *id, *host;
    int64_t seen_at;
    int64_t cpus, mem, gpus; // the most that it has offered or run, in thousandths
    struct streak streak;    // of all work
    struct map programs;     // name -> any value: those in the streak that failed only here
    struct map users;        // likewise, the first users whose tasks are in the streak
    uint64_t look;           // the last search for other agents that has seen its offer
    bool may_fit;            // by that offer, the work would fit once there is room
};

// How one work has fared on one agent.
struct score {
    struct streak streak;
    uint32_t failures, successes;
    int64_t finished_at;   // 0: no task has
    bool has_failed_start; // in the streak
};

// An app's configuration of which a task has failed lately.
struct work {
    char *id; // the app's
    int64_t configured_at;
    bool has_attempts; // as its owner says
    int64_t failed_at;
    int64_t longest_ns; // the longest life among its failed tasks
    struct map scores;  // agent id -> struct score
    bool is_cornered;   // its last launch went to a doubted agent, and there was no other
    bool knows_others;  // its owner tells which agents it could use
    bool awaits_others; // it has refused an agent that cannot start it, and others are full
    bool was_given_up;  // a task could open its paths nowhere, and none has gone well
    bool has_news;      // a task has failed since offers were last asked for on its behalf
    bool has_ended;     // and was not placed since; no agent is quarantined for it
    int64_t proven_at;  // in a review: the latest launch of a witness that has lived long enough
};

// The last failures of one user's jobs on one agent.
struct pace {
    const struct known_agent *agent;
    uint32_t count;
    int64_t first_at;
    int64_t last_at; // of a failure, or of a launch there
};

// The agents on which one user's jobs have failed lately.
struct paces {
    struct pace of[4];
    size_t count;
};

struct quarantine {
    struct marathon *marathon;
    struct map agents;        // id -> struct known_agent
    struct map works;         // app id -> struct work; the one that failed last is the last
    struct map paces;         // user -> struct paces
    size_t quarantined_count; // agents that are quarantined for all work
    int64_t failed_at;        // the last failure
    int64_t proven_at;        // the latest launch that went well on an agent without a streak
    uint64_t looks;
    struct timer review_timer, offer_timer;
};

// ---- quarantine.c ----
void quarantine_keep(struct quarantine *all);   // marks the quarantines to be stored
void quarantine_resume(struct quarantine *all); // call when instances and quarantines are loaded
struct known_agent *quarantine_see_agent(struct quarantine *all, const char *id, const char *host);
// Return whether the agent's quarantine for all work applies to every user, or to the app's user.
bool quarantine_holds_for_all(const struct known_agent *agent);
bool quarantine_holds_for(const struct known_agent *agent, const struct app *app);
void quarantine_note_offer(struct marathon *m, const Mesos__V1__Offer *offer,
                           const struct resources *plain);
void quarantine_note_end(const struct instance *i, const Mesos__V1__TaskStatus *status);
// Counts a failure without a task, such as that of a volume's creation.
void quarantine_note_refusal(struct app *app, const char *agent_id, const char *id,
                             const char *message);
struct work *quarantine_find_work(const struct app *app, int64_t configured_at); // or NULL
struct work *quarantine_add_work(struct quarantine *all, const char *id, int64_t configured_at,
                                 bool has_attempts);
struct score *work_open_score(struct work *work, const char *agent_id);
// Returns the id of a trusted agent on which the work has lately finished, or NULL.
const char *work_find_finisher(const struct work *work, int64_t now);
size_t work_count_refusers(const struct work *work); // agents that have not started it
bool score_is_bad(const struct score *score);        // enough for a quarantine; false for NULL
// Returns whether the work runs, or has lately finished, on an agent that does not fail it.
bool work_has_witness(const struct work *work, const struct app *app);
// Forgets the agent's failures. Returns whether it was quarantined.
bool quarantine_lift(struct marathon *m, const char *agent_id);

const char *quarantine_user_of(const struct app *app); // the account that its tasks have

// ---- quarantine_pace.c ----
void pace_note_failure(struct quarantine *all, const struct known_agent *agent,
                       const struct app *app);
void pace_forget_agent(struct quarantine *all, const struct known_agent *agent);
// Returns the pace of the app's user if it slows her jobs on that agent, and NULL otherwise.
// Without `agent_id`, any agent counts.
struct pace *pace_find(const struct app *app, const char *agent_id);
