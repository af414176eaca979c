// SPDX-License-Identifier: Apache-2.0
//
// Any bytes as a record of a log's index, as the value of --since, and as a forwarded port. A
// record that is accepted prints as the same bytes.

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "cli/app/forward_port.h"
#include "cli/app/log_moment.h"
#include "container/output_times.h"
#include "remote/cli_times.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *text = arena_strndup(arena, (const char *)data, size);
    struct time_record record;
    struct forward_port port;
    int64_t time_us;
    if (size >= OUTPUT_TIMES_RECORD_SIZE && cli_times_parse_record((const char *)data, &record)) {
        const char *printed = arena_printf(arena, OUTPUT_TIMES_RECORD_FORMAT,
                                           (long long)record.offset, (long long)record.time_us);
        CHECK(memcmp(printed, data, OUTPUT_TIMES_RECORD_SIZE) == 0);
    }
    (void)cli_times_parse_moment(text, INT64_C(1800000000000000), &time_us);
    if (forward_port_parse(arena, text, &port))
        CHECK(strpbrk(port.shown, "\"\\\n") == NULL); // it goes into JSON as it is
    return 0;
}
