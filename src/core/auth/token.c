// SPDX-License-Identifier: Apache-2.0

#include "auth/token.h"

#include <errno.h>
#include <string.h>

#include "base/base64.h"
#include "base/mem.h"
#include "base/text.h"
#include "wire/json.h"

// Appends base64url, without padding.
static void put_base64(struct buf *out, const void *data, size_t size)
{
    AUTO_BUF struct buf text = BUF_INIT;
    base64_encode(data, size, &text);
    for (size_t i = 0; i < text.size && text.data[i] != '='; i++)
        buf_putc(out, text.data[i] == '+' ? '-' : text.data[i] == '/' ? '_' : text.data[i]);
}

char *token_make(const struct token_key *key, const struct token_claims *claims)
{
    static const char head[] = "{\"alg\":\"HS256\",\"typ\":\"JWT\"}";
    AUTO_BUF struct buf body = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &body);
    json_object_open(&w);
    JSON_KEY_STRING(&w, "cid", claims->container_id);
    JSON_KEY_STRING(&w, "eid", claims->executor_id);
    JSON_KEY_STRING(&w, "fid", claims->framework_id);
    json_object_close(&w);
    AUTO_BUF struct buf token = BUF_INIT;
    put_base64(&token, head, sizeof(head) - 1);
    buf_putc(&token, '.');
    put_base64(&token, body.data, body.size);
    unsigned char mac[TOKEN_MAC_SIZE];
    key->sign(key, token.data, token.size, mac);
    buf_putc(&token, '.');
    put_base64(&token, mac, sizeof(mac));
    return mem_strdup(token.data);
}

// The fields of a token's header or payload.
struct part {
    struct token_claims claims;
    const char *algorithm;
    bool is_critical; // has "crit": extensions that we do not support
    bool has_end;
    double end; // "exp", in seconds
};

static int take_member(struct part *part, const char *key, enum json_token token, const char *value,
                       struct error *err)
{
    const char **text = strcmp(key, "fid") == 0   ? &part->claims.framework_id
                        : strcmp(key, "eid") == 0 ? &part->claims.executor_id
                        : strcmp(key, "cid") == 0 ? &part->claims.container_id
                        : strcmp(key, "alg") == 0 ? &part->algorithm
                                                  : NULL;
    if (strcmp(key, "crit") == 0)
        part->is_critical = true;
    if (text != NULL && token == JSON_STRING)
        *text = value;
    if (strcmp(key, "exp") == 0) {
        part->has_end = true;
        if (token != JSON_NUMBER || text_parse_double(value, &part->end, NULL) < 0)
            return error_set(err, -EACCES, "the token's 'exp' is not a number");
    }
    return 0;
}

static int read_part(struct arena *arena, const char *text, size_t size, struct part *part,
                     struct error *err)
{
    char *json = arena_alloc(arena, size / 4 * 3 + 4);
    ssize_t length = base64_decode(text, size, json);
    struct json_reader *reader = length >= 0 ? json_reader_new(arena, json, (size_t)length) : NULL;
    if (reader == NULL || json_next(reader) != JSON_OBJECT_OPEN)
        return error_set(err, -EACCES, "the token is not a JSON Web Token");
    const char *key = "";
    size_t depth = 1;
    int r = 0;
    for (enum json_token token; r == 0 && (token = json_next(reader)) != JSON_END;) {
        if (token == JSON_ERROR)
            return error_set(err, -EACCES, "the token is not a JSON Web Token");
        if (token == JSON_OBJECT_CLOSE || token == JSON_ARRAY_CLOSE)
            depth--;
        else if (token == JSON_KEY && depth == 1)
            key = json_text(reader, &size);
        else if (depth == 1)
            r = take_member(part, key, token,
                            token == JSON_STRING || token == JSON_NUMBER
                                ? arena_strdup(arena, json_text(reader, &size))
                                : "",
                            err);
        if (token == JSON_OBJECT_OPEN || token == JSON_ARRAY_OPEN)
            depth++;
    }
    return r;
}

static bool is_signed(const struct token_key *key, const char *text, const char *signature)
{
    unsigned char mac[TOKEN_MAC_SIZE], given[TOKEN_MAC_SIZE + 16];
    size_t size = strlen(signature);
    if (size > 44 || base64_decode(signature, size, given) != TOKEN_MAC_SIZE)
        return false;
    key->sign(key, text, (size_t)(signature - text) - 1, mac);
    volatile unsigned difference = 0;
    for (size_t i = 0; i < TOKEN_MAC_SIZE; i++)
        difference |= (unsigned)(mac[i] ^ given[i]);
    return difference == 0;
}

int token_read(struct arena *arena, const struct token_key *key, const char *text, int64_t now_s,
               struct token_claims *ret_claims, struct error *err)
{
    const char *first = strchr(text, '.');
    const char *second = first != NULL ? strchr(first + 1, '.') : NULL;
    if (second == NULL ||
        (!is_signed(key, text, second + 1) && (key->kept == NULL || !map_has(key->kept, text))))
        return error_set(err, -EACCES, "the token is not signed by this agent's key");
    struct part head = {0}, body = {0};
    int r = read_part(arena, text, (size_t)(first - text), &head, err);
    if (r == 0 && (!text_is_equal(head.algorithm, "HS256") || head.is_critical))
        r = error_set(err, -EACCES, "the token is signed in another way than HS256");
    if (r == 0)
        r = read_part(arena, first + 1, (size_t)(second - first) - 1, &body, err);
    if (r == 0 && body.has_end && !(body.end > (double)now_s))
        r = error_set(err, -EACCES, "the token has expired");
    const struct token_claims *c = &body.claims;
    if (r == 0 && (c->framework_id == NULL || c->executor_id == NULL || c->container_id == NULL))
        r = error_set(err, -EACCES, "the token names no executor");
    if (r == 0)
        *ret_claims = *c;
    return r;
}
