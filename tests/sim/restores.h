// SPDX-License-Identifier: Apache-2.0
//
// Worlds in which mesos-marathon has apps with volumes, and gets an older state at any moment of
// the faults. The service is the only framework, and its state is on a disk.
//
// The books know what really happened: which task has written to which volume, which launches the
// present state has made, and what a person has ordered. They read the service's calls and the
// responses of its API, and never its records. "When" is a number from restore_tick(), since
// several things can happen at one moment.

#pragma once

#include "sim/container.h"
#include "sim/services.h"

#define RESTORE_NAMED "store" // the named volume, which the app RESTORE_MOUNTER mounts

enum { RESTORE_APPS = 4, RESTORE_MOUNTER = 3, RESTORE_COPIES = 4, LAUNCH_VOLUMES_MAX = 2 };

// One of an app's own volumes, or a copy of the named one.
struct book_volume {
    char *id;
    size_t app; // RESTORE_APPS: it is named
    enum { VOLUME_IS_OPEN, VOLUME_IS_SEALED, VOLUME_IS_UNFILLED } state;
    uint64_t ticket;             // of its seal; 0: none
    uint64_t lineage;            // the same for the copies that moves have made of each other
    struct book_volume *source;  // has filled it, and no task has run on it since; or NULL
    char *agent_id;              // as it was when the volume was last seen in use
    const struct launch *writer; // the last task that has run on it; NULL: it has no data
    uint64_t ordered_at;         // when a person last ordered its destruction; 0: never
    bool is_current;             // the service knows that its app has last used it
};

// A restored service may give a task's id again, so an id can have several launches.
struct launch {
    struct list link;
    struct launch *namesake; // the one before with that id
    char *id, *agent_id;
    size_t app;          // RESTORE_APPS: it is an element's
    char *run, *element; // their names; NULL: it is an app's
    struct book_volume *volumes[LAUNCH_VOLUMES_MAX];
    size_t volume_count;
    uint64_t called_at, sent_at, begun_at; // 0: it was never sent
    bool is_known;                         // the present state has made it
    bool has_failed_since_restore;
    unsigned copies; // a bit for each copy that has made it
    bool has_begun, is_killed;
    bool is_from_plain_copy; // or from a state that may descend from such a copy
    bool is_told_away;       // unreachable, lost or unknown, so the service may give it up
    bool is_superseded;      // a plain copy has launched its element again while no master knew it
    bool is_told_finished;   // by its agent
};

struct book_app {
    bool is_defined; // this and the next two: as the service has shown it last
    bool is_deploying;
    unsigned instances;
    bool is_shrinking;    // a person has taken instances or volumes away, and it is not settled
    bool was_deploying;   // in the state that was restored
    uint64_t changed_at;  // by a person, in the present state
    int64_t astray_since; // monotonic: it runs without a current volume; 0: it does not
    unsigned saved_instances, saved_command; // as the person has last written it; 0: never
    int64_t claimed_at;                      // monotonic: defined to get rid of its volumes
    char advised_wipe[128]; // the request that she has read in her last round; "": none
};

struct state_copy {
    struct arena *arena; // NULL: not taken yet
    struct master_item *items;
    size_t count;
    uint64_t taken_at;
    int64_t wall_ms, clock_offset_ns; // of the service's clock
    uint64_t changed_at[RESTORE_APPS];
};

struct restores {
    struct services *all;
    struct sim *sim;
    uint64_t ticks;
    // ---- restore_world.c ----
    struct timer copy_timer, restore_timer, clock_timer;
    struct state_copy copies[RESTORE_COPIES];
    uint64_t plain_copy_at; // the state is a copy without a seal from then; 0: it is not
    // That copy still expects the tasks of a lost state, and cannot tell newer tasks from those.
    bool is_copy_of_takeover;
    bool has_had_plain_copy; // ever
    bool is_lost;            // the state was lost, and no copy has replaced it
    // ---- restore_books.c ----
    struct list launches;
    struct map by_task_id; // the newest launch
    struct map volumes;    // by id
    struct map released;   // name of a run -> when a person last released or cancelled it
    struct book_app apps[RESTORE_APPS];
    bool has_answer, has_failed_answer; // to this process's questions for the master's tasks
    bool has_proof;   // this process was shown a task that is newer than the plain copy
    bool has_created; // a person has asked for a new named volume since the last restore
    // ---- restore_copies.c ----
    struct list requests; // to agents
    // ---- restore_users.c, restore_person.c ----
    struct timer user_timer, person_timer;
    struct inspection *inspection; // NULL while the service is down
    unsigned last_command, last_run;
    int64_t calm_since;   // monotonic
    struct map agent_ids; // all on which something was launched or created
};

