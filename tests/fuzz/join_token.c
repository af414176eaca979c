// SPDX-License-Identifier: Apache-2.0
//
// Join tokens. What is written reads back the same.

#include <stdint.h>
#include <string.h>

#include "auth/join_token.h"
#include "base/check.h"
#include "base/mem.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO_FREE char *text = mem_strndup((const char *)data, size);
    AUTO_BUF struct buf written = BUF_INIT;
    struct join_token token, again;
    if (join_token_parse(text, &token, NULL) < 0)
        return 0;
    join_token_put(&token, &written);
    CHECK(join_token_parse(written.data, &again, NULL) == 0);
    CHECK(again.kind == token.kind && again.expires == token.expires);
    CHECK(strcmp(again.authority, token.authority) == 0 && strcmp(again.secret, token.secret) == 0);
    CHECK(strcmp(again.masters, token.masters) == 0);
    return 0;
}
