// SPDX-License-Identifier: Apache-2.0
//
// ?embed=app.rollout and ?embed=pod.rollout: which tasks have another definition than the current
// one. Clients cannot tell that from versions, since a scaling or a rollback gives a new version to
// an old definition.

#pragma once

#include "marathon/apps/rest_change.h"

// Adds the member `rollout` to the object in the answer, if the request asks for it. An outline
// gets none.
void rest_add_rollout(struct rest_call *c, const struct app *app);
