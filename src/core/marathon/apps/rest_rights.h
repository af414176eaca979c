// SPDX-License-Identifier: Apache-2.0
//
// Which apps, pods, groups and deployments the asker may change. A function that returns false has
// set an error response.

#pragma once

#include "marathon/apps/change.h"
#include "marathon/state/asker.h"
#include "marathon/state/findings.h"

bool rights_check_app(struct rest_call *c, const struct app *app); // NULL is fine
// Call for a definition that a request has. `former` has supplied omitted fields, or is NULL.
bool rights_take_definition(struct rest_call *c, Marathon__App *definition,
                            const struct json_tree *given, const Marathon__App *former);
// Gives users to an admin's definitions that name none (rest_handover.c). Call it before the
// checks.
void rights_choose_users(struct rest_call *c, const struct change *changes, size_t count);
bool rights_check_changes(struct rest_call *c, const struct change *changes, size_t count);
// Its last part (rest_handover.c): an admin takes no app from its user unawares.
bool rights_check_handovers(struct rest_call *c, const struct change *changes, size_t count);
bool rights_check_group(struct rest_call *c, const char *id);
// Raises a trouble if members have made the app, and its id is now kept for another owner.
void rights_report_id(struct findings *f, const struct app *app);
// Returns the one user of all that the deployment changes, before and after; or NULL. Only
// a member needs to know, so for all others it is NULL.
const char *deployment_user(const struct rest_call *c, const struct deployment *d);
bool rights_check_rollback(struct rest_call *c, const struct deployment *d);
