// SPDX-License-Identifier: Apache-2.0

#include "masterd/access/permits.h"

#include <openssl/hmac.h>
#include <openssl/sha.h>

#include "base/check.h"
#include "masterd/access/shell.h"

char *access_find_permit_key(const struct access *a, struct arena *arena)
{
    const Meseta__Access__Authority *signer = access_signer(a);
    char hash[PKI_FINGERPRINT_SIZE];
    pki_hash_secret(signer->key, hash);
    return arena_strdup(arena, signer->permit_key != NULL ? signer->permit_key : hash);
}

char *master_access_sign(void *ctx, struct arena *arena, const char *text)
{
    const struct master_server *server = ctx;
    if (access_cluster(server->access->core) == NULL)
        return NULL;
    const char *key = access_find_permit_key(server->access->core, arena);
    unsigned char mac[SHA256_DIGEST_LENGTH];
    CHECK(HMAC(EVP_sha256(), key, (int)strlen(key), (const unsigned char *)text, strlen(text), mac,
               NULL) != NULL);
    char *signature = arena_alloc(arena, 2 * sizeof(mac));
    EVP_EncodeBlock((unsigned char *)signature, mac, sizeof(mac));
    return signature;
}
