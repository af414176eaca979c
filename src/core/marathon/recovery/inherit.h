// SPDX-License-Identifier: Apache-2.0
//
// Tasks that the state has never launched are inherited, and keep running. They have two origins.
//
// A service that has lost its state takes its former framework over (marathon_take_over). When an
// app is defined again, its instances replace its inherited tasks, a few at a time.
//
// A state that is an older copy lacks the tasks that were launched since. restore.c makes instances
// of them where it can. The others are replaced only after a user has changed their app.

#pragma once

#include "marathon/instances/app.h"

enum inherited_kind {
    INHERITED_NONE,     // it has become an instance
    INHERITED_NEW,      // it has not been looked up in the master's list yet
    INHERITED_UNSEEN,   // that list lacks it, or has not come; it is looked up again
    INHERITED_SURPLUS,  // its app has enough instances
    INHERITED_UNFIT,    // it cannot become an instance
    INHERITED_OUTDATED, // its app was defined after it had started, so it is to be replaced
    INHERITED_FOREIGN,  // it is another user's, so the app neither counts nor ends it
};

// A task of the master's list that the state lacks.
struct newer_task {
    const char *id, *instance_id;
    const char *volume_id;          // of one of its volumes; NULL: the master names none
    const char *user;               // NULL: the framework's
    int64_t started_at;             // ms
    const struct json_tree *record; // for instance_read; NULL: it does not fit the app's definition
};

// In a secure cluster, an id may have passed to another user since the state was saved.
bool inherit_is_foreign(const struct app *app, const struct newer_task *task);
void inherit_put_foreign(const struct app *app, struct buf *out); // the ids of such tasks

// ---- the framework ----
void inherit_begin(struct marathon *m); // it has been taken over
bool inherit_is_early(
    const struct marathon *m); // agents may still return with what the state lacks
void inherit_subscribed(struct marathon *m);
void inherit_forget_tasks(struct marathon *m); // the master has ended them all

// ---- tasks ----
bool inherit_has_tasks(const struct marathon *m, const char *app_id);
// Returns the ids, as keys, or NULL. `key` is an app's id, or an owner's `task_prefix`.
const struct map *inherit_get_tasks(const struct marathon *m, const char *key);
// Adds a live task of the master's list that the state has not launched, unless it is there.
void inherit_add_listed(struct marathon *m, const char *task_id, const char *agent_id);
// `started_at` is in ms, and `user` is as in struct newer_task.
void inherit_note_start(struct marathon *m, const char *task_id, int64_t started_at,
                        const char *user);
int64_t inherit_find_last_start(const struct app *app); // of its inherited tasks; 0: none is known
bool inherit_has_outdated(const struct app *app);       // that are not being killed yet
bool inherit_is_unlisted(const struct marathon *m, const char *task_id);
bool inherit_is_new(const struct marathon *m, const char *task_id);
void inherit_set_kind(struct marathon *m, const char *task_id, enum inherited_kind kind);
void inherit_note_unseen(struct marathon *m);   // for all that are still new after a whole list
void inherit_note_answered(struct marathon *m); // no question for a whole list is open
void inherit_kill(struct marathon *m, const char *task_id); // does nothing for other tasks
// Appends the ids of the app's tasks that stay until a user acts, with commas between them.
void inherit_put_spared(const struct app *app, struct buf *out);
bool inherit_has_unknown_user(const struct app *app); // one of those: no change replaces it
// Appends the first few tasks that have no app, or another user's. Returns how many there are.
size_t inherit_put_orphans(const struct marathon *m, struct buf *out);
// Who else than `user` has live tasks under an app's id, or had them if the app is down.
// A `user` of NULL is the framework's.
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
bool inherit_find_troubles(struct findings *f);  // apps with tasks that nothing looks after
bool inherit_find_down_apps(struct findings *f); // those whose last task has ended without an order
void inherit_note_defined(const struct app *app); // ends the latter trouble for good
bool inherit_is_app_key(const char *key); // and not that of a job's run, or of submitted runs
// Counts the tasks on that agent that are not being killed: an app's id -> their number.
void inherit_count_on(const struct marathon *m, const char *agent_id, struct map *counts);
// Marks the app's spared tasks as outdated if a deployment has changed it since. Has them looked up
// again if it has room for them.
void inherit_review(struct app *app, bool is_changing);
// Kills the app's outdated tasks, but for `needed` of them. Each container of a pod counts.
// A task stays until its volumes are known, and while no successor could start on them.
// It is spared if a stand-in on other volumes has its place. Returns whether that has happened now.
bool inherit_keep_only(struct app *app, size_t needed);
// Returns how many of the app's waiting instances may start without running twice.
size_t inherit_room(const struct app *app);
// Returns the instances whose later task runs unlisted, by their ids. They must not start, since
// their next task may get that task's id. The caller frees the map.
struct map inherit_find_busy(const struct app *app);
