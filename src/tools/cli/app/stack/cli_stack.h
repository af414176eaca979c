// SPDX-License-Identifier: Apache-2.0
//
// Stacks: the groups of apps that Compose files become. README.md has their names.

#pragma once

#include "cli/app/cli_app.h"
#include "cli/frame/shared/stack_find.h"
#include "compose/compose.h"

// ---- stack_names.c ----

// Gives the translated apps their owner, label and volume names.
void cli_stack_qualify(struct arena *arena, const struct compose_stack *file, const char *owner,
                       struct cli_stack *ret_stack);

// ---- stack_uploads.c ----

// Replaces the provisional names of the uploads, also in the apps. It stores nothing.
int cli_stack_name_uploads(struct cli *cli, const char *owner, const struct compose_stack *file,
                           struct error *err);
int cli_stack_upload(struct cli *cli, const struct cli_stack *stack,
                     const struct compose_stack *file, struct error *err);
// Removes the uploads that no release needs; all of them if `is_deleted`. A failure is a warning.
void cli_stack_prune(struct cli *cli, const struct cli_stack *stack, bool is_deleted);

// ---- stack_deploy.c ----

// `text` is that of the first word's file, or NULL for a directory.
int cli_stack_deploy(struct cli *cli, const char *text, struct error *err);

// ---- stack_release.c ----

struct cli_release {
    const char *method, *rest; // `rest` follows the stack's path
    const char *body;          // may be NULL
    // These are set by cli_stack_release.
    const struct json_tree *last; // the release as it was last seen; NULL: none was made
    bool has_changed;
};
// Sends the request, and waits until its tags are resolved; with --wait, until it has ended. With
// --dry-run, it shows what would change.
int cli_stack_release(struct cli *cli, const struct cli_stack *stack, struct cli_release *release,
                      struct error *err);
// Prints the last line about a release. Returns `code`, which is the command's result.
int cli_stack_report(struct cli *cli, const struct cli_stack *stack,
                     const struct cli_release *release, int code, const char *done);
// Both of these, for a POST.
int cli_stack_act(struct cli *cli, const struct cli_stack *stack, const char *rest,
                  const char *done, struct error *err);
// Waits until the service judges a change of one app of a stack. `answer` is that of the change.
int cli_stack_await_service(struct cli *cli, const char *id, const struct json_tree *answer,
                            struct error *err);

// ---- stack_commands.c, stack_rollback.c ----

void cli_stack_warn(struct cli *cli, const struct app_view *service); // prints its warnings
int cli_stack_info(struct cli *cli, struct cli_stack *stack, struct error *err);
// The tasks of all services, also the failed and ended ones. Their names begin with the service.
int cli_stack_view(struct cli *cli, const char *id, struct app_view *ret_view, struct error *err);
// The view of the stack, app or pod that the first word names.
int cli_stack_view_named(struct cli *cli, struct app_view *ret_view, struct error *err);
int cli_stack_read(struct cli *cli, const struct cli_stack *stack, struct json_tree **ret_record,
                   struct error *err); // with its releases
int cli_stack_delete(struct cli *cli, const struct cli_stack *stack, struct error *err);
int cli_stack_versions(struct cli *cli, const struct cli_stack *stack, struct error *err);
// `version` is a release's number or time, or NULL for the last good one.
int cli_stack_rollback(struct cli *cli, const struct cli_stack *stack, const char *version,
                       struct error *err);
