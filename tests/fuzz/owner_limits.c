// SPDX-License-Identifier: Apache-2.0
//
// Any text as the setting owner_limits. What is taken has no negative limit.

#include "marathon/state/owner_limits.h"
#include "base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO_FREE char *text = mem_strndup((const char *)data, size);
    struct owner_limits limits;
    struct error err;
    if (owner_limits_parse(text, &limits, &err) == 0)
        for (size_t kind = 0; kind < LIMIT_COUNT; kind++)
            CHECK(limits.most[kind] >= 0);
    return 0;
}
