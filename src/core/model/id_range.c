// SPDX-License-Identifier: Apache-2.0

#include "model/id_range.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"

// The first range has the system's accounts. The last range has -1, which is no id.
#define FIRST_ID_MAX (UINT32_MAX - 2 * (uint32_t)ID_RANGE_SIZE + 1)

bool id_range_is_valid(uint32_t first_id)
{
    return first_id > 0 && first_id <= FIRST_ID_MAX && first_id % ID_RANGE_SIZE == 0;
}

int id_area_parse(const char *text, struct id_area *ret_area, struct error *err)
{
    AUTO_FREE char *copy = mem_strdup(text);
    char *dash = strchr(copy, '-');
    uint64_t first = 0, last = 0;
    if (dash != NULL)
        *dash = '\0';
    if (dash == NULL || text_parse_u64(copy, &first, NULL) < 0 ||
        text_parse_u64(dash + 1, &last, NULL) < 0 || last < first)
        return error_set(err, -EINVAL, "'%.60s' is not FIRST-LAST, such as " ID_AREA_DEFAULT, text);
    if (first < ID_RANGE_SIZE || last >= (uint64_t)FIRST_ID_MAX + ID_RANGE_SIZE)
        return error_set(err, -ERANGE, "The ids must lie between %d and %u", ID_RANGE_SIZE,
                         FIRST_ID_MAX + ID_RANGE_SIZE - 1);
    if (first % ID_RANGE_SIZE != 0 || (last + 1) % ID_RANGE_SIZE != 0)
        return error_set(
            err, -EINVAL,
            "The first id, and the last id plus 1, must be multiples of %d, as in %u-%u",
            ID_RANGE_SIZE, (unsigned)(first - first % ID_RANGE_SIZE),
            (unsigned)(last | (ID_RANGE_SIZE - 1)));
    *ret_area = (struct id_area){(uint32_t)first, (uint32_t)((last + 1 - first) / ID_RANGE_SIZE)};
    return 0;
}
