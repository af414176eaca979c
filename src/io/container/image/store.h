// SPDX-License-Identifier: Apache-2.0
//
// Images on an agent's disk. Each part is complete or absent: it is made in staging/, synced, and
// then renamed.
//
//   layers/<digest>/    a layer, as layer.h unpacks it
//   layers/<digest>.<n> one that has lost files (image_tally.h); containers may still use it
//   configs/<digest>    an image's configuration, as it was downloaded
//   images/<name>       an image's configuration and layers (StoredImage as JSON); percent-encoded
//   images/<name>@<id>  the same for an older version that containers may still use
//   agents/<id>/        a copy of an agent's notes of the images in use (image_use.h)
//   agents/<dev>-<ino>  a link to the notes themselves; an agent may have only this
//   has-private         is there once a task's own logins have been used (pull.c)
//   pruned              the store's mark; each prune replaces it
//   staging/            parts being made or deleted, and the claims of running pulls
//
// All processes share the store's lock; one that finds itself alone clears staging/. A prune may
// run during a pull, so a pull claims every part that it finds or makes.

#pragma once

#include <stdbool.h>

#include "base/arena.h"
#include "base/error.h"
#include "proto/image.pb-c.h"

struct image_store {
    char *path; // absolute
    int lock_fd;
};

// -EAGAIN: another program holds the store's lock exclusively.
int image_store_open(struct image_store *store, const char *path, struct error *err);
// Removes what this process has left in staging/.
void image_store_close(struct image_store *store);
// Registers an agent's directory of notes (image_use.h); images noted there are not pruned.
int image_store_add_agent(const struct image_store *store, const char *places, struct error *err);

// Protects a layer or configuration from pruning until image_store_close. Call it before checking
// whether that exists.
int image_store_claim(const struct image_store *store, const char *digest, struct error *err);
// These two return paths in the arena.
const char *image_store_layer(const struct image_store *store, const char *digest,
                              struct arena *arena);
const char *image_store_config(const struct image_store *store, const char *digest,
                               struct arena *arena);
// Whether the layer is there with all its files. One that has lost some is moved aside, so that it
// can be pulled again; *ret_was_damaged tells that.
bool image_store_has_layer(const struct image_store *store, const char *digest,
                           bool *ret_was_damaged);
// Returns a new path in staging/.
const char *image_store_stage(const struct image_store *store, struct arena *arena);

// Syncs a staged file or directory and renames it to `place`. If that exists already, the staged
// copy is discarded.
int image_store_put(const char *staged, const char *place, struct error *err);

int image_store_write(const struct image_store *store, const Meseta__StoredImage *image,
                      struct error *err);
// -ENOENT: no image has that name, or a part of it is missing.
int image_store_read(const struct image_store *store, const char *name, struct arena *arena,
                     Meseta__StoredImage **ret_image, struct error *err);
// The same, in the form that the agent needs.
int image_store_describe(const struct image_store *store, const char *name, struct arena *arena,
                         Meseta__BroughtImage **ret_image, struct error *err);
// If the name is NAME@DIGEST, and the store's NAME has that digest, stores it under this name too.
int image_store_add_pinned(const struct image_store *store, const char *name, struct error *err);
// Lists all images, sorted by name.
int image_store_list(const struct image_store *store, struct arena *arena,
                     Meseta__StoredImage ***ret_images, size_t *ret_count, struct error *err);

// Counts how often containers use this version of the image.
size_t image_store_count_uses(const struct image_store *store, const Meseta__StoredImage *image);

// Removes all images except those that are named, used by a container, or being pulled. Also
// removes the layers that no remaining image needs.
int image_store_prune(const struct image_store *store, const char *const *kept, size_t kept_count,
                      struct error *err);
