// SPDX-License-Identifier: Apache-2.0

#include "container/image/digest.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/text.h"

#define PREFIX "sha256:"

enum { DIGITS = 64, BLOCK_SIZE = 64 * 1024 };

bool digest_is_valid(const char *digest)
{
    return text_starts_with(digest, PREFIX) &&
           strspn(digest + strlen(PREFIX), "0123456789abcdef") == DIGITS &&
           strlen(digest) == strlen(PREFIX) + DIGITS;
}

void digest_put(EVP_MD_CTX *hash, char ret_digest[DIGEST_SIZE])
{
    unsigned char bytes[EVP_MAX_MD_SIZE];
    unsigned size = 0;
    EVP_DigestFinal_ex(hash, bytes, &size);
    char *at = ret_digest + text_format(ret_digest, DIGEST_SIZE, PREFIX);
    for (unsigned i = 0; i < size; i++) {
        *at++ = "0123456789abcdef"[bytes[i] >> 4];
        *at++ = "0123456789abcdef"[bytes[i] & 15];
    }
    *at = '\0';
}

void digest_of_bytes(const void *bytes, size_t size, char ret_digest[DIGEST_SIZE])
{
    EVP_MD_CTX *hash = EVP_MD_CTX_new();
    EVP_DigestInit_ex(hash, EVP_sha256(), NULL);
    EVP_DigestUpdate(hash, bytes, size);
    digest_put(hash, ret_digest);
    EVP_MD_CTX_free(hash);
}

int digest_of_file(int fd, char ret_digest[DIGEST_SIZE], struct error *err)
{
    char block[BLOCK_SIZE];
    ssize_t size;
    off_t at = 0;
    EVP_MD_CTX *hash = EVP_MD_CTX_new();
    EVP_DigestInit_ex(hash, EVP_sha256(), NULL);
    while ((size = pread(fd, block, sizeof(block), at)) > 0) {
        EVP_DigestUpdate(hash, block, (size_t)size);
        at += size;
    }
    int code = size < 0 ? error_errno(err, -errno, "Failed to read") : 0;
    digest_put(hash, ret_digest);
    EVP_MD_CTX_free(hash);
    return code;
}
