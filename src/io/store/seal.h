// SPDX-License-Identifier: Apache-2.0
//
// The seal of a backup: the table `backup`, with the time and a checksum of all records. A daemon
// that opens a file switches it to a write-ahead log, and the seal then counts no longer. These
// functions work on the bytes of a file, and take time in proportion to them.

#pragma once

#include <stdint.h>

#include "base/arena.h"
#include "store/store.h"

enum { SEAL_HEADER_SIZE = 100 };

struct sealed {
    int64_t taken_at; // ms since 1970; 0: the file has no seal
    struct store_item *items;
    size_t count;
};

// Replaces the bytes, which are from mem_alloc, by those of a sealed file.
int seal_add(void **data, size_t *size, int64_t taken_at, struct error *err);
int seal_add_now(void **data, size_t *size, struct error *err);

// -EBADMSG: the file is empty or cut. It needs only the header, and does not refuse other content.
int seal_check_size(const void *header, size_t file_size, struct error *err);
bool seal_is_possible(const void *header, size_t file_size); // no daemon has had the file open
// Checks everything, and reads the records into the arena. -EBADMSG: the text says what is wrong.
int seal_read(const void *data, size_t size, struct arena *arena, struct sealed *ret_sealed,
              struct error *err);
