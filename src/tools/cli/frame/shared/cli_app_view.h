// SPDX-License-Identifier: Apache-2.0
//
// An app or a pod as the commands for apps, jobs and packages see it: its tasks, their sandboxes
// and failures, and its deployment.

#pragma once

#include "cli/frame/shared/cli_parts.h"

// ---- an app or a pod with its tasks (cli_app_tasks.c) ----

struct app_task {
    const char *id;
    const char *node;      // its name; `host` is where clients connect
    const char *name;      // for people: "3f2a91c0", "3f2a91c0.2" after a restart, "3f2a91c0/web"
    const char *container; // in a pod; else NULL
    const char *agent_id;  // "" if the service does not say
    const char *host;      // likewise
    const char *framework; // NULL: the present one
    const char *state;     // "TASK_RUNNING"
    const char *health;    // for people; NULL: it has no known checks, or is a failure
    bool is_current;       // it has the newest definition
    bool is_ready;         // it runs, and passes its health checks
    bool awaits_port;      // it does not listen at a routed port yet
    bool is_away;          // its node is silent or unreachable
    const char *message, *ended, *version; // of a failure; each may be ""
    const struct json_tree *ports;         // on its host; NULL in a pod
    bool is_of_stopped;                    // it has ended, and its app has 0 instances
    bool never_started;                    // of a failure
    bool hides_earlier;                    // the service has forgotten some that ended before it
};

struct app_view {
    const char *id;
    bool is_pod, is_stack;
    bool is_outline;                    // it is another member's, so the service hides most of it
    const struct json_tree *shown;      // the app, or the pod's status
    const struct json_tree *definition; // within that
    const struct json_tree *warnings;
    const struct json_tree *rollout;   // what ?embed=app.rollout adds; null for Marathon
    double instances;                  // wanted; a scheduled app has none
    double ready;                      // instances that are current and ready
    size_t outdated;                   // tasks that are not current
    struct app_task *tasks, *failures; // the newest failure is the first
    size_t task_count, failure_count;
    struct app_task *ended; // the last tasks of an app that have run, the newest first
    size_t ended_count;
    const struct app_task *finished; // of a step or a schedule: the last task, if it succeeded
};

// Asks the service. Everything is in the arena.
int cli_app_view(struct cli *cli, const char *id, struct app_view *ret_view, struct error *err);
// These two take an app with its tasks. The first returns NULL unless a node pulls its image.
const char *cli_app_tell_pull(struct cli *cli, const struct json_tree *app);
bool cli_app_has_checks(const struct json_tree *app); // its own, or the HEALTHCHECK of its image
bool cli_app_is_outline(const struct json_tree *app); // it is another member's
// Reads an answer that has `app`, or the status of a pod. Without the embedded `rollout`, only the
// times of versions tell what is current, and they mislead after a rollback.
struct app_view cli_app_view_of(struct cli *cli, const struct json_tree *answer);
// If the first word was not found, adds the app that may be meant to the error. Returns `code`.
int cli_app_suggest(struct cli *cli, int code, struct error *err);
// cli_app_view for the first word, with that suggestion.
int cli_app_view_named(struct cli *cli, struct app_view *ret_view, struct error *err);
// Whether the flags --instance and --container let the task through.
bool cli_app_selects(const struct cli *cli, const struct app_task *task);
// The error for flags that let none through.
int cli_app_refuse_selection(const struct cli *cli, const struct app_view *view, struct error *err);

// ---- where tasks are (cli_app_places.c) ----

// Remembers the agents, so that the master is not asked for each task. Start with zeroes.
struct app_places {
    int64_t timeout_ms; // of each read from a sandbox; 0: none
    struct arena *arena;
    const char *framework_id;
    struct map addresses; // agent id -> struct address, or NULL if it has none
    struct map agents;    // agent id -> struct app_agent
    double asked_at;      // when the master last listed them
    double master_rests_until;
};

struct app_agent {
    struct cli_sandbox sandbox; // shared by the agent's tasks: set its `path` before each use
    double rests_until;         // for the caller; 0 at first
};

struct app_place {
    struct app_agent *agent;
    const char *executor;              // its id, which lives as long as `path` and the task
    char *path;                        // of the sandbox, in the caller's arena
    Mesos__V1__ContainerID *container; // only with `needs_container`, likewise
    bool is_running;                   // only with `needs_container`
};

int cli_app_find_place(struct cli *cli, struct app_places *places, const struct app_task *task,
                       bool needs_container, struct app_place *ret_place, struct error *err);
// For a report, which must not hang. A master that does not answer costs some seconds, and is then
// not asked for a minute.
int cli_app_find_place_soon(struct cli *cli, struct app_places *places, const struct app_task *task,
                            struct app_place *ret_place, struct error *err);
// Whether the master knows that the task has not ended. With an error, it does not.
bool cli_app_task_runs(struct cli *cli, struct app_places *places, const struct app_task *task);
void cli_app_places_free(struct app_places *places);

// ---- failures (cli_app_failure.c) ----

// For `mesos app info`: prints the last lines of the task that failed last, and of an unhealthy
// one.
void cli_app_put_last_lines(struct cli *cli, const struct app_view *view);
// Shortens a text of several lines to its first line, and says so.
const char *cli_app_first_line(struct cli *cli, const char *text);
// Returns the first line of a failure's message, without the ids of containers, which differ each
// time.
const char *cli_app_gist(struct arena *arena, const char *message);
// cli_log_put_last_word for a task that is ending.
void cli_app_put_last_word(struct cli *cli, const struct app_task *task, struct buf *out);
// For a wait: prints a failure with its last lines to standard error, unless one like it was told.
void cli_app_tell_failure(struct cli *cli, const struct app_view *view,
                          const struct app_task *failure);
// The same for a current task that runs, and is not healthy.
void cli_app_tell_unhealthy(struct cli *cli, const struct app_view *view);
// Whether an entry of `failures` is an exit that the app's restart policy allows.
bool cli_app_has_ended_well(const struct app_view *view, const struct app_task *task);

// ---- waiting (cli_app_wait.c) ----

// Shows what the deployment waits for, and new failures. `waited` is in seconds.
void cli_app_show_deployment(struct cli *cli, const char *deployment, double waited);
double cli_app_count_not_listening(const struct app_view *view); // of its current instances
// Puts an entry of the queue's `rejectSummaryLastOffers` into words.
const char *cli_app_name_lack(struct arena *arena, const struct json_tree *why);

// Judges each app that a deployment waits for. An error ends the wait.
struct app_watcher {
    int (*judge)(struct cli *cli, void *ctx, const struct app_view *view, struct error *err);
    void *ctx;
};
// cli_app_wait. If `deployment` is NULL, waits until none affects the pod. `watcher` may be NULL.
int cli_app_wait_with(struct cli *cli, const char *deployment, const char *pod,
                      const struct app_watcher *watcher, struct error *err);
