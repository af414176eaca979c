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

// Whether `count` ids from the id in `field` on meet the range.
static bool overlaps(uint32_t first_id, const char *field, uint64_t count)
{
    uint64_t id = 0;
    if (field == NULL || text_parse_u64(field, &id, NULL) < 0 || count == 0)
        return false;
    return id >= first_id ? id - first_id < ID_RANGE_SIZE : first_id - id < count;
}

const char *id_range_find_holder(uint32_t first_id, enum id_file kind, char *text)
{
    for (char *line; (line = strsep(&text, "\n")) != NULL;) {
        const char *fields[4];
        for (size_t i = 0; i < ARRAY_COUNT(fields); i++)
            fields[i] = strsep(&line, ":");
        if (fields[2] == NULL || fields[0][0] == '#')
            continue;
        uint64_t count = 0;
        bool is_held = kind == ID_FILE_SUBORDINATE
                           ? text_parse_u64(fields[2], &count, NULL) == 0 &&
                                 overlaps(first_id, fields[1], count)
                           : overlaps(first_id, fields[2], 1) ||
                                 (kind == ID_FILE_PASSWD && overlaps(first_id, fields[3], 1));
        if (is_held)
            return fields[0];
    }
    return NULL;
}
