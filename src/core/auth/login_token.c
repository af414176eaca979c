// SPDX-License-Identifier: Apache-2.0

#include "auth/login_token.h"

#include <string.h>

#include "base/base64.h"
#include "base/text.h"
#include "wire/json.h"
#include "wire/json_tree.h"

void login_token_put(const struct login_token *token, struct buf *out)
{
    AUTO_BUF struct buf json = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &json);
    json_object_open(&w);
    json_key_string(&w, "name", token->name);
    json_key_string(&w, "secret", token->secret);
    json_key_string(&w, "project", token->project);
    json_key_string(&w, "masters", token->masters);
    json_key_string(&w, "authorities", token->authorities);
    json_object_close(&w);
    base64_encode(json.data, json.size, out);
}

bool login_token_parse(struct arena *arena, const char *text, struct login_token *ret_token)
{
    const char *word = text_trim(arena_strdup(arena, text));
    char *decoded = arena_zalloc(arena, strlen(word) + 4);
    ssize_t size = base64_decode(word, strlen(word), decoded);
    struct json_tree *json;
    if (size < 0 || json_tree_read(arena, decoded, (size_t)size, &json, NULL) < 0)
        return false;
    struct login_token token = {
        .name = json_tree_text(json, "name"),
        .secret = json_tree_text(json, "secret"),
        .project = json_tree_text(json, "project"),
        .masters = json_tree_text(json, "masters"),
        .authorities = json_tree_text(json, "authorities"),
    };
    if (token.name[0] == '\0' || token.secret[0] == '\0' || token.project[0] == '\0' ||
        token.masters[0] == '\0' || token.authorities[0] == '\0')
        return false;
    *ret_token = token;
    return true;
}
