// SPDX-License-Identifier: Apache-2.0
//
// Any text as the stamp in a task's label. A stamp that is taken has an epoch and a serial number.

#include "marathon/recovery/stamp.h"

#include <string.h>

#include "base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *text = arena_strndup(arena, (const char *)data, size);
    struct stamp stamp;
    if (!stamp_parse(text, arena, &stamp))
        return 0;
    CHECK(strlen(stamp.epoch) == EPOCH_TEXT_SIZE - 1 && stamp.serial > 0);
    CHECK(strncmp(text, stamp.epoch, EPOCH_TEXT_SIZE - 1) == 0);
    CHECK(stamp.reservation == NULL || strchr(stamp.reservation, ':') == NULL);
    CHECK(stamp.user == NULL || stamp.user[0] != '\0');
    return 0;
}
