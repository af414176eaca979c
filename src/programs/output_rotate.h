// SPDX-License-Identifier: Apache-2.0
//
// The supervisor rotates a container's stdout and stderr. It copies a full file to NAME.1, and
// empties the file. A rename would leave the executor, which logs to the same file, writing into an
// old one. The supervisor is the only writer of the task's bytes, so none is lost in between.
// It also keeps each log's index of times (container/output_times.h).

#pragma once

#include <stddef.h>
#include <stdint.h>

// Opens the sandbox, in which descriptor 1 is a file. Without this call, nothing is rotated.
void output_rotate_prepare(int64_t size_max, int file_count);
// In the child: closes the sandbox.
void output_rotate_forget(void);
// In the supervisor, as the files' owner: creates the indexes.
void output_rotate_begin(void);
// Call it before `size` bytes are appended to descriptor 1 or 2, as the files' owner.
void output_rotate_before(int file, size_t size);
