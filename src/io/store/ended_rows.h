// SPDX-License-Identifier: Apache-2.0
//
// Ended tasks as plain bytes, which are cheap to append to a file. The master keeps them there
// until they are in the database (store/ended.h).

#pragma once

#include "base/buf.h"
#include "store/ended.h"

void ended_row_put(const struct ended_task *task, struct buf *out);
// Returns the tasks before the first row that is cut off or damaged. Their texts point into `data`,
// and the caller frees *ret_tasks.
size_t ended_rows_read(const void *data, size_t size, struct ended_task **ret_tasks);
