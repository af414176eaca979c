// SPDX-License-Identifier: Apache-2.0
//
// What the core's top level calls to create, step, load and free this directory's state.

#pragma once

#include "marathon/instances/owner.h"

// What this directory tells those above it that own no app. All members are required.
struct instance_listener {
    void (*on_instance_removed)(struct instance *i); // it still has its task's members
    void (*on_app_freed)(struct app *app);           // before its owner hears of that
    void (*on_check_unanswered)(struct marathon *m); // a task has not responded to a health check
    void (*on_ready)(struct marathon *m); // a readiness check has passed, which has no event
    // Returns how long after `killed_at` the load balancers may still need the instance.
    int64_t (*find_drain_ms)(const struct instance *i);
    // A user's apps hold so much more, and keep so much more for missing instances (holding.h).
    void (*on_holding)(struct marathon *m, const char *user, const struct amounts *more_held,
                       const struct amounts *more_kept);
    // Returns what her limits leave, which may be negative. INT64_MAX stands for no limit.
    struct amounts (*find_allowance)(const struct marathon *m, const char *user);
    int64_t (*closing_since)(const struct marathon *m, const char *agent_id); // 0: it is open
    // Asks the task's agent whether it has paused the task since that monotonic time. The answer
    // must go to health_take_pause, with `id`. Returns false if the agent cannot be asked.
    bool (*ask_about_pause)(const struct instance *i, const char *id, int64_t since);
};

// `owners` ends with NULL. Both tables must outlive the core.
void instances_begin(struct marathon *m, const struct owner *const *owners,
                     const struct instance_listener *listener);
void instances_free(struct marathon *m); // after the owners have freed their apps

// ---- a step ----
void instances_begin_step(struct marathon *m);
bool instances_are_touched(const struct marathon *m);
void instances_settle(struct marathon *m); // has the owners settle all touched apps
void instances_end_step(struct marathon *m);

void instances_want_offers(struct marathon *m); // and makes a step due for that
// `others_wait`: an owner has work that waits outside the queue.
void instances_hold_launches(struct marathon *m, bool is_held, bool others_wait);
// The framework is lost. A job keeps its task until the master says that the agent has ended it.
void instances_forget_tasks(struct marathon *m);
// Takes the result of a health or readiness check, as marathon_take_probe does.
void instances_take_probe(struct marathon *m, const char *id, int status, const char *type,
                          const char *body);
void instances_count(const struct marathon *m, struct marathon_counts *counts);

// ---- what it stores ----
extern const struct stored_kind stored_version, stored_failure, stored_earlier, stored_instance;
extern const struct stored_kind stored_ended_tasks;
extern const struct stored_kind stored_delay, stored_freed, stored_given_up;
