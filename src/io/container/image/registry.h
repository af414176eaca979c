// SPDX-License-Identifier: Apache-2.0
//
// A client of registries, by the distribution protocol that Docker's and OCI's share. Every call
// waits: it is for a process of its own. Texts of errors name the registry, and hold no secret.

#pragma once

#include <stdint.h>

#include "base/buf.h"
#include "container/image/reference.h"

struct registry;

// `login` is "user:password" in base64, or NULL. Nothing that moves for `stall_timeout_s` ends a
// call. Texts must stay as long as the registry.
int registry_open(const struct image_reference *image, const char *login, int64_t stall_timeout_s,
                  struct registry **ret_registry, struct error *err);
struct registry *registry_close(struct registry *registry); // NULL is fine; returns NULL

// The manifest of a tag or digest, or an index of manifests, as JSON.
int registry_get_manifest(struct registry *registry, const char *version, struct buf *out,
                          struct error *err);
// A blob into a file from its beginning, checked by its digest. -EFBIG: beyond `size_max` bytes.
int registry_get_blob(struct registry *registry, const char *digest, uint64_t size_max, int fd,
                      struct error *err);

// What a Docker configuration, {"auths":{"<registry>":{"auth":"..."}}} or the same without `auths`,
// has for that registry. 0: `ret_login` lies in `arena`, or is NULL.
int registry_find_login(const char *config, const char *registry, struct arena *arena,
                        const char **ret_login, struct error *err);
