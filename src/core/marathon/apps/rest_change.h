// SPDX-License-Identifier: Apache-2.0
//
// What the handlers of apps, pods and groups share.

#pragma once

#include "marathon/apps/change.h"
#include "marathon/state/rest.h"

// ---- rest_change.c ----
// Returns NULL after it has answered 404, or 403 to a change by somebody else than its owner.
struct app *rest_find_app(struct rest_call *c, const char *id);
// Answers with the version of an app or pod that the path names, or with 404.
void rest_show_version(struct rest_call *c, const struct app *app);
unsigned rest_embedded(const struct rest_call *c);   // the SHOW_... flags that ?embed= asks for
bool rest_embeds_changes(const struct rest_call *c); // ?embed=plan.changes
// The input of rest_read_app and rest_read_pod. These turn it into a change, or set an error
// response and return false.
struct rest_update {
    struct json_tree *given;
    const char *id;      // NULL: it is in `given`
    const char *base;    // the group that relative ids are resolved against
    bool is_partial;     // omitted fields keep their values
    struct place *place; // of `given` in the body
};
bool rest_read_app(struct rest_call *c, struct rest_update *update, struct change *ret_change);
bool rest_read_pod(struct rest_call *c, struct rest_update *update, struct change *ret_change);
// `groups` is as in struct change_set.
bool rest_change(struct rest_call *c, struct change *changes, size_t count,
                 const struct map *groups);
// The same for a set with its changes, and with what does not follow from the request.
bool rest_change_set(struct rest_call *c, struct change_set *set);

void rest_app_tasks(struct rest_call *c); // /v2/apps/ID/tasks, in rest_tasks.c

// ---- warnings.c ----
void warn_of_orphans(struct rest_call *c); // tasks and volumes that belong to nothing
void warn_of_app(struct rest_call *c, const struct app *app);
// Before the changes are made, while the ports that are to be assigned are still 0.
void warn_of_service_ports(struct rest_call *c, const struct change *changes, size_t count);
void warn_of_group(struct rest_call *c, const char *id);
void warn_of_kept_unknown(struct rest_call *c, const struct app *app);
void warnings_keep_unknown(struct app *app, const struct change *change); // after the change
