// SPDX-License-Identifier: Apache-2.0
//
// Any bytes as the DNS responses that a former leader has kept. What is read lies within them, is
// written back the same, and can be repeated to a query with its name.

#include <stdint.h>
#include <string.h>

#include "base/check.h"
#include "marathon/names/dns_kept.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void repeat(const struct dns_kept *kept)
{
    AUTO_BUF struct buf message = BUF_INIT, response = BUF_INIT;
    struct dns_query query;
    buf_append(&message, "\0\1\0\0\0\1\0\0\0\0\0\0", DNS_HEADER_SIZE);
    for (const char *at = kept->key;; at++) {
        size_t size = strcspn(at, ". ");
        if (size == 0 || size > DNS_LABEL_MAX)
            return;
        buf_putc(&message, (char)size);
        buf_append(&message, at, size);
        at += size;
        if (*at != '.')
            break;
    }
    buf_append(&message, "\0\0\1\0\1", 5);
    CHECK(dns_read(message.data, message.size, false, "mesos", &query));
    buf_append(&response, kept->response, kept->size);
    dns_readdress(&query, &response);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct buf bytes = {.data = (char *)(uintptr_t)data, .size = size};
    AUTO_BUF struct buf again = BUF_INIT;
    struct dns_kept kept;
    size_t at = 0;
    while (dns_kept_next(&bytes, &at, &kept)) {
        CHECK(at <= size && kept.age_ns >= 0);
        dns_kept_put(&again, &kept);
        CHECK(again.size == at && memcmp(again.data, data, at) == 0);
        repeat(&kept);
    }
    return 0;
}
