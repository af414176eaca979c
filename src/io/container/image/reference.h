// SPDX-License-Identifier: Apache-2.0
//
// Parses image names: [registry/]repository[:tag][@digest].

#pragma once

#include <stdbool.h>

#include "base/arena.h"
#include "base/error.h"

struct image_reference {
    const char *registry;   // "registry-1.docker.io", "localhost:5000"
    const char *repository; // "library/busybox"
    const char *version;    // the digest if given, else the tag
    bool is_plain;          // use http instead of https
};

// `registry` is the default for names without one, such as "https://registry-1.docker.io". The
// result's strings are in `arena`. -EINVAL: the text says which part is invalid.
int image_reference_parse(const char *name, const char *registry, struct arena *arena,
                          struct image_reference *ret_reference, struct error *err);
bool image_names_registry(const char *name);
// Whether the host is docker.io or lies in that domain.
bool image_is_docker_hub(const char *host);
