// SPDX-License-Identifier: Apache-2.0
//
// Any bytes as the registry of Apache Mesos. Each entry that comes of it can be stored.

#include <stdint.h>

#include "base/check.h"
#include "masterd/move/import.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct master_import *import = NULL;
    struct error err = {0};
    int r = master_import_read((const char *)data, size, &import, &err);
    CHECK(r == 0 || (r < 0 && err.text[0] != '\0'));
    for (size_t i = 0; r == 0 && i < import->count; i++)
        CHECK(import->items[i].key[0] != '\0' && import->items[i].value != NULL);
    master_import_free(import);
    return 0;
}
