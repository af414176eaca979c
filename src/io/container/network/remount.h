// SPDX-License-Identifier: Apache-2.0
//
// A container without an image has its own files mounted on some files of the node's /etc. When the
// node replaces such a file, the kernel removes that mount. `mesos-network remount` restores it.

#pragma once

#include <stddef.h>

// `words` has triples: the pid of a container's process, the source, and the target. The source is
// mounted read-only if that process sees the node's file at the target. This blocks, logs each
// failure, and returns the last one.
int network_remount(char *const *words, size_t count);
