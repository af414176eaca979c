// SPDX-License-Identifier: Apache-2.0
//
// What the files of `mesos app` share. cli_parts.h has what other commands use too.

#pragma once

#include "cli/frame/shared/cli_parts.h"

// ---- the file that is sent (cli_app_file.c) ----

// Turns the `details` of a refusal into "; line 4, /cpus: must be ...".
void cli_app_put_details(const struct json_tree *details, bool was_sent, struct buf *out);
// Reads the text of the first word's file. A later cli_app_read_file gets the same text.
int cli_app_read_text(struct cli *cli, size_t size_max, const char **ret_text, struct error *err);
bool cli_app_has_file(void); // cli_app_read_file or cli_job_read_file has read one
bool cli_app_has_yaml(void); // and it is YAML
// Prints a warning of the service. An unknown field of the file gets its line. A text is printed
// only once.
void cli_app_print_warning(struct cli *cli, const char *text);
// Returns the line of the file's own id, or 0.
unsigned cli_app_line_of_id(void);

// ---- changes (cli_app_change.c) ----

enum { CLI_APP_PATIENCE_S = 60 }; // the default of --watch

struct cli_change {
    const char *method, *target;
    const char *body;                // may be NULL
    const char *id;                  // of the app, pod or group; NULL for a list of apps
    bool is_pod;                     // the answer then names no deployment
    const char *done;                // the sentence for people
    const struct json_tree *created; // the ids of new apps and pods, for --wait; may be NULL
    double patience;                 // how long those may keep failing, in seconds
};
// Sends a change, waits for it with --wait, and then reports it.
int cli_app_change(struct cli *cli, const struct cli_change *change, struct error *err);
struct cli_change cli_pod_change(struct cli *cli, const struct json_tree *pod, const char *done);
// Prints the result of -o json. `verb` is what was done, or NULL after a failure. `answer` is the
// service's, or NULL.
void cli_app_put_result(struct cli *cli, const char *id, const char *verb,
                        const struct json_tree *answer);
// Has the service check a group, and asks before any app is deleted (cli_app_deploy.c).
int cli_app_confirm_group(struct cli *cli, const char *text, struct error *err);
// Shows what the change would do, and changes nothing (cli_app_preview.c).
int cli_app_preview(struct cli *cli, const struct cli_change *change, struct error *err);

// ---- images (cli_app_image.c) ----

const char *cli_app_image(const struct json_tree *app);         // its name, or ""
const char *cli_app_digest(const struct json_tree *app);        // of its tag; NULL: none is known
const char *cli_app_configured_at(const struct json_tree *app); // its last change of definition
bool cli_app_has_data(const struct json_tree *app);             // in a named or a persistent volume
enum cli_lookup_need {
    CLI_LOOKUP_REQUIRED,   // a failure is an error
    CLI_LOOKUP_WANTED,     // a failure is a warning, and gives NULL
    CLI_LOOKUP_INCIDENTAL, // likewise, and so is a digest that was rolled back
};
// These two resolve the tag of an app that has a digest. An earlier release answers the first with
// CLI_ERROR_NOT_FOUND.
int cli_app_begin_lookup(struct cli *cli, const struct json_tree *app, struct error *err);
int cli_app_end_lookup(struct cli *cli, const struct json_tree *app, enum cli_lookup_need need,
                       const char **ret_digest, struct error *err);
// Has a node ask the registry for another image, with the app's login. Returns true only if the
// registry answers before `deadline` that it lacks the image.
bool cli_app_is_image_missing(struct cli *cli, const struct json_tree *app, const char *image,
                              double deadline);
// Adds the digest to the target of a restart. At a terminal, it asks before a new image gets data.
int cli_app_choose_restart_image(struct cli *cli, const char *id, const char **target,
                                 struct error *err);

// ---- differences of definitions (cli_app_diff.c) ----

// Returns a list of {"path", "before", "after"}. A field that one side lacks is null there.
// Versions don't count.
struct json_tree *cli_diff_find(struct arena *arena, const struct json_tree *before,
                                const struct json_tree *after);
