// SPDX-License-Identifier: Apache-2.0
//
// Decides which of an image's platforms this machine can run. Images use Go's names for
// architectures, and a variant for the generation of the processor: amd64/v3, arm/v7.

#pragma once

#include "base/arena.h"
#include "proto/image.pb-c.h"

struct platform {
    const char *architecture;
    const char *features; // the processor's, from /proc/cpuinfo, separated by blanks
};

// Describes this machine, in the arena.
struct platform platform_find_own(struct arena *arena);

// Returns how well an image for `wanted` suits the machine: higher is better, and 0 means that it
// cannot run. An image that names no platform (NULL) gets PLATFORM_UNNAMED, the lowest rank above
// 0.
enum { PLATFORM_UNNAMED = 1 };
int platform_rank(const struct platform *machine, const Meseta__ImagePlatform *wanted);
// Says why this machine cannot run an image with that configuration. Returns NULL if it can.
const char *platform_find_misfit(const Meseta__ImageConfig *config, struct arena *arena);
