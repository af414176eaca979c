// SPDX-License-Identifier: Apache-2.0
//
// --oci_ids, and the files of accounts that a range of ids is compared with.

#include <stdint.h>

#include "base/check.h"
#include "base/mem.h"
#include "model/id_range.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO_FREE char *text = mem_strndup((const char *)data, size);
    struct id_area area;
    if (id_area_parse(text, &area, NULL) == 0)
        CHECK(area.range_count > 0 && id_range_is_valid(area.first_id) &&
              id_range_is_valid(area.first_id + (area.range_count - 1) * ID_RANGE_SIZE));
    for (enum id_file kind = ID_FILE_PASSWD; kind <= ID_FILE_SUBORDINATE; kind++) {
        AUTO_FREE char *file = mem_strdup(text);
        (void)id_range_find_holder(2 * ID_RANGE_SIZE, kind, file);
    }
    return 0;
}
