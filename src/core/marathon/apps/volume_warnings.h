// SPDX-License-Identifier: Apache-2.0
//
// Warns of volumes whose paths are valid, but start no task or keep no data.

#pragma once

#include "marathon/definition/definition.h"
#include "marathon/state/rest.h"

void warn_of_volume_paths(struct rest_call *c, const Marathon__App *app);
// `lines` has the path of each VOLUME of the app's image, or is NULL.
void warn_of_image_volumes(struct rest_call *c, const Marathon__App *app, const char *lines);
