// SPDX-License-Identifier: Apache-2.0
//
// With the runtime oci, all tasks of one configuration of an app run the same image. The first task
// is launched with the tag, and the others wait. Its agent asks the registry, with the task's
// login, and reports the digest (model/image_report.h). That is stored, and all later tasks are
// launched with it. The service itself never asks a registry.

#pragma once

#include "marathon/instances/instance.h"
#include "marathon/state/stored.h"

extern const struct stored_kind stored_digests;

const char *app_digest(const struct app *app, int64_t configured_at); // NULL: none is known
// Records a valid digest for a configuration that has none, and has it stored.
void app_set_digest(struct app *app, int64_t configured_at, const char *digest);
void app_load_digest(struct app *app, int64_t configured_at, const char *digest); // stores nothing
// Returns the IMAGE_VOLUMES_LABEL of the newest image that is known, or NULL.
const char *app_image_volumes(const struct app *app);
// The same for the current configuration's digest. It is "" for an image without a VOLUME.
const char *app_find_current_volumes(const struct app *app);
// Keeps the digest of that configuration, in place of another, even if its version expires.
void app_pin_digest(struct app *app, int64_t configured_at);
void digests_free(struct app *app);

// Whether the version's image has a tag, which no agent has resolved yet.
bool app_lacks_digest(const struct app *app, const struct version *version);
// Returns the newest digest that a kept version has for the same name of an image, or NULL.
const char *app_find_former_digest(const struct app *app, const struct version *version);
// Whether a task is being launched to resolve it, so that no other may start.
bool app_awaits_digest(const struct app *app, const struct version *version);

// Takes the digest and a pull's progress from a status. Returns true if the task has just been
// launched with another image than its siblings; then call instance_repeat_launch.
bool instance_take_image(struct instance *i, const Mesos__V1__TaskStatus *status);
void instance_repeat_launch(struct instance *i);
// Returns the longest-staging instance whose agent pulls its image, or NULL.
const struct instance *app_find_pulling(const struct app *app);
