// SPDX-License-Identifier: Apache-2.0

#include "marathon/names/dns_kept.h"

#include <string.h>

#include "base/mem.h"

// The header of a kept response. The key with its NUL follows, and then the response.
struct head {
    uint64_t format;
    int64_t age_ns;
    uint64_t key_size, size;
};

enum {
    FORMAT = 1,         // raise it when the head or the key changes
    QUESTION_EXTRA = 6, // beside the name's text: two lengths, the type and the class
};

char *dns_kept_key(const struct dns_query *q)
{
    return mem_printf("%s %u %zu %d%d", q->name, q->type, q->size_max, q->has_edns,
                      q->wants_dnssec);
}

void dns_kept_put(struct buf *out, const struct dns_kept *kept)
{
    const struct head head = {FORMAT, kept->age_ns, strlen(kept->key) + 1, kept->size};
    buf_append(out, &head, sizeof(head));
    buf_append(out, kept->key, head.key_size);
    buf_append(out, kept->response, head.size);
}

bool dns_kept_next(const struct buf *bytes, size_t *at, struct dns_kept *ret_kept)
{
    struct head head;
    if (bytes->size - *at < sizeof(head))
        return false;
    memcpy(&head, bytes->data + *at, sizeof(head));
    const char *key = bytes->data + *at + sizeof(head);
    size_t left = bytes->size - *at - sizeof(head);
    if (head.format != FORMAT || head.age_ns < 0)
        return false;
    if (head.key_size > left || head.size > left - head.key_size)
        return false;
    if (strnlen(key, head.key_size) + 1 != head.key_size)
        return false;
    if (head.size < DNS_HEADER_SIZE + strcspn(key, " ") + QUESTION_EXTRA || head.size > UINT16_MAX)
        return false;
    *ret_kept = (struct dns_kept){key, key + head.key_size, head.size, head.age_ns};
    *at += sizeof(head) + head.key_size + head.size;
    return true;
}
