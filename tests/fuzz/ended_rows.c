// SPDX-License-Identifier: Apache-2.0
//
// Any bytes as a master's journal of ended tasks, and as the body of one row with a right checksum.
// What is read gives the same bytes when it is written.

#include <string.h>
#include <zlib.h>

#include "base/check.h"
#include "base/mem.h"
#include "store/ended_rows.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_rows(const void *data, size_t size)
{
    AUTO_FREE struct ended_task *tasks = NULL;
    AUTO_BUF struct buf again = BUF_INIT;
    size_t count = ended_rows_read(data, size, &tasks);
    for (size_t i = 0; i < count; i++)
        ended_row_put(&tasks[i], &again);
    CHECK(count == 0 || (again.size <= size && memcmp(again.data, data, again.size) == 0));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint32_t head[] = {(uint32_t)size, (uint32_t)crc32(0, data, (uInt)size)};
    AUTO_BUF struct buf row = BUF_INIT;
    buf_append(&row, head, sizeof(head));
    buf_append(&row, data, size);
    check_rows(data, size);
    check_rows(row.data, row.size);
    return 0;
}
