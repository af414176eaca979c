// SPDX-License-Identifier: Apache-2.0
//
// Records which images containers use. An agent has a directory of "places", one per container with
// images. A place holds a link per image, with the target "<version id>/<name>". A prune reads the
// links of all agents that use the store. It may run in a container that cannot see their work
// directories, so each agent copies its links to agents/<its own id> in the store.
//
// A prune first renews the store's mark, then reads the links. An agent first makes its links, then
// reads the mark. If the mark has not changed since the pull, the image is there and will stay.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/error.h"

#define IMAGE_STORE_DEFAULT "/var/lib/mesos/images"
#define IMAGE_USE_MARK "pruned" // the file's name in the store

struct image_mark {
    uint64_t file;
    int64_t time_ns;
};
// The mark is all zero if the store was never pruned.
struct image_mark image_use_read_mark(const char *store);
bool image_use_is_same(struct image_mark a, struct image_mark b);

// Makes the place, and notes the image in it. `index` is 0 for the container's root, and higher for
// its volumes.
int image_use_note(const char *place, size_t index, const char *id, const char *name,
                   struct error *err);
// Whether the container has a root from an image.
bool image_use_has_root(const char *place);
// Calls `found` for each link in all places; `use` is "<container>/<link>". -ENOENT: there is no
// such directory.
typedef void image_use_fn(void *ctx, const char *use, const char *id, const char *name);
int image_use_list(const char *places, image_use_fn *found, void *ctx);
// Makes the store's copy of a container's links equal to its place, which may be gone. A
// `container_id` of "" means all containers. Does nothing if the store does not exist yet.
int image_use_copy(const char *places, const char *container_id, const char *store,
                   const char *agent_id, struct error *err);
// Removes all copies of an agent from the store.
void image_use_drop_agent(const char *store, const char *agent_id);
