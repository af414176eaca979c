// SPDX-License-Identifier: Apache-2.0
//
// Scoped file descriptors, reading and writing whole files, and directory trees. The cores must not
// use this.

#pragma once

#include <stddef.h>
#include <sys/types.h>

#include "base/error.h"

void fd_close_at(int *fd); // closes when >= 0
#define AUTO_CLOSE __attribute__((cleanup(fd_close_at)))
// Opens /dev/null for each of standard input, output and error that is closed. Otherwise the next
// socket or file would get that number, and output would go there. With O_RDONLY in `flags`, writes
// still fail.
void fd_fill_standard(int flags);

#define TAKE_FD(fd)                                                                                \
    ({                                                                                             \
        int taken_ = (fd);                                                                         \
        (fd) = -1;                                                                                 \
        taken_;                                                                                    \
    })

// The whole file, NUL-terminated; the caller frees with mem_free. -EFBIG beyond `limit` bytes.
int file_read(const char *path, size_t limit, char **ret_data, size_t *ret_size, struct error *err);
// Writes a new or existing file in place (for cgroup files and pid files).
[[nodiscard]] int file_write(const char *path, const void *data, size_t size, struct error *err);
// Writes a temporary file, syncs it and renames it, so readers see either the old or the new
// content.
[[nodiscard]] int file_replace(const char *path, const void *data, size_t size, mode_t mode,
                               struct error *err);
// mkdir -p; directories that exist are fine.
int path_make_directories(const char *path, mode_t mode, struct error *err);
// The same with mode 0755, except that the last directory gets 0700, even if it exists already.
int path_make_private_directory(const char *path, struct error *err);
// Like rename(), but also moves a directory that lacks write permission. Returns 0 or -errno.
[[nodiscard]] int path_move(const char *from, const char *to);
// rm -rf without following symbolic links; a path that is not there is fine.
int path_remove_tree(const char *path, struct error *err);

// The directory of this program's executable, or "" if unknown. The caller frees it.
char *path_own_directory(void);
