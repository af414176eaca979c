// SPDX-License-Identifier: Apache-2.0
//
// Image layers on disk, in the format of overlayfs. A removed file is a whiteout: a device file
// 0/0. A directory that hides the lower layers has the "opaque" attribute. A store that is itself
// on overlayfs supports neither. There the archive's marker files stay (".wh.NAME",
// ".wh..wh..opq"), and mesos-containerizer copies the layers (src/programs/contain_copy.c).

#pragma once

#include <sys/types.h>

#include "base/error.h"

// Unpacks the archive `fd` into the empty directory. A child does it under chroot, so no entry can
// escape. Takes ownership of `fd`. layer_wait returns the result.
int layer_begin(int fd, const char *directory, pid_t *ret_pid, int *ret_reply_fd,
                struct error *err);
int layer_wait(pid_t pid, int reply_fd, struct error *err);
