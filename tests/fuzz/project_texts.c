// SPDX-License-Identifier: Apache-2.0
//
// $MESOS_TOKEN, as it is and in base64; an owner's namespace; and the names of stored secrets.

#include <stdint.h>
#include <string.h>

#include "auth/login_token.h"
#include "base/base64.h"
#include "base/check.h"
#include "model/project.h"
#include "model/stored_secret.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_token(struct arena *arena, const char *text)
{
    AUTO_BUF struct buf first = BUF_INIT;
    AUTO_BUF struct buf second = BUF_INIT;
    struct login_token token;
    if (!login_token_parse(arena, text, &token))
        return;
    login_token_put(&token, &first);
    CHECK(login_token_parse(arena, arena_printf(arena, " %s\r\n", first.data), &token));
    login_token_put(&token, &second);
    CHECK(strcmp(first.data, second.data) == 0);
}

static void check_names(struct arena *arena, const char *text)
{
    CHECK(project_check_name(owner_namespace(arena, text), NULL) == 0);
    CHECK(!stored_secret_is_name(stored_login_name(arena, text))); // so no task reads a login
    if (stored_secret_is_name(text) || stored_login_is_name(text))
        CHECK(strpbrk(text, "/\\\" \n") == NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_BUF struct buf encoded = BUF_INIT;
    if (size == 0)
        return 0;
    const char *text = arena_strndup(arena, (const char *)data, size);
    base64_encode(data, size, &encoded);
    check_token(arena, text);
    check_token(arena, encoded.data);
    check_names(arena, text);
    return 0;
}
