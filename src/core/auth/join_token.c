// SPDX-License-Identifier: Apache-2.0
//
// After its prefix, a token is base64url of: kind, expiry, fingerprint, secret, the masters as
// text, and a checksum. The checksum only finds a token that was cut or mistyped.

#include "auth/join_token.h"

#include <errno.h>
#include <string.h>

#include "base/base64.h"
#include "base/check.h"
#include "base/text.h"

enum {
    EXPIRY_BYTES = 5,
    AUTHORITY_BYTES = 32,
    SECRET_BYTES = 16,
    SUM_BYTES = 4,
    HEAD_BYTES = 1 + EXPIRY_BYTES + AUTHORITY_BYTES + SECRET_BYTES,
    TEXT_SIZE_MAX = 4096,
};

static const char *const kind_names[MEMBER_KIND_COUNT] = {TLS_KIND_MASTER, TLS_KIND_AGENT,
                                                          TLS_KIND_PERSON};

const char *member_kind_name(enum member_kind kind)
{
    return kind_names[kind];
}

bool member_kind_parse(const char *name, enum member_kind *ret_kind)
{
    for (int kind = 0; kind < MEMBER_KIND_COUNT; kind++) {
        if (text_is_equal(name, kind_names[kind])) {
            *ret_kind = (enum member_kind)kind;
            return true;
        }
    }
    return false;
}

// FNV-1a
static uint32_t sum_up(const void *data, size_t size)
{
    uint32_t sum = 2166136261u;
    for (size_t i = 0; i < size; i++)
        sum = (sum ^ ((const uint8_t *)data)[i]) * 16777619u;
    return sum;
}

static void put_number(struct buf *out, uint64_t value, size_t size)
{
    while (size-- > 0)
        buf_putc(out, (char)(value >> (8 * size)));
}

static uint64_t read_number(const uint8_t *at, size_t size)
{
    uint64_t value = 0;
    for (size_t i = 0; i < size; i++)
        value = value << 8 | at[i];
    return value;
}

static void put_digits(struct buf *out, const char *digits, size_t size)
{
    CHECK(strlen(digits) == 2 * size);
    for (size_t i = 0; i < size; i++)
        buf_putc(out,
                 (char)(text_hex_digit(digits[2 * i]) * 16 + text_hex_digit(digits[2 * i + 1])));
}

static void read_digits(const uint8_t *at, size_t size, char *ret_digits)
{
    for (size_t i = 0; i < size; i++)
        text_format(ret_digits + 2 * i, 3, "%02x", at[i]);
}

void join_token_put(const struct join_token *token, struct buf *out)
{
    AUTO_BUF struct buf bytes = BUF_INIT, text = BUF_INIT;
    put_number(&bytes, token->kind, 1);
    put_number(&bytes, (uint64_t)token->expires, EXPIRY_BYTES);
    put_digits(&bytes, token->authority, AUTHORITY_BYTES);
    put_digits(&bytes, token->secret, SECRET_BYTES);
    buf_puts(&bytes, token->masters);
    put_number(&bytes, sum_up(bytes.data, bytes.size), SUM_BYTES);
    base64_encode(bytes.data, bytes.size, &text);
    buf_puts(out, JOIN_TOKEN_PREFIX);
    for (size_t i = 0; i < text.size && text.data[i] != '='; i++) {
        char c = text.data[i];
        buf_putc(out, (char)(c == '+' ? '-' : c == '/' ? '_' : c));
    }
}

static bool is_whole(const uint8_t *bytes, ssize_t size)
{
    if (size <= HEAD_BYTES + SUM_BYTES || size >= HEAD_BYTES + SUM_BYTES + JOIN_MASTERS_SIZE)
        return false;
    size_t end = (size_t)size - SUM_BYTES;
    for (size_t i = HEAD_BYTES; i < end; i++)
        if (bytes[i] <= ' ' || bytes[i] > '~')
            return false;
    return bytes[0] < MEMBER_KIND_COUNT &&
           read_number(bytes + end, SUM_BYTES) == sum_up(bytes, end);
}

int join_token_parse(const char *text, struct join_token *ret_token, struct error *err)
{
    if (!text_starts_with(text, JOIN_TOKEN_PREFIX))
        return error_set(err, -EINVAL, "This is no token: a token begins with '%s'",
                         JOIN_TOKEN_PREFIX);
    text += strlen(JOIN_TOKEN_PREFIX);
    uint8_t bytes[TEXT_SIZE_MAX];
    ssize_t size = strlen(text) > TEXT_SIZE_MAX ? -1 : base64_decode(text, strlen(text), bytes);
    if (!is_whole(bytes, size))
        return error_set(err, -EINVAL, "The token is cut or mistyped: copy it again, as one word");
    *ret_token = (struct join_token){.kind = (enum member_kind)bytes[0],
                                     .expires = (int64_t)read_number(bytes + 1, EXPIRY_BYTES)};
    read_digits(bytes + 1 + EXPIRY_BYTES, AUTHORITY_BYTES, ret_token->authority);
    read_digits(bytes + HEAD_BYTES - SECRET_BYTES, SECRET_BYTES, ret_token->secret);
    memcpy(ret_token->masters, bytes + HEAD_BYTES, (size_t)size - HEAD_BYTES - SUM_BYTES);
    return 0;
}
