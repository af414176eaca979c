// SPDX-License-Identifier: Apache-2.0
//
// Pulls an image into a store, from a registry or from a `docker save` archive. It blocks, so it
// runs in its own process (src/programs/mesos_image.c).

#pragma once

#include <stdint.h>

#include "container/image/store.h"

// Begins the line of progress that has the image's digest. That comes before the layers are pulled.
#define PULL_DIGEST_LINE "The digest is "

struct image_pull {
    const char *name;     // as the user wrote it
    const char *registry; // the default registry's URL, or a directory of archives
    // Docker configurations with logins, as JSON, or NULL: the image's own, whose login wins, and
    // the agent's.
    const char *configs[2];
    // The pull may be for a member. She gets no part of a private image just by naming its digest.
    bool is_for_member;
    // Its owner lacks node access, so only the default registry may be on localhost, or lead there.
    bool is_remote;
    // If the registry is unreachable or busy, the store's image of that name will do.
    bool takes_stored;
    int64_t stall_timeout_s;
    void (*say)(const char *format, ...) __attribute__((format(printf, 1, 2))); // progress
};

// -EHOSTDOWN: the registry has not answered, or has said that it is out of order.
// -ENOPKG: the registry has answered that it has no such manifest.
int image_pull(const struct image_store *store, const struct image_pull *pull, struct error *err);
// Asks for the digest of a name that has its registry, and pulls nothing. The digest is in `arena`.
int image_resolve(const struct image_pull *pull, struct arena *arena, const char **ret_digest,
                  struct error *err);
