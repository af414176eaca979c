// SPDX-License-Identifier: Apache-2.0
//
// The `mesos job` commands for submitted runs (/v1/runs). Their rows are in cli_job_commands.c.

#pragma once

#include "cli/frame/shared/cli_run_words.h"

struct app_places; // cli_app_view.h

enum { CLI_CLOCKS_APART_S = 300 }; // those of a file system and the service

// ---- cli_jobs.c: the commands for defined jobs, of which some also take a run ----
int cli_job_list(struct cli *cli, struct error *err);
int cli_job_info(struct cli *cli, struct error *err);
int cli_job_add(struct cli *cli, struct error *err);
int cli_job_run(struct cli *cli, struct error *err);
int cli_job_runs(struct cli *cli, struct error *err);
int cli_job_logs(struct cli *cli, struct error *err);
int cli_job_stop(struct cli *cli, struct error *err);
int cli_job_remove(struct cli *cli, struct error *err);

// ---- cli_run_submit.c ----
int cli_run_submit(struct cli *cli, struct error *err);
int cli_run_update(struct cli *cli, struct error *err);

// ---- cli_runs.c ----
// A job may have a number as its id. These tell the two apart, as in "run:17".
#define CLI_RUN_PREFIX "run:"
#define CLI_JOB_PREFIX "job:"
bool cli_is_run_id(const char *word); // "17" or "17_3"
// These check words that are ids, and take the prefix off them.
int cli_run_take_id(struct cli *cli, size_t at, struct error *err);
int cli_run_check_ids(struct cli *cli, size_t first, struct error *err); // from that word on
// Gets the run that `id` names, with all its elements that --state selects.
int cli_run_get_elements(struct cli *cli, const char *id, struct json_tree **ret_run,
                         struct error *err);
// The same for the API's states, which commas separate.
int cli_run_get_in_states(struct cli *cli, const char *id, const char *states,
                          struct json_tree **ret_run, struct error *err);
const char *cli_run_conditions(struct cli *cli, const struct json_tree *run); // NULL if it has none
// Sends the command's action to each run that the words name, from `first` on. Adds {"run",
// "changed"} to the list `changes` for each that has taken it. It goes on after a refusal, and
// returns the last error.
int cli_run_change_all(struct cli *cli, size_t first, const char *body, struct json_tree *changes,
                       struct error *err);
int cli_run_act(struct cli *cli, struct error *err); // the command's name is the action
int cli_run_list(struct cli *cli, struct error *err);
// Prints a table of the runs that have not ended, if there are any. Returns whether it did.
bool cli_run_put_active(struct cli *cli, bool is_below);
// Appends the same runs to a list of jobs, each with the members that a job has there.
void cli_run_add_active(struct cli *cli, struct json_tree *jobs);
// These take the run that the first word names.
int cli_run_info(struct cli *cli, struct error *err);
int cli_run_elements(struct cli *cli, struct error *err);

// ---- cli_run_wait.c ----
// Waits for these runs, and tells how each has ended. Each is added to the list `ends` then. Fails
// unless all elements have completed. With `has_warned`, the user knows what keeps them waiting.
int cli_run_wait_for(struct cli *cli, const char *const *ids, size_t count, bool has_warned,
                     struct json_tree *ends, struct error *err);
int cli_run_wait(struct cli *cli, struct error *err);

// ---- cli_run_report.c ----
// Gets the run with its `summary`. `query` has further parameters.
int cli_run_get_summary(struct cli *cli, const char *id, const char *query,
                        struct json_tree **ret_run, struct error *err);
// Appends each cause with what its programs wrote last, and the commands that lead on.
void cli_run_put_causes(struct cli *cli, const struct json_tree *run, const char *id,
                        struct buf *out);
#define CLI_RUN_MEMORY_REMARK "(only the largest process; --mem must hold all processes together)"
// What the ended elements have used, beside what was asked. NULL if that is not known.
const char *cli_run_tell_memory(struct cli *cli, const struct json_tree *run);
const char *cli_run_tell_cpus(struct cli *cli, const struct json_tree *run);
const char *cli_run_tell_longest(struct cli *cli, const struct json_tree *run);

// ---- cli_run_dependents.c ----
// Appends which of this run and its user's later dependents have elements that a failure has
// cancelled, and how to bring them back. It appends nothing if the service does not answer.
void cli_run_put_dependents(struct cli *cli, const struct json_tree *run, struct buf *out);
// Whether the run is another user's: the service then hides its definition.
bool cli_run_is_anothers(struct cli *cli, const char *id);

// ---- cli_run_endings.c ----
// Reads the last lines of some examples, and adds them to each cause of the summary. They become
// its `endings`, with a `count` for those that read alike. It never fails: `unread` then says why.
void cli_run_read_endings(struct cli *cli, struct app_places *places, struct json_tree *run);
// Appends a text that is equal for lists of lines that tell of the same error.
void cli_run_put_error_key(const struct json_tree *lines, struct buf *out);

// ---- cli_run_remote.c: these print the file that `lines` names from an element's node ----
// For a running element's first node. Returns 0, the exit status after a signal, or below 0.
int cli_run_print_from_container(struct cli *cli, const struct json_tree *element,
                                 const struct cli_lines *lines);
// Submits a job to `node`. Returns 1 and leaves `err` as it is if that job cannot run.
int cli_run_print_by_job(struct cli *cli, const struct json_tree *run,
                         const struct json_tree *element, const char *node, struct cli_lines *lines,
                         struct error *err);

// ---- cli_run_logs.c ----
int cli_run_logs(struct cli *cli, struct error *err); // of the run that the first word names
// Of an element or a job's run: the former id that it names, or else `present`.
const char *cli_run_framework(const struct json_tree *json, const char *present);
// Returns the path of the file that gets the element's stream, or NULL if it is the sandbox's
// usual one. A relative path lies in the sandbox.
const char *cli_run_output_path(struct cli *cli, const struct json_tree *run,
                                const struct json_tree *element, bool is_stderr);
bool cli_run_shares_output(const struct json_tree *run,
                           bool is_stderr); // several elements may have one file
// Returns true for a job of srun or salloc, whose output goes to that command.
bool cli_run_is_interactive(const struct json_tree *run);
// Opens that file, if this machine has it. Returns a descriptor, or a negative code. If the file is
// on another node, the error suggests the command `fetch`.
int cli_run_open_output(const struct json_tree *run, const struct json_tree *element,
                        const char *path, const char *fetch, struct error *err);
