// SPDX-License-Identifier: Apache-2.0
//
// Recognizes the files of containers by their owners, also on a node that does not know the range.

#pragma once

#include "model/id_range.h"

// Returns the first id of the range that has this id, if that is in the default area; else 0.
static inline uint32_t oci_find_default_range(int64_t id)
{
    struct id_area area = {0};
    (void)id_area_parse(ID_AREA_DEFAULT, &area, NULL);
    bool is_inside = id >= area.first_id && (id - area.first_id) / ID_RANGE_SIZE < area.range_count;
    return is_inside ? (uint32_t)(id - id % ID_RANGE_SIZE) : 0;
}
