// SPDX-License-Identifier: Apache-2.0
//
// Finds an image's manifest for this machine in a registry, through any indexes above it.

#pragma once

#include "container/image/registry.h"
#include "proto/image.pb-c.h"

enum { IMAGE_CONFIG_SIZE_MAX = 8 << 20, IMAGE_LAYERS_MAX = 500 };

// `version` is a tag or digest. The manifest is in `arena`, and all its digests are valid. So is
// *ret_digest, which stands for `version` on every platform.
int manifest_find(struct registry *registry, const char *version, struct arena *arena,
                  Meseta__ImageManifest **ret_manifest, const char **ret_digest, struct error *err);
