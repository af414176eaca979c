// SPDX-License-Identifier: Apache-2.0
//
// A directory as one value, which the command line writes and mesos-containerizer unpacks. Each
// entry is a kind, a size of four bytes with the highest first, a relative path, a NUL and the
// data. A directory comes before its entries. There are no links, owners or times, so the same
// files always give the same bytes.

#pragma once

#include <string.h>

#include "base/buf.h"

enum bundle_kind { BUNDLE_DIRECTORY = 'd', BUNDLE_FILE = 'f', BUNDLE_PROGRAM = 'x' };
enum { BUNDLE_HEAD_SIZE = 5 };

struct bundle_entry {
    enum bundle_kind kind;
    const char *path, *data;
    size_t size;
};

static inline void bundle_put(struct buf *bundle, struct bundle_entry entry)
{
    buf_putc(bundle, (char)entry.kind);
    for (int shift = 24; shift >= 0; shift -= 8)
        buf_putc(bundle, (char)(entry.size >> shift));
    buf_append(bundle, entry.path, strlen(entry.path) + 1);
    if (entry.size > 0)
        buf_append(bundle, entry.data, entry.size);
}

// Whether the path has no part that is empty, "." or "..".
static inline bool bundle_path_is_plain(const char *path)
{
    for (;; path++) {
        size_t size = strcspn(path, "/");
        if (size <= 2 && strspn(path, ".") == size)
            return false;
        path += size;
        if (*path == '\0')
            return true;
    }
}

// Reads the entry at *at, and moves past it. Returns false unless there is a valid entry.
static inline bool bundle_next(const char **at, const char *end, struct bundle_entry *ret_entry)
{
    const char *head = *at;
    if (end - head <= BUNDLE_HEAD_SIZE ||
        (*head != BUNDLE_DIRECTORY && *head != BUNDLE_FILE && *head != BUNDLE_PROGRAM))
        return false;
    const char *path = head + BUNDLE_HEAD_SIZE, *nul = memchr(path, '\0', (size_t)(end - path));
    size_t size = 0;
    for (size_t i = 1; i < BUNDLE_HEAD_SIZE; i++)
        size = size << 8 | (unsigned char)head[i];
    if (nul == NULL || size >= (size_t)(end - nul) || !bundle_path_is_plain(path))
        return false;
    *ret_entry = (struct bundle_entry){(enum bundle_kind)head[0], path, nul + 1, size};
    *at = nul + 1 + size;
    return true;
}
