// SPDX-License-Identifier: Apache-2.0
//
// Layers of images on disk, in the form of overlayfs: what a layer removes from those below it is a
// device file 0/0, and a directory that hides theirs says so in an attribute. On an overlayfs
// itself there can be neither: there the files stay by which archives say the same (".wh.NAME",
// ".wh..wh..opq"), and mesos-containerizer copies such layers (src/programs/contain_copy.c).

#pragma once

#include <sys/types.h>

#include "base/error.h"

// Unpacks the archive `fd` into the empty directory, in a child process whose root it is: nothing
// in the archive leads out of it. Takes `fd` over. layer_wait tells how it went.
int layer_begin(int fd, const char *directory, pid_t *ret_pid, int *ret_reply_fd,
                struct error *err);
int layer_wait(pid_t pid, int reply_fd, struct error *err);
