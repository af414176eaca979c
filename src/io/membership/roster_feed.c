// SPDX-License-Identifier: Apache-2.0

#include "membership/roster_feed.h"

#include "base/mem.h"
#include "wire/wire.h"

char *roster_encode(const struct roster *roster)
{
    AUTO_BUF struct buf json = BUF_INIT;
    wire_json_encode(&roster_message(roster)->base, &json);
    return buf_take(&json);
}

void roster_digest(const struct roster *roster, char ret_digest[PKI_FINGERPRINT_SIZE])
{
    AUTO_FREE char *text = roster_encode(roster);
    pki_hash_secret(text, ret_digest);
}
