// SPDX-License-Identifier: Apache-2.0
//
// Worlds with one stack, /shop: a database, a one-time step that migrates it, and two services that
// need the step. Users release *builds*, some of which are broken, while anything may fail.
//
// A *view* is what the API shows of the stack, together with what users have asked for. It is taken
// after each request, and after each step in which the service has written to those records.

#pragma once

#include "sim/container.h"
#include "sim/services.h"

enum shop_service { SHOP_DB, SHOP_STEP, SHOP_WEB, SHOP_WORKER, SHOP_SERVICES };
enum { SHOP_BUILDS_MAX = 1000, SHOP_RELEASES_MAX = 32 };

#define SHOP_PATH "/v2/stacks/shop"
#define SHOP_MOVING_TAG "app:latest"

struct build {
    enum { FLAW_NONE, FLAW_STEP, FLAW_WEB, FLAW_WORKER, FLAW_MISSING } flaw;
    unsigned schema; // the build whose step this one needs
    int64_t step_ns;
    bool has_migrated; // its step has run to its end
    bool is_applied;   // by some release
    bool is_forced;    // a user has forced a single service past its step
};

// The definitions and numbers of the services.
struct shop_state {
    struct shop_app {
        bool is_there;
        unsigned build, edit; // its variables; a `build` of 0 leaves that to the image
        int64_t instances, before_stop;
        bool is_scaled; // by a user, since a release was applied; a rollback keeps that number
    } of[SHOP_SERVICES];
    unsigned pushed; // the build that the moving tag was resolved to; 0: not known
};

// What a user has asked for.
struct shop_order {
    const char *action; // NULL: the service has made the release by itself
    bool is_forced, rolls_back;
    struct shop_state state; // of a deploy or an edit; `pushed` is the oldest that may result
};

struct shop_release {
    int64_t number, restores, superseded_by;
    char action[12], state[12], message[40];
    bool is_applied, is_good, has_changes;
    unsigned pushed;
    struct shop_order order;
    struct shop_state before, after; // an automatic rollback returns to the numbers of `before`
};

struct shop_view {
    struct list link; // in the history
    uint64_t serial;
    char text[2048]; // all that must outlast a failover
    struct shop_state state;
    bool has_failed_step;
    bool has_run[SHOP_SERVICES]; // a release has succeeded since the service was added
    int64_t kept; // so many instances of web must serve, also if the release is stuck
    size_t count;
    struct shop_release releases[SHOP_RELEASES_MAX]; // the newest first
};

struct shop {
    struct services *all;
    struct sim *sim;
    enum { BUILDS_IN_VARIABLES, BUILDS_IN_TAGS, BUILDS_IN_ONE_TAG } naming;
    bool is_pipeline; // users only deploy, and always ask for a rollback
    bool is_quiet;    // only the service fails, so it hears of each crash in time
    struct timer failover_timer, node_timer;
    // ---- shop_users.c ----
    struct timer user_timer;
    struct build builds[SHOP_BUILDS_MAX]; // the first one stands for the database
    bool was_forced_early[SHOP_SERVICES]; // by a scaling or an edit, before it had ever run
    unsigned last_build, last_edit, last_deploy;
    // ---- shop_releases.c ----
    struct shop_view view;
    struct list history; // the views from the last durable one on
    uint64_t last_serial;
    bool is_outdated; // the view
    // ---- shop_tasks.c ----
    struct map tasks;        // id -> struct shop_task
    int64_t least_left;      // serving instances of web after a kill, since the last view
    const char *killed_web;  // the task of that kill; NULL: none
    const char *killed_step; // likewise
};

extern const char *const shop_names[SHOP_SERVICES];

// ---- shop_world.c ----
void shop_configure(struct sim *sim);
void shop_begin(struct services *s);
struct shop *shop_free(struct shop *shop); // NULL is fine; returns NULL
void shop_play(struct sim *sim);
void shop_tempt_failover(struct shop *shop); // a phase of a release has begun
void shop_tempt_node(struct shop *shop);     // a step has failed

// ---- shop_users.c ----
void shop_users_act(struct timer *timer, struct instant now);
// These need a service that leads.
void shop_deploy(struct shop *shop, int flaw, bool rolls_back, bool is_forced);
void shop_delete(struct shop *shop);

// ---- shop_releases.c ----
void shop_resume(struct shop *shop); // a process has read its state
void shop_note_write(struct shop *shop, const char *key);
void shop_look(struct shop *shop, const struct shop_order *order); // `order` may be NULL
void shop_follow_step(struct shop *shop);                          // of the core
void shop_free_history(struct shop *shop);
const struct shop_release *shop_find_active(const struct shop_view *view); // or NULL
const struct shop_release *shop_find_good(const struct shop_view *view);   // the newest, or NULL
bool shop_is_in(const struct shop_release *r, const char *state);
bool shop_has_idle(const struct shop_state *state); // web or the worker is scaled to 0
unsigned shop_build_of(const struct shop_state *state, enum shop_service service);
bool shop_is_broken(const struct shop *shop, unsigned build, enum shop_service service);

// ---- shop_tasks.c ----
// Returns false if the registry lacks the image.
bool shop_resolve(struct shop *shop, const char *image, unsigned *ret_build);
void shop_begin_command(struct shop *shop, struct exec_task *task); // sets how and when it ends
void shop_end_command(struct shop *shop, const struct exec_task *task, Mesos__V1__TaskState state);
void shop_note_call(struct shop *shop, const Mesos__V1__Scheduler__Call *call);
void shop_note_event(struct shop *shop, const Mesos__V1__Scheduler__Event *event);
void shop_read_tasks(struct shop *shop);  // of a new process
void shop_check_kills(struct shop *shop); // those since the last view, by the new one
void shop_excuse_steps(struct shop *shop);
int64_t shop_count_serving(const struct shop *shop); // of web, with a sound build, as was told
// These two return NULL if the agents run that, or else what differs.
const char *shop_lacks_state(struct shop *shop);
const char *shop_lacks_kept(struct shop *shop);
void shop_free_tasks(struct shop *shop);
