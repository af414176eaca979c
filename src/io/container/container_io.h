// SPDX-License-Identifier: Apache-2.0
//
// Private to this folder: the input and output of a session, or of a container with a terminal. The
// agent holds three pipes, or the terminal's master side. A session's output is read only while
// someone listens, and at its end. Other output is always read. A thread also copies it to the
// sandbox's files.

#pragma once

#include "container/container.h"

struct container_io;

// Makes the pipes or the terminal. `ret_fds` gets the container's descriptors 0, 1 and 2, which the
// caller closes after the spawn. Takes ownership of `file_fds`, the sandbox's files.
int container_io_new(struct container *container, int file_fds[2], int ret_fds[3],
                     struct container_io **ret_io, struct error *err);
// Reads the remaining output after all processes have ended. False: some is not on disk yet.
bool container_io_is_saved(struct container_io *io);
// Tells the listeners that no more output will come.
void container_io_end(struct container_io *io);
// Returns the terminal's master side, or -1. The caller must not close it.
int container_io_terminal(const struct container_io *io);
// Like container_io_new, for a terminal that an earlier agent made. Takes both descriptors.
struct container_io *container_io_adopt(struct container *container, int terminal, int file_fd);
struct container_io *container_io_free(struct container_io *io); // NULL is fine; returns NULL
