// SPDX-License-Identifier: Apache-2.0
//
// Named volumes for the VOLUMEs of an image, unless `autoVolume` is off. Only an agent reads the
// image, so a pull (prepull.h) tells their paths. The service then adds the volumes to the
// definition, in place, before it launches the program.
//
// Later definitions inherit these entries, as a container of Docker Compose inherits its
// predecessor's anonymous volumes.

#pragma once

#include "marathon/instances/instance.h"

// Lists the paths that would lose their data. `lines` is an IMAGE_VOLUMES_LABEL, or NULL.
struct json_tree *image_volumes_find_unmounted(struct arena *arena, const Marathon__App *app,
                                               const char *lines);
// Whether the current definition may not start before its image's VOLUMEs are known.
bool image_volumes_are_unknown(const struct app *app);
// Whether they are known, and the definition still lacks a volume for one of them.
bool image_volumes_are_missing(const struct app *app);
void image_volumes_add(struct app *app); // those that are missing
// Gives the app's next definition the volumes that were added to its current one.
void image_volumes_inherit(struct arena *arena, const struct app *app, Marathon__App *next);
// Finds the volumes that earlier apps of this id have left, if `next` wants such volumes. Adds each
// app's user to `left`, or "" if it had none, with the name of one of its volumes.
void image_volumes_find_left(const struct marathon *m, const char *id, const Marathon__App *next,
                             struct map *left);
// Returns -EINVAL if several instances would share a volume that nobody has asked for.
int image_volumes_check(const Marathon__App *next, struct error *err);
