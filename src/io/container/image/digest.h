// SPDX-License-Identifier: Apache-2.0
//
// Digests, which identify every part of an image: "sha256:" and 64 hex digits.

#pragma once

#include <openssl/evp.h>
#include <stdbool.h>

#include "base/error.h"

enum { DIGEST_SIZE = 7 + 64 + 1 };

bool digest_is_valid(const char *digest);
// Finishes the hash and writes its digest.
void digest_put(EVP_MD_CTX *hash, char ret_digest[DIGEST_SIZE]);
void digest_of_bytes(const void *bytes, size_t size, char ret_digest[DIGEST_SIZE]);
// Computes the digest of a whole file, from its start.
int digest_of_file(int fd, char ret_digest[DIGEST_SIZE], struct error *err);
