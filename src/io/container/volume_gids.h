// SPDX-License-Identifier: Apache-2.0
//
// --volume_gid_range: groups through which tasks of different users share a volume. The volume's
// directory gets one of the groups, and so does each process that may use it.

#pragma once

#include "container/container.h"

// Parses the flag, and loads the assignments of an earlier agent.
int volume_gids_start(struct containerizer *c, struct error *err);
void volume_gids_stop(struct containerizer *c);
// Finds the group of the directory at `path`, and adds it to the container's groups. Gives 0 if the
// container needs none, as with root. It uses the work directory, so call it right after a thread
// has.
int volume_gids_join(struct container *container, const char *path, gid_t *ret_gid,
                     struct error *err);
// Gives the open directory `fd` to that group. Safe on any thread.
int volume_gids_give(int fd, const char *path, gid_t gid, struct error *err);
void volume_gids_count(const struct containerizer *c, uint64_t *ret_total, uint64_t *ret_free);
