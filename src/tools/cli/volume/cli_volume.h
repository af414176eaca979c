// SPDX-License-Identifier: Apache-2.0
//
// What the files of `mesos volume` share. A *row* is a volume as /v2/volumes shows it: a named
// volume, a further copy of a volume, or an app's own volume.

#pragma once

#include "cli/frame/shared/cli_parts.h"

// ---- asking the service and the agents (volume_ask.c) ----

// Returns the row whose `key` has that value, or NULL.
const struct json_tree *cli_volume_row_with(const struct json_tree *rows, const char *key,
                                            const char *value);
// Resolves the first word: a name, an id, the beginning of an id, or the id of an app. A word that
// could be a name is never taken for a beginning, so that a slip hits no other volume.
int cli_volume_match(struct cli *cli, const struct json_tree *rows,
                     const struct json_tree **ret_row, struct error *err);
int cli_volume_find(struct cli *cli, const struct json_tree **ret_row, struct error *err); // both
bool cli_volume_is(const struct json_tree *row, const char *state);
// The apps and jobs that mount the volume, separated by commas, or NULL.
const char *cli_volume_users(struct cli *cli, const struct json_tree *row);

struct volume_change {
    const char *method;
    const char *name; // NULL for a new volume
    const char *verb; // follows the name in the path; may be NULL
    struct json_tree *body;
    int status_if_done; // the refusal that a repeated request gets if the first has arrived
};
// Sends the change, and repeats it during an election. `ret_row` may be NULL. It gets a null value
// if the answer was lost.
int cli_volume_change(struct cli *cli, const struct volume_change *change,
                      const struct json_tree **ret_row, struct error *err);

int cli_volume_find_agent(struct cli *cli, const struct json_tree *row, struct address *ret_agent,
                          struct error *err);
// Gets the agent's own entry for the volume, or NULL if the agent has no such volume.
int cli_volume_ask_agent(struct cli *cli, const struct json_tree *row,
                         const struct json_tree **ret_entry, struct error *err);
// Adds "used", in bytes, and "path" to the rows whose agents answer within seconds.
void cli_volume_measure(struct cli *cli, const struct json_tree *rows);

// ---- changes (volume_change.c) ----

int cli_volume_read_size(const char *text, int64_t *ret_megabytes, struct error *err);
// Creates the volume, by --node and --project, and waits until it exists. `user` may be NULL.
int cli_volume_make(struct cli *cli, const char *name, const char *user, int64_t megabytes,
                    const struct json_tree **ret_row, struct error *err);
// The same for the command's first word, if it has the flag --size. A lack of disk names that flag.
int cli_volume_make_sized(struct cli *cli, int64_t megabytes, const struct json_tree **ret_row,
                          struct error *err);
// Resizes the volume, and waits until it has that size.
int cli_volume_set_size(struct cli *cli, const struct json_tree *row, int64_t megabytes,
                        struct error *err);
// Returns to the size in `row`, even if the volume holds more. A failure is ignored.
void cli_volume_undo_growth(struct cli *cli, const struct json_tree *row);

// ---- commands ----

int cli_volume_list(struct cli *cli, struct error *err);
int cli_volume_info(struct cli *cli, struct error *err);
int cli_volume_create(struct cli *cli, struct error *err);
int cli_volume_resize(struct cli *cli, struct error *err);
int cli_volume_use(struct cli *cli, struct error *err);
int cli_volume_remove(struct cli *cli, struct error *err);
int cli_volume_move(struct cli *cli, struct error *err);
int cli_volume_backup(struct cli *cli, struct error *err);
int cli_volume_backups(struct cli *cli, struct error *err);
int cli_volume_restore(struct cli *cli, struct error *err);
int cli_volume_run_export(struct cli *cli, struct error *err);
int cli_volume_run_import(struct cli *cli, struct error *err);
