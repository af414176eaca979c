// SPDX-License-Identifier: Apache-2.0
//
// Digests, by which all that belongs to an image is known: "sha256:" and 64 digits.

#pragma once

#include <openssl/evp.h>
#include <stdbool.h>

#include "base/error.h"

enum { DIGEST_SIZE = 7 + 64 + 1 };

bool digest_is_valid(const char *digest);
// Ends the hash.
void digest_put(EVP_MD_CTX *hash, char ret_digest[DIGEST_SIZE]);
// Of a whole file, which is read from its beginning.
int digest_of_file(int fd, char ret_digest[DIGEST_SIZE], struct error *err);
