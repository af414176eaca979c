// SPDX-License-Identifier: Apache-2.0

#include "marathon/names/names_text.h"

#include <arpa/inet.h>
#include <openssl/sha.h>
#include <string.h>

#include "base/check.h"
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

// The first 25 bits of the id's SHA-1, in z-base-32.
char *names_hash(struct arena *arena, const char *task_id)
{
    uint8_t digest[SHA_DIGEST_LENGTH];
    CHECK(SHA1((const uint8_t *)task_id, strlen(task_id), digest) != NULL);
    uint32_t start;
    memcpy(&start, digest, sizeof(start));
    char *hash = arena_zalloc(arena, 6);
    for (size_t i = 0; i < 5; i++)
        hash[i] = "ybndrfg8ejkmcpqxot1uwisza345h769"[ntohl(start) >> (27 - 5 * i) & 31];
    return hash;
}
