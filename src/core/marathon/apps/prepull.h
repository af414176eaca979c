// SPDX-License-Identifier: Apache-2.0
//
// Some updates stop an instance before its successor starts, as with a volume or a published port.
// If such an update may bring another image, a small task pulls that image first. So a mistyped tag
// or a silent registry stops nothing, and the app is not down during the pull.
//
// The same task makes a lookup: it resolves the app's tag, or a new image's, for a user who has not
// changed anything yet, and is killed as soon as the digest is known.
//
// The task has no volumes, ports or variables, and runs `true`. Its instance is stopping from the
// start, so it never counts as alive. Its result is the image's digest (instances/digests.h).
//
// An instance also begins with a pull if it must know its image's VOLUMEs (image_volumes.h). That
// pull has the place and the resources of the program, and its failure is the instance's. After its
// success, a new instance runs the program on the same node.

#pragma once

#include "marathon/apps/deployed.h"

struct placing;

// Call whenever the app is settled. Returns whether its update must wait for the pull.
bool prepull_settle(struct app *app);
// Starts a lookup, unless the same is under way. `image` is NULL for the app's own.
void prepull_look_up(struct app *app, const char *image);
bool prepull_has_lookup(const struct app *app, const char *image); // since the app's last change
// Makes a task that is about to be sent a pull, if it must be one.
void prepull_complete_task(const struct launch *launch, Mesos__V1__TaskInfo *task);
// Returns the agent that the placing must use, since it has just pulled the image, or NULL.
const char *prepull_find_agent(struct placing *p);
void prepull_place(struct app *app); // launches the task, if it is due and an offer fits
