// SPDX-License-Identifier: Apache-2.0
//
// --volume_gid_range: groups of users through which tasks of different users share a volume. A
// volume's directory gets one of them, and so does each process that may use it.

#pragma once

#include "container/container.h"

// Reads the flag, and what an earlier agent gave.
int volume_gids_start(struct containerizer *c, struct error *err);
void volume_gids_stop(struct containerizer *c);
// The group of the directory at `path`, in which the container's process will be. 0: it needs none,
// as root does not.
int volume_gids_join(struct container *container, const char *path, gid_t *ret_gid,
                     struct error *err);
// Gives it the directory, open as `fd`. On any thread.
int volume_gids_give(int fd, const char *path, gid_t gid, struct error *err);
void volume_gids_count(const struct containerizer *c, uint64_t *ret_total, uint64_t *ret_free);
