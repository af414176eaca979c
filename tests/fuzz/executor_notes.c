// SPDX-License-Identifier: Apache-2.0
//
// Any bytes as a sandbox's stderr. The filter gives the same text wherever a piece ends, and a
// harmless line has no control character but tabs.

#include <stdint.h>
#include <string.h>

#include "base/check.h"
#include "remote/cli_notes.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void filter(const uint8_t *data, size_t size, size_t step, struct buf *out)
{
    AUTO_BUF struct buf held = BUF_INIT;
    for (size_t at = 0; at < size; at += step) {
        bool is_last = size - at <= step;
        buf_append(&held, data + at, is_last ? size - at : step);
        cli_notes_filter(&held, is_last, out);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO_BUF struct buf whole = BUF_INIT, pieces = BUF_INIT, line = BUF_INIT, check = BUF_INIT;
    filter(data, size, size, &whole);
    filter(data, size, 7, &pieces);
    CHECK(whole.size == pieces.size && whole.size <= size);
    CHECK(whole.size == 0 || memcmp(whole.data, pieces.data, whole.size) == 0);
    cli_notes_put_check((const char *)data, size, &check);
    cli_notes_put_harmless((const char *)data, size, false, &line);
    for (size_t i = 0; i < line.size; i++)
        CHECK((unsigned char)line.data[i] >= ' ' || line.data[i] == '\t');
    return 0;
}