struct reply {
    int status;
    const char *text;
    const struct json_tree *json;
};

// ---- restore_world.c ----
void restores_configure(struct sim *sim);
void restores_begin(struct services *s);
struct restores *restores_free(struct restores *r); // NULL is fine; returns NULL
void restores_play(struct sim *sim);
void restores_resume(struct restores *r);         // a process has read its state
void restores_forget_process(struct restores *r); // before its core is freed; NULL is fine
uint64_t restore_tick(struct restores *r);

// ---- restore_books.c ----
void restore_books_free(struct restores *r);
void restore_books_call(struct restores *r, const Mesos__V1__Scheduler__Call *call);
void restore_books_sent(struct restores *r, const Mesos__V1__Scheduler__Call *call);
void restore_books_update(struct restores *r, const Mesos__V1__TaskStatus *status);
// `tasks` is NULL if the question has failed.
void restore_books_list(struct restores *r, const struct json_tree *tasks, bool is_whole);
// Returns false if the task cannot mount a volume.
bool restore_books_begin_command(struct restores *r, struct exec_task *task);
// Takes the response to GET /v2/apps/ID, and whether the service tells of the app's data.
void restore_books_look(struct restores *r, size_t app, const struct json_tree *shown,
                        bool is_warned);
void restore_books_forget_current(struct restores *r, size_t app);
// A person orders the destruction of the app's volumes, or with a `task_id` of that task's.
void restore_books_order(struct restores *r, size_t app, const char *task_id);
struct launch *restore_find_launch(const struct restores *r, const char *task_id,
                                   const char *agent_id); // `agent_id` may be NULL
// Returns the launches whose tasks live on the agents, up to a NULL, in the scratch arena.
struct launch **restore_list_live(const struct restores *r);

bool restore_volume_exists(const struct restores *r, const struct book_volume *volume);

// ---- restore_copies.c ----
void restore_copies_ask(void *ctx, const struct marathon_agent_request *request);
void restore_copies_free(struct restores *r);

// ---- restore_users.c ----
const char *restore_app_id(size_t app);
size_t restore_app_of(const char *id); // of a task, a volume or a reservation; RESTORE_APPS: none
// `target` may have a query, and `body` is JSON with single quotes. The reply is in the scratch
// arena.
struct reply restore_ask(struct restores *r, const char *method, const char *target,
                         const char *body);
struct reply restore_show_app(struct restores *r, size_t app);
// Shows the books each app. Returns the troubles that `mesos status` would list.
const struct json_tree *restore_look(struct restores *r);
void restore_define(struct restores *r, size_t app, unsigned instances, unsigned command);
void restore_scale(struct restores *r, size_t app, unsigned instances);
// `row` is from GET /v2/volumes. Returns whether the service has agreed.
bool restore_remove_volume(struct restores *r, const struct json_tree *row);
bool restore_use_volume(struct restores *r, struct book_volume *volume);
void restore_cancel_move(struct restores *r, const char *name);
const struct json_tree *restore_list_volumes(struct restores *r);
void restore_wipe(struct restores *r, size_t app, const char *task_id); // NULL: all
void restore_restart(struct restores *r, size_t app);
void restore_delete(struct restores *r, size_t app);
void restore_act_on_run(struct restores *r, const struct json_tree *run, const char *action);
void restore_users_act(struct timer *timer, struct instant now);

// ---- restore_person.c ----
void restore_person_act(struct timer *timer, struct instant now);
