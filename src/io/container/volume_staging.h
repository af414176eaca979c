// SPDX-License-Identifier: Apache-2.0
//
// Replaces the content of a persistent volume, so that a crash leaves the old content or the new.
// The new content is written to `new` in a staging directory, which only the agent can enter.
//
// Usually that directory is in the volume's record, and one rename exchanges the two contents. A
// volume that is a mount point has it inside, and the entries are moved one by one. There the
// directory's name tells how far that has come, and volume_staging_finish does the rest:
//
//   new ──synced──> ready ──the old entries are in `old`──> moving ──all are moved──> removed
//
// All functions may block, and are safe on any thread.

#pragma once

#include "container/volume_record.h"

#define VOLUME_STAGING_INSIDE ".meseta-staging"

struct volume_staging {
    const struct volume_place *place;
    bool is_inside;
    int lock_fd;
    int data_fd, record_fd, staging_fd;
    int new_fd; // write the content here
};

// Whether the volume is the root of a file system, and so has entries that are not its owner's.
bool volume_is_mount_point(const struct volume_place *place);
// Call volume_staging_end in any case. -EBUSY: another process is writing new content.
int volume_staging_begin(const struct volume_place *place, struct volume_staging *staging,
                         struct error *err);
// Syncs the new content, and durably puts it in place.
int volume_staging_commit(struct volume_staging *staging, struct error *err);
// Deletes the old content after a commit, or else the new.
void volume_staging_end(struct volume_staging *staging);

// Completes a commit that a crash has interrupted. Call it before the volume is used.
int volume_staging_finish(const struct volume_place *place, struct error *err);
// Like volume_staging_finish, and also deletes what a crash has left.
void volume_staging_sweep(const struct volume_place *place);
