// SPDX-License-Identifier: Apache-2.0
//
// A client for Docker and OCI registries. It asks without a login first, and then logs in as the
// registry's challenge says. Every call blocks, so it runs in its own process. Error texts name the
// registry and hold no secret.

#pragma once

#include <stdint.h>

#include "base/buf.h"
#include "container/image/pull.h"
#include "container/image/reference.h"

struct registry;
struct transfer_watcher;

// Takes logins, the time-out and `say` from `pull`. The arguments must outlive the registry.
int registry_open(const struct image_reference *image, const struct image_pull *pull,
                  struct registry **ret_registry, struct error *err);
struct registry *registry_close(struct registry *registry); // NULL is fine; returns NULL
// Whether its login is from the image's own configuration, and not the agent's or none.
bool registry_has_own_login(const struct registry *registry);

// Gets the manifest, or the index of manifests, for a tag or digest, as JSON.
int registry_get_manifest(struct registry *registry, const char *version, struct buf *out,
                          struct error *err);
// Asks for the digest of a tag by HEAD, which Docker Hub does not count as a pull. Returns 1 if the
// registry does not tell it that way, and -EIO if it is unreachable or busy. With `has_no_retries`,
// it asks only once.
int registry_find_digest(struct registry *registry, const char *version, bool has_no_retries,
                         const char **ret_digest, struct error *err);
// Downloads a blob into the empty file and checks its digest. -EFBIG: it exceeds `size_max` bytes.
// `watcher` may be NULL.
int registry_get_blob(struct registry *registry, const char *digest, uint64_t size_max, int fd,
                      struct transfer_watcher *watcher, struct error *err);
// The same, into memory.
int registry_read_blob(struct registry *registry, const char *digest, uint64_t size_max,
                       struct buf *out, struct error *err);
