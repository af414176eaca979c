// SPDX-License-Identifier: Apache-2.0
//
// A rotated log has an index of times beside it: `.stdout.times` for `stdout`, and
// `.stdout.1.times` for `stdout.1`. The log itself stays as the program wrote it. A record of the
// index says that the bytes from its offset on were written at its time. It is in the file before
// those bytes are. Records are text, since the master forwards only text, and have one size, so
// that a reader can bisect.

#pragma once

#define OUTPUT_TIMES_NAME_FORMAT ".%s.times"
#define OUTPUT_TIMES_RECORD_FORMAT "%014lld %016lld\n" // the offset, and microseconds since 1970

enum { OUTPUT_TIMES_RECORD_SIZE = 32, OUTPUT_TIMES_OFFSET_DIGITS = 14 };
