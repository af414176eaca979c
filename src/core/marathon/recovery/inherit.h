// SPDX-License-Identifier: Apache-2.0
//
// Live tasks that no instance has, and that are not known to be given up. They come from a state
// that was lost (marathon_take_over), or replaced by an older copy. They run "unlisted" while this
// file collects the facts for their verdict (verdict.h), and no successor starts beside them.

#pragma once

#include "marathon/instances/instance.h"
#include "marathon/recovery/verdict.h"
#include "marathon/state/stored.h"

// A task of the master's list.
struct newer_task {
    const char *id, *instance_id, *agent_id;
    enum task_origin origin;
    uint64_t hash;                  // of its definition; 0: not known
    const char *reservation;        // its id; NULL: it has none, or nothing names that
    const char *user;               // NULL: the framework's
    const struct json_tree *record; // for instance_read; NULL: it does not fit the app's definition
};

// ---- life cycle, and the master's statuses ----
void inherit_init(struct marathon *m);
void inherit_free(struct marathon *m);
// Takes the status of a task that belongs to no instance. Returns whether the task is inherited.
bool inherit_take_status(struct marathon *m, const Mesos__V1__TaskStatus *status);
// Call at each reconciliation. Returns whether the next one should follow soon.
bool inherit_reconcile(struct marathon *m);
extern const struct stored_kind stored_inheritance;

// ---- the framework ----
void inherit_begin(struct marathon *m); // it has been taken over
bool inherit_is_taking_over(const struct marathon *m);
bool inherit_is_early(const struct marathon *m); // agents may still return with lost tasks
void inherit_await_agents(struct marathon *m);   // that time begins now
void inherit_forget_tasks(struct marathon *m);   // the master has ended them all
// Whether a node has not been seen since the state was restored or lost. It may have newer tasks
// and volumes, so no app gets new volumes, and no cron job starts that must run alone.
bool inherit_awaits_nodes(const struct marathon *m);
bool inherit_follow_nodes(struct marathon *m); // call in each step; returns true when that ends

// ---- facts ----
// Adds a live task of the master's list that the state has not launched, unless it is there.
void inherit_add_listed(struct marathon *m, const char *task_id, const char *agent_id);
// Call for each live task of a list. Returns false unless the task is unlisted and not killed.
bool inherit_note_listed(struct marathon *m, const struct newer_task *task);
void inherit_note_answered(struct marathon *m); // no question for a whole list is open
// `app` is the one whose instance the task would become, or NULL.
enum task_verdict inherit_judge(const struct marathon *m, struct app *app,
                                const struct newer_task *task);
// Whether the task is another user's. An id may have changed hands since the state was saved.
bool inherit_is_foreign(const struct app *app, const char *user);
// Returns the instance whose place an adopted task of the app takes, or NULL.
struct instance *inherit_find_place(struct app *app, const char *task_id, struct reservation *r);

// ---- acting on verdicts ----
void inherit_kill(struct marathon *m, const char *task_id); // does nothing for other tasks
// Returns whether a paused unlisted task may go on. Kills all but its last unlisted attempt.
bool inherit_take_paused(struct marathon *m, const char *task_id, const char *agent_id);
void inherit_note_adopted(struct marathon *m, const char *task_id);
void inherit_review(struct app *app); // call when the app is settled
// Kills the tasks that are to be replaced, but for `needed` of them. Each container counts.
void inherit_keep_only(struct app *app, size_t needed);

// ---- launches ----
// Returns how many of the app's waiting instances may start without running twice.
size_t inherit_room(const struct app *app);
// Returns the instances whose later task runs unlisted, by their ids. They must not start, since
// their next task may get that task's id. The caller frees the map.
struct map inherit_find_busy(const struct app *app);
// Returns whether an instance may start on that reservation, or with NULL on new volumes.
bool inherit_allows_volumes(struct app *app, const struct reservation *r);

// ---- questions ----
bool inherit_has_tasks(const struct marathon *m, const char *app_id);
// Returns the ids, as keys, or NULL. `key` is an app's id, or an owner's `task_prefix`.
const struct map *inherit_get_tasks(const struct marathon *m, const char *key);
bool inherit_is_unlisted(const struct marathon *m, const char *task_id);

// ---- orphans.c ----
// The ids of an app's unlisted tasks, with commas between them. The caller frees the buffers.
struct unlisted_ids {
    struct buf foreign, untold; // their user is another one; the master has not told it
    struct buf left, outdated;  // the others, by their verdict
};
void inherit_put_ids(struct app *app, struct unlisted_ids *ids);
// Appends the first few tasks that have no app, or another user's. Returns how many there are.
size_t inherit_put_orphans(const struct marathon *m, struct buf *out);
// Counts the tasks on that agent that are not being killed: an app's id -> their number.
void inherit_count_on(const struct marathon *m, const char *agent_id, struct map *counts);
// The other users who have live tasks under an app's id, or had them if the app is down. A `user`
// of NULL is the framework's user.
struct former_user {
    enum { FORMER_NONE, FORMER_OTHER, FORMER_NOT_TOLD_YET, FORMER_NEVER_TOLD } kind;
    const char *name; // for FORMER_OTHER
    bool is_down;
};
struct former_user inherit_find_former_user(const struct marathon *m, const char *app_id,
                                            const char *user);
// Whether an app of that id has tasks of a lost state, or has gone down without a definition.
bool inherit_is_lost_id(const struct marathon *m, const char *app_id);
// Adds, as keys, those of these ids that are still undefined, and known to be another user's.
void inherit_find_others_ids(const struct marathon *m, const char *user, struct map *ids);
struct findings;
bool inherit_find_troubles(struct findings *f);   // apps with tasks that nothing looks after
bool inherit_find_down_apps(struct findings *f);  // those whose last task ended without an order
void inherit_note_defined(const struct app *app); // ends its trouble of being down
bool inherit_is_app_key(const char *key); // and not that of a job's run, or of submitted runs
