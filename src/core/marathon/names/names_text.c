// SPDX-License-Identifier: Apache-2.0

#include "marathon/names/names_text.h"

#include <string.h>

#include "base/text.h"
#include "marathon/names/dns.h"

char *names_label(struct arena *arena, const char *text)
{
    char *label = text_lower(arena_strdup(arena, text));
    size_t size = 0;
    for (const char *at = label; *at != '\0' && size < DNS_LABEL_MAX; at++)
        if ((*at >= 'a' && *at <= 'z') || (*at >= '0' && *at <= '9'))
            label[size++] = *at;
        else if (strchr("-._", *at) != NULL && size > 0 && size < DNS_LABEL_MAX - 1)
            label[size++] = '-';
    while (size > 0 && label[size - 1] == '-')
        size--;
    label[size] = '\0';
    return label;
}

static uint32_t rotate(uint32_t value, unsigned bits)
{
    return value << bits | value >> (32 - bits);
}

// One block of SHA-1 (RFC 3174). A core cannot call OpenSSL, and the hash guards nothing.
static void mix_block(uint32_t state[5], const uint8_t *block)
{
    uint32_t w[80], v[5];
    memcpy(v, state, sizeof(v));
    for (size_t t = 0; t < 80; t++) {
        if (t < 16)
            w[t] = (uint32_t)block[4 * t] << 24 | (uint32_t)block[4 * t + 1] << 16 |
                   (uint32_t)block[4 * t + 2] << 8 | block[4 * t + 3];
        else
            w[t] = rotate(w[t - 3] ^ w[t - 8] ^ w[t - 14] ^ w[t - 16], 1);
        uint32_t f = t < 20   ? ((v[1] & v[2]) | (~v[1] & v[3])) + 0x5a827999
                     : t < 40 ? (v[1] ^ v[2] ^ v[3]) + 0x6ed9eba1
                     : t < 60 ? ((v[1] & v[2]) | (v[1] & v[3]) | (v[2] & v[3])) + 0x8f1bbcdc
                              : (v[1] ^ v[2] ^ v[3]) + 0xca62c1d6;
        uint32_t first = rotate(v[0], 5) + f + v[4] + w[t];
        v[4] = v[3];
        v[3] = v[2];
        v[2] = rotate(v[1], 30);
        v[1] = v[0];
        v[0] = first;
    }
    for (size_t i = 0; i < 5; i++)
        state[i] += v[i];
}

// The first 25 bits of the id's SHA-1, in z-base-32.
char *names_hash(struct arena *arena, const char *task_id)
{
    uint32_t state[5] = {0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476, 0xc3d2e1f0};
    size_t size = strlen(task_id), padded = (size + 8) / 64 * 64 + 64;
    uint8_t *bytes = arena_zalloc(arena, padded);
    memcpy(bytes, task_id, size + 1);
    bytes[size] = 0x80;
    for (size_t i = 0; i < 8; i++)
        bytes[padded - 1 - i] = (uint8_t)((uint64_t)size * 8 >> 8 * i);
    for (size_t at = 0; at < padded; at += 64)
        mix_block(state, bytes + at);
    char *hash = arena_zalloc(arena, 6);
    for (size_t i = 0; i < 5; i++)
        hash[i] = "ybndrfg8ejkmcpqxot1uwisza345h769"[state[0] >> (27 - 5 * i) & 31];
    return hash;
}
