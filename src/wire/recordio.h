// SPDX-License-Identifier: Apache-2.0
//
// RecordIO framing: "<decimal length>\n<record>", with nothing after the record.

#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/buf.h"
#include "base/error.h"

void recordio_put(struct buf *out, const void *record, size_t size);
// Writes the length line for a record of this size. Returns the line's size.
enum { RECORDIO_HEAD_MAX = 24 };
size_t recordio_put_head(char ret_head[RECORDIO_HEAD_MAX], size_t size);

struct recordio_reader {
    struct buf pending; // the record so far
    size_t wanted;      // length of the record that is being read
    size_t size_max;    // the largest record accepted
    int state;
};

void recordio_reader_init(struct recordio_reader *r, size_t size_max);
void recordio_reader_free(struct recordio_reader *r);

// True between records. A stream that ends while this is false was cut off.
bool recordio_reader_is_idle(const struct recordio_reader *r);

// Takes bytes as they arrive, and calls `on_record` for each complete record. A negative result of
// on_record stops the feed and is returned. -EBADMSG: a length isn't a plain decimal number.
// -EFBIG: a record exceeds size_max. After an error, free the reader.
int recordio_feed(struct recordio_reader *r, const void *data, size_t size,
                  int (*on_record)(void *ctx, const void *record, size_t size), void *ctx,
                  struct error *err);
