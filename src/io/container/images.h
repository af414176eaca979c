// SPDX-License-Identifier: Apache-2.0
//
// The agent's side of images: mesos-image brings them, a process for each name at a time, and all
// who want the same one wait for it. What was brought is remembered, and not asked for again.

#pragma once

#include <stdbool.h>

#include "base/arena.h"
#include "base/map.h"
#include "container/containerizer.h"
#include "container/image_use.h"
#include "container/lookup.h"
#include "proto/image.pb-c.h"
#include "wire/json.h"

// An image that is in the store. Counted.
struct image {
    unsigned holders;
    struct arena *arena;
    const char *name;
    const char *id;     // of what the name meant when it was brought
    const char *layers; // directories in the store's `layers`, the topmost first, colons between
    const Meseta__ImageRuntime *runtime;
    struct image_mark mark; // the store's while it was there
};
struct image *image_hold(struct image *image);
struct image *image_release(struct image *image); // NULL is fine; returns NULL

struct images;
// `on_pulled` is told how long each pull took.
struct images *images_new(struct env *env, const struct containerizer_options *options,
                          void (*on_pulled)(void *ctx, int64_t took_ns), void *ctx);
struct images *images_free(struct images *images); // nobody waits any more. NULL is fine

// One that was there, for the caller to hold; or NULL.
struct image *images_find(const struct images *images, const char *name);
// Notes that the container has it. `index`: 0 for its root, others for its volumes. When that is
// done with all of them, the store's mark tells whether they are still there, and then they stay as
// long as the container: those that have the same one. A thread looks; a struct image_mark is
// found.
int images_note(const struct images *images, const char *container_id, size_t index,
                const struct image *image, struct error *err);
void images_look(struct images *images, struct lookups *lookups, struct lookup *lookup);

// Who waits. The caller's struct.
struct image_wait {
    struct list link; // unlinked while it does not wait; list_init it first
    // From the loop, once. `image` is for the callee to hold; NULL with `err`.
    void (*on_brought)(struct image_wait *wait, struct image *image, const struct error *err);
};
// Unless `is_cached`, the name is asked for anew, though it may be there. `config` has logins for
// registries that count before the agent's, as JSON; or NULL.
void images_bring(struct images *images, const char *name, bool is_cached, const char *config,
                  struct image_wait *wait);
void image_wait_cancel(struct image_wait *wait); // harmless when it does not wait
// Those that are being brought, an object each: {"name","progress"}.
void images_put_pulls(const struct images *images, struct json_writer *w);

// Removes all but those that are named, or that a container has.
void images_prune(struct images *images, const char *const *kept, size_t count,
                  images_answer_fn *on_done, void *ctx);
// Those in the store, a line of JSON each.
void images_list(struct images *images, images_answer_fn *on_done, void *ctx);

// A directory that lies below the layers of a container's root. It has the places where all roots
// have mounts, so that not each container has to make them.
const char *images_base(const struct images *images);

// ---- what containers write over their images ----
// The directory of a container's own; the caller frees it. images_note makes it.
char *images_place(const struct images *images, const char *container_id);
// Removes it on threads, where there is one.
void images_leave(struct images *images, const char *container_id);
uint64_t images_errors(const struct images *images); // how many could not be removed
// The same for containers of former agents, all but those in the map.
void images_sweep(struct images *images, const struct map *containers);
