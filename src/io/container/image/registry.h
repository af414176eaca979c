// SPDX-License-Identifier: Apache-2.0
//
// A client for Docker and OCI registries. Every call blocks, so it runs in its own process. Error
// texts name the registry and hold no secret.

#pragma once

#include <stdint.h>

#include "base/buf.h"
#include "container/image/reference.h"

struct registry;

// `login` is "user:password" in base64, or NULL. A call fails when it stalls for `stall_timeout_s`.
// The arguments must outlive the registry.
int registry_open(const struct image_reference *image, const char *login, int64_t stall_timeout_s,
                  struct registry **ret_registry, struct error *err);
struct registry *registry_close(struct registry *registry); // NULL is fine; returns NULL

// Gets the manifest, or the index of manifests, for a tag or digest, as JSON.
int registry_get_manifest(struct registry *registry, const char *version, struct buf *out,
                          struct error *err);
// Downloads a blob into the file and checks its digest. -EFBIG: it exceeds `size_max` bytes.
int registry_get_blob(struct registry *registry, const char *digest, uint64_t size_max, int fd,
                      struct error *err);

// Finds the registry's login in a Docker configuration: {"auths":{"<registry>":{"auth":"..."}}}, or
// the same without "auths". *ret_login is in `arena`, or NULL if there is none.
int registry_find_login(const char *config, const char *registry, struct arena *arena,
                        const char **ret_login, struct error *err);