// Replaces the texts that may be passwords by "***", unless a person reads them at a terminal.
// `path` is that of the value in its definition, such as "/env".
void cli_hide_from_logs(struct arena *arena, const char *path, struct json_tree *value);
void cli_diff_hide_from_logs(struct arena *arena, struct json_tree *differences);
// Appends a line "- path: value" and a line "+ path: value" for each difference.
void cli_diff_put(const struct json_tree *differences, bool has_colours, struct buf *out);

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
    const struct json_tree *rollout;   // what ?embed=app.rollout adds; null for an older service
    double instances;                  // wanted
    double ready;                      // instances that are current and ready
    size_t outdated;                   // tasks that are not current
    struct app_task *tasks, *failures; // the newest failure is the first
    size_t task_count, failure_count;
    struct app_task *ended; // the last tasks of an app that have run, the newest first
    size_t ended_count;
    const struct app_task *finished; // with `runOnce`: the task that has succeeded; or NULL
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

// ---- new apps and pods (cli_app_watch.c) ----

// Remembers the failures of those that the change creates. `version` is its deployment's.
struct app_watch *cli_app_watch_begin(struct cli *cli, const struct cli_change *change,
                                      const char *version);
void cli_app_watch_end(struct app_watch *watch);
// For an app that the deployment waits for. Fails if it is watched, and keeps failing, or is a
// stack's service that finds no node.
int cli_app_watch_start(struct cli *cli, struct app_watch *watch, const struct app_view *view,
                        struct error *err);
// After the deployment: waits until all have run for a moment, or fails if one keeps failing.
int cli_app_watch_new(struct cli *cli, struct app_watch *watch, struct error *err);
// cli_app_wait, or cli_pod_wait if `deployment` is NULL, with cli_app_watch_start (cli_app_wait.c).
int cli_app_wait_watching(struct cli *cli, const char *deployment, const char *pod,
                          struct app_watch *watch, struct error *err);

// ---- waiting (cli_app_wait.c) ----

// Returns why an instance finds no node, or NULL if none waits for a node.
const char *cli_app_tell_wait(struct cli *cli, const struct app_view *view);
double cli_app_count_not_listening(const struct app_view *view); // of its current instances
// Puts an entry of the queue's `rejectSummaryLastOffers` into words.
const char *cli_app_name_lack(struct arena *arena, const struct json_tree *why);

// ---- sizes (cli_app_warnings.c) ----

// Fails if no connected node could hold an instance of one of the apps, even when idle.
int cli_app_check_sizes(struct cli *cli, const struct json_tree *apps, struct error *err);

// ---- states (cli_apps.c) ----

// Returns "failing" if the app's or pod's next start is delayed, and otherwise `state`.
const char *cli_app_failing_or(const struct map *delayed, const char *id, const char *state);
// Prints the field State of one app or pod by that rule. It asks the service for its queue.
void cli_app_put_state(struct cli *cli, const char *id, const char *state);
void cli_app_print_list(struct cli *cli, const struct json_tree *apps,
                        const struct json_tree *pods);
// Returns "pending", "succeeded" or "failed", or "" for an app without `runOnce`.
const char *cli_app_once_state(const struct json_tree *app);
// Ends a row of cli_app_task_table.
void cli_app_add_condition(struct cli_table *table, const struct app_task *task);

// ---- commands in containers (cli_app_exec.c) ----

bool cli_app_is_oci(const struct json_tree *app);
// Finds the running instance that a command enters. `ret_task` points into the view.
int cli_app_choose_task(struct cli *cli, const struct app_view *view, struct app_places *places,
                        const struct app_task **ret_task, struct app_place *ret_place,
                        struct error *err);
// Reads the words and flags that `app exec` and `app run` share, and finds the app.
// With `has_program`, the words are only arguments.
int cli_app_read_command(struct cli *cli, bool has_program, struct cli_exec *ret_exec,
                         struct app_view *ret_view, struct error *err);

// ---- commands ----

int cli_app_logs(struct cli *cli, struct error *err);
int cli_app_stats(struct cli *cli, struct error *err);
int cli_app_forward(struct cli *cli, struct error *err);
int cli_app_stop(struct cli *cli, struct error *err);
int cli_app_start(struct cli *cli, struct error *err);
int cli_app_versions(struct cli *cli, struct error *err);
