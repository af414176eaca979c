// SPDX-License-Identifier: Apache-2.0
//
// Names of images as people write them: [registry/]repository[:tag][@digest].

#pragma once

#include <stdbool.h>

#include "base/arena.h"
#include "base/error.h"

struct image_reference {
    const char *registry;   // "registry-1.docker.io", "localhost:5000"
    const char *repository; // "library/busybox"
    const char *version;    // the digest, where there is one, else the tag
    bool is_plain;          // spoken to by http
};

// `registry` is the one for names that have none: a URL like "https://registry-1.docker.io". What
// is written lies in `arena`. -EINVAL: the text says which part makes no sense.
int image_reference_parse(const char *name, const char *registry, struct arena *arena,
                          struct image_reference *ret_reference, struct error *err);
// Whether the host is docker.io or lies in that domain.
bool image_is_docker_hub(const char *host);
