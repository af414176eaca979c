// SPDX-License-Identifier: Apache-2.0
//
// Image layers on disk, in the format of overlayfs. A removed file is a whiteout: a device file
// 0/0. A directory that hides the lower layers has the "opaque" attribute. A store that is itself
// on overlayfs supports neither, and an ordinary user may lack the attribute (image_attributes.h).
// Then the archive's marker files stay (".wh.NAME", ".wh..wh..opq"), and mesos-containerizer copies
// the layers (src/programs/contain_copy.c).
//
// A directory is *implied* if the archive has entries in it, but none for the directory itself. It
// gets mode 0755 and a mark, by which stack.h gives it the attributes of the layers below.

#pragma once

#include <stdbool.h>
#include <sys/types.h>

#include "base/error.h"

// Unpacks the archive `fd` into the empty directory. A child does it under chroot, so no entry can
// escape. Takes ownership of `fd`. layer_wait returns the result.
int layer_begin(int fd, const char *directory, pid_t *ret_pid, int *ret_reply_fd,
                struct error *err);
int layer_wait(pid_t pid, int reply_fd, struct error *err);

// These take a directory of an unpacked layer. A root counts as implied if any directory in it is.
bool layer_is_implied(const char *directory);
bool layer_is_opaque(const char *directory);
bool layer_has_whiteout_file(const char *directory, const char *name); // ".wh.NAME"
