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
// Returns the file's group, and in it the deployed services whose profiles are off, as they are.
// A deploy would run a failed step again, so without `keeps_failed` it is left out, with a warning.
struct json_tree *cli_stack_keep_inactive(struct cli *cli, const struct cli_stack *stack,
                                          const struct compose_stack *file, bool keeps_failed);

// ---- stack_uploads.c ----

// Replaces the provisional names of the uploads, also in the apps. It stores nothing.
int cli_stack_name_uploads(struct cli *cli, const char *owner, const struct compose_stack *file,
                           struct error *err);
int cli_stack_upload(struct cli *cli, const struct cli_stack *stack,
                     const struct compose_stack *file, struct error *err);
// Removes old uploads that neither `file` nor the stack's apps use; all uploads if `file` is NULL.
// A failure is only a warning.
void cli_stack_prune(struct cli *cli, const struct cli_stack *stack,
                     const struct compose_stack *file);

// ---- stack_images.c ----

// Fails or warns if the registry answers that it lacks an image that is new to the stack.
int cli_stack_check_new_images(struct cli *cli, const struct cli_stack *stack,
                               const struct json_tree *group, struct error *err);
// Sets `imageDigests` in the group that a deploy will send.
int cli_stack_pin_images(struct cli *cli, const struct cli_stack *stack, struct json_tree *group,
                         struct error *err);

// ---- stack_deploy.c ----

// `text` is that of the first word's file, or NULL for a directory.
int cli_stack_deploy(struct cli *cli, const char *text, double patience, struct error *err);
// Prepares a change of the group by `body`. With --wait, it watches the apps of `next_apps`.
struct cli_change cli_stack_change(struct cli *cli, const struct cli_stack *stack,
                                   const struct json_tree *body, const struct json_tree *next_apps);

// ---- stack_stop.c ----

int cli_stack_stop(struct cli *cli, const struct cli_stack *stack, struct error *err);
int cli_stack_restart(struct cli *cli, const struct cli_stack *stack, struct error *err);

// ---- stack_commands.c, stack_rollback.c ----

void cli_stack_warn(struct cli *cli, const struct app_view *service); // prints its warnings
int cli_stack_info(struct cli *cli, struct cli_stack *stack, struct error *err);
// The tasks of all services, also the failed and ended ones. Their names begin with the service.
int cli_stack_view(struct cli *cli, const char *id, struct app_view *ret_view, struct error *err);
// The view of the stack, app or pod that the first word names.
int cli_stack_view_named(struct cli *cli, struct app_view *ret_view, struct error *err);
// Fails if the group has more than the stack. A deletion or rollback of the group could delete that
// too, with persistent volumes.
int cli_stack_check_only_services(struct cli *cli, const struct cli_stack *stack,
                                  struct error *err);
int cli_stack_delete(struct cli *cli, const struct cli_stack *stack, struct error *err);
int cli_stack_versions(struct cli *cli, const struct cli_stack *stack, struct error *err);
// Chooses the version itself if `version` is NULL.
int cli_stack_rollback(struct cli *cli, const struct cli_stack *stack, const char *version,
                       struct error *err);
