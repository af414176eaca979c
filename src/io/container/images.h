// SPDX-License-Identifier: Apache-2.0
//
// The agent's side of images. It runs one mesos-image per name, and all containers that want that
// image wait for it. Pulled images are cached and not requested again.

#pragma once

#include <stdbool.h>

#include "base/arena.h"
#include "base/map.h"
#include "container/containerizer.h"
#include "container/image_use.h"
#include "container/lookup.h"
#include "proto/image.pb-c.h"
#include "wire/json.h"

// An image in the store; reference-counted.
struct image {
    unsigned holders;
    struct arena *arena;
    const char *name;
    const char *id;     // identifies the version that was pulled
    const char *digest; // NULL: not known
    const char *misfit; // such as "is for linux/arm64, but ..."; NULL: this machine runs it
    const char *layers; // directories in the store's `layers`, colon-separated, top first
    const Meseta__ImageRuntime *runtime;
    bool is_private;   // it was pulled with a task's own logins
    const char *proof; // a hash of the logins that the registry has taken from a member; or NULL
    struct image_mark mark; // the store's mark at the time of the pull
    int64_t trusted_until;  // monotonic; afterwards its layers are checked again (image_tally.h)
};
struct image *image_hold(struct image *image);
struct image *image_release(struct image *image); // NULL is fine; returns NULL

struct images;
// `on_pulled` is told how long each pull took. Without options->has_images, the result only cleans
// up after an earlier agent's containers, and is NULL if no agent here had images.
struct images *images_new(struct env *env, const struct containerizer_options *options,
                          struct lookups *lookups, void (*on_pulled)(void *ctx, int64_t took_ns),
                          void *ctx);
struct images *images_free(struct images *images); // accepts NULL; no container may be waiting

// Returns a cached image, or NULL. NAME@DIGEST also finds NAME, if that has the digest.
// Call image_hold to keep it.
struct image *images_find(const struct images *images, const char *name);
// Whether a member with these logins, which may be NULL, gets it without asking its registry.
bool image_is_open_to(const struct image *image, const char *config);
// images_note records that the container uses the image; `index` is 0 for its root. After noting
// all of them, call images_look. On a thread, it copies the notes to the store and reads the
// store's struct image_mark. An image whose mark equals that one is still there, and stays as long
// as the container (image_use.h).
int images_note(const struct images *images, const char *container_id, size_t index,
                const struct image *image, struct error *err);
// The look also checks `layers`, a list like that of an image, and finds a struct images_sight.
struct images_sight {
    struct image_mark mark;
    bool is_damaged; // one of the layers has lost files
    int64_t took_ns; // the check of the layers
};
void images_look(struct images *images, const char *container_id, const char *layers,
                 struct lookup *lookup);

// A wait for a pull. The caller owns the struct.
struct image_wait {
    struct list link; // unlinked while not waiting; call list_init first
    // Runs once, from the loop. `image` is NULL on an error; call image_hold to keep it.
    void (*on_brought)(struct image_wait *wait, struct image *image, const struct error *err);
    // Runs from the loop when the pull has advanced. `digest` is NULL until it is known. May be
    // NULL.
    void (*on_progress)(struct image_wait *wait, const char *digest, const char *progress);
};
enum image_asker {
    IMAGE_FOR_ADMIN,
    IMAGE_FOR_MEMBER, // see image_pull.is_for_member
    IMAGE_FOR_GUEST,  // a member or project without node access; see image_pull.is_remote
};
// Pulls an image. With `is_cached`, one that is in the store is not requested again. `config` is
// JSON with registry logins that win over the agent's, or NULL.
void images_bring(struct images *images, const char *name, bool is_cached, enum image_asker asker,
                  const char *config, struct image_wait *wait);
void image_wait_cancel(struct image_wait *wait); // harmless if it is not waiting
// Writes {"name","progress"} for each pull.
void images_put_pulls(const struct images *images, struct json_writer *w);

// Removes all images except those in `kept` and those that a container uses.
void images_prune(struct images *images, const char *const *kept, size_t count,
                  images_answer_fn *on_done, void *ctx);
// Lists the images in the store, one line of JSON each.
void images_list(struct images *images, images_answer_fn *on_done, void *ctx);

// Returns a directory that serves as the lowest layer of every root. It holds the usual mount
// points, so that containers need not make them.
const char *images_base(const struct images *images);

// ---- places: each container's directory for its notes and writable layers ----
// Returns the path of a container's place, which images_note makes. The caller frees it.
char *images_place(const struct images *images, const char *container_id);
// Removes the place, if it exists, on threads.
void images_leave(struct images *images, const char *container_id);
uint64_t images_errors(const struct images *images); // places that could not be removed
// Removes the places of all containers that are not in the map.
void images_sweep(struct images *images, const struct map *containers);
