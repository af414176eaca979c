// SPDX-License-Identifier: Apache-2.0
//
// The list of a group's members. Each name that is accepted parses back to itself.

#include "replica/member/member_names.h"

#include <string.h>

#include "base/check.h"
#include "base/mem.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO_FREE char *text = mem_strndup((const char *)data, size);
    struct member_names list;
    struct member_name again;
    struct error err;
    if (member_names_parse(text, 5050, &list, &err) != 0)
        return 0;
    for (size_t i = 0; i < list.count; i++) {
        CHECK(member_name_parse(list.names[i].text, 0, &again, &err) == 0);
        CHECK(strcmp(again.text, list.names[i].text) == 0);
    }
    return 0;
}
