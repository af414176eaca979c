// SPDX-License-Identifier: Apache-2.0
//
// By whose rules the agent runs an image: Docker's with the `runtime` "oci", and otherwise Mesos'.
// A definition that names no runtime gets the default once, when it is new. From then on it has the
// field, so a change of the default affects nothing that is stored.

#pragma once

#include "marathon/definition/definition.h"

#define RUNTIME_OCI "oci"

bool runtime_is_oci(const Marathon__Container *container);    // which may be NULL
bool runtime_has_tag(const Marathon__Container *container);   // it is oci, and names no digest
bool runtime_publishes(const Marathon__Container *container); // it is oci, with a fixed `hostPort`
// Sets the runtime of a `container` that has an image and names none. The runtime of `former`
// stays, if that has an image. Both containers may be NULL.
void runtime_choose(Marathon__Container *container, const Marathon__Container *former,
                    bool prefers_oci);
// Gives the bridge to an app with the runtime oci that names neither networks nor ports of the
// host, if it has port mappings, has had the bridge, or `prefers_oci`. Call it before a partial
// update is merged; such an update keeps its networks, unless it brings mappings to the host's
// network.
void runtime_choose_network(struct arena *arena, Marathon__App *app,
                            const struct definition_order *order, bool prefers_oci);
// Sets the defaults that depend on the runtime.
void runtime_fit(struct arena *arena, Marathon__Container *container);
// Refuses a `user` of an app that can only be meant for the inside of its image.
void runtime_check_owner(struct problems *p, const Marathon__App *app, const struct place *at);
void runtime_check(struct problems *p, const Marathon__App *app, const struct place *at);

// ---- jobs ----
bool runtime_run_has_image(const Marathon__Run *run);
// As runtime_choose. An image in `ucr` moves to `container` if it gets Docker's rules. `former` is
// NULL for a new job.
void runtime_choose_for_run(struct arena *arena, Marathon__Run *run, const Marathon__Run *former,
                            bool prefers_oci);
// Checks and normalizes `run.container`, before the run is completed.
void runtime_fit_run(struct problems *p, Marathon__Run *run);
