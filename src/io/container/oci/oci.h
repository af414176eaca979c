// SPDX-License-Identifier: Apache-2.0
//
// The agent's side of OCI containers: those with ContainerInfo.oci, which run by Docker's rules in
// a user namespace. README.md has the design. The steps are those of `isolator_oci_runtime`.

#pragma once

#include "container/container.h"
#include "model/oci_rules.h"

// Adds the program's environment to the order, and takes the task's variables from an executor.
// Call it after the isolators, which set variables.
void oci_put_variables(struct container *container, struct buf *order);
// Adds ORDER_SECRET_MODE, if the container has an OciInfo that describes the secret at `target`.
void oci_put_secret_mode(const struct container *container, const char *target, struct buf *order);
// Whether the secret at `target` is not mounted, but copied into the volume there.
bool oci_copies_secret(const struct container *container, const char *target);

// ---- filter.c ----
// Appends the built-in seccomp filter (struct sock_filter) for a container with these capabilities.
int oci_compile_filter(uint64_t capabilities, struct buf *out, struct error *err);
