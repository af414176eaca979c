// SPDX-License-Identifier: Apache-2.0
//
// /etc/login.defs. Whatever it says, root and nobody are no people.

#include <stdint.h>

#include "base/check.h"
#include "base/mem.h"
#include "env/users.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO_FREE char *text = mem_strndup((const char *)data, size);
    uid_t first = users_parse_first_uid(text);
    CHECK(users_check_uid(0, first, NULL) < 0 && users_check_uid(65534, first, NULL) < 0);
    return 0;
}
