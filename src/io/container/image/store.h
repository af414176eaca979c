// SPDX-License-Identifier: Apache-2.0
//
// Images on an agent's disk. All in a store is whole or absent: it is made beside, synced and moved
// to its name.
//
//   layers/<digest>/    a layer, as layer.h unpacks it
//   configs/<digest>    an image's configuration, as it came
//   images/<name>       which of them an image has (StoredImage as JSON); the name percent-encoded
//   images/<name>@<id>  the same of a former state of it, which containers may still have
//   agents/<id>         a link to where an agent notes what its containers have (image_use.h)
//   pruned              a new file at each removal
//   staging/            what is being made, or goes; and what processes claim that pull
//
// All who are at work share the store's lock, and who finds that he is alone clears staging/.
// Images are removed while others are pulled: a pull claims what it finds or makes.

#pragma once

#include <stdbool.h>

#include "base/arena.h"
#include "base/error.h"
#include "proto/image.pb-c.h"

struct image_store {
    char *path; // absolute
    int lock_fd;
};

// -EAGAIN: an earlier release removes images, and lets nobody in meanwhile.
int image_store_open(struct image_store *store, const char *path, struct error *err);
// Removes what this process has left in staging/.
void image_store_close(struct image_store *store);
// From now on what the containers noted below `places` have is not removed.
int image_store_add_agent(const struct image_store *store, const char *places, struct error *err);

// A layer or configuration that this process is about to look for: nobody removes it until
// image_store_close.
int image_store_claim(const struct image_store *store, const char *digest, struct error *err);
// Paths in the arena.
const char *image_store_layer(const struct image_store *store, const char *digest,
                              struct arena *arena);
const char *image_store_config(const struct image_store *store, const char *digest,
                               struct arena *arena);
// A new name in staging/.
const char *image_store_stage(const struct image_store *store, struct arena *arena);

// Moves what was staged to its place for good. That it is there already is fine: then this one
// goes.
int image_store_put(const char *staged, const char *place, struct error *err);

int image_store_write(const struct image_store *store, const Meseta__StoredImage *image,
                      struct error *err);
// -ENOENT: there is none of that name, or a part of it is gone.
int image_store_read(const struct image_store *store, const char *name, struct arena *arena,
                     Meseta__StoredImage **ret_image, struct error *err);
// The same, as an agent needs to know it.
int image_store_describe(const struct image_store *store, const char *name, struct arena *arena,
                         Meseta__BroughtImage **ret_image, struct error *err);
// All of them, by name.
int image_store_list(const struct image_store *store, struct arena *arena,
                     Meseta__StoredImage ***ret_images, size_t *ret_count, struct error *err);

// How often containers have just this one.
size_t image_store_count_uses(const struct image_store *store, const Meseta__StoredImage *image);

// Removes all images but those that are named, that containers have or that are being pulled, and
// what only they had.
int image_store_prune(const struct image_store *store, const char *const *kept, size_t kept_count,
                      struct error *err);
